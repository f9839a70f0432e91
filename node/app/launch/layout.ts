// Derives the full layout of a launch from its load instances: the committee or redundant seeds, the disk space of each
// instance, and the number of instances that the run needs to start. `launch`, `plan` and the console all use it, so
// they show the same cost and reject the same input. No provider is contacted.

import { InvalidArgumentError, Option } from 'commander';
import { concentrationWarning, placeCommittee, voterConcentrationWarning } from '../../../bootstrap/committee-placement.ts';
import { DATA_GB_FREE } from '../../../bootstrap/disk-size.ts';
import { regionText } from '../../../bootstrap/host-list.ts';
import {
  INSTANCES_MAX,
  type InstanceRequest,
  type LaunchRequest,
  parseLaunchRequests,
  sliceRequest,
} from '../../../bootstrap/launch-request.ts';
import { isOneCluster, isPodRequest } from '../../../bootstrap/pod-request.ts';
import { vcpusOf } from '../../../bootstrap/prices.ts';
import { refuseUnlessIgnored } from '../../../bootstrap/validation-notes.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { problemsIn } from '../../base/results.ts';
import { estimateDiskBytes } from '../../results/measure/disk-estimate.ts';
import { plural } from '../../stats/units.ts';
import { repeated } from '../finish.ts';
import { type MinNodes, minNodesOption, resolveMinNodes } from '../options/swarm-options.ts';
import { type CapacityFlags, minNodesProblem, minNodesWarning } from './capacity.ts';
import { type GroupDemand, groupDemandsOf, type LaunchedPlan } from './demand.ts';
import {
  preferPublicRequests,
  sharedAddressProblems,
  sharedFirewallProblems,
  sourceRangeProblems,
  withCommitteeAddress,
  withoutExistingAddresses,
} from './network-layout.ts';
import { currentPrices } from './price-tables.ts';
import { type InstanceFit, instanceFitOf } from './utilization.ts';
import { demandLines, fitLines, shortageWarning } from './utilization-lines.ts';

export interface LayoutFlags extends CapacityFlags {
  readonly committee?: number;
  readonly seedOn?: readonly string[];
  readonly minNodes?: MinNodes;
  readonly maxRunTime?: number;
  readonly maxCost?: number;
  /** The cores of an instance whose size is unknown. */
  readonly cores?: number;
  /** For these two, only presence matters. */
  readonly host?: unknown;
  readonly artifacts?: unknown;
  /** The launcher coordinates for the whole run, as in a search, so no load instance votes. */
  readonly isLedBySeed?: boolean;
}

export interface LaunchLayout {
  /** The load instances come first. */
  readonly requests: readonly InstanceRequest[];
  /** Counts load instances only. */
  readonly minNodes: number;
  readonly demands: readonly GroupDemand[];
  readonly fit: InstanceFit;
  /** Predicted failures that do not refuse the launch. */
  readonly warnings: readonly string[];
}

/** A launch with more load instances gets a committee by default, because their statistics would overload a laptop and its link. */
export const LARGE_LAUNCH = 50;
const COMMITTEE_SIZES = [1, 3, 5];
const COMMITTEE_SIZE_DEFAULT = 5;
/** A voter of a large swarm keeps two threads busy, and needs headroom to renew its lease on time. */
const VOTER_VCPUS = { small: 2, large: 4 };

export const instanceCountOf = (requests: readonly LaunchRequest[]): number => requests.reduce((sum, { count }) => sum + count, 0);
export const committeeOf = (requests: readonly InstanceRequest[]): InstanceRequest[] => requests.filter(({ isCommittee }) => isCommittee);
export const loadRequestsOf = (requests: readonly InstanceRequest[]): InstanceRequest[] => requests.filter(({ isSeed }) => !isSeed);
export const mayBeSpot = ({ markets }: LaunchRequest): boolean => markets.includes('spot');

/** Whether any instance runs on another computer. */
export const hasRemoteInstances = (requests: readonly LaunchRequest[]): boolean => requests.some(({ cloud }) => cloud !== 'local');

function committeeArgument(text: string): number {
  if (['0', ...COMMITTEE_SIZES.map(String)].includes(text)) return Number(text);
  throw new InvalidArgumentError('Expected 0, 1, 3 or 5.');
}

