// The server of the http-rate benchmark: a minimal node:http server in a separate process. It counts its responses, so
// that all generators are measured by the same counter rather than by their own reports.

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

const body = JSON.stringify({ hello: 'world', id: 17 });
const headers = { 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) };
let answered = 0;

const server = createServer((_request, response) => {
  answered++;
  response.writeHead(200, headers).end(body);
});
server.keepAliveTimeout = 60_000;
server.listen(0, '127.0.0.1', () => process.send?.({ port: (server.address() as AddressInfo).port }));
process.on('message', () => process.send?.({ answered }));
process.on('disconnect', () => {
  server.closeAllConnections();
  server.close();
});
