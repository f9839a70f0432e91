// Plans and runs of the folder that the console was started in, as the commands make them. A scenario's text is parsed
// and never executed here; a run is a process of `quilt-swarm run` or `launch` of its own (started-run.ts), which goes
// on when the console is closed. What costs money is started only by who saw what it costs. What lies in the folder is
// scenario-folder.ts, what ran in it run-list.ts.

import { realpathSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fail, ok, type Problem, type Result } from '../../../node/base/errors.ts';
import { words } from '../../../node/base/shell-words.ts';
import { openExtras } from '../../../node/commands/parts/extras.ts';
import { readScenario } from '../../../node/commands/parts/read-scenario.ts';
import { type StartedRecord, wordsAgain, wordsBeyondForm } from '../../../node/commands/parts/started.ts';
import { makePlan } from '../../../node/plan/plan.ts';
import { writeTotal } from '../../../scenarios/total.ts';
import { NODES_MAX } from '../bounds.ts';
import type {
  AgainView,
  CloudRow,
  Done,
  IsDone,
  MachinesPlan,
  MachinesRequest,
  PlanView,
  ProblemView,
  StartedView,
  StartRequest,
  TotalRequest,
  WatchRequest,
} from '../protocol.ts';
import { type BeyondForm, cloudRows, disagreement, launchWords, planOnMachines, planWords } from './launches.ts';
import { createNewFiles, type NewFiles } from './new-files.ts';
import { planOf } from './plan-of.ts';
import { problemView } from './problem-view.ts';
import { createRunList, type RunList } from './run-list.ts';
import { createScenarioFolder, type ScenarioFolder } from './scenario-folder.ts';
import { createStartedRun } from './started-run.ts';
import { totalIn, totalOf, totalWords } from './total.ts';

const variableWords = (variables: Readonly<Record<string, string>>): string[] =>
  Object.entries(variables).flatMap(([name, value]) => ['-e', `${name}=${value}`]);

export interface PlanQuestion {
  readonly path: string;
  readonly text: string;
  readonly variables: Readonly<Record<string, string>>;
  readonly nodes: number;
  readonly machines: MachinesRequest | undefined;
  readonly total?: TotalRequest | undefined;
}

export interface Catapult extends ScenarioFolder, NewFiles, Pick<RunList, 'runs' | 'folder' | 'summary' | 'timeline'> {
  plan(question: PlanQuestion): Promise<PlanView>;
  clouds(): Promise<readonly CloudRow[]>;
  start(request: StartRequest): Promise<Result<Done>>;
  /** How a run of the list was started. */
  again(id: string): Promise<Result<AgainView>>;
  /** The same once more. */
  startAgain(id: string, agreedUsd: number | undefined): Promise<Result<Done>>;
  /** What is to be told of the run that is watched; null = nothing that its own swarm or report does not tell. */
  started(): StartedView | null;
  /** What this console started last, whatever came after it; null = nothing. */
  startedHere(): StartedView | null;
  /** Folder of the run that is watched, once it is there; null while there is none. */
  runFolder(): string | null;
  /** Another one from now on, where two go on. */
  watch(run: WatchRequest['run']): Result<IsDone>;
  isRunning(): boolean;
  /** As Ctrl-C in the terminal of what was started; null when nothing runs. */
  interrupt(): Done | null;
}

const BUSY: Problem = { code: 'QUILT_CONSOLE_BUSY', message: 'a run of this console is going on', hint: 'stop it first' };
const NOT_OWN: Problem = {
  code: 'QUILT_NO_RUN',
  message: 'there is no run that this console started',
  hint: 'GET /api/v1/run tells of it as soon as there is one',
};
const NO_MACHINES: MachinesPlan = { on: [], cost: null, problems: [] };

const startWords = ({ path, variables, nodes, machines, total }: StartRequest): readonly string[] =>
  machines === undefined
    ? ['run', path, '-n', String(nodes), ...totalWords(total), ...variableWords(variables)]
    : ['launch', path, ...launchWords(machines), ...totalWords(total), ...variableWords(variables)];

function requestOf(record: StartedRecord): StartRequest {
  const { scenario, variables, nodes, verb, on, mix, spotSharePercent, host, maxCostUsd } = record;
  const total = totalIn(record.words);
  return {
    path: scenario,
    variables,
    nodes: verb === 'run' ? Math.min(nodes, NODES_MAX) : 2,
    ...(verb === 'launch' ? { machines: { on, mix, spotSharePercent, host, maxCostUsd } } : {}),
    ...(total === undefined ? {} : { total }),
  };
}

/** A line that only the load as a whole added (total) is none that anybody could go to. */
const inText = (text: string) => {
  const lines = text.replace(/\n+$/, '').split('\n').length;
  return (problem: ProblemView): ProblemView => ((problem.line ?? 0) > lines ? { ...problem, line: null, column: null } : problem);
};

