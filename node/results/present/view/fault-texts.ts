// Describes fault injections for all outputs: the details below each fault, and the faults that are still active.
// Names come from users and hosts, so renderers must clean or escape them.

import { mayBeBroken } from '../../../core/fault-injection.ts';
import { formatClock, formatCount, formatElapsed, formatMs, formatValue, plural } from '../../../stats/units.ts';
import { formatNameList, formatSeconds, injectionName } from '../../measure/impact/fault-names.ts';
import { hitsText, TARGET_FIGURE } from '../../measure/impact/hits.ts';
import type { AffectedSet, Deviation, EndpointDeviation, Impact, InjectionSummary } from '../../schemas/impact-types.ts';

const DAMAGES_SHOWN = 3;
const STEPS_SHOWN = 8;
const KINDS = ['delivery', 'sessions', 'errors', 'latency', 'throughput', 'media'] as const;

export const partOfTotal = (part: number, total: number): string => (total === 0 ? '' : `${formatCount(part)} of ${formatCount(total)}`);

type Detail = readonly [label: string, texts: readonly string[]];

const truncateDetails = (texts: readonly string[], count: number): readonly string[] =>
  texts.length <= count + 1 ? texts : [...texts.slice(0, count), `… ${texts.length - count} more in summary.json`];

export const deviationText = ({ figure, request, unit, before, worst, forMs }: Deviation & Pick<EndpointDeviation, 'request'>): string =>
  figure === TARGET_FIGURE
    ? 'the target of the fault'
    : `${figure}${request === undefined ? '' : ` of "${request}"`} ${formatValue(before, unit)} → ${formatValue(worst, unit)}, for ${formatSeconds(forMs)}`;

function scopeText({ groups, regions, meetings }: Impact, side: keyof AffectedSet): string[] {
  const parts = [
    ...(groups[side].length === 0 ? [] : [formatNameList(groups[side])]),
    ...(regions[side].length === 0 || regions.felt.length + regions.spared.length < 2 ? [] : [`region ${formatNameList(regions[side])}`]),
  ];
  const count = side === 'felt' ? meetings.feltCount : meetings.sparedCount;
  const total = meetings.feltCount + meetings.sparedCount;
  // Only failures are recorded by meeting. Without any failure, no meeting can be called unaffected.
  if (meetings.feltCount > 0 && count > 0)
    parts.push(`${formatCount(count)} of ${plural(total, 'meeting')}${count < total ? ` (${formatNameList(meetings[side], count)})` : ''}`);
  return parts.length === 0 ? [] : [parts.join(' · ')];
}

function reconnectText({ sessions: { dropped, reconnected, reconnectMs } }: Impact): string[] {
  if (reconnectMs === null) return dropped === 0 ? [] : [`none of ${formatCount(dropped)}`];
  const { p50, p95, max } = reconnectMs;
  return [`${partOfTotal(reconnected, dropped)}, after p50 ${formatMs(p50)}, p95 ${formatMs(p95)}, max ${formatMs(max)}`];
}

function impactDetails(impact: Impact): Detail[] {
  const { damages, cascade, overlaps, outcome } = impact;
  const steps = cascade.map((step) => `+${formatElapsed(step.afterMs)} ${`${step.host} ${step.service}`.trim()}: ${deviationText(step)}`);
  const damagesOf = (kind: string): string[] =>
    damages.filter((damage) => damage.kind === kind).map((damage) => `${damage.group}: ${deviationText(damage)}`);
  return [
    ['unknown', outcome === 'unknown' ? ['there was too little load before, during or after the fault to measure its full impact'] : []],
    ['affected', scopeText(impact, 'felt')],
    ['unaffected', scopeText(impact, 'spared')],
    ...KINDS.map((kind): Detail => [kind, truncateDetails(damagesOf(kind), DAMAGES_SHOWN)]),
    ['reconnected', reconnectText(impact)],
    ['cascade', truncateDetails(steps, STEPS_SHOWN)],
    ['overlaps', overlaps.length === 0 ? [] : [`${formatNameList(overlaps)}: effects during the overlap count for each fault`]],
  ];
}

/** Describes the fault and the hosts on which it was injected. */
export function injectionText({ text, hosts, isByHand }: InjectionSummary): string {
  const names = hosts.filter(({ state }) => state !== 'refused').map(({ name }) => name);
  return `${text}${names.length === 0 ? '' : `, on ${formatNameList(names)}`}${isByHand ? ', started manually' : ''}`;
}

export function injectionDetails({ type, skipped, miss, hosts, impact, settled }: InjectionSummary): Detail[] {
  const hostHits = hosts.flatMap(({ name, hits, touched }) =>
    hits === undefined
      ? []
      : `${name}: ${hitsText(hits)}${(hits.unit === 'processes' || hits.unit === 'pods') && touched.length > 0 ? `, ${formatNameList(touched)}` : ''}`,
  );
  const hostNotes = hosts
    .filter(({ why }) => why !== '' && miss?.cause !== 'removed')
    .map(({ name, state, why }) => `${name} ${state}: ${why}`);
  const steady =
    settled === null
      ? []
      : [settled.isSteady ? `restored at ${formatClock(Math.round(settled.atMs / 1000) * 1000)}` : `not restored: ${settled.why}`];
  return [
    ['skipped', skipped === null ? [] : [skipped.why]],
    ['not applied', miss === undefined ? [] : [miss.why]],
    ['hit', hostHits.length === 0 ? [] : [formatNameList(hostHits)]],
    ['killed', hosts.flatMap(({ name, killed }) => (killed === undefined ? [] : `${name}: ${killed}`))],
    ['hosts', truncateDetails(hostNotes, DAMAGES_SHOWN)],
    ...(impact === null ? [] : impactDetails(impact)),
    ['load', type === 'lose-node' && impact !== null ? ['the endpoints of the lost node are not counted as dropped'] : []],
    ['steady', steady],
  ];
}

type FaultHosts = Pick<InjectionSummary, 'name' | 'round'> & {
  readonly hosts: readonly Pick<InjectionSummary['hosts'][number], 'name' | 'state' | 'why' | 'commands'>[];
};

/** Returns the faults that are or may be still active, with the commands that heal them. */
export const unhealedFaults = ({
  faults,
}: {
  readonly faults?: { readonly plays: readonly FaultHosts[] } | undefined;
}): { readonly text: string; readonly commands: readonly string[] }[] =>
  (faults?.plays ?? []).flatMap((injection) =>
    injection.hosts.filter(mayBeBroken).map(({ name, state, why, commands }) => ({
      text:
        state === 'stuck'
          ? `STILL BROKEN: ${injectionName(injection)} on ${name}: ${why}. On that host, as root:`
          : `MAY STILL BE BROKEN: ${injectionName(injection)} on ${name}: its scout did not confirm healing. On that host, as the scout's user:`,
      commands: commands.length === 0 ? ['quilt-swarm heal'] : commands,
    })),
  );
