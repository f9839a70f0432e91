// Executes a launch request on OpenStack, in rounds. Existing instances count toward it; each missing one is created
// with the first flavor and zone that is not exhausted, and all are polled until none is building.
//
// Nova reports a lack of capacity only then (status ERROR), so such an instance is deleted and retried with the next
// candidate in the next round. Any other error stops the launch, because every instance would get it. Duplicates of a
// name are deleted.

import type { CloudError, CloudLaunchRequest, Instance, LaunchOutcome } from '../../cloud.ts';
import { isAlive } from '../../cloud.ts';
import { type ListedServer, listServers, type OpenStackContext, resolveLaunchResources } from './context.ts';
import { causeOfFault, openStackError } from './errors.ts';
import type { OpenStackResult } from './identity.ts';
import { assignFloatingIp, ensureGroup, listFloatingIps } from './network-resources.ts';
import { enableSelfDelete, userDataFor } from './self-delete.ts';
import { type LaunchResources, type NovaPlacement, type NovaServer, serverBody, serverName } from './server.ts';

interface Attempt {
  readonly candidate: NovaPlacement;
  readonly isSequential: boolean;
}

interface LaunchState {
  readonly place: OpenStackContext;
  readonly order: CloudLaunchRequest;
  readonly signal: AbortSignal;
  readonly facts: LaunchResources;
  readonly group: string | null;
  /** Instances by name. */
  readonly machines: Map<string, Instance>;
  readonly asked: Map<string, Attempt>;
  /** Candidates without capacity or quota, by `keyOf`. */
  readonly exhausted: Set<string>;
  readonly errors: CloudError[];
  /** Set after an error that every instance would get. */
  hasFatalError: boolean;
  /**
   * Near a quota limit, concurrent requests may all fail although some would fit. After the first quota error,
   * instances are therefore created sequentially.
   */
  isSequential: boolean;
}

const POLL_MS = 2_000;
/** A degraded cloud builds for minutes. Instances that are still building after the last poll are returned as pending. */
const POLLS_MAX = 150;
/** Lists can lag, so an instance counts as gone only after it is missing from this many consecutive lists. */
const MISSED_LISTS_MAX = 5;
/** A failed list does not indicate the servers' state. After this many consecutive failures, their last known state is kept. */
const FAILED_POLLS_MAX = 5;

export async function launchOpenStackInstances(
  context: OpenStackContext,
  ordered: CloudLaunchRequest,
  signal: AbortSignal,
): Promise<LaunchOutcome> {
  const found = await resolveLaunchResources(context, ordered);
  if (!found.ok) return { instances: [], errors: [found.error] };
  const { floatingNetwork, ...facts } = found.value;
  const userData = await userDataFor(context, ordered);
  if (!userData.ok) return { instances: [], errors: [userData.error] };
  const request = { ...ordered, userData: userData.value };
  const known = await listServers(context, request.runId);
  if (!known.ok) return { instances: [], errors: [known.error] };
  if (signal.aborted) return { instances: [], errors: [] };
  const group = context.settings.isClassic ? null : await ensureGroup(context, request, signal);
  if (group?.ok === false) return { instances: [], errors: [group.error] };
  const launch: LaunchState = {
    place: context,
    order: request,
    signal,
    facts,
    group: group?.value ?? null,
    machines: new Map(),
    asked: new Map(),
    exhausted: new Set(),
    errors: [],
    hasFatalError: false,
    isSequential: false,
  };
  keepKnown(launch, known.value);
  await launchInRounds(launch);
  if (!signal.aborted) launch.errors.push(...(await enableSelfDelete(context, request, [...launch.machines.values()], signal)));
  if (floatingNetwork !== null && !signal.aborted) await assignFloatingIps(launch, floatingNetwork);
  return { instances: [...launch.machines.values()], errors: launch.errors };
}

const namesOf = (request: CloudLaunchRequest): readonly string[] =>
  Array.from({ length: request.count }, (_none, index) => serverName(request, index));

function keepKnown({ order: request, machines }: LaunchState, servers: readonly ListedServer[]): void {
  const names = namesOf(request);
  for (const { name, instance } of servers)
    if (names.includes(name) && isAlive(instance) && !machines.has(name)) machines.set(name, instance);
}

