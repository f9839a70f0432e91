// Tests the pure parts of the target: seeded randomness, the gate, options, meeting state and the room protocol.

import { describe, expect, test } from 'vitest';
import { isLoopbackClient } from '../../../node/target/control.ts';
import { beginRequest, createCounters, endRequest, statsOf } from '../../../node/target/counters.ts';
import { admitRequest, createGate, faultAt } from '../../../node/target/gate.ts';
import { loginTokenOf, MeetingStore, participantOfToken, userOfLoginToken } from '../../../node/target/meetings.ts';
import { checkOptions, checkSettings, DEFAULT_OPTIONS, targetSettingsOf } from '../../../node/target/options.ts';
import { drawAt, RANDOM_STREAMS } from '../../../node/target/random.ts';
import { parseClientMessage } from '../../../node/target/room-protocol.ts';

const SETTINGS = targetSettingsOf(DEFAULT_OPTIONS);

describe('random draws', () => {
  test('draws are uniform over each tenth of [0, 1), for many seeds and streams', () => {
    for (const seed of [0, 1, 2, 42, 2 ** 32 - 1]) {
      for (const stream of Object.values(RANDOM_STREAMS)) {
        const buckets = new Array<number>(10).fill(0);
        for (let index = 0; index < 10_000; index += 1) buckets[Math.floor(10 * drawAt(seed, stream, index))]! += 1;
        // Each bucket expects 1,000 with a standard deviation of 30, so the tolerance is five standard deviations.
        for (const count of buckets) expect(Math.abs(count - 1_000)).toBeLessThan(150);
      }
    }
  });

  test('streams and seeds are not copies of each other', () => {
    const series = (seed: number, stream: 1 | 2) => Array.from({ length: 20 }, (_, index) => drawAt(seed, stream, index));
    expect(series(1, 1)).toEqual(series(1, 1));
    expect(series(1, 1)).not.toEqual(series(1, 2));
    expect(series(1, 1)).not.toEqual(series(2, 1));
  });
});

describe('gate', () => {
  test('fault rates partition the draws, and a request keeps its outcome whatever the other rates are', () => {
    const settings = { ...SETTINGS, errorRate: 0.1, hangRate: 0.1, resetRate: 0.1, garbageRate: 0.1 };
    const counts: Record<string, number> = {};
    for (let index = 0; index < 10_000; index += 1) {
      const fault = faultAt(7, index, settings) ?? 'serve';
      counts[fault] = (counts[fault] ?? 0) + 1;
      if (fault === 'error') expect(faultAt(7, index, { ...SETTINGS, errorRate: 0.1 })).toBe('error');
    }
    for (const fault of ['error', 'hang', 'reset', 'garbage']) expect(Math.abs(counts[fault]! - 1_000)).toBeLessThan(150);
    expect(faultAt(7, 0, { ...SETTINGS, errorRate: 1 })).toBe('error');
    expect(faultAt(7, 0, SETTINGS)).toBeUndefined();
  });

  test('requests queue at capacity and are rejected beyond the queue limit, and the served rate matches the capacity', () => {
    const settings = { ...SETTINGS, serviceTimeMs: 0, serviceTimeJitterMs: 0, capacityRps: 100, queueMsMax: 50 };
    const gate = createGate();
    const burst = Array.from({ length: 8 }, () => admitRequest(gate, settings, 1, 1_000));
    expect(burst.map((decision) => decision.delayMs)).toEqual([0, 10, 20, 30, 40, 50, 0, 0]);
    expect(burst.map((decision) => decision.disposition)).toEqual([...new Array(6).fill('serve'), 'over_capacity', 'over_capacity']);
    expect(burst[6]!.retryAfterSeconds).toBe(1);

    let served = 0;
    for (let offeredMs = 2_000; offeredMs < 12_000; offeredMs += 5) {
      if (admitRequest(gate, settings, 1, offeredMs).disposition === 'serve') served += 1;
    }
    expect(served).toBeGreaterThanOrEqual(1_000);
    expect(served).toBeLessThanOrEqual(1_006);
  });

  test('service time stays within its jitter and its mean is the setting', () => {
    const settings = { ...SETTINGS, serviceTimeMs: 10, serviceTimeJitterMs: 4 };
    const gate = createGate();
    const delays = Array.from({ length: 4_000 }, () => admitRequest(gate, settings, 3, 0).delayMs);
    expect(Math.min(...delays)).toBeGreaterThanOrEqual(6);
    expect(Math.max(...delays)).toBeLessThan(14);
    expect(delays.reduce((sum, delay) => sum + delay, 0) / delays.length).toBeCloseTo(10, 0);
  });
});

describe('options', () => {
  test('all errors are reported together', () => {
    const checked = checkOptions({ port: 70_000, errorRate: 0.7, hangRate: 0.7, seed: 1.5, colour: 'red' } as never);
    expect(checked.ok).toBe(false);
    if (checked.ok) return;
    expect(checked.errors.join('\n')).toMatch(/port.*\n.*seed.*\n.*colour: unknown.*\n.*at most 1, got 1.4/s);
  });

  test('a settings patch is atomic, and fixed options cannot be patched', () => {
    expect(checkSettings(SETTINGS, { errorRate: 0.5, capacityRps: 10 })).toEqual({
      ok: true,
      value: { ...SETTINGS, errorRate: 0.5, capacityRps: 10 },
    });
    expect(checkSettings({ ...SETTINGS, capacityRps: 10 }, { capacityRps: null })).toMatchObject({
      ok: true,
      value: { capacityRps: null },
    });
    for (const patch of [{ errorRate: '0.5' }, { port: 1 }, { serviceTimeMs: null }, [], null, 'x', { errorRate: 2, hangRate: 0 }]) {
      expect(checkSettings(SETTINGS, patch).ok).toBe(false);
    }
  });
});

