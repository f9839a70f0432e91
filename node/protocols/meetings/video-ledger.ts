// One viewer's account of its meeting. Stamps and visual marks both give observations: who was seen in a few seconds, and
// how late. One law judges them: a viewer must see as many of the members who certainly sent video as it has places for, on
// time, and nobody from another meeting. A fault counts when a second observation confirms it. The ledger is pure.

import type { VideoCause } from '../../stats/metrics/meeting-video-metrics.ts';
import type { MemberId } from './activity.ts';

/** A bridge that follows the speaker shows a stranger only now and then, so one is remembered for this many observations. */
const STRANGER_OBSERVATIONS = 3;
/** This many consecutive observations with empty places are a fault, even if each lacks other members. */
const INCOMPLETE_OBSERVATIONS = 4;

export interface Observation {
  /** By the other members that were seen. */
  readonly delaysMs: ReadonlyMap<MemberId, number>;
  /** One sender that was seen of each other meeting, by the index of that meeting. */
  readonly strangers: ReadonlyMap<number, MemberId>;
  /** The other members that sent identifiable video all the time. */
  readonly expected: readonly MemberId[];
  /** How many others the viewer should see. It is 0 if the scenario does not say. */
  readonly places: number;
  /** How many of the places cannot have been taken by video that is not identifiable. */
  readonly certainPlaces: number;
  /** The expected members are speakers that the viewer has not seen in their turn. */
  readonly isAboutTurns?: boolean;
  readonly isFrozen: (member: MemberId) => boolean;
}

export interface VideoFinding {
  readonly cause: VideoCause;
  readonly senders: readonly MemberId[];
  /** The delay, the index of the foreign meeting, or the number of the senders that should have been seen. */
  readonly value: number;
}

export interface Judgment {
  /** `suspect` waits for a confirmation, and `unknown` proves nothing. */
  readonly state: 'good' | 'faulty' | 'suspect' | 'unknown';
  readonly findings: readonly VideoFinding[];
  /** The senders that this observation has against it. */
  readonly suspects: readonly MemberId[];
  readonly filledPlaces: number;
  readonly emptyPlaces: number;
}

/** A member is unseen if both observations expected it and neither saw it. */
function absenceIn(latest: Observation, earlier = latest): { unseen: MemberId[]; emptyPlaces: number } {
  const expected = earlier === latest ? latest.expected : latest.expected.filter((member) => earlier.expected.includes(member));
  const unseen = expected.filter((member) => !latest.delaysMs.has(member) && !earlier.delaysMs.has(member));
  const required = Math.min(expected.length, latest.certainPlaces, earlier.certainPlaces);
  return { unseen, emptyPlaces: Math.max(0, required - (expected.length - unseen.length)) };
}

export class VideoLedger {
  readonly #delayMsMax: number;
  /** The latest first. */
  #recent: Observation[] = [];
  /** The last observation with an empty place, unless a complete one has followed. */
  #incomplete: Observation | null = null;
  #incompleteStreak = 0;

  constructor(delayMsMax: number) {
    this.#delayMsMax = delayMsMax;
  }

  judge(observation: Observation): Judgment {
    const { delaysMs, expected, places, strangers } = observation;
    const { unseen, emptyPlaces } = absenceIn(observation);
    const seenCount = expected.length - unseen.length;
    const isComplete = seenCount > 0 && (unseen.length === 0 || delaysMs.size >= places);
    this.#incompleteStreak = emptyPlaces > 0 ? this.#incompleteStreak + 1 : 0;
    const foreign = this.#findStranger(observation);
    // A stranger takes the place of a member, whose absence is no second fault.
    const findings = [foreign ?? this.#findAbsence(observation), this.#findDelay(observation)].filter((finding) => finding !== null);
    this.#recent = [observation, ...this.#recent].slice(0, STRANGER_OBSERVATIONS);
    if (emptyPlaces > 0) this.#incomplete = observation;
    else if (isComplete) this.#incomplete = null;

    const suspects = [...(emptyPlaces > 0 ? unseen : []), ...strangers.values(), ...this.#lateIn(observation)];
    const counts = { findings, suspects, emptyPlaces, filledPlaces: isComplete || emptyPlaces > 0 ? Math.min(places, seenCount) : 0 };
    if (findings.length > 0) return { state: 'faulty', ...counts };
    if (suspects.length > 0) return { state: 'suspect', ...counts };
    return { state: isComplete ? 'good' : 'unknown', ...counts };
  }

  #findStranger(observation: Observation): VideoFinding | null {
    const observations = [observation, ...this.#recent];
    for (const [meeting, sender] of observations.flatMap(({ strangers }) => [...strangers])) {
      const sightings = observations.filter(({ strangers }) => strangers.has(meeting)).length;
      if (sightings > 1) return { cause: 'video-foreign', senders: [sender], value: meeting };
    }
    return null;
  }

  #findAbsence(observation: Observation): VideoFinding | null {
    if (this.#incomplete === null) return null;
    const earlier = this.#incompleteStreak < INCOMPLETE_OBSERVATIONS ? this.#incomplete : observation;
    const { unseen, emptyPlaces } = absenceIn(observation, earlier);
    if (emptyPlaces === 0) return null;
    if (observation.isAboutTurns) return { cause: 'speaker-unseen', senders: unseen, value: emptyPlaces };
    const frozen = unseen.filter(observation.isFrozen);
    if (frozen.length >= emptyPlaces) return { cause: 'participant-frozen', senders: frozen, value: emptyPlaces };
    return { cause: 'participant-missing', senders: unseen, value: emptyPlaces };
  }

  /** A late sender that has only now come into view confirms the delay of the one before it. */
  #findDelay(observation: Observation): VideoFinding | null {
    const previous = this.#recent.find(({ delaysMs }) => delaysMs.size > 0);
    const lateBefore = previous === undefined ? [] : this.#lateIn(previous);
    if (lateBefore.length === 0) return null;
    const senders = this.#lateIn(observation).filter((sender) => lateBefore.includes(sender) || !previous?.delaysMs.has(sender));
    if (senders.length === 0) return null;
    return { cause: 'video-late', senders, value: Math.min(...senders.map((sender) => observation.delaysMs.get(sender) as number)) };
  }

  #lateIn({ expected, delaysMs }: Observation): MemberId[] {
    return expected.filter((member) => (delaysMs.get(member) ?? 0) > this.#delayMsMax);
  }
}
