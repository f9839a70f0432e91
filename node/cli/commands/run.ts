// `quilt-swarm run SCENARIO`: starts a swarm on this machine, executes one run and shuts the swarm down. The seed in
// this process is the same as `quilt-swarm seed`, and the other nodes are `quilt-swarm join` processes, except that
// the only node of a small run shares this process.
//
// The first Ctrl-C drains and still prints the summary, and the second stops immediately. The verdict determines the exit code.

import { join } from 'node:path';
import { Command } from 'commander';
import { isConnectionRefused } from '../../adapters/connection-probe.ts';
import { err, errLines } from '../../adapters/terminal.ts';
import { localOutputArgs, openOutputs, outputArgs, sharedPortProblem } from '../../app/compose/outputs.ts';
import { type HostsFlag, hostsOption } from '../../app/enrollment/host-list.ts';
import { exitOfAbsence, hostsFor, openRemoteScouts, type RemoteScouts } from '../../app/enrollment/remote-scouts.ts';
import { missingHostProblems, resolveLocalScouts, scoutArgs, waitForScouts } from '../../app/faults/local-scouts.ts';
import { type ProxyFlag, proxyOption } from '../../app/faults/proxy-flag.ts';
import { hostLabelsOf } from '../../app/faults/scout-host.ts';
import { finish, finishWithProblems, repeated, runCommand } from '../../app/finish.ts';
import { type GateFlags, gateOptions } from '../../app/history/gate-flags.ts';
import { runGateOf } from '../../app/history/run-gate.ts';
import { type OnceFlags, onceFlagProblems, onceOptions } from '../../app/once/flags.ts';
import { artifactArgs, openVerifiedStore } from '../../app/options/artifact-store.ts';
import { withConsoleDefault } from '../../app/options/console-flags.ts';
import type { Extras } from '../../app/options/extras.ts';
import { nodesFor, nodesOption, runFolderOption, workersOption } from '../../app/options/node-options.ts';
import { PathArgument } from '../../app/options/path-argument.ts';
import { addRunFlags, type RunFlags, startWith } from '../../app/options/run-flags.ts';
import { scenarioArgument } from '../../app/options/scenario-argument.ts';
import { coordinatorTimeoutOption, type SwarmFlags } from '../../app/options/swarm-options.ts';
import type { KnownHost } from '../../app/plan/fault-plan.ts';
import { startRunFolder } from '../../app/report/start-record.ts';
import { type ChildNodes, startChildNodes } from '../../app/run/child-nodes.ts';
import { composeSeedIn, type SeedInit, saveTicket } from '../../app/run/compose-seed.ts';
import { type DriveRunOptions, driveRun, type ManagedNodes, STILL_UPLOADING } from '../../app/run/drive-run.ts';
import { discardFirstWorker } from '../../app/run/first-worker.ts';
import { startHostedNode } from '../../app/run/hosted-node.ts';
import { localWorkersFor, type WorkerCounts } from '../../app/run/local-workers.ts';
import { type PreparedRun, prepareRun } from '../../app/run/prepare-run.ts';
import { holdSignals, leaveEarly } from '../../app/signals.ts';
import { systemClock } from '../../app/system-clock.ts';
import { EXIT, type ExitName, fail, type Problem } from '../../base/errors.ts';
import { hostOf } from '../../base/host-port.ts';
import { variablesHolding } from '../../base/programs/program.ts';
import { openNodeConsole } from '../../console/node-console.ts';
import { DEFAULT_TIMING } from '../../core/config.ts';
import { targetsOf } from '../../plan/allowed-targets.ts';
import { usedTypeNames } from '../../plan/scenario-types.ts';
import { shardForNodes } from '../../plan/shard-for-nodes.ts';
import { UPLOAD_MS_MAX } from '../../runtime/node-artifacts.ts';
import type { NodeProcess } from '../../runtime/node-contract.ts';
import { dropRunFolder, RUN_FILES } from '../../runtime/run-folder.ts';
import { machineCores } from '../../runtime/telemetry/machine-limits.ts';
import { isAddress } from '../../scenario/quick.ts';

