// Executes a launch request on OpenStack, in rounds. Existing instances count toward it; each missing one is created
// with the first flavor and zone that is not exhausted, and all are polled until none is building.
//
// Nova reports a lack of capacity only then (status ERROR), so such an instance is deleted and retried with the next
// candidate in the next round. Any other error stops the launch, because every instance would get it. Duplicates of a
// name are deleted.

import type { Instance, LaunchOrder, LaunchOutcome, Refusal } from '../../cloud.ts';
import type { Answer } from './identity.ts';
import { findFacts, type ListedServer, listServers, type Place } from './place.ts';
import { causeOfFault, refusal } from './refusals.ts';
import { letEndThemselves, userDataFor } from './self-end.ts';
import { type Candidate, isAlive, type LaunchFacts, type Server, serverBody, serverName } from './server.ts';
import { ensureGroup, floatingAddressesOf, provideAddress } from './surroundings.ts';

interface Asked {
  readonly candidate: Candidate;
  readonly isOneByOne: boolean;
}

interface Launch {
  readonly place: Place;
  readonly order: LaunchOrder;
  readonly signal: AbortSignal;
  readonly facts: LaunchFacts;
  readonly group: string | null;
  /** Instances by name. */
  readonly machines: Map<string, Instance>;
  readonly asked: Map<string, Asked>;
  /** Candidates without capacity or quota, by `keyOf`. */
  readonly exhausted: Set<string>;
  readonly refusals: Refusal[];
  /** Set after an error that every instance would get. */
  isHopeless: boolean;
  /**
   * Near a quota limit, concurrent requests may all fail although some would fit. After the first quota error,
   * instances are therefore created sequentially.
   */
  isOneByOne: boolean;
}

const LOOK_MS = 2_000;
/** A degraded cloud builds for minutes. Instances that are still building after the last poll are returned as pending. */
const LOOKS_MAX = 150;
/** Lists can lag, so an instance counts as gone only after it is missing from this many consecutive lists. */
const UNSEEN_MAX = 5;
/** A failed list does not indicate the servers' state. After this many consecutive failures, their last known state is kept. */
const FAILED_LOOKS_MAX = 5;

export async function launchOrder(place: Place, ordered: LaunchOrder, signal: AbortSignal): Promise<LaunchOutcome> {
  const found = await findFacts(place, ordered);
  if (!found.ok) return { instances: [], refusals: [found.refusal] };
  const { floatingNetwork, ...facts } = found.value;
  const userData = await userDataFor(place, ordered);
  if (!userData.ok) return { instances: [], refusals: [userData.refusal] };
  const order = { ...ordered, userData: userData.value };
  const known = await listServers(place, order.runId);
  if (!known.ok) return { instances: [], refusals: [known.refusal] };
  if (signal.aborted) return { instances: [], refusals: [] };
  const group = place.settings.isClassic ? null : await ensureGroup(place, order, signal);
  if (group?.ok === false) return { instances: [], refusals: [group.refusal] };
  const launch: Launch = {
    place,
    order,
    signal,
    facts,
    group: group?.value ?? null,
    machines: new Map(),
    asked: new Map(),
    exhausted: new Set(),
    refusals: [],
    isHopeless: false,
    isOneByOne: false,
  };
  keepKnown(launch, known.value);
  await inRounds(launch);
  if (!signal.aborted) launch.refusals.push(...(await letEndThemselves(place, order, [...launch.machines.values()], signal)));
  if (floatingNetwork !== null && !signal.aborted) await provideAddresses(launch, floatingNetwork);
  return { instances: [...launch.machines.values()], refusals: launch.refusals };
}

const namesOf = (order: LaunchOrder): readonly string[] => Array.from({ length: order.count }, (_none, index) => serverName(order, index));

function keepKnown({ order, machines }: Launch, servers: readonly ListedServer[]): void {
  const names = namesOf(order);
  for (const { name, instance } of servers)
    if (names.includes(name) && isAlive(instance) && !machines.has(name)) machines.set(name, instance);
}

