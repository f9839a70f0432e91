// Drives a capacity search on a swarm whose seed runs in this process and coordinates. The seed's statistics choose
// each load (runtime/capacity-search.ts), and this file sends it as a signed scale command. However the run ends, the
// completed steps are the result.

import { monotonicNowMs, wallNowMs } from '../../adapters/clock.ts';
import type { Order } from '../../core/messages.ts';
import { peakOf } from '../../plan/shape.ts';
import type { Ending, Split, Step } from '../../report/size/types.ts';
import { stepLine } from '../../report/size/words.ts';
import { hasSeveralTypes, type SearchPlan, type SearchProgress } from '../../runtime/capacity-search.ts';
import type { NodeExit } from '../../runtime/node-contract.ts';
import { createRuntimeClock, wait } from '../../runtime/runtime-clock.ts';
import type { ConductInit } from './conduct-run.ts';
import { makeManifest, makeRunId, sign } from './operator.ts';
import { onSignals } from './signals.ts';
import { type PreparedSearch, RAMP_MS } from './size-prepare.ts';

export interface Searched {
  readonly steps: readonly Step[];
  readonly ending: Ending;
  /** Null if there is only one endpoint type. */
  readonly split: Split | null;
  readonly left: NodeExit;
}

/** Each poll visits all nodes, so polling once per window would be quadratic. */
const LOOK_MS = 200;

const clock = createRuntimeClock(monotonicNowMs, wallNowMs);

const CUT_SHORT: Readonly<Partial<Record<Ending, string>>> = {
  'out-of-time': 'the time limit was reached; use a longer --for',
  interrupted: 'the search was stopped',
  'not-recovered': 'the target did not recover',
};

function searchPlanOf({ run, rules, criteria, reading, lengthMs }: PreparedSearch): SearchPlan {
  const groups = run.scenario.groups.map(({ name, type, load }) => ({
    name,
    type,
    share: peakOf(load.segments) / rules.from,
    isWhole: load.unit === 'endpoints',
  }));
  return { rules, criteria, reading, groups, rampMs: RAMP_MS, lengthMs };
}

export async function conductSearch(init: ConductInit, prepared: PreparedSearch, say: (text: string) => void): Promise<Searched> {
  const { seed, made, flags, runId = makeRunId() } = init;
  const { node, swarm } = seed;
  const { run, unit } = prepared;
  const { scenario, plan } = run;
  const give = (order: Order): void => node.order(sign(swarm.swarmId, swarm.operator, order));
  const searchPlan = searchPlanOf(prepared);
  const lookAtSearch = node.startSearch(searchPlan);
  let progress: SearchProgress = { orders: [], steps: [], searchEnding: null, isWeighing: false, split: null, ending: null };
  /** The outcome of the search and the cost measurement together. */
  let ending = null as Ending | null;
  let givenUp: NodeExit | null = null;
  let interrupts = 0;
  let hasLeft = false;

  const look = async (): Promise<void> => {
    const { phase, sinceT0Ms, nowSwarmMs, nodes, scales } = node.status();
    if (phase !== 'running' || sinceT0Ms === null) return;
    const carriers = nodes.filter(({ load }) => load);
    const next = await lookAtSearch({
      t0SwarmMs: nowSwarmMs - sinceT0Ms,
      carriers: new Set(carriers.map((each) => each.node)),
      hasLostCarrier: carriers.some(({ state }) => state === 'lost' || state === 'left'),
      scaleCount: scales.length,
    });
    if (next === null || ending !== null) return;
    for (const scale of next.orders) give({ order: 'scale', runId, scale });
    for (const step of next.steps.slice(progress.steps.length)) say(stepLine(step, unit));
    if (next.isWeighing && !progress.isWeighing) say('measuring the generator cost of each endpoint type; press Ctrl-C to skip');
    [progress, ending] = [next, next.ending];
    if (ending !== null) give({ order: 'stop', runId, mode: 'drain', reason: 'the capacity search has finished' });
  };
  const keepLooking = async (): Promise<void> => {
    while (ending === null) await look().then(() => wait(clock, LOOK_MS));
  };
  const interrupt = (): void => {
    interrupts += 1;
    ending ??= 'interrupted';
    made?.interrupted(interrupts, hasLeft);
    if (hasLeft) return;
    say(interrupts === 1 ? 'draining: the results so far follow; press Ctrl-C again to stop now' : 'stopping now');
    give({ order: 'stop', runId, mode: interrupts === 1 ? 'drain' : 'now', reason: 'interrupted' });
    if (interrupts > 1 || node.status().phase === 'forming') node.signal('now');
  };
  onSignals((name) => {
    interrupt();
    if (name === 'SIGTERM' && made?.drainMsOfTerm !== undefined) clock.after(made.drainMsOfTerm, () => hasLeft || interrupt());
  });
  const bundleHash = node.putBundle(run.takeBundle());
  made?.share?.(bundleHash);
  const { onCoordinatorLoss = scenario.policies.onCoordinatorLoss, maxCost: costUsdMax } = flags;
  const limits = { onCoordinatorLoss, wallMsMax: scenario.deadlineMs, costUsdMax };
  give({ order: 'manifest', manifest: makeManifest({ runId, scenario, plan, bundleHash, ...scenario.policies, ...limits }) });
  made?.watch?.(say, (why) => {
    givenUp = why;
    node.signal('now');
  });

  void keepLooking();
  const left = await seed.exited.then((exit) => givenUp ?? exit);
  hasLeft = true;
  ending ??= left.exit === 'stoppedByOperator' ? 'interrupted' : 'swarm-failed';
  await made?.end({ phase: node.status().phase, interrupts });
  const split = hasSeveralTypes(searchPlan) ? (progress.split ?? { why: CUT_SHORT[ending] ?? 'the run ended early' }) : null;
  return { steps: progress.steps, ending: progress.searchEnding ?? ending, split, left };
}
