// One listener's account of its meeting: it matches the speaker marks that it heard with those that were sent, and finds
// the faults that persist. It is pure. Times are milliseconds from the start of the run.

import type { MeetingCause } from '../../stats/metrics/meeting-metrics.ts';
import { decibelsOf } from '../../stats/units.ts';
import type { MarkCondition } from '../media/marks/format.ts';
import type { MemberId, SentMark } from './activity.ts';
import { DropoutEvidence } from './dropout-evidence.ts';
import { MarkQuality } from './mark-quality.ts';
import { MissedMarks } from './missed-marks.ts';
import { MARK_OFFSET_MS, type MeetingSlot, SLOT_MS } from './schedule.ts';
import { StallWatch } from './stall-watch.ts';
import { SteadySoundWatch } from './steady-sound-watch.ts';

/** A mark with more than this missing is choppy. One lost packet is less. */
const DROPOUT_RATIO_MAX = 0.06;
/** Gain control and noise suppression take up to about 20 dB from a mark. */
const ATTENUATION_DB_MAX = 30;
/** A level does not vary by chance, so the marks of one short turn establish it. */
const QUIET_MARKS = 2;
/** Noise at -10 dB is almost as loud as speech. Codecs at their lowest bitrates stay below -16 dB. */
const NOISE_RATIO_MAX = 0.32;
/** A mark exceeds this only if it is amplified by more than 10 dB without a limiter. */
const CLIPPED_RATIO_MAX = 0.82;
/** Marks that establish an echo or crosstalk. A single one could be a chance pattern in speech or music. */
const UNWANTED_MARKS = 2;
/** Crosstalk has ended after this long without a foreign mark. Those are heard only in the meeting's idle slots. */
const CROSSTALK_MS = 15_000;

export interface HeardMark extends MarkCondition {
  readonly slot: number;
  readonly onsetMs: number;
  readonly delayMs: number;
  readonly isSpoken?: boolean;
}

export type ListenerCause = Exclude<MeetingCause, 'meeting-split'>;

export interface Finding {
  readonly cause: ListenerCause;
  /** The speakers that it concerns, if not all. */
  readonly speakers?: readonly MemberId[];
  /** Further speakers that show the same fault, but not yet for long enough. */
  readonly likelySpeakers?: readonly MemberId[];
  /** The measurement that exceeds its limit, or the code of the foreign meeting. */
  readonly value?: number;
  /** The noise continues while all members pause. `value` is its level relative to a speaker. */
  readonly isSteady?: boolean;
}

export interface LedgerEvents {
  heard(mark: HeardMark, speaker: MemberId): void;
  /** Takes the speaker of each missed mark. */
  missed(speakers: readonly MemberId[]): void;
  /** Two consecutive spoken marks of a speaker have arrived, but not the tones before either. */
  heardWithoutTones(): void;
  echoed(count: number): void;
  overheard(count: number): void;
}

export interface LedgerInit {
  readonly self: MemberId;
  readonly delayMsMax: number;
  readonly slotAt: (slot: number) => MeetingSlot;
  readonly events: LedgerEvents;
}

/** The circumstances in which the marks of a slot are judged. */
export interface ListenerState {
  /** False if the listener was not listening then, or may have lost packets itself. */
  readonly isExpecting: boolean;
  readonly isJoining: boolean;
  /** The scenario impaired its link then, so the marks are counted but not judged. */
  readonly isImpaired: boolean;
  /** The number of the meeting's publishers that it subscribes to. */
  readonly publishersMax: number;
  readonly hasUnreportedPublishers: boolean;
}

export class ListenerLedger {
  readonly steadySound = new SteadySoundWatch();
  readonly stalls = new StallWatch();
  readonly #init: LedgerInit;
  readonly #missed = new MissedMarks();
  readonly #delay: MarkQuality;
  readonly #dropoutEvidence = new DropoutEvidence();
  readonly #dropouts = new MarkQuality(DROPOUT_RATIO_MAX, undefined, this.#dropoutEvidence);
  readonly #attenuation = new MarkQuality(ATTENUATION_DB_MAX, QUIET_MARKS);
  readonly #noise = new MarkQuality(NOISE_RATIO_MAX);
  readonly #clipping = new MarkQuality(CLIPPED_RATIO_MAX);
  readonly #qualities: readonly (readonly [ListenerCause, MarkQuality])[];
  /** The speakers whose tones were missed, but whose spoken mark then arrived. Their tones are not expected. */
  readonly #toneless = new Set<MemberId>();
  /** The marks whose reports are still on their way. */
  #unmatched: HeardMark[] = [];
  /** The current members that have been heard. */
  readonly #heardSpeakers = new Set<MemberId>();
  readonly #foreign = new Map<number, { marks: number; lastMs: number }>();
  #echoes = 0;
  #marksSinceEcho = 0;
  #lastMatchedSlot = Number.NEGATIVE_INFINITY;
  #otherSpeakers = 0;
  /** The number of publishers that the listener may miss because it does not subscribe to them. */
  #unsubscribed = 0;
  #receivesMix = false;
  #hasHadSeveralTracks = false;

