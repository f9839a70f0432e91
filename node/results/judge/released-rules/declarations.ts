// Applies what a scenario declares to the facts of its verdict. Each loss that a built-in rule finds is either allowed
// (allowances.ts) and removed from the facts, or gets the line that would allow it (suggestions.ts).

import { CONTENT_FAILED } from '../../../stats/metrics/journey-metrics.ts';
import { sum } from '../../../stats/numbers.ts';
import { matchesTags } from '../../../stats/series.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { requestRules } from '../../measure/request-tally.ts';
import type { GroupFacts, SummaryFacts } from '../../measure/summary-facts.ts';
import { REVISION, revisionOf } from '../../schemas/revision.ts';
import type { RequestSummary, StreamDelivery } from '../../schemas/summary-types.ts';
import { lossLimitsOf } from '../account/allowances.ts';
import { SESSION_STREAMS } from '../account/group-account.ts';
import { sessionStreamsOf } from '../account/measures.ts';
import { requestTagsOf } from '../account/outcomes.ts';
import { isStreamLost } from '../delivery.ts';
import type { RunVerdictFacts, TargetFindings } from '../facts.ts';
import { Allowances } from './allowances.ts';
import type { LostSeries, ReleasedFacts, ReleasedGroupFacts } from './facts.ts';
import { brokenRequestsOf, type FailureSeries, interruptedStreamOf, TOTAL_LOSS } from './failures.ts';
import {
  failingRequestsText,
  isConversationInterrupted,
  isRejected,
  isRequestLost,
  isStalled,
  lastOutage,
  lostTransportTexts,
  releasedFindings,
  wrongResponseTexts,
} from './reasons.ts';
import { Suggestions } from './suggestions.ts';

/** One group with everything that the built-in rules look at. */
class GroupLosses {
  readonly name: string;
  readonly #group: ReleasedGroupFacts;
  readonly #declared: GroupFacts;
  readonly #streams: readonly StreamDelivery[];
  readonly #allowances: Allowances;
  /** The scenario causes failures on purpose, so their rate alone says nothing about the target. */
  readonly #isDisturbed: boolean;

  constructor(group: ReleasedGroupFacts, { delivery = [] }: ReleasedFacts, run: SummaryFacts, allowances: Allowances) {
    this.name = group.group;
    this.#group = group;
    this.#declared = run.groups.find((each) => each.group === group.group)!;
    this.#streams = delivery.filter((row) => row.group === group.group);
    this.#allowances = allowances;
    this.#isDisturbed = run.injections !== undefined || this.#declared.isImpaired === true;
  }

