// The server of the h2-rate benchmark: like server.ts, but with HTTP/2 and TLS.

import { createSecureServer, type ServerHttp2Session } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { selfSigned } from '../../../self-signed.ts';

const body = JSON.stringify({ hello: 'world', id: 17 });
const headers = { ':status': 200, 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) };
let answered = 0;

const sessions = new Set<ServerHttp2Session>();
const server = createSecureServer(selfSigned());
server.on('session', (session) => {
  sessions.add(session);
  session.on('close', () => sessions.delete(session));
  session.on('error', () => {});
});
server.on('stream', (stream) => {
  answered++;
  stream.on('error', () => {});
  stream.respond(headers);
  stream.end(body);
});
server.listen(0, '127.0.0.1', () => process.send?.({ port: (server.address() as AddressInfo).port }));
process.on('message', () => process.send?.({ answered }));
process.on('disconnect', () => {
  for (const session of sessions) session.destroy();
  server.close();
});
