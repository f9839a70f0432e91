// Validates a capacity search before anything starts, and prepares its constant-load scenario, thresholds and rules.

import { dirname } from 'node:path';
import { formatDuration } from '../../base/duration.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { meanDurationOf } from '../../plan/arrivals.ts';
import { curvePeak } from '../../plan/load-profile.ts';
import type { Plan, Shard } from '../../plan/plan-types.ts';
import type { ValidGroup, ValidScenario } from '../../plan/scenario-types.ts';
import { roundLoad } from '../../results/explain/capacity/search.ts';
import { type CapacityCriteria, isCapacityThreshold, type SecondAggregationConfig } from '../../results/explain/capacity/seconds.ts';
import type { SearchConfig, Sizing } from '../../results/explain/capacity/types.ts';
import { requestRules } from '../../results/measure/request-tally.ts';
import type { ScenarioWithTypes } from '../../runtime/load-run.ts';
import { impairmentFactsOf } from '../../runtime/statistics/fault-reach.ts';
import { writeConstantLoadScenario } from '../../scenario/constant-load.ts';
import { NO_MEETINGS } from '../../scenario/meeting-total.ts';
import { isAddress } from '../../scenario/quick.ts';
import { BUILTIN_METRICS } from '../../stats/metrics/builtin-metrics.ts';
import { sum } from '../../stats/numbers.ts';
import { withAssumptions } from '../options/assume-option.ts';
import type { Extras } from '../options/extras.ts';
import type { RequestFlags } from '../options/request-flags.ts';
import { readScenario, readScenarioFile } from '../plan/read-scenario.ts';
import { type PreparedRun, prepareParsedRun, type ScenarioFlags } from '../run/prepare-run.ts';

export interface SearchFlags extends Pick<ScenarioFlags, 'variable' | 'tag' | 'target' | 'assume'>, RequestFlags {
  readonly upTo: number;
  readonly from?: number;
  readonly precision: number;
  readonly by?: 'users' | 'meetings' | undefined;
  readonly hold?: number | undefined;
  readonly for?: number | undefined;
}

export interface PreparedSearch {
  /** The run, planned at the starting load. */
  readonly run: PreparedRun;
  /** The scenario at the upper limit. */
  readonly highest: ValidScenario;
  readonly unit: Sizing['unit'];
  readonly rules: SearchConfig;
  readonly criteria: CapacityCriteria;
  readonly reading: SecondAggregationConfig;
  readonly lengthMs: number;
  readonly notes: readonly string[];
}

/** Ramp time for adding endpoints. */
export const RAMP_MS = 3000;
/** Four doublings give the five points that a fit needs. */
const FROM_FRACTION = 1 / 16;
/** Maximum factor of a scale command. */
const FACTOR_MAX = 100;
/** A shorter hold cannot show drift. The maximum exists because a step's windows are kept in memory. */
const HOLD_S_MIN = 4;
const HOLD_S_MAX = 300;
const HOLD_S_DEFAULT = 10;
/** Few members of a larger meeting speak, so it needs no longer hold. */
const MEETING_HOLD_S_MAX = 30;
/** The default time limit, which is 15 minutes at the default hold. */
const LENGTH_HOLDS = 90;
const STEP_TIMEOUT_HOLDS = 6;
/** Shards are sized at the starting load and only grow. With fewer, nodes and workers would be loaded unevenly. */
const SHARDS_PER_NODE = 16;

const endpointShards = ({ shards }: Plan): Shard[] => shards.filter(({ kind }) => kind === 'endpoints');

/** Returns a smaller shard size if the plan has too few shards for `nodes` nodes. */
function smallerShardSize({ scenario, plan }: PreparedRun, nodes: number): number | undefined {
  const sizes = endpointShards(plan).map(({ activeMax }) => activeMax);
  if (scenario.shardEndpoints !== null || sizes.length >= nodes * SHARDS_PER_NODE) return undefined;
  return Math.max(1, Math.min(...sizes, Math.floor(plan.activeMax / (nodes * SHARDS_PER_NODE))));
}

/** Returns the groups whose load a search changes. */
export const searchedGroups = ({ groups }: ValidScenario, { meetingSize }: SearchConfig): readonly ValidGroup[] =>
  meetingSize === undefined ? groups : groups.filter(({ meetings }) => meetings !== null);

