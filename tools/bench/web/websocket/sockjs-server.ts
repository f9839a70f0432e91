// The `sockjs` server with its defaults, with the arguments PORT MESSAGE_MS broadcast|personal. Each session receives a
// 200-byte message every MESSAGE_MS, spread evenly over the interval. It prints `ready`, and then its counts once per second.

import { createServer } from 'node:http';
import sockjs, { type Connection } from 'sockjs';
import { out } from '../../../../node/adapters/terminal.ts';

const STEP_MS = 10;
const MESSAGE_BYTES = 200;

const [port = '', messageMs = '', content = ''] = process.argv.slice(2);
const sessions: Connection[] = [];
let open = 0;

const server = createServer();
const service = sockjs.createServer({ prefix: '/events', log() {} });
service.installHandlers(server);
service.on('connection', (session) => {
  open++;
  sessions.push(session.on('close', () => open--));
});
server.listen({ port: Number(port), host: '127.0.0.1', backlog: 65_535 }, () => {
  out('ready');
  setInterval(() => out(JSON.stringify({ open })), 1000);
});

let round = 0;
let roundStartMs = performance.now();
let next = 0;

// The timestamp is slightly ahead of the run's clock, because a listener skips the messages from before it joined.
function messageFor(index: number): string {
  const start = `{"id":"server-0.${round}","at":${Math.round(roundStartMs)},"body":"${content === 'personal' ? index : ''}`;
  return `${start.padEnd(MESSAGE_BYTES - 2, 'x')}"}`;
}

setInterval(() => {
  const progress = Math.min(1, (performance.now() - roundStartMs) / Number(messageMs));
  for (; next < progress * sessions.length; next++) sessions[next]?.write(messageFor(next));
  if (progress < 1) return;
  round++;
  roundStartMs = performance.now();
  next = 0;
}, STEP_MS);
