// The least that a program on Node must do for a small HTTP request: each connection answers every read with the same
// request, by direct system calls. Nothing is parsed or recorded.

import { monotonicNowMs } from '../../../../node/adapters/clock.ts';
import { dial } from '../../../../node/protocols/tcp/dial.ts';
import { createTimers } from '../../../../node/runtime/worker/timers.ts';

const [connections, url = ''] = process.argv.slice(2);
const { host, hostname, port, pathname } = new URL(url);
const request = `GET ${pathname} HTTP/1.1\r\nhost: ${host}\r\n\r\n`;
const clock = createTimers({ nowMs: monotonicNowMs, onFired() {}, onError() {} });

for (let index = 0; index < Number(connections); index++) {
  const send = (): void => stream.write(request);
  const stream = dial({ host: hostname, port: Number(port), clock }, { onOpen: send, onBytes: send, onEnd: (): void => stream.destroy() });
}
