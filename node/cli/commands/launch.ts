// `quilt-swarm launch SCENARIO --on CLOUD:REGION:TYPE=N`: runs a scenario on instances that it provisions at one or
// more providers. This machine is the operator. Without a committee it is also the seed, and instances connect to it;
// with one it is an observer and only makes outbound connections.
//
// Everything is validated and recorded in the launch journal before any instance is requested. If the launcher dies,
// `reap` uses the record, and the instances have their kill timers.

import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { type ProgramBundle, packProgram } from '../../../bootstrap/bundle/program-bundle.ts';
import { obtainRuntimes } from '../../../bootstrap/bundle/runtime.ts';
import { bundlePaths } from '../../../bootstrap/bundle/server.ts';
import { checkParts } from '../../../bootstrap/fleet.ts';
import type { FleetPart } from '../../../bootstrap/fleet-record.ts';
import { INSTANCES_MAX, type InstanceRequest, parseLaunchRequests } from '../../../bootstrap/launch-request.ts';
import { err } from '../../adapters/terminal.ts';
import { builtProgram } from '../../app/built-program.ts';
import { definedHeaderVariables, openOutputs, outFileProblems, outputArgs, sendsFromNodes } from '../../app/compose/outputs.ts';
import { makeRunId, makeSwarm } from '../../app/control/operator.ts';
import { hostsOption } from '../../app/enrollment/host-list.ts';
import { openRemoteScoutsBesideTicket } from '../../app/enrollment/remote-scouts.ts';
import { finishWithProblems, runCommand, wholeNumber } from '../../app/finish.ts';
import { gateOptions } from '../../app/history/gate-flags.ts';
import { runGateOf } from '../../app/history/run-gate.ts';
import { missingRoles, reportLossWarnings } from '../../app/launch/artifact-role.ts';
import { hasBootLogs, saveBootLogs } from '../../app/launch/boot-logs.ts';
import { tooSmallProblem } from '../../app/launch/capacity.ts';
import { type OpenClouds, openClouds, withCollector } from '../../app/launch/clouds.ts';
import {
  committeeRequests,
  joinCommittee,
  originsFor,
  seedAddressOf,
  tunnelAddressesOf,
  uploadToCommittee,
} from '../../app/launch/committee.ts';
import { confirmCost, costOfLaunch } from '../../app/launch/cost.ts';
import { extraCas } from '../../app/launch/extra-cas.ts';
import { abandonLaunch, launchCommittee, reportEndedInstances, runOnFleet } from '../../app/launch/fleet.ts';
import { hostArgument, loopbackTargetWarnings, loopbackWarning } from '../../app/launch/host.ts';
import { instanceOptions, selectInstances, triesSmallerMix } from '../../app/launch/instance-mix.ts';
import {
  committeeOf,
  hasRemoteInstances,
  instanceCountOf,
  type LaunchLayout,
  layoutLines,
  layoutOptions,
  loadRequestsOf,
  planLayout,
  sizingLines,
} from '../../app/launch/layout.ts';
import { joinAddressOf } from '../../app/launch/network-layout.ts';
import { checkInstancePlatforms, platformsOfLaunch } from '../../app/launch/platform-check.ts';
import { BUNDLE_PORT, serveProgram } from '../../app/launch/ports.ts';
import { chooseProxiedPort, proxyProblems } from '../../app/launch/proxy-check.ts';
import { createDiskCollector } from '../../app/launch/report-collector.ts';
import { fleetPartsOf, type LaunchRequestContext, LOOPBACK, toCloudLaunchRequest } from '../../app/launch/requests.ts';
import { findReturnPath, type ReturnPath, seedRoutesOf } from '../../app/launch/return-path.ts';
import { createLaunchTeardown, handleLaunchInterrupts, terminateAndRethrow } from '../../app/launch/teardown.ts';
import type { ControlledRun, LaunchContext, LaunchFlags, RawLaunchFlags } from '../../app/launch/types.ts';
import { unmetNeeds } from '../../app/launch/unmet-needs.ts';
import { printWarnings } from '../../app/needs/warnings.ts';
import { artifactArgs, openVerifiedStore, resolveArtifactFlags } from '../../app/options/artifact-store.ts';
import { withConsoleDefault } from '../../app/options/console-flags.ts';
import type { Extras } from '../../app/options/extras.ts';
import { MESH_PORT } from '../../app/options/listen-option.ts';
import { joinWithinOption, maxCostOption, runFolderOption } from '../../app/options/node-options.ts';
import { PathArgument } from '../../app/options/path-argument.ts';
import { addRunFlags, startWith } from '../../app/options/run-flags.ts';
import { coordinatorTimeoutOption } from '../../app/options/swarm-options.ts';
import { programVersion } from '../../app/program-version.ts';
import { type StartInit, startRunFolder } from '../../app/report/start-record.ts';
import { composeSeed, type Seed, type SeedInit, saveTicket } from '../../app/run/compose-seed.ts';
import { type PreparedRun, prepareRun } from '../../app/run/prepare-run.ts';
import { isReelecting } from '../../app/run/submit-run.ts';
import { holdSignals, leaveEarly } from '../../app/signals.ts';
import { ok, type Problem, type Result } from '../../base/errors.ts';
import { problemsIn } from '../../base/results.ts';
import { openNodeConsole } from '../../console/node-console.ts';
import { targetsOf } from '../../plan/allowed-targets.ts';
import { shardForNodes } from '../../plan/shard-for-nodes.ts';
import { dropRunFolder, RUN_FILES, retireRunFolder } from '../../runtime/run-folder.ts';

