// Drives a capacity search on a swarm whose seed runs in this process and coordinates. The seed's statistics choose
// each load (runtime/statistics/capacity-search.ts), and this file sends it as a signed scale command. However the run ends, the
// completed steps are the result.

import { monotonicNowMs, wallNowMs } from '../../adapters/clock.ts';
import type { NodeId, OperatorCommand } from '../../core/messages.ts';
import { curvePeak } from '../../plan/load-profile.ts';
import type { CpuSplit, SearchEndReason, SearchStep } from '../../results/explain/capacity/types.ts';
import { formatSearchStep } from '../../results/present/view/capacity.ts';
import type { NodeExit } from '../../runtime/node-contract.ts';
import { createRuntimeClock, wait } from '../../runtime/runtime-clock.ts';
import { hasSeveralTypes, type SearchPlan, type SearchProgress } from '../../runtime/statistics/capacity-search.ts';
import { makeManifest, makeRunId, signOperatorCommand } from '../control/operator.ts';
import type { DriveRunOptions } from '../run/drive-run.ts';
import { timeLimitMs } from '../run/submit-run.ts';
import { onSignals } from '../signals.ts';
import { type PreparedSearch, RAMP_MS, searchedGroups } from './prepare.ts';

export interface SearchOutcome {
  readonly steps: readonly SearchStep[];
  readonly ending: SearchEndReason;
  /** Null if there is only one endpoint type. */
  readonly split: CpuSplit | null;
  readonly nodeExit: NodeExit;
}

/** Each poll visits all nodes, so polling once per window would be quadratic. */
const POLL_MS = 200;

const clock = createRuntimeClock(monotonicNowMs, wallNowMs);

const EARLY_END_MESSAGES: Readonly<Partial<Record<SearchEndReason, string>>> = {
  'out-of-time': 'the time limit was reached; use a longer --for',
  interrupted: 'the search was stopped',
  'not-recovered': 'the target did not recover',
};

function searchPlanOf({ run, rules, criteria, reading, lengthMs }: PreparedSearch): SearchPlan {
  const groups = searchedGroups(run.scenario, rules).map(({ name, type, load }) => ({
    name,
    type,
    share: curvePeak(load.segments) / rules.from,
    isWhole: load.unit === 'endpoints',
  }));
  return { rules, criteria, reading, groups, rampMs: RAMP_MS, lengthMs };
}

export async function driveSearch(init: DriveRunOptions, prepared: PreparedSearch, print: (text: string) => void): Promise<SearchOutcome> {
  const { seed, managed, flags, runId = makeRunId() } = init;
  const { node, swarm } = seed;
  const { run, unit } = prepared;
  const { scenario, plan } = run;
  const sendCommand = (command: OperatorCommand): void => node.submitCommand(signOperatorCommand(swarm.swarmId, swarm.operator, command));
  const searchPlan = searchPlanOf(prepared);
  const pollSearch = node.startSearch(searchPlan);
  let progress: SearchProgress = { scaleCommands: [], steps: [], searchEnding: null, isProfiling: false, split: null, ending: null };
  /** The outcome of the search and the cost measurement together. */
  let ending = null as SearchEndReason | null;
  let abortExit: NodeExit | null = null;
  let interrupts = 0;
  let hasLeft = false;
  /** A node that joins later gets no load, so its windows and its departure do not concern the search. */
  let startingNodes: ReadonlySet<NodeId> | undefined;

  const poll = async (): Promise<void> => {
    const { phase, sinceT0Ms, nowSwarmMs, nodes, scales } = node.status();
    if (phase !== 'running' || sinceT0Ms === null) return;
    startingNodes ??= new Set(nodes.filter(({ load }) => load).map((each) => each.node));
    const loadNodes = nodes.filter((each) => startingNodes?.has(each.node));
    const next = await pollSearch({
      t0SwarmMs: nowSwarmMs - sinceT0Ms,
      loadNodes: startingNodes,
      hasLostLoadNode: loadNodes.some(({ state }) => state === 'lost' || state === 'left'),
      scaleCount: scales.length,
    });
    if (next === null || ending !== null) return;
    for (const scale of next.scaleCommands) sendCommand({ order: 'scale', runId, scale });
    for (const step of next.steps.slice(progress.steps.length)) print(formatSearchStep(step, unit));
    if (next.isProfiling && !progress.isProfiling) print('measuring the generator cost of each endpoint type; press Ctrl-C to skip');
    [progress, ending] = [next, next.ending];
    if (ending !== null) sendCommand({ order: 'stop', runId, mode: 'drain', reason: 'the capacity search has finished' });
  };
  const pollUntilEnded = async (): Promise<void> => {
    while (ending === null) await poll().then(() => wait(clock, POLL_MS));
  };
  const interrupt = (): void => {
    interrupts += 1;
    ending ??= 'interrupted';
    managed?.interrupted(interrupts, hasLeft);
    if (hasLeft) return;
    print(interrupts === 1 ? 'draining: the results so far follow; press Ctrl-C again to stop now' : 'stopping now');
    sendCommand({ order: 'stop', runId, mode: interrupts === 1 ? 'drain' : 'now', reason: 'interrupted' });
    if (interrupts > 1 || node.status().phase === 'forming') node.signal('now');
  };
  onSignals((name) => {
    interrupt();
    if (name === 'SIGTERM' && managed?.sigtermDrainMs !== undefined) clock.after(managed.sigtermDrainMs, () => hasLeft || interrupt());
  });
  const bundleHash = node.putBundle(run.takeBundle());
  managed?.shareBundle?.(bundleHash);
  const { onCoordinatorLoss = scenario.policies.onCoordinatorLoss, maxCost: costUsdMax } = flags;
  const limits = { onCoordinatorLoss, wallMsMax: timeLimitMs(scenario, flags.joinWithin), costUsdMax };
  const manifest = makeManifest({ runId, scenario, plan, bundleHash, ...scenario.policies, ...limits });
  sendCommand({ order: 'manifest', manifest: { ...manifest, isPlacementFixed: true } });
  managed?.watch?.(print, (abortReason) => {
    abortExit = abortReason;
    node.signal('now', { exit: abortReason.exit, reason: abortReason.message, graceMsMax: 0 });
  });

  void pollUntilEnded();
  const nodeExit = await seed.exited.then((exit) => abortExit ?? exit);
  hasLeft = true;
  ending ??= nodeExit.exit === 'stoppedByOperator' ? 'interrupted' : 'swarm-failed';
  await managed?.end({ phase: node.status().phase, interrupts });
  const why = unit === 'meetings' ? 'the members of a meeting join together' : (EARLY_END_MESSAGES[ending] ?? 'the run ended early');
  const split = hasSeveralTypes(searchPlan) ? (progress.split ?? { why }) : null;
  return { steps: progress.steps, ending: progress.searchEnding ?? ending, split, nodeExit };
}
