// Tests the messages that the window sender puts on the wire, with its spool and codec.

import { expect, it } from 'vitest';
import { decodeDelivery } from '../../../../node/core/codec/delivery-codec.ts';
import { DELIVERY_LIMITS, EMPTY_VIEW, type WindowsMessage } from '../../../../node/core/delivery/messages.ts';
import type { WindowFrame } from '../../../../node/core/messages.ts';
import { createWindowSender } from '../../../../node/runtime/statistics/window-sender.ts';
import { createManualRuntimeClock } from '../../../../tools/sim/runtime/manual-runtime-clock.ts';

const VIEW = { ...EMPTY_VIEW, coordinator: 'seed', aggregators: ['voter'], isMerging: true };
const frameOf = (number: number, bytes = 10): WindowFrame => ({ number, payload: new Uint8Array(bytes) });

function startSender(spool: readonly WindowFrame[], windowLast: number, onFailure: (message: string) => void = expect.fail) {
  const clock = createManualRuntimeClock();
  const sent: WindowsMessage[] = [];
  const sender = createWindowSender({
    clock,
    windowLast,
    readSpool: async (first, last) => spool.filter(({ number }) => first <= number && number <= last),
    prove: (_frame, aggregator) => new TextEncoder().encode(aggregator ?? 'signed'),
    send: (_to, bytes) => sent.push(decodeDelivery(bytes) as WindowsMessage),
    onConfirmed() {},
    onFailure,
  });
  return { clock, sent, sender };
}

it('sends the deferred windows with the first offer after the start', async () => {
  const { clock, sent, sender } = startSender([frameOf(1), frameOf(2), frameOf(3)], 0);
  sender.view({ ...VIEW, isDeferring: true });
  for (const number of [1, 2]) sender.closed(frameOf(number));
  sender.view(VIEW);
  sender.closed(frameOf(3));
  await clock.advance(1);
  expect(sent).toMatchObject([{ isFirstOffer: true, frames: [{ number: 1 }, { number: 2 }, { number: 3 }] }]);
});

it('entrusts only first offers in a swarm that merges, and signs all other windows', async () => {
  const { clock, sent, sender } = startSender([frameOf(1)], 1);
  sender.view(VIEW);
  sender.closed(frameOf(2));
  sender.ack('seed', { type: 'ack', serial: 0, upTo: 0, missing: [{ first: 1, last: 1 }], credit: 1 });
  sender.view({ ...VIEW, isMerging: false });
  sender.closed(frameOf(3));
  await clock.advance(1);
  const proofs = sent.flatMap(({ frames }) => frames.map(({ number, proof }) => `${number} ${new TextDecoder().decode(proof)}`));
  expect(proofs).toEqual(['2 voter', '1 signed', '3 signed']);
});

it.each([
  ['is too large for a message', [frameOf(1, DELIVERY_LIMITS.windowBytesMax + 1)]],
  ['is not in the spool', []],
])('waits for the next poll when a requested window %s', async (_title, spool) => {
  const { clock, sent, sender } = startSender(spool, 1);
  sender.view(VIEW);
  sender.ack('seed', { type: 'ack', serial: 0, upTo: 0, missing: [{ first: 1, last: 1 }], credit: 1 });
  await clock.advance(500);
  expect(sent).toEqual([]);
  await clock.advance(600);
  expect(sent).toMatchObject([{ frames: [] }]);
});

it('fails when the coordinator has more windows of this node than its spool', () => {
  const failures: string[] = [];
  const { sender } = startSender([frameOf(1)], 1, (message) => failures.push(message));
  sender.view(VIEW);
  const ack = { type: 'ack', serial: 0, upTo: 12, missing: [], credit: 0 } as const;
  sender.ack('another voter', ack);
  sender.ack(VIEW.coordinator!, { ...ack, upTo: 1 });
  expect(failures).toEqual([]);
  sender.ack(VIEW.coordinator!, ack);
  expect(failures).toEqual([expect.stringContaining('the data folder is an old copy')]);
});