export interface RawRunFlags extends RunFlags, GateFlags, HostsFlag, Pick<SwarmFlags, 'coordinatorTimeout'> {
  readonly nodes?: number;
  readonly workers?: number;
  readonly runFolder: string;
  readonly scout: readonly string[];
  readonly proxy?: ProxyFlag;
  /** Set by `quilt-swarm demo`. */
  readonly isDemo?: boolean;
}

interface Flags extends RawRunFlags {
  readonly nodes: number;
}

interface LocalRun {
  readonly file: string;
  readonly argv: readonly string[];
  readonly extras: Extras;
  readonly prepared: PreparedRun;
  /** Set if `drive` raises the load beyond the plan, so that all workers are needed from the start. */
  readonly raisesLoad?: boolean;
  readonly drive: (init: DriveRunOptions & { readonly managed: ManagedNodes }) => Promise<ExitName>;
}

interface CheckedRun extends LocalRun, Pick<SeedInit, 'inProcessPeers'> {
  readonly flags: Flags;
  readonly hosts: readonly KnownHost[];
  readonly remote: RemoteScouts;
  /** Whether the load node runs in this process. */
  readonly hostsNode: boolean;
}

interface StartedRun extends Pick<SeedInit, 'artifacts' | 'outputs'> {
  readonly folder: string;
  readonly children: ChildNodes;
  readonly isInterrupted: () => boolean;
}

/** Extra validity of the ticket beyond the run's time limit. */
const TICKET_SLACK_MS = 600_000;
/** Time that nodes get to exit, after "stop now" and again after the run, before they are forced to. */
const END_MS_MAX = 5_000;
/** Nodes on a single machine need not be reachable from outside. */
const LISTEN = '/ip4/127.0.0.1/tcp/0';

export async function runScenario(file: string, rawFlags: RawRunFlags, extras: Extras, argv: readonly string[]): Promise<void> {
  const prepared = await prepareRun(file, rawFlags, extras);
  if (!prepared.ok) return finishWithProblems(prepared.problems);
  const gate = await runGateOf(file, rawFlags, prepared.value.scenario.secrets.values);
  if (!gate.ok) return finishWithProblems(gate.problems);
  const drive: LocalRun['drive'] = (init) => driveRun({ ...init, gate: gate.value }, openNodeConsole);
  return runPrepared({ file, argv, extras, prepared: prepared.value, drive }, rawFlags);
}

/** Starts the swarm on this machine and passes it to `drive`. */
export async function runPrepared(local: LocalRun, rawFlags: RawRunFlags): Promise<void> {
  const { file, prepared } = local;
  const refusedProblem = isAddress(file) ? await checkTargetListening(prepared) : null;
  if (refusedProblem !== null) return finishWithProblems([refusedProblem]);
  const flags: Flags = { ...rawFlags, nodes: rawFlags.nodes ?? nodesFor(prepared.plan, prepared.scenario.faultSchedule) };
  const { faultSchedule } = prepared.scenario;
  const hasLocalScouts = flags.scout.length > 0 || flags.proxy !== undefined;
  const enrolled = hostsFor({ hosts: flags.hosts ?? (hasLocalScouts ? [] : undefined) }, prepared.scenario);
  if (!enrolled.ok) return finishWithProblems(enrolled.problems);
  const hosts = await resolveLocalScouts(prepared, flags, file, enrolled.value.length > 0);
  if (!hosts.ok) return finishWithProblems(hosts.problems);
  const remote = await openRemoteScouts(enrolled.value, {
    hosts: flags.hosts,
    setupMsMax: prepared.scenario.setupMsMax,
    lacking: (labels) =>
      missingHostProblems(faultSchedule, [...hosts.value.map((host) => hostLabelsOf(host.file)), ...labels], flags.nodes, file),
  });
  if (!remote.ok) return finishWithProblems(remote.problems);
  const hostsNode = rawFlags.nodes === undefined && flags.nodes === 1 && !needsNodeProcess(flags, prepared);
  if (!hostsNode) await discardFirstWorker();
  const hasScouts = hosts.value.length + enrolled.value.length > 0;
  const inProcessPeers = hostsNode && !hasScouts ? new Map() : undefined;
  const sharded = { ...shardForNodes(prepared, flags.nodes), enrolledHosts: remote.value.enrolledHosts };
  const checked = { ...local, prepared: sharded, flags, hosts: hosts.value, remote: remote.value, hostsNode, inProcessPeers };
  return runSwarm(checked).finally(remote.value.close);
}

