// Tests the conversion of a packet's kernel timestamp while the system clock is steady, and after it has been stepped.

import { expect, it } from 'vitest';
import { createKernelTimestamps } from '../../../../node/protocols/native/kernel-timestamps.ts';
import type { LinuxCalls } from '../../../../node/protocols/native/linux-calls.ts';
import { CMSG_DATA, CMSG_LEVEL, CMSG_TYPE, SO_TIMESTAMPNS, SOL_SOCKET } from '../../../../node/protocols/native/linux-layout.ts';

it.each([
  [0, 1000],
  [60, 2000],
  [-60, 2000],
  [0.0005, 2000],
])('after a step of %i s, times the first packet, which arrived at 1 s and is read at 2 s, at %i ms', (stepS, expectedMs) => {
  const clocks = { systemS: 100, monotonicMs: 0 };
  let timespec: Int32Array;
  const calls = {
    addressOf(buffer: ArrayBuffer) {
      timespec = new Int32Array(buffer);
      return 0;
    },
    clockGettime: () => timespec.set([clocks.systemS, 0, (clocks.systemS % 1) * 1e9]),
  } as unknown as LinuxCalls;
  const timestamps = createKernelTimestamps(calls, () => clocks.monotonicMs);
  const control = Object.assign(new Int32Array(8), { [CMSG_LEVEL]: SOL_SOCKET, [CMSG_TYPE]: SO_TIMESTAMPNS, [CMSG_DATA]: 101 });
  Object.assign(clocks, { systemS: 102 + stepS, monotonicMs: 2000 });
  timestamps.begin();
  expect(timestamps.receivedAtMs(control, 0)).toBe(expectedMs);
});
