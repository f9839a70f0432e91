// Parses `--on NAME:REGION:TYPE=COUNT`: a number of instances at one provider in one region. Zones and types may be
// lists in order of preference, and fallback never goes beyond them. For example,
// `aws:us-east-1/us-east-1a,us-east-1b:c7i.large,c6i.large=10@spot+` means ten instances in these two zones, the second
// type if the first has no capacity, and spot with fallback to on-demand. The provider module validates the names.
// Kubernetes has its own form, `k8s:CONTEXT/NAMESPACE:SIZE=COUNT`, in which only the count is required.
// Existing machines can be listed as `ssh:HOST,HOST`. Settings may follow each form (request-settings.ts).

import { fail, ok, type Problem, type Result } from '../node/base/errors.ts';
import { plural } from '../node/stats/units.ts';
import type { Market } from './cloud.ts';
import { parseHostList, SSH } from './host-list.ts';
import { CURRENT_NAMESPACE, KUBERNETES, POD_TYPE_DEFAULT, parsePodLocation, parsePodType } from './pod-request.ts';
import { formatRequestSettings, parseRequestSettings, type RequestSettings } from './request-settings.ts';

export interface LaunchRequest {
  readonly cloud: string;
  readonly region: string;
  readonly zones: readonly string[];
  readonly machineTypes: readonly string[];
  readonly count: number;
  readonly markets: readonly Market[];
  readonly settings?: RequestSettings;
}

/** `isReservedByDefault` is the value of --reserve-addresses. */
export const addressModeOf = ({ settings }: LaunchRequest, isReservedByDefault = false): NonNullable<RequestSettings['address']> =>
  settings?.address ?? (isReservedByDefault ? 'reserved' : 'ephemeral');

/** A request with the role and disk size that the launch assigned to it. */
export type InstanceRequest = LaunchRequest & {
  /** Generates no load. */
  readonly isSeed?: boolean;
  /** A seed that belongs to the committee. With a committee, the launcher is an observer and accepts no connections. */
  readonly isCommittee?: boolean;
  /** A load instance that never votes, because it can be evicted or its disk could not hold the run's history. */
  readonly isSpare?: boolean;
  /** See CloudLaunchRequest. */
  readonly dataGB?: number;
};

/** Returns the `count` instances of a request that begin at index `first`. Each instance keeps its existing address. */
export function sliceRequest<Request extends LaunchRequest>(request: Request, first: number, count: number): Request {
  const existingAddresses = request.settings?.existingAddresses?.slice(first, first + count);
  return { ...request, count, ...(existingAddresses && { settings: { ...request.settings, existingAddresses } }) };
}

/** The most members that a swarm's ticket allows. A larger count is probably a typo. */
export const INSTANCES_MAX = 4096;

const REQUEST_PATTERN = /^([a-z][a-z0-9-]*):([^:=@]+):([^:=@]+)=(\d+)(?:@([a-z-]+\+?))?$/;
const NAME_PATTERN = /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/;
const EXAMPLE = 'for example aws:us-east-1:c7i.large=10, or gce:europe-west1/europe-west1-b:e2-standard-4=5@spot+';

const MARKETS: Readonly<Record<string, readonly Market[]>> = {
  spot: ['spot'],
  'spot+': ['spot', 'on-demand'],
  'on-demand': ['on-demand'],
};

/** Fails with QUILT_LAUNCH_REQUEST, naming the invalid part. */
export function parseLaunchRequest(text: string): Result<LaunchRequest> {
  const [, instancesText = text, settingsText] =
    /^(ssh:[^=]*),((?:arch|cores|memory|bandwidth)=.*)$/.exec(text) ?? /^([^=]*=\d+(?:@[^,]*)?),(.*)$/.exec(text) ?? [];
  const request = parseInstances(instancesText);
  if (!request.ok || settingsText === undefined) return request;
  const settings = parseRequestSettings(request.value.cloud, settingsText);
  if ('reason' in settings) return invalid(text, settings.reason, settings.hint);
  const { count } = request.value;
  const addressCount = settings.existingAddresses?.length ?? count;
  if (addressCount < count) {
    const reason = `${plural(count, 'instance')} need ${count} different addresses, but it names only ${addressCount}`;
    return invalid(text, reason, 'add ,address=IP for each instance, or launch fewer, larger instances');
  }
  // Further addresses are left alone, so that one list serves launches of any size.
  return ok(sliceRequest({ ...request.value, settings }, 0, count));
}

