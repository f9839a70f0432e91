// The last stage of a launch, once its seed runs: orders the load instances, conducts the run on them, and terminates all
// instances when the run is over, when too few of them remain, or when a signal says so.

import type { BundleServer } from '../../../bootstrap/bundle-server.ts';
import type { Instance } from '../../../bootstrap/cloud.ts';
import { type Fleet, type FleetOptions, launchFleet } from '../../../bootstrap/fleet.ts';
import { type FleetPart, type FleetRecord, recordOf } from '../../../bootstrap/fleet-record.ts';
import { NotRecorded } from '../../../bootstrap/launch-journals.ts';
import { err } from '../../adapters/terminal.ts';
import { type ExitName, fail, type Problem, type Result } from '../../base/errors.ts';
import type { Seed } from './compose-seed.ts';
import { conductRun, type MadeNodes } from './conduct-run.ts';
import { watchEnds } from './ended-machines.ts';
import { finish, finishWithProblems } from './finish.ts';
import type { HeldLaunch } from './hold-launch.ts';
import { misfitOf } from './launch-capacity.ts';
import { committeeOf, countOf, loadOf } from './launch-layout.ts';
import { isConfirmedForming, observeRun } from './launch-observer.ts';
import { portsLine } from './launch-ports.ts';
import type { Launch } from './launch-types.ts';
import { createMachinesEnd, exitWithLeft, leftBehind } from './machines-end.ts';
import { watchArrivals } from './missing-machines.ts';

/** Far nodes that were told to stop now hand over their last seconds within this time, or they are lost. */
const STOP_MS_MAX = 20_000;
/** Containers and cancelled jobs are killed ten seconds after their SIGTERM, and the vendors need some of them. */
const DRAIN_MS_OF_TERM = 4_000;
const MIN_NODES_HINT = '--min-nodes lets a run start without all of its instances, for example --min-nodes 95%';

export interface OrderInit extends FleetOptions {
  readonly parts: readonly FleetPart[];
  readonly instancesMin: number;
  readonly launching: HeldLaunch;
}

/** Creates instances. After a failure, all instances of the run have been terminated, or a problem says what is left. */
export async function orderInstances(plan: Launch, { parts, instancesMin, launching, ...options }: OrderInit): Promise<Result<Fleet>> {
  const { flags, prepared, clouds, requests } = plan;
  const { onCoordinatorLoss = prepared.scenario.policies.onCoordinatorLoss } = flags;
  const fleet = { ...clouds.fleet, outlivesLauncher: onCoordinatorLoss === 'reelect' || committeeOf(requests).length > 0 };
  const ordered = launchFleet(fleet, parts, instancesMin, launching.signal, options).catch(notRecorded);
  const launched = (await Promise.race([ordered, launching.isLeft])) ?? fail(INTERRUPTED, ...leftBehind(recordOf(parts)));
  if (launched.ok) for (const { message } of launched.value.refusals) err(`the launch goes on with fewer instances: ${message}`);
  return launched;
}

const INTERRUPTED: Problem = { code: 'QUILT_LAUNCH_INTERRUPTED', message: 'the launch was interrupted' };

function notRecorded(error: Error): Result<never> {
  if (error instanceof NotRecorded) return fail(error.problem);
  throw error;
}

/** Ends a launch that did not get as far as its run. Problems that were found before anything was ordered are bad input. */
export async function abandon(seed: Seed | null, problems: readonly Problem[]): Promise<void> {
  seed?.node.signal('now');
  await seed?.exited;
  const codes = new Set<string>(problems.map(({ code }) => code));
  const exit: ExitName = codes.has('QUILT_LAUNCH_SHORT') ? 'capacityNeverReached' : 'badConfiguration';
  finishWithProblems(problems, codes.has('QUILT_LAUNCH_INTERRUPTED') ? 'stoppedByOperator' : exit);
}

export interface FleetInit {
  readonly seed: Seed;
  /** One for each of the plan's first requests: all of them, or all but the committee. */
  readonly parts: readonly FleetPart[];
  readonly launching: HeldLaunch;
  /** This computer's server of the program; null with a committee. */
  readonly server: BundleServer | null;
  /** Of the committee, which is running already. */
  readonly earlier?: FleetRecord;
}

