// The HTTP routes of the SockJS service at /sockjs/CHANNEL: its description, XHR streaming and XHR polling
// (sockjs-protocol 0.3.3). upgrade.ts accepts the WebSocket transport.

import { randomInt } from 'node:crypto';
import type { FastifyInstance, FastifyReply } from 'fastify';
import type { TargetService } from '../service.ts';
import { openSession, publishPayload } from './channels.ts';
import type { SockJsReceiver } from './session.ts';

const SESSION_PATH = '/sockjs/:channel/:server/:session';
const PAYLOAD_BYTES_MAX = 2 * 1_048_576;

/** A response ends when its frames exceed `bytesMax`, because a browser keeps all of it in memory. */
const RECEIVING_ROUTES = [
  { name: 'xhr', prelude: '', bytesMax: 0 },
  { name: 'xhr_streaming', prelude: `${'h'.repeat(2048)}\n`, bytesMax: 128 * 1024 },
] as const;

interface SessionRequest {
  Params: { channel: string; session: string };
}

function startResponse(reply: FastifyReply, { prelude, bytesMax }: (typeof RECEIVING_ROUTES)[number]): SockJsReceiver {
  const response = reply.hijack().raw;
  let writtenBytes = 0;
  response.writeHead(200, { 'content-type': 'application/javascript; charset=UTF-8', 'cache-control': 'no-store' });
  if (prelude !== '') response.write(prelude);
  return {
    write(frame) {
      response.write(`${frame}\n`);
      writtenBytes += Buffer.byteLength(frame);
      return writtenBytes <= bytesMax;
    },
    bufferedBytes: () => response.writableLength,
    end: () => response.end(),
  };
}

export function addSockJsRoutes(scope: FastifyInstance, service: TargetService): void {
  const { sessionsById } = service.sockJs;
  scope.get('/sockjs/:channel', (_request, reply) => reply.send('Welcome to SockJS!\n'));
  scope.get('/sockjs/:channel/info', (_request, reply) =>
    reply.send({ websocket: true, origins: ['*:*'], cookie_needed: false, entropy: randomInt(2 ** 32) }),
  );

  for (const route of RECEIVING_ROUTES)
    scope.post<SessionRequest>(`${SESSION_PATH}/${route.name}`, ({ params }, reply) => {
      const session = sessionsById.get(params.session) ?? openSession(service, params.channel, params.session);
      const receiver = startResponse(reply, route);
      reply.raw.once('close', () => session.onDisconnect(receiver));
      session.attach(receiver);
      // The client may have left while the gate delayed its request.
      if (reply.raw.destroyed) session.onDisconnect(receiver);
    });

  scope.post<SessionRequest>(`${SESSION_PATH}/xhr_send`, { bodyLimit: PAYLOAD_BYTES_MAX }, ({ params, body = '' }, reply) => {
    const session = sessionsById.get(params.session);
    if (session === undefined) return reply.code(404).send();
    const payload = typeof body === 'string' ? body : JSON.stringify(body);
    return publishPayload(service, session.channel, payload) ? reply.code(204).send() : reply.code(500).send('Broken JSON encoding.');
  });
}
