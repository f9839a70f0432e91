// Launches all instances of a run across providers: validates them together before anything is billed, launches them
// concurrently, and rolls back if too few start (fleet-teardown.ts). The journal records the regions before the first
// provider call and the instance IDs after the last, so `reap` can clean up whenever the launcher dies. cloud.ts
// defines the provider interface.

import { fail, ok, type Problem, type Result } from '../node/base/errors.ts';
import { plural } from '../node/stats/units.ts';
import type { Cloud, CloudError, Instance, LaunchOutcome } from './cloud.ts';
import { isAlive } from './cloud.ts';
import { withAccounts } from './fleet-accounts.ts';
import { cloudOf, type FleetComponents, type FleetPart, type FleetRecord, fleetRecordOf, type RecordedLaunch } from './fleet-record.ts';
import { terminateFleet } from './fleet-teardown.ts';
import { regionText } from './host-list.ts';
import { checkClockSkew } from './provider-clock.ts';

export interface Fleet {
  readonly record: FleetRecord;
  readonly instances: readonly Instance[];
  /** The reasons why there are fewer instances than requested. Empty if none is missing. */
  readonly errors: readonly CloudError[];
  /** Set if the launch continued before all providers had responded. The other fields are then incomplete. */
  readonly open?: PendingLaunch;
}

export interface PendingLaunch {
  /** Resolves to the complete fleet once it is in the journal. It may be too small, and is not rolled back. */
  readonly completed: Promise<Fleet>;
  /** Stops launching and waiting. Instances that were created until then are in `completed`. */
  cancel(): void;
}

const PROCEED_POLL_MS = 1000;

export interface FleetOptions {
  /** The record of an earlier stage of the same run. The result includes its instances, and a rollback ends them too. */
  readonly earlier?: FleetRecord;
  /** Returns the reason why the run cannot start on these instances although their count suffices, or null. */
  readonly unsuitableReason?: (instances: readonly Instance[]) => string | null;
  /** Appended to the hint when too few instances start. */
  readonly hint?: string;
  /** Called when too few instances have started, while they can still be inspected. It must not reject. */
  readonly beforeRollback?: (record: FleetRecord) => Promise<void>;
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
  { earlier, unsuitableReason, hint, mayProceed, beforeRollback }: FleetOptions = {},
): Promise<Result<Fleet>> {
  const terminateEarlier = async (): Promise<readonly Problem[]> => (earlier === undefined ? [] : terminateFleet(components, earlier));
  const rethrow = async (error: unknown): Promise<never> => {
    await terminateEarlier();
    throw error;
  };
  const baseRecord = fleetRecordOf(parts);
  const validationErrors = await checkParts(components, parts).catch(rethrow);
  const runIdProblems = earlier === undefined ? await checkRunIdUnused(components, baseRecord) : [];
  if (validationErrors.length + runIdProblems.length > 0) return fail(...validationErrors, ...runIdProblems, ...(await terminateEarlier()));
  const earlierRegions = earlier?.places ?? [];
  const newRegions = baseRecord.places.filter(
    ({ cloud, region }) => !earlierRegions.some((each) => each.cloud === cloud && each.region === region),
  );
  const places = [...earlierRegions, ...(await withAccounts(components, newRegions).catch(rethrow))];
  const expiresWallMs = Math.max(baseRecord.expiresWallMs, earlier?.expiresWallMs ?? 0);
  const record = { ...baseRecord, expiresWallMs, places };
  if (signal.aborted) {
    const teardownProblems = await terminateEarlier();
    return fail(interruptedProblem(record.runId, teardownProblems.length === 0), ...teardownProblems);
  }
  try {
    components.journal.write(record);
  } catch (error) {
    return rethrow(error);
  }
  const submitted = submitRequests(components, parts, { record, earlier, signal });
  while (mayProceed !== undefined && submitted.open.size > 0 && !signal.aborted) {
    if (mayProceed([...submitted.open], submitted.instances))
      return ok({
        record,
        instances: [...submitted.instances],
        errors: [],
        open: { completed: submitted.answered, cancel: submitted.cancel },
      });
    await Promise.race([submitted.answered, components.sleep(PROCEED_POLL_MS)]);
  }
  const { record: launched, instances, errors } = await submitted.answered;
  const shortfall = instances.length < instancesMin ? `needs ${instancesMin}` : (unsuitableReason?.(instances) ?? null);
  if (!signal.aborted && shortfall === null) return ok({ record: launched, instances, errors });
  if (!signal.aborted) await beforeRollback?.(launched);
  const teardownProblems = await terminateFleet(components, launched);
  const isRolledBack = teardownProblems.length === 0;
  const problem = signal.aborted
    ? interruptedProblem(record.runId, isRolledBack)
    : tooFewInstancesProblem(
        `run ${record.runId} got ${plural(instances.length, 'instance')} but ${shortfall}; ${rollbackStatus(isRolledBack)}`,
        errors,
        hint,
      );
  return fail(problem, ...errors, ...teardownProblems);
}

interface SubmitOptions {
  readonly record: FleetRecord;
  readonly earlier: FleetRecord | undefined;
  readonly signal: AbortSignal;
}