export function createCatapult(folder: string): Catapult {
  const root = realpathSync(folder);
  const files = createScenarioFolder(root);
  const { started: startOf, ...storedRuns } = createRunList(root);
  const run = createStartedRun(root);
  const { inside } = files;

  /**
   * What a launch of this would be refused for, and cost; nothing of both for a local run. Fails where the scenario
   * cannot be run at all.
   */
  const weigh = async ({ path, version, variables, machines, total }: StartRequest, beyond?: BeyondForm): Promise<Result<MachinesPlan>> => {
    const source = files.source(path, version);
    if (!source.ok) return source;
    const extras = await openExtras(beyond?.with ?? []);
    if (!extras.ok) return extras;
    const init = { ...source.value, text: writeTotal(source.value.text, totalOf(total)), file: path, variables };
    const read = await readScenario({ ...init, extrasFolder: extras.value.folder }).finally(extras.value.close);
    if (!read.ok) return read;
    if (machines === undefined) return ok(NO_MACHINES);
    const { scenario } = read.value;
    return ok((await planOnMachines({ scenario, plan: makePlan(scenario) }, machines, beyond)).machines);
  };

  /** `all`: the verb and what is after it. */
  const begin = async (request: StartRequest, all: readonly string[], beyond?: BeyondForm): Promise<Result<Done>> => {
    if (run.isRunning()) return fail(BUSY);
    const weighed = await weigh(request, beyond);
    if (!weighed.ok) return weighed;
    const { problems, cost } = weighed.value;
    if (problems.length > 0)
      return fail(...problems.map(({ code, message, hint }) => ({ code: code as Problem['code'], message, hint: hint ?? '' })));
    const refused = cost === null ? null : disagreement(cost, request.agreedUsd);
    if (refused !== null) return fail(refused);
    // It was asked for in the meantime too.
    if (run.isRunning()) return fail(BUSY);
    const [verb = 'run', ...rest] = all;
    const agreed = verb === 'launch' ? ['--yes'] : [];
    const command = words('quilt-swarm', ...all, ...agreed);
    run.start(verb === 'launch' ? 'launch' : 'run', [...rest, ...agreed, '--quiet'], command);
    return ok({ command });
  };

  return {
    ...files,
    ...createNewFiles(root, files),
    ...storedRuns,
    clouds: cloudRows,
    started: run.watched,
    startedHere: run.view,
    runFolder: run.runFolder,
    isRunning: run.isRunning,
    watch: (which) => (run.watch(which) ? ok({ ok: true }) : fail(NOT_OWN)),
    async plan({ path, text: written, variables, nodes, machines, total }) {
      const where = machines === undefined ? ['-n', String(nodes)] : planWords(machines);
      const command = words('quilt-swarm', 'plan', path, ...where, ...totalWords(total), ...variableWords(variables));
      const start = words('quilt-swarm', ...startWords({ path, variables, nodes, machines, total }));
      const text = writeTotal(written, totalOf(total));
      const real = inside(path) ?? join(root, 'scenario.yaml');
      const read = await readScenario({ text, file: path, folder: dirname(real), variables });
      if (!read.ok) return { ok: false, problems: read.problems.map(problemView).map(inText(written)), command };
      return planOf({ scenario: read.value.scenario, text, nodes, machines, command, start });
    },
    start(request) {
      const real = inside(request.path);
      const path = real === null ? request.path : relative(root, real);
      return begin({ ...request, path }, startWords({ ...request, path }));
    },
    async again(id) {
      const kept = startOf(id);
      if (!kept.ok) return kept;
      const { record, text } = kept.value;
      const real = inside(record.scenario);
      const request = { ...requestOf(record), path: real === null ? record.scenario : relative(root, real) };
      const now = files.read(request.path);
      const weighed = await weigh(request, record);
      const problems = weighed.ok ? weighed.value.problems : weighed.problems.map(problemView);
      return ok({
        command: words('quilt-swarm', ...wordsAgain(record)),
        request,
        more: wordsBeyondForm(record),
        problems,
        isChanged: !now.ok || (text !== null && now.value !== text),
        cost: weighed.ok ? weighed.value.cost : null,
      });
    },
    async startAgain(id, agreedUsd) {
      const kept = startOf(id);
      if (!kept.ok) return kept;
      const { record } = kept.value;
      const request = requestOf(record);
      return begin(agreedUsd === undefined ? request : { ...request, agreedUsd }, wordsAgain(record), record);
    },
    interrupt() {
      const pid = run.interrupt();
      return pid === null ? null : { command: words('kill', '-INT', String(pid)) };
    },
  };
}
