// Healthy bridges must never be accused, and broken ones must fail with the right cause, for every seed.

import { describe, expect, it } from 'vitest';
import type { VoiceContent } from '../../../../node/protocols/media/marks/recording.ts';
import { SLOT_MS } from '../../../../node/protocols/meetings/schedule.ts';
import { type MeetingOptions, MeetingSimulation, mixMinus, type Route, type SimulatedCaller } from '../../../support/meeting-simulation.ts';

const SEEDS = [1, 2, 3];
const FIFTY = { meetings: 1, size: 50 };

const simulate = (seconds: number, options: MeetingOptions): Promise<MeetingSimulation[]> =>
  Promise.all(SEEDS.map((seed) => new MeetingSimulation(seed, options).run(seconds)));

const within =
  (route: Route): Route =>
  (speaker, listener, nowMs) =>
    mixMinus(speaker, listener) && route(speaker, listener, nowMs);
const nothing: Route = () => false;
const echo: Route = (speaker, listener) => speaker === listener;
const withoutFirst = within(({ seat }) => seat !== 0);
const afterPrompts = within((speaker, listener, nowMs) => nowMs - Math.max(speaker.joinedMs, listener.joinedMs) > 4500);
const nextTwoOfEight = within((speaker, listener) => (speaker.seat - listener.seat + 8) % 8 <= 2);

/** A bridge that passes one speaker, and switches to another only after that one has talked alone for 1.5 s. */
function slowSwitch(route: Route = mixMinus): MeetingOptions {
  const mutedMs = new Map<SimulatedCaller, number>();
  return {
    turnMs: 8000,
    act: (caller, { clock }) => void (caller.isMuted && mutedMs.set(caller, clock.nowMs())),
    route: (speaker, listener, nowMs) => nowMs - (mutedMs.get(speaker) ?? 0) > 1500 + SLOT_MS && route(speaker, listener, nowMs),
  };
}

type Act = NonNullable<MeetingOptions['act']>;
const churn: Act = (caller, simulation) => {
  const { rng, clock } = simulation;
  if (rng.float() > 0.03) return;
  caller.leave();
  clock.at(clock.nowMs() + rng.below(8000), () => simulation.join(caller.index));
};
const toggleMute: Act = (caller, { rng }) => {
  if (rng.float() < 0.08) caller.isMuted = !caller.isMuted;
};
const setFirst =
  (state: object): Act =>
  (caller) =>
    void (caller.seat === 0 && Object.assign(caller, state));

