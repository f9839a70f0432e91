// The HTTP routes of the target that receive load: meetings, participants, login and webcasts. Fastify validates the
// bodies and coerces numbers to strings, so that a scenario can use ${passcode} unquoted. The reference describes them.

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { loginTokenOf, type MeetingError, type TargetMeeting, userOfLoginToken } from './meetings.ts';
import { dismissParticipant, endMeeting, meetingUri, type TargetService } from './service.ts';
import { addShopRoutes } from './shop.ts';
import { addSockJsRoutes } from './sockjs/routes.ts';
import { gateHook } from './traffic.ts';
import { viewerToken } from './webcast/tokens.ts';
import { webrtcRoutes } from './webrtc/routes.ts';

const REJECTIONS: Record<MeetingError, { status: number; message: string }> = {
  unknown_meeting: { status: 404, message: 'there is no such meeting' },
  unknown_participant: { status: 404, message: 'there is no such participant in this meeting' },
  wrong_passcode: { status: 403, message: 'wrong passcode for this meeting' },
  too_many_meetings: { status: 409, message: 'the limit of meetings is reached' },
  too_many_participants: { status: 409, message: 'the limit of participants is reached' },
};

const text = (minLength: number, maxLength: number) => ({ type: 'string', minLength, maxLength }) as const;
const object = (properties: object, required: string[]) => ({ type: 'object', properties, required }) as const;

const MEETING_BODY = object({ title: text(1, 200), passcode: text(1, 32), mix: { type: 'boolean' }, switchVideo: { type: 'boolean' } }, [
  'title',
]);
const PARTICIPANT_BODY = object({ name: text(1, 200), passcode: text(1, 32) }, ['name', 'passcode']);
const LOGIN_BODY = object({ user: text(1, 200), password: text(1, 200) }, ['user', 'password']);
const PAGE_QUERY = object(
  { offset: { type: 'integer', minimum: 0, default: 0 }, limit: { type: 'integer', minimum: 1, maximum: 200, default: 50 } },
  [],
);

/** Shorter passwords get 401, so that a scenario can also try a failing login. */
const PASSWORD_LENGTH_MIN = 4;

function reject(reply: FastifyReply, error: MeetingError): FastifyReply {
  const { status, message } = REJECTIONS[error];
  return reply.code(status).send({ error: error, message });
}

function summaryOf(service: TargetService, meeting: TargetMeeting) {
  const connected = service.rooms.get(meeting.id)?.size ?? 0;
  return { id: meeting.id, title: meeting.title, participants: meeting.participants.size, connected };
}

/** Builds the URL from the request's Host header, so that it also works behind a forwarded port. */
function roomUrlOf(request: FastifyRequest, meetingId: string): string {
  return `ws://${request.host}/rooms/${meetingId}`;
}

interface MeetingBody {
  readonly title: string;
  readonly passcode?: string;
  readonly mix?: boolean;
  readonly switchVideo?: boolean;
}

function addMeetingRoutes(scope: FastifyInstance, service: TargetService): void {
  const { byId } = service.meetings;
  scope.post<{ Body: MeetingBody }>('/api/meetings', { schema: { body: MEETING_BODY } }, (request, reply) => {
    const meeting = service.meetings.create(request.body.title, request.body.passcode);
    if (typeof meeting === 'string') return reject(reply, meeting);
    meeting.wantsMix = request.body.mix === true;
    meeting.switchesVideo = request.body.switchVideo === true;
    const { id, title, passcode } = meeting;
    const joinUrl = `http://${request.host}/api/meetings/${id}/participants`;
    const sipUri = meetingUri(service, 'sip', id, request.hostname);
    const h323Uri = meetingUri(service, 'h323', id, request.hostname);
    return reply.code(201).send({ id, title, passcode, joinUrl, roomUrl: roomUrlOf(request, id), sipUri, h323Uri });
  });

  scope.get<{ Querystring: { offset: number; limit: number } }>(
    '/api/meetings',
    { schema: { querystring: PAGE_QUERY } },
    (request, reply) => {
      const { offset, limit } = request.query;
      const total = byId.size;
      const meetings = Array.from(byId.values().drop(offset).take(limit), (meeting) => summaryOf(service, meeting));
      return reply.send({ meetings, total, offset, limit, nextOffset: offset + limit < total ? offset + limit : null });
    },
  );

  scope.get<{ Params: { id: string } }>('/api/meetings/:id', (request, reply) => {
    const meeting = byId.get(request.params.id);
    return meeting === undefined ? reject(reply, 'unknown_meeting') : reply.send(summaryOf(service, meeting));
  });

  scope.delete<{ Params: { id: string } }>('/api/meetings/:id', (request, reply) => {
    const meeting = byId.get(request.params.id);
    if (meeting === undefined) return reject(reply, 'unknown_meeting');
    endMeeting(service, meeting);
    return reply.code(204).send();
  });
}