async function launchInRounds(launch: LaunchState): Promise<void> {
  const { order: request, signal, machines } = launch;
  for (;;) {
    const missing = namesOf(request).flatMap((name, index) => {
      const candidate = candidatesOf(request).find((each) => !launch.exhausted.has(keyOf(each)));
      return machines.has(name) || candidate === undefined ? [] : [{ name, index, candidate }];
    });
    const isOver = (): boolean => signal.aborted || launch.hasFatalError;
    if (launch.isSequential) for (const each of missing) await createServer(launch, each);
    else await Promise.all(missing.map((each) => createServer(launch, each)));
    if (signal.aborted || !(await settle(launch))) return;
    if (missing.length === 0 || isOver()) return;
  }
}

const keyOf = ({ zone, machineType }: NovaPlacement): string => `${zone} ${machineType}`;

/** Tries the preferred type in every zone before the next type. */
function candidatesOf({ zones, machineTypes }: CloudLaunchRequest): readonly NovaPlacement[] {
  const candidateZones = zones.length > 0 ? zones : [null];
  return machineTypes.flatMap((machineType) => candidateZones.map((zone) => ({ zone, machineType })));
}

interface MissingServer {
  readonly name: string;
  readonly index: number;
  readonly candidate: NovaPlacement;
}

async function createServer(launch: LaunchState, { name, index, candidate }: MissingServer): Promise<void> {
  const { place: context, order: request, signal, facts, group, machines, asked, exhausted } = launch;
  const { api } = context;
  const { isSequential } = launch;
  const isWanted = (): boolean =>
    !signal.aborted && !launch.hasFatalError && launch.isSequential === isSequential && !exhausted.has(keyOf(candidate));
  if (!isWanted()) return;
  const action = `launch ${name} (${candidate.machineType}${candidate.zone === null ? '' : `, ${candidate.zone}`})`;
  const result = await api.findOrCreate<Instance>({
    isAbsent: true,
    signal,
    async find() {
      const servers = await listServers(context, request.runId);
      if (!servers.ok) return servers;
      return { ok: true, value: servers.value.find((each) => each.name === name && isAlive(each.instance))?.instance ?? null };
    },
    async create(): Promise<OpenStackResult<Instance>> {
      const body = serverBody(request, index, candidate, facts, group);
      const made = await api.call<{ server: { id: string } }>({
        service: 'compute',
        method: 'POST',
        path: '/servers',
        body,
        action,
        isWanted,
      });
      return made.ok ? { ok: true, value: pendingInstance(request, made.value.server.id, candidate) } : made;
    },
  });
  if (result.ok) {
    machines.set(name, result.value);
    asked.set(name, { candidate, isSequential });
    return;
  }
  // Another instance already recorded the error, or the launch was aborted.
  if (!isWanted()) return;
  recordError(launch, { candidate, isSequential }, result.error);
}

function recordError(launch: LaunchState, { candidate, isSequential }: Attempt, failure: CloudError): void {
  const { order: request, exhausted } = launch;
  if (failure.cause === 'quota' && !isSequential && request.count > 1) {
    launch.isSequential = true;
    return;
  }
  const isFull = ['capacity', 'quota', 'not-found'].includes(failure.cause);
  if (isFull ? !exhausted.has(keyOf(candidate)) : !launch.hasFatalError) launch.errors.push(failure);
  if (!isFull) launch.hasFatalError = true;
  // Quotas are per project, so the type is exhausted in the other zones too.
  const isShared = ({ machineType }: NovaPlacement): boolean => failure.cause === 'quota' && machineType === candidate.machineType;
  for (const each of isFull ? candidatesOf(request).filter((other) => keyOf(other) === keyOf(candidate) || isShared(other)) : [])
    exhausted.add(keyOf(each));
}

const pendingInstance = (
  { runId, orderId, expiresWallMs, region }: CloudLaunchRequest,
  id: string,
  { zone, machineType }: NovaPlacement,
): Instance => ({
  id,
  runId,
  orderId,
  expiresWallMs,
  region,
  zone,
  machineType,
  market: 'on-demand',
  state: 'pending',
  publicAddress: null,
  privateAddress: null,
});

