// Analyzes a scenario's faults for `validate` and `plan`: the resources that each affects, which of the given
// scout.yaml files it applies to, and whether they allow it. One file may describe many hosts, so only certain failures
// are problems. Missing prerequisites on a host are reported by its scout when the swarm forms.

import { hostname } from 'node:os';
import { Option } from 'commander';
import { messageOf, ok, type Problem, type Result } from '../../base/errors.ts';
import { allResults } from '../../base/results.ts';
import { keyText } from '../../base/yaml/problems.ts';
import { parseYamlSource } from '../../base/yaml/source-map.ts';
import type { FaultRegistry, FaultScope, HostFaultType } from '../../faults/fault.ts';
import { uninspectedFaultType } from '../../faults/fault-plugin.ts';
import { containerChanges, requireOwnNetworks } from '../../faults/scout/containers/container-changes.ts';
import { selectsWorkloads, selectWorkloads } from '../../faults/scout/containers/workloads.ts';
import { policyViolationOf, unknownTypeMessage } from '../../faults/scout/fault-policy.ts';
import { processTargetOf } from '../../faults/scout/fault-targets.ts';
import { ambiguityOf } from '../../faults/scout/process-selection.ts';
import { readScoutFile, type ScoutFile } from '../../faults/scout/scout-file.ts';
import { labelsText } from '../../plan/fault-format.ts';
import { anchorOf, earliestMsOf } from '../../plan/fault-times.ts';
import { type Fault, type FaultSchedule, type Labels, mayMatchWhere, type PlannedFault } from '../../plan/fault-types.ts';
import { loadFaultTypes } from '../../runtime/registry/fault-registry.ts';
import { localContainerAccess } from '../container-access.ts';
import { repeated } from '../finish.ts';

export interface KnownHost {
  readonly path: string;
  readonly file: ScoutFile;
  /** Whether the file describes this machine, so that its processes can be inspected. With `maybe`, a finding is only a doubt. */
  readonly isHere?: 'yes' | 'likely' | 'maybe';
}

export interface HostFaultVerdict {
  readonly file: string;
  readonly refusal: string | null;
  /** The reason why the host might still reject the fault. */
  readonly doubt: string | null;
}

export interface FaultPlanRow extends PlannedFault {
  readonly earliestMs: number;
  /** Null if the fault affects no host. */
  readonly reach: FaultScope | null;
  readonly hosts: readonly HostFaultVerdict[];
}

export interface FaultPlan extends FaultSchedule {
  readonly faults: readonly FaultPlanRow[];
}

const LOOPBACK_TARGET = /^(127\.\d+\.\d+\.\d+|\[::1\]|localhost):/;

export const scoutOption = (): Option =>
  new Option('--scout <file>', 'check that this scout.yaml allows the faults of the scenario; repeatable').argParser(repeated).default([]);

export async function readHosts(paths: readonly string[]): Promise<Result<KnownHost[]>> {
  const hosts = paths.map(async (path): Promise<Result<KnownHost>> => {
    const file = readScoutFile(path, [...(await loadFaultTypes()).keys()]);
    return file.ok ? ok({ path, file: file.value }) : file;
  });
  return allResults(await Promise.all(hosts));
}

/** A file that names no host is taken for this machine's if all `targets` (as host:port) are here and the load waits for no scouts. */
export function withLocation(host: KnownHost, targets: readonly string[], { scoutsExpected }: FaultSchedule): KnownHost {
  const label = host.file.labels.host;
  if (label !== undefined) return label === hostname() ? { ...host, isHere: 'yes' } : host;
  const isLocal = scoutsExpected === 0 && targets.length > 0 && targets.every((target) => LOOPBACK_TARGET.test(target));
  return { ...host, isHere: isLocal ? 'likely' : 'maybe' };
}

/** Checks the containers or pods of a fault. What needs the scout's privileges is left to the scout. */
async function workloadRefusalOf(file: ScoutFile, type: HostFaultType<unknown>, { options }: Fault): Promise<string | null> {
  const parsed = type.options.parse(options);
  try {
    if (type.checkCluster) await type.checkCluster(parsed, file, localContainerAccess());
    const { processes = [], within } = type.scope(parsed);
    for (const [name, { socket, all }] of await selectWorkloads(type.checkCluster ? [] : processes, file, localContainerAccess())) {
      if (socket === null || !(type.startsProcesses || name === within)) continue;
      const checked = await (name === within
        ? requireOwnNetworks(socket, all)
        : containerChanges(name, socket, all, { signal: 'SIGKILL', graceMs: 0 }));
      if (!checked.ok) return checked.problems.map(({ message, hint }) => `${message}: ${hint}`).join('; ');
    }
    return null;
  } catch (error) {
    return messageOf(error);
  }
}

/** A named context is the same cluster from any machine. */
const isSameEverywhere = (file: ScoutFile, type: HostFaultType<unknown>): boolean =>
  type.checkCluster !== undefined && file.kubernetes !== undefined;

/** A process that is not running is no reason to refuse, because it may be started before the run. A container or pod must exist. */
async function localRefusalOf(
  { file, isHere }: KnownHost,
  type: HostFaultType<unknown>,
  fault: Fault,
  { processes = [] }: FaultScope,
): Promise<string | null> {
  for (const name of isHere === undefined ? [] : processes) {
    const definition = file.processes[name];
    if (definition === undefined) continue;
    const isWorkload = type.checkCluster !== undefined || selectsWorkloads(definition);
    const problem = isWorkload ? null : ambiguityOf(processTargetOf(name, definition, type.startsProcesses === true));
    const reason = isWorkload ? await workloadRefusalOf(file, type, fault) : problem && `${problem.message}: ${problem.hint}`;
    if (isSameEverywhere(file, type)) return reason;
    if (reason !== null) return `on this machine, ${reason}${isHere === 'yes' ? '' : '; if the file is for another host, set labels.host'}`;
  }
  return null;
}