describe('a healthy bridge', () => {
  it.each<[string, number, MeetingOptions]>([
    ['meetings of two', 15, { size: 2 }],
    ['a meeting of 50 that mixes the loudest three', 60, { ...FIFTY, marksMax: 3 }],
    ['more meetings than codes', 10, { meetings: 130, size: 2 }],
    ['churn and prompts', 90, { size: 5, act: churn, route: afterPrompts, hasMusic: true }],
    ['members that mute themselves', 90, { act: toggleMute }],
    ['turns', 60, { size: 4, turnMs: 5000 }],
    ['short turns', 60, { turnMs: 2000 }],
    ['silent files', 30, { act: (caller) => void Object.assign(caller, { hasSound: false }) }],
    ['forwarding to limited subscriptions', 60, { size: 8, subscriptions: 2, marksMax: 8, route: nextTwoOfEight }],
    ['gain control', 30, { route: within(({ seat }) => ({ gain: seat === 0 ? 0.1 : 2.3, clippedRatio: 0.75, noiseRatio: 0.15 })) }],
    ['a delay just below the limit', 30, { route: within(() => ({ delayMs: 950 })) }],
    ['a speaker whose generator is late', 30, { act: setFirst({ latenessMs: 200 }), route: withoutFirst, hasMusic: true }],
    [
      'a member whose link the scenario cuts',
      30,
      { act: setFirst({ impairment: 'offline' }), route: within((from, to) => from.seat * to.seat > 0) },
    ],
    ['the slow reports of 1,000 nodes', 120, { batchMs: 20_000, act: toggleMute }],
  ])('passes with %s', async (_name, seconds, options) => {
    for (const run of await simulate(seconds, options)) {
      expect(run.errors).toEqual([]);
      expect(run.total('meeting_heard', 'false')).toBe(0);
      expect(run.total('ep_delivered', 'false')).toBe(0);
      expect(run.total('meeting_listeners', 'verified')).toBeGreaterThan(0);
    }
  });

  it.each<[string, MeetingOptions]>([
    ['lost marks', { markLoss: 0.02 }],
    ['lost reports', { reportLoss: 0.1 }],
    ['an echo service and turns', { verify: false, route: echo, turnMs: 10_000 }],
    ['an echo service and mutes', { verify: false, route: echo, act: toggleMute }],
    ['mutes, without verification', { verify: false, act: toggleMute }],
    ['declared silence', { route: nothing, streams: { 'audio-in': 'optional' } }],
    ['a declared waiting room', { route: nothing, hasMusic: true, streams: { speakers: 'optional' } }],
  ])('is not accused because of %s', async (_name, options) => {
    for (const run of await simulate(60, options)) expect([run.errors, run.lostStreams]).toEqual([[], 0]);
  });

  it.each<MeetingOptions>([
    { size: 2 },
    {},
    { size: 4 },
    { size: 6 },
    FIFTY,
    { turnMs: 5000 },
    { turnMs: 2000 },
    { act: churn },
    { batchMs: 1000 },
    { size: 6, batchMs: 10_000 },
  ])('is verified by spoken marks if it removes tones: %o', async (shape) => {
    for (const route of [within(() => ({ removesTones: true })), within(({ seat }) => ({ removesTones: seat === 0 }))])
      for (const run of await simulate(60, { ...shape, route })) {
        expect([run.errors, run.lostStreams]).toEqual([[], 0]);
        expect(run.total('meeting_listeners', 'verified')).toBeGreaterThan(run.scores.length / 2);
      }
  });

  it.each([2, 3, 6])('may switch slowly between %i speakers who take turns', async (size) => {
    for (const run of await simulate(60, { size, ...slowSwitch() })) {
      expect([run.errors, run.lostStreams]).toEqual([[], 0]);
      expect(run.total('meeting_listeners', 'verified')).toBe(run.scores.length);
    }
  });

  it.each([2, 3, 8])('is not silent to meetings of %i if it removes the default tone, even outside the sample', async (size) => {
    const route = within(() => ({ removesTones: true }));
    for (const run of await simulate(45, { meetings: 48 / size, size, codec: 'opus', route, hasOnlyTones: true })) {
      expect(run.errors).toEqual([]);
      expect(run.total('meeting_listeners', 'not-sampled')).toBeGreaterThan(10);
    }
  });

  it('has no echo counted when members leave right after their marks', async () => {
    const act: Act = (caller, simulation) => {
      const { rng, clock } = simulation;
      if (rng.float() > 0.15) return;
      clock.at(clock.nowMs() + rng.below(740), caller.leave);
      clock.at(clock.nowMs() + 2000, () => simulation.join(caller.index));
    };
    for (const run of await simulate(120, { size: 4, marksMax: 3, act })) expect([run.errors, run.total('meeting_echo')]).toEqual([[], 0]);
  });

  it('may greet a caller while another waits in silence, without verification', async () => {
    const greetingMs = 12_000;
    const route = within((_from, _to, nowMs) => nowMs > greetingMs);
    const act: Act = ({ seat, member }, { clock }) => void (seat === 0 && member.onSound(clock.nowMs()));
    for (const run of await simulate(25, { verify: false, size: 2, route, act })) expect(run.errors).toEqual([]);
    for (const run of await simulate(25, { verify: false, size: 2, route: nothing, act })) expect(run.causes).toEqual(['audio-silent']);
  });

  it('is not accused while the reports of a node come too late, which taints the run', async () => {
    for (const run of await simulate(40, { size: 6, marksMax: 2, slowLinkMs: 1000 }))
      expect([run.errors, [...run.taints]]).toEqual([[], ['meeting reports arrived late']]);
  });

  it('is not charged with the dropouts and delay of a generator that drops packets', async () => {
    const route = within((_speaker, { seat }) => (seat === 0 ? { delayMs: 500, dropoutRatio: 0.3 } : true));
    const act: Act = (_caller, { workers }) => workers[0]?.noteDroppedPackets();
    for (const run of await simulate(20, { meetings: 1, route, act }))
      expect([run.total('meeting_dropouts', 'true'), new Set(run.samples('meeting_delay'))]).toEqual([0, new Set([40])]);
  });

  it('is not charged with a longer time to hear while the generator sends late', async () => {
    const act: Act = (caller, { clock }) => void Object.assign(caller, { latenessMs: clock.nowMs() < 15_000 ? 50 : 0 });
    for (const run of await simulate(25, { act }))
      expect(run.samples('meeting_time_to_hear').filter((timeMs) => timeMs < 5000)).toHaveLength(6);
  });

  it('has its delay measured, and a good score', async () => {
    for (const run of await simulate(15, {})) {
      expect(new Set(run.samples('meeting_delay'))).toEqual(new Set([40]));
      expect(run.samples('meeting_time_to_hear')).toHaveLength(6);
      expect(run.total('ep_streams', 'delivered')).toBe(6);
      for (const score of run.scores) expect(score).toBeGreaterThan(4.3);
    }
  });
});