export const layoutOptions = (): Option[] => [
  new Option(
    '--committee <0|1|3|5>',
    `number of extra on-demand instances that coordinate the run, so that this machine needs no open port and may go offline (default: ${COMMITTEE_SIZE_DEFAULT} for more than ${LARGE_LAUNCH} load instances without --host, 1 for fewer with pods, otherwise 0)`,
  ).argParser(committeeArgument),
  new Option(
    '--seed-on <cloud:region:type=count>',
    'instances that generate no load: the committee if the launch has one, otherwise redundant seeds; repeatable',
  )
    .argParser(repeated)
    .default([], ''),
  minNodesOption(),
  new Option('--allow-overload', 'launch even if the estimated load needs more than twice the cores of the instances'),
  new Option('--ignore-checks', 'launch with a warning if a check of quotas, routes, policies, disks or cores predicts a failure'),
];

/** Fails with QUILT_LAUNCH_REQUEST, QUILT_LAUNCH_ADDRESS, QUILT_LAUNCH_NETWORK, QUILT_COMMITTEE or QUILT_MIN_NODES. */
export function planLayout(
  planned: LaunchedPlan,
  load: readonly LaunchRequest[],
  flags: LayoutFlags & { readonly mix?: readonly string[] },
): Result<LaunchLayout> {
  const { seedOn = [] } = flags;
  const seedOnRequests = seedOn.length === 0 ? ok([]) : parseLaunchRequests(seedOn);
  const seeds = seedOnRequests.ok ? seedsFor(load, seedOnRequests.value, flags) : seedOnRequests;
  const minNodes = resolveMinNodes(flags.minNodes, instanceCountOf(load));
  const minNodesError = minNodes.ok && flags.minNodes !== undefined ? minNodesProblem(planned, load, minNodes.value, flags) : null;
  if (!seeds.ok || !minNodes.ok || minNodesError !== null)
    return fail(...problemsIn([seeds, minNodes]), ...(minNodesError === null ? [] : [minNodesError]));
  const requests = [...load.map((request) => ({ ...request, isSeed: false })), ...seeds.value];
  const warnings: string[] = [];
  const networkProblems = [
    ...sharedAddressProblems(requests),
    ...sharedFirewallProblems(requests),
    ...refuseUnlessIgnored({ ignoresChecks: flags.ignoreChecks }, sourceRangeProblems(requests), (warning) => warnings.push(warning)),
  ];
  if (networkProblems.length > 0) return fail(...networkProblems);
  const fit = instanceFitOf(planned, load, flags.cores);
  // Local instances share this machine, whose overload the swarm reports.
  const shortage = hasRemoteInstances(load) ? shortageWarning(fit, shortageAdvice(flags)) : null;
  warnings.push(...[shortage, minNodesWarning(planned, load, minNodes.value)].filter((warning) => warning !== null));
  // The launcher's node is a member too.
  if (instanceCountOf(committeeOf(requests)) > 0 && instanceCountOf(requests) >= INSTANCES_MAX)
    return committeePlacementFailure(
      `a swarm has at most ${INSTANCES_MAX} nodes, including the committee and this machine`,
      'use fewer, larger instances',
    );
  return ok({ requests: withDisks(planned, requests, flags), minNodes: minNodes.value, demands: groupDemandsOf(planned), fit, warnings });
}

const committeePlacementFailure = (reason: string, hint: string): Result<never> =>
  fail({ code: 'QUILT_COMMITTEE', message: `the committee cannot be placed: ${reason}`, hint });

function seedsFor(load: readonly LaunchRequest[], seedOnRequests: readonly LaunchRequest[], flags: LayoutFlags): Result<InstanceRequest[]> {
  const isLarge = instanceCountOf(load) > LARGE_LAUNCH;
  const hasPods = load.some(isPodRequest);
  const committee =
    seedOnRequests.length > 0
      ? placeManually(load, seedOnRequests, flags.committee)
      : placeAutomatically(load, flags.committee ?? (hasPods && !isLarge ? 1 : COMMITTEE_SIZE_DEFAULT), isLarge);
  // With --host, the instances connect to this machine, which may be unable to reach them on a private network.
  const isDefault =
    flags.host === undefined &&
    (hasPods || (committee.ok && (isLarge || (seedOnRequests.length > 0 && hasRemoteInstances([...load, ...seedOnRequests])))));
  const isWanted = flags.committee === undefined ? isDefault : flags.committee > 0;
  if (!isWanted) return ok(seedOnRequests.map((request) => ({ ...request, isSeed: true })));
  return committee.ok
    ? ok(committee.value.map((request) => ({ ...withCommitteeAddress(request), isSeed: true, isCommittee: true })))
    : committee;
}

