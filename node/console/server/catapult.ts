// The Catapult backend: plans and starts the scenarios in the console's folder. Scenarios are only parsed here; each
// run is a separate `quilt-swarm run` or `launch` process (run-process.ts) that outlives the console. A launch that
// costs money starts only if the user has accepted its cost. See scenario-folder.ts for the files and run-list.ts for
// stored runs.

import { realpathSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { RUNS_FOLDER } from '../../app/control/control-client.ts';
import { openExtras } from '../../app/options/extras.ts';
import { maskArguments } from '../../app/options/secret-arguments.ts';
import { readScenario } from '../../app/plan/read-scenario.ts';
import { argsBeyondForm, rerunArgs, type StartRecord } from '../../app/report/start-record.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { createRedactor } from '../../base/redactor.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import { makePlan } from '../../plan/plan.ts';
import { maskScenario } from '../../scenario/mask-scenario.ts';
import { writeTotal } from '../../scenario/total.ts';
import { CONSOLE_NODES_MAX } from '../limits.ts';
import type {
  ActionResponse,
  InstancesPlan,
  OkResponse,
  PlanRequest,
  PlanView,
  ProblemView,
  RerunView,
  StartRequest,
  WatchRequest,
} from '../protocol.ts';
import { problemView } from './error-response.ts';
import { checkAcceptedCost, cloudRows, launchArgs, planArgs, planOnInstances } from './launches.ts';
import { createNewFiles } from './new-files.ts';
import { buildPlanView, declaredVariables } from './plan-view.ts';
import { parseTagArgs, parseTotalLoadArgs, tagArgs, totalLoadArgs, totalOf } from './run-arguments.ts';
import { createRunList } from './run-list.ts';
import { createRunProcess } from './run-process.ts';
import { findSecretsInText, notRecordedProblem, type RunVariables, resolveRunVariables } from './run-variables.ts';
import { createScenarioFolder, type ScenarioFolder } from './scenario-folder.ts';

const variableArgs = (variables: Readonly<Record<string, string>>): string[] =>
  Object.entries(variables).flatMap(([name, value]) => ['-e', `${name}=${value}`]);

export type CatapultService = ReturnType<typeof createCatapult>;

const BUSY: Problem = { code: 'QUILT_CONSOLE_BUSY', message: 'a run started by this console is still in progress', hint: 'stop it first' };
const NO_OWN_RUN: Problem = {
  code: 'QUILT_NO_RUN',
  message: 'this console has not started a run',
  hint: 'GET /api/v1/run returns the run as soon as there is one',
};
const NO_INSTANCES: InstancesPlan = { on: [], cost: null, problems: [] };

const startArgs = ({ path, variables, nodes, machines, total, tags }: StartRequest): readonly string[] => [
  ...(machines === undefined ? ['run', path, '-n', String(nodes)] : ['launch', path, ...launchArgs(machines)]),
  ...totalLoadArgs(total),
  ...variableArgs(variables),
  ...tagArgs(tags),
];

function requestOf(record: StartRecord): StartRequest {
  const { scenario, variables, nodes, verb, on, mix, spotSharePercent, host, maxCostUsd } = record;
  const total = parseTotalLoadArgs(record.words);
  const tags = parseTagArgs(record.words);
  return {
    path: scenario,
    variables,
    nodes: verb === 'run' ? Math.min(nodes, CONSOLE_NODES_MAX) : 2,
    ...(verb === 'launch' ? { machines: { on, mix, spotSharePercent, host, maxCostUsd } } : {}),
    ...(total === undefined ? {} : { total }),
    ...(Object.keys(tags).length === 0 ? {} : { tags }),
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

/**
 * Plans the text in the editor. A reader's editor has the masked text, so the saved one is planned in its place. Any other
 * text of a reader is planned without the folder's files and variables, which its problems could quote. A reader's
 * request never runs a script or a plug-in.
 */
async function planEditorText(root: string, files: ScenarioFolder, input: PlanRequest, isOperator: boolean): Promise<PlanView> {
  const { path, variables, nodes, machines, total, tags } = input;
  const saved = isOperator ? null : files.read(path);
  const savedText = saved?.ok === true && maskScenario(saved.value) === input.text ? saved.value : null;
  const scenarioPath = isOperator || savedText !== null ? (files.resolveInside(path) ?? join(root, 'scenario.yaml')) : null;
  const text = writeTotal(savedText ?? input.text, totalOf(total));
  const placementArgs = machines === undefined ? ['-n', String(nodes)] : planArgs(machines);
  const resolved = await resolveRunVariables(root, { scenarioPath, text, variables });
  if (!resolved.ok) return { ok: false, problems: resolved.problems.map(problemView), command: shellJoin('quilt-swarm', 'plan', path) };
  const { values, secrets, commandOf } = resolved.value;
  const command = commandOf(['plan', path, ...placementArgs, ...totalLoadArgs(total), ...variableArgs(variables)]);
  const folder = scenarioPath === null ? null : dirname(scenarioPath);
  const parsed = await readScenario({ text, file: path, folder, variables: values, mayRunCode: isOperator });
  const declared = { ...declaredVariables(maskScenario(text)), secretVariables: [...findSecretsInText(text, {}).variables] };
  if (!parsed.ok)
    return { ok: false, problems: parsed.problems.map(problemView).map(dropPositionBeyond(input.text)), command, ...declared };
  const start = commandOf(startArgs({ path, variables, nodes, machines, total, tags }));
  const view = await buildPlanView({ ...parsed.value, declared, nodes, machines, command, start });
  return { ...view, targets: view.targets.map(createRedactor(secrets.values.map((value) => value.toLowerCase())).values) };
}

interface Preflight {
  readonly instances: InstancesPlan;
  readonly variables: RunVariables;
}

/** Returns the cost and the problems of a launch; a local run has neither. Fails if the scenario is invalid. */
async function preflight(root: string, files: ScenarioFolder, request: StartRequest, record?: StartRecord): Promise<Result<Preflight>> {
  const { path, version, machines, total } = request;
  const source = files.source(path, version);
  if (!source.ok) return source;
  const text = writeTotal(source.value.text, totalOf(total));
  const resolved = await resolveRunVariables(root, { scenarioPath: files.resolveInside(path), text, variables: request.variables, record });
  if (!resolved.ok) return resolved;
  const variables = resolved.value;
  const notRecorded = record === undefined ? null : notRecordedProblem(record, variables.values);
  if (notRecorded !== null) return fail(notRecorded);
  const extras = await openExtras(record?.with ?? []);
  if (!extras.ok) return extras;
  const input = { ...source.value, text, file: path, variables: variables.values };
  const parsed = await readScenario({ ...input, extrasFolder: extras.value.folder }).finally(extras.value.close);
  if (!parsed.ok) return parsed;
  if (machines === undefined) return ok({ instances: NO_INSTANCES, variables });
  const { scenario } = parsed.value;
  return ok({ instances: (await planOnInstances({ scenario, plan: makePlan(scenario) }, machines, record)).machines, variables });
}

/** `text` is the scenario as the run stored it, and `request` has the secrets that this console knows. */
async function rerunViewOf(
  root: string,
  files: ScenarioFolder,
  record: StartRecord,
  text: string | null,
  request: StartRequest,
): Promise<RerunView> {
  const current = files.read(request.path);
  const checked = await preflight(root, files, request, record);
  const secrets = checked.ok ? checked.value.variables.secrets : findSecretsInText(current.ok ? current.value : '', request.variables);
  // The stored text may contain secrets.
  const isSame = current.ok && [null, current.value, maskScenario(current.value, secrets.values)].includes(text);
  const shownVariables = Object.entries(request.variables).filter(([name]) => !secrets.variables.includes(name));
  return {
    command: shellJoin('quilt-swarm', ...maskArguments(rerunArgs(record), secrets)),
    request: {
      ...request,
      variables: Object.fromEntries(shownVariables),
      ...(request.tags && { tags: parseTagArgs(maskArguments(record.words, secrets)) }),
    },
    more: maskArguments(argsBeyondForm(record), secrets),
    problems: checked.ok ? checked.value.instances.problems : checked.problems.map(problemView),
    isChanged: !isSame,
    cost: checked.ok ? checked.value.instances.cost : null,
  };
}

export function createCatapult(folder: string) {
  const root = realpathSync(folder);
  const files = createScenarioFolder(root);
  const { startRecord: startRecordOf, ...storedRuns } = createRunList(root);
  const run = createRunProcess(root);
  const pathInFolder = (path: string): string => {
    const realPath = files.resolveInside(path);
    return realPath === null ? path : relative(root, realPath);
  };

  /** `argv` is the command name followed by its arguments. `record` is that of a run that is repeated. */
  const startRun = async (request: StartRequest, argv: readonly string[], record?: StartRecord): Promise<Result<ActionResponse>> => {
    if (run.isRunning()) return fail(BUSY);
    const checked = await preflight(root, files, request, record);
    if (!checked.ok) return checked;
    const blockers = startProblems(checked.value.instances, request.agreedUsd);
    if (blockers.length > 0) return fail(...blockers);
    // Another request may have started a run in the meantime.
    if (run.isRunning()) return fail(BUSY);
    const verb = argv[0] === 'launch' ? 'launch' : 'run';
    const confirmArgs = verb === 'launch' ? ['--yes'] : [];
    const { commandOf, processOf } = checked.value.variables;
    const command = commandOf([...argv, ...confirmArgs]);
    run.start({ verb, ...processOf([...argv.slice(1), ...confirmArgs, '--quiet']), command, variables: request.variables });
    return ok({ command });
  };
  const storedRequestOf = (id: string, record: StartRecord): StartRequest => ({
    ...requestOf(record),
    variables: { ...record.variables, ...run.variablesOf(id === 'latest' ? basename(realpathSync(join(root, RUNS_FOLDER, id))) : id) },
  });

  return {
    ...files,
    ...createNewFiles(root, files),
    ...storedRuns,
    clouds: cloudRows,
    /** Returns the process state of the watched run, or null if it adds nothing to the swarm's state or report. */
    started: run.watched,
    /** Returns the process that this console started last, even if a newer run exists, or null if there is none. */
    startedHere: run.view,
    /** Returns the folder of the watched run, or null if it does not exist yet. */
    runFolder: run.runFolder,
    /** Selects which of two concurrent runs is watched. */
    watch: (choice: WatchRequest['run']): Result<OkResponse> => (run.watch(choice) ? ok({ ok: true }) : fail(NO_OWN_RUN)),
    plan: (input: PlanRequest, isOperator: boolean): Promise<PlanView> => planEditorText(root, files, input, isOperator),
    start(request: StartRequest): Promise<Result<ActionResponse>> {
      const path = pathInFolder(request.path);
      return startRun({ ...request, path }, startArgs({ ...request, path }));
    },
    /** Returns the arguments with which a stored run was started. */
    async rerunInfo(id: string): Promise<Result<RerunView>> {
      const stored = startRecordOf(id);
      if (!stored.ok) return stored;
      const { record, text } = stored.value;
      const path = pathInFolder(record.scenario);
      return ok(await rerunViewOf(root, files, record, text, { ...storedRequestOf(id, record), path }));
    },
    /** Repeats a stored run. */
    async rerun(id: string, agreedUsd: number | undefined): Promise<Result<ActionResponse>> {
      const stored = startRecordOf(id);
      if (!stored.ok) return stored;
      const { record } = stored.value;
      const request = storedRequestOf(id, record);
      return startRun(agreedUsd === undefined ? request : { ...request, agreedUsd }, rerunArgs(record), record);
    },
    /** Sends the equivalent of Ctrl-C to the started process. Returns null if none is running. */
    interrupt(): ActionResponse | null {
      const pid = run.interrupt();
      return pid === null ? null : { command: shellJoin('kill', '-INT', String(pid)) };
    },
  };
}
