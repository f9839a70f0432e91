// Simulates meetings with video on several workers. The same healthy and broken layouts must get the same verdict whether
// the bridge forwards the videos or composes them.

import { describe, expect, it } from 'vitest';
import { DecoderQueue } from '../../../../node/protocols/media/pictures/decoder-queue.ts';
import { VideoLedger } from '../../../../node/protocols/meetings/video-ledger.ts';
import type { VideoCause, ViewerOutcome } from '../../../../node/stats/metrics/meeting-video-metrics.ts';
import { parseMeetings } from '../../../support/meeting-simulation.ts';
import { simulateVideo, type Tile, type VideoOptions } from '../../../support/video-simulation.ts';

type Layout = NonNullable<VideoOptions['layout']>;

const SEED = 1;
const VIEWERS = 6;

const rotating =
  (everyMs: number): Layout =>
  (others, { nowMs }) =>
    Math.floor(nowMs / everyMs) % 2 === 0 ? others : others.toReversed();
const withFirst =
  (change: Partial<Tile>): Layout =>
  (others, { nowMs }) =>
    others.map((tile, index) => (index === 0 && nowMs > 4_000 ? { ...tile, ...change } : tile));
const onlyOne: Layout = (others) => others.slice(0, 1);
const onlySelf: Layout = (_, { viewer }) => [{ sender: viewer }];
const otherMeeting: Layout = (_, { viewer, everyone }) => everyone.filter(({ sender }) => sender.meeting !== viewer.meeting);

const HEALTHY: Record<string, VideoOptions> = {
  'everyone is shown': {},
  'there is a self view': { layout: (others, { viewer }) => [...others, { sender: viewer }] },
  'the layout changes': { layout: rotating(9_000) },
  'only the speaker is shown': { view: 'speaker', layout: (others, scene) => rotating(9_000)(others, scene).slice(0, 1) },
  'as many are shown as the group should see': { view: '{ phones: 1 }', layout: onlyOne },
  'the scenario does not say how many are shown': { view: undefined, layout: onlyOne },
  'video is a little late, and the scenario has no view': { view: undefined, layout: withFirst({ delayMs: 1_500 }) },
  'a camera is turned off and on': { isCameraOn: ({ seat }, nowMs) => seat !== 0 || nowMs % 24_000 < 12_000 },
  'the links are mildly impaired': { act: (caller) => (caller.impairment = 'mild') },
  'a member leaves': { act: (caller, { clock }) => caller.seat === 0 && clock.nowMs() > 20_000 && caller.leave() },
  'the video is interrupted briefly': { layout: (others, { nowMs }) => (nowMs > 8_000 && nowMs < 11_000 ? [] : others) },
  'the bridge begins to compose': { isComposed: (nowMs) => nowMs > 12_000 },
};

const BROKEN: [string, VideoCause, VideoOptions][] = [
  ['a member is left out', 'participant-missing', { layout: onlyOne }],
  [
    'a member is left out, and all microphones are muted',
    'participant-missing',
    { layout: onlyOne, act: (caller) => (caller.isMuted = true) },
  ],
  ['too few are shown', 'participant-missing', { view: '2', layout: onlyOne }],
  ['members see only themselves', 'participant-missing', { layout: onlySelf }],
  ['no speaker is shown', 'participant-missing', { view: 'speaker', layout: () => [] }],
  ['a member is frozen', 'participant-frozen', { layout: withFirst({ isFrozen: true }) }],
  ['another meeting is shown', 'video-foreign', { layout: otherMeeting }],
  ['another meeting is shown, and the scenario has no view', 'video-foreign', { view: undefined, layout: otherMeeting }],
  ['a member is late', 'video-late', { layout: withFirst({ delayMs: 1_500 }) }],
  ['a member is very late, and the scenario has no view', 'video-late', { view: undefined, layout: withFirst({ delayMs: 3_000 }) }],
];

