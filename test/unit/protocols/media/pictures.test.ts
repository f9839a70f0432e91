// Tests the sampling of received video without ffmpeg: excerpts, their classification, the CPU budget and the verdict on a stream.

import { setImmediate } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { Clock } from '../../../../node/base/clock.ts';
import { createRng } from '../../../../node/base/rng.ts';
import { DEPACKETIZERS } from '../../../../node/protocols/media/codec/video/depacketize.ts';
import { contentOf, THUMBNAIL_BYTES } from '../../../../node/protocols/media/pictures/content.ts';
import { DecoderQueue } from '../../../../node/protocols/media/pictures/decoder-queue.ts';
import { Excerpt } from '../../../../node/protocols/media/pictures/excerpt.ts';
import type { PicturesOption } from '../../../../node/protocols/media/pictures/options.ts';
import type { PictureCheck, PictureViewer } from '../../../../node/protocols/media/pictures/picture-check.ts';
import { PictureSample } from '../../../../node/protocols/media/pictures/picture-sample.ts';
import type { Expectation } from '../../../../node/stats/delivery-account.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';

const flat = (luma: number): Uint8Array => new Uint8Array(THUMBNAIL_BYTES).fill(luma);
const BLACK = [flat(0), flat(3)];
const GRAY = [flat(130), flat(130)];
const DARK_SLIDE = [flat(0).fill(90, 0, 20), flat(2).fill(95, 0, 20)];
const MOVING = [flat(90), flat(90).fill(120, 0, 6)];
const vp8 = (isKey: boolean): Uint8Array => Uint8Array.of(0x10, isKey ? 0 : 1);
const FRAME_MS = 100;
const FRAME_TICKS = 9000;

it.each([
  ['black', BLACK, 0],
  ['gray', GRAY, 0],
  ['still', DARK_SLIDE, 0],
  ['moving', MOVING, 2],
  ['undecodable', MOVING, 20],
  ['undecodable', [], 0],
])('recognizes a picture that is %s', (content, thumbnails, errors) => {
  expect(contentOf({ thumbnails, errors }, 20)).toBe(content);
});

it('depacketizes random payloads without throwing', () => {
  const rng = createRng(1);
  const payload = () => Uint8Array.from({ length: 1 + rng.below(20) }, () => rng.below(256));
  for (const depacketize of Object.values(DEPACKETIZERS))
    for (let round = 0; round < 500; round++) expect(depacketize([payload(), payload()]).length).toBeLessThan(3);
});

it('joins the byte that two H.263 packets share', () => {
  const payloads = [Uint8Array.of(4, 0, 0, 0, 1, 0xaf), Uint8Array.of(4 << 3, 0, 0, 0, 0xfb, 2)];
  expect(DEPACKETIZERS.H263(payloads)).toEqual([Uint8Array.of(1, 0xab, 2)]);
});

it('an excerpt begins at a keyframe, ends before a loss, and accepts a retransmission', () => {
  const framesWithout = (lost: number, isRepaired = false) => {
    const excerpt = new Excerpt('VP8');
    const order = Array.from({ length: 24 }, (_, index) => index).filter((index) => index !== lost);
    for (const index of isRepaired ? [...order, lost] : order) excerpt.add(65_530 + index, index * FRAME_TICKS, vp8(index === 3), 0);
    return excerpt.frames()?.length;
  };
  expect([framesWithout(1), framesWithout(18), framesWithout(8), framesWithout(8, true)]).toEqual([20, 14, undefined, 20]);
});

/** The decoder shows the entries of `shown` in turn, and then repeats the last. */
function createViewers(required: PicturesOption, shown: readonly Uint8Array[][], cpuMs = 0, stopAtMs = Number.POSITIVE_INFINITY) {
  const seen = { decoded: 0, requests: 0, causes: [] as string[], states: [] as (boolean | null)[] };
  let frame = 0;
  const queue = new DecoderQueue(async () => ({ result: { thumbnails: shown[seen.decoded++] ?? shown.at(-1)!, errors: 0 }, cpuMs }));
  const viewer: PictureViewer = {
    stopAtMs,
    fail: (cause) => void seen.causes.push(cause),
    expect: () =>
      ({
        set: (state: boolean): void => void seen.states.push(state),
        suspend: (): void => void seen.states.push(null),
        close() {},
      }) as Expectation,
  };
  const statistics = createStatistics();
  const context = { clock: { nowMs: () => frame * FRAME_MS } as Clock, recorder: statistics.tagged({}) };
  const sample = new PictureSample(context, required, shown.length === 0 ? null : queue).of(viewer);
  const checks: (PictureCheck | null)[] = [];
  return {
    seen,
    checks,
    statistics,
    join(count = 1) {
      for (let index = 0; index < count; index++) checks.push(sample('vp8', () => seen.requests++));
    },
    async play(seconds: number, hasKeyframes = true) {
      for (; frame * FRAME_MS < seconds * 1000; frame++) {
        for (const check of checks) check?.onPacket(frame, frame * FRAME_TICKS, vp8(hasKeyframes && frame % 10 === 0), frame * FRAME_MS);
        await setImmediate();
      }
    },
  };
}