describe('a broken bridge', () => {
  const rampDown: Act = (caller, { clock }) => void (caller.seat === 0 && clock.nowMs() > 20_000 && caller.leave());

  it.each<[string, string, number, MeetingOptions]>([
    ['silence', 'audio-silent', 15, { route: nothing }],
    ['silence from some point on', 'audio-silent', 30, { route: within((_from, _to, nowMs) => nowMs < 15_000) }],
    ['hold music', 'meeting-unheard', 15, { route: nothing, hasMusic: true }],
    ['hold music for 50', 'meeting-unheard', 15, { ...FIFTY, route: nothing, hasMusic: true }],
    ['hold music for limited subscriptions', 'meeting-unheard', 30, { size: 8, subscriptions: 2, route: nothing, hasMusic: true }],
    ['a missing speaker', 'speaker-missing', 15, { route: withoutFirst }],
    ['a missing speaker of four', 'speaker-missing', 15, { size: 4, route: withoutFirst }],
    ['a missing speaker in one subscribed mix', 'speaker-missing', 30, { size: 5, subscriptions: 1, route: withoutFirst }],
    ['a missing speaker of 50', 'speaker-missing', 70, { ...FIFTY, route: withoutFirst }],
    ['a missing speaker who leaves first', 'speaker-missing', 40, { route: withoutFirst, act: rampDown }],
    ['a missing speaker who takes turns', 'speaker-missing', 70, { route: withoutFirst, turnMs: 4000, hasMusic: true }],
    ['a shared room', 'crosstalk', 15, { route: (speaker, listener) => speaker !== listener, marksMax: 2 }],
    ['an echo', 'own-echo', 15, { route: (speaker, listener) => speaker.meeting === listener.meeting }],
    ['2.2 s of delay', 'audio-late', 15, { route: within(() => ({ delayMs: 2200 })) }],
    ['5 s of delay', 'audio-late', 25, { route: within(() => ({ delayMs: 5000 })) }],
    ['5 s of delay for two', 'audio-late', 25, { size: 2, route: within(() => ({ delayMs: 5000 })) }],
    ['5 s of delay for 50', 'audio-late', 25, { ...FIFTY, route: within(() => ({ delayMs: 5000 })) }],
    ['7 s of delay after a greeting', 'audio-late', 25, { route: within(() => ({ delayMs: 7000 })), hasMusic: true }],
    ['one late speaker', 'audio-late', 20, { route: within(({ seat }) => ({ delayMs: seat === 0 ? 1500 : 40 })) }],
    ['a quiet speaker', 'audio-quiet', 20, { route: within(({ seat }) => seat !== 0 || { gain: 0.01, noiseRatio: 0.5 }) }],
    [
      'a quiet speaker who takes turns',
      'audio-quiet',
      29,
      { size: 4, turnMs: 5000, route: within(({ seat }) => seat !== 0 || { gain: 0.01 }) },
    ],
    ['static', 'audio-noisy', 15, { route: within(() => ({ noiseRatio: 0.6 })) }],
    ['clipping', 'audio-clipped', 15, { route: within(() => ({ gain: 2.6, clippedRatio: 0.9 })) }],
    [
      'a missing speaker behind noise suppression',
      'speaker-missing',
      30,
      { route: within(({ seat }) => seat !== 0 && { removesTones: true }) },
    ],
    [
      'delay behind noise suppression',
      'audio-late',
      40,
      { route: within(({ seat }) => seat !== 0 || { removesTones: true, delayMs: 1200 }) },
    ],
    ['dropouts', 'audio-choppy', 15, { route: within(() => ({ dropoutRatio: 0.2 })) }],
  ])('fails with %s', async (_name, cause, seconds, options) => {
    for (const run of await simulate(seconds, options)) {
      expect(run.causes).toEqual([cause]);
      expect(run.lostStreams).toBeGreaterThanOrEqual(run.scores.length / 3);
    }
  });

  it.each([19, 20, 21])('fails every listener that ends with a fault after a long suspicion, at %i s', async (seconds) => {
    // In a large meeting, a few bad marks keep some speaker under suspicion until the lasting fault begins.
    const route = within((_from, _to, nowMs) => ({ dropoutRatio: nowMs > 13_000 || nowMs % 3000 < 750 ? 0.2 : 0 }));
    for (const run of await simulate(seconds, { meetings: 1, size: 12, route })) {
      expect(run.causes).toEqual(['audio-choppy']);
      expect(run.lostStreams).toBe(run.errors.length);
    }
  });

  it('is silent to every listener, in the sample or not', async () => {
    for (const run of await simulate(15, { meetings: 16, codec: 'opus', route: nothing }))
      expect(run.errors.map(({ cause }) => cause)).toEqual(Array(48).fill('audio-silent'));
  });

  it('is reported as silent at first if its audio then arrives on time', async () => {
    for (const run of await simulate(20, { route: within((_from, _to, nowMs) => nowMs > 10_000) }))
      expect(run.causes).toContain('audio-silent');
  });

  it('fails if it switches slowly and leaves a speaker out', async () => {
    for (const run of await simulate(70, { ...slowSwitch(withoutFirst), hasMusic: true })) {
      expect(run.causes).toContain('speaker-missing');
      expect(run.lostStreams).toBeGreaterThanOrEqual(run.scores.length / 3);
    }
  });

  it('gets the lowest score for silence, even without verification', async () => {
    for (const run of await simulate(10, { verify: false, route: nothing }))
      expect([run.causes, new Set(run.scores)]).toEqual([['audio-silent'], new Set([1])]);
  });

  it.each([{ gain: 0.01 }, { noiseRatio: 0.6 }, { clippedRatio: 0.9 }])('gets a poor score for %o', async (condition) => {
    for (const run of await simulate(15, { route: within(() => condition) }))
      for (const score of run.scores) expect(score).toBeLessThan(2.7);
  });

  it('is noticed although the missing speaker talks for only a few seconds at a time', async () => {
    const act: Act = (caller, { clock }) => void Object.assign(caller, { isMuted: caller.seat === 0 && clock.nowMs() % 9000 > 4000 });
    for (const run of await simulate(60, { size: 4, route: withoutFirst, act })) {
      expect(run.causes).toEqual(['speaker-missing']);
      expect(run.lostStreams).toBeGreaterThanOrEqual(run.scores.length / 3);
    }
  });

  it('has crosstalk between two meetings with the same code', async () => {
    const route: Route = (speaker, listener) => speaker !== listener && speaker.meeting % 128 === listener.meeting % 128;
    const act: Act = (caller) => void (caller.meeting % 128 !== 0 && caller.leave());
    for (const run of await simulate(30, { meetings: 129, size: 2, marksMax: 2, route, act })) {
      expect(run.causes).toContain('crosstalk');
      expect(run.lostStreams).toBe(4);
    }
  });

  it('names the missing speaker', async () => {
    const run = await new MeetingSimulation(1, { route: withoutFirst }).run(20);
    expect(run.errors).toContainEqual({ cause: 'speaker-missing', example: 'meeting 1: phones-3 does not hear phones-1' });
  });

  it.each([{}, FIFTY])('is seen to recover from an outage: %o', async (shape) => {
    const route = within((_from, _to, nowMs) => nowMs < 15_000 || nowMs > 35_000);
    for (const run of await simulate(50, { ...shape, route, hasMusic: true })) {
      const undeliveredMs = run.total('ep_delivered', 'false') / run.scores.length;
      expect(run.lostStreams).toBe(0);
      expect(Math.abs(undeliveredMs - 20_000)).toBeLessThan(5000);
    }
  });
});

