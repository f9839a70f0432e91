// `quilt-swarm launch SCENARIO --on CLOUD:REGION:TYPE=N`: this machine is the seed and the operator; the load nodes are
// machines that are rented for the run, of several vendors at once. Everything is validated before anything is asked
// for, everything that is asked for is in the launch journal first, and everything is ended when the run is over, when
// too little came, or when a signal says so. A launcher that dies leaves the record to `reap`, and the machines to
// their own kill timers.

import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { chooseRuntime } from '../../bootstrap/bundle-runtime.ts';
import type { BundleServer } from '../../bootstrap/bundle-server.ts';
import type { Instance } from '../../bootstrap/cloud.ts';
import { launchFleet, validateParts } from '../../bootstrap/fleet.ts';
import { type FleetPart, recordOf } from '../../bootstrap/fleet-record.ts';
import { NotRecorded } from '../../bootstrap/launch-journals.ts';
import { INSTANCES_MAX, type LaunchRequest, parseLaunchRequests } from '../../bootstrap/launch-request.ts';
import { type ProgramBundle, packProgram } from '../../bootstrap/program-bundle.ts';
import { err } from '../adapters/terminal.ts';
import { type ExitName, fail, ok, type Problem, type Result } from '../base/errors.ts';
import { cutForNodes } from '../plan/cut-for-nodes.ts';
import type { ArtifactsChoice } from '../runtime/node-artifacts.ts';
import type { OutputsChoice } from '../runtime/node-outputs.ts';
import { dropRunFolder, RUN_FILES } from '../runtime/run-folder.ts';
import { builtProgram } from './bundle.ts';
import { artifactWords, asUsedHere, openWorkingStore } from './parts/artifact-store.ts';
import { type OpenClouds, openClouds } from './parts/clouds.ts';
import { composeSeed, type Seed, saveTicket } from './parts/compose-seed.ts';
import { conductRun, type MadeNodes } from './parts/conduct-run.ts';
import { watchEnds } from './parts/ended-machines.ts';
import { missingRoles } from './parts/evidence-role.ts';
import type { Extras } from './parts/extras.ts';
import { finish, finishWithProblems, runCommand, wholeNumber } from './parts/finish.ts';
import { foreignMachines } from './parts/foreign-machines.ts';
import { type GateFlags, gateOptions, type RunGate } from './parts/gate-flags.ts';
import { holdLaunch } from './parts/hold-launch.ts';
import { agreeToCost, costOfLaunch, type LaunchedPlan } from './parts/launch-cost.ts';
import { hostArgument, type LaunchHost, loopbackWarning } from './parts/launch-host.ts';
import { isFar, type MachineRequest, NO_HOST, orderOf, partsOf } from './parts/launch-orders.ts';
import { BUNDLE_PORT, MESH_PORT, portsLine, serveProgram } from './parts/launch-ports.ts';
import { type MachineFlags, machineOptions, machinesFor } from './parts/machine-mix.ts';
import { createMachinesEnd, exitWithLeft, leftBehind } from './parts/machines-end.ts';
import { watchArrivals } from './parts/missing-machines.ts';
import { consoleWords } from './parts/node-console.ts';
import { joinWithinOption, maxCostOption, runFolderOption } from './parts/node-options.ts';
import { makeSwarm } from './parts/operator.ts';
import { headersSet, openOutputs, outputWords, sendsFromNodes } from './parts/outputs.ts';
import { PathArgument } from './parts/path-argument.ts';
import { type PreparedRun, prepareRun } from './parts/prepare-run.ts';
import { programVersion } from './parts/program-version.ts';
import { addRunFlags, type RunFlags, startWith } from './parts/run-flags.ts';
import { runGateOf } from './parts/run-gate.ts';
import { holdSignals, leaveEarly } from './parts/signals.ts';
import { startRunFolder } from './parts/started.ts';

export interface WrittenFlags extends RunFlags, MachineFlags, GateFlags {
  readonly host?: LaunchHost;
  readonly meshPort?: number;
  readonly bundlePort?: number;
  readonly image?: string;
  readonly seedOn: readonly string[];
  readonly joinWithin: number;
  readonly maxCost?: number;
  readonly yes?: boolean;
  readonly runFolder: string;
}

