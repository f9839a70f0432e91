// Resolves a `container` or `pod` selector of `scout.yaml` to the workloads that it matches at this moment. The kernel
// knows no containers, but every runtime puts the container's ID into the path of its cgroup, which leads to its
// processes. Failures and refusals are thrown.

import { plural } from '../../../stats/units.ts';
import { findProcesses, readTextOrEmpty } from '../processes.ts';
import type { NamedProcess, ScoutFile } from '../scout-file.ts';
import { listContainers } from './docker-api.ts';
import { type ContainerAccess, listPods, openCluster, type Pod } from './kubernetes-api.ts';
import { type ContainerSelector, selectorText } from './selectors.ts';

/** A container or a pod. */
export interface Workload {
  readonly name: string;
  /** The ID of the container, or the UID of the pod. */
  readonly id: string;
  readonly containerIds: readonly string[];
}

/** The workloads that a fault may hit, on this host. `socket` is null for pods. */
export interface Workloads {
  readonly socket: string | null;
  readonly all: readonly Workload[];
}

const DOCKER_SOCKET = '/var/run/docker.sock';
const NAMES_SHOWN = 5;

export const selectsWorkloads = ({ container, pod }: NamedProcess): boolean => (container ?? pod) !== undefined;

export const namesText = (all: readonly { readonly name: string }[]): string =>
  [...all.slice(0, NAMES_SHOWN).map(({ name }) => name), ...(all.length > NAMES_SHOWN ? ['...'] : [])].join(', ');

export function socketOf({ containerSocket }: Pick<ScoutFile, 'containerSocket'>, access: ContainerAccess | undefined): string {
  if (containerSocket !== undefined) return containerSocket;
  if (access === undefined) throw new Error('set containerSocket in scout.yaml');
  const { dockerHost = `unix://${DOCKER_SOCKET}` } = access;
  if (!dockerHost.startsWith('unix://')) throw new Error('DOCKER_HOST is not a Unix socket: set containerSocket in scout.yaml');
  return dockerHost.slice('unix://'.length);
}

/**
 * Returns whether a process is in the workload, given its /proc/PID/cgroup and mountinfo. A cgroup namespace hides the
 * path, but the files that a runtime mounts into each container come from a folder that is named after it.
 */
export function isInside({ id, containerIds }: Workload, cgroups: string, mountinfo: string): boolean {
  const sources = mountinfo.match(/ \S+(?= \/(etc\/(hosts|hostname)|run\/\.containerenv) )/g) ?? [];
  // The systemd driver writes a pod's UID with underscores.
  return [id, id.replaceAll('-', '_'), ...containerIds].some((each) => [cgroups, ...sources].some((path) => path.includes(each)));
}

export const containsScout = (workload: Workload): boolean =>
  isInside(workload, readTextOrEmpty('/proc/self/cgroup'), readTextOrEmpty('/proc/self/mountinfo'));

/** An init container ends by design, so it counts only if it is a sidecar or is named. */
export function workloadOfPod({ metadata, spec, status }: Pod, container?: string): Workload {
  const isTemporary = (name: string) => spec.initContainers?.some((each) => each.name === name && each.restartPolicy !== 'Always');
  const containerIds = [...(status.containerStatuses ?? []), ...(status.initContainerStatuses ?? [])]
    .filter(({ name }) => (container === undefined ? !isTemporary(name) : name === container))
    .flatMap(({ containerID }) => /[\da-f]{64}$/.exec(containerID ?? '')?.[0] ?? []);
  return { name: metadata.name, id: metadata.uid, containerIds };
}

export async function findContainers(socket: string, { name, labels = {} }: ContainerSelector): Promise<Workload[]> {
  return (await listContainers(socket))
    .filter(({ Names }) => name === undefined || Names.includes(`/${name}`))
    .filter(({ Labels }) => Object.entries(labels).every(([key, value]) => Labels?.[key] === value))
    .map(({ Id, Names }) => ({ name: name ?? Names[0]?.slice(1) ?? Id, id: Id, containerIds: [Id] }))
    .sort((one, other) => one.name.localeCompare(other.name));
}

/** Includes the pods of other hosts. */
export async function findWorkloads(
  { container, pod }: NamedProcess,
  file: Pick<ScoutFile, 'containerSocket' | 'kubernetes'>,
  access: ContainerAccess | undefined,
): Promise<Workloads> {
  if (container !== undefined) {
    const socket = socketOf(file, access);
    return { socket, all: await findContainers(socket, container) };
  }
  const pods = pod === undefined ? [] : await listPods(await openCluster(access, file.kubernetes?.context), pod);
  return { socket: null, all: pods.map((each) => workloadOfPod(each, pod?.container)) };
}

export function withoutScout<Item>(name: string, all: readonly Item[], workloadOf: (item: Item) => Workload): Item[] {
  const others = all.filter((each) => !containsScout(workloadOf(each)));
  if (others.length === 0) throw new Error(`${name} matches only the scout's own container or pod: check processes.${name} in scout.yaml`);
  return others;
}

export function requireAllowedCount(name: string, all: readonly Workload[], noun: 'container' | 'pod', { allow }: ScoutFile): void {
  const key = noun === 'pod' ? 'maxPods' : 'maxContainers';
  if (all.length > allow[key])
    throw new Error(
      `the fault would hit ${plural(all.length, noun)} of ${name} (${namesText(all)}), but scout.yaml allows ${allow[key]}: select fewer, or raise allow.${key}`,
    );
}

function onThisHost(all: readonly Workload[]): Workload[] {
  const found = findProcesses({ containerIds: all.flatMap(({ containerIds }) => containerIds) });
  const cgroups = found.map(({ pid }) => readTextOrEmpty(`/proc/${pid}/cgroup`)).join();
  return all.filter(({ containerIds }) => containerIds.some((id) => cgroups.includes(id)));
}

/** Resolves the names among `names` that select containers or pods, and checks them against the file. */
export async function selectWorkloads(
  names: readonly string[],
  file: ScoutFile,
  access: ContainerAccess | undefined,
): Promise<Map<string, Workloads>> {
  const selected = new Map<string, Workloads>();
  for (const name of names) {
    const definition = file.processes[name];
    const selector = definition?.container ?? definition?.pod;
    if (definition === undefined || selector === undefined) continue;
    const { socket, all } = await findWorkloads(definition, file, access);
    const noun = socket === null ? 'pod' : 'container';
    if (all.length === 0) throw new Error(`no running ${noun} has ${selectorText(selector)}: check processes.${name} in scout.yaml`);
    const others = withoutScout(name, all, (each) => each);
    const local = socket === null ? onThisHost(others) : others;
    if (local.length === 0)
      throw new Error(
        `no process of ${name} (${namesText(others)}) is visible on this host: run the scout on that node with hostPID, check pod.container, or use delete-pod`,
      );
    requireAllowedCount(name, local, noun, file);
    selected.set(name, { socket, all: local });
  }
  return selected;
}
