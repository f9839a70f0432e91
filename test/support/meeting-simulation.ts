// Runs meetings on several simulated workers against a model of a bridge, from a seed. Everything above the packet path is
// real: the schedule, the reports, the listeners and the delivery account.

import type { EndpointType } from '../../node/api/endpoint.ts';
import type { DerivedFiles } from '../../node/api/user-code.ts';
import { ok } from '../../node/base/errors.ts';
import { createRng, type Rng } from '../../node/base/rng.ts';
import type { Culprit } from '../../node/base/trace/session-history.ts';
import { endpointType } from '../../node/endpoints/sip/index.ts';
import { takeTurns } from '../../node/protocols/calls/call-turns.ts';
import { MediaHistory } from '../../node/protocols/media/history/media-history.ts';
import { MARK_MS, type Mark, type MarkCondition, SYLLABLE_CODES } from '../../node/protocols/media/marks/format.ts';
import type { SoundLevel } from '../../node/protocols/media/marks/level.ts';
import type { VoiceContent } from '../../node/protocols/media/marks/recording.ts';
import { Voice } from '../../node/protocols/media/marks/voice.ts';
import { TONE_AMPLITUDE } from '../../node/protocols/media/sources.ts';
import type { MeetingMember } from '../../node/protocols/meetings/member.ts';
import { SLOT_MS } from '../../node/protocols/meetings/schedule.ts';
import type { MemberSession } from '../../node/protocols/meetings/types.ts';
import { WorkerMeetings, type WorkerMeetingsInit } from '../../node/protocols/meetings/worker-meetings.ts';
import { parseScenario } from '../../node/scenario/parse.ts';
import { DeliveryAccount, type StreamPolicies } from '../../node/stats/delivery-account.ts';
import { sum } from '../../node/stats/numbers.ts';
import type { Recorder, Tags } from '../../node/stats/stats-types.ts';
import { ManualClock } from './manual-clock.ts';

const WORKERS = 3;
const CLEAN_MARK: MarkCondition = { gain: 1, dropoutRatio: 0, noiseRatio: 0, clippedRatio: 0 };
const CLEAN_CALL = { codec: 'PCMU', lossRatio: 0, oneWayDelayMs: 0, jitterMs: 0 };

export class SimulatedCaller extends Voice {
  index = 0;
  meeting = 0;
  seat = 0;
  joinedMs = 0;
  isMuted = false;
  hasSound = true;
  playing: VoiceContent = 'tone';
  pauses = 0;
  pausedUntilMs = 0;
  latenessMs = 0;
  impairment: MemberSession['impairment'] = 'none';
  member!: MeetingMember;
  leave: () => void = () => {};
  transmit: Voice['sendMark'] = () => {};

  override get isOpen(): boolean {
    return !this.isMuted;
  }
  override get canMark(): boolean {
    return !this.isMuted;
  }
  override get content(): VoiceContent {
    return this.playing;
  }
  override yieldTo(atMs: number): void {
    this.pauses++;
    this.pausedUntilMs = atMs + MARK_MS;
  }
  override takeSentSoundMs(): number {
    return this.hasSound && !this.isMuted ? SLOT_MS : 0;
  }
  override sendMark(...args: Parameters<Voice['sendMark']>): void {
    this.transmit(...args);
  }
}

/** Returns how the speaker's audio reaches the listener, or false if it does not. */
export type Route = (
  speaker: SimulatedCaller,
  listener: SimulatedCaller,
  nowMs: number,
) => boolean | (Partial<MarkCondition> & { delayMs?: number; removesTones?: boolean });

export const mixMinus = (speaker: SimulatedCaller, listener: SimulatedCaller): boolean =>
  speaker.meeting === listener.meeting && speaker !== listener;

