// Words the evidence of incidents, backends and servers. Names come from users, targets and hosts, so renderers must clean or
// escape the texts.

import { SCOUT_WINDOWS_TRACK } from '../../stats/metrics/host-metrics.ts';
import { sum } from '../../stats/numbers.ts';
import {
  formatClock,
  formatCount,
  formatElapsed,
  formatMs,
  formatPercent,
  formatRate,
  formatValue,
  plural,
  truncatedList,
} from '../../stats/units.ts';
import type { AffectedRequest } from '../measure/signals/request-signals.ts';
import type { CascadeStep } from '../schemas/impact-types.ts';
import type { Incident, Knee, LoadLevel, ServerChange } from '../schemas/incidents.ts';
import type { BackendSummary, Summary } from '../schemas/summary-types.ts';
import type { ServerState } from './server-states.ts';

type ServerMetric = Pick<CascadeStep, 'service' | 'figure'>;

const NAMES_SHOWN = 3;
/** Throughput that changed by less than this fraction, or a latency that rose by less, stayed where it was. */
const CHANGE_FRACTION_MIN = 0.15;

/** The name of a metric keeps its case. */
export const sentenceOf = (clauses: readonly string[]): string =>
  `${clauses.join('; ')}.`.replace(
    /^(a|above|at|backends?|each|from|over|processes|the|work) /,
    (word) => word[0]!.toUpperCase() + word.slice(1),
  );

const loadText = ({ load, unit }: LoadLevel): string =>
  unit === 'arrivals' ? `${formatRate(load)} arrivals/s` : plural(load, unit.slice(0, -1));

function listOf(names: readonly string[]): string {
  const distinct = [...new Set(names)];
  if (distinct.length > NAMES_SHOWN + 1) return truncatedList(distinct, NAMES_SHOWN);
  return distinct.length < 2 ? distinct.join() : `${distinct.slice(0, -1).join(', ')} and ${distinct.at(-1)}`;
}

const clockOf = (atMs: number): string => formatClock(Math.max(0, atMs) + 500);
const causeText = (cause: string): string => cause.replace(/(^|-)status-/, '$1status ');

/** The service of an exporter's metric is the name of the exporter, followed by that of the metric. */
export function metricText({ service, figure }: ServerMetric): string {
  if (!/^host_exporter_(value|count)/.test(figure)) return service === '' ? figure : `${figure} of ${service}`;
  return `${service.slice(service.indexOf(' ') + 1)}${figure.endsWith('/s') ? '/s' : ''}`;
}

const placeText = (hosts: readonly string[]): string => (hosts.join() === '' ? '' : ` on ${listOf(hosts)}`);

/** The figures of a text are those of the first host. */
function likewiseText([first, ...others]: readonly { readonly host: string }[]): string {
  const hosts = others.flatMap(({ host }) => (host === first?.host ? [] : host));
  return hosts.length === 0 ? '' : `, and likewise${placeText(hosts.sort())}`;
}

const OUTAGE_TEXTS: Readonly<Record<string, (service: string, place: string) => string>> = {
  process_stopped: (service, place) => `${service}${place} was suspended`,
  'process_restarts/s': (service, place) => `${service}${place} restarted`,
  'host_oom_kills/s': (_, place) => `the kernel${place} killed a process for lack of memory`,
  host_exporter_up: (service, place) => `the exporter ${service}${place} stopped responding`,
  [SCOUT_WINDOWS_TRACK]: (_, place) => `the scout${place} stopped reporting`,
};

/** `changes` are those of one metric on several hosts, the largest first. */
export function serverChangeText(changes: readonly ServerChange[]): string {
  const { host, service, figure, unit, before, worst, afterMs, exhaustion } = changes[0]!;
  if (exhaustion !== undefined) return `${exhaustion.text}${likewiseText(changes)}`;
  const place = placeText(changes.map(({ host }) => host).sort());
  if (afterMs < 0) return `${service}${place} had restarted ${formatElapsed(-afterMs)} earlier`;
  if (figure === 'process_count' && worst === 0) return `${service}${place} was not running`;
  const levels = `from ${formatValue(before, unit)} to ${formatValue(worst, unit)}`;
  const change = `${metricText(changes[0]!)}${placeText([host])} ${worst > before ? 'rose' : 'fell'} ${levels}${likewiseText(changes)}`;
  return OUTAGE_TEXTS[figure]?.(service, place) ?? change;
}

export const restartText = ({ host, service, afterMs }: ServerChange): string =>
  `${service}${placeText([host])} restarted at ${clockOf(afterMs)}`;