/** Returns the members of each meeting, for a search by meetings. */
function meetingSizeOf({ groups }: ValidScenario): Result<number> {
  const members = groups.filter(({ meetings }) => meetings !== null);
  if (members.length === 0) return fail(NO_MEETINGS);
  const unsized = members.find(({ perMeeting }) => perMeeting === 0);
  if (unsized === undefined) return ok(sum(members.map(({ perMeeting }) => perMeeting)));
  const message = `a search by meetings adds whole meetings, but group ${unsized.name} has no fixed number of members in each`;
  return fail({ code: 'QUILT_SIZE', message, hint: 'give it perMeeting in place of load.endpoints or load.rate' });
}

/** A verified meeting has one speaker mark per second, and a step should measure each member's. */
const defaultHoldS = ({ meetings }: ValidScenario, meetingSize = 0): number =>
  meetings?.verify === undefined ? HOLD_S_DEFAULT : Math.max(HOLD_S_DEFAULT, Math.min(MEETING_HOLD_S_MAX, meetingSize));

function problemsOf(
  { from, upTo, holdS, isWhole, meetingSize }: SearchConfig,
  { thresholds }: CapacityCriteria,
  lengthMs: number,
): Problem[] {
  const problems: Problem[] = [];
  const addProblem = (message: string, hint: string): number => problems.push({ code: 'QUILT_SIZE', message, hint });
  if (thresholds.length === 0)
    addProblem(
      'the scenario has no threshold that defines overload',
      'add one under thresholds:, for example http_req_duration: p(95)<500',
    );
  if (from > upTo || from * FACTOR_MAX < upTo)
    addProblem(`--from ${from} is out of range for --up-to ${upTo}`, `use ${upTo / FACTOR_MAX} to ${upTo}`);
  if (isWhole && !(Number.isInteger(from) && Number.isInteger(upTo)))
    addProblem(`this load is counted in ${meetingSize === undefined ? 'users' : 'meetings'}`, 'use whole numbers');
  if (holdS < HOLD_S_MIN || holdS > HOLD_S_MAX) addProblem(`--hold ${holdS}s is out of range`, `use ${HOLD_S_MIN}s to ${HOLD_S_MAX}s`);
  if (lengthMs < 2000 * holdS) addProblem('--for leaves no time for a step', 'a search takes about forty times --hold');
  return problems;
}

function notesOf(scenario: ValidScenario, criteria: CapacityCriteria, rules: SearchConfig): string[] {
  const { thresholds, faultSchedule, meetings, groups } = scenario;
  const notes = thresholds
    .filter((each) => !criteria.thresholds.includes(each))
    .map(({ selectorText, expressionText, nodeLabels, stage }) => {
      const subject = stage !== undefined ? 'a stage' : nodeLabels === undefined ? 'a whole run' : 'a subset of the nodes';
      return `Not evaluated, because it applies to ${subject}: ${selectorText} ${expressionText}.`;
    });
  if (thresholds.some(({ abortOnFail }) => abortOnFail)) notes.push('abortOnFail is ignored: a failed threshold lowers the load instead.');
  if ((faultSchedule?.faults.length ?? 0) > 0) notes.push("The scenario's faults are not injected.");
  if (faultSchedule?.stop !== undefined) notes.push('stopConditions is ignored: a failed threshold lowers the load instead.');
  if (rules.meetingSize !== undefined) {
    const others = groups.filter((group) => group.meetings === null).map(({ name }) => name);
    return others.length === 0 ? notes : [...notes, `The groups that join no meeting stay at their peak: ${others.join(', ')}.`];
  }
  if (meetings !== null)
    notes.push(`The number of meetings stays at ${meetings.count}: more load makes them larger. To keep their size, use --by meetings.`);
  if (new Set(groups.map(({ load }) => load.unit)).size > 1)
    notes.push('Groups with a rate are not counted as users; they grow in proportion.');
  return notes;
}

function criteriaOf(scenario: ValidScenario, types: ScenarioWithTypes['types']): CapacityCriteria {
  const metrics = [...types.flatMap((type) => type.metrics), ...BUILTIN_METRICS];
  return {
    metrics,
    groups: scenario.groups.map((group) => ({
      group: group.name,
      type: group.type,
      activePeakPlanned: 0,
      streams: group.streams,
      ...impairmentFactsOf(group),
    })),
    defaultThresholds: scenario.defaultThresholds,
    thresholds: scenario.thresholds.filter((each) => (each.nodeLabels ?? each.stage) === undefined && isCapacityThreshold(each, metrics)),
  };
}

/**
 * `nodes` is the node count of a multi-machine swarm. Fails with QUILT_SIZE, or with the scenario's problems as written
 * or at the upper limit.
 */