export async function runOnFleet(plan: Launch, { seed, parts, launching, server, earlier }: FleetInit): Promise<void> {
  const { prepared, flags, runFolder, clouds, requests, minNodes } = plan;
  const load = loadOf(requests);
  const loadParts = parts.slice(0, load.length);
  const shortfallOf = (instances: readonly Instance[]): string | null => {
    const byOrder = Map.groupBy(instances, ({ orderId }) => orderId);
    const present = load.map((request, index) => ({ ...request, count: byOrder.get(loadParts[index]?.order.orderId ?? '')?.length ?? 0 }));
    if (countOf(present) < minNodes) return `needs ${minNodes} that generate load`;
    const misfit = countOf(present) < countOf(load) ? misfitOf(prepared.plan, present) : null;
    return misfit === null ? null : `they do not suffice: ${misfit}`;
  };
  const wanted = countOf(requests.slice(0, parts.length));
  err(`launching ${wanted} machines: ${parts.map(({ cloud, order }) => `${cloud} ${order.region} ${order.count}`).join(', ')}`);
  const { host, meshPort } = flags;
  if (host !== undefined && server !== null) err(portsLine(host.inUrl, meshPort, server.port, plan.written));
  const instancesMin = wanted - countOf(load) + minNodes;
  const launched = await orderInstances(plan, { parts, instancesMin, launching, earlier, misfit: shortfallOf, hint: MIN_NODES_HINT });
  if (!launched.ok) return abandon(seed, launched.problems);
  launching.isOver();
  const { record, instances } = launched.value;
  err(`${instances.length} machines are starting; if this program dies: quilt-swarm reap ${record.runId}`);
  const { node } = seed;
  const isRemote = server === null || host !== undefined;
  const missing = isRemote ? watchArrivals({ node, server, parts, instances, host: host?.inUrl ?? '', meshPort }) : null;
  const committee = earlier?.launched?.machines;
  const observer = committee === undefined ? null : observeRun({ seed, fleet: clouds.fleet, record, committee, flags, runFolder });
  const machines = createMachinesEnd(clouds.fleet, record);
  let left: readonly Problem[] = [];
  let isInVain = false;
  /** Machines that are ended from here have not ended by themselves. */
  let isWaiting = true;
  const made: MadeNodes = {
    stopMsMax: STOP_MS_MAX,
    drainMsOfTerm: DRAIN_MS_OF_TERM,
    watch(say, giveUp) {
      missing?.watch(say);
      observer?.watch(say, giveUp);
      void watchEnds({
        ...clouds.fleet,
        record,
        // A run begins without a redundant seed.
        instances: instances.filter(({ orderId }) => loadParts.some(({ order }) => order.orderId === orderId)),
        suffice: (remaining) => shortfallOf(remaining) === null,
        isForming: () => isWaiting && node.status().phase === 'forming',
        confirm: async () => observer === null || isConfirmedForming(node),
      }).then((message) => {
        if (message === null) return;
        isInVain = true;
        observer?.cancel();
        const advice = minNodes < countOf(load) ? 'the others do not reach --min-nodes or cannot generate the load' : MIN_NODES_HINT;
        giveUp({ exit: 'capacityNeverReached', message: `${message}; ${advice}` });
      });
    },
    resolveEnd: observer?.resolveEnd,
    interrupted(interrupts, hasLeft) {
      isWaiting = false;
      observer?.cancel();
      if (interrupts > 1 || hasLeft) machines.now();
      if (interrupts > 2) machines.leave();
      if (hasLeft)
        err(interrupts > 2 ? 'leaving' : `ending the machines now; the third time leaves them to quilt-swarm reap ${record.runId}`);
    },
    async end({ phase, interrupts }) {
      isWaiting = false;
      missing?.end(phase, interrupts);
      // Nobody tells the nodes to leave if the swarm never formed or its committee was lost, so they are terminated at once.
      left = await machines.end(observer === null ? phase !== 'forming' : phase === 'sealed');
      if (left.length === 0) err(`all ${record.launched?.machines.length} machines have ended`);
    },
  };
  const conduct = plan.steered?.conduct ?? conductRun;
  const exit = await conduct({ seed, prepared, folder: runFolder, flags, runId: record.runId, made });
  if (!isInVain) for (const line of missing?.lines() ?? []) err(line);
  if (left.length > 0) return finishWithProblems(left, exitWithLeft(exit, left));
  finish(await plan.gate(exit, runFolder));
}
