// Executes a launch request on GCE. Existing instances count toward it, and each missing one is inserted with a
// separate call, all concurrently.
//
// Each instance falls back through zones, then types, then markets (so spot of the second type comes before on-demand
// of the first). A candidate without capacity or quota is skipped for the other instances. Any other error stops the
// launch, because every instance would get it. An abort stops further calls, and the outcome includes the instances
// requested until then.

import type { Instance, LaunchOrder, LaunchOutcome, Refusal } from '../../cloud.ts';
import type { Finished, Operation } from './compute-api.ts';
import { type Candidate, type GoogleInstance, insertBody, instanceFrom, machineName, requestIdOf } from './machine.ts';
import { type MachineWatch, watchMachines } from './machine-watch.ts';
import { imageSize, listMachines, type Place } from './place.ts';
import { EXISTS, isOfRepairs } from './refusals.ts';
import { openMeshPort, releaseAddress, reserveAddress } from './surroundings.ts';

/** State that all instances of a request share. */
interface OrderState {
  readonly order: LaunchOrder;
  readonly signal: AbortSignal;
  readonly zones: readonly string[];
  readonly imageGb: number;
  readonly watch: MachineWatch;
  /** Machine types for which GCE rejected the default onHostMaintenance policy. */
  readonly turned: Set<string>;
  /** Candidates without capacity or quota, by `keyOf`. */
  readonly exhausted: Set<string>;
  readonly refusals: Refusal[];
  /** Set after an error that every instance would get. */
  isHopeless: boolean;
}

export async function launchOrder(place: Place, order: LaunchOrder, zones: readonly string[], signal: AbortSignal): Promise<LaunchOutcome> {
  const known = await listMachines(place, order.region, order.runId);
  if (!known.ok) return { instances: [], refusals: [known.refusal] };
  const { machines, unseen } = known.value;
  // The list is incomplete, so an instance of this request may already exist.
  if (unseen !== null) return { instances: [], refusals: [unseen] };
  const image = await imageSize(place, order);
  if (!image.ok) return { instances: [], refusals: [image.refusal] };
  if (signal.aborted) return { instances: [], refusals: [] };
  const closed = await openMeshPort(place, order);
  if (closed !== null) return { instances: [], refusals: [closed] };
  const state: OrderState = {
    order,
    signal,
    zones,
    imageGb: image.value,
    watch: watchMachines(place, { region: order.region, runId: order.runId, signal }),
    turned: new Set(),
    exhausted: new Set(),
    refusals: [],
    isHopeless: false,
  };
  const byName = new Map(machines.map(({ name, instance }) => [name, instance]));
  const indexes = Array.from({ length: order.count }, (_none, index) => index);
  const made = await Promise.all(
    indexes.map(async (index) => {
      const there = byName.get(machineName(order, index));
      return there !== undefined && isAlive(there) ? there : obtain(place, state, index);
    }),
  );
  return { instances: made.filter((instance) => instance !== null), refusals: state.refusals };
}

export const isAlive = ({ state }: Instance): boolean => state === 'pending' || state === 'running';

async function obtain(place: Place, state: OrderState, index: number): Promise<Instance | null> {
  const { order, signal } = state;
  if (signal.aborted || state.isHopeless) return null;
  let address: string | null = null;
  if (order.address === 'reserved') {
    const reserved = await reserveAddress(place, order, index);
    if (!reserved.ok) return hopeless(state, reserved.refusal);
    address = reserved.value;
  }
  const instance = await tryAll(place, state, index, address);
  if (instance === null && address !== null) {
    const kept = await releaseAddress(place, order.region, machineName(order, index));
    if (kept !== null) state.refusals.push(kept);
  }
  return instance;
}

async function tryAll(place: Place, state: OrderState, index: number, address: string | null): Promise<Instance | null> {
  const { order, signal, exhausted } = state;
  for (const candidate of candidatesOf(order, state.zones, index)) {
    if (signal.aborted || state.isHopeless) return null;
    if (exhausted.has(keyOf(candidate))) continue;
    const outcome = await askFor(place, state, index, candidate, address);
    if (outcome === null) continue;
    if ('instance' in outcome) return outcome.instance;
    const { refusal } = outcome;
    if (!['capacity', 'quota', 'not-found'].includes(refusal.cause)) return hopeless(state, refusal);
    if (!exhausted.has(keyOf(candidate))) state.refusals.push(refusal);
    // Quotas are regional, so the type is exhausted in the other zones too.
    const zones = refusal.cause === 'quota' ? state.zones : [candidate.zone];
    for (const zone of zones) exhausted.add(keyOf({ ...candidate, zone }));
  }
  return null;
}

