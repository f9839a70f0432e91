// Handles the worker's first message: parses the scenario exactly as every node did, and prepares the endpoint types of
// its groups. The scenario was valid at submission, so a failure here is a difference between machines (a missing
// program, an unknown type) and is reported as a readable message.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { EndpointType, GeneratorHealthReporter } from '../../api/endpoint.ts';
import { createRunValues, type RunValues } from '../../api/value-source.ts';
import type { Clock } from '../../base/clock.ts';
import { formatDuration } from '../../base/duration.ts';
import { fail, messageOf, ok, type Result } from '../../base/errors.ts';
import { withholdFromPrograms } from '../../base/programs/program.ts';
import type { Redactor } from '../../base/redactor.ts';
import { slotCountOf } from '../../plan/endpoint-sessions.ts';
import { createLivePlan } from '../../plan/live-plan.ts';
import type { ScaleCommand } from '../../plan/plan-types.ts';
import { runSettingsOf } from '../../plan/run-settings.ts';
import { runnerTypeOf, type ValidGroup, type ValidScenario } from '../../plan/scenario-types.ts';
import { parseScenario } from '../../scenario/parse.ts';
import { DEFAULT_EXAMPLE_OPTIONS } from '../../stats/examples/example-types.ts';
import { createTagRedactor, type TagRedactor } from '../../stats/redact-tags.ts';
import { createStatistics, type Statistics } from '../../stats/stats.ts';
import type { MetricSelector } from '../../stats/threshold-syntax.ts';
import type { EndpointRegistry } from '../registry/endpoint-registry.ts';
import type { ExampleQueue } from './examples/example-queue.ts';
import { GroupSampler } from './examples/group-sampler.ts';
import { closeParts, type GroupInit, type LevelCounts, prepareGroup, type WorkerGroup } from './group.ts';
import type { ToWorker } from './protocol.ts';
import { SetupData } from './setup-data.ts';
import { createAdmission } from './target-allowlist.ts';
import { resolveTargetNames } from './target-names.ts';

export interface WorkerSetupDependencies {
  readonly types: EndpointRegistry;
  readonly statistics: Statistics;
  readonly redactor: Redactor;
  readonly clock: Clock;
  readonly wallNowMs: () => number;
  readonly health: GeneratorHealthReporter;
  /** Returns the operator's commands so far. Absent outside a swarm. */
  readonly scalesNow?: () => readonly ScaleCommand[];
  /** Absent outside a swarm. */
  readonly examples?: ExampleQueue;
  readonly log?: (text: string) => void;
  readonly onGeneratorError: (cause: string) => void;
  /** Receives a problem that does not affect the results. */
  readonly warn: (text: string) => void;
  /** Called if a group takes half of `setupTimeout` to prepare. The text completes a sentence about the machine. */
  readonly onSlowGroup: (text: string) => void;
}

export interface WorkerSetup {
  readonly scenario: ValidScenario;
  /** By group index. */
  readonly groups: readonly WorkerGroup[];
  readonly admitTarget: (url: string) => void;
  readonly runValues: RunValues;
  readonly setupData: SetupData;
  /** Prepares a group once more, without its impairment and data, and discards its measurements. */
  readonly prepareUnmeasured: (group: ValidGroup, type: EndpointType) => Promise<WorkerGroup>;
}

const groupText = ({ name, type }: ValidGroup): string => `group ${name} (${type})`;

