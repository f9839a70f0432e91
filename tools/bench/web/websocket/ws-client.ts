// A minimal client on the `ws` package, with the arguments URL VIEWERS JOIN_PER_S. It keeps its connections open and counts
// received messages. It prints `up` when all are open, and then the count once per second.

import { WebSocket } from 'ws';
import { out } from '../../../../node/adapters/terminal.ts';

const [url = '', viewers = '0', joinPerS = '1000'] = process.argv.slice(2);
const sockets: WebSocket[] = [];
let received = 0;
let open = 0;
const STEP_MS = 20;

const onMessage = (): void => void received++;

function onOpen(): void {
  if (++open < Number(viewers)) return;
  out('up');
  setInterval(() => out(String(received)), 1000);
}

const connect = (): WebSocket => new WebSocket(url, { perMessageDeflate: false }).on('message', onMessage).once('open', onOpen);
const joining = setInterval(() => {
  for (let count = 0; count < (Number(joinPerS) * STEP_MS) / 1000 && sockets.length < Number(viewers); count++) sockets.push(connect());
  if (sockets.length === Number(viewers)) clearInterval(joining);
}, STEP_MS);