describe('a sampled video', () => {
  it.each([
    ['only scores badly if it is black by default', undefined, [BLACK], true, [], undefined],
    ['may be still by default', undefined, [DARK_SLIDE], false, [], undefined],
    ['may be gray or a slide if it must be visible', 'visible', [GRAY, GRAY, DARK_SLIDE], false, [], true],
    ['may be black once', 'visible', [BLACK, MOVING], false, [], true],
    ['is undelivered if it turns black', 'visible', [MOVING, BLACK], true, ['video-black'], false],
    ['recovers', 'visible', [BLACK, BLACK, MOVING], false, ['video-black'], true],
    ['is frozen if it must move', 'moving', [DARK_SLIDE], true, ['video-frozen'], false],
  ] as const)('%s', async (_title, required, shown, isFaulty, causes, isDelivered) => {
    const { join, play, checks, seen } = createViewers(required, shown);
    join();
    await play(40);
    expect([checks[0]?.isFaulty, seen.causes, seen.states.at(-1), seen.requests]).toEqual([isFaulty, causes, isDelivered, 0]);
  });

  it.each([
    [undefined, 0],
    ['visible', 3],
  ] as const)('without keyframes and with pictures: %s, requests %i', async (required, requests) => {
    const { join, play, checks, seen, statistics } = createViewers(required, [MOVING]);
    join();
    await play(10, false);
    checks[0]?.close();
    expect(seen.requests).toBe(requests);
    expect(statistics.snapshot().series).toMatchObject([{ metric: 'video_unchecked', tags: { reason: 'no-excerpt' } }]);
  });
});

it.each([
  ['black', undefined, BLACK, undefined],
  ['delivered', 'visible', MOVING, null],
] as const)('a video does not stay %s when it can no longer be checked', async (_title, required, shown, state) => {
  const { join, play, checks, seen } = createViewers(required, [shown]);
  join();
  await play(10);
  await play(40, false);
  expect([checks[0]?.isFaulty, seen.states.at(-1)]).toEqual([false, state]);
});

it.each([
  ['spreads out optional decoding', undefined, 60_000, 1],
  ['does not delay required decoding', 'visible', 60_000, 4],
  ['does not delay decoding in a short session', undefined, 10_000, 4],
] as const)('%s, and needs no further keyframe', async (_title, required, stopAtMs, decodedAtOnce) => {
  const { join, play, seen } = createViewers(required, [MOVING], 0, stopAtMs);
  join(8);
  await play(3);
  expect(seen.decoded).toBe(decodedAtOnce);
  await play(7, false);
  expect(seen.decoded).toBe(4);
});

it('samples early and late viewers, and decodes them with about 5% of a core', async () => {
  const { join, play, checks, seen } = createViewers('moving', [MOVING], 150);
  join(600);
  expect(checks.flatMap((check, index) => (check === null ? [] : index + 1))).toEqual([1, 2, 4, 8, 16, 32, 64, 128, 256]);
  await play(600);
  // An excerpt costs 300 ms with the start of ffmpeg, so 100 fit, apart from the first of each stream.
  expect(seen.decoded).toBeGreaterThan(90);
  expect(seen.decoded).toBeLessThanOrEqual(109);
});

it.each([
  [undefined, ['no-ffmpeg']],
  [false, []],
] as const)('without ffmpeg and with pictures: %s, records %j', (required, reasons) => {
  const { join, checks, statistics } = createViewers(required, []);
  join();
  expect([checks, statistics.snapshot().series.map(({ tags }) => tags.reason)]).toEqual([[null], reasons]);
});
