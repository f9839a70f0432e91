// Turns one viewer's observations, as its ledger judges them, into metrics, errors and entries of the delivery account.

import type { Expectation, ExpectationOptions } from '../../stats/delivery-account.ts';
import { PARTICIPANTS_STREAM, VIEWER_OUTCOMES, type VideoCause, type ViewerOutcome } from '../../stats/metrics/meeting-video-metrics.ts';
import { plural, truncatedList } from '../../stats/units.ts';
import { mediaHistoryOf } from '../media/history/media-history.ts';
import type { MemberId } from './activity.ts';
import { CULPRITS_MAX, culpritOf } from './finding-reporter.ts';
import type { Membership, VideoVerification } from './types.ts';
import { type Judgment, type Observation, type VideoFinding, VideoLedger } from './video-ledger.ts';

/** Only time that ends with evidence is counted, however long the decoder keeps a viewer waiting. */
const EXPECTATION_OPTIONS: ExpectationOptions = { withinMs: 0, intervalMs: Number.POSITIVE_INFINITY, areFaultsConfirmed: true };
/** An older delay of a sender's audio says little about its lip sync now. */
const AUDIO_AGE_MS_MAX = 10_000;
/** A viewer of the speaker that ends with this many observations of nobody may have lost its video, and is not verified. */
const BLANK_OBSERVATIONS = 3;
const SENDERS_NAMED = 3;

function describe({ cause, senders, value }: VideoFinding, { id, meeting, nameOf }: Membership): string {
  const names = truncatedList(senders.map(nameOf), SENDERS_NAMED, (rest) => ` and ${rest} more`);
  const isEachRequired = value === senders.length;
  const predicates: Record<VideoCause, string> = {
    'participant-missing': isEachRequired ? `does not see ${names}` : `sees ${plural(value, 'member')} too few, and none of ${names}`,
    'participant-frozen': `sees a frozen picture of ${isEachRequired ? names : `${value} of ${names}`}`,
    'speaker-unseen': `did not see ${names} while that member had the turn`,
    'video-foreign': `sees ${names} of meeting ${value}`,
    'video-late': `sees ${names} ${Math.round(value)} ms late`,
  };
  return `meeting ${meeting}: ${nameOf(id)} ${predicates[cause]}`;
}

export class VideoAccount {
  hasSeen = false;
  suspects: readonly MemberId[] = [];
  onSeen: ((sender: MemberId) => void) | undefined;
  readonly #membership: Membership;
  readonly #verification: VideoVerification;
  readonly #ledger: VideoLedger;
  readonly #audio = new Map<MemberId, { readonly delayMs: number; readonly atMs: number }>();
  #findings: readonly VideoFinding[] = [];
  #expectation: Expectation | null = null;
  /** Consecutive observations in which nobody was seen, but whose speaker may have had no video. */
  #blankStreak = 0;
  /** Null as long as there was no video to see. */
  #outcome: ViewerOutcome | null = null;

  constructor(membership: Membership, verification: VideoVerification) {
    this.#membership = membership;
    this.#verification = verification;
    this.#ledger = new VideoLedger(verification.delayMsMax);
  }

  /** Notes how far verification has come. The furthest outcome is counted at the end. */
  explain(outcome: ViewerOutcome): void {
    if (this.#outcome === null || VIEWER_OUTCOMES.indexOf(outcome) < VIEWER_OUTCOMES.indexOf(this.#outcome)) this.#outcome = outcome;
  }

  noteAudioDelay(speaker: MemberId, delayMs: number): void {
    const atMs = this.#membership.nowMs();
    for (const [member, audio] of this.#audio) if (atMs - audio.atMs > AUDIO_AGE_MS_MAX) this.#audio.delete(member);
    this.#audio.set(speaker, { delayMs, atMs });
  }

  resume(): void {
    this.#expectation ??= this.#membership.session.expect(PARTICIPANTS_STREAM, EXPECTATION_OPTIONS);
    this.#expectation.resume();
  }

  /** The time since the last evidence is not counted. */
  suspend(): void {
    this.#expectation?.suspend();
  }

  add(observation: Observation): Judgment['state'] {
    const judgment = this.#ledger.judge(observation);
    const { state, findings } = judgment;
    this.suspects = judgment.suspects.slice(0, CULPRITS_MAX);
    this.hasSeen ||= observation.delaysMs.size > 0;
    for (const sender of observation.delaysMs.keys()) this.onSeen?.(sender);
    this.#record(observation, judgment);
    const isBlank = state === 'unknown' && observation.expected.length > 0 && observation.delaysMs.size === 0;
    this.#blankStreak = isBlank && this.#verification.view === 'speaker' ? this.#blankStreak + 1 : 0;
    if (state === 'unknown') this.suspend();
    if (state === 'unknown' || state === 'suspect') return state;
    this.explain('verified');
    const hasLostItsSenders = ({ cause, senders }: VideoFinding): boolean =>
      cause !== 'video-foreign' && !senders.some((sender) => observation.expected.includes(sender));
    // A fault that ends only because its sender has left, as in a ramp-down, must not count as a recovery.
    if (state === 'good' && this.#findings.some(hasLostItsSenders)) this.#closeExpectation();
    this.#expectation?.measure(state === 'good' ? 1 : 0);
    const begun = findings.filter(({ cause }) => !this.#findings.some((known) => known.cause === cause));
    for (const finding of begun) this.#report(finding);
    this.#findings = findings;
    return state;
  }

  close(): void {
    this.#closeExpectation();
    if (this.#outcome === 'verified' && this.#findings.length === 0 && this.#blankStreak >= BLANK_OBSERVATIONS) this.#outcome = 'no-sender';
    if (this.#outcome !== null) this.#verification.series.countViewer(this.#outcome);
  }

  #report(finding: VideoFinding): void {
    const membership = this.#membership;
    const culprits = finding.senders.slice(0, CULPRITS_MAX).map((sender) => culpritOf(sender, membership));
    membership.session.failWithCulprits(finding.cause, describe(finding, membership), () => culprits);
  }

  #record({ expected, delaysMs }: Observation, { findings, filledPlaces, emptyPlaces }: Judgment): void {
    const { series, seeing } = this.#verification;
    const nowMs = this.#membership.nowMs();
    series.seen.add(true, filledPlaces);
    series.seen.add(false, emptyPlaces);
    if (findings.some(({ cause }) => cause === 'video-foreign')) series.foreign.add(1);
    const isEachRequired = filledPlaces + emptyPlaces === expected.length;
    for (const sender of expected) {
      const delayMs = delaysMs.get(sender);
      if (delayMs !== undefined || isEachRequired) seeing?.count(sender, delayMs !== undefined);
      if (delayMs === undefined) continue;
      series.delayMs.record(delayMs);
      mediaHistoryOf(this.#membership.session)?.addDelay('video', delayMs);
      const audio = this.#audio.get(sender);
      if (audio === undefined || nowMs - audio.atMs > AUDIO_AGE_MS_MAX) continue;
      series.lipSyncMs[delayMs < audio.delayMs ? 'audio' : 'video'].record(Math.abs(delayMs - audio.delayMs));
    }
  }

  #closeExpectation(): void {
    this.suspend();
    this.#expectation?.close();
    this.#expectation = null;
  }
}
