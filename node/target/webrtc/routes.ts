// The HTTP routes of WHIP and WHEP, with CORS for any origin, and a viewer page. The rest of this folder is loaded by
// the target's warm-up, or else on first use.

import type { FastifyInstance, FastifyReply } from 'fastify';
import type { TargetService } from '../service.ts';
import type { WebrtcServer } from './server.ts';
import type { WhipOutcome, WhipSessions } from './whip-sessions.ts';

const SDP = 'application/sdp';
const FRAGMENT = 'application/trickle-ice-sdpfrag';
const DIRECTIONS = { whip: 'in', whep: 'out' } as const;
const CORS = {
  'access-control-allow-origin': '*',
  'access-control-allow-methods': 'POST, PATCH, DELETE',
  'access-control-allow-headers': 'authorization, content-type, if-match',
  'access-control-expose-headers': 'etag, location',
};

const PAGE = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<title>quilt-swarm target</title>
<link rel="icon" href="data:,">
<video autoplay muted playsinline controls width="640" height="360"></video>
<p role="status">connecting</p>
<script type="module">
  const video = document.querySelector('video');
  const showStatus = (text) => (document.querySelector('p').textContent = text);
  const peer = new RTCPeerConnection({ bundlePolicy: 'max-bundle' });
  for (const kind of ['audio', 'video']) peer.addTransceiver(kind, { direction: 'recvonly' });
  peer.ontrack = ({ streams }) => (video.srcObject = streams[0]);
  peer.onconnectionstatechange = () => showStatus(peer.connectionState);
  video.onplaying = () => showStatus('playing');
  await peer.setLocalDescription();
  const offer = { method: 'POST', headers: { 'content-type': '${SDP}' }, body: peer.localDescription.sdp };
  const answer = await fetch(location.pathname.replace('/watch/', '/whep/'), offer);
  if (answer.status === 201) {
    onpagehide = () => fetch(answer.headers.get('location'), { method: 'DELETE', keepalive: true });
    await peer.setRemoteDescription({ type: 'answer', sdp: await answer.text() });
  } else showStatus(answer.status + ' ' + (await answer.text()));
</script>
`;

const STOPPING = { status: 503, error: 'stopping', message: 'the server is stopping' } as const;

/** Resolves to null if the target is stopping. */
export function webrtcOf(service: TargetService): Promise<WebrtcServer | null> {
  service.webrtc ??= import('./server.ts').then(({ startWebrtc }) => startWebrtc(service));
  return service.webrtc;
}

export async function stopWebrtc(service: TargetService): Promise<void> {
  const started = service.webrtc;
  service.webrtc = Promise.resolve(null);
  (await started)?.stop();
}

interface Route {
  Params: { room: string; id: string };
  Body: string | undefined;
}

export async function webrtcRoutes(scope: FastifyInstance, { service }: { service: TargetService }): Promise<void> {
  async function respond(
    reply: FastifyReply,
    action: (sessions: WhipSessions) => WhipOutcome | Promise<WhipOutcome>,
  ): Promise<FastifyReply> {
    const webrtc = await webrtcOf(service);
    const outcome = webrtc === null ? STOPPING : await action(webrtc.whipSessions);
    reply.code(outcome.status);
    if ('error' in outcome) return reply.send({ error: outcome.error, message: outcome.message });
    if (outcome.status === 204) return reply.send();
    if (outcome.status === 201) reply.header('location', `/webrtc/${outcome.id}`);
    return reply.headers({ etag: outcome.entityTag, 'content-type': outcome.status === 201 ? SDP : FRAGMENT }).send(outcome.sdp);
  }

  scope.removeAllContentTypeParsers();
  scope.addContentTypeParser([SDP, FRAGMENT], { parseAs: 'string' }, (_request, text, done) => done(null, text));
  // Added on send, so that a page can also read the error responses that the gate injects.
  scope.addHook('onSend', (_request, reply, payload, done) => {
    reply.headers(CORS);
    done(null, payload);
  });
  for (const [protocol, direction] of Object.entries(DIRECTIONS)) {
    scope.options(`/${protocol}/:room`, (_request, reply) => reply.header('accept-post', SDP).send());
    scope.post<Route>(`/${protocol}/:room`, ({ params, ip, body = '' }, reply) =>
      respond(reply, (sessions) => sessions.begin(params.room, direction, ip, body)),
    );
  }
  scope.options('/webrtc/:id', (_request, reply) => reply.header('accept-patch', FRAGMENT).send());
  scope.patch<Route>('/webrtc/:id', ({ params, headers, body = '' }, reply) =>
    respond(reply, (sessions) => sessions.patch(params.id, body, headers['if-match'])),
  );
  scope.delete<Route>('/webrtc/:id', ({ params }, reply) => respond(reply, (sessions) => sessions.end(params.id)));
  scope.get('/watch/:room', (_request, reply) => reply.type('text/html').send(PAGE));
}
