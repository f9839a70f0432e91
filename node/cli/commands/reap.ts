// `quilt-swarm reap`: terminates resources that launches left behind. By default it terminates every recorded run that
// has expired or lost its launcher; with a run ID, that run immediately. `--on CLOUD:REGION` also scans a provider for
// tagged resources without a local record. An unexpired run may be in use, so it is terminated only by ID or with
// `--all`. `--watch` keeps scanning (reap-watch.ts). A run's results are fetched before they are deleted.

import { Command, Option } from 'commander';
import type { FleetRegion } from '../../../bootstrap/fleet-record.ts';
import { formatRegion } from '../../../bootstrap/host-list.ts';
import { parseCloudRegion } from '../../../bootstrap/launch-request.ts';
import { classifyRun } from '../../../bootstrap/orphaned-runs.ts';
import { wallNowMs } from '../../adapters/clock.ts';
import { promptLine } from '../../adapters/keyboard.ts';
import { out, print } from '../../adapters/terminal.ts';
import { finish, finishWithProblems, repeated } from '../../app/finish.ts';
import { openClouds, openJournals, sleep } from '../../app/launch/clouds.ts';
import { type OrphanCandidate, reapRun, scanForRuns, toOrphanCandidate } from '../../app/launch/orphaned-runs.ts';
import { endedEvent, formatReapEvent, problemEvent, type ReapEvent, scanEvents, skippedEvent } from '../../app/launch/reap-events.ts';
import { watchRuns } from '../../app/launch/reap-watch.ts';
import { durationArgument } from '../../app/options/node-options.ts';
import { onSignals } from '../../app/signals.ts';
import { formatDuration } from '../../base/duration.ts';
import type { Problem } from '../../base/errors.ts';

interface Flags {
  readonly on: readonly string[];
  readonly all?: boolean;
  readonly yes?: boolean;
  readonly watch?: boolean;
  readonly every: number;
  readonly json?: boolean;
}

type EmitEvent = (event: ReapEvent) => void;

const EVERY_MS_DEFAULT = 5 * 60_000;

async function reap(runId: string | undefined, flags: Flags): Promise<void> {
  const regions = flags.on.map(parseRegion);
  if (!regions.every((place) => place !== null)) return finishWithProblems([INVALID_REGION]);
  if (flags.watch && (runId !== undefined || flags.all)) return finishWithProblems([WATCH_CONFLICT]);
  if (flags.watch) return watch(regions, flags);
  const emit = flags.json ? emitJson : (event: ReapEvent): void => print(formatReapEvent(event));
  const problems = runId === undefined ? await reapOrphans(regions, flags, emit) : await reapById(runId, regions, emit);
  if (problems === null) return;
  if (problems.length === 0) return finish('pass');
  if (!flags.json) return finishWithProblems(problems, 'internalFault');
  for (const problem of problems) emit(problemEvent(problem));
  finish('internalFault');
}

const emitJson = (event: ReapEvent): void => out(JSON.stringify({ at: new Date(wallNowMs()).toISOString(), ...event }));

/** Returns null, after printing the problem, if the run is unknown. */
async function reapById(runId: string, regions: readonly FleetRegion[], emit: EmitEvent): Promise<readonly Problem[] | null> {
  const journals = openJournals();
  const { records, problems } = journals.read();
  const record = records.find((each) => each.runId === runId);
  if (record === undefined && regions.length === 0) {
    const recorded = records.map((each) => each.runId).join(', ');
    finishWithProblems([...problems, unknownRunProblem(runId, recorded, journals.folders)]);
    return null;
  }
  const found = regions.map((place) => ({ runId, place, expiresWallMs: null, machines: 0, addresses: 0, groups: 0, disks: 0 }));
  return [...problems, ...(await terminateAll([toOrphanCandidate(runId, record, found)], emit))];
}

async function reapOrphans(regions: readonly FleetRegion[], { all, yes }: Flags, emit: EmitEvent): Promise<readonly Problem[]> {
  const journals = openJournals();
  const scan = await scanForRuns(regions, journals, openClouds);
  for (const event of scan.scanned.flatMap(scanEvents)) emit(event);
  const isOrphaned = (run: OrphanCandidate): boolean => ['expired', 'abandoned'].includes(classifyRun(run, wallNowMs()));
  const candidates = scan.runs.filter((run) => isOrphaned(run) || (all === true && isCoveredByAll(run)));
  const unrecorded = candidates.filter((run) => !isOrphaned(run) && run.record === null);
  const isConfirmed = yes === true || unrecorded.length === 0 || (await confirmTermination(unrecorded));
  const toTerminate = isConfirmed ? candidates : candidates.filter((run) => !unrecorded.includes(run));
  const teardownProblems = await terminateAll(toTerminate, emit);
  for (const run of scan.runs) if (!toTerminate.includes(run)) emit(skippedEvent(run, wallNowMs()));
  if (scan.runs.length === 0 && regions.length === 0 && scan.problems.length === 0)
    emit({ event: 'nothing-recorded', folders: journals.folders });
  return [...scan.problems, ...teardownProblems];
}