  /** Returns the facts without the sessions and the outage that the scenario allows. */
  remainingFacts(): ReleasedGroupFacts {
    const group = this.#group;
    const endedOutages = group.outages.filter(({ toMs }) => toMs !== null);
    return {
      ...group,
      ...(!this.#isRejected() && { sessionsFailed: 0 }),
      ...(!this.#isStalled() && { unanswered: 0, outages: endedOutages }),
      failingRequests: this.#failingRequests().map(failingRequestsText),
    };
  }

  /** Describes the failure rates that are within the built-in limit only because 4xx statuses do not count. */
  clientErrorRemarks(): string[] {
    if (this.#failingRequests().length > 0 || isRejected(this.#group)) return [];
    return this.#failingRequests('counted').map(
      (series) => `${failingRequestsText(series)}, so add one unless the 4xx statuses are intended`,
    );
  }

  lostStreams(): StreamDelivery[] {
    return this.#streams.filter((row) => isStreamLost(row) && !this.#allowances.allowsLostStreams(row));
  }

  interruptedStreams(): StreamDelivery[] {
    if (this.#isDisturbed) return [];
    return this.#streams.filter((row) => isConversationInterrupted(row) && !isStreamLost(row) && !this.#mayEnd(row));
  }

  /** Returns the series of a request that always failed, or none if that is allowed. */
  lostRequest({ group, type, name }: RequestSummary): FailureSeries[] {
    if (group !== null && group !== this.name) return [];
    return this.#unallowed(({ request }) => request?.type === type && request.name === name);
  }

  lostSeries(metric: string, { group, tags }: LostSeries): FailureSeries[] {
    return group === this.name ? this.#unallowed((series) => series.metric === metric && matchesTags(series.tags, tags)) : [];
  }

  /** Returns the metrics in which a request that stopped working has failures that are not allowed. */
  brokenMetrics({ group, tags }: LostSeries): string[] {
    // A fault or the scenario's impairment may last to the end, and an outage of all requests has its own rule.
    if (group !== this.name || this.#isDisturbed || isStalled(this.#group)) return [];
    if (this.#streams.some((row) => row.stream === 'response' && this.#mayEnd(row))) return [];
    const ofRequest = this.#allowances.failuresOf(group).filter((series) => matchesTags(series.tags, tags));
    return [...Map.groupBy(ofRequest, ({ metric }) => metric)].flatMap(([metric, series]) =>
      this.#allowances.allowsFailureStreak(group, series) ? [] : metric,
    );
  }

  /** Suggests the most specific declarations first, because each can make later ones unnecessary. */
  suggest(facts: ReleasedFacts, suggestions: Suggestions): void {
    if (suggestions.allowIntendedSilence(this.lostStreams())) return;
    for (const row of facts.requests?.rows.filter(isRequestLost) ?? []) {
      const series = this.lostRequest(row);
      suggestions.allowFailures(series, requestTagsOf(series[0]?.tags ?? {}, series[0]?.request?.by));
    }
    for (const lost of facts.wrongResponses ?? []) suggestions.allowFailures(this.lostSeries(CONTENT_FAILED, lost), lost.tags);
    for (const lost of facts.lostTransports ?? []) suggestions.allowFailures(this.lostSeries(JOIN_FAILED, lost), lost.tags);
    for (const lost of facts.brokenRequests ?? [])
      for (const metric of this.brokenMetrics(lost)) suggestions.allowAllFailures(metric, lost.tags);
    for (const series of this.#failingRequests()) suggestions.allowFailures(series, {});
    // A k6 script can have thresholds only on k6's own metrics.
    if (this.#declared.type === 'k6' && (this.#isRejected() || this.#isStalled() || this.lostStreams().length > 0))
      suggestions.allowAllFailures('http_req_failed', {});
    if (this.#isRejected()) suggestions.allowFailedSessions(this.#group.sessionsFailed, this.#group.sessionsStarted);
    if (this.#isStalled()) for (const row of sessionStreamsOf(this.#streams)) suggestions.allowSilence(row);
    for (const row of [...this.lostStreams(), ...this.interruptedStreams()]) suggestions.allowSilence(row);
  }

  #unallowed(isSelected: (series: FailureSeries) => boolean): FailureSeries[] {
    const series = this.#allowances.failuresOf(this.name).filter(isSelected);
    return this.#allowances.allowsFailures(this.name, series) ? [] : series;
  }

  #isRejected(): boolean {
    const { sessionsFailed: failed, sessionsStarted: total } = this.#group;
    if (!isRejected(this.#group) || this.#allowances.allowsFailedSessions(this.name, { failed, total })) return false;
    return !sessionStreamsOf(this.#streams).some((row) => row.never + row.stopped >= failed && this.#allowances.allowsLostStreams(row));
  }

  #mayEnd(row: StreamDelivery): boolean {
    return row.stream in (this.#declared.streams ?? {}) || this.#allowances.allowsUndelivered(row);
  }

  #isStalled(): boolean {
    if (!isStalled(this.#group)) return false;
    const { streams = {} } = this.#declared;
    const rows = sessionStreamsOf(this.#streams);
    // An optional stream that never began has no row.
    if (rows.length === 0 ? Object.keys(streams).length > 0 : rows.every((row) => this.#mayEnd(row))) return false;
    const { unanswered, sessionsStarted } = this.#group;
    const lost = lastOutage(this.#group) === undefined ? { failed: unanswered, total: sessionsStarted } : TOTAL_LOSS;
    return !this.#allowances.allowsAsFailureRate(this.name, SESSION_STREAMS, lost);
  }

  /** The failures during outages are left to the rules for outages. */
  #failingRequests(clientErrors?: 'counted'): FailureSeries[][] {
    if (this.#isDisturbed) return [];
    const { streams = {} } = this.#declared;
    const failing = this.#allowances.failingRequestsOf(this.name, sum(this.#group.outages.map(({ failures }) => failures)), clientErrors);
    return failing.filter(([series]) => streams[interruptedStreamOf(series!.metric) ?? ''] !== 'optional');
  }
}

const JOIN_FAILED = 'webrtc_join_failed';

function declaredFindings(facts: ReleasedFacts, aggregate: Aggregate, run: SummaryFacts): TargetFindings {
  const limits = lossLimitsOf(
    run.thresholds,
    facts.thresholds,
    run.types.flatMap(({ metrics }) => metrics),
  );
  const allowances = new Allowances(aggregate, requestRules(run.types), limits);
  const groups = facts.groups.map((group) => new GroupLosses(group, facts, run, allowances));
  const inAnyGroup = (seriesOf: (group: GroupLosses) => readonly FailureSeries[]): boolean =>
    groups.some((group) => seriesOf(group).length > 0);
  const { requests = null, wrongResponses = [], lostTransports = [], delivery = [] } = facts;
  const lostStreams = groups.flatMap((group) => group.lostStreams());
  const remaining: ReleasedFacts = {
    ...facts,
    groups: groups.map((group) => group.remainingFacts()),
    requests: requests && {
      ...requests,
      rows: requests.rows.filter((row) => isRequestLost(row) && inAnyGroup((group) => group.lostRequest(row))),
    },
    wrongResponses: wrongResponses.filter((lost) => inAnyGroup((group) => group.lostSeries(CONTENT_FAILED, lost))),
    lostTransports: lostTransports.filter((lost) => inAnyGroup((group) => group.lostSeries(JOIN_FAILED, lost))),
    brokenRequests: brokenRequestsOf(aggregate).filter((lost) => groups.some((group) => group.brokenMetrics(lost).length > 0)),
    interruptedStreams: groups.flatMap((group) => group.interruptedStreams()),
    allowedStreams: delivery.filter((row) => isStreamLost(row) && !lostStreams.includes(row)),
  };
  const remarks = groups.flatMap((group) => group.clientErrorRemarks());
  // This adds the suggested thresholds to the allowances, so it must come last.
  const declarations = groups.flatMap((group, index) => {
    const suggestions = new Suggestions(run.groups[index]!, aggregate, allowances);
    group.suggest(remaining, suggestions);
    return suggestions.lines(run.isScript === true);
  });
  return releasedFindings({ ...remaining, declarations }, remarks);
}

export function judgeStoredTarget(
  aggregate: Aggregate,
  run: SummaryFacts,
  found: RunVerdictFacts,
  { delivery, requests }: Required<Pick<ReleasedFacts, 'delivery' | 'requests'>>,
): TargetFindings {
  const facts: ReleasedFacts = {
    ...found,
    ...(delivery.length > 0 && { delivery, requests, wrongResponses: wrongResponseTexts(aggregate) }),
    lostTransports: lostTransportTexts(aggregate),
  };
  const hasDeclarations = run.isPartial !== true && revisionOf(run) >= REVISION.declarations;
  return hasDeclarations ? declaredFindings(facts, aggregate, run) : releasedFindings(facts);
}
