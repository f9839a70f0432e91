// A minimal client on the `ws` package, with the arguments URL VIEWERS JOIN_PER_S. It keeps its connections open and
// counts received messages. It prints `up` when all are open, and then the count once per second.

import { WebSocket } from 'ws';
import { out } from '../../../../node/adapters/terminal.ts';

const [url = '', viewers = '0', joinPerS = '1000'] = process.argv.slice(2);
const sockets: WebSocket[] = [];
let received = 0;
let open = 0;
const STEP_MS = 20;

const joining = setInterval(() => {
  for (let count = 0; count < (Number(joinPerS) * STEP_MS) / 1000 && sockets.length < Number(viewers); count++) {
    const socket = new WebSocket(url, { perMessageDeflate: false });
    socket.on('message', () => received++);
    socket.once('open', () => {
      if (++open < Number(viewers)) return;
      out('up');
      setInterval(() => out(String(received)), 1000);
    });
    sockets.push(socket);
  }
  if (sockets.length === Number(viewers)) clearInterval(joining);
}, STEP_MS);