interface Flags extends WrittenFlags {
  readonly meshPort: number;
}

/** Far nodes that were told to stop now hand over their last seconds within this time, or they are lost. */
const STOP_MS_MAX = 20_000;
/** Containers and cancelled jobs are killed ten seconds after their SIGTERM, and the vendors need some of them. */
const DRAIN_MS_OF_TERM = 4_000;
const LOOPBACK = '127.0.0.1';

/** A run whose load this process steers, as a search does: the seed then coordinates for good. */
interface Steered {
  readonly prepared: PreparedRun;
  /** The most that it may come to, which is what cost is agreed for. */
  readonly atMost: LaunchedPlan;
  readonly conduct: typeof conductRun;
}

/** What is known before anything runs. */
interface Launch {
  readonly prepared: PreparedRun;
  readonly requests: readonly MachineRequest[];
  readonly clouds: OpenClouds;
  readonly flags: Flags;
  /** Of them the ports, as far as they were named. */
  readonly written: WrittenFlags;
  /** From the first call to the last machine's kill timer. */
  readonly lifeMs: number;
  readonly runFolder: string;
  readonly runtimePath: string;
  readonly extras: Extras;
  readonly gate: RunGate;
  readonly steered: Steered | undefined;
  readonly artifacts: ArtifactsChoice | undefined;
  readonly outputs: OutputsChoice | undefined;
}

export async function launch(
  file: string,
  written: WrittenFlags,
  extras: Extras,
  words: readonly string[],
  steered?: Steered,
): Promise<void> {
  const prepared = steered === undefined ? await prepareRun(file, written, extras) : ok(steered.prepared);
  const load = prepared.ok ? await machinesFor(prepared.value, written) : parseLaunchRequests(written.on);
  const seeds = written.seedOn.length === 0 ? ok([]) : parseLaunchRequests(written.seedOn);
  const requests = bothOf(load, seeds);
  const clouds = requests.ok ? await openClouds(requests.value.map(({ cloud }) => cloud)) : requests;
  const foreign = requests.ok ? await foreignMachines(requests.value) : [];
  const wrong = [...[requests, prepared, clouds].flatMap((result) => (result.ok ? [] : result.problems)), ...foreign];
  if (!requests.ok || !prepared.ok || !clouds.ok || foreign.length > 0) return finishWithProblems([...new Set(wrong)]);
  const far = isFar(requests.value);
  const runtime = chooseRuntime(!far);
  if (!runtime.ok) return finishWithProblems(runtime.problems);
  const flags: Flags = { ...written, meshPort: written.meshPort ?? (written.host === undefined ? 0 : MESH_PORT) };
  if (far && flags.host === undefined) return finishWithProblems([NO_HOST]);
  if (far && flags.artifacts?.startsWith('dir:')) return finishWithProblems([FAR_FOLDER]);
  if (sharesPort(requests.value, flags)) return finishWithProblems([SHARED_PORT]);
  const gate = await runGateOf(file, flags);
  if (!gate.ok) return finishWithProblems(gate.problems);
  const roles = await missingRoles(clouds.value, requests.value, flags);
  if (roles.problems.length > 0) return finishWithProblems(roles.problems);
  const artifacts = await openWorkingStore(flags);
  if (!artifacts.ok) return finishWithProblems(artifacts.problems);
  const refused = await refusedByVendors(clouds.value, requests.value, flags);
  if (refused.length > 0) return finishWithProblems(refused);
  for (const note of roles.notes) err(note);
  const isRented = requests.value.some(({ cloud }) => clouds.value.typeOf(cloud).boot === 'cloud-init');
  if (flags.host?.isLoopback && isRented) err(loopbackWarning(flags.host));
  const limits = { joinWithinMs: flags.joinWithin, wallMsMax: flags.maxWall, maxCostUsd: flags.maxCost };
  const cost = costOfLaunch(steered?.atMost ?? prepared.value, requests.value, flags.reserveAddresses === true, limits);
  const disagreed = await agreeToCost(cost, flags);
  if (disagreed.length > 0) return finishWithProblems(disagreed);
  const outputs = await openOutputs(flags, { keepsRun: true });
  if (!outputs.ok) return finishWithProblems(outputs.problems);
  if (far && sendsFromNodes(flags)) sayUnsentHeaders();
  const isInterrupted = holdSignals();
  const started = startRunFolder(flags.runFolder, prepared.value.scenario.name, {
    verb: 'launch',
    scenario: file,
    words,
    variables: flags.variable,
    with: [...flags.with],
    on: [...flags.on],
    mix: [...flags.mix],
    spotSharePercent: flags.spotShare,
    machinesMax: flags.machinesMax,
    seedOn: [...flags.seedOn],
    reserveAddresses: flags.reserveAddresses === true,
    host: flags.host?.inUrl ?? null,
    maxCostUsd: flags.maxCost ?? null,
  });
  if (!started.ok) return finishWithProblems(started.problems);
  const values = {
    prepared: cutForNodes(prepared.value, countOf(requests.value.filter(({ isSeed }) => !isSeed))),
    requests: requests.value,
    clouds: clouds.value,
    gate: gate.value,
    steered,
    artifacts: artifacts.value,
    outputs: outputs.value,
  };
  await withBundle(
    {
      ...values,
      flags: { ...flags, ...(await asUsedHere(flags)) },
      written,
      lifeMs: cost.lifeMs,
      runFolder: started.value,
      runtimePath: runtime.value,
      extras,
    },
    isInterrupted,
  );
}