export async function prepareSearch(file: string, flags: SearchFlags, extras: Extras, nodes = 0): Promise<Result<PreparedSearch>> {
  const location = { isLoadRemote: nodes > 0 };
  const scenarioFile = await readScenarioFile(file, { ...flags, ...location, mayContactTarget: true }, extras.folder);
  if (!scenarioFile.ok) return scenarioFile;
  const { scenario, types, variables } = scenarioFile.value;
  const { groups } = scenario;
  const fixed = groups.find(({ isSegmented }) => isSegmented);
  if (fixed !== undefined) {
    const message = `a search cannot change the load of group ${fixed.name}, because its script sets it`;
    return fail({ code: 'QUILT_SIZE', message, hint: 'ramp the load up in the script, with a threshold that has abortOnFail' });
  }
  const sized = flags.by === 'meetings' ? meetingSizeOf(scenario) : ok(undefined);
  if (!sized.ok) return sized;
  const meetingSize = sized.value;
  const isWhole = groups.some(({ load }) => load.unit === 'endpoints');
  const unit = isWhole ? 'endpoints' : 'rate';
  const criteria = criteriaOf(scenario, types);
  const { upTo, from = isWhole ? Math.ceil(upTo * FROM_FRACTION) : roundLoad(upTo * FROM_FRACTION, false) } = flags;
  const holdS = flags.hold === undefined ? defaultHoldS(scenario, meetingSize) : Math.round(flags.hold / 1000);
  const lengthMs = flags.for ?? LENGTH_HOLDS * 1000 * defaultHoldS(scenario, meetingSize);
  // Arrivals accumulate for as long as they stay.
  const stayS = Math.max(...groups.map(({ load, stay }) => (load.unit === 'rate' && stay !== null ? meanDurationOf(stay) / 1000 : 0)));
  const rules = {
    from,
    upTo,
    isWhole,
    meetingSize,
    precision: flags.precision / 100,
    holdS,
    patienceS: STEP_TIMEOUT_HOLDS * holdS + 2 * stayS,
  };
  const problems = problemsOf(rules, criteria, lengthMs);
  if (problems.length > 0) return fail(...problems);

  const peak = sum(groups.map(({ load }) => (load.unit === unit ? curvePeak(load.segments) : 0)));
  const readAt = async (load: number, shardEndpoints?: number) => {
    const text = writeConstantLoadScenario(scenarioFile.value.text, scenario, {
      factor: load / peak,
      meetings: meetingSize === undefined ? undefined : { count: upTo, occupied: load },
      rampMs: RAMP_MS,
      holdMs: lengthMs,
      shardEndpoints,
    });
    const constantLoad = await readScenario({
      text,
      file,
      folder: isAddress(file) ? '.' : dirname(file),
      variables,
      extrasFolder: extras.folder,
      built: isAddress(file) ? scenarioFile.value.built : undefined,
    });
    if (constantLoad.ok) return withAssumptions({ ...scenarioFile.value, ...constantLoad.value, text }, flags);
    // Omit source positions, because they refer to generated text.
    const loadContext = `at a load of ${load} for ${formatDuration(lengthMs)} (--up-to, --for)`;
    return fail(
      ...constantLoad.problems.map(({ code, message, hint }): Problem => ({ code, file, message: `${loadContext}: ${message}`, hint })),
    );
  };
  const prepareStartingRun = async (shardEndpoints?: number): Promise<Result<PreparedRun>> => {
    const startingScenario = await readAt(from, shardEndpoints);
    return startingScenario.ok ? prepareParsedRun(file, startingScenario.value, flags.tag, extras, location) : startingScenario;
  };
  const highest = await readAt(upTo);
  if (!highest.ok) return highest;
  const defaultRun = await prepareStartingRun();
  const shardSize = defaultRun.ok ? smallerShardSize(defaultRun.value, nodes) : undefined;
  const run = shardSize === undefined ? defaultRun : await prepareStartingRun(shardSize);
  if (!run.ok) return run;
  if (endpointShards(run.value.plan).length < nodes) {
    const message = `the starting load of ${from} has too few shards for ${nodes} nodes: some would stay idle at any load`;
    return fail({ code: 'QUILT_SIZE', message, hint: 'use a higher --from, or fewer nodes' });
  }
  const userGroups = new Set(groups.filter(({ load }) => load.unit === 'endpoints').map(({ name }) => name));
  const reading = { rules: requestRules(types), userGroups };
  return ok({
    run: run.value,
    highest: highest.value.scenario,
    unit: meetingSize === undefined ? unit : 'meetings',
    rules,
    criteria,
    reading,
    lengthMs,
    notes: notesOf(scenario, criteria, rules),
  });
}