export const logLineText = ({ host, service }: ServerChange, { text, count }: { readonly text: string; readonly count: number }): string =>
  `the log ${service}${placeText([host])} had ${count === 1 ? 'the line' : `${formatCount(count)} lines like`} "${text}"`;

/** `states` are those of one metric on several hosts, the largest first. */
export function serverStateText(states: readonly ServerState[]): string {
  const { kind, host, unit, value, reference, forMs, exhaustion } = states[0]!;
  if (exhaustion !== undefined) return `${exhaustion.text} in the second half of the run${likewiseText(states)}`;
  const subject = `${metricText(states[0]!)}${placeText([host])}`;
  const [valueText, referenceText] = [value, reference].map((level) => formatValue(level, unit));
  if (kind === 'outlier') return `${subject} was ${valueText}, and at most ${referenceText} on its peers`;
  return `${subject} grew steadily from ${referenceText} to ${valueText} in ${formatElapsed(forMs)} of constant load${likewiseText(states)}`;
}

export function periodText({ atMs, untilMs, faults, spike, load, unit }: Incident): string {
  const times = `from ${clockOf(atMs)} ${untilMs === null ? 'until the end' : `to ${clockOf(untilMs)}`}`;
  const period =
    load === undefined || unit === undefined || spike !== undefined ? times : `${times} (starting at ${loadText({ load, unit })})`;
  if (faults.length > 0) return `${period}, with the fault${faults.length > 1 ? 's' : ''} ${listOf(faults)}`;
  return spike === undefined
    ? period
    : `${period}, in a spike from ${formatCount(spike.usualLoad)} to ${formatCount(spike.peakLoad)} users`;
}

/** Returns the causes that have at least a quarter of the most frequent one's count. */
function mainCausesOf(causes: readonly { readonly cause: string; readonly count: number }[]): string[] {
  const countMax = Math.max(...causes.map(({ count }) => count));
  return causes.filter(({ count }) => count >= countMax / 4).map(({ cause }) => causeText(cause));
}

const causesText = (causes: readonly string[]): string => (causes.length === 0 ? '' : ` with ${listOf(causes)}`);

function damageText({ errors, damages }: Incident): string {
  const damage = damages.find(({ kind }) => kind === 'sessions') ?? damages.find(({ kind }) => kind !== 'throughput')!;
  const { group, kind, figure, unit, before, worst } = damage;
  const levels = `from ${formatValue(before, unit)} to ${formatValue(worst, unit)}`;
  const causes = kind === 'latency' ? [] : mainCausesOf(errors.filter((error) => error.group === group));
  const [stream] = figure.split(' ');
  const loss =
    stream === 'response'
      ? `users of group ${group} had no successful response`
      : `the stream "${stream}" of group ${group} was undelivered`;
  if (kind === 'delivery') return `${loss} for up to ${formatPercent(worst)} of the time${causesText(causes)}`;
  return `${figure} of group ${group} ${worst > before ? 'rose' : 'fell'} ${levels}${causesText(causes)}`;
}

/** Describes the failures and the latency of `requests`. Without requests, it describes the first damage. */
function symptomText(incident: Incident, requests: readonly AffectedRequest[], showsGroups: boolean): string {
  const namesOf = (some: readonly AffectedRequest[]): string => {
    const groups = [...new Set(some.map(({ group }) => group))];
    const scope = showsGroups ? ` of group${groups.length > 1 ? 's' : ''} ${listOf(groups)}` : '';
    return `${listOf(some.map(({ name }) => `"${name}"`))}${scope}`;
  };
  const texts = [...Map.groupBy(requests, ({ failed }) => failed > 0)].map(([hasFailed, some]) => {
    const worst = some[0]!;
    if (hasFailed) {
      const [failed = 0, count = 0] = (['failed', 'count'] as const).map((field) => sum(some.map((request) => request[field])));
      const ownCauses = some.flatMap(({ causes }) => mainCausesOf(causes));
      // The errors of a call name no request.
      const causes = ownCauses.length > 0 ? ownCauses : mainCausesOf(incident.errors.filter(({ group }) => group === worst.group));
      return `${namesOf(some)} failed${causesText(causes)} (${formatCount(failed)} of ${formatCount(count)} in that period)`;
    }
    const { percentile, beforeMs, duringMs } = worst.slow!;
    const subject = some.length > 1 ? `p${percentile} of "${worst.name}"` : `p${percentile}`;
    return `${namesOf(some)} became slow (${subject} from ${formatMs(beforeMs)} to ${formatMs(duringMs)})`;
  });
  return requests.length === 0 ? damageText(incident) : texts.join(', and ');
}

