// `quilt-swarm reap`: ends what launches left behind. Without arguments: every recorded launch whose time is over or
// whose launcher died; with a run: that one, now. `--on CLOUD:REGION` asks a vendor for whatever carries our marks, so
// it finds what no record on this computer names. A run within its time may be somebody's work: it is ended only when
// it is named, or by `--all`. `--watch` does not stop looking (parts/reap-watch.ts).

import { Command, Option } from 'commander';
import type { FleetPlace } from '../../bootstrap/fleet-record.ts';
import { judgeRun } from '../../bootstrap/left-runs.ts';
import { wallNowMs } from '../adapters/clock.ts';
import { askLine } from '../adapters/keyboard.ts';
import { out, tell } from '../adapters/terminal.ts';
import { formatDuration } from '../base/duration.ts';
import type { Problem } from '../base/errors.ts';
import { openClouds, openJournals, sleep } from './parts/clouds.ts';
import { finish, finishWithProblems, runCommand } from './parts/finish.ts';
import { endRun, type LeftRun, leftRun, lookForRuns, placeWords } from './parts/left-runs.ts';
import { durationArgument } from './parts/node-options.ts';
import { endedEvent, leftAloneEvent, lookEvents, problemEvent, type ReapEvent, sentenceOf } from './parts/reap-events.ts';
import { watchRuns } from './parts/reap-watch.ts';
import { onSignals } from './parts/signals.ts';

interface Flags {
  readonly on: readonly string[];
  readonly all?: boolean;
  readonly yes?: boolean;
  readonly watch?: boolean;
  readonly every: number;
  readonly json?: boolean;
}

type Say = (event: ReapEvent) => void;

const EVERY_MS_DEFAULT = 5 * 60_000;

async function reap(runId: string | undefined, flags: Flags): Promise<void> {
  const places = flags.on.map(placeOf);
  if (!places.every((place) => place !== null)) return finishWithProblems([WRONG_PLACE]);
  if (flags.watch && (runId !== undefined || flags.all)) return finishWithProblems([WATCHES_ALL]);
  if (flags.watch) return watch(places, flags);
  const say = flags.json ? sayJson : (event: ReapEvent): void => tell(sentenceOf(event));
  const problems = runId === undefined ? await reapLeft(places, flags, say) : await reapNamed(runId, places, say);
  if (problems === null) return;
  if (problems.length === 0) return finish('pass');
  if (!flags.json) return finishWithProblems(problems, 'internalFault');
  for (const problem of problems) say(problemEvent(problem));
  finish('internalFault');
}

const sayJson = (event: ReapEvent): void => out(JSON.stringify({ at: new Date(wallNowMs()).toISOString(), ...event }));

/** Null when there is no such run, which is told. */
async function reapNamed(runId: string, places: readonly FleetPlace[], say: Say): Promise<readonly Problem[] | null> {
  const journals = openJournals();
  const { records, problems } = journals.read();
  const record = records.find((each) => each.runId === runId);
  if (record === undefined && places.length === 0) {
    const recorded = records.map((each) => each.runId).join(', ');
    finishWithProblems([...problems, unknownRun(runId, recorded, journals.folders)]);
    return null;
  }
  const found = places.map((place) => ({ runId, place, expiresWallMs: null, machines: 0, addresses: 0, groups: 0, disks: 0 }));
  return [...problems, ...(await endAll([leftRun(runId, record, found)], say))];
}

async function reapLeft(places: readonly FleetPlace[], { all, yes }: Flags, say: Say): Promise<readonly Problem[]> {
  const journals = openJournals();
  const look = await lookForRuns(places, journals, openClouds);
  for (const event of look.lookedAt.flatMap(lookEvents)) say(event);
  const isEnded = (run: LeftRun): boolean => ['over', 'abandoned'].includes(judgeRun(run, wallNowMs()));
  const wanted = look.runs.filter((run) => isEnded(run) || (all === true && isMeant(run)));
  const strange = wanted.filter((run) => !isEnded(run) && run.record === null);
  const isAgreed = yes === true || strange.length === 0 || (await agrees(strange));
  const ended = isAgreed ? wanted : wanted.filter((run) => !strange.includes(run));
  const left = await endAll(ended, say);
  for (const run of look.runs) if (!ended.includes(run)) say(leftAloneEvent(run, wallNowMs()));
  if (look.runs.length === 0 && places.length === 0 && look.problems.length === 0)
    say({ event: 'nothing-recorded', folders: journals.folders });
  return [...look.problems, ...left];
}

