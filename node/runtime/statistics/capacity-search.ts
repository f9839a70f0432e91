// Runs the capacity search of `size` in the statistics host of its seed. It feeds windows to the search state machine
// (results/explain/capacity/search.ts) as per-second samples, and turns the requested loads into scale commands, which the CLI signs
// and submits. If there are several endpoint types, their relative costs are measured after the search
// (results/explain/capacity/cpu-profiling.ts).

import type { NodeId } from '../../core/messages.ts';
import type { ScaleCommand } from '../../plan/plan-types.ts';
import {
  advanceCpuProfiling,
  type CpuProfiling,
  type CpuProfilingPorts,
  type ProfiledGroup,
  startCpuProfiling,
} from '../../results/explain/capacity/cpu-profiling.ts';
import { stepLossesOf } from '../../results/explain/capacity/losses.ts';
import { advanceSearch, bracketOf, createSearchState, type SearchState } from '../../results/explain/capacity/search.ts';
import {
  aggregateInterval,
  aggregateSecond,
  type CapacityCriteria,
  type DecodedNodeWindow,
  evaluateInterval,
  type SecondAggregationConfig,
} from '../../results/explain/capacity/seconds.ts';
import type { CpuSplit, LoadChange, SearchConfig, SearchEndReason, SearchStep, SwarmSecond } from '../../results/explain/capacity/types.ts';
import type { Window } from '../../stats/stats-types.ts';

export interface SearchPlan {
  readonly rules: SearchConfig;
  readonly criteria: CapacityCriteria;
  readonly reading: SecondAggregationConfig;
  /** The groups whose load the search changes. */
  readonly groups: readonly (ProfiledGroup & { readonly name: string })[];
  /** Ramp-up time after a step up. */
  readonly rampMs: number;
  readonly lengthMs: number;
}

/** The state of a running swarm that the search needs. */
export interface SearchedSwarm {
  readonly t0SwarmMs: number;
  /** The nodes that generate load. */
  readonly loadNodes: ReadonlySet<NodeId>;
  readonly hasLostLoadNode: boolean;
  /** Total number of scale commands in the log. */
  readonly scaleCount: number;
}

export interface SearchProgress {
  /** The scale commands issued since the previous poll. */
  readonly scaleCommands: readonly ScaleCommand[];
  readonly steps: readonly SearchStep[];
  /** The outcome of the search phase alone. */
  readonly searchEnding: SearchEndReason | null;
  readonly isProfiling: boolean;
  readonly split: CpuSplit | null;
  /** The outcome of the search and the cost measurement together. */
  readonly ending: SearchEndReason | null;
}

/** Every node must receive a command before it takes effect. */
const COMMAND_LEAD_MS = 1500;
/**
 * Users that all start together would keep sending in lockstep, so they start in batches. The count is prime, so that
 * no round think time realigns the batches.
 */
const BATCHES = 13;
/** A second is closed without windows that are later than this. */
const LAG_MS_MAX = 8000;

export const hasSeveralTypes = ({ groups }: SearchPlan): boolean =>
  new Set(groups.filter(({ share }) => share > 0).map(({ type }) => type)).size > 1;

/** Translates target loads into scale commands. */
function createLoadController({ groups: plannedGroups, rules, rampMs }: SearchPlan, submit: (scale: ScaleCommand) => void) {
  let requestedLoad = rules.from;
  let count = 0;
  const isByMeetings = rules.meetingSize !== undefined;
  const scaleGroups = (groups: readonly string[], load: number, sinceT0Ms: number): LoadChange => {
    const beginMs = sinceT0Ms + COMMAND_LEAD_MS;
    const batches = rules.isWhole && load > requestedLoad ? Math.min(BATCHES, Math.ceil(load - requestedLoad)) : 1;
    const timeOf = (batch: number): number => Math.round(beginMs + ((batch - 1) * rampMs) / BATCHES);
    for (let batch = 1; batch <= batches; batch++) {
      const batchLoad = requestedLoad + ((load - requestedLoad) * batch) / batches;
      // The members of a meeting join in the same batch.
      const factor = (isByMeetings ? Math.ceil(batchLoad) : batchLoad) / rules.from;
      for (const group of groups) submit({ group, factor, atMs: timeOf(batch) });
    }
    count += batches * groups.length;
    return { beginS: Math.floor(beginMs / 1000) - 1, fullS: Math.ceil(timeOf(batches) / 1000) };
  };
  const groupsOf = (type: string): string[] => plannedGroups.filter((group) => group.type === type).map(({ name }) => name);
  return {
    count: () => count,
    order(load: number, sinceT0Ms: number): LoadChange {
      const change = scaleGroups(isByMeetings ? plannedGroups.map(({ name }) => name) : ['*'], load, sinceT0Ms);
      requestedLoad = load;
      return change;
    },
    raise: (type: string, load: number, sinceT0Ms: number): LoadChange => scaleGroups(groupsOf(type), load, sinceT0Ms),
  };
}