function addParticipantRoutes(scope: FastifyInstance, service: TargetService): void {
  scope.post<{ Params: { id: string }; Body: { name: string; passcode: string } }>(
    '/api/meetings/:id/participants',
    { schema: { body: PARTICIPANT_BODY } },
    (request, reply) => {
      const { name, passcode } = request.body;
      const added = service.meetings.addParticipant(request.params.id, name, passcode);
      if (typeof added === 'string') return reject(reply, added);
      const { id: participantId, token } = added;
      return reply.code(201).send({ participantId, token, roomUrl: `${roomUrlOf(request, request.params.id)}?token=${token}` });
    },
  );

  scope.delete<{ Params: { id: string; participantId: string } }>('/api/meetings/:id/participants/:participantId', (request, reply) => {
    const error = dismissParticipant(service, request.params.id, request.params.participantId);
    return error === null ? reply.code(204).send() : reject(reply, error);
  });
}

function addLoginRoutes(scope: FastifyInstance, service: TargetService): void {
  scope.post<{ Body: { user: string; password: string } }>('/api/login', { schema: { body: LOGIN_BODY } }, (request, reply) => {
    const { user, password } = request.body;
    if (password.length < PASSWORD_LENGTH_MIN) return reply.code(401).send({ error: 'wrong_password', message: 'wrong password' });
    return reply.send({ token: loginTokenOf(service.options.seed, user) });
  });

  scope.get('/api/me', (request, reply) => {
    const token = /^Bearer (.+)$/.exec(request.headers.authorization ?? '')?.[1];
    const user = token === undefined ? undefined : userOfLoginToken(service.options.seed, token);
    if (user === undefined)
      return reply.code(401).send({ error: 'wrong_token', message: 'log in first and send the token as a bearer token' });
    return reply.send({ user });
  });
}

const POLL_BODY = object({ question: text(1, 500), choices: { type: 'array', items: text(1, 200), minItems: 1, maxItems: 20 } }, []);

/** Any ID is valid. A webcast starts with its first viewer. */
function addWebcastRoutes(scope: FastifyInstance, service: TargetService): void {
  scope.post<{ Params: { id: string } }>('/api/webcasts/:id/viewers', (request, reply) => {
    const viewerId = service.nextViewer();
    const token = viewerToken(service.options.seed, viewerId);
    const socketUrl = `ws://${request.host}/webcasts/${encodeURIComponent(request.params.id)}?token=${token}`;
    return reply.code(201).send({ viewerId, token, socketUrl, streamUrl: `http://${request.host}/live/master.m3u8` });
  });

  scope.get<{ Params: { id: string } }>('/api/webcasts/:id', (request, reply) => {
    const { id } = request.params;
    return reply.send(service.webcasts?.find(id)?.summary() ?? { id, viewers: 0, events: 0, poll: null });
  });

  scope.post<{ Params: { id: string }; Body: { question?: string; choices?: string[] } | undefined }>(
    '/api/webcasts/:id/polls',
    { schema: { body: POLL_BODY } },
    (request, reply) => {
      const webcast = service.webcasts?.find(request.params.id);
      if (webcast === undefined) return reply.code(409).send({ error: 'no_viewers', message: 'this webcast has no viewers' });
      return reply.code(201).send({ poll: webcast.startPoll(request.body ?? {}), viewers: webcast.viewers.size });
    },
  );
}

const STREAM_QUERY = object(
  {
    events: { type: 'integer', minimum: 1, maximum: 10_000, default: 20 },
    intervalMs: { type: 'integer', minimum: 1, maximum: 60_000, default: 50 },
  },
  [],
);

/** Server-sent events, as a language model sends its tokens. */
function addStreamRoute(scope: FastifyInstance, { clock }: TargetService): void {
  scope.get<{ Querystring: { events: number; intervalMs: number } }>(
    '/api/stream',
    { schema: { querystring: STREAM_QUERY } },
    (request, reply) => {
      const { events, intervalMs } = request.query;
      const response = reply.hijack().raw;
      let sent = 0;
      response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-cache' }).flushHeaders();
      const stop = clock.every(intervalMs, () => {
        if (response.destroyed) return stop();
        response.write(`event: token\nid: ${++sent}\ndata: {"text":"word ${sent}"}\n\n`);
        if (sent < events) return;
        stop();
        response.end(`event: done\ndata: {"count":${sent}}\n\n`);
      });
    },
  );
}

/** Registers all load routes behind the gate. Unknown paths also count as load, as `other`, and get 404. */
export async function loadRoutes(scope: FastifyInstance, { service }: { service: TargetService }): Promise<void> {
  scope.addHook('onRequest', gateHook(service));
  scope.setNotFoundHandler((_request, reply) => reply.code(404).send({ error: 'not_found', message: 'there is no such route' }));
  scope.get('/', ({ host }, reply) =>
    reply.send({ meetings: `http://${host}/api/meetings`, echo: `ws://${host}/`, stream: `http://${host}/live/master.m3u8` }),
  );
  addMeetingRoutes(scope, service);
  addParticipantRoutes(scope, service);
  addLoginRoutes(scope, service);
  addShopRoutes(scope);
  addWebcastRoutes(scope, service);
  addStreamRoute(scope, service);
  addSockJsRoutes(scope, service);
  scope.register(webrtcRoutes, { service });
}