/** A file without a host label may be on any host. */
const mayHaveLabels = ({ file }: KnownHost, wanted: Labels): boolean =>
  mayMatchWhere({ host: wanted.host ?? '', ...file.labels }, Object.keys(file.labelCommands), [wanted]);
const appliesToHost = (host: KnownHost, { actor, where }: Fault): boolean =>
  actor === 'scout' && where.some((each) => mayHaveLabels(host, each));
const affectsAllHosts = ({ pick, where }: Fault): boolean =>
  'share' in pick && pick.share === 1 && where.every(({ host }) => host === undefined);

/** Returns the faults that are known to be active when this one starts. */
function overlappingFaults(fault: PlannedFault, allFaults: readonly PlannedFault[]): PlannedFault[] {
  // Two start times can be compared if both count from the start of the load, or from the same fault.
  const startOf = (each: PlannedFault): { origin: PlannedFault | null; ms: number } => {
    const { anchor, offsetMs } = anchorOf(each, allFaults);
    return anchor.when.kind === 'at' ? { origin: null, ms: anchor.when.atMs + offsetMs } : { origin: anchor, ms: offsetMs };
  };
  const start = startOf(fault);
  return allFaults.filter((other) => {
    const { origin, ms } = startOf(other);
    const beginsLater = other.when.kind === 'during-fault' && other.when.fault === fault.name;
    return other !== fault && !beginsLater && origin === start.origin && ms <= start.ms && start.ms < ms + other.forMs;
  });
}

async function rowOf(
  fault: PlannedFault,
  allFaults: readonly PlannedFault[],
  hosts: readonly KnownHost[],
  types: FaultRegistry,
): Promise<FaultPlanRow> {
  const type = types.get(fault.type) ?? uninspectedFaultType(fault.type);
  const row = { ...fault, earliestMs: earliestMsOf(fault, allFaults) ?? 0 };
  if (type.actor !== 'scout') return { ...row, reach: null, hosts: [] };
  const longestVariant = { ...fault, forMs: fault.search?.grow === 'for' ? fault.search.forMsMax : fault.forMs };
  const reach = type.scope(type.options.parse(fault.options));
  const verdictOf = async (host: KnownHost): Promise<HostFaultVerdict> => {
    const { maxConcurrent } = host.file.allow;
    const others = overlappingFaults(fault, allFaults).filter((other) => appliesToHost(host, other));
    const overlapReason = `it overlaps with ${others.map(({ name }) => name).join(', ')}, and allow.maxConcurrent is ${maxConcurrent}`;
    const violation =
      (types.has(fault.type) || host.file.plugins.length > 0 ? null : unknownTypeMessage(fault.type)) ??
      policyViolationOf(host.file, longestVariant, type);
    const ambiguity = violation === null ? await localRefusalOf(host, type, fault, reach) : null;
    const isCertain = host.isHere !== 'maybe' || isSameEverywhere(host.file, type);
    const refusal =
      violation ?? (isCertain ? ambiguity : null) ?? (others.filter(affectsAllHosts).length >= maxConcurrent ? overlapReason : null);
    return {
      file: host.path,
      refusal,
      doubt: refusal === null ? (ambiguity ?? (others.length >= maxConcurrent ? overlapReason : null)) : null,
    };
  };
  const matchingHosts = hosts.filter((host) => appliesToHost(host, fault));
  return { ...row, reach, hosts: await Promise.all(matchingHosts.map(verdictOf)) };
}

function problemsOf(row: FaultPlanRow, hosts: readonly KnownHost[]): Problem[] {
  if (row.actor !== 'scout' || hosts.length === 0) return [];
  const unmatchedLabelProblems = row.where
    .filter((wanted) => !hosts.some((host) => mayHaveLabels(host, wanted)))
    .map((wanted): Problem => {
      const hint = "add that host's file with --scout, or fix the labels";
      return { code: 'QUILT_FAULT_NOBODY', message: `none of these scouts has ${labelsText(wanted)}`, hint };
    });
  const refusing = row.hosts.filter(({ refusal }) => refusal !== null);
  // Hosts that reject a fault are picked last.
  if (!affectsAllHosts(row) && refusing.length < row.hosts.length) return unmatchedLabelProblems;
  return [
    ...unmatchedLabelProblems,
    ...refusing.map(({ file, refusal }): Problem => ({ code: 'QUILT_FAULT_REFUSED', message: `${file}: ${refusal}` })),
  ];
}

/** The problems get source positions from the scenario's `text`. */
export async function planFaults(
  schedule: FaultSchedule,
  hosts: readonly KnownHost[],
  { text, file }: { readonly text: string; readonly file: string },
): Promise<{ plan: FaultPlan; problems: Problem[] }> {
  const types = await loadFaultTypes();
  const faults = await Promise.all(schedule.faults.map((fault) => rowOf(fault, schedule.faults, hosts, types)));
  const source = parseYamlSource(text, file);
  const isList = source.ok && Array.isArray((source.value.value as { faults?: unknown }).faults);
  const problems = faults.flatMap((row, index) => {
    const path = ['faults', isList ? index : row.name];
    const position = source.ok ? source.value.positionOf(path, 'key') : {};
    return problemsOf(row, hosts).map((problem) => ({ ...problem, file, ...position, key: keyText(path) }));
  });
  return { plan: { ...schedule, faults }, problems };
}
