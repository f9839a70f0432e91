// A search for capacity on a swarm whose seed is in this process and coordinates: its windows become the seconds of the
// search machine (report/size/search.ts), and the machine's loads become signed scale orders. However the run ends, the
// steps so far are the result.

import type { NodeId, Order } from '../../core/messages.ts';
import { advance, type Change, createSearch, type SearchPorts } from '../../report/size/search.ts';
import { judgeStretch, type NodeWindow, secondOf } from '../../report/size/seconds.ts';
import type { Ending, Step } from '../../report/size/types.ts';
import { stepLine } from '../../report/size/words.ts';
import type { NodeExit } from '../../runtime/node-contract.ts';
import type { Seed } from './compose-seed.ts';
import type { MadeNodes } from './conduct-run.ts';
import { makeManifest, makeRunId, sign } from './operator.ts';
import { onSignals } from './signals.ts';
import { type PreparedSearch, RAMP_MS } from './size-prepare.ts';

export interface Searched {
  readonly steps: readonly Step[];
  readonly ending: Ending;
  readonly left: NodeExit;
}

/** Every node must have heard of an order before it takes effect. */
const AHEAD_MS = 1500;
/** Users who all come in one moment go on asking in one moment. A prime, so that no round think time joins the batches. */
const BATCHES = 13;
/** A second is closed without the windows that are later than this. */
const LAG_MS_MAX = 8000;

export async function conductSearch(seed: Seed, made: MadeNodes, prepared: PreparedSearch, say: (text: string) => void): Promise<Searched> {
  const { node, swarm } = seed;
  const { run, rules, criteria, reading, lengthMs, unit } = prepared;
  const runId = makeRunId();
  const give = (order: Order): void => node.order(sign(swarm.swarmId, swarm.operator, order));
  const search = createSearch(rules, { beginS: 0, fullS: RAMP_MS / 1000 });
  const reachedMs = new Map<NodeId, number>();
  let windows: NodeWindow[] = [];
  let ordered = rules.from;
  let orderCount = 0;
  let atS = 0;
  let interrupts = 0;

  const order = (load: number, sinceT0Ms: number): Change => {
    const beginMs = sinceT0Ms + AHEAD_MS;
    const batches = rules.isWhole && load > ordered ? Math.min(BATCHES, load - ordered) : 1;
    const timeOf = (batch: number): number => Math.round(beginMs + ((batch - 1) * RAMP_MS) / BATCHES);
    for (let batch = 1; batch <= batches; batch++) {
      const factor = (ordered + ((load - ordered) * batch) / batches) / rules.from;
      give({ order: 'scale', runId, scale: { group: '*', factor, atMs: timeOf(batch) } });
    }
    ordered = load;
    orderCount += batches;
    return { beginS: Math.floor(beginMs / 1000) - 1, fullS: Math.ceil(timeOf(batches) / 1000) };
  };

  const look = (): void => {
    const { phase, sinceT0Ms, nowSwarmMs, nodes, scales } = node.status();
    if (search.ending !== null || phase !== 'running' || sinceT0Ms === null) return;
    const swarmMs = (second: number): number => nowSwarmMs - sinceT0Ms + second * 1000;
    const carriers = nodes.filter(({ load }) => load);
    const ids = new Set(carriers.map((each) => each.node));
    const ports: SearchPorts = {
      judge: (fromS, untilS) => judgeStretch(windows, criteria, swarmMs(fromS), swarmMs(untilS)),
      order: (load) => order(load, sinceT0Ms),
    };
    // In these cases the load is no longer the one that was ordered here.
    if (carriers.some(({ state }) => state === 'lost' || state === 'left')) search.ending = 'swarm-failed';
    else if (scales.length > orderCount) search.ending = 'interrupted';
    else if (sinceT0Ms >= lengthMs) search.ending = 'out-of-time';
    const completeMs = Math.max(nowSwarmMs - LAG_MS_MAX, Math.min(nowSwarmMs, ...[...ids].map((id) => reachedMs.get(id) ?? 0)));
    for (; swarmMs(atS + 1) <= completeMs; atS++) {
      const step = advance(search, atS, secondOf(windows, ids, swarmMs(atS), reading), ports);
      if (step !== null) say(stepLine(step, unit));
    }
    windows = windows.filter(({ window }) => window.startMs + window.durationMs > swarmMs(search.change.beginS));
    if (search.ending !== null) give({ order: 'stop', runId, mode: 'drain', reason: 'the search for capacity is over' });
  };

  node.onWindow((from, window) => {
    const endMs = window.startMs + window.durationMs;
    if (search.ending !== null || endMs <= (reachedMs.get(from) ?? 0)) return;
    reachedMs.set(from, endMs);
    windows.push({ node: from, window });
    // The node is in the middle of a step of its own.
    queueMicrotask(look);
  });
  onSignals(() => {
    interrupts += 1;
    search.ending ??= 'interrupted';
    made.interrupted(interrupts, false);
    say(interrupts === 1 ? 'draining: what is known follows; once more stops now' : 'stopping now');
    give({ order: 'stop', runId, mode: interrupts === 1 ? 'drain' : 'now', reason: 'interrupted' });
    if (interrupts > 1 || node.status().phase === 'forming') node.signal('now');
  });
  const { scenario, plan } = run;
  const bundleHash = node.putBundle(run.takeBundle());
  made.share?.(bundleHash);
  give({
    order: 'manifest',
    manifest: makeManifest({ runId, scenario, plan, bundleHash, ...scenario.policies, wallMsMax: scenario.deadlineMs }),
  });

  const left = await seed.exited;
  await made.end({ phase: node.status().phase, interrupts });
  return { steps: search.steps, ending: search.ending ?? (left.exit === 'stoppedByOperator' ? 'interrupted' : 'swarm-failed'), left };
}