/**
 * Remote instances cannot reach a local one, only its own cluster can reach a pod, and ssh hosts are not created on demand,
 * so none of them is chosen for such a launch.
 */
function placeAutomatically(load: readonly LaunchRequest[], size: number, isLarge: boolean): Result<readonly LaunchRequest[]> {
  const eligible =
    hasRemoteInstances(load) && !isOneCluster(load) ? load.filter(({ cloud }) => currentPrices().get(cloud)?.isOwn !== true) : load;
  if (eligible.length === 0)
    return committeePlacementFailure(
      load.some(isPodRequest) ? 'pods cannot be reached from outside their cluster' : 'the launch has no provider that creates instances',
      `name ${plural(size, 'host')} with --seed-on, or use --committee 0 with --host`,
    );
  return ok(
    placeCommittee({
      load: preferPublicRequests(eligible).map(withoutExistingAddresses),
      size,
      vcpusMin: VOTER_VCPUS[isLarge ? 'large' : 'small'],
      tables: currentPrices(),
    }),
  );
}

function placeManually(
  load: readonly LaunchRequest[],
  seedOnRequests: readonly LaunchRequest[],
  size?: number,
): Result<readonly LaunchRequest[]> {
  const count = instanceCountOf(seedOnRequests);
  if (count !== (size ?? count) || !COMMITTEE_SIZES.includes(count))
    return committeePlacementFailure(
      `${size === undefined ? 'it has 1, 3 or 5 members' : `--committee is ${size}`}, but --seed-on names ${plural(count, 'instance')}`,
      'make the numbers equal, or omit --seed-on',
    );
  if (seedOnRequests.some(mayBeSpot))
    return committeePlacementFailure('--seed-on names spot instances, which can be reclaimed together', 'remove @spot from --seed-on');
  if (hasRemoteInstances([...load, ...seedOnRequests]) && seedOnRequests.some(({ cloud }) => cloud === 'local'))
    return committeePlacementFailure('remote instances cannot reach a local one', 'name instances of another provider with --seed-on');
  if (seedOnRequests.some(isPodRequest) && !isOneCluster([...load, ...seedOnRequests]))
    return committeePlacementFailure(
      'pods cannot be reached from outside their cluster',
      'name instances of another provider with --seed-on',
    );
  return ok(seedOnRequests);
}

/**
 * The estimates up to which a pod requests one gigabyte, which is all that GKE Autopilot and many namespaces allow by
 * default. A voter's estimate includes a reserve of 1 GB that a short run does not use.
 */
const POD_DATA_GB_FREE = { load: 0.5, voter: 1.3 } as const;
/** Number of load instances per request that get a voter's disk, so that they can replace a lost committee member. */
const STANDBYS_MAX = 3;

const spaceFor = (bytes: number, freeGB = DATA_GB_FREE): Pick<InstanceRequest, 'dataGB'> =>
  bytes <= freeGB * 1e9 ? {} : { dataGB: Math.ceil(bytes / 1e9) };

/** A voter stores the history of the whole run. Giving that much disk to hundreds of load instances would exceed most quotas. */
function withDisks({ scenario, plan }: LaunchedPlan, requests: readonly InstanceRequest[], flags: LayoutFlags): InstanceRequest[] {
  const { loadNodeBytes, voterBytes } = estimateDiskBytes({
    nodes: instanceCountOf(loadRequestsOf(requests)),
    durationMs: Math.min(plan.durationMs + plan.gracefulStopMs, flags.maxRunTime ?? scenario.deadlineMs),
    groups: scenario.groups.length,
    hasArtifactStore: flags.artifacts !== undefined,
  });
  const voterDisk = spaceFor(voterBytes + loadNodeBytes);
  return requests.flatMap((request) => {
    const freeGB = isPodRequest(request) ? POD_DATA_GB_FREE[request.isSeed ? 'voter' : 'load'] : DATA_GB_FREE;
    if (request.isSeed) return { ...request, ...spaceFor(voterBytes, freeGB) };
    if (isPodRequest(request)) return { ...request, ...spaceFor(loadNodeBytes, freeGB), isSpare: true };
    const isSpot = mayBeSpot(request) && currentPrices().get(request.cloud)?.isOwn !== true;
    if (isSpot || flags.isLedBySeed === true) return { ...request, ...spaceFor(loadNodeBytes) };
    if (voterDisk.dataGB === undefined || committeeOf(requests).length === 0) return { ...request, ...voterDisk };
    const isResizable = currentPrices().get(request.cloud)?.diskGB !== undefined;
    const standbys = isResizable ? Math.min(STANDBYS_MAX, request.count) : 0;
    const others = { ...sliceRequest(request, 0, request.count - standbys), ...spaceFor(loadNodeBytes), isSpare: true };
    return [others, { ...sliceRequest(request, others.count, standbys), ...voterDisk }].filter(({ count }) => count > 0);
  });
}

