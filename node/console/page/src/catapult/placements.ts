// Converts between the fields of the instances form and the arguments of `--on` and `--mix`. The server validates the
// arguments.

import type { InstancesRequest } from '../../../protocol.ts';

export interface PlacementRow {
  readonly cloud: string;
  /** May include zones, as in us-east-1/us-east-1a. */
  readonly region: string;
  /** One type, or several in order of preference, as in c7i.large,c6i.large. */
  readonly machineType: string;
  readonly count: string;
  readonly market: '' | 'spot' | 'spot+';
  /** The settings of a repeated launch, as in ,address=none. The form keeps them unchanged. */
  readonly settings?: string;
  /** Listed ssh hosts, as in lab1,load@lab2:2222. They replace the region, the type and the count. */
  readonly hosts?: string | undefined;
}

/** Where a run executes: locally, on specific instances, or on the cheapest mix. */
export type RunLocation = 'here' | 'on' | 'mix';

export interface InstancesFormValues {
  readonly where: RunLocation;
  readonly on: readonly PlacementRow[];
  /** The regions of a mix. Only `cloud` and `region` are used. */
  readonly mix: readonly PlacementRow[];
  readonly spotSharePercent: string;
  readonly host: string;
  readonly maxCostUsd: string;
}

export const newPlacement = (cloud: string): PlacementRow => ({ cloud, region: '', machineType: '', count: '1', market: '' });
export const sshPlacement = (hosts: string): PlacementRow => ({ ...newPlacement('ssh'), machineType: 'host', hosts });
export const localOnly: InstancesFormValues = { where: 'here', on: [], mix: [], spotSharePercent: '0', host: '', maxCostUsd: '' };

export const formatOnArgument = ({ cloud, region, machineType, count, market, hosts, settings = '' }: PlacementRow): string =>
  hosts !== undefined
    ? `${cloud}:${hosts
        .split(/[\s,]+/)
        .filter(Boolean)
        .join(',')}`
    : `${cloud}:${region.trim()}:${machineType.trim()}=${count.trim()}${market === '' ? '' : `@${market}`}${settings}`;

export function parsePlacementRow(argument: string): PlacementRow {
  const [, instances, settings] = /^([^=]*=\d+(?:@[^,]*)?)(,.*)$/.exec(argument) ?? [];
  if (instances !== undefined) return { ...parsePlacementRow(instances), settings };
  const hosts = /^ssh:([^=]*(?:,arch=\w+)?)$/.exec(argument)?.[1];
  if (hosts !== undefined) return sshPlacement(hosts);
  const [, cloud = '', region = '', machineType = '', count = '', market = ''] =
    /^([^:]*):([^:]*)(?::([^=]*)=([^@]*)(?:@(.*))?)?$/.exec(argument) ?? [];
  return { cloud, region, machineType, count, market: market === 'spot' || market === 'spot+' ? market : '' };
}

/** Incomplete rows are ignored. */
const isComplete = ({ region, machineType, hosts }: PlacementRow): boolean => (hosts ?? region).trim() !== '' && machineType.trim() !== '';

const parsePositiveAmount = (text: string): number | null => {
  const value = Number(text);
  return text.trim() === '' || !Number.isFinite(value) || value <= 0 ? null : value;
};

/** Returns undefined for a local run. */
export function toInstancesRequest({
  where,
  on,
  mix,
  spotSharePercent,
  host,
  maxCostUsd,
}: InstancesFormValues): InstancesRequest | undefined {
  if (where === 'here') return undefined;
  const percent = Math.round(Number(spotSharePercent));
  return {
    on: where === 'on' ? on.filter(isComplete).map(formatOnArgument) : [],
    mix: where === 'mix' ? mix.filter(({ region }) => region.trim() !== '').map(({ cloud, region }) => `${cloud}:${region.trim()}`) : [],
    spotSharePercent: where === 'mix' && percent >= 0 && percent <= 100 ? percent : 0,
    host: host.trim() === '' ? null : host.trim(),
    maxCostUsd: parsePositiveAmount(maxCostUsd),
  };
}

/** Converts a request to form values. */
export function toInstancesForm(request: InstancesRequest | undefined): InstancesFormValues {
  if (request === undefined) return localOnly;
  const { on, mix, spotSharePercent, host, maxCostUsd } = request;
  return {
    where: mix.length > 0 ? 'mix' : 'on',
    on: on.map(parsePlacementRow),
    mix: mix.map(parsePlacementRow),
    spotSharePercent: String(spotSharePercent),
    host: host ?? '',
    maxCostUsd: maxCostUsd === null ? '' : String(maxCostUsd),
  };
}
