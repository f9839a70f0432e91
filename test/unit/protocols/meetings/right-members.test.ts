// Simulates what no missed mark reveals, and what must not be mistaken for a fault: split rooms, steady sound, random loss and
// impaired links.

import { describe, expect, it } from 'vitest';
import { createRng } from '../../../../node/base/rng.ts';
import { soundLevelOf } from '../../../../node/protocols/media/marks/level.ts';
import { DropoutEvidence } from '../../../../node/protocols/meetings/dropout-evidence.ts';
import { MarkQuality } from '../../../../node/protocols/meetings/mark-quality.ts';
import { type MeetingOptions, MeetingSimulation, mixMinus, type SimulatedCaller } from '../../../support/meeting-simulation.ts';

const simulate = (seconds: number, options: MeetingOptions): Promise<MeetingSimulation> =>
  new MeetingSimulation(1, { meetings: 1, ...options }).run(seconds);
const halves = (speaker: SimulatedCaller, listener: SimulatedCaller): boolean =>
  speaker !== listener && speaker.seat % 2 === listener.seat % 2;
const inPairs = (speaker: SimulatedCaller, listener: SimulatedCaller): boolean => speaker.seat === (listener.seat ^ 1);

const impairLast = (caller: SimulatedCaller): void => void (caller.seat === 9 && Object.assign(caller, { impairment: 'degraded' }));

describe('a meeting whose members subscribe to some of the others', () => {
  it.each<[string, MeetingOptions]>([
    ['the links between the members', { size: 10, subscriptions: 4, route: halves }],
    ['the links, although one member is impaired', { size: 10, subscriptions: 4, route: halves, act: impairLast }],
    ["the server's lists", { size: 4, subscriptions: 1, route: halves, isListedFor: halves }],
    ["the server's lists, although no audio is decoded", { size: 4, subscriptions: 1, route: halves, isListedFor: halves, codec: 'G729' }],
  ])('is found to be split by %s', async (_name, options) => {
    const run = await simulate(40, options);
    const judged = (options.size as number) - Number(options.act === impairLast);
    expect(run.errors.map(({ cause }) => cause)).toEqual(Array(judged).fill('meeting-split'));
    expect(run.lostStreams).toBe(judged);
  });

  it.each<[string, MeetingOptions]>([
    ['they have chosen each other in pairs', { size: 4, subscriptions: 1, route: inPairs, isListedFor: mixMinus }],
    ['the server has paired them', { size: 4, subscriptions: 1, route: inPairs }],
    ['all receive the first three', { size: 8, subscriptions: 2, route: (from, to) => from !== to && from.seat < (to.seat < 2 ? 3 : 2) }],
    [
      'one leaves every second',
      {
        size: 16,
        subscriptions: 2,
        isListedFor: mixMinus,
        act: (caller, { clock }) => void (clock.nowMs() > 28_000 - 1_000 * caller.seat && caller.leave()),
      },
    ],
    ['the scenario allows it', { size: 4, subscriptions: 1, route: halves, isListedFor: halves, streams: { speakers: 'optional' } }],
  ])('is not split if %s', async (_name, options) => {
    expect(await simulate(30, options)).toMatchObject({ errors: [], lostStreams: 0 });
  });
});

describe('steady sound', () => {
  it.each([30, 60, 400, 800, 1_000, 3_400])('has its level measured at %d Hz', (hz) => {
    const samples = Int16Array.from({ length: 160 }, (_, at) => 2_000 + 8_000 * Math.sin((2 * Math.PI * hz * at) / 8_000 - 1.9));
    const { toneRms, otherRms } = soundLevelOf(samples, samples.length);
    expect(hz === 400 ? toneRms : otherRms).toBeGreaterThan(5_000);
    expect(hz === 400 ? otherRms : toneRms).toBeLessThan(600);
  });

  it.each<[string, MeetingOptions]>([
    ['a sawtooth at half of full scale', { addedSound: () => ({ otherRms: 9_400 }) }],
    ['a whistle a little above the speakers, in a large meeting', { size: 9, addedSound: () => ({ otherRms: 3_000 }) }],
    ['a tone at the frequency of the default tone', { addedSound: () => ({ toneRms: 5_000 }) }],
    ['hum that begins later', { addedSound: (_, nowMs) => ({ otherRms: nowMs > 8_000 ? 5_000 : 0 }) }],
  ])('fails as %s', async (_name, options) => {
    const run = await simulate(26, options);
    expect([run.causes, run.lostStreams]).toEqual([['audio-noisy'], run.scores.length]);
  });

  it.each<[string, MeetingOptions]>([
    ['the tones of the members', { size: 5, addedSound: () => ({}) }],
    ['a hum below the speakers', { addedSound: () => ({ otherRms: 1_500 }) }],
    ['speech that a gain control amplifies', { addedSound: (talkers) => ({ otherRms: 6_000 * talkers }) }],
  ])('passes as %s', async (_name, options) => {
    let pauses = 0;
    const run = await simulate(40, { ...options, act: (caller) => (pauses = Math.max(pauses, caller.pauses)) });
    expect([run.errors, run.lostStreams]).toEqual([[], 0]);
    // Each listener may ask for one pause, which has two parts.
    expect(pauses / 2).toBeLessThanOrEqual(run.scores.length);
  });

  it.each([4_500, 5_500, 7_000, 8_500])('is not explained by a dropout at %d ms', async (atMs) => {
    const addedSound = (_: number, nowMs: number) => (nowMs === atMs ? { toneRms: -4_525 } : { otherRms: 9_400 });
    expect((await simulate(32, { addedSound })).causes).toEqual(['audio-noisy']);
  });

  it('is seen to end', async () => {
    const run = await simulate(35, { addedSound: (_, nowMs) => ({ otherRms: nowMs < 22_000 ? 9_400 : 0 }) });
    expect([run.causes, run.lostStreams]).toEqual([['audio-noisy'], 0]);
  });
});

