// TCP settings for connections that carry heartbeats beside bulk data. At 300 ms and 1 % loss TCP moves about 60 kB/s, so
// the usual buffers would delay a heartbeat by many seconds and cost the coordinator its lease. With short queues here,
// bulk data waits in its own stream, where other streams can pass it. The kernel options need Linux and are optional.

import type { Socket } from 'node:net';
import { linuxCalls } from '../../media/udp-linux-calls.ts';

const IPPROTO_TCP = 6;
const TCP_NOTSENT_LOWAT = 25;
/** Linux 6.15 and later. Older kernels refuse it, and recovery.ts makes up for that. */
const TCP_RTO_MAX_MS = 44;
/** Unsent bytes in the kernel, and again in the process. Bytes in flight do not count, so throughput stays the same. */
const UNSENT_BYTES_MAX = 8 * 1024;
/** The smallest value that Linux accepts. */
const RETRANSMISSION_MS_MAX = 1000;

const optionValue = new Int32Array(new ArrayBuffer(4));

interface SocketInternals {
  readonly _handle?: { readonly fd?: number };
  readonly _writableState: { highWaterMark: number };
}

export function tuneSocket(socket: Socket): void {
  if (socket.remoteAddress === socket.localAddress) return;
  const { _handle, _writableState } = socket as unknown as SocketInternals;
  _writableState.highWaterMark = UNSENT_BYTES_MAX;
  const calls = linuxCalls();
  const set = (option: number, value: number): void => {
    optionValue[0] = value;
    calls?.setsockopt(_handle?.fd ?? -1, IPPROTO_TCP, option, calls.addressOf(optionValue.buffer), optionValue.byteLength);
  };
  set(TCP_NOTSENT_LOWAT, UNSENT_BYTES_MAX);
  set(TCP_RTO_MAX_MS, RETRANSMISSION_MS_MAX);
}