function bothOf(load: Result<readonly LaunchRequest[]>, seeds: Result<readonly LaunchRequest[]>): Result<readonly MachineRequest[]> {
  if (!load.ok || !seeds.ok) return fail(...[load, seeds].flatMap((result) => (result.ok ? [] : result.problems)));
  return ok([...load.value.map((each) => ({ ...each, isSeed: false })), ...seeds.value.map((each) => ({ ...each, isSeed: true }))]);
}

const FAR_FOLDER: Problem = {
  code: 'QUILT_LAUNCH_ARTIFACTS',
  message: 'rented machines cannot write into a folder of this one: --artifacts dir: is for the local cloud',
  hint: '--artifacts s3://BUCKET/PREFIX; the machines use their own role there, for no secret goes into user data',
};

const SHARED_PORT: Problem = {
  code: 'QUILT_METRICS_LISTEN',
  message: '--metrics-listen: machines of the local cloud share this computer, and one port is not enough for them',
  hint: '--metrics-listen 0 takes any that are free; each node says which in its output',
};

const sharesPort = (requests: readonly MachineRequest[], { metricsListen }: Flags): boolean =>
  metricsListen !== undefined && metricsListen.port !== 0 && requests.some(({ cloud }) => cloud === 'local');

/** No secret goes into user data. */
function sayUnsentHeaders(): void {
  for (const name of headersSet()) err(`${name} stays on this machine: rented ones send without it (node/outputs/README.md)`);
}

/** `isInterrupted`: since the run folder is there. Nothing is rented before the seed runs. */
async function withBundle(plan: Launch, isInterrupted: () => boolean): Promise<void> {
  const outPath = join(plan.runFolder, 'program.tar.gz');
  const built = builtProgram(plan.runFolder);
  const packed = built.ok
    ? await packProgram({ distFolder: built.value, runtimePath: plan.runtimePath, extras: plan.extras.parts, outPath })
    : built;
  if (!packed.ok) return finishWithProblems(packed.problems);
  if (isInterrupted()) {
    dropRunFolder(plan.runFolder);
    return leaveEarly(null, plan.flags);
  }
  const isInterruptedSince = holdSignals();
  const version = built.ok ? programVersion(built.value) : '';
  const { host } = plan.flags;
  const token = randomBytes(16).toString('hex');
  const served = await serveProgram(
    { bundle: packed.value, host: host?.anywhere ?? LOOPBACK, token, machines: countOf(plan.requests) },
    { meshPort: plan.written.meshPort, bundlePort: plan.written.bundlePort, isFar: host !== undefined },
  );
  if (!served.ok) return finishWithProblems(served.problems);
  const { server, meshPort } = served.value;
  // It is in the archive now.
  rmSync(join(plan.runFolder, 'dist'), { recursive: true, force: true });
  try {
    await withSeed({ ...plan, flags: { ...plan.flags, meshPort } }, { ...packed.value, version }, server, isInterruptedSince);
  } finally {
    await server.close();
    rmSync(outPath, { force: true });
  }
}

