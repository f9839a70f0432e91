// The listening side of a member of a meeting. It turns what the silence watch and the ledger find into metrics, errors,
// entries of the delivery account and corrections of the MOS. Times are milliseconds from the start of the run.

import { allowsSilence, DELIVERY_LIMITS, type Expectation, type ExpectationOptions } from '../../stats/delivery-account.ts';
import { type ListenerOutcome, type MeetingCause, SPEAKERS_STREAM } from '../../stats/metrics/meeting-metrics.ts';
import { type AudioJudge, mosOf, mosOfRFactor, outageMos, type QualityInput } from '../media/emodel.ts';
import { mediaHistoryOf } from '../media/history/media-history.ts';
import { SLOT_CODES } from '../media/marks/format.ts';
import type { MemberId } from './activity.ts';
import { FindingReporter } from './finding-reporter.ts';
import { type Finding, type LedgerEvents, ListenerLedger } from './ledger.ts';
import { SLOT_MS } from './schedule.ts';
import type { MeetingSeries } from './series.ts';
import { SilenceWatch } from './silence-watch.ts';
import { isImpaired, type Membership } from './types.ts';

/** Packet statistics cannot rate the following faults. At this rating, "nearly all users are dissatisfied" (G.107, Annex B). */
const UNUSABLE_MOS = mosOfRFactor(50);
const UNUSABLE_AUDIO: readonly MeetingCause[] = ['speaker-missing', 'crosstalk', 'own-echo', 'audio-quiet', 'audio-noisy', 'audio-clipped'];
const NO_SPEAKERS: readonly MeetingCause[] = ['audio-silent', 'meeting-unheard'];
const ABSENCES: readonly MeetingCause[] = [...NO_SPEAKERS, 'speaker-missing'];
/** The longest delay that marks can reveal. For this long, a new member that hears nobody may be hearing everybody late. */
const DELAY_MS_MAX = SLOT_CODES * SLOT_MS;
/** The delivery account waits this long for a suspicion to be settled, so that a fault counts from its first sign. */
const SUSPICION_MS_MAX = 15_000;
const EXPECTATION_OPTIONS: ExpectationOptions = { withinMs: 0, intervalMs: SUSPICION_MS_MAX, areFaultsConfirmed: true };
/** A speaker that is in none of this many reports has left or muted itself. A brief mute does not end its fault. */
const RECENT_SLOTS = [0, 1, 2];
/** The samples that each mark adds to the rate of dropouts. */
const DROPOUT_SAMPLES = 100;

export interface ListeningSlot {
  /** The latest slot whose reports have arrived. */
  readonly slot: number;
  readonly isJoining: boolean;
  /** Why its marks cannot be detected, if they cannot. */
  readonly obstacle: 'codec' | 'not-sampled' | null;
}

export class MeetingListener implements AudioJudge {
  /** Null if the meeting is not verified. */
  readonly ledger: ListenerLedger | null;
  lastSoundMs = Number.NEGATIVE_INFINITY;
  /** When the first mark of another member arrived, even if a late generator keeps that mark from being judged. */
  firstOnsetMs: number | null = null;
  suspects: readonly MemberId[] = [];
  /** The speakers that should send spoken marks. */
  tonelessSpeakers: readonly MemberId[] = [];
  /** It asks all members to pause in the idle slots. */
  wantsPause = false;
  /** Takes the delay of each mark that is measured. */
  onDelay: ((speaker: MemberId, delayMs: number) => void) | undefined;
  readonly #membership: Membership;
  readonly #reporter: FindingReporter;
  readonly #silence: SilenceWatch;
  /** Earlier slots are not judged. */
  #firstSlot = Number.POSITIVE_INFINITY;
  /** Earlier marks accuse nobody, because an impaired link can destroy them without causing silence. */
  #firstMarkSlot = 0;
  #causes: readonly MeetingCause[] = [];
  /** The absences whose errors wait, because a long delay may yet explain them. They count as faults nevertheless. */
  #unexplained: Map<MeetingCause, Finding> | undefined;
  #firstListenedMs: number | undefined;
  #expectation: Expectation | null = null;
  #measuredMs = 0;
  #lastHeardMs = Number.NEGATIVE_INFINITY;
  /** The time in which there was nobody to hear yet. */
  #aloneMs = 0;
  #arePacketsMissing = false;
  /** Null until it has listened. */
  #outcome: ListenerOutcome | null = null;

