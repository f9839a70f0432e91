// `doctor --scout`: checks which metrics and faults a scout would support on this host, as this user. It runs the meters
// briefly, checks each fault type's prerequisites with its example, and asks the container runtime and the Kubernetes API
// what each selector matches and whether the user may delete or evict pods. Nothing is changed.

import { out, print } from '../../adapters/terminal.ts';
import { messageOf } from '../../base/errors.ts';
import type { FaultRegistry } from '../../faults/fault.ts';
import { type ContainerAccess, openCluster } from '../../faults/scout/containers/kubernetes-api.ts';
import { findWorkloads, namesText, selectsWorkloads } from '../../faults/scout/containers/workloads.ts';
import { openHostMeters } from '../../faults/scout/meters/meters.ts';
import type { NamedProcess, ScoutFile } from '../../faults/scout/scout-file.ts';
import { wait } from '../../runtime/runtime-clock.ts';
import { plural } from '../../stats/units.ts';
import { localContainerAccess } from '../container-access.ts';
import { inspectHost, openCommandLabels } from '../faults/host-faults.ts';
import { readScoutHost, scoutHostLines } from '../faults/scout-host.ts';
import { finish, finishWithProblems } from '../finish.ts';
import { loadScoutFaultTypes } from '../plugins/scout-plugins.ts';
import { systemClock } from '../system-clock.ts';

export interface WorkloadFinding {
  readonly name: string;
  readonly found: string;
  readonly lacks: string | null;
}

const PERMISSIONS = [
  { fault: 'delete-pod', verb: 'delete', resource: 'pods' },
  { fault: 'evict-pod', verb: 'create', resource: 'pods/eviction' },
];

async function describeMatches(name: string, definition: NamedProcess, file: ScoutFile, access: ContainerAccess): Promise<string> {
  const { socket, all } = await findWorkloads(definition, file, access);
  const matchesText = (noun: string): string => `${plural(all.length, noun)}${all.length === 0 ? '' : ` (${namesText(all)})`}`;
  if (socket !== null) return `${matchesText('container')} at ${socket}`;
  const cluster = await openCluster(access, file.kubernetes?.context);
  const namespace = definition.pod?.namespace ?? cluster.namespace;
  const allows = (list: 'all' | readonly string[], item: string): boolean => list === 'all' || list.includes(item);
  for (const { fault, verb, resource } of PERMISSIONS) {
    if (!allows(file.allow.faults, fault) || !allows(file.allow.processes, name)) continue;
    const [, subresource] = resource.split('/');
    const review = await cluster.request<{ status: { allowed: boolean } }>(
      'POST',
      '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews',
      {
        spec: { resourceAttributes: { namespace, verb, resource: 'pods', subresource } },
      },
    );
    if (!review.ok) throw new Error(review.status.message);
    if (!review.value.status.allowed)
      throw new Error(
        `${fault} needs the permission to ${verb} ${resource} in the namespace ${namespace}: grant the Role in docs/faults/containers.md`,
      );
  }
  return `${matchesText('pod')} in the namespace ${namespace} at ${cluster.server}`;
}

export function checkWorkloads(file: ScoutFile, access = localContainerAccess()): Promise<WorkloadFinding[]> {
  return Promise.all(
    Object.entries(file.processes)
      .filter(([, definition]) => selectsWorkloads(definition))
      .map(([name, definition]) =>
        describeMatches(name, definition, file, access).then(
          (found) => ({ name, found, lacks: null }),
          (error) => ({ name, found: '', lacks: messageOf(error) }),
        ),
      ),
  );
}

interface FaultFinding {
  readonly type: string;
  readonly summary: string;
  /** Null if no scout.yaml was given. */
  readonly isAllowed: boolean | null;
  readonly lacks: string | null;
}

/** Long enough for several kernel clock ticks. */
const MEASURE_MS = 100;

/** Each meter's name, the prefix of its metrics, and the reason why it may have none. */
const METERS: readonly (readonly [name: string, start: string, without: string])[] = [
  ['processor', 'host_cpu', '/proc/stat cannot be read'],
  ['memory', 'host_memory', '/proc/meminfo cannot be read'],
  ['pressure', 'host_pressure', 'needs Linux 4.20, and on some hosts psi=1 at boot'],
  ['disks', 'host_disk_busy', '/proc/diskstats lists no disk in use'],
  ['file systems', 'host_disk_used', 'no local, writable file system'],
  ['interfaces', 'host_net_in', 'no interface has had traffic yet'],
  ['sockets', 'host_sockets', '/proc/net/sockstat cannot be read'],
  ['container', 'host_cgroup', 'no container limits to monitor'],
];