/** If so, the nodes must be able to elect a new coordinator. */
const losesCoordinator = ({ scenario }: PreparedRun): boolean =>
  scenario.faultSchedule?.faults.some(({ actor }) => actor === 'coordinator') === true;

async function runSwarm(checked: CheckedRun): Promise<void> {
  const { file, argv, flags, prepared, hosts } = checked;
  const artifacts = await openVerifiedStore(flags);
  if (!artifacts.ok) return finishWithProblems(artifacts.problems);
  const portProblem = sharedPortProblem(flags, flags.nodes + hosts.length);
  const outputs = portProblem === null ? await openOutputs(flags, { keepsRun: true }) : fail(portProblem);
  if (!outputs.ok) return finishWithProblems(outputs.problems);
  const startFields = { nodes: flags.nodes, with: [...flags.with], isDemo: flags.isDemo };
  const isInterrupted = holdSignals();
  const opened = startRunFolder(flags.runFolder, prepared, flags, { verb: 'run', scenario: file, words: argv, ...startFields });
  if (!opened.ok) return finishWithProblems(opened.problems);
  const folder = opened.value;
  const children = startNodes(folder, checked);
  const started = { folder, children, artifacts: artifacts.value, outputs: outputs.value, isInterrupted };
  // The nodes must also be gone after an exception, such as that of a full disk.
  return formAndDrive(checked, started).finally(() => children.end(0));
}

async function formAndDrive(checked: CheckedRun, { folder, children, artifacts, outputs, isInterrupted }: StartedRun): Promise<void> {
  const { flags, extras, prepared, hosts, remote, drive } = checked;
  const scouts = startScouts(folder, flags, hosts, prepared);
  const endChildren = (): Promise<unknown> => Promise.all([children.end(0), scouts.end(0)]);
  const seed = await composeSeedIn(folder, {
    listen: [LISTEN],
    announce: [],
    inProcessPeers: checked.inProcessPeers,
    expectNodes: flags.nodes,
    coordinatorTimeoutMs: flags.coordinatorTimeout,
    isLedBySeed: !losesCoordinator(prepared),
    formMsMax: remote.joinMsMax + DEFAULT_TIMING.formMsMax,
    ticketMs: (flags.maxRunTime ?? prepared.scenario.deadlineMs) + TICKET_SLACK_MS,
    extrasFolder: extras.folder,
    artifacts,
    outputs,
  });
  if (!seed.ok) {
    await endChildren();
    return finishWithProblems(seed.problems);
  }
  scouts.sendTicket(seed.value.ticket);
  const exitedScout = await waitForScouts(scouts, seed.value.node, systemClock);
  const invited = exitedScout === undefined ? await remote.invite(seed.value) : null;
  if (isInterrupted()) {
    await endChildren();
    await leaveEarly(seed.value, flags);
    return dropRunFolder(folder);
  }
  if (!invited?.ok) {
    if (exitedScout !== undefined) errLines(`${exitedScout.name} exited before it joined:\n${exitedScout.output().trimEnd()}`);
    seed.value.node.signal('now');
    await Promise.all([endChildren(), seed.value.exited]);
    dropRunFolder(folder);
    if (invited !== null) return finishWithProblems(invited.problems, exitOfAbsence(invited.problems));
    return finish(
      (['faultNotReverted', 'storageFailed'] as const).find((exit) => EXIT[exit] === exitedScout?.exitCode()) ?? 'badConfiguration',
    );
  }
  saveTicket(folder, seed.value);
  children.onExit(seed.value.node.nodeExited);
  children.sendTicket(seed.value.ticket);
  if (outputs?.scrape != null && !flags.quiet) err(metricsText(outputs.scrape.url, flags.metricsListen?.port === 0, folder));
  const managed = managedNodes(children, scouts, seed.value.node, join(folder, RUN_FILES.nodes, 'seed'), flags);
  finish(await drive({ seed: seed.value, prepared, folder, flags, managed, releaseHosts: remote.close }));
}

