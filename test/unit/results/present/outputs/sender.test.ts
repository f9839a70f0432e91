// Tests sending to a receiver that is slow, overloaded, down or rejecting: what is retried and when, what is dropped,
// what is reported, and that shutdown completes.

import { describe, expect, it } from 'vitest';
import { parseListenAddress } from '../../../../../node/base/host-port.ts';
import { outputUrl, parseOutputHeaders } from '../../../../../node/results/present/outputs/address.ts';
import { type BatchResponse, BatchSender, retryDelayFromHeader } from '../../../../../node/results/present/outputs/sender.ts';
import { createManualRuntimeClock } from '../../../../../tools/sim/runtime/manual-runtime-clock.ts';

const accepted: BatchResponse = { status: 200, retryAfter: null, text: '{}' };
const body = (mark: number, size = 1): Uint8Array => new Uint8Array(size).fill(mark);

/**
 * `answers` has one response per attempt, and the last one repeats. An error is a failed connection; 'hang' ends only
 * when the signal aborts it.
 */
function createHarness(responses: readonly (BatchResponse | Error | 'hang')[]) {
  const clock = createManualRuntimeClock();
  const startMs = clock.nowMs();
  const attempts: { atMs: number; mark: number }[] = [];
  const notes: string[] = [];
  const failures: string[] = [];
  const sender = new BatchSender({
    clock,
    name: 'otlp',
    url: 'http://metrics.example/v1/metrics?token=secret',
    random: () => 1,
    headers: { authorization: 'Bearer secret' },
    note: (level, text) => notes.push(`${level}: ${text}`),
    onFailure: (text) => failures.push(text),
    rejection: (text) => (text === 'in part' ? { points: 3, why: 'too old' } : null),
    post: async (_url, _headers, sent, signal) => {
      const response = responses[Math.min(attempts.length, responses.length - 1)]!;
      attempts.push({ atMs: clock.nowMs() - startMs, mark: sent[0] ?? -1 });
      if (response === 'hang')
        return new Promise((_resolve, reject) => signal.addEventListener('abort', () => reject(new Error('aborted'))));
      if (response instanceof Error) throw response;
      return response;
    },
  });
  return { clock, attempts, notes, failures, sender, marks: () => attempts.map(({ mark }) => mark) };
}

