// Tests when a listener counts a skipped message as lost, and what its delivery account makes of that.

import { expect, it } from 'vitest';
import { OpenGaps } from '../../../../node/protocols/websocket/open-gaps.ts';
import { createListenerFixture } from '../../../support/listener-fixture.ts';

async function listen(options: object = {}) {
  const fixture = createListenerFixture({ delivery: { when: { json: '$.id' }, id: '$.id', sentAt: '$.at', ...options } });
  await fixture.connectListeners();
  return fixture;
}

/** A number waits that many milliseconds, and `ID@TIME` is a message with its send time, which is 0 by default. */
it.each<[string, (string | number)[], object, number[]]>([
  ['gaps by sender', ['a.0.5', 'a.0.6', 'b.0.0', 'a.0.9', 'a.0.8', 'odd', 'b.0.1', 2000], {}, [7, 1, 1, 7]],
  ['no loss within the window', ['a.1', 'a.3', 1999], {}, [2, 0, 0, 2]],
  ['a message after the window as lost, with its delay', ['a.1', 'a.3', 2001, 'a.2', 5000], {}, [2, 1, 0, 3]],
  ['a message within a longer window as delivered', ['a.1', 'a.3', 4000, 'a.2', 5000], { reorderWindow: '5s' }, [3, 0, 1, 3]],
  ['duplicates once', ['a.1', 'a.1', 'a.3', 'a.2', 'a.2', 'a.3', 2000], {}, [3, 0, 1, 3]],
  ['no gap after replayed history', ['a.90', 'a.3@-60000', 'a.91', 2000], {}, [3, 0, 0, 3]],
  ['a sender that restarts its numbers', ['a.0', 'a.1', 1000, 'a.0@1000', 'a.1@1000', 2000], {}, [4, 0, 0, 4]],
  ['a last gap as lost if the server keeps the order', ['a.1', 'a.3', 'end'], {}, [2, 1, 0, 2]],
  ['no last gap if the server reorders', ['a.1', 'a.3', 'a.2', 'a.5', 'end'], {}, [4, 0, 1, 4]],
  ['a last gap as lost if it is older than any reordering', ['a.1', 'a.3', 50, 'a.2', 'a.5', 100, 'a.7', 50, 'end'], {}, [5, 1, 1, 5]],
  ['old gaps as lost within a long window', ['a.1', 'a.3', 'a.2', 'a.5', 'a.7', 30_000, 'end'], { reorderWindow: '60s' }, [5, 2, 1, 5]],
  ['the age of history as no reordering delay', ['a.2', 'a.1@-50000', 'a.4', 1000, 'end'], { reorderWindow: '60s' }, [3, 1, 1, 3]],
])('counts %s', async (_, events, options, expected) => {
  const { clock, broadcast, disconnect, flush, total, samples } = await listen(options);
  for (const event of events) {
    if (typeof event === 'number') await clock.advance(event);
    else if (event === 'end') disconnect(0);
    else broadcast([0], event.split('@')[0]!, Number(event.split('@')[1] ?? 0));
    flush();
  }
  const counts = ['ws_delivery_ratio true', 'ws_delivery_ratio false', 'ws_msgs_reordered'].map(total);
  expect([...counts, samples.ws_delivery?.length]).toEqual(expected);
});

it.each<[string, (atS: number) => number[], number]>([
  ['delays every other message by a second', (atS) => (atS === 1 ? [2] : [2 * atS, 2 * atS - 1]), 100],
  // The first loss is known in the fourth of the 100 seconds.
  ['loses three of four messages', (atS) => [4 * atS], 27],
])('accounts for a server that %s', async (_, numbersAt, percent) => {
  const fixture = await listen();
  const sentMsOf = (atS: number, index: number): number => 1000 * (atS - index);
  await fixture.outcomes(100, (atS) =>
    numbersAt(atS).map((number, index) => fixture.broadcast([0], `a.p1u200.${number}`, sentMsOf(atS, index))),
  );
  const { deliveredMs, expectedMs } = fixture.accounts[0]!.read().messages!;
  expect(Math.round((100 * deliveredMs) / expectedMs)).toBe(percent);
});