function hopeless(state: OrderState, refusal: Refusal): null {
  if (!state.isHopeless) state.refusals.push(refusal);
  state.isHopeless = true;
  return null;
}

const keyOf = ({ zone, machineType, market }: Candidate): string => `${zone} ${machineType} ${market}`;

/** If the request names no zones, the instances are spread across all of them. */
export function candidatesOf(order: LaunchOrder, zones: readonly string[], index: number): readonly Candidate[] {
  const first = order.zones.length > 0 ? 0 : index % Math.max(1, zones.length);
  const turned = [...zones.slice(first), ...zones.slice(0, first)];
  return order.markets.flatMap((market) =>
    order.machineTypes.flatMap((machineType) => turned.map((zone) => ({ zone, machineType, market }))),
  );
}

/** Null if the call was skipped because another instance ruled it out while it was queued. */
type Asked = { readonly instance: Instance } | { readonly refusal: Refusal } | null;

async function askFor(place: Place, state: OrderState, index: number, candidate: Candidate, address: string | null): Promise<Asked> {
  const { order, signal } = state;
  const { api, projectPath } = place;
  const { zone, machineType, market } = candidate;
  const name = machineName(order, index);
  const doing = `launch ${name} (${machineType}, ${market}) in ${zone}`;
  const path = `${projectPath}/zones/${zone}/instances`;
  const isTurned = state.turned.has(machineType);
  const words = ['machine', order.runId, order.orderId, String(index), zone, machineType, market, ...(isTurned ? ['turned'] : [])];
  const query = { requestId: requestIdOf(...words) };
  const body = insertBody(order, index, candidate, place, { address, imageGb: state.imageGb, isTurned });
  const isWanted = (): boolean => !signal.aborted && !state.isHopeless && !state.exhausted.has(keyOf(candidate));
  const asked = await api.call<Operation>({ method: 'POST', path, query, body, doing, isWanted });
  if (!asked.ok && !isWanted()) return null;
  const id = `${zone}/${name}`;
  const wait = { scopePath: `${projectPath}/zones/${zone}`, doing, signal, watch: () => state.watch.created(id) };
  const done: Finished = asked.ok ? await api.finish(asked.value, wait) : asked;
  // GCE accepted the request, so the instance may exist. It is counted, so that it can join and is deleted at teardown.
  if (done.isUnknown) return { instance: asOrdered(order, name, candidate) };
  const seen = state.watch.lastSeen(id);
  if (done.ok && seen?.state === 'running') return { instance: seen };
  if (!done.ok && isOfRepairs(done.refusal)) {
    if (market === 'spot') return { refusal: noSpot(done.refusal) };
    if (isTurned) return { refusal: done.refusal };
    state.turned.add(machineType);
    return askFor(place, state, index, candidate, address);
  }
  if (!done.ok && done.refusal.code !== EXISTS) return { refusal: done.refusal };
  const there = await api.call<GoogleInstance>({ path: `${path}/${name}`, doing });
  const instance = there.ok ? instanceFrom(there.value) : null;
  if (instance !== null && instance.runId === order.runId && instance.orderId === order.orderId && isAlive(instance)) return { instance };
  if (!done.ok) return { refusal: done.refusal };
  // The instance was created but is not visible: it was preempted immediately, or the lookup failed.
  return there.ok || there.refusal.cause === 'not-found'
    ? { refusal: vanished(name, zone) }
    : { instance: asOrdered(order, name, candidate) };
}

const asOrdered = (
  { runId, orderId, expiresWallMs, region }: LaunchOrder,
  name: string,
  { zone, machineType, market }: Candidate,
): Instance => ({
  id: `${zone}/${name}`,
  runId,
  orderId,
  expiresWallMs,
  region,
  zone,
  machineType,
  market,
  state: 'pending',
  publicAddress: null,
  privateAddress: null,
});

/** Spot instances support only one onHostMaintenance policy. Another market may offer the type. */
const noSpot = (refusal: Refusal): Refusal => ({
  ...refusal,
  cause: 'not-found',
  hint: 'Google has no spot instances of this type: use @spot+ to fall back to on-demand, or omit @spot',
});

const vanished = (name: string, zone: string): Refusal => ({
  code: 'QUILT_GCE_VANISHED',
  message: `gce: ${name} in ${zone} was launched but has already terminated`,
  cause: 'capacity',
  hint: 'a spot instance was preempted immediately, or this request was launched before: launch with a new run ID',
});
