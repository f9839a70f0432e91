// The least that a program on Node must do for the same requests: each viewer has one connection, sends two constant
// requests every two seconds with direct system calls, and lets the kernel discard the responses. Nothing is parsed,
// played or recorded. It prints the number of segments so far for each line of input.

import { connect } from 'node:net';
import { type DirectSocket, socketPoller } from '../../../../node/protocols/tcp/direct-socket.ts';

const [viewers, url = '', segmentMs, segmentBytes] = process.argv.slice(2);
const { host, hostname, port } = new URL(url);
const [playlistRequest = '', segmentRequest = ''] = ['live.m3u8', '0.ts'].map((name) => `GET /${name} HTTP/1.1\r\nhost: ${host}\r\n\r\n`);
const poller = socketPoller();
let receivedBytes = 0;

function watch(): void {
  let direct: DirectSocket | null | undefined;
  let isPlaylistPending = false;
  const listener = {
    onBytes(bytes: Buffer): void {
      receivedBytes += bytes.length;
      if (isPlaylistPending) direct?.write(segmentRequest);
      isPlaylistPending = false;
    },
    discardableBytes: () => Number.POSITIVE_INFINITY,
    onPeerEnd() {},
  };
  const socket = connect({ host: hostname, port: Number(port), noDelay: true }, () => {
    direct = poller?.takeOver(socket, listener);
    if (!direct) throw new Error('direct system calls need 64-bit Linux and koffi');
  });
  setInterval(() => {
    isPlaylistPending = true;
    direct?.write(playlistRequest);
  }, Number(segmentMs));
}

for (let index = 0; index < Number(viewers); index++) setTimeout(watch, (index * Number(segmentMs)) / Number(viewers));
process.stdin.on('data', () => process.stdout.write(`${Math.floor(receivedBytes / Number(segmentBytes))}\n`));