/** `version` is that of the bundled program. This node is built from the same sources and reports the same version. */
type Program = ProgramBundle & { readonly version: string };

export async function launch(
  file: string,
  rawFlags: RawLaunchFlags,
  extras: Extras,
  argv: readonly string[],
  controlled?: ControlledRun,
): Promise<void> {
  const prepared = controlled === undefined ? await prepareRun(file, { ...rawFlags, isLoadRemote: true }, extras) : ok(controlled.prepared);
  const load = prepared.ok ? await selectInstances(prepared.value, rawFlags) : parseLaunchRequests(rawFlags.on);
  const layout =
    prepared.ok && load.ok
      ? planLayout(controlled?.peak ?? prepared.value, load.value, { ...rawFlags, isLedBySeed: controlled !== undefined })
      : null;
  const requested = layout?.ok ? layout.value.requests : load.ok ? load.value : [];
  const cloudNames = requested.map(({ cloud }) => cloud);
  const clouds = await openClouds(cloudNames, { places: requested });
  const platformProblems = await checkInstancePlatforms(requested);
  const outputProblems = outFileProblems(rawFlags);
  if (outputProblems.length > 0) return finishWithProblems(outputProblems);
  const problems = [...problemsIn([load, layout, prepared, clouds]), ...platformProblems];
  if (!layout?.ok || !prepared.ok || !clouds.ok || platformProblems.length > 0) return finishWithProblems([...new Set(problems)]);
  const { requests } = layout.value;
  const tooSmall = tooSmallProblem(prepared.value, loadRequestsOf(requests), rawFlags);
  if (tooSmall !== null) return finishWithProblems([tooSmall], 'capacityNeverReached');
  const isRemote = hasRemoteInstances(requests);
  const hasCommittee = committeeOf(requests).length > 0;
  const lacksHost = rawFlags.host === undefined && isRemote && !hasCommittee;
  const returnPath = lacksHost ? await findReturnPath(clouds.value, requests, rawFlags) : ok({ host: rawFlags.host });
  if (!returnPath.ok) return finishWithProblems(returnPath.problems);
  const flags = withNetworkDefaults(rawFlags, returnPath.value, isRemote);
  const flagProblem = flagProblemOf(requests, flags);
  if (flagProblem !== null) return finishWithProblems([flagProblem]);
  const gate = await runGateOf(file, flags, prepared.value.scenario.secrets.values);
  if (!gate.ok) return finishWithProblems(gate.problems);
  const roles = await missingRoles(clouds.value, requests, flags);
  if (roles.problems.length > 0) return finishWithProblems(roles.problems);
  const artifacts = await openVerifiedStore(flags);
  if (!artifacts.ok) return finishWithProblems(artifacts.problems);
  const cost = costOfLaunch(controlled?.peak ?? prepared.value, requests, flags);
  const drafts = draftParts(requests, flags, Math.max(flags.joinWithin, cost.lifeMs));
  const providerProblems = [...(await checkParts(clouds.value.fleet, drafts)), ...(await proxyProblems(requests, flags))];
  if (load.ok && (await triesSmallerMix(providerProblems, prepared.value, load.value, rawFlags)))
    return launch(file, { ...rawFlags, isSizedByCpu: true }, extras, argv, controlled);
  if (providerProblems.length > 0) return abandonLaunch(null, providerProblems);
  const unmet = await unmetNeeds(prepared.value.needs, clouds.value, draftParts(loadRequestsOf(requests), flags, cost.lifeMs));
  if (unmet.refusals.length > 0) return finishWithProblems(unmet.refusals);
  const runtimes = await obtainRuntimes(await platformsOfLaunch(clouds.value, drafts), err, !isRemote);
  if (!runtimes.ok) return finishWithProblems(runtimes.problems);
  const remoteScouts = await openRemoteScoutsBesideTicket(flags, prepared.value.scenario, file);
  if (!remoteScouts.ok) return finishWithProblems(remoteScouts.problems);
  for (const note of roles.notes) err(note);
  if (flags.host?.isLoopback && hasCloudInstances(clouds.value, requests) && !hasCommittee) err(loopbackWarning(flags.host));
  printLayout(layout.value, prepared.value, flags, controlled !== undefined);
  if (!controlled && isReelecting(flags, prepared.value)) for (const line of reportLossWarnings(clouds.value, requests, flags)) err(line);
  printWarnings(unmet.warnings);
  const costProblems = await confirmCost(cost, flags);
  if (costProblems.length > 0) return finishWithProblems(costProblems);
  const outputs = await openOutputs(flags, { keepsRun: true });
  if (!outputs.ok) return finishWithProblems(outputs.problems);
  if (isRemote && sendsFromNodes(flags)) warnUnsentHeaders();
  const isInterrupted = holdSignals();
  const started = startRunFolder(flags.runFolder, prepared.value, flags, startInitOf(file, argv, rawFlags));
  if (!started.ok) return finishWithProblems(started.problems);
  const launchContext = {
    prepared: shardForNodes(prepared.value, instanceCountOf(loadRequestsOf(requests))),
    ...layout.value,
    ...newRunIn(started.value, clouds.value),
    gate: gate.value,
    controlled,
    openConsole: openNodeConsole,
    artifacts: artifacts.value,
    outputs: outputs.value,
    flags: { ...flags, ...(await resolveArtifactFlags(flags)) },
    rawFlags,
    lifeMs: cost.lifeMs,
    committeeExtraMs: cost.committeeExtraMs,
    runtimes: runtimes.value,
    extras,
    remoteScouts: remoteScouts.value,
  };
  await launchInFolder(launchContext, isInterrupted).finally(remoteScouts.value.close);
}