describe('a sender', () => {
  it('sends in order, and reports nothing on success', async () => {
    const { clock, sender, marks, notes } = createHarness([accepted]);
    sender.push([body(1), body(2)]);
    sender.push([body(3)]);
    await clock.advance(0);
    expect(marks()).toEqual([1, 2, 3]);
    await sender.finish([body(4)], 4_000);
    expect(marks()).toEqual([1, 2, 3, 4]);
    expect(notes).toEqual([]);
  });

  it.each([429, 500, 503])('retries after %i with backoff, and reports it once', async (status) => {
    const retryable: BatchResponse = { status, retryAfter: null, text: '' };
    const { clock, sender, attempts, notes } = createHarness([retryable, retryable, retryable, accepted]);
    sender.push([body(1)]);
    await clock.advance(10_000);
    expect(attempts.map(({ atMs }) => atMs)).toEqual([0, 500, 1500, 3500]);
    expect(notes).toEqual([
      `warning: --out otlp: http://metrics.example/v1/metrics returned ${status}; retrying while the run continues`,
      'info: --out otlp: http://metrics.example/v1/metrics is accepting batches again',
    ]);
  });

  it('honors Retry-After', async () => {
    const { clock, sender, attempts } = createHarness([{ status: 429, retryAfter: '7', text: '' }, accepted]);
    sender.push([body(1)]);
    await clock.advance(20_000);
    expect(attempts.map(({ atMs }) => atMs)).toEqual([0, 7000]);
    expect(retryDelayFromHeader('Thu, 01 Jan 1970 00:00:10 GMT', 4_000)).toBe(6_000);
    expect([
      retryDelayFromHeader('100000', 0),
      retryDelayFromHeader('soon', 0),
      retryDelayFromHeader(null, 0),
      retryDelayFromHeader('-3', 0),
    ]).toEqual([60_000, 0, 0, 0]);
  });

  it('does not retry a rejected batch, and explains how to set credentials without showing any', async () => {
    const { clock, sender, marks, notes } = createHarness([{ status: 401, retryAfter: null, text: 'who\nare you' }, accepted]);
    sender.push([body(1), body(2)]);
    await clock.advance(60_000);
    expect(marks()).toEqual([1, 2]);
    expect(notes[0]).toContain('rejected a batch with status 401: who are you; pass credentials in environment variables');
    await sender.finish([], 4_000);
    expect(notes.at(-1)).toContain('1 of 2 batches were not delivered');
    expect(notes.join()).not.toContain('secret');
  });

  it('limits the queued batches and bytes, and keeps the newest', async () => {
    const { clock, sender, marks } = createHarness([new Error('refused'), ...Array<BatchResponse>(200).fill(accepted)]);
    for (let mark = 1; mark <= 100; mark++) sender.push([body(mark)]);
    for (let count = 0; count < 10; count++) await clock.advance(100);
    // The first batch was in flight when the others were queued.
    expect(marks().slice(0, 3)).toEqual([1, 1, 38]);
    expect(marks().at(-1)).toBe(100);
    const large = createHarness([new Error('refused'), accepted]);
    for (let mark = 1; mark <= 5; mark++) large.sender.push([body(mark, 10 * 1024 * 1024)]);
    await large.clock.advance(600);
    expect(large.marks()).toEqual([1, 1, 4, 5]);
  });

  it('aborts an attempt that gets no response', async () => {
    const { clock, sender, attempts, notes } = createHarness(['hang', accepted]);
    sender.push([body(1)]);
    await clock.advance(11_000);
    expect(attempts.map(({ atMs }) => atMs)).toEqual([0, 10_500]);
    expect(notes[0]).toContain('did not respond within 10 s');
  });

  it.each([['hang' as const], [new Error('refused')], [{ status: 503, retryAfter: '60', text: '' }]])(
    'finishes in time regardless of the receiver (%s)',
    async (response) => {
      const { clock, sender, notes } = createHarness([response]);
      sender.push([body(1), body(2)]);
      await clock.advance(100);
      let isOver = false;
      const end = sender.finish([body(3)], 4_000).then(() => {
        isOver = true;
      });
      await clock.advance(3_900);
      expect(isOver).toBe(false);
      await clock.advance(200);
      expect(isOver).toBe(true);
      await end;
      expect(notes.at(-1)).toContain('including the last one, so the reported totals are too low');
    },
  );

  it('sends the last batch immediately when the receiver is back, instead of the queued ones', async () => {
    const { clock, sender, marks, notes } = createHarness([{ status: 503, retryAfter: '60', text: '' }, accepted]);
    sender.push([body(1), body(2), body(3)]);
    await clock.advance(100);
    await sender.finish([body(9)], 4_000);
    expect(marks()).toEqual([1, 9]);
    expect(notes.at(-1)).toBe('warning: --out otlp: 3 of 4 batches were not delivered; later batches contain their totals');
  });

  it.each([
    ['only an earlier batch', [{ status: 400, retryAfter: null, text: 'no JSON' }, accepted], []],
    [
      'the last batch',
      [accepted, { status: 400, retryAfter: null, text: 'no JSON' }],
      [
        '--out otlp: http://metrics.example/v1/metrics rejected a batch with status 400: no JSON; ' +
          '1 of 2 batches were not delivered, including the last one, so the reported totals are too low',
      ],
    ],
    ['data points', [{ ...accepted, text: 'in part' }], ['--out otlp: http://metrics.example/v1/metrics rejected 6 data points in total']],
  ])('reports whether the output failed if the receiver rejects %s', async (_name, responses, expected) => {
    const { clock, sender, failures } = createHarness(responses);
    sender.push([body(1)]);
    await clock.advance(100);
    await sender.finish([body(2)], 4_000);
    expect(failures).toEqual(expected);
  });

  it('reports partial acceptance once, and the rejected total at the end', async () => {
    const partial = { ...accepted, text: 'in part' };
    const { clock, sender, notes } = createHarness([accepted, partial, partial, accepted, partial]);
    for (let mark = 1; mark <= 30; mark++) {
      sender.push([body(mark)]);
      await clock.advance(5_000);
    }
    const first = 'warning: --out otlp: http://metrics.example/v1/metrics accepted a batch partially and rejected 3 data points: too old';
    expect(notes).toEqual([first]);
    await sender.finish([body(31)], 4_000);
    expect(notes).toEqual([first, 'warning: --out otlp: http://metrics.example/v1/metrics rejected 87 data points in total']);
  });
});

describe('flags and environment', () => {
  it('accept credentials in headers but not in URLs', () => {
    expect(outputUrl('otlp', 'https://x.example:4318/a?b').ok).toBe(true);
    for (const invalid of ['x.example', 'ftp://x', '', 'http://']) expect(outputUrl('otlp', invalid).ok).toBe(false);
    const rejected = outputUrl('otlp', 'https://me:hunter2@x.example');
    expect(JSON.stringify(rejected)).toContain('credentials');
    expect(JSON.stringify(rejected)).not.toContain('hunter2');
    expect(parseOutputHeaders('X', 'Authorization=Bearer%20a%3D%2C, x-scope=team=1,')).toEqual({
      ok: true,
      value: { authorization: 'Bearer a=,', 'x-scope': 'team=1' },
    });
    expect(parseOutputHeaders('X', undefined)).toEqual({ ok: true, value: {} });
    for (const invalid of ['hunter2', '=hunter2', 'a b=hunter2', 'a=%zzhunter2', 'a=hunter2%0d%0ab: c']) {
      const result = parseOutputHeaders('X', invalid);
      expect(result.ok, invalid).toBe(false);
      expect(JSON.stringify(result)).not.toContain('hunter2');
    }
  });

  it.each([
    ['9464', { host: '127.0.0.1', port: 9464 }],
    ['0', { host: '127.0.0.1', port: 0 }],
    ['0.0.0.0:9464', { host: '0.0.0.0', port: 9464 }],
    ['[::1]:9464', { host: '::1', port: 9464 }],
    ['node.example:1', { host: 'node.example', port: 1 }],
    [':9464', null],
    ['70000', null],
    ['host', null],
    ['', null],
    ['a:b:1', null],
  ])('parse the listen address %s', (text, address) => {
    expect(parseListenAddress(text)).toEqual(address);
  });
});
