// Tests when a data channel that is open, but has never delivered a message, counts as undelivered.

import { expect, it } from 'vitest';
import { createRng } from '../../../../node/base/rng.ts';
import { DataMessages, registerDataSenders } from '../../../../node/endpoints/webrtc/data-messages.ts';
import type { VisitContext } from '../../../../node/endpoints/webrtc/speaker-turns.ts';
import type { DataChannel } from '../../../../node/protocols/webrtc/link/types.ts';
import type { Expectation } from '../../../../node/stats/delivery-account.ts';
import { createSimClock } from '../../../support/sip/sipstack-harness.ts';

it.each([
  ['an echo that works', 'echo', '', true, 1],
  ['an echo that returns nothing', 'echo', '', false, 0],
  ['a room that forwards messages', 'room', 'writers-1', true, 1],
  ['a room that forwards only media', 'room', 'writers-1', false, 0],
  ['a room in which nobody else writes', 'room', 'cameras-1', false, 1],
  ['a room whose first message is not due yet', 'room', 'slow-1', false, 1],
  ['a server that may keep the messages', undefined, 'writers-1', false, 1],
] as const)('%s', (_, route, publisher, isDelivering, expected) => {
  const clock = createSimClock();
  const metric = { add() {}, record() {} };
  const series = { dataSent: metric, dataReceived: metric, dataRoundTrip: metric };
  const context = { rng: createRng(1), runStartMs: 0, stopAtMs: 60_000 };
  const visit = { name: 'writers-0', clock, client: clock, series, context } as unknown as VisitContext;
  registerDataSenders({ clock: visit.clock, group: 'slow' }, 0.01, route);
  const messages = new DataMessages(
    { rate: 1, size: 100, ...registerDataSenders({ clock: visit.clock, group: 'writers' }, 1, route) },
    visit,
  );
  const channel = {
    send(message) {
      if (isDelivering) channel.onMessage?.(message);
      return true;
    },
  } as DataChannel;
  const ratios: number[] = [];
  messages.attach(channel, true);
  messages.measureDelivery({ measure: (ratio) => void ratios.push(ratio) } as Expectation);
  for (const atMs of [5000, 10_000]) clock.at(atMs, () => messages.onMediaFrom(publisher));
  clock.runTo(12_000);
  expect(ratios.at(-1)).toBe(expected);
});