/** A launch that started nothing must not hide the last real run as `runs/latest`. Its folder remains only for a report or boot logs. */
async function launchInFolder(launchContext: Omit<LaunchContext, 'keepRun'>, isInterrupted: () => boolean): Promise<void> {
  const { runFolder } = launchContext;
  let kept = null as { readonly isLatest: boolean } | null;
  const keepRun = (how: { readonly isLatest: boolean }): void => {
    kept = how;
  };
  await packAndLaunch({ ...launchContext, keepRun }, isInterrupted);
  if (kept === null && !hasBootLogs(runFolder)) dropRunFolder(runFolder);
  else if (kept?.isLatest !== true) retireRunFolder(runFolder);
}

function flagProblemOf(requests: readonly InstanceRequest[], flags: LaunchFlags): Problem | null {
  const isRemote = hasRemoteInstances(requests);
  if (isRemote && committeeOf(requests).length > 0 && !hasTwoPorts(flags)) return COMMITTEE_PORTS;
  if (isRemote && flags.artifacts?.startsWith('dir:')) return REMOTE_ARTIFACTS_FOLDER;
  return sharesPort(requests, flags) ? SHARED_PORT : null;
}

function printLayout(layout: LaunchLayout, { scenario }: PreparedRun, { host }: LaunchFlags, isControlled: boolean): void {
  const { requests, warnings } = layout;
  if (hasRemoteInstances(requests)) for (const line of [...loopbackTargetWarnings(targetsOf(scenario)), ...sizingLines(layout)]) err(line);
  for (const line of isControlled ? warnings : layoutLines(layout)) err(line);
  if (committeeOf(requests).length > 0 && host !== undefined)
    err('--host is not used: with a committee, no instance connects to this machine');
}

function newRunIn(runFolder: string, clouds: OpenClouds): Pick<LaunchContext, 'runId' | 'runFolder' | 'clouds'> {
  const runId = makeRunId();
  const collector = createDiskCollector({ runId, runFolder });
  return { runId, runFolder, clouds: withCollector(clouds, runFolder, collector) };
}

