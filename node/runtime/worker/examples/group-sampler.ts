// Chooses the sessions of one group that become examples. Every error, duration and score passes through here, so one that
// is not chosen costs a few lookups and comparisons.

import { type ErrorFields, exampleText, hasSampledTrace } from '../../../base/error-fields.ts';
import type { PlannedSession } from '../../../plan/plan-types.ts';
import { errorPeriodOf, spreadOverTime } from '../../../stats/examples/error-periods.ts';
import { EXAMPLES_PER_SUBJECT } from '../../../stats/examples/example-set.ts';
import type { ExampleReason } from '../../../stats/examples/example-types.ts';
import type { ScoredMedia } from '../../../stats/session-rows.ts';
import type { ExampleContext } from './build-example.ts';
import type { Draft, SampledSession } from './draft.ts';
import type { ExampleQueue } from './example-queue.ts';

/** Of each side's causes, of their further requests, and of request names. Further ones get no examples, because each may hold drafts in memory. */
const SUBJECTS_MAX = 100;
const TEXT_LENGTH_MAX = 2000;
/** Rising latency makes every request the slowest so far. After this many records, a new one must exceed the margin. */
const EXACT_RECORDS_MAX = 50;
const RECORD_MARGIN = 0.05;

interface Place {
  readonly planned: PlannedSession;
  readonly weight: number;
  /** Identifies the candidate in the queue. */
  readonly serial: number;
}

/** The sessions with the highest weights for one subject. A session has at most one place. */
class Ranking {
  /** The highest weight is first. */
  readonly places: Place[] = [];
  readonly #size: number;
  #floor = Number.NEGATIVE_INFINITY;
  #records = 0;

  constructor(size: number) {
    this.#size = size;
  }

