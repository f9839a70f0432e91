// The Catapult backend: plans and starts the scenarios in the console's folder. Scenarios are only parsed here; each
// run is a separate `quilt-swarm run` or `launch` process (run-process.ts) that outlives the console. A launch that
// costs money starts only if the user has accepted its cost. See scenario-folder.ts for the files and run-list.ts for
// stored runs.

import { realpathSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { openExtras } from '../../app/options/extras.ts';
import { readScenario } from '../../app/plan/read-scenario.ts';
import { argsBeyondForm, rerunArgs, type StartRecord } from '../../app/report/start-record.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import { makePlan } from '../../plan/plan.ts';
import { writeTotal } from '../../scenario/total.ts';
import { CONSOLE_NODES_MAX } from '../limits.ts';
import type {
  ActionResponse,
  CloudRow,
  InstancesPlan,
  InstancesRequest,
  OkResponse,
  PlanView,
  ProblemView,
  RerunView,
  StartedProcessView,
  StartRequest,
  TotalLoadRequest,
  WatchRequest,
} from '../protocol.ts';
import { checkAcceptedCost, cloudRows, type ExtraLaunchOptions, launchArgs, planArgs, planOnInstances } from './launches.ts';
import { createNewFiles, type NewFiles } from './new-files.ts';
import { buildPlanView } from './plan-view.ts';
import { problemView } from './problem-view.ts';
import { createRunList, type RunList } from './run-list.ts';
import { createRunProcess } from './run-process.ts';
import { createScenarioFolder, type ScenarioFolder } from './scenario-folder.ts';
import { parseTotalLoadArgs, totalLoadArgs, totalOf } from './total.ts';

const variableArgs = (variables: Readonly<Record<string, string>>): string[] =>
  Object.entries(variables).flatMap(([name, value]) => ['-e', `${name}=${value}`]);

export interface PlanInput {
  readonly path: string;
  readonly text: string;
  readonly variables: Readonly<Record<string, string>>;
  readonly nodes: number;
  readonly machines: InstancesRequest | undefined;
  readonly total?: TotalLoadRequest | undefined;
}

export interface CatapultService extends ScenarioFolder, NewFiles, Pick<RunList, 'runs' | 'folder' | 'summary' | 'timeline'> {
  plan(input: PlanInput): Promise<PlanView>;
  clouds(): Promise<readonly CloudRow[]>;
  start(request: StartRequest): Promise<Result<ActionResponse>>;
  /** Returns the arguments with which a stored run was started. */
  rerunInfo(id: string): Promise<Result<RerunView>>;
  /** Repeats a stored run. */
  rerun(id: string, agreedUsd: number | undefined): Promise<Result<ActionResponse>>;
  /** Returns the process state of the watched run, or null if it adds nothing to the swarm's state or report. */
  started(): StartedProcessView | null;
  /** Returns the process that this console started last, even if a newer run exists, or null if there is none. */
  startedHere(): StartedProcessView | null;
  /** Returns the folder of the watched run, or null if it does not exist yet. */
  runFolder(): string | null;
  /** Selects which of two concurrent runs is watched. */
  watch(run: WatchRequest['run']): Result<OkResponse>;
  isRunning(): boolean;
  /** Sends the equivalent of Ctrl-C to the started process. Returns null if none is running. */
  interrupt(): ActionResponse | null;
}

const BUSY: Problem = { code: 'QUILT_CONSOLE_BUSY', message: 'a run started by this console is still in progress', hint: 'stop it first' };
const NO_OWN_RUN: Problem = {
  code: 'QUILT_NO_RUN',
  message: 'this console has not started a run',
  hint: 'GET /api/v1/run returns the run as soon as there is one',
};
const NO_INSTANCES: InstancesPlan = { on: [], cost: null, problems: [] };

const startArgs = ({ path, variables, nodes, machines, total }: StartRequest): readonly string[] =>
  machines === undefined
    ? ['run', path, '-n', String(nodes), ...totalLoadArgs(total), ...variableArgs(variables)]
    : ['launch', path, ...launchArgs(machines), ...totalLoadArgs(total), ...variableArgs(variables)];

function requestOf(record: StartRecord): StartRequest {
  const { scenario, variables, nodes, verb, on, mix, spotSharePercent, host, maxCostUsd } = record;
  const total = parseTotalLoadArgs(record.words);
  return {
    path: scenario,
    variables,
    nodes: verb === 'run' ? Math.min(nodes, CONSOLE_NODES_MAX) : 2,
    ...(verb === 'launch' ? { machines: { on, mix, spotSharePercent, host, maxCostUsd } } : {}),
    ...(total === undefined ? {} : { total }),
  };
}

/** Removes the position of a problem in the lines that the `total` override appended, because the editor does not show them. */
const dropPositionBeyond = (text: string) => {
  const lines = text.replace(/\n+$/, '').split('\n').length;
  return (problem: ProblemView): ProblemView => ((problem.line ?? 0) > lines ? { ...problem, line: null, column: null } : problem);
};

/** Returns the problems that prevent a start: those of the plan, or else a cost that the user has not accepted. */
function startProblems({ problems, cost }: InstancesPlan, agreedUsd: StartRequest['agreedUsd']): Problem[] {
  if (problems.length > 0) return problems.map(({ code, message, hint }) => ({ code: code as Problem['code'], message, hint: hint ?? '' }));
  const costProblem = cost === null ? null : checkAcceptedCost(cost, agreedUsd);
  return costProblem === null ? [] : [costProblem];
}

/** Plans the text in the editor. `folder` is the base of the scenario's relative paths. */
async function planEditorText({ path, text: editorText, variables, nodes, machines, total }: PlanInput, folder: string): Promise<PlanView> {
  const placementArgs = machines === undefined ? ['-n', String(nodes)] : planArgs(machines);
  const command = shellJoin('quilt-swarm', 'plan', path, ...placementArgs, ...totalLoadArgs(total), ...variableArgs(variables));
  const start = shellJoin('quilt-swarm', ...startArgs({ path, variables, nodes, machines, total }));
  const text = writeTotal(editorText, totalOf(total));
  const parsed = await readScenario({ text, file: path, folder, variables });
  if (!parsed.ok) return { ok: false, problems: parsed.problems.map(problemView).map(dropPositionBeyond(editorText)), command };
  return buildPlanView({ scenario: parsed.value.scenario, text, nodes, machines, command, start });
}

export function createCatapult(folder: string): CatapultService {
  const root = realpathSync(folder);
  const files = createScenarioFolder(root);
  const { startRecord: startRecordOf, ...storedRuns } = createRunList(root);
  const run = createRunProcess(root);
  const { resolveInside } = files;

  /** Returns the cost and the problems of a launch; a local run has neither. Fails if the scenario is invalid. */
  const preflight = async (
    { path, version, variables, machines, total }: StartRequest,
    extraOptions?: ExtraLaunchOptions,
  ): Promise<Result<InstancesPlan>> => {
    const source = files.source(path, version);
    if (!source.ok) return source;
    const extras = await openExtras(extraOptions?.with ?? []);
    if (!extras.ok) return extras;
    const input = { ...source.value, text: writeTotal(source.value.text, totalOf(total)), file: path, variables };
    const parsed = await readScenario({ ...input, extrasFolder: extras.value.folder }).finally(extras.value.close);
    if (!parsed.ok) return parsed;
    if (machines === undefined) return ok(NO_INSTANCES);
    const { scenario } = parsed.value;
    return ok((await planOnInstances({ scenario, plan: makePlan(scenario) }, machines, extraOptions)).machines);
  };

  /** `argv` is the command name followed by its arguments. */
  const startRun = async (
    request: StartRequest,
    argv: readonly string[],
    extraOptions?: ExtraLaunchOptions,
  ): Promise<Result<ActionResponse>> => {
    if (run.isRunning()) return fail(BUSY);
    const checked = await preflight(request, extraOptions);
    if (!checked.ok) return checked;
    const blockers = startProblems(checked.value, request.agreedUsd);
    if (blockers.length > 0) return fail(...blockers);
    // Another request may have started a run in the meantime.
    if (run.isRunning()) return fail(BUSY);
    const [verb = 'run', ...rest] = argv;
    const confirmArgs = verb === 'launch' ? ['--yes'] : [];
    const command = shellJoin('quilt-swarm', ...argv, ...confirmArgs);
    run.start(verb === 'launch' ? 'launch' : 'run', [...rest, ...confirmArgs, '--quiet'], command);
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
    watch: (choice) => (run.watch(choice) ? ok({ ok: true }) : fail(NO_OWN_RUN)),
    plan: async (input) => planEditorText(input, dirname(resolveInside(input.path) ?? join(root, 'scenario.yaml'))),
    start(request) {
      const realPath = resolveInside(request.path);
      const path = realPath === null ? request.path : relative(root, realPath);
      return startRun({ ...request, path }, startArgs({ ...request, path }));
    },
    async rerunInfo(id) {
      const stored = startRecordOf(id);
      if (!stored.ok) return stored;
      const { record, text } = stored.value;
      const realPath = resolveInside(record.scenario);
      const request = { ...requestOf(record), path: realPath === null ? record.scenario : relative(root, realPath) };
      const currentText = files.read(request.path);
      const checked = await preflight(request, record);
      const problems = checked.ok ? checked.value.problems : checked.problems.map(problemView);
      return ok({
        command: shellJoin('quilt-swarm', ...rerunArgs(record)),
        request,
        more: argsBeyondForm(record),
        problems,
        isChanged: !currentText.ok || (text !== null && currentText.value !== text),
        cost: checked.ok ? checked.value.cost : null,
      });
    },
    async rerun(id, agreedUsd) {
      const stored = startRecordOf(id);
      if (!stored.ok) return stored;
      const { record } = stored.value;
      const request = requestOf(record);
      return startRun(agreedUsd === undefined ? request : { ...request, agreedUsd }, rerunArgs(record), record);
    },
    interrupt() {
      const pid = run.interrupt();
      return pid === null ? null : { command: shellJoin('kill', '-INT', String(pid)) };
    },
  };
}