describe.each(['forwarded', 'composed'])('%s video', (mode) => {
  const run = (options: VideoOptions, seconds = 32) =>
    simulateVideo(SEED, { view: 'all', isComposed: () => mode === 'composed', ...options }).run(seconds);

  it.each(Object.entries(HEALTHY))('passes if %s', async (_, options) => {
    const simulation = await run(options);
    expect(simulation.errors).toEqual([]);
    expect(simulation.lostStreams).toBe(0);
    expect(simulation.total('meeting_viewers', 'verified')).toBe(VIEWERS);
  });

  it.each(BROKEN)('fails if %s', async (_, cause, options) => {
    const simulation = await run(options);
    expect(simulation.errors.map((error) => error.cause)).toEqual(Array(VIEWERS).fill(cause));
    expect(simulation.lostStreams).toBe(VIEWERS);
  });

  it.each([0, 200, 3_000])('measures an offset of %d ms from the audio', async (offsetMs) => {
    const simulation = await run({
      route: (speaker, listener) => speaker !== listener && speaker.meeting === listener.meeting && { delayMs: 300 },
      layout: (others) => others.map((tile) => ({ ...tile, delayMs: 300 + offsetMs })),
    });
    const offsetsMs = simulation.samples('meeting_lip_sync').sort((one, other) => one - other);
    expect(Math.abs((offsetsMs[offsetsMs.length >> 1] as number) - offsetMs)).toBeLessThan(80);
  });

  it('names the missing member, and does not take its departure for a recovery', async () => {
    const layout: Layout = (others) => others.filter(({ sender }) => sender.index !== 2);
    const simulation = await run(
      { layout, act: (caller, { clock }) => caller.index === 2 && clock.nowMs() > 30_000 && caller.leave() },
      50,
    );
    expect(simulation.errors.map(({ example }) => example)).toContain('meeting 0: phones-0 does not see phones-2');
    expect(simulation.histories[0]?.describe(0).seeing?.heard[0]).toEqual([null, 0, 1]);
    expect(simulation.lostStreams).toBe(2);
  });

  it('recovers from a fault', async () => {
    const simulation = await run({ layout: (others, { nowMs }) => others.slice(nowMs < 25_000 ? 1 : 0) }, 45);
    expect(simulation.causes).toEqual(['participant-missing']);
    expect(simulation.lostStreams).toBe(0);
  });

  it.each([1_000, 2_500, 4_000])('finds no fault if tiles move every %d ms', async (everyMs) => {
    expect((await run({ layout: rotating(everyMs) })).errors).toEqual([]);
  });

  it('does not blame the bridge for lost reports', async () => {
    expect((await run({ reportLoss: 0.05 })).errors).toEqual([]);
  });
});

describe('a bridge that follows the speaker, with a member that has no camera', () => {
  const hasCamera = (seat: number): boolean => seat !== 0;
  const run = (options: VideoOptions) =>
    simulateVideo(SEED, { view: 'speaker', hasCamera, isCameraOn: ({ seat }) => hasCamera(seat), ...options }).run(60);
  const showingTalker: Layout = (others) => others.filter(({ sender }) => !sender.isMuted);
  const stopping: Layout = (others, { nowMs }) => (nowMs < 15_000 ? others.slice(-1) : []);

  it.each<[string, VideoOptions]>([
    ['that member is muted', { act: (caller) => (caller.isMuted = caller.seat === 0) }],
    ['the members take turns', { turnMs: 10_000 }],
  ])('fails if its video stops and %s', async (_, options) => {
    const simulation = await run({ ...options, layout: stopping });
    expect(simulation.errors.length).toBeGreaterThanOrEqual(4);
  });

  it('passes if it shows nobody during the turn of that member', async () => {
    const layout: Layout = (others, scene) => (scene.viewer.isMuted ? showingTalker(others, scene) : [{ sender: scene.viewer }]);
    expect((await run({ turnMs: 10_000, layout })).errors).toEqual([]);
  });

  it('is unverified if its video stops while that member keeps talking', async () => {
    const simulation = await run({ layout: stopping });
    expect(simulation.total('meeting_viewers', 'no-sender')).toBe(4);
  });
});

it.each<[string, (frame: number) => boolean, boolean]>([
  ['never', () => true, false],
  ['for a third of the time', (frame) => frame % 24 >= 8, false],
  ['for most of the time', (frame) => frame % 24 >= 20, true],
])('decides whether a member is seen whose frames can be decoded %s', async (_, isUndecodable, isSeen) => {
  const simulation = await simulateVideo(SEED, { view: 'all', layout: withFirst({ isUndecodable }) }).run(24);
  expect([simulation.causes, simulation.lostStreams]).toEqual(isSeen ? [[], 0] : [['participant-frozen'], VIEWERS]);
});

