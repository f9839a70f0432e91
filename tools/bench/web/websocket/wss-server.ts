// A `ws` server over TLS, with the arguments PORT MESSAGE_MS PEM_FILE. It sends each connection a 200-byte message and a
// ping every MESSAGE_MS. It prints `ready`, and then its counts once per second.

import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { WebSocketServer } from 'ws';
import { out } from '../../../../node/adapters/terminal.ts';

const MESSAGE_BYTES = 200;

const [port = '', messageMs = '', pemFile = ''] = process.argv.slice(2);
const pem = readFileSync(pemFile);
const server = createServer({ key: pem, cert: pem });
const { clients } = new WebSocketServer({ server });
server.listen({ port: Number(port), host: '127.0.0.1', backlog: 65_535 }, () => {
  out('ready');
  setInterval(() => out(JSON.stringify({ open: clients.size })), 1000);
});

let round = 0;
setInterval(() => {
  const start = `{"id":"server-0.${round++}","at":${Math.round(performance.now())},"body":"`;
  const message = `${start.padEnd(MESSAGE_BYTES - 2, 'x')}"}`;
  for (const client of clients) {
    client.send(message);
    client.ping();
  }
}, Number(messageMs));
