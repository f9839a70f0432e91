// The least that a program on Node must do for a small HTTP request: each connection answers every read with the same
// request, by direct system calls. Nothing is parsed or recorded.

import { connect } from 'node:net';
import { socketPoller } from '../../../../node/protocols/tcp/direct-socket.ts';

const [connections, url = ''] = process.argv.slice(2);
const { host, hostname, port, pathname } = new URL(url);
const request = `GET ${pathname} HTTP/1.1\r\nhost: ${host}\r\n\r\n`;

for (let index = 0; index < Number(connections); index++) {
  const socket = connect({ host: hostname, port: Number(port), noDelay: true }, () => {
    const send = (): void => direct?.write(request);
    const direct = socketPoller()?.takeOver(socket, { onBytes: send, discardableBytes: () => 0, onPeerEnd() {} });
    if (!direct) throw new Error('direct system calls need 64-bit Linux and koffi');
    send();
  });
}
