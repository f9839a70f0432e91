// The last stage of a launch, once its seed is running: launches the load instances, drives the run on them, and
// terminates all instances when the run ends, when too few remain, or on a signal.

import type { BundleServer } from '../../../bootstrap/bundle/server.ts';
import { majorityOf } from '../../../bootstrap/committee-placement.ts';
import { type Fleet, type FleetOptions, launchFleet } from '../../../bootstrap/fleet.ts';
import { type FleetComponents, type FleetPart, type FleetRecord, fleetRecordOf } from '../../../bootstrap/fleet-record.ts';
import { isUnbilledLeftover } from '../../../bootstrap/fleet-teardown.ts';
import { isHostList } from '../../../bootstrap/host-list.ts';
import { NotRecorded } from '../../../bootstrap/launch-journals.ts';
import { err } from '../../adapters/terminal.ts';
import { type ExitName, fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import { COORDINATOR_TIMEOUT_MS, DEFAULT_TIMING } from '../../core/config.ts';
import { UPLOAD_MS_MAX } from '../../runtime/node-artifacts.ts';
import { plural } from '../../stats/units.ts';
import { finish, finishWithProblems } from '../finish.ts';
import type { Seed } from '../run/compose-seed.ts';
import { type DriveRunOptions, driveRun, type ManagedNodes } from '../run/drive-run.ts';
import { isReelecting, timeLimitMs } from '../run/submit-run.ts';
import { AbsenceWatch } from './absence.ts';
import { saveBootLogs } from './boot-logs.ts';
import { capacityShortfall } from './capacity.ts';
import { STRAGGLER_MS } from './committee.ts';
import { instanceCountOf, loadRequestsOf } from './layout.ts';
import { watchInstanceJoins } from './missing-instances.ts';
import { isConfirmedForming, observeRun } from './observer.ts';
import { type PlannedEnd, watchPlannedEnd } from './planned-end.ts';
import { portsLine } from './ports.ts';
import { adoptSwarmReport, holdsSwarmReport } from './report-collector.ts';
import { FORWARDING_LINE, watchHostAddress } from './return-path.ts';
import { createTakeover, type Takeover } from './takeover.ts';
import { createLaunchTeardown, exitAfterTeardown, type LaunchInterrupts, terminateAndRethrow, unconfirmedTeardown } from './teardown.ts';
import { type TerminationWatchOptions, watchTerminations } from './terminated-instances.ts';
import type { LaunchContext } from './types.ts';

/** Time for remote nodes to deliver their last windows after "stop now". Later data is lost. */
const STOP_MS_MAX = 20_000;
/** Containers and canceled jobs are killed ten seconds after SIGTERM, and the provider calls need part of that time. */
const SIGTERM_DRAIN_MS = 4_000;
const MIN_NODES_HINT = '--min-nodes lets a run start without all of its instances, for example --min-nodes 95%';

interface LaunchInstancesOptions extends FleetOptions {
  readonly parts: readonly FleetPart[];
  readonly instancesMin: number;
  readonly launchInterrupts: LaunchInterrupts;
}

/** Creates instances. After a failure, all instances of the run have been terminated, or a problem lists what remains. */
async function launchInstances(
  fleet: FleetComponents,
  { parts, instancesMin, launchInterrupts, ...options }: LaunchInstancesOptions,
): Promise<Result<Fleet>> {
  const pendingFleet = launchFleet(fleet, parts, instancesMin, launchInterrupts.signal, options).catch(toNotRecordedFailure);
  const launched =
    (await Promise.race([pendingFleet, launchInterrupts.abandoned])) ?? fail(INTERRUPTED, ...unconfirmedTeardown(fleetRecordOf(parts)));
  if (launched.ok) reportLaunchErrors(launched.value, err);
  return launched;
}

function reportLaunchErrors({ errors }: Fleet, print: (text: string) => void): void {
  for (const { message, hint } of errors) print(`the launch continues with fewer instances: ${message}${hint ? ` (${hint})` : ''}`);
}

/** A rollback usually follows a lack of capacity, so only the instances that have ended have anything to tell. */
export const reportEndedInstances =
  (context: LaunchContext, { signal }: LaunchInterrupts) =>
  async (record: FleetRecord): Promise<void> => {
    for (const line of await saveBootLogs(context, record, { isEndedOnly: true, signal })) err(line);
  };

/** Launches the committee. Once a majority exists, the other members get a limited time before their requests are canceled. */
export async function launchCommittee(
  fleet: FleetComponents,
  parts: readonly FleetPart[],
  launchInterrupts: LaunchInterrupts,
  beforeRollback?: FleetOptions['beforeRollback'],
): Promise<Result<Fleet>> {
  const instancesMin = majorityOf(parts.length);
  let untilMs = Number.POSITIVE_INFINITY;
  const mayProceed: FleetOptions['mayProceed'] = (_open, instances) => {
    if (instances.length >= instancesMin) untilMs = Math.min(untilMs, fleet.wallNowMs() + STRAGGLER_MS);
    return fleet.wallNowMs() >= untilMs;
  };
  const launched = await launchInstances(fleet, { parts, instancesMin, launchInterrupts, mayProceed, beforeRollback });
  const open = launched.ok ? launched.value.open : undefined;
  if (open === undefined) return launched;
  open.cancel();
  const delivered = await Promise.race([open.completed, launchInterrupts.abandoned]);
  return delivered === null ? fail(INTERRUPTED, ...unconfirmedTeardown(fleetRecordOf(parts))) : ok(delivered);
}

/**
 * The run need not wait for pending requests once enough nodes have joined or half of --join-within has passed; the
 * swarm then decides. However, no load may start on an instance that does not have its reserved address yet.
 */
function mayStartRun({ clouds, flags, minNodes }: LaunchContext, { node }: Seed): NonNullable<FleetOptions['mayProceed']> {
  const untilMs = clouds.fleet.wallNowMs() + flags.joinWithin / 2;
  return (open) => {
    if (open.some(({ cloud, request }) => request.address === 'reserved' && clouds.typeOf(cloud).bootsWithReservedAddress !== true))
      return false;
    return clouds.fleet.wallNowMs() >= untilMs || node.status().nodes.filter(({ load }) => load).length >= minNodes;
  };
}

const INTERRUPTED: Problem = { code: 'QUILT_LAUNCH_INTERRUPTED', message: 'the launch was interrupted' };

function toNotRecordedFailure(error: Error): Result<never> {
  if (error instanceof NotRecorded) return fail(error.problem);
  throw error;
}

/** Ends a launch that did not reach its run. Problems other than a lack of instances count as bad configuration. */
export async function abandonLaunch(seed: Seed | null, problems: readonly Problem[]): Promise<void> {
  const codes = new Set<string>(problems.map(({ code }) => code));
  // A check reports QUILT_SSH_START for a busy host.
  const failure: ExitName = codes.has('QUILT_LAUNCH_SHORT') || codes.has('QUILT_SSH_START') ? 'capacityNeverReached' : 'badConfiguration';
  const exit = codes.has('QUILT_LAUNCH_INTERRUPTED') ? 'stoppedByOperator' : failure;
  // The seed's report, which is kept beside boot logs, would otherwise blame a lost coordinator.
  const reportedExit = exit === 'stoppedByOperator' ? exit : 'capacityNeverReached';
  seed?.node.signal('now', { exit: reportedExit, reason: 'the launch ended before its instances had joined', graceMsMax: 0 });
  await seed?.exited;
  finishWithProblems(problems, exit);
}

export interface FleetRunOptions {
  readonly seed: Seed;
  /** One part for each of the plan's first requests: all of them, or all but the committee. */
  readonly parts: readonly FleetPart[];
  readonly launchInterrupts: LaunchInterrupts;
  /** The bundle server on this computer, or null with a committee. */
  readonly server: BundleServer | null;
  /** The record of the committee, which is already running. */
  readonly earlier?: FleetRecord;
}

/** Returns a function that gives the reason why the run cannot start on a subset of the instances, or null if it can. */
function shortfallCheck(
  { prepared, requests, minNodes, flags }: LaunchContext,
  parts: readonly FleetPart[],
): NonNullable<FleetOptions['unsuitableReason']> {
  const load = loadRequestsOf(requests);
  return (instances) => {
    const byRequest = Map.groupBy(instances, ({ orderId }) => orderId);
    const present = load.map((request, index) => ({ ...request, count: byRequest.get(parts[index]?.request.orderId ?? '')?.length ?? 0 }));
    if (instanceCountOf(present) < minNodes) return `needs ${minNodes} that generate load`;
    const shortfall = instanceCountOf(present) < instanceCountOf(load) ? capacityShortfall(prepared, present, flags) : null;
    return shortfall === null ? null : `they do not suffice: ${shortfall}`;
  };
}

/** Resolves to the reason if too few instances were delivered or remain while the swarm forms, and otherwise to null. */
async function watchShortfall(
  context: LaunchContext,
  parts: readonly FleetPart[],
  { record, instances }: Fleet,
  { isForming, confirm }: Required<Pick<TerminationWatchOptions, 'isForming' | 'confirm'>>,
): Promise<string | null> {
  const shortfallOf = shortfallCheck(context, parts);
  const shortfall = shortfallOf(instances);
  if (shortfall !== null && isForming() && (await confirm()))
    return `run ${record.runId} got ${plural(instances.length, 'instance')} but ${shortfall}`;
  // A run can start without a redundant seed.
  const loadRequestIds = new Set(parts.slice(0, loadRequestsOf(context.requests).length).map(({ request }) => request.orderId));
  const loadInstances = instances.filter(({ orderId }) => loadRequestIds.has(orderId));
  return watchTerminations({
    ...context.clouds.fleet,
    record,
    instances: loadInstances,
    suffice: (remaining) => shortfallOf(remaining) === null,
    isForming,
    confirm,
  });
}

function printStarting({ record, instances, open }: Fleet): void {
  const starting = instances.length === 1 ? '1 instance is starting' : `${instances.length} instances are starting`;
  const status = open === undefined ? starting : 'continuing while launch requests are still pending';
  err(`${status}; if this process dies, clean up with: quilt-swarm reap ${record.runId}`);
}

/** Announces and launches the instances of `parts`. Load instances may be missing, down to --min-nodes. */
function launchRunInstances(
  context: LaunchContext,
  fleet: FleetComponents,
  { seed, parts, launchInterrupts, server, earlier }: FleetRunOptions,
): Promise<Result<Fleet>> {
  const { flags, requests, minNodes } = context;
  const wanted = instanceCountOf(requests.slice(0, parts.length));
  const places = parts.map(({ cloud, request: { region, count } }) =>
    isHostList(region) ? `${cloud} ${region.slice(1)}` : `${cloud} ${region} ${count}`,
  );
  err(`launching ${plural(wanted, 'instance')}: ${places.join(', ')}`);
  if (flags.forwarding !== undefined) err(FORWARDING_LINE);
  else if (flags.host !== undefined && server !== null) err(portsLine(flags.host.urlHost, flags.meshPort, server.port, context.rawFlags));
  return launchInstances(fleet, {
    parts,
    instancesMin: wanted - instanceCountOf(loadRequestsOf(requests)) + minNodes,
    launchInterrupts,
    earlier,
    unsuitableReason: shortfallCheck(context, parts),
    hint: MIN_NODES_HINT,
    beforeRollback: reportEndedInstances(context, launchInterrupts),
    mayProceed: mayStartRun(context, seed),
  });
}

function drive({ controlled, gate, openConsole, remoteScouts }: LaunchContext, options: DriveRunOptions): Promise<unknown> {
  if (controlled !== undefined) return controlled.drive(options).then(options.onEnded);
  const prepared = options.prepared && { ...options.prepared, enrolledHosts: remoteScouts.enrolledHosts };
  return driveRun({ ...options, prepared, gate, releaseHosts: remoteScouts.close }, openConsole);
}

/** Returns the lines about results that the teardown has fetched, which the printed summary does not include. */
function lateReportLines({ clouds, runFolder }: LaunchContext): string[] {
  if (clouds.fleet.collector.savedIn() === null) return [];
  const command = shellJoin('quilt-swarm', 'report', runFolder);
  if (adoptSwarmReport(runFolder) !== null) return [`the swarm's report was fetched after the summary; show it with: ${command}`];
  return holdsSwarmReport(runFolder) ? [] : [`the nodes' own measurements were fetched too; include them with: ${command}`];
}

const billedLeftovers = (problems: readonly Problem[]): Problem[] => problems.filter((problem) => !isUnbilledLeftover(problem));

/** What remains on the user's own hosts gets a warning, and does not change the exit code. */
function finishLaunch(context: LaunchContext, exit: ExitName, teardownProblems: readonly Problem[]): void {
  for (const line of lateReportLines(context)) err(line);
  for (const { message, hint } of teardownProblems.filter(isUnbilledLeftover)) err(`warning: ${message}; ${hint}`);
  const billed = billedLeftovers(teardownProblems);
  if (billed.length > 0) finishWithProblems(billed, exitAfterTeardown(exit, billed));
  else finish(exit);
}

const shortfallAdvice = ({ minNodes, requests }: LaunchContext): string =>
  minNodes < instanceCountOf(loadRequestsOf(requests)) ? 'the others do not reach --min-nodes or cannot generate the load' : MIN_NODES_HINT;

const interruptedTeardownLine = (interrupts: number, runId: string): string =>
  interrupts > 2 ? 'leaving' : `terminating the instances now; a third interrupt leaves them to quilt-swarm reap ${runId}`;

async function watchTakeover(
  takeover: Takeover,
  { node }: Seed,
  isCancelled: () => boolean,
  print?: (text: string) => void,
): Promise<void> {
  const hasTakenOver = await takeover.watch(() => node.status().phase, isCancelled);
  if (hasTakenOver) print?.('the committee has taken over; this machine may sleep or go offline');
}

function plannedEndOf({ clouds, prepared, flags }: LaunchContext, { node }: Seed, hasCommittee: boolean): PlannedEnd {
  const electionMs = flags.coordinatorTimeout ?? COORDINATOR_TIMEOUT_MS.default;
  const uploadMs = flags.artifacts === undefined ? 0 : UPLOAD_MS_MAX;
  return watchPlannedEnd({
    fleet: clouds.fleet,
    plan: prepared.plan,
    timeLimitMs: flags.maxRunTime ?? timeLimitMs(prepared.scenario, flags.joinWithin),
    lingerMs: electionMs + uploadMs + (hasCommittee ? DEFAULT_TIMING.observerWaitMs : 0),
    sinceT0Ms: () => node.status().sinceT0Ms,
  });
}

/** Prepares for a loss of contact with the run. `observer` is null without a committee. */
function watchContact(context: LaunchContext, { seed, earlier }: FleetRunOptions, record: FleetRecord) {
  const { clouds, flags, prepared, runFolder, outputs } = context;
  const committee = earlier?.launched?.machines;
  const plannedEnd = plannedEndOf(context, seed, committee !== undefined);
  const common = { seed, fleet: clouds.fleet, record, runFolder, isOverdue: plannedEnd.isOverdue };
  const observer = committee === undefined ? null : observeRun({ ...common, committee, flags });
  const role = observer !== null ? 'observer' : isReelecting(flags, prepared) ? 'voter' : 'indispensable';
  const absence = new AbsenceWatch({ ...common, role, hasSampleOutputs: (outputs?.run.length ?? 0) > 0 });
  return { plannedEnd, observer, absence };
}

export async function runOnFleet(context: LaunchContext, options: FleetRunOptions): Promise<void> {
  const { seed, parts, launchInterrupts, server } = options;
  const { prepared, flags, runFolder, clouds } = context;
  const { host, meshPort, keepProgram } = flags;
  const takeover = createTakeover(clouds.fleet);
  const urlHost = host?.urlHost ?? '';
  const hasLostHost = watchHostAddress(server === null ? '' : urlHost);
  const launched = await launchRunInstances(context, { ...clouds.fleet, journal: takeover.journal }, options);
  if (!launched.ok) return abandonLaunch(seed, launched.problems);
  launchInterrupts.release();
  const { record, open } = launched.value;
  const delivered = open?.completed ?? Promise.resolve(launched.value);
  printStarting(launched.value);
  const { node } = seed;
  const { plannedEnd, observer, absence } = watchContact(context, options, record);
  const teardown = createLaunchTeardown(clouds.fleet, record, open);
  let joinWatch = null as ReturnType<typeof watchInstanceJoins> | null;
  let instanceCount = record.launched?.machines.length;
  let problems: readonly Problem[] = [];
  let bootLogLines: readonly string[] = [];
  let cannotStart = false;
  let isKnownToHaveRun = false;
  let wasStoppedWhileForming = false;
  /** Cleared before teardown, so that instances terminated by the launcher are not reported as lost. */
  let isWaiting = true;
  const isForming = (): boolean => isWaiting && node.status().phase === 'forming';
  const confirm = async (): Promise<boolean> => observer === null || isConfirmedForming(node);
  /** Resolves to the reason why the run cannot start, or to null. */
  const watchInstances = async (fleet: Fleet, print: (text: string) => void): Promise<string | null> => {
    const { instances } = fleet;
    instanceCount = fleet.record.launched?.machines.length;
    if (!isWaiting) return null;
    if (open !== undefined) reportLaunchErrors(fleet, print);
    if (server === null || host !== undefined)
      joinWatch = watchInstanceJoins({ node, server, parts, instances, host: urlHost, meshPort, keepProgram, hasLostHost });
    joinWatch?.watch(print);
    return watchShortfall(context, parts, fleet, { isForming, confirm });
  };
  const managed: ManagedNodes = {
    stopMsMax: STOP_MS_MAX,
    sigtermDrainMs: SIGTERM_DRAIN_MS,
    watch(print, giveUp) {
      observer?.watch(print, giveUp);
      if (context.controlled === undefined) void absence.watch(giveUp);
      if (observer !== null || isReelecting(flags, prepared))
        void watchTakeover(takeover, seed, () => !isWaiting, observer ? print : undefined);
      void delivered.then(async (fleet) => {
        const message = await watchInstances(fleet, print);
        if (message === null) return;
        cannotStart = true;
        observer?.cancel();
        giveUp({ exit: 'capacityNeverReached', message: `${message}; ${shortfallAdvice(context)}` });
      });
    },
    async resolveEnd(nodeExit) {
      isWaiting = false;
      const ended = await absence.resolveEnd((await observer?.resolveEnd(nodeExit)) ?? nodeExit);
      isKnownToHaveRun = (ended.summary?.run.startedWallMs ?? null) !== null;
      return ended;
    },
    teardownProblems: () => billedLeftovers(problems),
    interrupted(interrupts, hasLeft) {
      wasStoppedWhileForming ||= isForming();
      isWaiting = false;
      observer?.cancel();
      absence.cancel();
      if (interrupts > 1 || hasLeft) teardown.terminateNow();
      if (interrupts > 2) teardown.giveUp();
      if (hasLeft) err(interruptedTeardownLine(interrupts, record.runId));
    },
    async end({ phase, interrupts }) {
      isWaiting = false;
      absence.cancel();
      plannedEnd.cancel();
      joinWatch?.end(isKnownToHaveRun ? 'sealed' : phase, interrupts);
      // When --join-within expires, the coordinator seals a run that has not started.
      const hasStarted = isKnownToHaveRun || (phase !== 'forming' && node.status().sinceT0Ms !== null);
      const mayHaveRunUnseen = observer !== null && phase !== 'sealed';
      // A report of why the load could not start, such as a failed setup, is a result. That of an interrupted start is none.
      if (hasStarted || mayHaveRunUnseen) context.keepRun({ isLatest: true });
      else if (node.report() !== null) context.keepRun({ isLatest: interrupts === 0 });
      if (!hasStarted && interrupts === 0) bootLogLines = await saveBootLogs(context, record);
      // If the swarm never formed or its committee was lost, the nodes get no command to leave, so terminate them
      // immediately.
      problems = await teardown.end(observer === null ? phase !== 'forming' && !wasStoppedWhileForming : phase === 'sealed');
      if (problems.length === 0) err(`all ${(instanceCount ?? 1) === 1 ? '' : `${instanceCount} `}instances have terminated`);
    },
  };
  const onEnded = (exit: ExitName): void => {
    for (const line of [...bootLogLines, ...(cannotStart ? [] : (joinWatch?.lines() ?? []))]) err(line);
    finishLaunch(context, exit, problems);
  };
  await drive(context, { seed, prepared, folder: runFolder, flags, runId: record.runId, managed, onEnded }).catch((error) => {
    isWaiting = false;
    return terminateAndRethrow(teardown)(error);
  });
}