function throughputText(
  { request, kneePerS, peakLoadPerS, beforeP50Ms, peakLoadP50Ms }: NonNullable<Knee['throughput']>,
  showsGroups: boolean,
): string {
  const whole = showsGroups ? "that group's throughput" : 'throughput';
  const subject = request === undefined ? whole : `the throughput of "${request}"`;
  const [atKnee, atPeak] = [kneePerS, peakLoadPerS].map((perS) => `${formatRate(perS)}/s`);
  const hasStayed = Math.abs(peakLoadPerS - kneePerS) < CHANGE_FRACTION_MIN * kneePerS;
  const course = hasStayed ? `stayed at ${atKnee}` : `${peakLoadPerS < kneePerS ? 'fell' : 'rose only'} from ${atKnee} to ${atPeak}`;
  const hasSlowed = beforeP50Ms !== null && peakLoadP50Ms !== null && peakLoadP50Ms > (1 + CHANGE_FRACTION_MIN) * beforeP50Ms;
  return `${subject} ${course}${hasSlowed ? ` and p50 rose from ${formatMs(beforeP50Ms)} to ${formatMs(peakLoadP50Ms)}` : ''}`;
}

/** Says when an incident happened and what the users saw. `requests` are those to name. */
export function incidentText(incident: Incident, requests: readonly AffectedRequest[], showsGroups: boolean): string {
  const { knee, pauses } = incident;
  const failing = requests.filter(({ failed }) => failed > 0);
  const failuresText = failing.length === 0 ? '' : `, and ${symptomText(incident, failing, showsGroups)}`;
  if (pauses !== undefined) {
    const rhythm = `for about ${formatMs(Number(pauses.forMs.toPrecision(2)))} every ${formatElapsed(pauses.everyMs)}`;
    return `${periodText(incident)}, responses paused ${rhythm} (${formatCount(pauses.count)} times)${failuresText}`;
  }
  if (knee === undefined) return `${periodText(incident)}, ${symptomText(incident, requests, showsGroups)}`;
  const load = `${loadText(knee)}${showsGroups ? ` of group ${knee.group}` : ''}`;
  const symptom = knee.throughput
    ? throughputText(knee.throughput, showsGroups) + failuresText
    : symptomText(incident, requests, showsGroups);
  return `${knee.isUpperBound ? `at ${load}, the target was already at its limit:` : `above about ${load},`} ${symptom}`;
}

/** Describes the ramps that ended without a knee, as far as their outcome is known. */
export function rampTexts({ ramps = [], load: { groups } }: Pick<Summary, 'ramps' | 'load'>): string[] {
  const subjects = {
    healthy: 'The target kept up with the load, which rose to',
    generator: 'The load generator was overloaded or at a limit of its own, so no knee can be given for the ramp to',
  };
  return Object.entries(subjects).flatMap(([outcome, subject]) => {
    const peaks = ramps
      .filter((ramp) => ramp.outcome === outcome)
      .map(({ group, peakLoad: load, unit }) => `${loadText({ load, unit })}${groups.length > 1 ? ` of group ${group}` : ''}`);
    return peaks.length === 0 ? [] : `${subject} ${listOf(peaks)}.`;
  });
}

export function recoveryText({ recoveryMs, faults, spike }: Incident): string[] {
  if (recoveryMs === null || (faults.length === 0 && spike === undefined)) return [];
  const cause = faults.length > 0 ? 'fault' : 'spike';
  return [recoveryMs === 0 ? `it was over by the end of the ${cause}` : `recovery took ${formatElapsed(recoveryMs)} after the ${cause}`];
}

/** `all` are the backends of the same group. */
export function backendText(named: readonly BackendSummary[], all: readonly BackendSummary[], showsGroups: boolean): string {
  const { group, slow, hasMostFailures } = named[0]!;
  const subject = `backend${named.length > 1 ? 's' : ''} ${listOf(named.map(({ backend }) => backend))}`;
  const failuresOf = (rows: readonly BackendSummary[]): number => rows.reduce((sum, { failures }) => sum + failures, 0);
  if (hasMostFailures || slow === undefined) {
    const [failures, total] = [failuresOf(named), failuresOf(all)];
    const scope = showsGroups ? ` of group ${group}` : '';
    const share = failures === total ? 'all' : `${formatCount(failures)} of the`;
    // An incident in the same sentence counts only its own period and requests.
    return `over the whole run and all requests${scope}, ${subject} had ${share} ${formatCount(total)} failures`;
  }
  const figures = `p${slow.percentile} of "${slow.request}" was ${formatMs(slow.ms)} there and ${formatMs(slow.peersMs)} elsewhere`;
  return `${subject} ${named.length > 1 ? 'were' : 'was'} slow (${figures})`;
}