export class CapacitySearch {
  readonly #plan: SearchPlan;
  readonly #search: SearchState;
  readonly #controller: ReturnType<typeof createLoadController>;
  readonly #commands: ScaleCommand[] = [];
  readonly #reachedMs = new Map<NodeId, number>();
  #windows: DecodedNodeWindow[] = [];
  #hasNewWindows = false;
  #profiling: CpuProfiling | null = null;
  #ending: SearchEndReason | null = null;
  #atS = 0;

  constructor(plan: SearchPlan) {
    this.#plan = plan;
    this.#search = createSearchState(plan.rules, { beginS: 0, fullS: plan.rampMs / 1000 });
    this.#controller = createLoadController(plan, (command) => this.#commands.push(command));
  }

  add(node: NodeId, window: Window): void {
    const endMs = window.startMs + window.durationMs;
    if (this.#ending !== null || endMs <= (this.#reachedMs.get(node) ?? 0)) return;
    this.#reachedMs.set(node, endMs);
    this.#windows.push({ node, window });
    this.#hasNewWindows = true;
  }

  /** Processes the seconds that are complete. Returns null if no window has arrived since the previous poll. */
  poll({ t0SwarmMs, loadNodes, hasLostLoadNode, scaleCount }: SearchedSwarm, nowSwarmMs: number): SearchProgress | null {
    if (!this.#hasNewWindows) return null;
    this.#hasNewWindows = false;
    const { criteria, reading, lengthMs } = this.#plan;
    const sinceT0Ms = nowSwarmMs - t0SwarmMs;
    const swarmMs = (second: number): number => t0SwarmMs + second * 1000;
    const ports: CpuProfilingPorts = {
      evaluate: (fromS, untilS) => evaluateInterval(this.#windows, criteria, swarmMs(fromS), swarmMs(untilS)),
      losses: (beginS, fromS, untilS) => {
        const since = (second: number) => aggregateInterval(this.#windows, criteria, swarmMs(second), swarmMs(untilS));
        return stepLossesOf(since(fromS), () => since(beginS), criteria, reading.rules);
      },
      setLoad: (load) => this.#controller.order(load, sinceT0Ms),
      raise: (type, load) => this.#controller.raise(type, load, sinceT0Ms),
    };
    // In these cases, the actual load no longer matches the load that the search requested.
    if (hasLostLoadNode) this.#ending = 'swarm-failed';
    else if (scaleCount > this.#controller.count()) this.#ending = 'interrupted';
    else if (sinceT0Ms >= lengthMs) this.#ending = 'out-of-time';
    const reachedMs = Math.min(nowSwarmMs, ...[...loadNodes].map((node) => this.#reachedMs.get(node) ?? 0));
    const completeMs = Math.max(nowSwarmMs - LAG_MS_MAX, reachedMs);
    for (; this.#ending === null && swarmMs(this.#atS + 1) <= completeMs; this.#atS++)
      this.#ending = this.#processSecond(aggregateSecond(this.#windows, loadNodes, swarmMs(this.#atS), reading), ports);
    const { steps, trial, ending: searchEnding } = this.#search;
    const keptFromMs = swarmMs((this.#profiling ?? trial).change.beginS);
    this.#windows = this.#windows.filter(({ window }) => window.startMs + window.durationMs > keptFromMs);
    const profilingStatus = { isProfiling: this.#profiling !== null, split: this.#profiling?.split ?? null };
    return { scaleCommands: this.#commands.splice(0), steps: [...steps], searchEnding, ...profilingStatus, ending: this.#ending };
  }

  #processSecond(second: SwarmSecond, ports: CpuProfilingPorts): SearchEndReason | null {
    const { rules, groups } = this.#plan;
    if (this.#profiling === null) {
      const search = this.#search;
      advanceSearch(search, this.#atS, second, ports);
      const { carries } = bracketOf(search.steps);
      // Raising one type at a time would leave its callers without the other members of their meetings.
      if (search.ending !== 'done' || carries === null || rules.meetingSize !== undefined || !hasSeveralTypes(this.#plan))
        return search.ending;
      const activeGroups = groups.filter(({ share }) => share > 0);
      this.#profiling = startCpuProfiling(rules, activeGroups, carries.load, ports);
    } else advanceCpuProfiling(this.#profiling, this.#atS, second, ports);
    return this.#profiling.split === null ? null : 'done';
  }
}