export interface MeetingOptions {
  readonly meetings?: number;
  readonly size?: number;
  readonly verify?: boolean | string;
  /** Gives the callers video. */
  readonly findVideoDecoder?: WorkerMeetingsInit['findVideoDecoder'];
  readonly hasCamera?: (seat: number) => boolean;
  readonly route?: Route;
  /** The callers send the default tone instead of speech, so a path that removes tones is silent between spoken marks. */
  readonly hasOnlyTones?: boolean;
  readonly hasMusic?: boolean;
  /** A mix in which simultaneous marks do not jam each other up to this number. */
  readonly marksMax?: number;
  readonly markLoss?: number;
  readonly reportLoss?: number;
  readonly batchMs?: number;
  /** Added to the transit of the reports between the first worker and the others. */
  readonly slowLinkMs?: number;
  readonly subscriptions?: number;
  /** The server lists the callers of each room, and this says whether two share one. */
  readonly isListedFor?: typeof mixMinus;
  /** Returns the levels that a listener receives besides the default tones of the others. */
  readonly addedSound?: (talkers: number, nowMs: number) => Partial<SoundLevel>;
  readonly turnMs?: number;
  readonly codec?: string;
  readonly streams?: StreamPolicies;
  /** Called in every slot for every caller. */
  readonly act?: (caller: SimulatedCaller, simulation: MeetingSimulation) => void;
}

export function parseMeetings(
  meetings: string,
  group = 'perMeeting: 3',
  media = '{}',
  rest = '',
  derived?: DerivedFiles,
): ReturnType<typeof parseScenario> {
  const behavior = `{ server: 'sip:127.0.0.1', call: 'sip:room@127.0.0.1', media: ${media} }`;
  const load = `{ ${group.includes('perMeeting') ? '' : 'endpoints: 3, '}shape: [{ step: 100%, for: 1m }] }`;
  const text = `name: mix\nmeetings: ${meetings}\ngroups:\n  phones: { type: sip, ${group}, load: ${load}, behavior: ${behavior} }\n${rest}`;
  const files = { read: () => ok(new Uint8Array()), fileExists: () => true, commandExists: () => true };
  const options = { variables: {}, endpointTypes: [endpointType as EndpointType], files };
  return parseScenario(text, 'mix.yaml', derived === undefined ? options : { ...options, derived });
}

export class MeetingSimulation {
  readonly clock = new ManualClock(0);
  readonly rng: Rng;
  readonly workers: WorkerMeetings[];
  readonly callers = new Set<SimulatedCaller>();
  readonly errors: { cause: string; example: string }[] = [];
  /** By endpoint index. */
  readonly histories: MediaHistory[] = [];
  /** By endpoint index, for each of its errors. */
  readonly culprits: (() => readonly Culprit[])[][] = [];
  readonly taints = new Set<string>();
  /** The MOS of each call at its end. */
  readonly scores: (number | null)[] = [];
  readonly #options: MeetingOptions;
  readonly #meetings: number;
  readonly #runStartMs: number;
  readonly #samples = new Map<string, number[]>();
  readonly #markers = new Map<number, SimulatedCaller[]>();
  readonly #recorder: Recorder;
  readonly #account: DeliveryAccount;

