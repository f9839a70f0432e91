// Tests the timing of waits for messages on a manual clock.

import { expect, it } from 'vitest';
import { INBOX_LIMITS } from '../../../../node/base/inbox.ts';
import { createWebsocketSeries } from '../../../../node/protocols/websocket/metrics.ts';
import { Stopwatch } from '../../../../node/protocols/websocket/stopwatch.ts';
import { MessageWaits } from '../../../../node/protocols/websocket/waits.ts';
import type { Recorder } from '../../../../node/stats/stats-types.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

/** The time is 100, and every wait began at 0. */
function createWaits() {
  const clock = new ManualClock(100);
  const log: string[] = [];
  const note = (label: string) => (value: unknown) => void log.push(`${label} ${value}`);
  const seriesOf = (metric: string) => ({ record: note(metric), add: note(metric) });
  const series = createWebsocketSeries({ trend: seriesOf, rate: seriesOf, counter: seriesOf } as unknown as Recorder);
  const waits = new MessageWaits<{ text: string }>({
    clock,
    series,
    responses: { begin() {}, set: note('delivered'), attempt: note('delivered') },
    redactor: undefined,
    fail: (cause, example) => note(cause)(example),
  });
  const wait = (text: string, isReply = true) =>
    waits.wait({
      name: 'ask',
      stopwatch: new Stopwatch(clock, 0, 0),
      timeoutMs: 10_000,
      isReply,
      matches: (message) => message.text === text,
    });
  return { clock, log, series, waits, wait };
}

it('times a reply from its request, and never takes an earlier message for it', async () => {
  const { log, waits, wait } = createWaits();
  waits.keep({ text: 'a' }, 1, 100);
  const result = wait('a');
  expect([waits.offer({ text: 'b' }, 120), waits.offer({ text: 'a' }, 130)]).toEqual([false, true]);
  expect(await result).toMatchObject({ end: 'matched', atMs: 130 });
  expect(log).toEqual(['ws_step_duration 130', 'ep_generator_delay 0', 'ws_step_failed false', 'delivered true']);
});

it('counts a reply as undelivered when it is overdue, and as failed at its timeout', async () => {
  const { clock, log, waits, wait } = createWaits();
  void wait('first');
  waits.offer({ text: 'first' }, 100);
  log.length = 0;
  void wait('a');
  waits.offer({ text: 'busy' }, 100);
  await clock.advance(1900);
  expect(log.splice(0)).toEqual(['delivered false']);
  await clock.advance(8000);
  const error = 'timeout ask: no matching message within 10000 ms; the only message was: busy';
  expect(log).toEqual([error, 'ws_step_duration 10000', 'ep_generator_delay 0', 'ws_step_failed true', 'delivered false']);
});

it.each([
  [1000, true, false],
  [3000, true, true],
  [3000, false, false],
])('judges a wait that is interrupted after %d ms (reply: %s) as failed: %s', async (waitMs, isReply, isFailed) => {
  const { clock, log, waits, wait } = createWaits();
  const result = wait('a', isReply);
  await clock.advance(waitMs);
  waits.interrupt();
  expect([await result, log.includes('ws_step_failed true')]).toEqual([{ end: 'left' }, isFailed]);
});

it('drops and counts the oldest unread messages, and keeps the others after a close', async () => {
  const { log, waits, wait } = createWaits();
  for (let number = 0; number <= INBOX_LIMITS.count; number++) waits.keep({ text: String(number) }, 1, 100);
  expect(log).toEqual(['ws_msgs_dropped 1']);
  waits.close();
  expect([(await wait('0', false)).end, (await wait('1', false)).end]).toEqual(['closed', 'matched']);
  waits.keep({ text: 'large' }, INBOX_LIMITS.bytes, 100);
  expect(waits.unread).toEqual([{ text: 'large' }]);
});

it('allows the first reply its whole timeout', async () => {
  const { clock, log, wait } = createWaits();
  void wait('a');
  await clock.advance(9000);
  expect(log).toEqual([]);
});

it.each([
  ['a reply', true, 100, false, 'timeout'],
  ['a message that is long overdue', false, 9000, false, 'timeout'],
  ['a message that is not overdue', false, 100, false, 'left'],
  ['a further message, whose sender may have left', false, 9000, true, 'left'],
])('ends the wait of a leaving endpoint for %s', async (_, isReply, waitMs, wasServed, end) => {
  const { clock, log, waits, wait } = createWaits();
  if (wasServed) void wait('first', false);
  waits.offer({ text: 'first' }, 100);
  const result = wait('a', isReply);
  await clock.advance(waitMs);
  waits.leave(12_000);
  await clock.advance(10_000);
  const outcomes = log.filter((line) => line === 'ws_step_failed true' || line === 'ws_interrupted 1');
  expect([(await result).end, outcomes]).toEqual([end, [end === 'left' ? 'ws_interrupted 1' : 'ws_step_failed true']]);
});

it.each([
  ['has always been answered', 100, false, 'left'],
  ['was already overdue', 1000, false, 'timeout'],
  ['has gone unanswered before', 100, true, 'timeout'],
])('ends the last wait of a leaving endpoint for a reply that %s', async (_, waitMs, hasGoneUnanswered, end) => {
  const { clock, log, series, waits, wait } = createWaits();
  void wait('first');
  waits.offer({ text: 'first' }, 100);
  series.step('ask').hasGoneUnanswered = hasGoneUnanswered;
  const result = wait('a');
  await clock.advance(waitMs);
  waits.leave(12_000);
  await clock.advance(10_000);
  expect([(await result).end, log.includes('delivered false')]).toEqual([end, end === 'timeout']);
});
