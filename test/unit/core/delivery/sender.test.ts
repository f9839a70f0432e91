// Tests when a node offers, polls for and retransmits its windows, so that each is delivered and none is merged twice (P6).

import { expect, it } from 'vitest';
import { type AckMessage, type DeliveryView, EMPTY_VIEW } from '../../../../node/core/delivery/messages.ts';
import { createSender, stepSender } from '../../../../node/core/delivery/sender.ts';

const VIEW = { ...EMPTY_VIEW, coordinator: 'seed', aggregators: ['first', 'second'], isMerging: true };

/** `spooled` windows remain from an earlier incarnation. */
function senderOf(spooled = 0, view: Partial<DeliveryView> = {}) {
  const state = createSender(spooled, 0);
  stepSender(state, { type: 'view', view: { ...VIEW, ...view } }, 0);
  return {
    state,
    close: (nowMs: number) => stepSender(state, { type: 'window-closed', number: state.last + 1 }, nowMs),
    tick: (nowMs: number) => stepSender(state, { type: 'tick' }, nowMs),
    ack: (from: string, fields: Partial<AckMessage>, nowMs = 0) =>
      stepSender(state, { type: 'ack', from, ack: { type: 'ack', serial: 0, upTo: 0, missing: [], credit: 9, ...fields } }, nowMs),
  };
}

it.each([true, false])('entrusts a first offer only in a swarm that merges: %s', (isMerging) => {
  expect(senderOf(0, { isMerging }).close(0)).toMatchObject([{ to: 'first', isEntrusted: isMerging, ranges: [{ first: 1, last: 1 }] }]);
});

it.each([
  ['first', 0, 2999, 'first'],
  ['first', 0, 3000, 'second'],
  ['first', 1, 3000, 'first'],
  ['second', 1, 3000, 'second'],
])('after %s acknowledged serial %i, offers the window of %i ms to %s', (from, serial, nowMs, to) => {
  const { close, ack } = senderOf();
  close(0);
  ack(from, { serial });
  expect(close(nowMs)[0]?.to).toBe(to);
});

it.each([
  [18_999, 'second'],
  [19_000, 'first'],
])('avoids a silent aggregator for 15 s: at %i ms it uses %s', (nowMs, to) => {
  const { close, tick } = senderOf();
  close(0);
  tick(4000);
  expect(close(nowMs)[0]?.to).toBe(to);
});

it.each([
  ['first', 4099, 0],
  ['first', 4100, 1],
  ['seed', 100, 1],
])('retransmits a window only once it cannot be in transit: through %s, at %i ms', (aggregator, nowMs, count) => {
  const { close, tick, ack } = senderOf(0, { aggregators: [aggregator] });
  close(100);
  ack(aggregator, { serial: 1 }, 100);
  tick(nowMs);
  expect(ack('seed', { missing: [{ first: 1, last: 1 }] }, nowMs)).toHaveLength(count);
});

it('polls sooner after a retransmission, and does not offer that window for merging', () => {
  const { state, close, ack } = senderOf(0, { isDeferring: true });
  close(0);
  ack('seed', { missing: [{ first: 1, last: 1 }] });
  expect(state).toMatchObject({ deferredFrom: null, wakeAtMs: 1000 });
});

it('retransmits signed windows within its credit, and again only once they are known to be lost', () => {
  const { ack } = senderOf(9);
  const request = {
    missing: [
      { first: 1, last: 2 },
      { first: 5, last: 9 },
    ],
    credit: 3,
  };
  const resent = [
    {
      to: 'seed',
      isEntrusted: false,
      ranges: [
        { first: 1, last: 2 },
        { first: 5, last: 5 },
      ],
    },
  ];
  expect([ack('first', request), ack('seed', request), ack('seed', request), ack('seed', { ...request, serial: 1 })]).toMatchObject([
    [],
    resent,
    [],
    resent,
  ]);
});

it.each([
  ['seed', 4, 4, 1000],
  ['seed', 5, 5, Number.POSITIVE_INFINITY],
  ['seed', 6, 5, Number.POSITIVE_INFINITY],
  ['first', 5, 0, 1000],
])('polls until the current coordinator has all five windows: %s confirms %i', (from, upTo, confirmed, wakeAtMs) => {
  const { state, ack } = senderOf(5);
  ack(from, { upTo });
  expect(state).toMatchObject({ confirmed, wakeAtMs });
  expect(stepSender(state, { type: 'view', view: { ...VIEW, coordinator: 'next' } }, 1000)).toMatchObject([
    { to: 'next', header: { last: 5 } },
  ]);
});

it.each([
  [0, ['first'], 1500],
  [9000, ['first'], 10_000],
  [0, [], 1000],
])('after a window at %i ms with the aggregators %j, polls at %i ms', (nowMs, aggregators, pollMs) => {
  const { state, close } = senderOf(0, { aggregators });
  close(nowMs);
  expect(state.wakeAtMs).toBe(pollMs);
});