  constructor(membership: Membership) {
    const { id, verify, slotAt, call } = membership;
    this.#membership = membership;
    this.#reporter = new FindingReporter(membership);
    this.#silence = new SilenceWatch(verify === null && call.isPublisher);
    this.ledger = verify && new ListenerLedger({ self: id, delayMsMax: verify.maxDelay, slotAt, events: this.#eventsFor(verify.series) });
  }

  get hasHeard(): boolean {
    return Number.isFinite(this.#lastHeardMs);
  }

  /** The audio up to now proves nothing, because the call was not in its meeting or the generator has lost packets. */
  restart(): void {
    this.#firstSlot = Math.ceil(this.#membership.nowMs() / SLOT_MS);
    this.#firstListenedMs ??= this.#membership.nowMs();
    this.ledger?.interrupt();
  }

  advance({ slot, isJoining, obstacle }: ListeningSlot): void {
    const { id, call, session, nowMs, slotAt, unreportedPublishers } = this.#membership;
    const { ledger } = this;
    const isExcused = isImpaired(session);
    const subscriptions = call.subscriptions(ledger !== null);
    const publishersMax = subscriptions - unreportedPublishers;
    this.wantsPause = false;
    if (!this.#mayHearLate()) this.#explainAbsence();
    if (subscriptions === 0 || session.impairment === 'offline') {
      this.restart();
      this.#expectation?.suspend();
      this.suspects = [];
      this.tonelessSpeakers = [];
      return;
    }
    if (slot >= this.#firstSlot) this.#watchSilence(slot, publishersMax);
    if (this.#outcome !== 'verified') this.#outcome = obstacle ?? (isExcused ? 'impaired' : 'no-speaker');
    if (ledger === null || obstacle !== null) {
      // The codec is known only from the first packet on.
      this.#closeExpectation();
      this.suspects = [];
      // Even without a decoder, a spoken mark tells noise suppression from a silent mix.
      this.tonelessSpeakers = this.#silence.isInDoubt ? slotAt(slot).speakers.filter((speaker) => speaker !== id) : [];
      return this.#report([]);
    }
    if (isExcused) this.#firstMarkSlot = Math.ceil(nowMs() / SLOT_MS) + 1;
    ledger.advance(slot, nowMs(), {
      isExpecting: slot >= this.#firstSlot,
      isImpaired: slot < this.#firstMarkSlot,
      isJoining,
      publishersMax,
      hasUnreportedPublishers: unreportedPublishers > 0,
    });
    this.#report(this.#judgeActiveSpeakers(ledger, slot));
    this.suspects = ledger.suspects;
    this.tonelessSpeakers = ledger.tonelessSpeakers;
    this.wantsPause = ledger.steadySound.wantsPause;
    if (isExcused) this.#expectation?.suspend();
    else this.#account(false);
  }

  close(): void {
    const { verify, call, session } = this.#membership;
    if (this.ledger !== null && this.#expectation !== null && call.subscriptions(true) > 0 && !isImpaired(session)) {
      this.#report(this.ledger.judge(true));
      this.#account(true);
    }
    this.#explainAbsence();
    this.#closeExpectation();
    const outcome = this.#outcome ?? (call.subscriptions(true) > 0 ? 'no-speaker' : null);
    if (outcome !== null) verify?.series.countListener(outcome);
  }

  usableRatio(ratio: number | null): number | null {
    this.#arePacketsMissing = ratio !== null && ratio < DELIVERY_LIMITS.usableRatioMin;
    if (this.#silence.isSilent) return 0;
    return this.#silence.isInDoubt && !this.#arePacketsMissing ? null : ratio;
  }

  mosOf(input: QualityInput): number | null {
    const hasAny = (causes: readonly MeetingCause[]): boolean => this.#causes.some((cause) => causes.includes(cause));
    if (hasAny(NO_SPEAKERS)) return outageMos(input.codec);
    const isUnproven = this.#silence.isInDoubt || (!this.hasHeard && this.suspects.length > 0 && !this.#mayLackSpeakers());
    if (isUnproven && 1 - input.lossRatio >= DELIVERY_LIMITS.usableRatioMin) return null;
    const mos = mosOf({
      ...input,
      lossRatio: Math.max(input.lossRatio, this.ledger?.dropoutRatio ?? 0),
      oneWayDelayMs: Math.max(input.oneWayDelayMs, this.ledger?.delayMs ?? 0),
    });
    return mos !== null && hasAny(UNUSABLE_AUDIO) ? Math.min(mos, UNUSABLE_MOS) : mos;
  }

  #watchSilence(slot: number, publishersMax: number): void {
    const { id, slotAt } = this.#membership;
    const { publishers, speakers, sounding, marks } = slotAt(slot);
    const isWaiting = this.firstOnsetMs === null || (slot + 1) * SLOT_MS <= this.firstOnsetMs;
    if (isWaiting && speakers.every((speaker) => speaker === id)) this.#aloneMs += SLOT_MS;
    if (this.#mayBeSilent()) return this.#silence.reset();
    const isSentBySelf = sounding.includes(id);
    const toneless = this.ledger?.countToneless(sounding) ?? 0;
    const unsubscribed = Math.max(0, publishers.length - Number(publishers.includes(id)) - publishersMax);
    const hasSpokenMark = marks.some(({ speaker, isSpoken, isIntact }) => isSpoken && isIntact && speaker !== id);
    this.#silence.add({
      isReceived: this.lastSoundMs >= slot * SLOT_MS,
      isSentByOthers: sounding.length - Number(isSentBySelf) - toneless > unsubscribed,
      isSentBySelf,
      mayBeOnlyTones: this.ledger !== null && !(hasSpokenMark && unsubscribed === 0),
    });
  }

  #mayBeSilent(): boolean {
    return allowsSilence(this.#membership.session.streamPolicy?.('audio-in'), Number.isFinite(this.lastSoundMs));
  }

  #mayLackSpeakers(): boolean {
    return this.#mayBeSilent() || allowsSilence(this.#membership.session.streamPolicy?.(SPEAKERS_STREAM), this.hasHeard);
  }

  #judgeActiveSpeakers(ledger: ListenerLedger, slot: number): Finding[] {
    const { slotAt } = this.#membership;
    const hadFault = ledger.judge(false).length > 0;
    const isAmong = (role: 'publishers' | 'speakers' | 'turnTakers', member: MemberId): boolean =>
      RECENT_SLOTS.some((age) => slotAt(slot - age)[role].includes(member));
    ledger.retain(
      (member) => isAmong('publishers', member),
      (member) => isAmong('speakers', member) || isAmong('turnTakers', member),
    );
    const findings = hadFault ? ledger.judge(false) : [];
    // A fault that ends only because its speaker has left, as in a ramp-down, must not count as a recovery.
    if (hadFault && findings.length === 0 && this.#causes.length > 0) this.#closeExpectation();
    return findings;
  }

  /** Reports each cause when it begins. */
  #report(ofMarks: readonly Finding[]): void {
    const silence = this.#silence;
    if (ofMarks.length + this.#causes.length === 0 && !silence.isSilent) return;
    const isAbsence = ({ cause }: Finding): boolean => cause === 'meeting-unheard' || cause === 'speaker-missing';
    const mayBeAbsent = this.#mayLackSpeakers();
    const isUnheard = !mayBeAbsent && ofMarks.some(({ cause }) => cause === 'meeting-unheard');
    const isSilent = silence.isSilent || (isUnheard && silence.isInDoubt);
    const findings = ofMarks.filter((finding) => !(isAbsence(finding) && (isSilent || mayBeAbsent)));
    if (isSilent) findings.push({ cause: 'audio-silent' });
    for (const finding of findings) {
      // Packets that do not arrive have causes of their own.
      const isKnown = this.#causes.includes(finding.cause) || (finding.cause === 'audio-silent' && this.#arePacketsMissing);
      const isWaiting = isKnown ? this.#unexplained?.has(finding.cause) : ABSENCES.includes(finding.cause) && this.#mayHearLate();
      if (isWaiting) this.#unexplained = (this.#unexplained ?? new Map()).set(finding.cause, finding);
      else if (isKnown) this.#reporter.update(finding);
      else this.#reporter.begin(finding);
    }
    this.#causes = findings.map(({ cause }) => cause);
  }

  #mayHearLate(): boolean {
    return this.ledger !== null && !this.hasHeard && this.#membership.nowMs() - (this.#firstListenedMs ?? 0) < DELAY_MS_MAX;
  }

  /** Reports the absences that have waited and still last, or else the first one, unless its audio may only have been late. */
  #explainAbsence(): void {
    if (this.#unexplained === undefined) return;
    const findings = [...this.#unexplained.values()];
    this.#unexplained = undefined;
    const lasting = findings.filter(({ cause }) => this.#causes.includes(cause));
    const hasUndecodedSound = this.#expectation === null && Number.isFinite(this.lastSoundMs);
    const mayBeLate = this.hasHeard ? (this.ledger?.delayMs ?? 0) > (this.#membership.verify?.maxDelay ?? 0) : hasUndecodedSound;
    for (const finding of lasting.length > 0 || mayBeLate ? lasting : findings.slice(0, 1)) this.#reporter.begin(finding);
  }

  /** Only time with evidence is counted: it ends with a fault or with a mark that was heard. */
  #account(isEnd: boolean): void {
    const nowMs = this.#membership.nowMs();
    if (this.#expectation === null) {
      this.#expectation = this.#membership.session.expect(SPEAKERS_STREAM, EXPECTATION_OPTIONS);
      this.#measuredMs = nowMs;
    }
    const expectation = this.#expectation;
    const hasFault = this.#causes.length > 0;
    const hasEvidence = hasFault || this.#lastHeardMs > this.#measuredMs;
    const canWait = !isEnd && nowMs - this.#measuredMs < SUSPICION_MS_MAX;
    expectation.resume();
    if (canWait && !hasFault && (!hasEvidence || this.suspects.length > 0)) return;
    this.#measuredMs = nowMs;
    if (!hasEvidence) return expectation.suspend();
    this.#outcome = 'verified';
    expectation.measure(hasFault ? 0 : 1);
  }

  #closeExpectation(): void {
    this.#expectation?.suspend();
    this.#expectation?.close();
    this.#expectation = null;
  }

  #eventsFor(series: MeetingSeries): LedgerEvents {
    const { call, session, nowMs, hearing } = this.#membership;
    return {
      heard: ({ slot, onsetMs, delayMs, dropoutRatio, gain, noiseRatio, isSpoken }, speaker) => {
        const firstHeardMs = session.runStartMs + (this.firstOnsetMs ?? onsetMs);
        if (!this.hasHeard) series.timeToHearMs.record(Math.max(0, firstHeardMs - call.dialedMs - this.#aloneMs));
        this.#lastHeardMs = nowMs();
        // The generator itself may have delayed or dropped the packets of an earlier mark, so no miss would have counted either.
        if (slot < this.#firstSlot) return;
        series.countMark(speaker, true);
        hearing?.count(speaker, true);
        series.delayMs.record(delayMs);
        this.onDelay?.(speaker, delayMs);
        mediaHistoryOf(session)?.addDelay('audio', delayMs);
        series.level.record(gain);
        if (isSpoken) return;
        const dropouts = Math.round(dropoutRatio * DROPOUT_SAMPLES);
        series.noise.record(noiseRatio);
        series.dropouts.add(true, dropouts);
        series.dropouts.add(false, DROPOUT_SAMPLES - dropouts);
      },
      missed: (speakers) => {
        for (const speaker of speakers) {
          series.countMark(speaker, false);
          hearing?.count(speaker, false);
        }
      },
      heardWithoutTones: () => series.toneless.add(1),
      echoed: (count) => series.echo.add(count),
      overheard: (count) => series.crosstalk.add(count),
    };
  }
}
