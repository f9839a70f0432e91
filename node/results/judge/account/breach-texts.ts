// Describes the breach of a default threshold in one clause of the verdict.

import type { Tags } from '../../../stats/stats-types.ts';
import { formatCount, formatElapsed, formatPercent, plural } from '../../../stats/units.ts';
import type { Outage } from '../../measure/outages.ts';
import { deliveredTimeText, streamText } from '../delivery.ts';
import type { GroupVerdictFacts, TargetCode } from '../facts.ts';
import { rejectedText, stalledText } from '../target-reasons.ts';
import type { GroupAccount, Loss } from './group-account.ts';
import type { Measure } from './measures.ts';
import { fractionOf, RESPONSE_STREAM } from './outcomes.ts';

export interface BreachContext {
  readonly account: GroupAccount;
  readonly facts: GroupVerdictFacts;
  /** Returns an outage that began at this swarm time and lasted until the end. */
  readonly outageFrom: (swarmMs: number, failures: number) => Outage;
}

function failureRateText(group: string | undefined, metric: string | undefined, { lost, total }: Loss): string {
  const counts = `${formatCount(Math.round(lost))} of ${plural(Math.round(total), 'request')}`;
  return `group ${group}: ${counts} failed (${formatPercent(fractionOf(lost, total))}), and no threshold limits ${metric}`;
}

export const failedRequestsText = (measure: Measure): string =>
  failureRateText(measure.subject.group, measure.series?.[0]?.metric.name, measure);

const requestStoppedText = ({ group, name }: Tags, failures: number): string =>
  `group ${group}: "${name}" stopped working, and its last ${plural(Math.round(failures), 'request')} failed`;

export function lostRequestText({ subject, series = [] }: Measure, account: GroupAccount): string {
  const { metric } = series[0]!;
  const all = `group ${subject.group}: all ${formatCount(account.tally(series).failed)}`;
  if (metric.records === 'content') return `${all} responses to "${subject.name}" failed a check or a capture`;
  // The row of a call is named after its first message, but also counts the calls that failed after they were answered.
  const wereAnswered = metric.rule?.rows.where !== undefined && account.series.some((each) => each.metric === metric.latency);
  return `${all} ${wereAnswered ? 'calls' : `requests of "${subject.name}"`} failed`;
}

function downtimeText({ subject, lost, total }: Measure, { facts }: BreachContext): string {
  const [first] = facts.outages;
  const since = first === undefined ? '' : `, first at ${formatElapsed(first.fromMs)}`;
  const what = subject.stream === RESPONSE_STREAM ? 'the service' : `the stream "${subject.stream}"`;
  return `group ${subject.group}: ${what} was down for ${formatPercent(fractionOf(lost, total))} of its time${since}`;
}

const TEXTS: Readonly<Record<TargetCode, (measure: Measure, context: BreachContext) => string>> = {
  'not-in': (_, { facts }) => rejectedText(facts),
  'stopped-answering': ({ final }, { facts, outageFrom }) =>
    stalledText(facts, final && outageFrom(final.fromSwarmMs, Math.round(final.count))),
  'request-lost': (measure, { account }) => lostRequestText(measure, account),
  'transport-lost': ({ subject, series = [] }, { account }) =>
    `all ${formatCount(account.tally(series).failed)} attempts to join over ${subject.name} in group ${subject.group} failed`,
  'stream-lost': ({ name, stream, subject }) => {
    if (stream === undefined) return `group ${subject.group}: nobody was heard, in this group or any other`;
    return name === 'downtime' ? deliveredTimeText(stream) : streamText(stream);
  },
  'request-stopped': ({ subject, final }) => requestStoppedText(subject, final!.count),
  'requests-failed': failedRequestsText,
  downtime: downtimeText,
};

export const breachText = (measure: Measure, context: BreachContext): string => TEXTS[measure.code](measure, context);