async function inRounds(launch: Launch): Promise<void> {
  const { order, signal, machines } = launch;
  for (;;) {
    const missing = namesOf(order).flatMap((name, index) => {
      const candidate = candidatesOf(order).find((each) => !launch.exhausted.has(keyOf(each)));
      return machines.has(name) || candidate === undefined ? [] : [{ name, index, candidate }];
    });
    const isOver = (): boolean => signal.aborted || launch.isHopeless;
    if (launch.isOneByOne) for (const each of missing) await ask(launch, each);
    else await Promise.all(missing.map((each) => ask(launch, each)));
    if (signal.aborted || !(await settle(launch))) return;
    if (missing.length === 0 || isOver()) return;
  }
}

const keyOf = ({ zone, machineType }: Candidate): string => `${zone} ${machineType}`;

/** Tries the preferred type in every zone before the next type. */
function candidatesOf({ zones, machineTypes }: LaunchOrder): readonly Candidate[] {
  const places = zones.length > 0 ? zones : [null];
  return machineTypes.flatMap((machineType) => places.map((zone) => ({ zone, machineType })));
}

interface Wanted {
  readonly name: string;
  readonly index: number;
  readonly candidate: Candidate;
}

async function ask(launch: Launch, { name, index, candidate }: Wanted): Promise<void> {
  const { place, order, signal, facts, group, machines, asked, exhausted } = launch;
  const { api } = place;
  const { isOneByOne } = launch;
  const isWanted = (): boolean =>
    !signal.aborted && !launch.isHopeless && launch.isOneByOne === isOneByOne && !exhausted.has(keyOf(candidate));
  if (!isWanted()) return;
  const doing = `launch ${name} (${candidate.machineType}${candidate.zone === null ? '' : `, ${candidate.zone}`})`;
  const answer = await api.lookOrMake<Instance>({
    isAbsent: true,
    signal,
    async look() {
      const servers = await listServers(place, order.runId);
      if (!servers.ok) return servers;
      return { ok: true, value: servers.value.find((each) => each.name === name && isAlive(each.instance))?.instance ?? null };
    },
    async make(): Promise<Answer<Instance>> {
      const body = serverBody(order, index, candidate, facts, group);
      const made = await api.call<{ server: { id: string } }>({
        service: 'compute',
        method: 'POST',
        path: '/servers',
        body,
        doing,
        isWanted,
      });
      return made.ok ? { ok: true, value: asOrdered(order, made.value.server.id, candidate) } : made;
    },
  });
  if (answer.ok) {
    machines.set(name, answer.value);
    asked.set(name, { candidate, isOneByOne });
    return;
  }
  // Another instance already recorded the error, or the launch was aborted.
  if (!isWanted()) return;
  noteRefusal(launch, { candidate, isOneByOne }, answer.refusal);
}

function noteRefusal(launch: Launch, { candidate, isOneByOne }: Asked, said: Refusal): void {
  const { order, exhausted } = launch;
  if (said.cause === 'quota' && !isOneByOne && order.count > 1) {
    launch.isOneByOne = true;
    return;
  }
  const isFull = ['capacity', 'quota', 'not-found'].includes(said.cause);
  if (isFull ? !exhausted.has(keyOf(candidate)) : !launch.isHopeless) launch.refusals.push(said);
  if (!isFull) launch.isHopeless = true;
  // Quotas are per project, so the type is exhausted in the other zones too.
  const isShared = ({ machineType }: Candidate): boolean => said.cause === 'quota' && machineType === candidate.machineType;
  for (const each of isFull ? candidatesOf(order).filter((other) => keyOf(other) === keyOf(candidate) || isShared(other)) : [])
    exhausted.add(keyOf(each));
}