function diskLine(requests: readonly InstanceRequest[]): string[] {
  const sized = [...Map.groupBy(requests, ({ dataGB = 0 }) => dataGB)]
    .filter(([dataGB]) => dataGB > 0)
    .sort(([one], [other]) => other - one);
  const sizes = sized.map(([dataGB, sameSize]) => `${dataGB} GB on ${plural(instanceCountOf(sameSize), 'instance')}`);
  return sizes.length === 0 ? [] : [`disks       space for results: ${sizes.join(', ')}`];
}

/** Returns the instance types whose core count is unknown before they boot. */
function unsizedTypes(requests: readonly LaunchRequest[]): string[] {
  const names = requests.flatMap(({ cloud, machineTypes }) =>
    machineTypes.filter((type) => vcpusOf(currentPrices().get(cloud), [type]) === null).map((type) => `${cloud} ${type}`),
  );
  return [...new Set(names)];
}

const unsizedText = (types: readonly string[]): string => `the number of cores of ${types.join(', ')} is unknown`;

/** The flags of instance-mix.ts that say why --mix chose too few instances. */
interface MixLimits {
  readonly mix?: readonly string[];
  readonly machinesMax?: number;
  readonly isSizedByCpu?: boolean;
}

function shortageAdvice({ mix = [], isSizedByCpu, maxCost, minNodes, machinesMax = INSTANCES_MAX }: LayoutFlags & MixLimits): string {
  if (mix.length === 0) return 'add instances, or let --mix choose them';
  if (isSizedByCpu) return '--mix chose by CPU alone, because the provider refused sufficient instances';
  const limits = [
    ...(maxCost === undefined ? [] : ['--max-cost']),
    ...(minNodes === undefined ? [] : ['--min-nodes']),
    ...(machinesMax < INSTANCES_MAX ? ['--machines-max'] : []),
  ];
  if (limits.length === 0) return '--mix chose by CPU alone, because no mix of its types suffices; name larger ones with --on';
  return `--mix chose by CPU alone, because of ${limits.join(' or ')}; plan without it to see what suffices`;
}

/** Returns the lines on the demand and on what the instances sustain. */
export const sizingLines = ({ demands, fit }: LaunchLayout): string[] => [...demandLines(demands), ...fitLines(fit)];

/** Returns the lines that `plan` and `launch` print about the layout, above the cost. */
export function layoutLines({ requests, minNodes, warnings }: LaunchLayout): string[] {
  const committee = committeeOf(requests);
  const loadCount = instanceCountOf(loadRequestsOf(requests));
  const members = committee.map(
    ({ count, cloud, region, machineTypes }) => `${count} x ${cloud} ${regionText(region)} ${machineTypes.join(',')}`,
  );
  const isOnlyVoter = instanceCountOf(committee) === 1 && loadRequestsOf(requests).every(isPodRequest);
  const warning = isOnlyVoter
    ? 'the run ends if this member is lost; --committee 3 survives the loss of one'
    : concentrationWarning(committee);
  const voterWarning = voterConcentrationWarning(requests);
  const unsized = unsizedTypes(loadRequestsOf(requests));
  const lacksCommittee = committee.length === 0 && loadCount > LARGE_LAUNCH;
  return [
    ...(committee.length === 0 ? [] : [`committee   ${members.join(', ')}; on demand, without load`]),
    ...(warning === null ? [] : [`  ${warning}`]),
    ...(lacksCommittee ? ['committee   none: this machine votes and must stay online and reachable; --committee 5 is advised'] : []),
    ...(voterWarning === null ? [] : [`voters      ${voterWarning}`]),
    ...diskLine(requests),
    ...(minNodes < loadCount ? [`start       with at least ${minNodes} of ${loadCount} load instances; the others may join late`] : []),
    ...(minNodes < loadCount && unsized.length > 0 ? [`  this minimum is checked only when nodes join: ${unsizedText(unsized)}`] : []),
    ...warnings,
  ];
}