  constructor(init: LedgerInit) {
    this.#init = init;
    this.#delay = new MarkQuality(init.delayMsMax);
    this.#qualities = [
      ['audio-late', this.#delay],
      ['audio-choppy', this.#dropouts],
      ['audio-quiet', this.#attenuation],
      ['audio-noisy', this.#noise],
      ['audio-clipped', this.#clipping],
    ];
  }

  get delayMs(): number {
    return this.#delay.value;
  }

  /** One lost packet is 4 % of a mark, so occasional dropouts would overstate the loss. */
  get dropoutRatio(): number {
    return Math.max(this.#dropouts.sustainedValue, this.stalls.fault ?? 0);
  }

  /** The speakers whose next mark will confirm a fault or end it. */
  get suspects(): MemberId[] {
    const poorlyHeard = this.#qualities.flatMap(([, quality]) => [...quality.suspects]);
    const echoed = this.#echoes > 0 ? [this.#init.self] : [];
    return [...this.#missedSpeakers(), ...poorlyHeard, ...echoed];
  }

  /** The speakers that should send spoken marks. Foreign marks explain the missed ones, and only tones reveal them. */
  get tonelessSpeakers(): MemberId[] {
    return [...this.#toneless, ...(this.#foreign.size > 0 ? [] : this.#missedSpeakers())];
  }

  /** Counts the speakers whose path removes tones, so that the listener may receive silence while they send them. */
  countToneless(speakers: readonly MemberId[]): number {
    return this.#toneless.size === 0 ? 0 : speakers.filter((speaker) => this.#toneless.has(speaker)).length;
  }

  #missedSpeakers(): MemberId[] {
    const missed = this.#missed.suspects;
    return missed.length > this.#unsubscribed ? missed : [];
  }

  /** Other sound hides a spoken mark more easily than tones, so it is expected only where those have failed. */
  #isExpected({ speaker, isSpoken }: SentMark, slot: number): boolean {
    if (this.#toneless.has(speaker)) return isSpoken === true;
    return !isSpoken || this.#missed.hasMissedBefore(speaker, slot);
  }

  hear(mark: HeardMark): void {
    if (!this.#unmatched.some((each) => each.slot === mark.slot && isSameKind(each, mark))) this.#unmatched.push(mark);
  }

  hearForeign(meetingCode: number, atMs: number): void {
    const marks = (this.#foreign.get(meetingCode)?.marks ?? 0) + 1;
    this.#foreign.set(meetingCode, { marks, lastMs: atMs });
    if (marks >= UNWANTED_MARKS) this.#init.events.overheard(newlyConfirmed(marks));
  }

  /** The listener may lose the marks that are on their way. */
  interrupt(): void {
    this.#missed.forget(({ slot }) => slot > this.#missed.dueSlot);
    this.stalls.interrupt();
  }

  /** Takes the next slot whose reports have arrived. */
  advance(slot: number, nowMs: number, state: ListenerState): void {
    const { self, slotAt, delayMsMax } = this.#init;
    const sent = this.#soleMarkIn(slot);
    const isHeard = sent !== undefined && this.#unmatched.some((mark) => mark.slot === slot && isSameKind(mark, sent));
    if (sent?.speaker === self) this.#marksSinceEcho++;
    else if (sent !== undefined && !isHeard && state.isExpecting && this.#isExpected(sent, slot)) this.#expect(sent, slot, state);
    if (state.isImpaired) this.#missed.excusePending();
    for (const mark of this.#unmatched) if (mark.slot <= slot) this.#match(mark, state);
    this.#unmatched = this.#unmatched.filter((mark) => mark.slot > slot);
    this.#missed.dueSlot = Math.floor((nowMs - Math.max(delayMsMax, this.#delay.value)) / SLOT_MS) - 1;
    if (this.#marksSinceEcho > UNWANTED_MARKS) this.#echoes = 0;
    for (const [code, { lastMs }] of this.#foreign) if (nowMs - lastMs > CROSSTALK_MS) this.#foreign.delete(code);
    this.#updateMembers(slotAt(slot), state);
    this.#watchSteadySound(slot, state);
    // One of several tracks also has gaps when its own sender is late.
    const isMix = state.publishersMax === Number.POSITIVE_INFINITY || this.#receivesMix;
    const isDue = isMix && sent !== undefined && sent.speaker !== self && state.isExpecting && !sent.isImpaired && !state.isImpaired;
    this.stalls.advance(nowMs, isDue ? slot * SLOT_MS + MARK_OFFSET_MS + this.#delay.value : null);
  }

  #expect(sent: SentMark, slot: number, { isJoining, isImpaired }: ListenerState): void {
    const isFirm = !sent.isJoining && !isJoining;
    const isExcused = sent.isImpaired || isImpaired;
    // An excused mark never makes its speaker missing, so it would not be counted later either.
    const isSettled = isFirm && (isExcused || (sent.isWaiting !== true && this.#heardSpeakers.size > 0));
    this.#missed.expect(sent, slot, { isFirm, isSettled, isExcused });
  }

  #watchSteadySound(slot: number, { isExpecting, hasUnreportedPublishers }: ListenerState): void {
    const { self, slotAt } = this.#init;
    const { publishers, silent } = slotAt(slot);
    const isSilent = (member: MemberId): boolean => member === self || silent.includes(member);
    const isPause = isExpecting && !hasUnreportedPublishers && silent.length > 0 && publishers.every(isSilent);
    this.steadySound.advance({ slot, isPause, gain: 10 ** (-this.#attenuation.value / 20), delayMs: this.#delay.value });
  }

  /** Counts the marks that are now overdue, and returns the faults. At the end of a call, no further mark can be awaited. */
  judge(isEnd: boolean): Finding[] {
    const findings: Finding[] = [];
    const absence = this.#judgeAbsence(isEnd);
    const foreignCode = this.#foreignCode();
    if (foreignCode !== undefined) findings.push({ cause: 'crosstalk', value: foreignCode });
    // Foreign marks jam those of the meeting, and stalls cut them. Their speakers are audible nevertheless.
    const isCutOff =
      absence?.cause === 'speaker-missing' && this.stalls.isSuspect && absence.speakers?.every((each) => this.#heardSpeakers.has(each));
    if (absence !== null && foreignCode === undefined && !isCutOff) findings.push(absence);
    if (this.#echoes >= UNWANTED_MARKS) findings.push({ cause: 'own-echo' });
    findings.push(...this.#qualities.flatMap(([cause, quality]) => findingOf(cause, quality)));
    if (this.stalls.fault !== null && this.#dropouts.fault === null) findings.push({ cause: 'audio-choppy', value: this.stalls.fault });
    // Music, another meeting and late members also go on through a pause, and have causes of their own.
    const { fault } = this.steadySound;
    if (fault !== null && findings.length === 0 && this.#heardSpeakers.size > 0)
      findings.push({ cause: 'audio-noisy', value: fault, isSteady: true });
    return findings;
  }

  #foreignCode(): number | undefined {
    return [...this.#foreign].find(([, { marks }]) => marks >= UNWANTED_MARKS)?.[0];
  }

  #judgeAbsence(isEnd: boolean): Finding | null {
    const missed = this.#missed;
    const { suspects } = missed;
    if (suspects.length <= this.#unsubscribed) return null;
    const isUnheard = missed.isMeetingUnheard(this.#otherSpeakers);
    const speakers = isUnheard ? suspects : missed.missingSpeakers((speaker) => isEnd && !this.#heardSpeakers.has(speaker));
    const isMissing = speakers.length > this.#unsubscribed;
    if (isMissing || this.#unsubscribed === 0) this.#init.events.missed(missed.takeMisses(speakers));
    if (!isMissing) return null;
    const hearsNobody = isUnheard || (this.#heardSpeakers.size === 0 && suspects.length >= Math.min(2, this.#otherSpeakers));
    const likelySpeakers = missed.overdueSpeakers().filter((speaker) => !speakers.includes(speaker));
    return hearsNobody ? { cause: 'meeting-unheard' } : { cause: 'speaker-missing', speakers, likelySpeakers };
  }

  /** Returns the mark of a slot, unless it collided with another or was not sent properly. */
  #soleMarkIn(slot: number): SentMark | undefined {
    const { marks } = this.#init.slotAt(slot);
    return marks.length === 1 && marks[0]?.isIntact ? marks[0] : undefined;
  }

  #match(mark: HeardMark, { isExpecting, isImpaired }: ListenerState): void {
    const { self, events } = this.#init;
    const sent = this.#soleMarkIn(mark.slot);
    if (sent === undefined || !isSameKind(mark, sent) || mark.slot === this.#lastMatchedSlot) return;
    this.#lastMatchedSlot = mark.slot;
    if (sent.speaker === self) {
      // Another meeting can have the same code, and then sends the same marks.
      this.#echoes = this.#foreignCode() === undefined ? this.#echoes + 1 : 0;
      this.#marksSinceEcho = 0;
      if (this.#echoes >= UNWANTED_MARKS) events.echoed(newlyConfirmed(this.#echoes));
      return;
    }
    if (!mark.isSpoken) this.#toneless.delete(sent.speaker);
    else if (this.#toneless.has(sent.speaker)) events.heardWithoutTones();
    else if (this.#missed.hasMissedBefore(sent.speaker, mark.slot) && !this.stalls.isSuspect) this.#toneless.add(sent.speaker);
    const lostMarks = this.#missed.hear(sent.speaker, mark.slot);
    if (this.#unsubscribed === 0) events.missed(Array(lostMarks).fill(sent.speaker));
    events.heard(mark, sent.speaker);
    this.#heardSpeakers.add(sent.speaker);
    if (!sent.isImpaired && !isImpaired && isExpecting) this.#measure(sent.speaker, mark);
  }

  #measure(speaker: MemberId, mark: HeardMark): void {
    const attenuationDb = -decibelsOf(mark.gain);
    this.#delay.add(speaker, mark.delayMs);
    this.#attenuation.add(speaker, attenuationDb);
    if (mark.isSpoken) return;
    this.#clipping.add(speaker, mark.clippedRatio);
    // A wrong level also causes noise and dropouts, which would point away from the cause.
    const hasWrongLevel = attenuationDb > ATTENUATION_DB_MAX || mark.clippedRatio > CLIPPED_RATIO_MAX;
    this.#dropouts.add(speaker, hasWrongLevel ? 0 : mark.dropoutRatio);
    this.#noise.add(speaker, hasWrongLevel ? 0 : mark.noiseRatio);
  }

  #updateMembers({ publishers, speakers, turnTakers }: MeetingSlot, { publishersMax }: ListenerState): void {
    const { self } = this.#init;
    const countOthers = (members: readonly MemberId[]): number => members.length - Number(members.includes(self));
    this.#otherSpeakers = Math.max(countOthers(speakers), countOthers(turnTakers));
    if (this.#heardSpeakers.size > Math.min(publishersMax, publishers.length))
      for (const speaker of this.#heardSpeakers) if (!publishers.includes(speaker)) this.#heardSpeakers.delete(speaker);
    // Signaling does not tell whether a subscribed track is one publisher or the mix of all.
    this.#hasHadSeveralTracks ||= publishersMax !== 1;
    this.#receivesMix = !this.#hasHadSeveralTracks && (this.#receivesMix || this.#heardSpeakers.size > 1);
    const unsubscribed = this.#receivesMix ? 0 : Math.max(0, countOthers(publishers) - publishersMax);
    // When a publisher leaves, the listener subscribes to another, whose earlier marks it was not meant to hear.
    if (unsubscribed < this.#unsubscribed) this.#missed.forget(() => true);
    this.#unsubscribed = unsubscribed;
  }

  /** Ends the faults of the speakers that have left or muted themselves. */
  retain(isPresent: (speaker: MemberId) => boolean, isActive: (speaker: MemberId) => boolean): void {
    this.#missed.forget(({ speaker }) => !isPresent(speaker));
    for (const speaker of this.#missed.suspects) if (!isActive(speaker)) this.#missed.setAside(speaker);
    for (const [, quality] of this.#qualities) quality.retain(isActive);
    this.#dropoutEvidence.retain(isPresent);
    for (const speaker of this.#toneless) if (!isPresent(speaker)) this.#toneless.delete(speaker);
    if (this.#echoes > 0 && !isActive(this.#init.self)) this.#echoes = 0;
  }
}

const isSameKind = (one: HeardMark, other: HeardMark | SentMark): boolean => Boolean(one.isSpoken) === Boolean(other.isSpoken);

/** The first unwanted marks are counted together with the one that confirms them. */
const newlyConfirmed = (marks: number): number => (marks === UNWANTED_MARKS ? marks : 1);

const findingOf = (cause: ListenerCause, { fault }: MarkQuality): Finding[] => (fault === null ? [] : [{ cause, ...fault }]);
