// Executes a launch request on GCE. Existing instances count toward it, and each missing one is inserted with a
// separate call, all concurrently.
//
// Each instance falls back through zones, then types, then markets (so spot of the second type comes before on-demand
// of the first). A candidate without capacity or quota is skipped for the other instances. Any other error stops the
// launch, because every instance would get it. An abort stops further calls, and the outcome includes the instances
// requested until then.

import type { CloudError, CloudLaunchRequest, Instance, LaunchOutcome } from '../../cloud.ts';
import { isAlive, newInstance } from '../../cloud.ts';
import { allocatesAddresses } from '../../existing-addresses.ts';
import type { Operation, OperationResult } from './compute-api.ts';
import { fetchImageSizeGB, type GceContext, listGceInstances } from './context.ts';
import { ALREADY_EXISTS, isMaintenancePolicyError } from './errors.ts';
import { findStaticAddresses } from './existing-addresses.ts';
import {
  type GcePlacement,
  type GoogleInstance,
  gceInstanceName,
  insertBody,
  instanceFromGce,
  requestIdOf,
  type StaticAddress,
} from './instance.ts';
import { type InstanceWatch, watchInstances } from './instance-watch.ts';
import { openMeshPort, releaseAddress, reserveAddress } from './network-resources.ts';
import { fetchExistingRules } from './validate-network.ts';

/** State that all instances of a request share. */
interface LaunchState {
  readonly request: CloudLaunchRequest;
  readonly signal: AbortSignal;
  readonly zones: readonly string[];
  readonly imageGb: number;
  /** The operator's addresses, by the index of their instance. */
  readonly existingAddresses: readonly StaticAddress[];
  readonly watch: InstanceWatch;
  /** Machine types for which GCE rejected the default onHostMaintenance policy. */
  readonly flippedMaintenanceTypes: Set<string>;
  /** Candidates without capacity or quota, by `keyOf`. */
  readonly exhausted: Set<string>;
  readonly errors: CloudError[];
  /** Set after an error that every instance would get. */
  hasFatalError: boolean;
}

export async function launchGceInstances(
  context: GceContext,
  request: CloudLaunchRequest,
  zones: readonly string[],
  signal: AbortSignal,
): Promise<LaunchOutcome> {
  const listed = await listGceInstances(context, request.region, request.runId);
  if (!listed.ok) return { instances: [], errors: [listed.error] };
  const { listedInstances, incompleteError } = listed.value;
  // The list is incomplete, so an instance of this request may already exist.
  if (incompleteError !== null) return { instances: [], errors: [incompleteError] };
  const image = await fetchImageSizeGB(context, request);
  if (!image.ok) return { instances: [], errors: [image.error] };
  const existingAddresses = await findStaticAddresses(context, request);
  if (!existingAddresses.ok) return { instances: [], errors: [existingAddresses.error] };
  if (signal.aborted) return { instances: [], errors: [] };
  const firewallError = await openMeshPort(context, request);
  if (firewallError !== null) return { instances: [], errors: [firewallError] };
  const rules = await fetchExistingRules(context, request);
  if (!rules.ok) return { instances: [], errors: [rules.error] };
  // One target tag selects a rule. Each further tag could select unrelated rules.
  const { networkTags = [] } = request;
  const ruleTags = rules.value.flatMap(({ targetTags = [] }) =>
    targetTags.some((tag) => networkTags.includes(tag)) ? [] : targetTags.slice(0, 1),
  );
  const state: LaunchState = {
    request: { ...request, networkTags: [...new Set([...networkTags, ...ruleTags])] },
    signal,
    zones,
    imageGb: image.value,
    existingAddresses: existingAddresses.value,
    watch: watchInstances(context, { region: request.region, runId: request.runId, signal }),
    flippedMaintenanceTypes: new Set(),
    exhausted: new Set(),
    errors: [],
    hasFatalError: false,
  };
  const byName = new Map(listedInstances.map(({ name, instance }) => [name, instance]));
  const indexes = Array.from({ length: request.count }, (_, index) => index);
  const launched = await Promise.all(
    indexes.map(async (index) => {
      const existing = byName.get(gceInstanceName(request, index));
      return existing !== undefined && isAlive(existing) ? existing : launchInstance(context, state, index);
    }),
  );
  return { instances: launched.filter((instance) => instance !== null), errors: state.errors };
}

async function launchInstance(context: GceContext, state: LaunchState, index: number): Promise<Instance | null> {
  const { request, signal } = state;
  if (signal.aborted || state.hasFatalError) return null;
  if (!allocatesAddresses(request)) return tryCandidates(context, state, index, state.existingAddresses[index] ?? null);
  const reserved = await reserveAddress(context, request, index);
  if (!reserved.ok) return failLaunch(state, reserved.error);
  const instance = await tryCandidates(context, state, index, { natIP: reserved.value });
  if (instance === null) {
    const releaseError = await releaseAddress(context, request.region, gceInstanceName(request, index));
    if (releaseError !== null) state.errors.push(releaseError);
  }
  return instance;
}

