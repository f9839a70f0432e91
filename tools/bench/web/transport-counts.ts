// transport-counts: runs users on every transport of SockJS and Socket.IO from two nodes, against the real servers. The
// figure is the total difference between the run's counts of sessions and messages and those that the servers keep.

import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { withSwarmHarness } from '../../lab/swarm-harness.ts';
import { echoBehavior, startMessageServer, TRANSPORT_CASE_NAMES } from '../../lab/web/message-server.ts';
import { runOnTwoNodes } from '../shared/run-scenario.ts';

export const about = "messages sent and received on each SockJS and Socket.IO transport, against the server's own count";

const USERS = 20;
const MESSAGES_PER_S = 10;
const METRICS = ['ws_sessions', 'ws_msgs_sent', 'ws_msgs_received'];

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  // Streaming responses end several times during the run.
  const server = await startMessageServer({ sockJs: { response_limit: 4096 } });
  const load = { endpoints: USERS, shape: [{ ramp: '100%', over: '2s' }, { hold: quick ? '3s' : '18s' }] };
  const groups = TRANSPORT_CASE_NAMES.map((name) => [
    name,
    { type: 'websocket', load, behavior: echoBehavior(name, server.port, MESSAGES_PER_S) },
  ]);
  const selectors = TRANSPORT_CASE_NAMES.flatMap((name) => METRICS.map((metric) => `${metric}{group:${name}}`));
  const scenario = {
    name: 'transport-counts',
    groups: Object.fromEntries(groups),
    thresholds: Object.fromEntries(selectors.map((selector) => [selector, 'count>0'])),
  };
  const { thresholds } = await withSwarmHarness((harness) => runOnTwoNodes(harness, scenario)).finally(server.close);

  let difference = 0;
  for (const name of TRANSPORT_CASE_NAMES) {
    const [sessions = 0, sent = 0, received = 0] = METRICS.map(
      (metric) => thresholds.find(({ selector }) => selector === `${metric}{group:${name}}`)?.observed ?? 0,
    );
    const counts = server.countsOf(name);
    if (counts.received === 0) throw new Error(`the server received no message over ${name}`);
    difference += Math.abs(sessions - counts.sessions) + Math.abs(sent - counts.received) + Math.abs(received - counts.sent);
    publish(
      `Messages sent and received: ${name}`,
      `${amount(sent)} and ${amount(received)}`,
      `Server: ${amount(counts.received)} and ${amount(counts.sent)}`,
    );
  }
  return { figure: difference, unit: 'miscounted messages and sessions', baseline: null, reach: 0, better: 'lower' };
}