describe('meetings', () => {
  const options = { ...DEFAULT_OPTIONS, meetingsMax: 2, participantsMax: 2, participantsTotalMax: 3 };

  function accepted<Value extends object>(result: Value | string): Value {
    if (typeof result === 'string') throw new Error(result);
    return result;
  }

  test('limits on meetings and participants are enforced, and leaving frees capacity', () => {
    const counters = createCounters();
    const store = new MeetingStore(options, counters);
    const first = accepted(store.create('a', '1'));
    const second = accepted(store.create('b', '2'));
    expect(store.create('c')).toBe('too_many_meetings');
    const add = (id: string, passcode: string) => store.addParticipant(id, 'someone', passcode);
    expect(add(first.id, 'wrong')).toBe('wrong_passcode');
    expect(add('0', '1')).toBe('unknown_meeting');
    const one = accepted(add(first.id, '1'));
    accepted(add(first.id, '1'));
    expect(add(first.id, '1')).toBe('too_many_participants');
    accepted(add(second.id, '2'));
    expect(add(second.id, '2')).toBe('too_many_participants');
    expect(store.removeParticipant(first.id, one.id)).toBeNull();
    expect(store.removeParticipant(first.id, one.id)).toBe('unknown_participant');
    accepted(add(second.id, '2'));
    store.delete(second);
    expect(counters.participants.active).toBe(1);
    expect([...store.byId.values()]).toEqual([first]);
  });

  test('a token admits its participant to its meeting only', () => {
    const store = new MeetingStore(options, createCounters());
    const first = accepted(store.create('a', '1'));
    const second = accepted(store.create('b', '1'));
    const one = accepted(store.addParticipant(first.id, 'one', '1'));
    const other = accepted(store.addParticipant(second.id, 'other', '1'));
    expect(participantOfToken(first, one.token)).toBe(one);
    for (const token of [null, '', '.', one.id, `${one.id}.`, other.token]) {
      expect(participantOfToken(first, token)).toBeUndefined();
    }
  });

  test('a login token is valid only for its user', () => {
    const token = loginTokenOf(1, 'zoë@example.com');
    expect(userOfLoginToken(1, token)).toBe('zoë@example.com');
    expect(userOfLoginToken(2, token)).toBeUndefined();
    expect(userOfLoginToken(1, `x${token}`)).toBeUndefined();
    expect(userOfLoginToken(1, '')).toBeUndefined();
  });
});

describe('room protocol', () => {
  const parse = (text: string) => parseClientMessage(Buffer.from(text), false, 64);

  test.each([
    ['{"type":"message","id":1,"sentAt":5.5,"body":{"a":[1]}}', { type: 'message', id: 1, sentAt: 5.5, body: { a: [1] } }],
    ['{"type":"message","id":"x"}', { type: 'message', id: 'x', sentAt: undefined, body: null }],
    ['{"type":"ping","id":7}', { type: 'ping', id: 7 }],
    ['{"type":"mute","extra":true}', { type: 'mute' }],
    ['{"type":"unmute"}', { type: 'unmute' }],
  ])('%s is parsed', (text, expected) => {
    expect(parse(text)).toEqual(expected);
  });

  test.each([
    ['', /JSON object/],
    ['[', /JSON object/],
    ['null', /JSON object/],
    ['"ping"', /JSON object/],
    ['{"type":"dance"}', /unknown type/],
    ['{}', /unknown type/],
    ['{"type":"ping"}', /id/],
    ['{"type":"message","id":{}}', /id/],
    ['{"type":"message","id":1,"sentAt":"now"}', /sentAt/],
    [`{"type":"ping","id":"${'x'.repeat(64)}"}`, /at most 64/],
  ])('%s is rejected with a reason', (text, reason) => {
    const message = parse(text);
    expect(message.type).toBe('invalid');
    expect(message.type === 'invalid' ? message.reason : '').toMatch(reason);
  });

  test('binary frames are rejected', () => {
    expect(parseClientMessage(Buffer.from('{"type":"mute"}'), true, 64).type).toBe('invalid');
  });
});

test('counters: the peak second, the peak in flight, and outcomes that add up', () => {
  const counters = createCounters();
  for (const nowMs of [100, 200, 999, 1_000, 1_001]) beginRequest(counters, nowMs);
  for (const outcome of ['200', '200', 'hung']) endRequest(counters, 'GET /a', outcome);
  const stats = statsOf(counters, 12.4);
  expect(stats.requests).toEqual({ active: 2, peak: 5, total: 5, perSecondPeak: 3, byRoute: { 'GET /a': { 200: 2, hung: 1 } } });
  expect(stats.uptimeMs).toBe(12);
  endRequest(counters, 'GET /a', '200');
  expect(stats.requests.active, 'stats are a copy').toBe(2);
});

test.each([
  ['127.0.0.1', true],
  ['127.8.9.1', true],
  ['::1', true],
  ['::ffff:127.0.0.1', true],
  ['10.0.0.1', false],
  ['::ffff:10.0.0.1', false],
  ['128.127.0.0.1', false],
  [undefined, false],
])('isLoopback(%s) is %s', (address, expected) => {
  expect(isLoopbackClient(address)).toBe(expected);
});