async function checkMeters(file: ScoutFile) {
  const errors: string[] = [];
  const hostMeters = openHostMeters({
    file,
    containers: localContainerAccess(),
    labels: {},
    reportError: (message) => errors.push(message),
  });
  hostMeters.take(MEASURE_MS);
  await Promise.all([hostMeters.settled(), wait(systemClock, MEASURE_MS)]);
  const series = hostMeters.take(MEASURE_MS);
  await hostMeters.settled();
  await hostMeters.close();
  const meters = METERS.map(([name, metricPrefix, missingReason]) => {
    const found = series.filter(({ metric }) => metric.startsWith(metricPrefix));
    return { name, parts: found.flatMap(({ tags }) => Object.values(tags)), lacks: found.length === 0 ? missingReason : null };
  });
  return { meters, errors, seriesCount: series.length };
}

async function checkFaults(types: FaultRegistry, allowed: ScoutFile['allow']['faults'] | null): Promise<FaultFinding[]> {
  const host = inspectHost();
  const findings: FaultFinding[] = [];
  for (const each of types.values()) {
    if (each.actor !== 'scout') continue;
    const { type, summary, options, example } = each;
    const lacks = process.platform === 'linux' ? ((await each.missingPrerequisite?.(host, options.parse(example))) ?? null) : 'needs Linux';
    findings.push({ type, summary, isAllowed: allowed === null ? null : allowed === 'all' || allowed.includes(type), lacks });
  }
  return findings;
}

const printRow = (state: string, name: string, detail: string): void => print(`${state.padEnd(8)}${name.padEnd(14)}${detail}`.trimEnd());

/** Exits with 1 if the file allows a fault that this host cannot apply. */
export async function doctorScout(path: string | undefined, isJson: boolean): Promise<void> {
  const host = readScoutHost(path);
  if (!host.ok) return finishWithProblems(host.problems);
  const types = await loadScoutFaultTypes(host.value, path);
  if (!types.ok) return finishWithProblems(types.problems);
  const { allow } = host.value;
  const { meters, errors, seriesCount } = await checkMeters(host.value);
  const reading = await openCommandLabels(host.value, (message) => errors.push(message))?.read();
  const labels = { ...host.value.labels, ...reading?.labels };
  const faults = await checkFaults(types.value, path === undefined ? null : allow.faults);
  const unsupportedFaults = faults
    .filter(({ isAllowed, lacks }) => allow.faults !== 'all' && isAllowed && lacks !== null)
    .map(({ type }) => type);
  const workloads = await checkWorkloads(host.value);
  const unusable = workloads.filter(({ lacks }) => lacks !== null).map(({ name }) => name);
  const isReady = unsupportedFaults.length + unusable.length === 0;
  if (!isReady) finish('internalFault');
  const report = { ready: isReady, labels, meters, workloads, complaints: errors, seriesCount, faults };
  if (isJson) return out(JSON.stringify(report, null, 2));

  if (path !== undefined) for (const line of [...scoutHostLines(host.value), '']) print(line);
  for (const { name, parts, lacks } of meters) printRow(lacks === null ? 'ok' : 'missing', name, lacks ?? parts.join(', '));
  for (const { name, found, lacks } of workloads) printRow(lacks === null ? 'ok' : 'cannot', name, lacks ?? found);
  for (const [name, value] of Object.entries(reading?.labels ?? {})) printRow('ok', 'label', `${name}=${value}`);
  for (const error of errors) printRow('missing', error, '');
  print();
  for (const { type, summary, isAllowed, lacks } of faults) {
    if (isAllowed !== false) printRow(lacks === null ? 'ok' : 'cannot', type, lacks ?? summary);
  }
  const denied = faults.filter(({ isAllowed }) => isAllowed === false).map(({ type }) => type);
  if (denied.length > 0) print(`not in allow.faults: ${denied.join(', ')}`);
  print();
  if (unsupportedFaults.length > 0) print(`${path} allows faults that this host cannot apply: ${unsupportedFaults.join(', ')}`);
  else if (!isReady) print(`${path} selects containers or pods that a scout cannot use here: ${unusable.join(', ')}`);
  else print(`ready for a scout, with ${seriesCount} metric series${errors.length === 0 ? '' : ', except for those missing above'}`);
}