it.each<[string, MeetingOptions]>([
  ['no-speaker', { reportLoss: 1 }],
  ['no-speaker', { size: 1 }],
  ['no-speaker', { route: nothing, act: (caller, { workers }) => workers[caller.index % workers.length]?.noteDroppedPackets() }],
  ['codec', { codec: 'G729' }],
  ['codec', { size: 1, act: ({ member }, { clock }) => void (clock.nowMs() > 3000 && member.decodes('G729')) }],
  ['impaired', { act: (caller) => void Object.assign(caller, { impairment: 'degraded' }) }],
])('reports listeners without evidence as %s, and never as delivered (%#)', async (outcome, options) => {
  for (const run of await simulate(40, options)) {
    expect(run.total('meeting_listeners', outcome)).toBe(run.scores.length);
    expect([run.errors, run.lostStreams, run.total('ep_delivered', 'true'), run.total('ep_streams', 'waiting')]).toEqual([[], 0, 0, 0]);
  }
});

it.each<[VoiceContent, string, Route, boolean]>([
  ['quiet', 'works', mixMinus, false],
  ['quiet', 'removes tones', within(() => ({ removesTones: true })), true],
  ['loud', 'works', mixMinus, true],
])('decides whether a %s recording pauses on a bridge that %s', async (playing, _name, route, isPaused) => {
  const callers = new Set<SimulatedCaller>();
  const act: Act = (caller) => void callers.add(Object.assign(caller, { playing }));
  for (const run of await simulate(20, { size: 5, route, act })) expect(run.errors).toEqual([]);
  expect(new Set(callers.values().map(({ pauses }) => pauses > 0))).toEqual(new Set([isPaused]));
});