const countOf = (requests: readonly LaunchRequest[]): number => requests.reduce((sum, { count }) => sum + count, 0);

/** `version`: of the program in the bundle. This node is of the same sources, and says so. */
async function withSeed(
  plan: Launch,
  bundle: ProgramBundle & { readonly version: string },
  server: BundleServer,
  isInterrupted: () => boolean,
): Promise<void> {
  const { flags, requests, runFolder, lifeMs } = plan;
  const { host } = flags;
  const seeds = countOf(requests.filter(({ isSeed }) => isSeed));
  const seed = await composeSeed({
    swarm: makeSwarm(),
    folder: runFolder,
    dataFolder: join(runFolder, RUN_FILES.nodes, 'seed'),
    runFolder,
    listen: [`${host?.anywhereInMesh ?? `/ip4/${LOOPBACK}`}/tcp/${flags.meshPort}`],
    announce: host === undefined ? [] : [`${host.inMesh}/tcp/${flags.meshPort}`],
    expectNodes: countOf(requests) - seeds,
    witnesses: 1 + seeds,
    isLedBySeed: plan.steered !== undefined,
    formMsMax: flags.joinWithin,
    ticketMs: lifeMs,
    version: bundle.version,
    isPatient: host !== undefined,
    extrasFolder: plan.extras.folder,
    artifacts: plan.artifacts,
    outputs: plan.outputs,
  });
  if (!seed.ok) return finishWithProblems(seed.problems);
  if (isInterrupted()) {
    await leaveEarly(seed.value, flags);
    return dropRunFolder(runFolder);
  }
  const parts = partsOf({ ...plan, moreFlags: moreFlags(plan), ticket: seed.value.ticket, sha256: bundle.sha256, server });
  if (!parts.ok) return leaveWith(seed.value, parts.problems, 'badConfiguration');
  saveTicket(runFolder, seed.value);
  await withFleet(plan, seed.value, parts.value, server);
}

async function leaveWith({ node, exited }: Seed, problems: readonly Problem[], exit: ExitName): Promise<void> {
  node.signal('now');
  await exited;
  finishWithProblems(problems, exit);
}

/** Words of `join` that are the same for all machines. */
const moreFlags = ({ extras, flags }: Launch): string[] => [
  ...(extras.folder === null ? [] : ['--extras', 'extras']),
  ...artifactWords(flags),
  ...outputWords(flags),
];

/** Without user data yet: what a vendor can tell of an order before the program is packed and a seed runs. */
async function refusedByVendors(clouds: OpenClouds, requests: readonly MachineRequest[], flags: Flags): Promise<readonly Problem[]> {
  const parts = requests.map((request, index) => {
    const order = orderOf(request, index, { runId: 'check', userData: '', lifeMs: flags.joinWithin, flags });
    return { cloud: request.cloud, order };
  });
  return validateParts((name) => clouds.cloudOf(name), parts);
}

