// Formats the demand of a plan, its assumptions, and how it fits on instances, for `plan` and `launch`.

import { GIB_BYTES } from '../../../bootstrap/instance-size.ts';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import type { AssumptionName } from '../../plan/assumptions.ts';
import { sum } from '../../stats/numbers.ts';
import { formatBytes, plural } from '../../stats/units.ts';
import { section } from '../section.ts';
import type { GroupDemand, Resource } from './demand.ts';
import { type InstanceFit, ratioOf, type Utilization } from './utilization.ts';

const formatBps = (bps: number): string => formatBytes(bps).replace('B', 'bit/s');

/** Returns an amount as the flags take it, such as 1.5Mbit or 10kB. They have no larger prefix for rates. */
function asArgument(amount: number, unit: 'bit' | 'B'): string {
  const power = [1e3, 1e6, 1e9].filter((step) => amount >= step).length;
  return `${Number((amount / 1000 ** power).toPrecision(3))}${['', 'k', 'M', 'G'][power]}${unit}`;
}

const RESOURCE_TEXTS: Readonly<Record<Resource, { readonly name: string; readonly format: (amount: number) => string }>> = {
  cores: { name: 'CPU', format: (cores) => `${cores.toFixed(2)} cores` },
  memoryBytes: { name: 'memory', format: formatBytes },
  sentBps: { name: 'outbound bandwidth', format: formatBps },
  receivedBps: { name: 'inbound bandwidth', format: formatBps },
};

const ASSUMPTION_UNITS: Readonly<Record<AssumptionName, 'bit' | 'B' | null>> = {
  bitrate: 'bit',
  sent: 'bit',
  received: 'bit',
  response: 'B',
  message: 'B',
  memory: 'B',
  receivers: null,
};

function assumptionsText({ group, assumptions, defaults }: GroupDemand): string {
  const texts = (Object.entries(assumptions) as [AssumptionName, number][]).map(([name, amount]) => {
    const unit = ASSUMPTION_UNITS[name];
    return `${name}=${unit === null ? Math.round(amount) : asArgument(amount, unit)}${defaults.includes(name) ? '' : ' (stated)'}`;
  });
  return `${group}: ${texts.join(', ')}`;
}

function unusedTexts(groups: readonly GroupDemand[]): string[] {
  return [...new Set(groups.flatMap(({ unused }) => unused))].map((name) => {
    const isUsed = groups.some(({ assumptions, defaults }) => assumptions[name] !== undefined && !defaults.includes(name));
    const ignoring = groups.filter(({ unused }) => unused.includes(name)).map(({ group }) => group);
    return isUsed ? `the stated value of ${name} has no effect on ${ignoring.join(', ')}` : `no group uses the stated value of ${name}`;
  });
}

export function demandLines(groups: readonly GroupDemand[]): string[] {
  const totalOf = (resource: Resource): string => RESOURCE_TEXTS[resource].format(sum(groups.map((group) => group[resource])));
  const bandwidth = `${totalOf('sentBps')} outbound, ${totalOf('receivedBps')} inbound`;
  return [
    ...section('demand', [`at the peak: ${totalOf('cores')}, ${totalOf('memoryBytes')} of memory, ${bandwidth}`]),
    ...section('assumes', [
      ...groups.map(assumptionsText),
      ...unusedTexts(groups),
      'these are per endpoint; set them with --assume [GROUP.]NAME=VALUE',
    ]),
  ].map(sanitizeLine);
}

function sizeText({ instance, cores, memoryBytes, sentBps, receivedBps, assumed }: InstanceFit['sizes'][number]): string {
  const memoryGiB = Number((memoryBytes / GIB_BYTES).toFixed(1));
  const values = { cores, memory: `${memoryGiB}GiB`, bandwidth: asArgument(sentBps, 'bit') };
  const settings = assumed.map((name) => `,${name}=${values[name]}`).join('');
  const size = `${instance}: ${plural(cores, 'core')}, ${memoryGiB} GiB, ${formatBps(sentBps)} outbound, ${formatBps(receivedBps)} inbound`;
  return assumed.length === 0 ? size : `${size}; assumes ${settings} (append other values to --on)`;
}

function utilizationText(utilization: Utilization): string {
  const { resource, instance, needed, sustained } = utilization;
  const { name, format } = RESOURCE_TEXTS[resource];
  return `${name}: one ${instance} needs ${format(needed)} and sustains ${format(sustained)} (${Math.round(100 * ratioOf(utilization))} %)`;
}

export const fitLines = ({ sizes, utilizations }: InstanceFit): string[] => [
  ...section('sustains', [...new Set(sizes.map(sizeText))]),
  ...section('decided by', utilizations.slice(0, 1).map(utilizationText)),
];

/** Returns null if every instance sustains its share. A guessed number of cores is no reason for a warning, because the swarm checks it. */
export function shortageWarning({ sizes, utilizations }: InstanceFit, advice: string): string | null {
  const guessed = sizes.filter(({ assumed }) => assumed.includes('cores')).map(({ instance }) => instance);
  const shortages = utilizations
    .filter((each) => ratioOf(each) > 1 && !(each.resource === 'cores' && guessed.includes(each.instance)))
    .map(utilizationText);
  if (shortages.length === 0) return null;
  return `warning: the instances are too small in ${shortages.join(', and in ')}. If this estimate is right, the test is not valid; ${advice}`;
}