  constructor(seed: number, options: MeetingOptions) {
    const { meetings = 2, size = 3, verify = true, batchMs = 50, reportLoss = 0, slowLinkMs = 0, findVideoDecoder } = options;
    const { clock } = this;
    const parsed = parseMeetings(`{ count: ${meetings}, verify: ${verify} }`, undefined, findVideoDecoder && '{ video: video-150k }');
    if (!parsed.ok) throw new Error(parsed.problems[0]?.message);
    this.rng = createRng(seed);
    this.#options = options;
    this.#meetings = meetings;
    const sink = (metric: string, tags?: Tags) => (value: number) => void this.samples(metric, tags?.outcome).push(value);
    this.#recorder = {
      counter: (metric, tags) => ({ add: sink(metric, tags) }),
      trend: (metric) => ({ record: sink(metric) }),
      rate: (metric) => ({ add: (isTrue, count = 1) => void this.samples(metric, String(isTrue)).push(count) }),
    } as Recorder;
    this.#account = new DeliveryAccount(this.#recorder, clock.nowMs, options.streams);
    const publish = (from: number, report: Uint8Array): void => {
      for (const [to, worker] of this.workers.entries()) {
        const delayMs = batchMs + ((from === 0) === (to === 0) ? 0 : slowLinkMs);
        if (this.rng.float() >= reportLoss) clock.at(clock.nowMs() + delayMs + this.rng.below(300), () => worker.receive(report));
      }
    };
    const taint = (reason: string): void => void this.taints.add(reason);
    const createVoice = (): Voice => new SimulatedCaller({ sendsMarks: verify !== false });
    this.workers = Array.from(
      { length: WORKERS },
      (_, index) =>
        new WorkerMeetings({
          scenario: parsed.value,
          clock,
          batchMs,
          publish: (report) => publish(index, report),
          taint,
          createVoice,
          findVideoDecoder,
        }),
    );
    // Each seed meets another part of the schedule.
    this.#runStartMs = -this.rng.below(1_000_000);
    for (let index = 0; index < meetings * size; index++) clock.at(this.rng.below(1000), () => this.join(index));
  }

  get causes(): string[] {
    return [...new Set(this.errors.map(({ cause }) => cause))].sort();
  }

  get lostStreams(): number {
    return this.total('ep_streams', 'never') + this.total('ep_streams', 'stopped');
  }

  samples(metric: string, outcome = ''): number[] {
    const samples = this.#samples.get(`${metric} ${outcome}`) ?? [];
    this.#samples.set(`${metric} ${outcome}`, samples);
    return samples;
  }

  total(metric: string, outcome?: string): number {
    return sum(this.samples(metric, outcome));
  }

  join(index: number): void {
    const { clock, rng } = this;
    const { subscriptions = Number.POSITIVE_INFINITY, turnMs, codec = 'PCMU', streams } = this.#options;
    const meeting = index % this.#meetings;
    const runStartMs = this.#runStartMs;
    this.histories[index] = new MediaHistory({ audio: false, pictures: false, nowMs: clock.nowMs });
    const session: MemberSession = {
      openMediaHistory: () => this.histories[index],
      runStartMs,
      leftAtMs: Number.POSITIVE_INFINITY,
      get impairment() {
        return caller.impairment;
      },
      fail: (cause, example) => void this.errors.push({ cause, example }),
      failWithCulprits: (cause, example, culprits) => {
        session.fail(cause, example);
        this.culprits[index] = [...(this.culprits[index] ?? []), culprits];
      },
      callIdentifier: () => ({ kind: 'callId', value: `call-${index}-at-${Math.floor(caller.joinedMs / 1000)}s` }),
      expect: (stream, options) => this.#account.expect(session, null, stream, options),
      streamPolicy: (stream) => streams?.[stream],
    };
    const planned = { groupIndex: 0, endpointIndex: index, sessionIndex: 0, meetingIndex: meeting, dataRow: -1, startMs: 0, stopMs: 0 };
    const call = { dialedMs: clock.nowMs(), isPublisher: true, subscriptions: () => subscriptions, takesTurns: turnMs !== undefined };
    const seat = Math.floor(index / this.#meetings);
    const hasCamera = this.#options.hasCamera?.(seat) ?? true;
    const video = this.#options.findVideoDecoder && { hasCamera, mayDecode: true, subscriptions: () => subscriptions };
    const { isListedFor } = this.#options;
    const countRoomPublishers = (): number | null =>
      isListedFor ? [...this.callers].filter((each) => isListedFor(each, caller)).length : null;
    const member = this.workers[index % WORKERS]?.attend(planned, session, this.#recorder, {
      ...call,
      video,
      countRoomPublishers,
    }) as MeetingMember;
    const caller: SimulatedCaller = member.voice as SimulatedCaller;
    Object.assign(caller, { index, meeting, member, seat, joinedMs: clock.nowMs() });
    const setTalking = (isTalking: boolean): void => void Object.assign(caller, { isMuted: !isTalking });
    const endTurns =
      turnMs === undefined ? null : takeTurns({ every: turnMs, percentage: 0, clock, context: { runStartMs, rng }, member, setTalking });
    caller.transmit = (mark, atMs, onSent) => {
      this.#markers.set(atMs, [...(this.#markers.get(atMs) ?? []), caller]);
      clock.at(atMs + MARK_MS, () => this.#mix(caller, mark, atMs, onSent));
    };
    caller.leave = () => {
      endTurns?.();
      member.close();
      this.scores.push(member.mosOf(CLEAN_CALL));
      this.callers.delete(caller);
    };
    this.callers.add(caller);
    member.decodes(codec);
    member.enter();
  }

  async run(seconds: number): Promise<this> {
    const { route = mixMinus, hasMusic, hasOnlyTones, act } = this.#options;
    if (this.#options.addedSound !== undefined) this.#measureLevels();
    while (this.clock.nowMs() < seconds * 1000) {
      await this.clock.advance(SLOT_MS);
      const nowMs = this.clock.nowMs();
      for (const caller of [...this.callers]) {
        const isAudible = (speaker: SimulatedCaller): boolean => {
          const path = speaker.takeSentSoundMs() > 0 && route(speaker, caller, nowMs);
          if (typeof path === 'boolean') return path;
          return !(hasOnlyTones && path.removesTones) && nowMs - speaker.joinedMs >= (path.delayMs ?? 0);
        };
        if (hasMusic || this.callers.values().some(isAudible)) caller.member.onSound(nowMs);
        act?.(caller, this);
      }
      this.#account.flush();
    }
    for (const caller of this.callers) caller.leave();
    this.#account.flush();
    return this;
  }

  /** The default tones are in phase, which makes them as loud as they can be. */
  #measureLevels(): void {
    const nowMs = this.clock.nowMs();
    for (const listener of this.callers) {
      const talkers = [...this.callers].filter((each) => mixMinus(each, listener) && !each.isMuted && each.pausedUntilMs <= nowMs).length;
      const { toneRms = 0, otherRms = 0 } = this.#options.addedSound?.(talkers, nowMs) ?? {};
      listener.member.onLevel({ toneRms: toneRms + (talkers * TONE_AMPLITUDE) / Math.SQRT2, otherRms }, nowMs);
    }
    this.clock.at(nowMs + 100, () => this.#measureLevels());
  }

  #mix(speaker: SimulatedCaller, mark: Mark, atMs: number, onSent: (latenessMs: number) => void): void {
    const { route = mixMinus, marksMax = 1, markLoss = 0 } = this.#options;
    if (speaker.isMuted || !this.callers.has(speaker)) return;
    onSent(speaker.latenessMs);
    if (this.rng.float() < markLoss) return;
    for (const listener of this.callers) {
      const path = route(speaker, listener, atMs);
      const audibleMarks = this.#markers.get(atMs)?.filter((marker) => route(marker, listener, atMs)) ?? [];
      if (path === false || audibleMarks.length > marksMax) continue;
      const { delayMs = 40, removesTones, ...condition } = path === true ? {} : path;
      if (removesTones && !mark.isSpoken) continue;
      const meeting = mark.isSpoken ? mark.meeting % SYLLABLE_CODES : mark.meeting;
      this.clock.at(atMs + delayMs + MARK_MS, () => {
        listener.member.onSound(atMs + delayMs);
        listener.member.onMark({ ...mark, ...CLEAN_MARK, ...condition, meeting, onsetMs: atMs + delayMs });
      });
    }
  }
}