it('decodes a sample of the Opus listeners', async () => {
  const run = await new MeetingSimulation(1, { meetings: 100, size: 2, codec: 'opus' }).run(8);
  const verified = run.total('meeting_listeners', 'verified');
  expect(verified).toBeGreaterThan(10);
  expect(verified).toBeLessThan(30);
  expect(run.total('meeting_listeners', 'not-sampled')).toBe(200 - verified);
});

it('gives each member of a meeting its turn, one at a time', async () => {
  const talkers = new Set<string>();
  const act: Act = (_caller, { callers, clock }) => {
    if (clock.nowMs() > 5000) talkers.add([...callers].flatMap(({ isMuted, index }) => (isMuted ? [] : index)).join());
  };
  await new MeetingSimulation(1, { meetings: 1, verify: false, turnMs: 3000, act }).run(20);
  expect(talkers).toEqual(new Set(['0', '1', '2']));
});

describe('who heard whom', () => {
  const gridsOf = async (index: number, seconds: number, options: MeetingOptions) =>
    (await simulate(seconds, { meetings: 1, ...options })).map((run) => run.histories[index]?.describe(0).hearing);

  it.each<[string, MeetingOptions, number | null]>([
    ['a speaker that the bridge has muted as unheard', { route: withoutFirst }, 0],
    ['a speaker that has muted itself as unknown', { act: setFirst({ isMuted: true }), route: withoutFirst }, null],
  ])('shows %s, with each member on another worker', async (_name, options, muted) => {
    const heard = [
      [null, muted, 1],
      [1, null, 1],
      [1, muted, null],
    ];
    for (const grid of await gridsOf(1, 30, options)) expect(grid).toEqual({ participants: ['phones-1', 'phones-0', 'phones-2'], heard });
  });

  it.each<[string, MeetingOptions, boolean]>([
    ['a working meeting', {}, false],
    ['a member that hears all, but that nobody hears', { route: withoutFirst }, true],
    ['a member that could not be verified', { codec: 'G729' }, true],
  ])('decides whether %s gives a healthy example', async (_name, options, isDoubtful) => {
    for (const { histories } of await simulate(30, { meetings: 1, ...options })) {
      histories[0]?.addQuality('audio', { atMs: 0, score: 4.4 });
      expect(histories[0]?.isDoubtful).toBe(isDoubtful);
    }
  });

  it('is unknown in a codec without marks, and absent in a meeting that is not verified', async () => {
    for (const grid of await gridsOf(0, 15, { codec: 'G729' })) expect(grid?.heard.flat()).toEqual(Array(9).fill(null));
    for (const grid of await gridsOf(0, 15, { verify: false })) expect(grid).toBeUndefined();
  });

  it('shows a part of a large meeting, which includes the missing speaker', async () => {
    for (const grid of await gridsOf(47, 90, { ...FIFTY, route: within(({ seat }) => seat !== 44) })) {
      const { participants = [], heard = [], isPartial } = grid ?? {};
      expect([isPartial, participants[0], participants.length <= 20]).toEqual([true, 'phones-47', true]);
      expect(heard.filter((row) => row[participants.indexOf('phones-44')] === 0).length).toBeGreaterThan(10);
    }
  });

  it('accuses nobody while members come and go', async () => {
    for (const grid of await gridsOf(0, 90, { size: 20, act: churn }))
      expect(grid?.heard.flat().filter((cell) => (cell ?? 1) < 1)).toEqual([]);
  });
});