/**
 * Fails fast for a URL run whose target refuses connections, instead of collecting errors for 30 seconds. A scenario
 * file is not checked, because it may expect that.
 */
async function checkTargetListening({ scenario }: PreparedRun): Promise<Problem | null> {
  const address = targetsOf(scenario).find((target) => !target.endsWith('*')) ?? '';
  const isOverTcp = scenario.groups.every(({ type }) => type !== 'sip');
  if (!isOverTcp || !(await isConnectionRefused(hostOf(address), Number(address.slice(address.lastIndexOf(':') + 1))))) return null;
  const hint = 'start the service or use another address; quilt-swarm target starts a test server';
  return { code: 'QUILT_TARGET_REFUSED', message: `nothing is listening at ${address}: connection refused`, hint };
}

function workerCountsOf({ flags, prepared, raisesLoad }: CheckedRun, coresPerNode: number): WorkerCounts {
  if (flags.workers !== undefined) return { workers: flags.workers, spareWorkers: 0 };
  const counts = localWorkersFor(prepared, { nodes: flags.nodes, coresPerNode });
  return raisesLoad ? { workers: counts.workers + counts.spareWorkers, spareWorkers: 0 } : counts;
}

/** A node keeps its own process if a fault may hit it, or if it has results to deliver even after this process is killed. */
function needsNodeProcess(flags: Flags, { scenario }: PreparedRun): boolean {
  const hasFaults = (scenario.faultSchedule?.faults.length ?? 0) > 0;
  return hasFaults || flags.artifacts !== undefined || outputArgs(flags).length > 0;
}

function startNodes(folder: string, checked: CheckedRun): ChildNodes {
  const { flags, extras, prepared } = checked;
  const coresPerNode = machineCores() / flags.nodes;
  const { workers, spareWorkers } = workerCountsOf(checked, coresPerNode);
  if (checked.hostsNode) {
    const settings = { cores: coresPerNode, workers, spareWorkers, listen: [LISTEN], extrasFolder: extras.folder };
    return startHostedNode({
      clock: systemClock,
      folder: join(folder, RUN_FILES.nodes),
      name: 'node-1',
      types: usedTypeNames(prepared.scenario),
      inProcessPeers: checked.inProcessPeers,
      ...settings,
    });
  }
  const common = [
    ...['--cores', String(coresPerNode), '--workers', String(workers), '--spare-workers', String(spareWorkers), '--listen', LISTEN],
    ...artifactArgs(flags),
    ...(extras.folder === null ? [] : ['--extras', extras.folder]),
  ];
  const children = Array.from({ length: flags.nodes }, (_, index) => {
    const name = `node-${index + 1}`;
    return { name, args: ['join', '--label', `name=${name}`, ...common, ...localOutputArgs(flags, index + 1)] };
  });
  return startChildNodes({ clock: systemClock, folder: join(folder, RUN_FILES.nodes), children });
}

function startScouts(folder: string, flags: Flags, hosts: readonly KnownHost[], { scenario }: PreparedRun): ChildNodes {
  const children = hosts.map((host, index) => ({
    name: `scout-${index + 1}`,
    args: [...scoutArgs(host), ...localOutputArgs(flags, flags.nodes + index + 1)],
  }));
  return startChildNodes({
    clock: systemClock,
    folder: join(folder, RUN_FILES.nodes),
    children,
    withheld: variablesHolding(scenario.secrets),
  });
}