/** Polls until no instance is building, and updates each to its last known state. Returns false if the list cannot be read. */
async function settle(launch: LaunchState): Promise<boolean> {
  const { place: context, order: request, signal, machines, errors } = launch;
  const unseen = new Map<string, number>();
  let failedPolls = 0;
  for (let poll = 0; poll < POLLS_MAX && machines.size > 0 && !signal.aborted; poll++) {
    const listed = await listServers(context, request.runId);
    if (!listed.ok) {
      if (++failedPolls < FAILED_POLLS_MAX) continue;
      errors.push(listed.error);
      return false;
    }
    failedPolls = 0;
    await deleteDuplicates(launch, listed.value);
    for (const [name, { id }] of [...machines]) {
      const seen = listed.value.find((server) => server.id === id);
      unseen.set(name, seen === undefined ? (unseen.get(name) ?? 0) + 1 : 0);
      if (seen !== undefined && isAlive(seen.instance)) machines.set(name, seen.instance);
      else if (seen !== undefined || unseen.get(name) === MISSED_LISTS_MAX) await handleLostServer(launch, name, seen);
    }
    if (![...machines.values()].some(({ state }) => state === 'pending')) return true;
    await context.components.sleep(POLL_MS, signal).catch((error: unknown) => {
      if (!signal.aborted) throw error;
    });
  }
  return true;
}

/** An attempt whose response was lost may have been executed after the lookup, creating a duplicate. */
async function deleteDuplicates({ place: context, machines }: LaunchState, servers: readonly ListedServer[]): Promise<void> {
  const duplicates = servers.filter(({ name, id, instance }) => isAlive(instance) && machines.has(name) && machines.get(name)?.id !== id);
  await Promise.all(duplicates.map(({ id, name }) => deleteServer(context, id, name)));
}

async function handleLostServer(launch: LaunchState, name: string, seen: ListedServer | undefined): Promise<void> {
  const { place: context, machines, asked } = launch;
  const id = machines.get(name)?.id ?? '';
  machines.delete(name);
  const before = asked.get(name);
  const failure = seen?.status === 'ERROR' ? await faultOf(context, id, name) : '';
  const cause = seen?.status === 'ERROR' ? causeOfFault(failure) : 'vendor';
  const message = `launch ${name}: ${failure || `its status is ${seen?.status ?? 'gone'}`}`;
  if (seen?.status === 'ERROR') {
    const kept = await deleteServer(context, id, name);
    if (!kept.ok) launch.errors.push(kept.error);
  }
  if (before === undefined) launch.errors.push(openStackError(context.provider, cause, message));
  else recordError(launch, before, openStackError(context.provider, cause, message));
}

/**
 * Fetches the server itself, because lists omit the fault of a server that was never scheduled (Nova keeps those in a
 * separate database).
 */
async function faultOf({ api }: OpenStackContext, id: string, name: string): Promise<string> {
  const path = `/servers/${id}`;
  const shown = await api.call<{ readonly server?: NovaServer }>({ service: 'compute', path, action: `get the fault of ${name}` });
  return shown.ok ? (shown.value.server?.fault?.message ?? '') : shown.error.message;
}

export async function deleteServer({ api }: OpenStackContext, id: string, name: string): Promise<OpenStackResult<null>> {
  const done = await api.call({ service: 'compute', method: 'DELETE', path: `/servers/${id}`, action: `delete ${name}` });
  return done.ok || done.error.cause === 'not-found' ? { ok: true, value: null } : done;
}

/** An instance that gets no floating IP is useless for this request, and is deleted. */
async function assignFloatingIps(launch: LaunchState, floatingNetwork: string): Promise<void> {
  const { place: context, order: request, machines, signal, errors } = launch;
  const known = await listFloatingIps(context, request.runId);
  if (!known.ok) {
    errors.push(known.error);
    return;
  }
  await Promise.all(
    namesOf(request).map(async (name, index) => {
      const machine = machines.get(name);
      if (machine === undefined || signal.aborted) return;
      const address = await assignFloatingIp(context, {
        order: request,
        index,
        serverId: machine.id,
        floatingNetwork,
        known: known.value,
        signal,
      });
      if (address.ok) return void machines.set(name, { ...machine, publicAddress: address.value });
      errors.push(address.error);
      if (signal.aborted) return;
      machines.delete(name);
      const kept = await deleteServer(context, machine.id, name);
      if (!kept.ok) errors.push(kept.error);
    }),
  );
}