describe('a viewer of the speaker, with turns', () => {
  /** The bridge switches to a member once that has talked for the given time. */
  function following(afterMs: number): Layout {
    const mutedMs = new Map<object, number>();
    const shown = new Map<object, Tile[]>();
    return (others, { viewer, nowMs }) => {
      for (const { sender } of others) if (sender.isMuted) mutedMs.set(sender, nowMs);
      const talking = others.filter(({ sender }) => nowMs - (mutedMs.get(sender) ?? 0) > afterMs);
      if (talking.length === 1 || !shown.get(viewer)?.length) shown.set(viewer, [...talking, ...others].slice(0, 1));
      return shown.get(viewer) ?? [];
    };
  }
  const run = (options: VideoOptions, seconds = 32) => simulateVideo(SEED, { view: 'speaker', ...options }).run(seconds);

  it.each([
    [5_000, 3_000, false],
    [4_000, 1_000, false],
    [2_000, 3_000, false],
    [12_000, 2_000, true],
  ])('passes with turns of %d ms if the bridge switches after %d ms (composed: %s)', async (turnMs, afterMs, isComposed) => {
    expect((await run({ turnMs, layout: following(afterMs), isComposed: () => isComposed })).errors).toEqual([]);
  });

  it('fails if the picture stays on one member', async () => {
    const simulation = await run({ turnMs: 5_000, layout: onlyOne });
    expect([simulation.causes, simulation.lostStreams]).toEqual([['speaker-unseen'], VIEWERS]);
  });

  it('fails if a composed picture stays on one member', async () => {
    expect((await run({ turnMs: 20_000, layout: onlyOne, isComposed: () => true }, 70)).causes).toEqual(['speaker-unseen']);
  });
});

it('keeps a long line of viewers within the share of their decoder', async () => {
  const queue = new DecoderQueue(async () => ({ result: null, cpuMs: 250 }), 0.05);
  let startMs = 0;
  for (const turn of Array.from({ length: 50 }, () => queue.reserveInLine(0))) {
    startMs = turn();
    await queue.decode('VP8', [], new AbortController().signal);
  }
  // Each decoding also costs 150 ms to start.
  expect((50 * 400) / startMs).toBeCloseTo(0.05, 2);
});

it('expects no more forwarded videos than a viewer subscribes to', async () => {
  const simulation = await simulateVideo(SEED, { view: 'all', subscriptions: 1, layout: onlyOne }).run(30);
  expect(simulation.errors).toEqual([]);
  expect(simulation.total('meeting_viewers', 'verified')).toBe(VIEWERS);
});

it.each<[ViewerOutcome, VideoOptions]>([
  ['no-ffmpeg', { findVideoDecoder: () => null }],
  ['undecodable', { findVideoDecoder: () => async () => ({ result: { thumbnails: [], errors: 44 }, cpuMs: 0 }) }],
  ['no-excerpt', { findVideoDecoder: () => async () => ({ result: null, cpuMs: null }) }],
  ['unmarked', { hasMarks: false }],
  ['unreadable', { layout: (others, { nowMs }) => (nowMs % 2_400 < 1_600 ? others : []) }],
  ['impaired', { act: (caller) => (caller.impairment = 'degraded') }],
  ['no-sender', { view: 'speaker', layout: onlySelf, isComposed: () => false }],
])('reports video as neither good nor bad with the outcome %s', async (outcome, options) => {
  const simulation = await simulateVideo(SEED, { view: 'all', isComposed: () => true, ...options }).run(30);
  expect(simulation.errors).toEqual([]);
  expect(simulation.total('meeting_viewers', outcome)).toBe(VIEWERS);
  expect(simulation.total('meeting_seen', 'true') + simulation.total('meeting_seen', 'false')).toBe(0);
});

it.each([
  ['{ video: all }', '{}', '', 'the meetings have no member with video'],
  ['{ video: { rooms: 2 } }', '{ video: video-150k }', '', 'rooms is not a group with video in the meetings'],
  ['true', '{ video: video-150k }', 'thresholds: { meeting_seen: rate>0.9 }', 'meeting_seen needs meetings.verify.video'],
])('rejects verify: %s with the media %s', (verify, media, rest, message) => {
  expect(parseMeetings(`{ count: 1, verify: ${verify} }`, undefined, media, rest)).toMatchObject({ problems: [{ message }] });
});

it('fails a bridge that always shows too few members, although it shows each in turn', () => {
  const ledger = new VideoLedger(1000);
  const roster = { expected: [1, 2], places: 2, certainPlaces: 2, strangers: new Map(), isFrozen: () => false };
  const judgments = [1, 2, 1, 2].map((shown) => ledger.judge({ ...roster, delaysMs: new Map([[shown, 40]]) }));
  expect(judgments.map(({ state }) => state)).toEqual(['suspect', 'suspect', 'suspect', 'faulty']);
  expect(judgments.map(({ suspects }) => suspects)).toEqual([[2], [1], [2], [1]]);
});