const withNetworkDefaults = (rawFlags: RawLaunchFlags, { host, forwarding }: ReturnPath, isRemote: boolean): LaunchFlags => ({
  ...rawFlags,
  host,
  forwarding,
  meshPort: rawFlags.meshPort ?? (isRemote || host ? MESH_PORT : 0),
  proxiedPort: chooseProxiedPort(rawFlags),
});

/** Returns the arguments that the run folder records, so that the launch can be repeated. */
const startInitOf = (file: string, argv: readonly string[], flags: RawLaunchFlags): StartInit => ({
  verb: 'launch',
  scenario: file,
  words: argv,
  with: [...flags.with],
  on: [...flags.on],
  mix: [...flags.mix],
  spotSharePercent: flags.spotPercent,
  machinesMax: flags.machinesMax,
  seedOn: [...flags.seedOn],
  reserveAddresses: flags.reserveAddresses === true,
  host: flags.host?.urlHost ?? null,
  maxCostUsd: flags.maxCost ?? null,
});

const COMMITTEE_PORTS: Problem = {
  code: 'QUILT_COMMITTEE',
  message: 'the committee cannot be placed: its instances need two different ports, and neither may be 0',
  hint: 'change --mesh-port or --bundle-port, or leave both out',
};

const hasCloudInstances = (clouds: OpenClouds, requests: readonly InstanceRequest[]): boolean =>
  requests.some(({ cloud }) => clouds.typeOf(cloud).boot === 'cloud-init');

const hasTwoPorts = ({ meshPort, bundlePort = BUNDLE_PORT }: LaunchFlags): boolean =>
  meshPort > 0 && bundlePort > 0 && meshPort !== bundlePort;

const REMOTE_ARTIFACTS_FOLDER: Problem = {
  code: 'QUILT_LAUNCH_ARTIFACTS',
  message: 'cloud instances cannot write to a folder on this machine: --artifacts dir: only works with the local provider',
  hint: 'use --artifacts s3://BUCKET/PREFIX; instances access it with their IAM role, because user data holds no secrets',
};

const SHARED_PORT: Problem = {
  code: 'QUILT_METRICS_LISTEN',
  message: '--metrics-listen: local instances share this computer, so they cannot all use the same port',
  hint: 'use --metrics-listen 0 to pick free ports; each node prints its port',
};

const sharesPort = (requests: readonly InstanceRequest[], { metricsListen }: LaunchFlags): boolean =>
  metricsListen !== undefined && metricsListen.port !== 0 && requests.some(({ cloud }) => cloud === 'local');

/** Headers may hold secrets, which never go into user data. */
function warnUnsentHeaders(): void {
  for (const name of definedHeaderVariables())
    err(`${name} is not passed to cloud instances, so they send metrics without it (docs/results/outputs.md)`);
}

/** `isInterrupted` reports a signal since the run folder was created. Nothing has been provisioned at this point. */
async function packAndLaunch(launchContext: LaunchContext, isInterrupted: () => boolean): Promise<void> {
  const { runtimes, extras } = launchContext;
  const outPath = join(launchContext.runFolder, 'program.tar.gz');
  const built = await builtProgram(launchContext.runFolder);
  const packed = built.ok
    ? await packProgram({ distFolder: built.value, runtimes, isForInstances: true, extras: extras.parts, extraCas: extraCas(), outPath })
    : built;
  if (!packed.ok) return finishWithProblems(packed.problems);
  if (isInterrupted()) return leaveEarly(null, launchContext.flags);
  const isInterruptedSince = holdSignals();
  const version = built.ok ? programVersion(built.value) : '';
  // The archive contains the build.
  rmSync(join(launchContext.runFolder, 'dist'), { recursive: true, force: true });
  const start = committeeOf(launchContext.requests).length > 0 ? launchWithCommittee : launchWithLocalSeed;
  try {
    await start(launchContext, { ...packed.value, version }, isInterruptedSince);
  } finally {
    rmSync(outPath, { force: true });
  }
}

/** Returns the unguessable path under which the program is served. */
const makeToken = (): string => randomBytes(16).toString('hex');