const asOrdered = ({ runId, orderId, expiresWallMs, region }: LaunchOrder, id: string, { zone, machineType }: Candidate): Instance => ({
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
async function settle(launch: Launch): Promise<boolean> {
  const { place, order, signal, machines, refusals } = launch;
  const unseen = new Map<string, number>();
  let failedLooks = 0;
  for (let look = 0; look < LOOKS_MAX && machines.size > 0 && !signal.aborted; look++) {
    const listed = await listServers(place, order.runId);
    if (!listed.ok) {
      if (++failedLooks < FAILED_LOOKS_MAX) continue;
      refusals.push(listed.refusal);
      return false;
    }
    failedLooks = 0;
    await takeAwayDoubles(launch, listed.value);
    for (const [name, { id }] of [...machines]) {
      const seen = listed.value.find((server) => server.id === id);
      unseen.set(name, seen === undefined ? (unseen.get(name) ?? 0) + 1 : 0);
      if (seen !== undefined && isAlive(seen.instance)) machines.set(name, seen.instance);
      else if (seen !== undefined || unseen.get(name) === UNSEEN_MAX) await lose(launch, name, seen);
    }
    if (![...machines.values()].some(({ state }) => state === 'pending')) return true;
    await place.components.sleep(LOOK_MS, signal).catch((error: unknown) => {
      if (!signal.aborted) throw error;
    });
  }
  return true;
}

/** An attempt whose response was lost may have been executed after the lookup, creating a duplicate. */
async function takeAwayDoubles({ place, machines }: Launch, servers: readonly ListedServer[]): Promise<void> {
  const doubles = servers.filter(({ name, id, instance }) => isAlive(instance) && machines.has(name) && machines.get(name)?.id !== id);
  await Promise.all(doubles.map(({ id, name }) => remove(place, id, name)));
}

async function lose(launch: Launch, name: string, seen: ListedServer | undefined): Promise<void> {
  const { place, machines, asked } = launch;
  const id = machines.get(name)?.id ?? '';
  machines.delete(name);
  const before = asked.get(name);
  const said = seen?.status === 'ERROR' ? await faultOf(place, id, name) : '';
  const cause = seen?.status === 'ERROR' ? causeOfFault(said) : 'vendor';
  const told = `launch ${name}: ${said || `its status is ${seen?.status ?? 'gone'}`}`;
  if (seen?.status === 'ERROR') {
    const kept = await remove(place, id, name);
    if (!kept.ok) launch.refusals.push(kept.refusal);
  }
  if (before === undefined) launch.refusals.push(refusal(place.vendor, cause, told));
  else noteRefusal(launch, before, refusal(place.vendor, cause, told));
}

/**
 * Fetches the server itself, because lists omit the fault of a server that was never scheduled (Nova keeps those in a
 * separate database).
 */
async function faultOf({ api }: Place, id: string, name: string): Promise<string> {
  const path = `/servers/${id}`;
  const shown = await api.call<{ readonly server?: Server }>({ service: 'compute', path, doing: `get the fault of ${name}` });
  return shown.ok ? (shown.value.server?.fault?.message ?? '') : shown.refusal.message;
}

export async function remove({ api }: Place, id: string, name: string): Promise<Answer<null>> {
  const done = await api.call({ service: 'compute', method: 'DELETE', path: `/servers/${id}`, doing: `delete ${name}` });
  return done.ok || done.refusal.cause === 'not-found' ? { ok: true, value: null } : done;
}

/** An instance that gets no floating IP is useless for this request, and is deleted. */
async function provideAddresses(launch: Launch, floatingNetwork: string): Promise<void> {
  const { place, order, machines, signal, refusals } = launch;
  const known = await floatingAddressesOf(place, order.runId);
  if (!known.ok) {
    refusals.push(known.refusal);
    return;
  }
  await Promise.all(
    namesOf(order).map(async (name, index) => {
      const machine = machines.get(name);
      if (machine === undefined || signal.aborted) return;
      const address = await provideAddress(place, { order, index, serverId: machine.id, floatingNetwork, known: known.value, signal });
      if (address.ok) return void machines.set(name, { ...machine, publicAddress: address.value });
      refusals.push(address.refusal);
      if (signal.aborted) return;
      machines.delete(name);
      const kept = await remove(place, machine.id, name);
      if (!kept.ok) refusals.push(kept.refusal);
    }),
  );
}