it('does not take the last loss of a sender that has ended for an outage', async () => {
  const fixture = await listen();
  const outcomes = await fixture.outcomes(30, (atS) => atS <= 10 && fixture.broadcast([0], `a.p1u10.${atS === 10 ? 20 : atS}`));
  expect([outcomes, fixture.total('ws_delivery_ratio false')]).toEqual([['messages delivered'], 10]);
});

/** Returns the seconds, of 30, whose report is "undelivered". The sender sends ten messages per second, and null drops one. */
async function undeliveredSeconds(delayMsOf: (number: number) => number | null, options: object = {}): Promise<number[]> {
  const { clock, broadcast, flush, accounts } = await listen(options);
  for (let number = 0; number < 300; number++) {
    const sentMs = 100 * number + 50;
    const delayMs = delayMsOf(number);
    if (delayMs !== null) clock.at(sentMs + delayMs, () => broadcast([0], `a.p1u200.${number}`, sentMs));
  }
  const seconds: number[] = [];
  let undeliveredMs = 0;
  for (let atS = 1; atS <= 30; atS++) {
    await clock.advance(1000);
    const { expectedMs = 0, deliveredMs = 0 } = accounts[0]!.read().messages ?? {};
    if (expectedMs - deliveredMs > undeliveredMs) seconds.push(atS - 1);
    undeliveredMs = expectedMs - deliveredMs;
    flush();
  }
  return seconds;
}

const isInFault = (number: number): boolean => number >= 100 && number < 150;

it.each<[string, (number: number) => number | null, number[]]>([
  ['drops every message for 5 s', (number) => (isInFault(number) ? null : 0), [13, 14, 15]],
  ['drops most messages for 5 s', (number) => (isInFault(number) && number % 10 !== 9 ? null : 0), [13, 14]],
  ['delayed a message before such a fault', (number) => (isInFault(number) ? null : number === 5 ? 1900 : 0), [13, 14, 15]],
  ['delays most messages by almost the window', (number) => (number % 4 === 0 ? 0 : 1900), []],
])('shows no undelivered time after the recovery of a server that %s', async (_, delayMsOf, seconds) => {
  expect(await undeliveredSeconds(delayMsOf)).toEqual(seconds);
});

it.each([{}, { reorderWindow: '60s' }])('accounts for the loss of every other message despite a swap, with %j', async (options) => {
  const seconds = await undeliveredSeconds((number) => (number === 1 ? 150 : number % 2 === 0 ? 0 : null), options);
  expect(seconds.length).toBeGreaterThanOrEqual(13);
  expect(seconds.length).toBeLessThanOrEqual(15);
});

it('does not let reordering magnify a single loss', async () => {
  expect(await undeliveredSeconds((number) => (number === 50 ? null : 500 * (number % 2)))).toEqual([]);
});

it('shows how many messages were given up because too many gaps were open', async () => {
  const { broadcast, flush, total } = await listen();
  for (let number = 0; number <= 600; number += 2) broadcast([0], `a.${number}`);
  for (let number = 1; number < 600; number += 2) broadcast([0], `a.${number}`);
  flush();
  expect(['ws_delivery_ratio false', 'ws_msgs_untracked', 'ws_msgs_reordered'].map(total)).toEqual([44, 44, 256]);
});

it('keeps a limited number of gaps, and counts the others as lost', () => {
  const gaps = new OpenGaps();
  for (let index = 0; index < 1000; index++) gaps.open('a', 3 * index, 3 * index + 1, 5);
  expect([gaps.takeLost(0), gaps.fill('a', 0), gaps.fill('b', 2997), gaps.fill('a', 2997)]).toEqual([2 * 744, null, null, 5]);
  expect([gaps.takeLost(5), gaps.isEmpty]).toEqual([2 * 256 - 1, true]);
});
