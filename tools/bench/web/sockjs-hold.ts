// Measures SockJS listeners over WebSocket against sockjs-client, both on the `sockjs` server: the memory of one listener,
// as in `ws-memory`, and the messages received per CPU-second. Our listeners also parse each message and measure its
// delivery, whereas sockjs-client only counts. Personal messages show the cost when no two frames are alike.

import { out } from '../../../node/adapters/terminal.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { type BenchHarness, describeCores, HOST, root, withBenchHarness } from '../media/harness/harness.ts';
import { type AudienceService, growthKb, holdByWorker, holdByWs, PORT } from './websocket/audience.ts';

export const about = 'memory and messages per CPU-second of SockJS listeners, against sockjs-client';

const GOAL_KB = 6;
const GOAL_RATIO = 1.5;
const JOIN_PER_S = 1_000;
const FEW = 1_000;

type Content = 'broadcast' | 'personal';
type Hold = typeof holdByWorker;

const serviceOf = (content: Content): AudienceService => ({
  url: `http://${HOST}:${PORT}/events`,
  options: { protocol: 'sockjs', transports: ['websocket'], transportTimeout: '10s' },
  async start(harness, everyMs) {
    const server = harness.start('peer', process.execPath, [`${root}tools/bench/web/websocket/sockjs-server.ts`, PORT, everyMs, content]);
    if ((await server.line()) !== 'ready') throw new Error('the SockJS server did not start');
    return server;
  },
});

async function listenerKb(harness: BenchHarness, hold: Hold, many: number): Promise<number> {
  const init = { everyMs: 10_000, joinPerS: JOIN_PER_S, service: serviceOf('broadcast') };
  return growthKb(await hold(harness, { ...init, viewers: FEW }, 1), await hold(harness, { ...init, viewers: many }, 1), many - FEW);
}

async function messagesPerCpuSecond(harness: BenchHarness, hold: Hold, content: Content, seconds: number): Promise<number> {
  const init = { viewers: 2_000, everyMs: 200, joinPerS: JOIN_PER_S, settleS: seconds / 2, service: serviceOf(content) };
  const { received, cpuSeconds } = await hold(harness, init, seconds);
  return received / cpuSeconds;
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const [many, manyBaseline, seconds] = quick ? [8_000, 3_000, 4] : [16_000, 5_000, 8];
  out(describeCores());
  return withBenchHarness(async (harness) => {
    const kb = await listenerKb(harness, holdByWorker, many);
    const baselineKb = await listenerKb(harness, holdByWs, manyBaseline);
    publish(`Memory per listener, from ${amount(FEW)} to ${amount(many)}`, amount(kb, 'kB'), `sockjs-client: ${amount(baselineKb, 'kB')}`);
    const compare = async (content: Content): Promise<{ figure: number; baseline: number }> => {
      const figure = await messagesPerCpuSecond(harness, holdByWorker, content, seconds);
      const baseline = await messagesPerCpuSecond(harness, holdByWs, content, seconds);
      publish(`Messages per CPU-second, ${content}`, amount(figure), `sockjs-client: ${amount(baseline)}`, amount(figure / baseline));
      return { figure, baseline };
    };
    const broadcast = await compare('broadcast');
    await compare('personal');
    // A result has one figure, so the memory takes its place if it misses its goal.
    if (kb > GOAL_KB) return { figure: kb, unit: 'kB/listener', baseline: baselineKb, reach: GOAL_KB, better: 'lower' };
    return { ...broadcast, unit: 'messages/CPU-s', reach: GOAL_RATIO, reachIs: 'ratio', better: 'higher' };
  });
}
