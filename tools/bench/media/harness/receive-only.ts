// The upper bound of `media-receive`, with the arguments HOST PORT DELAY_MS: the packet engine's network without the
// engine. It reads each packet with its sender and its kernel timestamp, which the statistics need, and only counts it.
// It prints the current count for each line of input.

import { monotonicNowMs } from '../../../../node/adapters/clock.ts';
import { createUdpNetwork } from '../../../../node/protocols/media/udp/network.ts';

const [host = '', port, delayMs] = process.argv.slice(2);
const network = createUdpNetwork({ nowMs: monotonicNowMs });
let received = 0;
network.setSink({ packet: () => void received++, unsent() {} });
network.setReceiveDelay(Number(delayMs));
await network.openPackets({ host, port: Number(port), tag: 0 });
process.stdout.write('ready\n');
process.stdin.on('data', () => process.stdout.write(`${received}\n`));
