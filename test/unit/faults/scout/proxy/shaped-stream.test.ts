import { expect, it } from 'vitest';
import { createRng } from '../../../../../node/base/rng.ts';
import { type Shape, ShapedStream } from '../../../../../node/faults/scout/proxy/shaped-stream.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

const NO_SHAPE: Shape = {
  delayMs: 0,
  jitterMs: 0,
  closeDelayMs: 0,
  bytesPerMs: Infinity,
  sliceBytes: Infinity,
  isHung: false,
  limitBytes: Infinity,
};

/** Events carry the time of their timer, which is set 1 ms early. */
function streamWith(shape: Partial<Shape>) {
  const clock = new ManualClock(0);
  const events: [atMs: number, what: string][] = [];
  const record = (what: string): void => void events.push([clock.nowMs(), what]);
  const at = (atMs: number, callback: () => void) => {
    const entry = clock.at(atMs, callback);
    return () => clock.cancel(entry);
  };
  const budget = { queuedBytes: 0 };
  const stream = new ShapedStream({
    clock: { nowMs: clock.nowMs, at },
    random: createRng(1).float,
    budget,
    sink: { writableLength: 0, write: (bytes) => record(bytes.toString()) },
    onEnd: record,
    onLimit: () => record('limit'),
    onProgress: () => undefined,
  });
  stream.setShape({ ...NO_SHAPE, ...shape });
  return { clock, events, stream, budget };
}

it.each<[string, Partial<Shape>, string]>([
  ['delays data and the end', { delayMs: 100 }, '99 abcde, 99 close'],
  ['delays only the end', { closeDelayMs: 50 }, '0 abcde, 49 close'],
  ['paces data', { bytesPerMs: 0.2 }, '9 ab, 19 cd, 24 e, 24 close'],
  ['slices data', { sliceBytes: 2 }, '0 ab, 1 cd, 2 e, 3 close'],
  ['stops at the exact limit', { limitBytes: 3 }, '0 abc, 0 limit'],
  ['holds data and the end', { isHung: true }, ''],
])('%s', async (_, shape, expected) => {
  const { clock, events, stream } = streamWith(shape);
  stream.push(Buffer.from('abcde'));
  stream.end('close');
  await clock.advance(1000);
  expect(events.map((event) => event.join(' ')).join(', ')).toBe(expected);
});

it('keeps the order and the bounds under jitter', async () => {
  const { clock, events, stream } = streamWith({ delayMs: 100, jitterMs: 50 });
  for (let atMs = 0; atMs < 2000; atMs += 20) {
    stream.push(Buffer.from(String(atMs)));
    await clock.advance(20);
  }
  await clock.advance(200);
  expect(events.map(([, text]) => Number(text))).toEqual(Array.from({ length: 100 }, (_, index) => 20 * index));
  const delays = events.map(([atMs, text]) => atMs - Number(text));
  expect(Math.min(...delays)).toSatisfy((ms) => ms >= 49 && ms < 80);
  expect(Math.max(...delays)).toSatisfy((ms) => ms > 140 && ms <= 150);
});

it.each<[Partial<Shape>, number]>([
  [{ isHung: true }, 1],
  [{ delayMs: 100 }, 64],
])('holds a bounded amount with %j, and releases it when healed', (shape, reads) => {
  const { events, stream, budget } = streamWith(shape);
  const buffer = Buffer.alloc(64 * 1024);
  let count = 0;
  while (stream.hasRoom) stream.push(buffer.fill(48 + count++));
  stream.setShape(null);
  expect(events.map(([, text]) => text.charCodeAt(0) - 48)).toEqual([...Array(reads).keys()]);
  expect(budget.queuedBytes).toBe(0);
});