/** Instances download the program from this machine and join through it. */
async function launchWithLocalSeed(baseContext: LaunchContext, program: Program, isInterrupted: () => boolean): Promise<void> {
  const { requests, rawFlags } = baseContext;
  const { host } = baseContext.flags;
  const served = await serveProgram(
    { bundle: program, host: host?.listenHost ?? LOOPBACK, token: makeToken(), machines: instanceCountOf(requests) },
    { meshPort: rawFlags.meshPort, bundlePort: rawFlags.bundlePort, isRemote: host !== undefined },
  );
  if (!served.ok) return finishWithProblems(served.problems);
  const { server, meshPort } = served.value;
  const hasLocalInstances = requests.some(({ cloud }) => cloud === 'local');
  const { announce, origins, forwarding } = seedRoutesOf(baseContext.flags, { meshPort, bundlePort: server.port, hasLocalInstances });
  const launchContext = { ...baseContext, flags: { ...baseContext.flags, meshPort, forwarding } };
  try {
    const seed = await startSeed(launchContext, program, {
      listen: [`${host?.listenMultiaddrPrefix ?? `/ip4/${LOOPBACK}`}/tcp/${meshPort}`],
      announce,
      witnesses: 1 + instanceCountOf(requests.filter(({ isSeed }) => isSeed)),
      waitsLongerForCoordinator: host !== undefined,
    });
    if (!seed.ok) return finishWithProblems(seed.problems);
    if (isInterrupted()) return await leaveEarly(seed.value, launchContext.flags);
    const parts = fleetPartsOf({
      ...requestContext(launchContext, program),
      requests,
      ticket: seed.value.ticket,
      paths: server,
      originsOf: () => origins,
    });
    if (!parts.ok) return await abandonLaunch(seed.value, parts.problems);
    await runOnFleet(launchContext, {
      seed: seed.value,
      parts: parts.value,
      launchInterrupts: handleLaunchInterrupts(launchContext.clouds.fleet.sleep),
      server,
    });
  } finally {
    await server.close();
  }
}

/**
 * The committee starts first and receives the program from this machine. Load instances download it from the committee
 * and join through it.
 */
async function launchWithCommittee(launchContext: LaunchContext, program: Program, isInterrupted: () => boolean): Promise<void> {
  const { requests, flags, clouds, lifeMs, committeeExtraMs } = launchContext;
  const sharedRequestContext = requestContext(launchContext, program);
  const waitMs = flags.joinWithin;
  const token = makeToken();
  const paths = await bundlePaths(program, token);
  const members = await committeeRequests({ ...sharedRequestContext, lifeMs: lifeMs + committeeExtraMs }, committeeOf(requests), {
    bundlePort: flags.bundlePort,
    waitMs,
  });
  if (!members.ok) return finishWithProblems(members.problems);
  if (isInterrupted()) return leaveEarly(null, flags);
  const launchInterrupts = handleLaunchInterrupts(clouds.fleet.sleep);
  const size = members.value.length;
  err(`launching the committee of ${size}; if this process dies, clean up with: quilt-swarm reap ${launchContext.runId}`);
  const launched = await launchCommittee(
    clouds.fleet,
    members.value,
    launchInterrupts,
    reportEndedInstances(launchContext, launchInterrupts),
  );
  if (!launched.ok) return abandonLaunch(null, launched.problems);
  const { record, instances } = launched.value;
  const run = { fleet: clouds.fleet, size, signal: launchInterrupts.signal };
  let seed: Seed | null = null;
  const startCommittee = async (): Promise<Result<{ seed: Seed; parts: FleetPart[] }>> => {
    err(`uploading the program (${Math.ceil(program.sizeBytes / 1e6)} MB) to each committee instance when it has booted`);
    const ready = await uploadToCommittee(run, members.value, { instances, bundle: program, waitMs });
    if (!ready.ok) return ready;
    const committee = ready.value.map(seedAddressOf);
    const started = await startSeed(launchContext, program, {
      committee,
      tunnels: ready.value.flatMap(tunnelAddressesOf),
      listen: [],
      announce: [],
      witnesses: 1 + committee.length,
      isVoter: false,
    });
    if (!started.ok) return started;
    seed = started.value;
    const { node, ticket } = seed;
    const load = loadRequestsOf(requests);
    const hasJoined = (id: string): boolean => node.status().nodes.some((each) => each.node === id);
    const joined = await joinCommittee(run, ready.value, { ticket, token, load, hasJoined });
    if (!joined.ok) return joined;
    const parts = fleetPartsOf({
      ...sharedRequestContext,
      requests: load,
      committee: committeeOf(requests),
      ticket,
      paths,
      originsOf: (request) => originsFor(joined.value, request),
    });
    return parts.ok ? ok({ seed: started.value, parts: parts.value }) : parts;
  };
  const teardown = createLaunchTeardown(clouds.fleet, record);
  void launchInterrupts.abandoned.then(teardown.giveUp);
  const started = await startCommittee().catch(terminateAndRethrow(teardown));
  if (!started.ok) {
    for (const line of await saveBootLogs(launchContext, record, { signal: run.signal })) err(line);
    return abandonLaunch(seed, [...started.problems, ...(await teardown.end(false))]);
  }
  err('the committee is up; keep this machine online until the committee has taken over');
  await runOnFleet(launchContext, { ...started.value, launchInterrupts, server: null, earlier: record });
}