describe('random loss', () => {
  /** Returns after how many marks of three speakers the audio counts as choppy. A mark has 22 measured packets. */
  function marksUntilChoppy(seed: number, loss: number, marks: number): number {
    const rng = createRng(seed);
    const quality = new MarkQuality(0.06, undefined, new DropoutEvidence());
    for (let mark = 1; mark <= marks; mark++) {
      let lost = 0;
      for (let packet = 0; packet < 22; packet++) lost += Number(rng.float() < loss);
      quality.add(mark % 3, lost / 22);
      if (quality.fault !== null) return mark;
    }
    return Number.POSITIVE_INFINITY;
  }

  it('of 2 % on each leg is not choppy in five hours', () => {
    expect(marksUntilChoppy(1, 0.04, 18_000)).toBe(Number.POSITIVE_INFINITY);
  });

  it.each([
    [0.2, 14],
    [0.12, 45],
  ])('of %d is choppy within %d marks', (loss, marks) => {
    for (let seed = 1; seed <= 20; seed++) expect(marksUntilChoppy(seed, loss, marks)).toBeLessThanOrEqual(marks);
  });
});

describe('a mixer that stalls for 400 ms', () => {
  function stalling(everyMs: number, onStall = (_: MeetingSimulation): void => {}): MeetingOptions {
    const isCut = (markMs: number): boolean => markMs > 6_000 && (markMs + 500) % everyMs < 800;
    return {
      size: 4,
      route: (speaker, listener, markMs) => mixMinus(speaker, listener) && !isCut(markMs),
      act(caller, simulation) {
        const nowMs = simulation.clock.nowMs();
        const endMs = nowMs - ((nowMs - 400) % everyMs);
        if (endMs < 6_000 || nowMs - endMs >= 750) return;
        caller.member.onGap(endMs - 400, endMs);
        onStall(simulation);
      },
    };
  }

  it('every 2 s is choppy, and lacks no speaker', async () => {
    const run = await simulate(30, stalling(2_000));
    expect([run.causes, run.lostStreams]).toEqual([['audio-choppy'], 4]);
  });

  it('every 10 s fails nothing', async () => {
    expect((await simulate(45, stalling(10_000))).errors).toEqual([]);
  });

  it('is not inferred from the gaps of a worker that stalls itself', async () => {
    const options = stalling(2_000, ({ workers }) => workers.forEach((worker) => void worker.noteLoopDelay(400)));
    expect((await simulate(30, { ...options, route: mixMinus })).errors).toEqual([]);
  });
});

it('misses no mark of 25 members that the bridge lets in one by one', async () => {
  const isInside = ({ seat }: SimulatedCaller, nowMs: number): boolean => nowMs > 350 * seat;
  const run = await simulate(20, { size: 25, route: (from, to, nowMs) => from !== to && isInside(from, nowMs) && isInside(to, nowMs) });
  expect([run.lostStreams, run.total('meeting_heard', 'false')]).toEqual([0, 0]);
});

describe('an impaired link', () => {
  const impair =
    (impairment: SimulatedCaller['impairment'], isAffected = (_: SimulatedCaller) => true): MeetingOptions['act'] =>
    (caller) =>
      void (isAffected(caller) && Object.assign(caller, { impairment }));

  it('leaves verification on if it is mild', async () => {
    const run = await simulate(20, { size: 4, route: halves, act: impair('mild') });
    expect(run.causes).toContain('speaker-missing');
    expect([run.lostStreams, run.total('meeting_listeners', 'verified')]).toEqual([4, 4]);
  });

  it.each<[string, MeetingOptions]>([
    ['listener', { route: (from, to) => from !== to && (to.seat !== 0 || from.seat === 1) }],
    ['speaker', { route: (from, to) => from !== to && from.seat !== 0 }],
  ])('of a %s has its missed marks counted, but fails nothing', async (_name, options) => {
    const run = await simulate(20, { ...options, act: impair('degraded', ({ seat }) => seat === 0) });
    expect([run.errors, run.lostStreams]).toEqual([[], 0]);
    expect(run.total('meeting_heard', 'false')).toBeGreaterThan(2);
  });
});