async function tryCandidates(
  context: GceContext,
  state: LaunchState,
  index: number,
  address: StaticAddress | null,
): Promise<Instance | null> {
  const { request, signal, exhausted } = state;
  for (const candidate of candidatesOf(request, state.zones, index)) {
    if (signal.aborted || state.hasFatalError) return null;
    if (exhausted.has(keyOf(candidate))) continue;
    const outcome = await insertInstance(context, state, index, candidate, address);
    if (outcome === null) continue;
    if ('instance' in outcome) return outcome.instance;
    const { error } = outcome;
    if (!['capacity', 'quota', 'not-found'].includes(error.cause)) return failLaunch(state, error);
    if (!exhausted.has(keyOf(candidate))) state.errors.push(error);
    // Quotas are regional, so the type is exhausted in the other zones too.
    const zones = error.cause === 'quota' ? state.zones : [candidate.zone];
    for (const zone of zones) exhausted.add(keyOf({ ...candidate, zone }));
  }
  return null;
}

function failLaunch(state: LaunchState, error: CloudError): null {
  if (!state.hasFatalError) state.errors.push(error);
  state.hasFatalError = true;
  return null;
}

const keyOf = ({ zone, machineType, market }: GcePlacement): string => `${zone} ${machineType} ${market}`;

/** If the request names no zones, the instances are spread across all of them. */
export function candidatesOf(request: CloudLaunchRequest, zones: readonly string[], index: number): readonly GcePlacement[] {
  const first = request.zones.length > 0 ? 0 : index % Math.max(1, zones.length);
  const rotatedZones = [...zones.slice(first), ...zones.slice(0, first)];
  return request.markets.flatMap((market) =>
    request.machineTypes.flatMap((machineType) => rotatedZones.map((zone) => ({ zone, machineType, market }))),
  );
}

/** Null if the call was skipped because another instance ruled it out while it was queued. */
type InsertOutcome = { readonly instance: Instance } | { readonly error: CloudError } | null;

async function insertInstance(
  context: GceContext,
  state: LaunchState,
  index: number,
  candidate: GcePlacement,
  address: StaticAddress | null,
): Promise<InsertOutcome> {
  const { request, signal } = state;
  const { api, projectPath } = context;
  const { zone, machineType, market } = candidate;
  const name = gceInstanceName(request, index);
  const action = `launch ${name} (${machineType}, ${market}) in ${zone}`;
  const path = `${projectPath}/zones/${zone}/instances`;
  const isMaintenanceFlipped = state.flippedMaintenanceTypes.has(machineType);
  const requestIdParts = [
    'machine',
    request.runId,
    request.orderId,
    String(index),
    zone,
    machineType,
    market,
    ...(isMaintenanceFlipped ? ['turned'] : []),
  ];
  const query = { requestId: requestIdOf(...requestIdParts) };
  const body = insertBody(request, index, candidate, context, { address, imageGb: state.imageGb, isMaintenanceFlipped });
  const isWanted = (): boolean => !signal.aborted && !state.hasFatalError && !state.exhausted.has(keyOf(candidate));
  const inserted = await api.call<Operation>({ method: 'POST', path, query, body, action, isWanted });
  if (!inserted.ok && !isWanted()) return null;
  const id = `${zone}/${name}`;
  const wait = { scopePath: `${projectPath}/zones/${zone}`, action, signal, watch: () => state.watch.created(id) };
  const result: OperationResult = inserted.ok ? await api.waitForOperation(inserted.value, wait) : inserted;
  // GCE accepted the request, so the instance may exist. It is counted, so that it can join and is deleted at teardown.
  if (result.isUnknown) return { instance: newInstance(request, { id, ...candidate }) };
  const seen = state.watch.lastSeen(id);
  if (result.ok && seen?.state === 'running') return { instance: seen };
  if (!result.ok && isMaintenancePolicyError(result.error)) {
    if (market === 'spot') return { error: noSpotError(result.error) };
    if (isMaintenanceFlipped) return { error: result.error };
    state.flippedMaintenanceTypes.add(machineType);
    return insertInstance(context, state, index, candidate, address);
  }
  if (!result.ok && result.error.code !== ALREADY_EXISTS) return { error: result.error };
  const existing = await api.call<GoogleInstance>({ path: `${path}/${name}`, action });
  const instance = existing.ok ? instanceFromGce(existing.value) : null;
  if (instance !== null && instance.runId === request.runId && instance.orderId === request.orderId && isAlive(instance))
    return { instance };
  if (!result.ok) return { error: result.error };
  // The instance was created but is not visible: it was preempted immediately, or the lookup failed.
  return existing.ok || existing.error.cause === 'not-found'
    ? { error: vanishedError(name, zone) }
    : { instance: newInstance(request, { id, ...candidate }) };
}

/** Spot instances support only one onHostMaintenance policy. Another market may offer the type. */
const noSpotError = (error: CloudError): CloudError => ({
  ...error,
  cause: 'not-found',
  hint: 'Google has no spot instances of this type: use @spot+ to fall back to on-demand, or omit @spot',
});

const vanishedError = (name: string, zone: string): CloudError => ({
  code: 'QUILT_GCE_VANISHED',
  message: `gce: ${name} in ${zone} was launched but has already terminated`,
  cause: 'capacity',
  hint: 'a spot instance was preempted immediately, or this request was launched before: launch with a new run ID',
});