/** `open` and `instances` change as the providers respond. */
function submitRequests(components: FleetComponents, parts: readonly FleetPart[], { record, earlier, signal }: SubmitOptions) {
  const cancellation = new AbortController();
  const stopSignal = AbortSignal.any([signal, cancellation.signal]);
  const open = new Set(parts);
  const instances: Instance[] = [];
  const fleetRegion = async (part: FleetPart): Promise<LaunchOutcome> => {
    const outcome = await launchPart(components, part, stopSignal);
    open.delete(part);
    instances.push(...outcome.instances);
    return outcome;
  };
  const answered = Promise.all(parts.map(fleetRegion)).then((outcomes): Fleet => {
    const launched = { ...record, launched: toRecordedLaunch(parts, outcomes, components.wallNowMs(), earlier?.launched) };
    updateFleetRecord(components, launched);
    return { record: launched, instances: outcomes.flatMap((each) => each.instances), errors: outcomes.flatMap((each) => each.errors) };
  });
  return { open, instances, answered, cancel: () => cancellation.abort() };
}

/** Returns the providers' objections to the requests and to this computer's clock. */
export async function checkParts(components: Pick<FleetComponents, 'clouds'>, parts: readonly FleetPart[]): Promise<Problem[]> {
  const errors = await validateParts((name) => cloudOf(components, name), parts);
  const clockProblems = fleetRecordOf(parts).places.flatMap((place) => checkClockSkew(place, cloudOf(components, place.cloud)) ?? []);
  // One policy refuses the committee and the load instances in the same words.
  return [...new Map(errors.map((error) => [error.message, error])).values(), ...clockProblems];
}

/** Validates all requests concurrently. Each provider also gets its earlier requests, because they share its quotas. */
export async function validateParts(getCloud: (name: string) => Cloud, parts: readonly FleetPart[]): Promise<CloudError[]> {
  const errors = parts.map(({ cloud, request }, index) => {
    const earlier = parts.slice(0, index).flatMap((part) => (part.cloud === cloud ? [part.request] : []));
    return getCloud(cloud).validate(request, earlier);
  });
  return (await Promise.all(errors)).flat();
}

function toRecordedLaunch(
  parts: readonly FleetPart[],
  outcomes: readonly LaunchOutcome[],
  wallMs: number,
  earlier?: RecordedLaunch,
): RecordedLaunch {
  const machines = outcomes.flatMap(({ instances }, index) => {
    const { cloud = '', request } = parts[index] ?? {};
    return instances.map(({ id }) => ({ cloud, region: request?.region ?? '', id }));
  });
  // A host that was already unreachable received no request. Its provider sets `isAmbiguous` if one was interrupted.
  const isLostResponse = ({ cause, host }: CloudError): boolean => cause === 'unreachable' && host === undefined;
  const isUnclear = outcomes.some((outcome) => outcome.isAmbiguous === true || outcome.errors.some(isLostResponse));
  return { ...earlier, wallMs, machines: [...(earlier?.machines ?? []), ...machines], ...(isUnclear ? { isUnclear } : {}) };
}

/** A failed write only makes a later teardown poll longer. The instances exist, so a full disk must not fail the launch. */
export function updateFleetRecord({ journal, onProgress }: Pick<FleetComponents, 'journal' | 'onProgress'>, record: FleetRecord): void {
  try {
    journal.write(record);
  } catch (error) {
    onProgress?.(`cannot add the instances of run ${record.runId} to its record: ${(error as Error).message}`);
  }
}

export function providerBugError(message: string): CloudError {
  return { code: 'QUILT_CLOUD_BROKE', message, cause: 'vendor', hint: 'this is a bug in the provider module' };
}

/** A provider module should never throw. If it does, its instances must still be rolled back with the others. */
async function launchPart(components: FleetComponents, { cloud, request }: FleetPart, signal: AbortSignal): Promise<LaunchOutcome> {
  try {
    return await cloudOf(components, cloud).launch(request, signal);
  } catch (error) {
    const message = `${cloud} ${regionText(request.region)}: ${(error as Error).message}`;
    return { instances: [], isAmbiguous: true, errors: [providerBugError(message)] };
  }
}

/** A second launch with the same run ID would share the first one's tags, so terminating one would terminate both. */
async function checkRunIdUnused(components: FleetComponents, { runId, places }: FleetRecord): Promise<Problem[]> {
  const regionProblems = await Promise.all(
    places.map(async ({ cloud, region }) => {
      const listed = await cloudOf(components, cloud).list({ region, runId });
      if (!listed.ok) return listed.problems;
      const alive = listed.value.filter(isAlive);
      if (alive.length === 0) return [];
      const message = `${cloud} ${regionText(region)} already has ${plural(alive.length, 'instance')} of run ${runId}`;
      return [{ code: 'QUILT_RUN_LAUNCHED' as const, message, hint: `terminate them with quilt-swarm reap ${runId}` }];
    }),
  );
  return regionProblems.flat();
}

const rollbackStatus = (isRolledBack: boolean): string =>
  isRolledBack ? 'all launched instances were terminated' : 'some launched instances may not have been terminated';
const interruptedProblem = (runId: string, isRolledBack: boolean): Problem => ({
  code: 'QUILT_LAUNCH_INTERRUPTED',
  message: `the launch of run ${runId} was interrupted; ${rollbackStatus(isRolledBack)}`,
});
/** Suggests other zones and types only for capacity and quota errors, and not for pods or SSH hosts. Other errors carry their own hints. */
function tooFewInstancesProblem(message: string, errors: readonly CloudError[], hint?: string): Problem {
  const isCapacityOrQuota = errors.every(
    ({ cause, code }) => (cause === 'capacity' || cause === 'quota') && !/^QUILT_(K8S|SSH)/.test(code),
  );
  const hints = [
    ...(isCapacityOrQuota ? ['add zones or instance types to --on, or launch fewer instances'] : []),
    ...(hint === undefined ? [] : [hint]),
  ];
  return { code: 'QUILT_LAUNCH_SHORT', message, ...(hints.length === 0 ? {} : { hint: hints.join('; ') }) };
}
