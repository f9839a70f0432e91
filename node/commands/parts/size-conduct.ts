// A search for capacity on a swarm whose seed is in this process and coordinates: its windows become the seconds of the
// search machine (report/size/search.ts), and the machine's loads become signed scale orders. However the run ends, the
// steps so far are the result. Several endpoint types are weighed after the search (report/size/weighing.ts).

import { monotonicNowMs, wallNowMs } from '../../adapters/clock.ts';
import type { NodeId, Order } from '../../core/messages.ts';
import type { ScaleOrder } from '../../plan/plan-types.ts';
import { peakOf } from '../../plan/shape.ts';
import { advance, bracketOf, createSearch } from '../../report/size/search.ts';
import { judgeStretch, type NodeWindow, secondOf } from '../../report/size/seconds.ts';
import type { Change, Ending, Second, Split, Step } from '../../report/size/types.ts';
import { beginWeighing, type Weighing, type WeighingPorts, weigh } from '../../report/size/weighing.ts';
import { stepLine } from '../../report/size/words.ts';
import type { NodeExit } from '../../runtime/node-contract.ts';
import { createRuntimeClock } from '../../runtime/runtime-clock.ts';
import type { ConductInit } from './conduct-run.ts';
import { makeManifest, makeRunId, sign } from './operator.ts';
import { onSignals } from './signals.ts';
import { type PreparedSearch, RAMP_MS } from './size-prepare.ts';

export interface Searched {
  readonly steps: readonly Step[];
  readonly ending: Ending;
  /** Null: there is one type. */
  readonly split: Split | null;
  readonly left: NodeExit;
}

/** Every node must have heard of an order before it takes effect. */
const AHEAD_MS = 1500;
/** Users who all come in one moment go on asking in one moment. A prime, so that no round think time joins the batches. */
const BATCHES = 13;
/** A second is closed without the windows that are later than this. */
const LAG_MS_MAX = 8000;
/** A look goes through all nodes, so one for each of their windows would grow with the square. */
const LOOK_MS_MIN = 200;

const clock = createRuntimeClock(monotonicNowMs, wallNowMs);

const CUT_SHORT: Readonly<Partial<Record<Ending, string>>> = {
  'out-of-time': 'the time was up; give a longer --for',
  interrupted: 'the search was stopped',
  'not-recovered': 'the target did not recover',
};

/** Loads as scale orders. */
function createSteering({ run, rules }: PreparedSearch, give: (scale: ScaleOrder) => void) {
  let ordered = rules.from;
  let count = 0;
  const move = (groups: readonly string[], load: number, sinceT0Ms: number): Change => {
    const beginMs = sinceT0Ms + AHEAD_MS;
    const batches = rules.isWhole && load > ordered ? Math.min(BATCHES, Math.ceil(load - ordered)) : 1;
    const timeOf = (batch: number): number => Math.round(beginMs + ((batch - 1) * RAMP_MS) / BATCHES);
    for (let batch = 1; batch <= batches; batch++) {
      const factor = (ordered + ((load - ordered) * batch) / batches) / rules.from;
      for (const group of groups) give({ group, factor, atMs: timeOf(batch) });
    }
    count += batches * groups.length;
    return { beginS: Math.floor(beginMs / 1000) - 1, fullS: Math.ceil(timeOf(batches) / 1000) };
  };
  const groupsOf = (type: string): string[] => run.scenario.groups.filter((group) => group.type === type).map(({ name }) => name);
  return {
    count: () => count,
    order(load: number, sinceT0Ms: number): Change {
      const change = move(['*'], load, sinceT0Ms);
      ordered = load;
      return change;
    },
    raise: (type: string, load: number, sinceT0Ms: number): Change => move(groupsOf(type), load, sinceT0Ms),
  };
}