function parseInstances(text: string): Result<LaunchRequest> {
  if (/^k8s[:=]/.test(text)) return parsePodRequest(text);
  if (/^ssh:[^=]*$/.test(text)) return parseHostsRequest(text);
  const parts = REQUEST_PATTERN.exec(text);
  if (parts === null) return invalid(text, 'expected NAME:REGION:TYPE=COUNT');
  const [, cloud, location, types, countText, marketText] = parts as unknown as [string, string, string, string, string, string?];
  const [region, zoneText, ...more] = location.split('/') as [string, string?, ...string[]];
  const zones = zoneText === undefined ? [] : zoneText.split(',');
  const machineTypes = types.split(',');
  const invalidName = [region, ...zones, ...machineTypes].find((name) => !NAME_PATTERN.test(name));
  if (more.length > 0 || invalidName !== undefined)
    return invalid(text, `'${more[0] ?? invalidName}' is not a valid region, zone or instance type`);
  const count = Number(countText);
  if (count < 1 || count > INSTANCES_MAX) return invalid(text, countError(countText));
  const markets = MARKETS[marketText ?? 'on-demand'];
  if (markets === undefined)
    return invalid(text, `'@${marketText}' is not a valid market: use @spot, @spot+ (falls back to on-demand) or @on-demand`);
  return ok({ cloud, region, zones, machineTypes, count, markets });
}

const countError = (count: string): string => `cannot launch ${count} instances: use a count from 1 to ${INSTANCES_MAX}`;

function parseHostsRequest(text: string): Result<LaunchRequest> {
  const region = text.replace(/^ssh:@?/, '@');
  const hosts = parseHostList(region);
  if (hosts !== null) return ok({ cloud: SSH, region, zones: [], machineTypes: ['host'], count: hosts.length, markets: ['on-demand'] });
  const hint = 'for example ssh:lab1,load@lab2:2222, or ssh:GROUP:host=3 for three hosts of a group in QUILT_SSH_HOSTS';
  return invalid(text, 'expected distinct hosts as [USER@]HOST[:PORT], separated by commas', hint);
}

/** A context may contain colons and slashes, so the size is what follows a colon after the last slash. */
function parsePodRequest(text: string): Result<LaunchRequest> {
  const [, location, machineType = POD_TYPE_DEFAULT, count] = /^k8s(?::((?:.*\/)?[^/:]*)(?::([^/:]*))?)?=(\d+)$/.exec(text) ?? [];
  const region = location || CURRENT_NAMESPACE;
  const invalidPods = (reason: string) =>
    invalid(text, reason, 'for example k8s:my-context/load=20, or k8s:load:c4m8=20 for 4 cores and 8 GiB each');
  if (count === undefined) return invalidPods('expected k8s:CONTEXT/NAMESPACE=COUNT or k8s:CONTEXT/NAMESPACE:SIZE=COUNT');
  if (parsePodLocation(region) === null) return invalidPods(`'${region.split('/').at(-1)}' is not a valid namespace`);
  if (parsePodType(machineType) === null) return invalidPods(`'${machineType}' is not a pod size`);
  if (Number(count) < 1 || Number(count) > INSTANCES_MAX) return invalidPods(countError(count));
  return ok({ cloud: KUBERNETES, region, zones: [], machineTypes: [machineType], count: Number(count), markets: ['on-demand'] });
}

/** Parses `NAME` or `NAME:REGION`, as `reap` and `doctor` take them. Returns null for any other text. */
export function parseCloudRegion(text: string): { readonly cloud: string; readonly region: string | undefined } | null {
  const [, cloud, region] = /^([a-z][a-z0-9-]*)(?::(.+))?$/.exec(text) ?? [];
  if (cloud === SSH && parseHostList(region ?? '') !== null) return { cloud, region };
  const isValid = region === undefined || (cloud === KUBERNETES ? parsePodLocation(region) !== null : /^[\w.-]+$/.test(region));
  return cloud !== undefined && isValid ? { cloud, region } : null;
}

/**
 * Parses all values and reports all errors together. Two requests with the same provider, region, zones, types,
 * markets and settings are an error.
 */
export function parseLaunchRequests(texts: readonly string[]): Result<readonly LaunchRequest[]> {
  const problems: Problem[] = [];
  const requests: LaunchRequest[] = [];
  const seen = new Set<string>();
  for (const text of texts) {
    const parsed = parseLaunchRequest(text);
    if (!parsed.ok) {
      problems.push(...parsed.problems);
      continue;
    }
    const { cloud, region, zones, machineTypes, markets, settings } = parsed.value;
    const key = [cloud, region, zones, machineTypes, markets, formatRequestSettings(settings)].join(' ');
    if (seen.has(key)) problems.push(...invalid(text, 'the same instances are requested twice: add up the counts').problems);
    seen.add(key);
    requests.push(parsed.value);
  }
  if (texts.length === 0) problems.push({ code: 'QUILT_LAUNCH_REQUEST', message: 'at least one --on is required', hint: EXAMPLE });
  const total = requests.reduce((sum, { count }) => sum + count, 0);
  if (total > INSTANCES_MAX) {
    const message = `${total} instances exceed the swarm limit of ${INSTANCES_MAX}`;
    problems.push({ code: 'QUILT_LAUNCH_REQUEST', message, hint: 'use fewer, larger instances' });
  }
  return problems.length === 0 ? ok(requests) : fail(...problems);
}

const invalid = (text: string, reason: string, hint = EXAMPLE) =>
  fail({ code: 'QUILT_LAUNCH_REQUEST', message: `--on ${text}: ${reason}`, hint });