async function withFleet(plan: Launch, seed: Seed, parts: readonly FleetPart[], server: BundleServer): Promise<void> {
  const { prepared, flags, runFolder, clouds } = plan;
  const launching = holdLaunch(clouds.fleet.sleep);
  const wanted = countOf(plan.requests);
  err(`launching ${wanted} machines: ${parts.map(({ cloud, order }) => `${cloud} ${order.region} ${order.count}`).join(', ')}`);
  const { host, meshPort, onCoordinatorLoss = prepared.scenario.policies.onCoordinatorLoss } = flags;
  if (host !== undefined) err(portsLine(host.inUrl, meshPort, server.port, plan.written));
  const fleet = { ...clouds.fleet, outlivesLauncher: onCoordinatorLoss === 'reelect' };
  const launched = await Promise.race([launchFleet(fleet, parts, wanted, launching.signal).catch(notRecorded), launching.isLeft]);
  if (launched === null) return leaveWith(seed, leftBehind(recordOf(parts)), 'stoppedByOperator');
  if (!launched.ok) return leaveWith(seed, launched.problems, exitOf(launched.problems));
  launching.isOver();
  const { record, instances } = launched.value;
  err(`${instances.length} machines are starting; if this program dies: quilt-swarm reap ${record.runId}`);
  const { node } = seed;
  const missing = host === undefined ? null : watchArrivals({ node, server, parts, instances, host: host.inUrl, meshPort });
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
      const isForming = (): boolean => isWaiting && node.status().phase === 'forming';
      const load = loadOf(plan.requests, parts, instances);
      void watchEnds({ ...clouds.fleet, record, instances: load, isForming }).then((message) => {
        if (message === null) return;
        isInVain = true;
        giveUp({ exit: 'capacityNeverReached', message });
      });
    },
    interrupted(interrupts, hasLeft) {
      isWaiting = false;
      if (interrupts > 1 || hasLeft) machines.now();
      if (interrupts > 2) machines.leave();
      if (hasLeft)
        err(interrupts > 2 ? 'leaving' : `ending the machines now; the third time leaves them to quilt-swarm reap ${record.runId}`);
    },
    async end({ phase, interrupts }) {
      isWaiting = false;
      missing?.end(phase, interrupts);
      // A swarm that never formed has nobody who tells its nodes to leave: they are ended at once.
      left = await machines.end(phase !== 'forming');
      if (left.length === 0) err(`all ${instances.length} machines have ended`);
    },
  };
  const conduct = plan.steered?.conduct ?? conductRun;
  const exit = await conduct({ seed, prepared, folder: runFolder, flags, runId: record.runId, made });
  if (!isInVain) for (const line of missing?.lines() ?? []) err(line);
  if (left.length > 0) return finishWithProblems(left, exitWithLeft(exit, left));
  finish(await plan.gate(exit, runFolder));
}

/** Those that a run waits for: it begins without a further seed. */
function loadOf(requests: readonly MachineRequest[], parts: readonly FleetPart[], instances: readonly Instance[]): readonly Instance[] {
  const seeds = new Set(parts.filter((_part, index) => requests[index]?.isSeed).map(({ order }) => order.orderId));
  return instances.filter(({ orderId }) => !seeds.has(orderId));
}

function notRecorded(error: Error): Result<never> {
  if (error instanceof NotRecorded) return fail(error.problem);
  throw error;
}

/** Problems that were found before anything was asked for are the order's own. */
function exitOf(problems: readonly Problem[]): ExitName {
  const codes = new Set<string>(problems.map(({ code }) => code));
  if (codes.has('QUILT_LAUNCH_INTERRUPTED')) return 'stoppedByOperator';
  return codes.has('QUILT_LAUNCH_SHORT') ? 'capacityNeverReached' : 'badConfiguration';
}

/** `words`: what was typed after the verb, for the run folder. */
export function command(words: readonly string[] = []): Command {
  const verb = new Command('launch')
    .description('provision instances at one or more cloud providers, run a scenario on them and terminate them')
    .addArgument(new PathArgument('<scenario>', 'scenario file'))
    .option('--host <address>', 'address at which cloud instances can reach this machine', hostArgument)
    .option(
      '--mesh-port <port>',
      'TCP port for traffic between nodes (default: 4001, or a free port for local instances)',
      wholeNumber(0, 65_535),
    )
    .option(
      '--bundle-port <port>',
      `TCP port from which instances download quilt-swarm (default: ${BUNDLE_PORT}, or a free port for local instances)`,
      wholeNumber(0, 65_535),
    )
    .option('--image <name>', 'machine image at the cloud provider (default: a current Debian release)')
    .option(
      '--seed-on <cloud:region:type=count>',
      'instances for redundant seeds, which generate no load and keep the run alive if a provider fails; repeatable',
      (text, all: string[]) => [...all, text],
      [],
    )
    .option('--reserve-addresses', 'reserve an IP address for each instance, for targets with an IP allowlist')
    .addOption(joinWithinOption())
    .addOption(maxCostOption())
    .option('--yes', 'accept the estimated cost without prompting')
    .addOption(runFolderOption())
    .addHelpText('after', `\nOnly the instances that --on, --mix and --seed-on request are created, up to\n${INSTANCES_MAX} in total.`)
    .action((file: string, flags: WrittenFlags) => startWith(flags, (extras) => launch(file, flags, extras, words)));
  for (const option of [...machineOptions(), ...gateOptions()]) verb.addOption(option);
  return addRunFlags(verb);
}

export const run = (argv: readonly string[]): Promise<number> => runCommand(command(argv), consoleWords(argv));