/** The unexpired runs that `--all` covers: those launched from this folder, or found in a named region. */
const isCoveredByAll = ({ record, seenAt }: OrphanCandidate): boolean =>
  seenAt.length > 0 || record?.launcher === undefined || record.launcher.folder === process.cwd();

/** Terminates the runs concurrently. Returns the problems with whatever remains. */
async function terminateAll(runs: readonly OrphanCandidate[], emit: EmitEvent): Promise<readonly Problem[]> {
  const journals = openJournals();
  const teardownProblems = await Promise.all(
    runs.map(async (run) => {
      const problems = await reapRun(run, journals, openClouds, emit);
      if (problems.length === 0) emit(endedEvent(run));
      return problems;
    }),
  );
  return teardownProblems.flat();
}

/** Without a terminal, `--all` counts as the confirmation. */
async function confirmTermination(runs: readonly OrphanCandidate[]): Promise<boolean> {
  const names = runs.map(({ runId }) => runId).join(', ');
  const answer = await promptLine(`these runs have not expired and were not launched from here: ${names}. Terminate them anyway? [y/N] `);
  return answer === null || /^y(es)?$/i.test(answer.trim());
}

async function watch(regions: readonly FleetRegion[], { every, json }: Flags): Promise<void> {
  const stop = new AbortController();
  const stopped = new Promise<void>((resolve) => stop.signal.addEventListener('abort', () => resolve(), { once: true }));
  onSignals(() => stop.abort());
  const journals = openJournals();
  const scanTargets = [`launches recorded in ${journals.folders.join(' or ')}`, ...regions.map(formatRegion)];
  if (!json) print(`scanning every ${formatDuration(every)}: ${scanTargets.join(', ')}`);
  const emit = json ? emitJson : logChanges();
  const watching = watchRuns({ places: regions, everyMs: every, journals, open: openClouds, wallNowMs, sleep, emit }, stop.signal);
  // An interrupted teardown is picked up by the next scan.
  await Promise.race([watching, stopped]);
  finish('pass');
}

/** Maximum number of remembered states. After a reset, each state is printed once more. */
const STATES_MAX = 10_000;

/** Logs only changes: a state that is the same as at the last scan is not printed again. */
function logChanges(): EmitEvent {
  const states = new Map<string, string>();
  return (event) => {
    const line = formatReapEvent(event);
    const isState = !['collected', 'not-collected', 'ended', 'problem'].includes(event.event);
    const stateKey = isState ? [event.event, 'run' in event ? event.run : '', 'place' in event ? event.place : ''].join(' ') : '';
    if (isState && states.get(stateKey) === line) return;
    if (states.size >= STATES_MAX) states.clear();
    if (isState) states.set(stateKey, line);
    print(`${new Date(wallNowMs()).toISOString().replace(/\.\d+/, '')} ${line}`);
  };
}

function parseRegion(text: string): FleetRegion | null {
  const { cloud, region } = parseCloudRegion(text) ?? {};
  return cloud === undefined || region === undefined ? null : { cloud, region };
}

const INVALID_REGION: Problem = {
  code: 'QUILT_REAP_PLACE',
  message: '--on must have the form CLOUD:REGION',
  hint: 'for example aws:us-east-1 or k8s:my-context/load',
};
const WATCH_CONFLICT: Problem = {
  code: 'QUILT_REAP_WATCH',
  message: '--watch terminates all expired runs and no others',
  hint: 'omit the run ID and --all, or omit --watch',
};
const unknownRunProblem = (runId: string, recorded: string, folders: readonly string[]): Problem => ({
  code: 'QUILT_REAP_RUN',
  message: `no launch of run ${runId} is recorded here`,
  hint: `${recorded === '' ? `nothing is recorded in ${folders.join(' or ')}` : `recorded: ${recorded}`}; add --on CLOUD:REGION to search a provider anyway`,
});

export function command(): Command {
  return new Command('reap')
    .description('terminate cloud instances left over from launch')
    .argument('[run]', 'run to terminate immediately (default: every run that has expired or has ended with its launcher)')
    .option(
      '--on <cloud:region>',
      'also search this region for resources tagged by launch, even without a local record; repeatable',
      repeated,
      [],
    )
    .option('--all', 'also terminate runs that have not expired, if launched from this folder or found by --on')
    .option('--yes', 'do not prompt before terminating runs that may belong to other people')
    .option('--watch', 'keep polling and terminate expired runs until Ctrl-C')
    .addOption(new Option('--every <duration>', 'polling interval for --watch').argParser(durationArgument).default(EVERY_MS_DEFAULT, '5m'))
    .option('--json', 'print findings and actions as JSON Lines')
    .action(reap);
}
