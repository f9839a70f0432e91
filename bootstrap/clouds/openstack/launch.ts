// Executes a launch request on OpenStack, in rounds. Existing instances count toward it; each missing one is created
// with the first flavor and zone that is not exhausted, and all are polled until none is building.
//
// Nova reports a lack of capacity only then (status ERROR), so such an instance is deleted and retried with the next
// candidate in the next round. Any other error stops the launch, because every instance would get it. Duplicates of a
// name are deleted.

import type { CloudError, CloudLaunchRequest, Instance, LaunchOutcome } from '../../cloud.ts';
import { isAlive, newInstance } from '../../cloud.ts';
import { deleteResource } from './api.ts';
import { type ListedServer, listServers, type OpenStackContext, resolveLaunchResources } from './context.ts';
import { causeOfFault, openStackError } from './errors.ts';
import { attachFloatingIp } from './existing-addresses.ts';
import type { OpenStackResult } from './identity.ts';
import { assignFloatingIp, ensureGroup, listFloatingIps } from './network-resources.ts';
import { enableSelfDelete, userDataFor } from './self-delete.ts';
import { type LaunchResources, type NovaPlacement, type NovaServer, serverBody, serverName } from './server.ts';

interface Attempt {
  readonly candidate: NovaPlacement;
  readonly isSequential: boolean;
}

interface LaunchState {
  readonly context: OpenStackContext;
  readonly request: CloudLaunchRequest;
  readonly signal: AbortSignal;
  readonly resources: LaunchResources;
  readonly group: string | null;
  /** Instances by name. */
  readonly instances: Map<string, Instance>;
  readonly attempts: Map<string, Attempt>;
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
  originalRequest: CloudLaunchRequest,
  signal: AbortSignal,
): Promise<LaunchOutcome> {
  const found = await resolveLaunchResources(context, originalRequest);
  if (!found.ok) return { instances: [], errors: [found.error] };
  const { floatingNetwork, ...resources } = found.value;
  const userData = await userDataFor(context, originalRequest);
  if (!userData.ok) return { instances: [], errors: [userData.error] };
  const request = { ...originalRequest, userData: userData.value };
  const listed = await listServers(context, request.runId);
  if (!listed.ok) return { instances: [], errors: [listed.error] };
  if (signal.aborted) return { instances: [], errors: [] };
  const group = context.settings.isClassic || request.firewalls !== undefined ? null : await ensureGroup(context, request, signal);
  if (group?.ok === false) return { instances: [], errors: [group.error] };
  const launch: LaunchState = {
    context,
    request,
    signal,
    resources,
    group: group?.value ?? null,
    instances: new Map(),
    attempts: new Map(),
    exhausted: new Set(),
    errors: [],
    hasFatalError: false,
    isSequential: false,
  };
  adoptExistingServers(launch, listed.value);
  await launchInRounds(launch);
  if (!signal.aborted) launch.errors.push(...(await enableSelfDelete(context, request, [...launch.instances.values()], signal)));
  if (!signal.aborted) await assignFloatingIps(launch, floatingNetwork);
  return { instances: [...launch.instances.values()], errors: launch.errors };
}

const serverNamesOf = (request: CloudLaunchRequest): readonly string[] =>
  Array.from({ length: request.count }, (_, index) => serverName(request, index));

function adoptExistingServers({ request, instances }: LaunchState, servers: readonly ListedServer[]): void {
  const names = serverNamesOf(request);
  for (const { name, instance } of servers)
    if (names.includes(name) && isAlive(instance) && !instances.has(name)) instances.set(name, instance);
}

async function launchInRounds(launch: LaunchState): Promise<void> {
  const { request, signal, instances } = launch;
  for (;;) {
    const missing = serverNamesOf(request).flatMap((name, index) => {
      const candidate = candidatesOf(request).find((each) => !launch.exhausted.has(keyOf(each)));
      return instances.has(name) || candidate === undefined ? [] : [{ name, index, candidate }];
    });
    const shouldStop = (): boolean => signal.aborted || launch.hasFatalError;
    if (launch.isSequential) for (const each of missing) await createServer(launch, each);
    else await Promise.all(missing.map((each) => createServer(launch, each)));
    if (signal.aborted || !(await waitUntilBuilt(launch))) return;
    if (missing.length === 0 || shouldStop()) return;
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
  const { context, request, signal, resources, group, instances, attempts, exhausted } = launch;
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
      const body = serverBody(request, index, candidate, resources, group);
      const created = await api.call<{ server: { id: string } }>({
        service: 'compute',
        method: 'POST',
        path: '/servers',
        body,
        action,
        isWanted,
      });
      return created.ok ? { ok: true, value: newInstance(request, { id: created.value.server.id, ...candidate }) } : created;
    },
  });
  if (result.ok) {
    instances.set(name, result.value);
    attempts.set(name, { candidate, isSequential });
    return;
  }
  // Another instance already recorded the error, or the launch was aborted.
  if (!isWanted()) return;
  recordError(launch, { candidate, isSequential }, result.error);
}