type SeedRole = Pick<SeedInit, 'listen' | 'announce' | 'witnesses' | 'waitsLongerForCoordinator' | 'isVoter' | 'committee' | 'tunnels'>;

async function startSeed(launchContext: LaunchContext, { version }: Program, role: SeedRole): Promise<Result<Seed>> {
  const { flags, requests, runFolder } = launchContext;
  const seed = await composeSeed({
    ...role,
    swarm: makeSwarm(),
    folder: runFolder,
    dataFolder: join(runFolder, RUN_FILES.nodes, 'seed'),
    runFolder,
    expectNodes: instanceCountOf(loadRequestsOf(requests)),
    minNodes: launchContext.minNodes,
    coordinatorTimeoutMs: flags.coordinatorTimeout,
    isLedBySeed: launchContext.controlled !== undefined,
    formMsMax: flags.joinWithin,
    ticketMs: launchContext.lifeMs + launchContext.committeeExtraMs,
    version,
    extrasFolder: launchContext.extras.folder,
    artifacts: launchContext.artifacts,
    outputs: launchContext.outputs,
  });
  if (!seed.ok) return seed;
  saveTicket(runFolder, seed.value);
  const invited = await launchContext.remoteScouts.invite(seed.value);
  if (invited.ok) return seed;
  seed.value.node.signal('now');
  await seed.value.exited;
  return invited;
}

const requestContext = ({ clouds, runId, flags, lifeMs, extras }: LaunchContext, { sha256 }: Program): LaunchRequestContext => ({
  clouds,
  runId,
  flags,
  lifeMs,
  sha256,
  extraJoinArgs: [...(extras.folder === null ? [] : ['--extras', 'extras']), ...artifactArgs(flags), ...outputArgs(flags)],
});

/** Returns the requests as they are checked before the program is packed and the seed starts, and therefore without user data. */
const draftParts = (requests: readonly InstanceRequest[], flags: LaunchFlags, lifeMs: number): FleetPart[] =>
  requests.map((request, index) => {
    const launchRequest = toCloudLaunchRequest(request, index, { runId: 'check', userData: '', lifeMs, flags });
    const bundlePort = request.isCommittee ? (flags.bundlePort ?? BUNDLE_PORT) : undefined;
    return { cloud: request.cloud, request: { ...launchRequest, bundlePort, joinsAt: joinAddressOf(requests, flags.host) } };
  });

/** `argv` holds the arguments after the command name, which are recorded in the run folder. */
export function command(argv: readonly string[] = []): Command {
  const cli = new Command('launch')
    .description('provision instances at one or more cloud providers, run a scenario on them and terminate them')
    .addArgument(new PathArgument('<scenario>', 'scenario file'))
    .option(
      '--host <address>',
      'address at which cloud instances can reach this machine; not needed with a committee or for ssh hosts',
      hostArgument,
    )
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
    .option('--image <name>', 'machine image at the cloud provider, or container image of pods (default: a current Debian release)')
    .option('--keep-program', 'keep quilt-swarm and the --with folders on ssh hosts, and reuse them instead of downloading them again')
    .option('--reserve-addresses', 'allocate a new IP address for each instance; ,address=IP in --on uses an existing one instead')
    .addOption(joinWithinOption())
    .addOption(maxCostOption())
    .option('--yes', 'accept the estimated cost without prompting')
    .addOption(runFolderOption())
    .addOption(hostsOption())
    .addHelpText('after', `\nOnly the instances of --on, --mix, --seed-on and the committee are created, up\nto ${INSTANCES_MAX} in total.`)
    .action((file: string, flags: RawLaunchFlags) => startWith(flags, (extras) => launch(file, flags, extras, argv)));
  for (const option of [...instanceOptions(), ...layoutOptions(), coordinatorTimeoutOption(), ...gateOptions()]) cli.addOption(option);
  return addRunFlags(cli);
}

export const run = (argv: readonly string[]): Promise<number> => runCommand(command(argv), withConsoleDefault(argv));
