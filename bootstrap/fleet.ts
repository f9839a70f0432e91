// Launches all instances of a run across providers: validates them together before anything is billed, launches them
// concurrently, and rolls back if too few start (fleet-teardown.ts). The journal records the regions before the first
// provider call and the instance IDs after the last, so `reap` can clean up whenever the launcher dies. cloud.ts
// defines the provider interface.

import { fail, ok, type Problem, type Result } from '../node/base/errors.ts';
import type { Cloud, Instance, LaunchOutcome, Refusal } from './cloud.ts';
import { withAccounts } from './fleet-accounts.ts';
import { endFleet } from './fleet-ending.ts';
import { cloudOf, type FleetComponents, type FleetPart, type FleetRecord, isAlive, type Launched, recordOf } from './fleet-record.ts';
import { wrongClock } from './vendor-clock.ts';

export interface Fleet {
  readonly record: FleetRecord;
  readonly instances: readonly Instance[];
  /** The reasons why there are fewer instances than requested. Empty if none is missing. */
  readonly refusals: readonly Refusal[];
  /** Set if the launch continued before all providers had responded. The other fields are then incomplete. */
  readonly open?: OpenOrders;
}

export interface OpenOrders {
  /** Resolves to the complete fleet once it is in the journal. It may be too small, and is not rolled back. */
  readonly answered: Promise<Fleet>;
  /** Stops launching and waiting. Instances that were created until then are in `completed`. */
  cancel(): void;
}

const PROCEED_POLL_MS = 1000;

export interface FleetOptions {
  /** The record of an earlier stage of the same run. The result includes its instances, and a rollback ends them too. */
  readonly earlier?: FleetRecord;
  /** Returns the reason why the run cannot start on these instances although their count suffices, or null. */
  readonly misfit?: (instances: readonly Instance[]) => string | null;
  /** Appended to the hint when too few instances start. */
  readonly hint?: string;
  /** Called every second while requests are pending. Returns whether to continue without waiting for them. */
  readonly mayProceed?: (open: readonly FleetPart[], instances: readonly Instance[]) => boolean;
}

/**
 * Launches all parts concurrently. Rolls back if fewer than `instancesMin` start or `signal` aborts; the problems then
 * give the reason and list whatever could not be terminated. After a validation problem, nothing was requested.
 */
export async function launchFleet(
  components: FleetComponents,
  parts: readonly FleetPart[],
  instancesMin: number,
  signal: AbortSignal,
  { earlier, misfit, hint, mayProceed }: FleetOptions = {},
): Promise<Result<Fleet>> {
  const endEarlier = async (): Promise<readonly Problem[]> => (earlier === undefined ? [] : endFleet(components, earlier));
  const rethrow = async (error: unknown): Promise<never> => {
    await endEarlier();
    throw error;
  };
  const plain = recordOf(parts);
  const wrong = await validateParts((name) => cloudOf(components, name), parts).catch(rethrow);
  const taken = earlier === undefined ? await alreadyThere(components, plain) : [];
  const clocks = plain.places.flatMap((place) => wrongClock(place, cloudOf(components, place.cloud)) ?? []);
  if (wrong.length + taken.length + clocks.length > 0) return fail(...wrong, ...taken, ...clocks, ...(await endEarlier()));
  const known = earlier?.places ?? [];
  const added = plain.places.filter(({ cloud, region }) => !known.some((each) => each.cloud === cloud && each.region === region));
  const places = [...known, ...(await withAccounts(components, added).catch(rethrow))];
  const expiresWallMs = Math.max(plain.expiresWallMs, earlier?.expiresWallMs ?? 0);
  const record = { ...plain, expiresWallMs, places };
  if (signal.aborted) {
    const left = await endEarlier();
    return fail(interrupted(record.runId, left.length === 0), ...left);
  }
  try {
    components.journal.write(record);
  } catch (error) {
    return rethrow(error);
  }
  const orders = placeOrders(components, parts, { record, earlier, signal });
  while (mayProceed !== undefined && orders.open.size > 0 && !signal.aborted) {
    if (mayProceed([...orders.open], orders.instances))
      return ok({ record, instances: [...orders.instances], refusals: [], open: { answered: orders.answered, cancel: orders.cancel } });
    await Promise.race([orders.answered, components.sleep(PROCEED_POLL_MS)]);
  }
  const { record: launched, instances, refusals } = await orders.answered;
  const shortfall = instances.length < instancesMin ? `needs ${instancesMin}` : (misfit?.(instances) ?? null);
  if (!signal.aborted && shortfall === null) return ok({ record: launched, instances, refusals });
  const left = await endFleet(components, launched);
  const isEnded = left.length === 0;
  const why = signal.aborted
    ? interrupted(record.runId, isEnded)
    : tooFew(`run ${record.runId} got ${instances.length} instances but ${shortfall}; ${ending(isEnded)}`, refusals, hint);
  return fail(why, ...refusals, ...left);
}

