// Measures WebRTC participants per generator core over ICE-TCP, against the same participants over UDP. Each sends 70
// packets per second to the EchoTest of a Janus that offers both transports, and receives them back.

import { out } from '../../../node/adapters/terminal.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { measureDeltas } from './harness/deltas.ts';
import { describeCores, sleep } from './harness/harness.ts';
import { groupOf, STEADY, startParticipants, withJanus } from './webrtc/janus-participants.ts';

export const about = 'WebRTC participants per core over ICE-TCP, against UDP';

const COUNT = { full: 200, quick: 60 };
const PACKETS_PER_S = 70;
const RAMP_S = 4;
/** With fewer packets received, the measured load would not be the stated one. */
const RECEIVED_FRACTION_MIN = 0.95;

const measure = (transport: 'udp' | 'tcp', count: number, seconds: number): Promise<number> =>
  withJanus(
    async (harness, janus) => {
      const behavior = { janus: { url: janus.url, plugin: 'echotest' }, publish: STEADY, ice: { transport } };
      const worker = await startParticipants(harness, janus, { people: groupOf(count, RAMP_S, behavior) });
      await sleep((RAMP_S + 2 + seconds / 2) * 1000);
      const { cpuSeconds, elapsedMs, tally, taints } = await measureDeltas(worker, seconds);
      for (const line of [...taints, ...new Set(tally.errors.map(({ cause }) => cause))]) out(`  ${line}`);
      const cores = (1000 * cpuSeconds) / elapsedMs;
      const receivedFraction = tally.sum('webrtc_packets_received') / (count * PACKETS_PER_S * seconds);
      const arrived = `${(100 * receivedFraction).toFixed(1)} % of the packets arrived`;
      out(`${transport}: ${count} use ${cores.toFixed(3)} cores, ${Math.round(count / cores)} per core; ${arrived}`);
      if (receivedFraction < RECEIVED_FRACTION_MIN) throw new Error('this machine cannot run both Janus and this many participants');
      return count / cores;
    },
    { hasTcp: true },
  );

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  out(describeCores());
  const [count, seconds] = quick ? [COUNT.quick, 5] : [COUNT.full, 15];
  const baseline = await measure('udp', count, seconds);
  const figure = await measure('tcp', count, seconds);
  publish(`Participants per core over ICE-TCP, relative to UDP (${count} ran)`, amount(figure / baseline));
  return { figure, unit: 'participants/core', baseline, reach: 0.6, reachIs: 'ratio', better: 'higher' };
}