  accepts(planned: PlannedSession, weight: number): boolean {
    if (!(weight > this.#floor)) return false;
    for (const place of this.places) if (place.planned === planned) return weight > this.#toExceed(place);
    return true;
  }

  /** Counts the places that are empty or have a lower weight. */
  placesBelow(weight: number): number {
    return this.#size - this.places.filter((place) => place.weight >= weight).length;
  }

  /** Returns the place that was lost. */
  insert(place: Place): Place | undefined {
    const own = this.places.findIndex(({ planned }) => planned === place.planned);
    const [lost] = this.places.splice(own < 0 ? this.#size - 1 : own, 1, place);
    this.places.sort((left, right) => right.weight - left.weight);
    this.#records++;
    if (this.places.length === this.#size) this.#floor = this.#toExceed(this.places.at(-1)!);
    return lost;
  }

  #toExceed({ weight }: Place): number {
    return this.#records > EXACT_RECORDS_MAX ? weight + Math.abs(weight) * RECORD_MARGIN : weight;
  }
}

function rankingOf(rankings: Map<string, Ranking>, subject: string, size: number): Ranking | undefined {
  const known = rankings.get(subject);
  return known !== undefined || rankings.size === SUBJECTS_MAX ? known : rankings.set(subject, new Ranking(size)).get(subject);
}

/**
 * The errors with one cause and request. A later period opens one more place, if the run's sample would keep its example. It
 * also inherits the places that are empty or lack a sampled trace, because an error can begin just before a period ends.
 */
class ErrorSubject {
  #ranking = new Ranking(EXAMPLES_PER_SUBJECT.error);
  #periods: readonly number[] = [];
  #latestPeriod = Number.NEGATIVE_INFINITY;

  /** `bestWeight` is the highest weight that such an error can have. */
  rankingAt(sinceT0Ms: number, bestWeight: number): Ranking {
    const period = errorPeriodOf(sinceT0Ms);
    if (period <= this.#latestPeriod) return this.#ranking;
    this.#latestPeriod = period;
    this.#periods = spreadOverTime([...this.#periods, period], (each) => each).sort((left, right) => left - right);
    if (this.#periods.indexOf(period) > 0) this.#ranking = new Ranking(Math.max(1, this.#ranking.placesBelow(bestWeight)));
    return this.#ranking;
  }
}

/** The error subjects of one side. */
class ErrorSubjects {
  readonly #byCause = new Map<string, Map<string, ErrorSubject>>();
  #furtherRequests = 0;

  get(cause: string, request = ''): ErrorSubject | undefined {
    const byRequest = this.#byCause.get(cause);
    const known = byRequest?.get(request);
    if (known !== undefined || (byRequest === undefined ? this.#byCause.size : this.#furtherRequests) === SUBJECTS_MAX) return known;
    if (byRequest !== undefined) this.#furtherRequests++;
    const created = new ErrorSubject();
    this.#byCause.set(cause, (byRequest ?? new Map()).set(request, created));
    return created;
  }
}

export class GroupSampler {
  readonly context: ExampleContext;
  readonly #queue: ExampleQueue;
  readonly #errors = { target: new ErrorSubjects(), generator: new ErrorSubjects() };
  readonly #slowest = new Map<string, Ranking>();
  readonly #worst = new Map<string, Ranking>();
  #hasHealthy = false;
  #hasHealthyPicture = false;

  constructor(context: ExampleContext, queue: ExampleQueue) {
    this.context = context;
    this.#queue = queue;
  }

  offerError(
    session: SampledSession,
    side: 'target' | 'generator',
    cause: string,
    text: string,
    fields?: ErrorFields,
    culprits?: Draft['culprits'],
  ): void {
    const canBeTraced = fields?.traceparent !== undefined;
    const sinceT0Ms = this.#queue.nowMs - session.runStartMs;
    const ranking = this.#errors[side].get(cause, fields?.request)?.rankingAt(sinceT0Ms, Number(canBeTraced));
    const isTraced = hasSampledTrace(fields);
    if (!ranking?.accepts(session.planned, Number(isTraced))) return;
    try {
      // The worker may forget the secrets of an external program before the example is built.
      const masked = this.context.redactor.values(exampleText(text, fields).slice(0, TEXT_LENGTH_MAX));
      const details = { ...(fields?.request && { request: fields.request }), ...(isTraced && { isTraced }) };
      this.#choose(ranking, session, Number(isTraced), { kind: 'error', side, cause, text: masked, ...details }, culprits);
    } catch (error) {
      this.#queue.warn(error);
    }
  }

  offerDuration(session: SampledSession, request: string, durationMs: number): void {
    const ranking = rankingOf(this.#slowest, request, EXAMPLES_PER_SUBJECT.slow);
    if (ranking?.accepts(session.planned, durationMs)) this.#choose(ranking, session, durationMs, { kind: 'slow', request, durationMs });
  }

  offerScore(session: SampledSession, media: ScoredMedia, exactScore: number): void {
    const ranking = rankingOf(this.#worst, media, EXAMPLES_PER_SUBJECT.quality);
    const score = Math.round(exactScore * 100) / 100;
    if (ranking?.accepts(session.planned, -score)) this.#choose(ranking, session, -score, { kind: 'quality', media, score });
  }

  offerHealthy(session: SampledSession): void {
    // Few sessions are in the video sample, so one of them replaces the first healthy session.
    const addsPicture = !this.#hasHealthyPicture && session.mediaHistory?.hasPicture === true;
    if ((this.#hasHealthy && !addsPicture) || !session.isHealthy) return;
    this.#hasHealthyPicture ||= addsPicture;
    this.#hasHealthy = true;
    const reason: ExampleReason = { kind: 'healthy', ...(addsPicture && { hasSampledVideo: true }) };
    const serial = this.#queue.add({ context: this.context, session, reason, rank: 0 });
    // The latest response may not have been checked yet.
    setImmediate(() => {
      if (session.isHealthy) return;
      this.#hasHealthy = false;
      this.#queue.remove(serial);
    });
  }

  onEnd(session: SampledSession): void {
    this.offerHealthy(session);
    this.#offerSilence(session);
    for (const { places } of this.#worst.values())
      for (const { planned, serial } of places) if (planned === session.planned) this.#queue.onSessionEnd(serial, session);
  }

  #offerSilence(session: SampledSession): void {
    const score = session.mediaHistory?.scoreOfSilence;
    if (score === undefined) return;
    const ranking = rankingOf(this.#worst, 'silence', EXAMPLES_PER_SUBJECT.quality);
    if (ranking?.accepts(session.planned, 0)) this.#choose(ranking, session, 0, { kind: 'quality', media: 'audio', score, isSilent: true });
  }

  #choose(ranking: Ranking, session: SampledSession, weight: number, reason: ExampleReason, culprits?: Draft['culprits']): void {
    const rank = ranking.places.filter((place) => place.weight >= weight).length;
    const serial = this.#queue.add({ context: this.context, session, reason, rank, culprits });
    const lost = ranking.insert({ planned: session.planned, weight, serial });
    if (lost !== undefined) this.#queue.remove(lost.serial);
  }
}