interface OrdersInit {
  readonly record: FleetRecord;
  readonly earlier: FleetRecord | undefined;
  readonly signal: AbortSignal;
}

/** `open` and `instances` change as the providers respond. */
function placeOrders(components: FleetComponents, parts: readonly FleetPart[], { record, earlier, signal }: OrdersInit) {
  const cancelled = new AbortController();
  const stopped = AbortSignal.any([signal, cancelled.signal]);
  const open = new Set(parts);
  const instances: Instance[] = [];
  const place = async (part: FleetPart): Promise<LaunchOutcome> => {
    const outcome = await launchPart(components, part, stopped);
    open.delete(part);
    instances.push(...outcome.instances);
    return outcome;
  };
  const answered = Promise.all(parts.map(place)).then((outcomes): Fleet => {
    const launched = { ...record, launched: launchedOf(parts, outcomes, components.wallNowMs(), earlier?.launched) };
    writeAgain(components, launched);
    return { record: launched, instances: outcomes.flatMap((each) => each.instances), refusals: outcomes.flatMap((each) => each.refusals) };
  });
  return { open, instances, answered, cancel: () => cancelled.abort() };
}

/** Validates all requests concurrently. Each provider also gets its earlier requests, because they share its quotas. */
export async function validateParts(cloudNamed: (name: string) => Cloud, parts: readonly FleetPart[]): Promise<Refusal[]> {
  const refusals = parts.map(({ cloud, order }, index) => {
    const earlier = parts.slice(0, index).flatMap((part) => (part.cloud === cloud ? [part.order] : []));
    return cloudNamed(cloud).validate(order, earlier);
  });
  return (await Promise.all(refusals)).flat();
}

function launchedOf(parts: readonly FleetPart[], outcomes: readonly LaunchOutcome[], wallMs: number, earlier?: Launched): Launched {
  const machines = outcomes.flatMap(({ instances }, index) => {
    const { cloud = '', order } = parts[index] ?? {};
    return instances.map(({ id }) => ({ cloud, region: order?.region ?? '', id }));
  });
  const isUnclear = outcomes.some((outcome) => outcome.isUnclear === true || outcome.refusals.some(({ cause }) => cause === 'unreachable'));
  return { ...earlier, wallMs, machines: [...(earlier?.machines ?? []), ...machines], ...(isUnclear ? { isUnclear } : {}) };
}

/** A failed write only makes a later teardown poll longer. The instances exist, so a full disk must not fail the launch. */
export function writeAgain({ journal, say }: Pick<FleetComponents, 'journal' | 'say'>, record: FleetRecord): void {
  try {
    journal.write(record);
  } catch (error) {
    say?.(`cannot add the instances of run ${record.runId} to its record: ${(error as Error).message}`);
  }
}

/** A provider module should never throw. If it does, its instances must still be rolled back with the others. */
async function launchPart(components: FleetComponents, { cloud, order }: FleetPart, signal: AbortSignal): Promise<LaunchOutcome> {
  try {
    return await cloudOf(components, cloud).launch(order, signal);
  } catch (error) {
    const message = `${cloud} ${order.region}: ${(error as Error).message}`;
    return {
      instances: [],
      isUnclear: true,
      refusals: [{ code: 'QUILT_CLOUD_BROKE', message, cause: 'vendor', hint: 'this is a bug in the provider module' }],
    };
  }
}

/** A second launch with the same run ID would share the first one's tags, so terminating one would terminate both. */
async function alreadyThere(components: FleetComponents, { runId, places }: FleetRecord): Promise<Problem[]> {
  const looked = await Promise.all(
    places.map(async ({ cloud, region }) => {
      const listed = await cloudOf(components, cloud).list({ region, runId });
      if (!listed.ok) return listed.problems;
      const alive = listed.value.filter(isAlive);
      if (alive.length === 0) return [];
      const message = `${cloud} ${region} already has ${alive.length} instances of run ${runId}`;
      return [{ code: 'QUILT_RUN_LAUNCHED' as const, message, hint: `terminate them with quilt-swarm reap ${runId}` }];
    }),
  );
  return looked.flat();
}

const ending = (isEnded: boolean): string =>
  isEnded ? 'all launched instances were terminated' : 'some launched instances may not have been terminated';
const interrupted = (runId: string, isEnded: boolean): Problem => ({
  code: 'QUILT_LAUNCH_INTERRUPTED',
  message: `the launch of run ${runId} was interrupted; ${ending(isEnded)}`,
});
/** Suggests other zones and types only for capacity and quota errors. Other errors carry their own hints. */
function tooFew(message: string, refusals: readonly Refusal[], hint?: string): Problem {
  const isOfPlace = refusals.every(({ cause }) => cause === 'capacity' || cause === 'quota');
  const hints = [
    ...(isOfPlace ? ['add zones or instance types to --on, or launch fewer instances'] : []),
    ...(hint === undefined ? [] : [hint]),
  ];
  return { code: 'QUILT_LAUNCH_SHORT', message, ...(hints.length === 0 ? {} : { hint: hints.join('; ') }) };
}