/** What `--all` means beside runs whose time is over: launched from this folder, or at a place that was named. */
const isMeant = ({ record, seenAt }: LeftRun): boolean =>
  seenAt.length > 0 || record?.launcher === undefined || record.launcher.folder === process.cwd();

/** All at once. Answers what could not be ended. */
async function endAll(runs: readonly LeftRun[], say: Say): Promise<readonly Problem[]> {
  const journals = openJournals();
  const left = await Promise.all(
    runs.map(async (run) => {
      const problems = await endRun(run, journals, openClouds);
      if (problems.length === 0) say(endedEvent(run));
      return problems;
    }),
  );
  return left.flat();
}

/** Where nobody can be asked, `--all` was the answer. */
async function agrees(runs: readonly LeftRun[]): Promise<boolean> {
  const names = runs.map(({ runId }) => runId).join(', ');
  const answer = await askLine(`within their time, and not launched from here: ${names}. End them all the same? [y/N] `);
  return answer === null || /^y(es)?$/i.test(answer.trim());
}

async function watch(places: readonly FleetPlace[], { every, json }: Flags): Promise<void> {
  const stop = new AbortController();
  const stopped = new Promise<void>((resolve) => stop.signal.addEventListener('abort', () => resolve(), { once: true }));
  onSignals(() => stop.abort());
  const journals = openJournals();
  const where = [`launches recorded in ${journals.folders.join(' or ')}`, ...places.map(placeWords)];
  if (!json) tell(`looking every ${formatDuration(every)} at ${where.join(', ')}`);
  const say = json ? sayJson : tellChanges();
  const watching = watchRuns({ places, everyMs: every, journals, open: openClouds, wallNowMs, sleep, say }, stop.signal);
  // What is being ended now is found again by whoever looks next.
  await Promise.race([watching, stopped]);
  finish('pass');
}

/** Runs and places that are remembered; those that are forgotten are told once more. */
const STATES_MAX = 10_000;

/** A log of what happened: what is as it was at the last look is not said again. */
function tellChanges(): Say {
  const states = new Map<string, string>();
  return (event) => {
    const sentence = sentenceOf(event);
    const isState = event.event !== 'ended' && event.event !== 'problem';
    const about = isState ? [event.event, 'run' in event ? event.run : '', 'place' in event ? event.place : ''].join(' ') : '';
    if (isState && states.get(about) === sentence) return;
    if (states.size >= STATES_MAX) states.clear();
    if (isState) states.set(about, sentence);
    tell(`${new Date(wallNowMs()).toISOString().replace(/\.\d+/, '')} ${sentence}`);
  };
}

function placeOf(text: string): FleetPlace | null {
  const [, cloud, region] = /^([a-z][a-z0-9-]*):([A-Za-z0-9._-]+)$/.exec(text) ?? [];
  return cloud === undefined || region === undefined ? null : { cloud, region };
}

const WRONG_PLACE: Problem = { code: 'QUILT_REAP_PLACE', message: '--on of reap is CLOUD:REGION', hint: 'for example aws:us-east-1' };
const WATCHES_ALL: Problem = {
  code: 'QUILT_REAP_WATCH',
  message: '--watch ends every run that is past its time, and no other',
  hint: 'leave the run and --all away, or leave --watch away',
};
const unknownRun = (runId: string, recorded: string, folders: readonly string[]): Problem => ({
  code: 'QUILT_REAP_RUN',
  message: `no launch of run ${runId} is recorded here`,
  hint: `${recorded === '' ? `nothing is recorded in ${folders.join(' or ')}` : `recorded: ${recorded}`}; with --on CLOUD:REGION a vendor is asked all the same`,
});

export function command(): Command {
  return new Command('reap')
    .description('terminate cloud instances left over from launch')
    .argument('[run]', 'run to terminate immediately (default: every run that has expired or whose launcher has died)')
    .option(
      '--on <cloud:region>',
      'also search this region for resources tagged by launch, even without a local record; repeatable',
      (text, all: string[]) => [...all, text],
      [],
    )
    .option('--all', 'also terminate runs that have not expired, if launched from this folder or found by --on')
    .option('--yes', 'do not prompt before terminating runs that may belong to other people')
    .option('--watch', 'keep polling and terminate expired runs until Ctrl-C')
    .addOption(new Option('--every <duration>', 'polling interval for --watch').argParser(durationArgument).default(EVERY_MS_DEFAULT, '5m'))
    .option('--json', 'print findings and actions as JSON Lines')
    .action(reap);
}

export const run = (argv: readonly string[]): Promise<number> => runCommand(command(), argv);
