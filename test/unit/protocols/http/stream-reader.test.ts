// Tests the timing of streamed responses on a manual clock.

import { expect, it } from 'vitest';
import { HttpExchange } from '../../../../node/protocols/http/exchange.ts';
import { requestErrorOf } from '../../../../node/protocols/http/request-error.ts';
import { UsualFinalEvent } from '../../../../node/protocols/http/stream/final-event.ts';
import { StreamReader, type StreamSettings } from '../../../../node/protocols/http/stream/reader.ts';

/** The request is due at 0, is sent at 100, and gets its headers at 150. */
function openStream(settings: Partial<StreamSettings> = {}) {
  let nowMs = 100;
  const samples = { firstEvent: [] as number[], gap: [] as number[], eventRate: [] as number[] };
  const trend = (values: number[]) => ({ record: (value: number) => void values.push(value) });
  const series = {
    firstEvent: trend(samples.firstEvent),
    gap: trend(samples.gap),
    eventRate: trend(samples.eventRate),
    events: { add() {} },
    empty: { add() {} },
    early: { add() {} },
    recordFirstEventUncertainty() {},
    recordGapUncertainty() {},
    usualFinalEvent: new UsualFinalEvent(),
  };
  const reader = new StreamReader({ format: 'sse', series, timeoutMs: 30_000, ...settings }, { onEvent() {} });
  const outcomes: string[] = [];
  const exchange = new HttpExchange({ nowMs: () => nowMs } as never, {
    onExchangeEnd: (ended) => void outcomes.push(ended.error === null ? ended.ended : requestErrorOf('chat', ended).cause),
  });
  const request = { origin: 'http://host', path: '/', method: 'GET', headers: [], body: undefined };
  const options = { nowMs, dueMs: 0, backlogMs: nowMs, deadlineMs: 30_000, redirects: 0, body: 'count', memory: null, reader } as const;
  exchange.start({ dispatch: () => exchange.sent({ abort() {} }) }, request, [], options);
  exchange.begin(200, () => ({ 'content-type': 'text/event-stream' }), 150);
  const at = (atMs: number, text = ''): void => {
    nowMs = atMs;
    exchange.take(Buffer.from(text));
    exchange.noteProgress(atMs);
  };
  return { reader, exchange, samples, outcomes, at };
}

it('times the first event with its backlog, and then the gaps and the rate', () => {
  const { exchange, samples, outcomes, at } = openStream();
  at(200, ': hello\n\ndata: a');
  at(400, '\n\n');
  at(500, 'data: b\n\n');
  at(900, 'data: c\n\n');
  exchange.end();
  expect(outcomes).toEqual(['answered']);
  expect(samples).toEqual({ firstEvent: [400], gap: [100, 400], eventRate: [4] });
});

it('fails a stream that sends only comments after an event, and records the wait', () => {
  const { reader, samples, outcomes, at } = openStream();
  at(20_000, 'data: a\n\n');
  at(49_999, ': ping\n\n');
  expect([outcomes, reader.isFlowing(49_999)]).toEqual([[], true]);
  at(50_000);
  expect(outcomes).toEqual(['stream-stalled']);
  expect(samples).toEqual({ firstEvent: [20_000], gap: [30_000], eventRate: [] });
});

it('keeps a quiet feed open for its duration while comments arrive', () => {
  const { outcomes, at } = openStream({ isFeed: true, durationMs: 60_000 });
  for (const atMs of [20_000, 40_000, 60_000]) at(atMs, ': ping\n\n');
  expect(outcomes).toEqual([]);
  at(60_150);
  expect(outcomes).toEqual(['answered']);
});

it.each([
  [4000, 'answered'],
  [6000, 'stream-stalled'],
])('ends a feed whose endpoint leaves at %d ms as %s', (atMs, outcome) => {
  const { exchange, outcomes, at } = openStream({ isFeed: true });
  at(200, 'data: a\n\n');
  exchange.leaveByMs = 60_000;
  at(atMs);
  expect(outcomes).toEqual([outcome]);
});