function recordError(launch: LaunchState, { candidate, isSequential }: Attempt, failure: CloudError): void {
  const { request, exhausted } = launch;
  if (failure.cause === 'quota' && !isSequential && request.count > 1) {
    launch.isSequential = true;
    return;
  }
  const isCandidateExhausted = ['capacity', 'quota', 'not-found'].includes(failure.cause);
  if (isCandidateExhausted ? !exhausted.has(keyOf(candidate)) : !launch.hasFatalError) launch.errors.push(failure);
  if (!isCandidateExhausted) launch.hasFatalError = true;
  // Quotas are per project, so the type is exhausted in the other zones too.
  const sharesQuota = ({ machineType }: NovaPlacement): boolean => failure.cause === 'quota' && machineType === candidate.machineType;
  for (const each of isCandidateExhausted
    ? candidatesOf(request).filter((other) => keyOf(other) === keyOf(candidate) || sharesQuota(other))
    : [])
    exhausted.add(keyOf(each));
}

/** Polls until no instance is building, and updates each to its last known state. Returns false if the list cannot be read. */
async function waitUntilBuilt(launch: LaunchState): Promise<boolean> {
  const { context, request, signal, instances, errors } = launch;
  const missedLists = new Map<string, number>();
  let failedPolls = 0;
  for (let poll = 0; poll < POLLS_MAX && instances.size > 0 && !signal.aborted; poll++) {
    const listed = await listServers(context, request.runId);
    if (!listed.ok) {
      if (++failedPolls < FAILED_POLLS_MAX) continue;
      errors.push(listed.error);
      return false;
    }
    failedPolls = 0;
    await deleteDuplicates(launch, listed.value);
    for (const [name, { id }] of [...instances]) {
      const seen = listed.value.find((server) => server.id === id);
      missedLists.set(name, seen === undefined ? (missedLists.get(name) ?? 0) + 1 : 0);
      if (seen !== undefined && isAlive(seen.instance)) instances.set(name, seen.instance);
      else if (seen !== undefined || missedLists.get(name) === MISSED_LISTS_MAX) await handleLostServer(launch, name, seen);
    }
    if (![...instances.values()].some(({ state }) => state === 'pending')) return true;
    await context.components.sleep(POLL_MS, signal).catch((error: unknown) => {
      if (!signal.aborted) throw error;
    });
  }
  return true;
}

/** An attempt whose response was lost may have been executed after the lookup, creating a duplicate. */
async function deleteDuplicates({ context, instances }: LaunchState, servers: readonly ListedServer[]): Promise<void> {
  const duplicates = servers.filter(({ name, id, instance }) => isAlive(instance) && instances.has(name) && instances.get(name)?.id !== id);
  await Promise.all(duplicates.map(({ id, name }) => deleteServer(context, id, name)));
}

async function handleLostServer(launch: LaunchState, name: string, seen: ListedServer | undefined): Promise<void> {
  const { context, instances, attempts } = launch;
  const id = instances.get(name)?.id ?? '';
  instances.delete(name);
  const attempt = attempts.get(name);
  const failure = seen?.status === 'ERROR' ? await fetchFaultMessage(context, id, name) : '';
  const cause = seen?.status === 'ERROR' ? causeOfFault(failure) : 'vendor';
  const message = `launch ${name}: ${failure || `its status is ${seen?.status ?? 'gone'}`}`;
  if (seen?.status === 'ERROR') {
    const deleteError = await deleteServer(context, id, name);
    if (deleteError !== null) launch.errors.push(deleteError);
  }
  if (attempt === undefined) launch.errors.push(openStackError(context.provider, cause, message));
  else recordError(launch, attempt, openStackError(context.provider, cause, message));
}

/**
 * Fetches the server itself, because lists omit the fault of a server that was never scheduled (Nova keeps those in a
 * separate database).
 */
async function fetchFaultMessage({ api }: OpenStackContext, id: string, name: string): Promise<string> {
  const path = `/servers/${id}`;
  const response = await api.call<{ readonly server?: NovaServer }>({ service: 'compute', path, action: `get the fault of ${name}` });
  return response.ok ? (response.value.server?.fault?.message ?? '') : response.error.message;
}

export const deleteServer = ({ api }: OpenStackContext, id: string, name: string): Promise<CloudError | null> =>
  deleteResource(api, 'compute', `/servers/${id}`, name);

type AssignAddress = (serverId: string, index: number) => Promise<OpenStackResult<string>>;

/** Returns null if the instances need no floating IPs. */
async function addressAssignerFor(
  { context, request, signal }: LaunchState,
  floatingNetwork: string | null,
): Promise<AssignAddress | null> {
  const { existingAddresses } = request;
  if (existingAddresses !== undefined) return (serverId, index) => attachFloatingIp(context, serverId, existingAddresses[index] ?? '');
  if (floatingNetwork === null) return null;
  const known = await listFloatingIps(context, request.runId);
  return async (serverId, index) =>
    known.ok ? assignFloatingIp(context, { request, index, serverId, floatingNetwork, known: known.value, signal }) : known;
}

/** An instance that gets no floating IP is useless for this request, and is deleted. */
async function assignFloatingIps(launch: LaunchState, floatingNetwork: string | null): Promise<void> {
  const { context, request, instances, signal, errors } = launch;
  const assignAddress = await addressAssignerFor(launch, floatingNetwork);
  if (assignAddress === null) return;
  await Promise.all(
    serverNamesOf(request).map(async (name, index) => {
      const instance = instances.get(name);
      if (instance === undefined || signal.aborted) return;
      const address = await assignAddress(instance.id, index);
      if (address.ok) return void instances.set(name, { ...instance, publicAddress: address.value });
      if (!errors.includes(address.error)) errors.push(address.error);
      if (signal.aborted) return;
      instances.delete(name);
      const deleteError = await deleteServer(context, instance.id, name);
      if (deleteError !== null) errors.push(deleteError);
    }),
  );
}