const metricsText = (url: string, isAnyPort: boolean, runFolder: string): string =>
  `metrics at ${url}; the nodes use ${isAnyPort ? `the ports in ${join(runFolder, RUN_FILES.nodes)}/*/output.log` : 'the following ports'}`;

function managedNodes(children: ChildNodes, scouts: ChildNodes, seed: NodeProcess, seedFolder: string, { artifacts }: Flags): ManagedNodes {
  let isEnding = false;
  return {
    stopMsMax: END_MS_MAX,
    printed: () => [...children.nodes, ...scouts.nodes].map(({ output }) => output()).join('\n'),
    shareBundle: (bundleHash) => children.linkBlob(seedFolder, bundleHash),
    watch(print, giveUp) {
      // Once the swarm has formed, it detects a lost node itself. Before that, it would wait for the node until the
      // timeout.
      for (const { name, exited, exitCode, output } of children.nodes) {
        void exited.then((exitStatus) => {
          // All nodes write to the same disk, so no other node can take over.
          if (exitCode() === EXIT.storageFailed)
            return giveUp({ exit: 'storageFailed', message: `the disk of the run folder is full or has failed, which stopped ${name}` });
          if (isEnding || seed.status().phase !== 'forming') return;
          isEnding = true;
          for (const line of output().split('\n').filter(Boolean)) print(`${name}: ${line}`);
          giveUp({ exit: 'capacityNeverReached', message: `${name} exited before the run started (${exitStatus})` });
        });
      }
    },
    async end({ phase, interrupts }) {
      isEnding = true;
      // Nodes of a sealed run exit on their own after uploading their artifacts. Otherwise they would wait for a
      // coordinator that is gone.
      const uploadMs = artifacts === undefined || interrupts > 1 ? 0 : UPLOAD_MS_MAX;
      const graceMs = phase === 'sealed' && interrupts <= 2 ? END_MS_MAX + uploadMs : 0;
      await Promise.all([children.end(graceMs), scouts.end(Math.min(graceMs, END_MS_MAX))]);
    },
    interrupted(interrupts, hasLeft) {
      // Ctrl-C reaches the whole process group, and kills a node that is still loading.
      isEnding = true;
      if (hasLeft) err(interrupts === 1 ? STILL_UPLOADING : 'stopping now');
      if (interrupts > 2 || (interrupts === 2 && hasLeft)) void children.end(0);
    },
  };
}

/** `argv` holds the arguments after the command name, which are recorded in the run folder. */
export function command(argv: readonly string[] = []): Command {
  const cli = new Command('run')
    .description('run a load test on this machine')
    .addArgument(
      new PathArgument(
        '<scenario>',
        'scenario file (create one with quilt-swarm new), a script, a target URL (http, ws, sip or h323), or a curl command',
      ).argParser(scenarioArgument),
    )
    .addOption(nodesOption())
    .addOption(workersOption())
    .addOption(coordinatorTimeoutOption())
    .addOption(runFolderOption())
    .option('--scout <file>', 'start a local scout (monitoring and fault agent) with this scout.yaml; repeatable', repeated, [])
    .addOption(proxyOption())
    .addOption(hostsOption())
    .action((file: string, flags: RawRunFlags & OnceFlags, parsed: Command) => {
      const problems = onceFlagProblems(parsed);
      if (problems.length > 0) return finishWithProblems(problems);
      return startWith(
        flags,
        async (extras) =>
          flags.once ? (await import('../../app/once/run-once.ts')).runOnce(file, flags, extras) : runScenario(file, flags, extras, argv),
        { isLocal: true },
      );
    });
  for (const option of [...onceOptions(), ...gateOptions()]) cli.addOption(option);
  return addRunFlags(cli);
}

export const run = (argv: readonly string[]): Promise<number> => runCommand(command(argv), withConsoleDefault(argv));