export async function conductSearch(init: ConductInit, prepared: PreparedSearch, say: (text: string) => void): Promise<Searched> {
  const { seed, made, flags, runId = makeRunId() } = init;
  const { node, swarm } = seed;
  const { run, rules, criteria, reading, lengthMs, unit } = prepared;
  const { scenario, plan } = run;
  const give = (order: Order): void => node.order(sign(swarm.swarmId, swarm.operator, order));
  const steering = createSteering(prepared, (scale) => give({ order: 'scale', runId, scale }));
  const search = createSearch(rules, { beginS: 0, fullS: RAMP_MS / 1000 });
  const groups = scenario.groups
    .map(({ type, load }) => ({ type, share: peakOf(load.segments) / rules.from, isWhole: load.unit === 'endpoints' }))
    .filter(({ share }) => share > 0);
  const isMixed = new Set(groups.map(({ type }) => type)).size > 1;
  const reachedMs = new Map<NodeId, number>();
  let windows: NodeWindow[] = [];
  let weighing = null as Weighing | null;
  /** Of search and weighing together. */
  let ending = null as Ending | null;
  let givenUp: NodeExit | null = null;
  let atS = 0;
  let interrupts = 0;
  let hasLeft = false;

  const take = (second: Second, ports: WeighingPorts): Ending | null => {
    if (weighing === null) {
      const step = advance(search, atS, second, ports);
      if (step !== null) say(stepLine(step, unit));
      const { carries } = bracketOf(search.steps);
      if (search.ending !== 'done' || carries === null || !isMixed) return search.ending;
      say('measuring what each endpoint type costs the generator; Ctrl-C does without');
      weighing = beginWeighing(rules, groups, carries.load, ports);
    } else weigh(weighing, atS, second, ports);
    return weighing.split === null ? null : 'done';
  };

  const look = (): void => {
    const { phase, sinceT0Ms, nowSwarmMs, nodes, scales } = node.status();
    if (ending !== null || phase !== 'running' || sinceT0Ms === null) return;
    const swarmMs = (second: number): number => nowSwarmMs - sinceT0Ms + second * 1000;
    const carriers = nodes.filter(({ load }) => load);
    const ids = new Set(carriers.map((each) => each.node));
    const ports: WeighingPorts = {
      judge: (fromS, untilS) => judgeStretch(windows, criteria, swarmMs(fromS), swarmMs(untilS)),
      order: (load) => steering.order(load, sinceT0Ms),
      raise: (type, load) => steering.raise(type, load, sinceT0Ms),
    };
    // In these cases the load is no longer the one that was ordered here.
    if (carriers.some(({ state }) => state === 'lost' || state === 'left')) ending = 'swarm-failed';
    else if (scales.length > steering.count()) ending = 'interrupted';
    else if (sinceT0Ms >= lengthMs) ending = 'out-of-time';
    const completeMs = Math.max(nowSwarmMs - LAG_MS_MAX, Math.min(nowSwarmMs, ...[...ids].map((id) => reachedMs.get(id) ?? 0)));
    for (; ending === null && swarmMs(atS + 1) <= completeMs; atS++) ending = take(secondOf(windows, ids, swarmMs(atS), reading), ports);
    windows = windows.filter(({ window }) => window.startMs + window.durationMs > swarmMs((weighing ?? search.trial).change.beginS));
    if (ending !== null) give({ order: 'stop', runId, mode: 'drain', reason: 'the search for capacity is over' });
  };

  let lookedAtMs = 0;
  node.onWindow((from, window) => {
    const endMs = window.startMs + window.durationMs;
    if (ending !== null || endMs <= (reachedMs.get(from) ?? 0)) return;
    reachedMs.set(from, endMs);
    windows.push({ node: from, window });
    if (clock.nowMs() < lookedAtMs + LOOK_MS_MIN) return;
    lookedAtMs = clock.nowMs();
    // The node is in the middle of a step of its own.
    queueMicrotask(look);
  });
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

  const left = await seed.exited.then((exit) => givenUp ?? exit);
  hasLeft = true;
  ending ??= left.exit === 'stoppedByOperator' ? 'interrupted' : 'swarm-failed';
  await made?.end({ phase: node.status().phase, interrupts });
  const split = isMixed ? (weighing?.split ?? { why: CUT_SHORT[ending] ?? 'the run ended before' }) : null;
  return { steps: search.steps, ending: search.ending ?? ending, split, left };
}
