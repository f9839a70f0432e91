// Words the evidence of incidents, backends and servers. Names come from users, targets and hosts, so renderers must clean or
// escape the texts.

import { SCOUT_WINDOWS_TRACK } from '../../stats/metrics/host-metrics.ts';
import { sum } from '../../stats/numbers.ts';
import { formatClock, formatCount, formatElapsed, formatMs, formatPercent, formatValue, truncatedList } from '../../stats/units.ts';
import type { AffectedRequest } from '../measure/signals/request-signals.ts';
import type { CascadeStep } from '../schemas/impact-types.ts';
import type { Incident } from '../schemas/incidents.ts';
import type { BackendSummary } from '../schemas/summary-types.ts';
import type { ServerState } from './server-states.ts';

type ServerMetric = Pick<CascadeStep, 'service' | 'figure'>;

const NAMES_SHOWN = 3;

function listOf(names: readonly string[]): string {
  const distinct = [...new Set(names)];
  if (distinct.length > NAMES_SHOWN + 1) return truncatedList(distinct, NAMES_SHOWN, (rest) => ` and ${formatCount(rest)} more`);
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
export function serverChangeText(changes: readonly CascadeStep[]): string {
  const { host, service, figure, unit, before, worst } = changes[0]!;
  const place = placeText(changes.map(({ host }) => host).sort());
  if (figure === 'process_count' && worst === 0) return `${service}${place} was not running`;
  const levels = `from ${formatValue(before, unit)} to ${formatValue(worst, unit)}`;
  const change = `${metricText(changes[0]!)}${placeText([host])} ${worst > before ? 'rose' : 'fell'} ${levels}${likewiseText(changes)}`;
  return OUTAGE_TEXTS[figure]?.(service, place) ?? change;
}

/** `states` are those of one metric on several hosts, the largest first. */
export function serverStateText(states: readonly ServerState[]): string {
  const { kind, host, unit, value, reference, forMs } = states[0]!;
  const subject = `${metricText(states[0]!)}${placeText([host])}`;
  const [valueText, referenceText] = [value, reference].map((level) => formatValue(level, unit));
  if (kind === 'saturation') return `${subject} was at ${valueText} in the second half of the run${likewiseText(states)}`;
  if (kind === 'outlier') return `${subject} was ${valueText}, and at most ${referenceText} on its peers`;
  return `${subject} grew steadily from ${referenceText} to ${valueText} in ${formatElapsed(forMs)} of constant load${likewiseText(states)}`;
}

export function periodText({ atMs, untilMs, faults, spike }: Incident): string {
  const period = `from ${clockOf(atMs)} ${untilMs === null ? 'until the end' : `to ${clockOf(untilMs)}`}`;
  if (faults.length > 0) return `${period}, with the fault${faults.length > 1 ? 's' : ''} ${listOf(faults)}`;
  return spike === undefined
    ? period
    : `${period}, in a spike from ${formatCount(spike.usualLoad)} to ${formatCount(spike.peakLoad)} users`;
}

/** Names the causes that have at least a quarter of the most frequent one's count. */
function causesText(causes: readonly { readonly cause: string; readonly count: number }[]): string {
  const countMax = Math.max(...causes.map(({ count }) => count));
  const frequent = causes.filter(({ count }) => count >= countMax / 4).map(({ cause }) => causeText(cause));
  return frequent.length === 0 ? '' : ` with ${listOf(frequent)}`;
}

function damageText({ errors, damages }: Incident): string {
  const damage = damages.find(({ kind }) => kind === 'sessions') ?? damages.find(({ kind }) => kind !== 'throughput')!;
  const { group, kind, figure, unit, before, worst } = damage;
  const levels = `from ${formatValue(before, unit)} to ${formatValue(worst, unit)}`;
  const causes = kind === 'latency' ? [] : errors.filter((error) => error.group === group);
  if (kind === 'delivery')
    return `the stream "${figure.split(' ')[0]}" of group ${group} was undelivered for up to ${formatPercent(worst)} of the time${causesText(causes)}`;
  return `${figure} of group ${group} ${worst > before ? 'rose' : 'fell'} ${levels}${causesText(causes)}`;
}

/** Describes the failures and the latency of `requests`. Without requests, it describes the first damage. */
export function symptomText(incident: Incident, requests: readonly AffectedRequest[], showsGroups: boolean): string {
  const namesOf = (some: readonly AffectedRequest[]): string => {
    const groups = [...new Set(some.map(({ group }) => group))];
    const scope = showsGroups ? ` of group${groups.length > 1 ? 's' : ''} ${listOf(groups)}` : '';
    return `${listOf(some.map(({ name }) => `"${name}"`))}${scope}`;
  };
  const texts = [...Map.groupBy(requests, ({ failed }) => failed > 0)].map(([hasFailed, some]) => {
    const worst = some[0]!;
    if (hasFailed) {
      const [failed = 0, count = 0] = (['failed', 'count'] as const).map((field) => sum(some.map((request) => request[field])));
      return `${namesOf(some)} failed${causesText(some.flatMap(({ causes }) => causes))} (${formatCount(failed)} of ${formatCount(count)} in that period)`;
    }
    const { percentile, beforeMs, duringMs } = worst.slow!;
    const subject = some.length > 1 ? `p${percentile} of "${worst.name}"` : `p${percentile}`;
    return `${namesOf(some)} became slow (${subject} from ${formatMs(beforeMs)} to ${formatMs(duringMs)})`;
  });
  return requests.length === 0 ? damageText(incident) : texts.join(', and ');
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