export async function setUpWorker(
  message: Extract<ToWorker, { type: 'setup' }>,
  dependencies: WorkerSetupDependencies,
): Promise<Result<WorkerSetup>> {
  const { scenarioText, scenarioFile, scenarioFolder, variables, targets, runId, workFolder } = message;
  const files = createBundleFiles(scenarioFolder);
  const parsed = parseScenario(scenarioText, scenarioFile, { variables, endpointTypes: [...dependencies.types.values()], files });
  if (!parsed.ok) return parsed;
  const settings = runSettingsOf(parsed.value, message.settings);
  const scenario = { ...parsed.value, ...settings };
  dependencies.statistics.protect(selectorsOf(scenario));
  const { redactor } = dependencies;
  const { secrets } = scenario;
  for (const value of secrets.values) redactor.add(value);
  withholdFromPrograms(secrets);
  const redactTag = createTagRedactor(redactor, new Map(secrets.tagValues));
  dependencies.statistics.redactWith(redactor, redactTag);
  const admitTarget = createAdmission(targets);
  const runValues = createRunValues(scenario, dependencies.wallNowMs, runId);
  const groups: WorkerGroup[] = [];
  const workerLevels: LevelCounts = { active: 0, activePeak: 0 };
  const setupData = new SetupData(redactor, secrets.setup);
  const { statistics, clock, wallNowMs, health, onGeneratorError } = dependencies;
  const plan = dependencies.scalesNow && createLivePlan(scenario, dependencies.scalesNow);
  const contextOf = (group: ValidGroup): GroupInit['context'] => ({
    group: group.name,
    options: group.behavior,
    redactor,
    clock,
    wallNowMs,
    countEndpoints: () => slotCountOf(scenario, group),
    admitTarget,
    health,
    log: dependencies.log,
    runId,
    settings,
    isInVerifiedMeeting: scenario.meetings?.verify !== undefined && group.meetings !== null,
    plan,
    selectors: selectorsOf({ ...scenario, ...secrets.unredacted }),
    setupData: () => setupData.result.groups[group.name]?.data,
    workFolder,
    scenarioFolder,
  });
  const initOf = (group: ValidGroup, type: EndpointType): GroupInit => ({
    group,
    type,
    clients: (group.clients ?? []).map(({ name, type, behavior }) => ({ name, kind: dependencies.types.get(type)!, options: behavior })),
    seed: scenario.seed,
    runValues,
    statistics,
    redactor,
    secretNames: new Set(secrets.references[group.name]),
    ambiguousNames: new Set(secrets.ambiguous),
    workerLevels,
    context: contextOf(group),
    sampler: samplerOf(group, scenario, redactTag, dependencies),
    onGeneratorError,
    onCloseError: (error) => dependencies.warn(`${groupText(group)} failed to close: ${messageOf(error)}`),
  });
  await resolveTargetNames(targets, clock, statistics.tagged({}));
  const slowMs = scenario.setupMsMax / 2;
  for (const group of scenario.groups) {
    const type = dependencies.types.get(runnerTypeOf(group));
    if (type === undefined) return fail({ code: 'QUILT_WORKER_TYPE', message: `this node has no endpoint type '${group.type}'` });
    const slowText = `was still preparing ${groupText(group)} after ${formatDuration(slowMs)}`;
    const slowTimer = clock.at(clock.nowMs() + slowMs, () => dependencies.onSlowGroup(slowText));
    try {
      groups.push(await prepareGroup(initOf(group, type)));
    } catch (error) {
      await closeParts(groups.flatMap((prepared) => prepared.parts));
      return fail({ code: 'QUILT_WORKER_PREPARE', message: `${groupText(group)}: ${messageOf(error)}` });
    } finally {
      clock.cancel(slowTimer);
    }
  }
  const prepareUnmeasured: WorkerSetup['prepareUnmeasured'] = ({ impairment: _, ...group }, type) => {
    const init = initOf({ ...group, data: null, clientFaults: [] }, type);
    return prepareGroup({
      ...init,
      sampler: undefined,
      statistics: createStatistics(),
      context: { ...init.context, health: { taint: () => {}, socketDrops: () => {} } },
      workerLevels: { active: 0, activePeak: 0 },
    });
  };
  return ok({ scenario, groups, admitTarget, runValues, setupData, prepareUnmeasured });
}

function samplerOf(
  { name, type }: ValidGroup,
  { examples: options = DEFAULT_EXAMPLE_OPTIONS }: ValidScenario,
  redactTag: TagRedactor,
  { examples: queue, redactor, clock, wallNowMs }: WorkerSetupDependencies,
): GroupSampler | undefined {
  if (options === false || queue === undefined) return undefined;
  const toUnixMs = (clockMs: number): number => wallNowMs() - clock.nowMs() + clockMs;
  return new GroupSampler({ group: name, type, options, redactor, redactTag, toUnixMs }, queue);
}

/** Returns every selector that the run evaluates: thresholds, the steady state, stop conditions and the triggers of faults. */
const selectorsOf = ({ thresholds, faultSchedule }: ValidScenario): MetricSelector[] => [
  ...thresholds,
  ...(faultSchedule?.steady ?? []),
  ...(faultSchedule?.stop?.thresholds ?? []),
  ...(faultSchedule?.faults ?? []).flatMap(({ when }) => (when.kind === 'after-thresholds' ? when.thresholds : [])),
];

/** Gives the parser access to the bundle's files. Programs and paths were checked at submission, and are checked again when used. */
function createBundleFiles(folder: string) {
  return {
    read(path: string): Result<Uint8Array> {
      try {
        return ok(readFileSync(join(folder, path)));
      } catch (error) {
        return fail({ code: 'QUILT_FILE', message: (error as Error).message });
      }
    },
    fileExists: () => true,
    commandExists: () => true,
  };
}
