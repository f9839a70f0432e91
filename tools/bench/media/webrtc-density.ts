// Measures WebRTC participants per generator core, with statistics, SRTCP and feedback: against the Janus EchoTest at
// 50 and 20 packets per second each way, compared with node-datachannel, and as subscribers to 1.4 Mbit/s in a
// VideoRoom.
//
// Janus needs several times more CPU than the participants, so the count is what one Janus core can serve. The result
// is that count divided by the generator process's CPU usage, including its idle overhead.

import { out } from '../../../node/adapters/terminal.ts';
import { workerFlags } from '../../../node/runtime/worker-pool/worker-process.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { ROOM } from '../../lab/janus/configuration.ts';
import { measureCounter, measureDeltas } from './harness/deltas.ts';
import { describeCores, root, sleep } from './harness/harness.ts';
import { alternate, type Contender, type Measurement, UPPER_BOUND } from './harness/rounds.ts';
import { groupOf, STEADY, startParticipants, withJanus } from './webrtc/janus-participants.ts';

export const about = 'WebRTC participants per core at Janus, against node-datachannel';

const ECHO_LOAD = { count: 200, packetsPerS: 70 };
const SUBSCRIBER_LOAD = { count: 80, packetsPerS: 180 };
const RAMP_S = 4;
/**
 * Covers what a worker does only once: V8 compiles the hot paths, the slowest joins become examples, and the sampled videos
 * are first decoded. That work does not grow with the participants, so it must not be extrapolated to a full core.
 */
const WARM_UP_S = 20;
/** With fewer packets received, the measured load would not be the stated one. */
const RECEIVED_FRACTION_MIN = 0.95;

function perCore(count: number, cores: number, receivedFraction: number): Measurement {
  const words = `${count} use ${cores.toFixed(3)} cores, ${(100 * receivedFraction).toFixed(1)} % of the packets arrived`;
  if (receivedFraction < RECEIVED_FRACTION_MIN) throw new Error(`this machine cannot run both Janus and this many participants: ${words}`);
  return { figure: count / cores, words };
}

const measureEndpoints = (
  { count, packetsPerS }: typeof ECHO_LOAD,
  seconds: number,
  groupsAt: (url: string) => object,
): Promise<Measurement> =>
  withJanus(async (harness, janus) => {
    const worker = await startParticipants(harness, janus, groupsAt(janus.url));
    await sleep((RAMP_S + 2 + WARM_UP_S) * 1000);
    const { cpuSeconds, elapsedMs, tally, taints } = await measureDeltas(worker, seconds);
    for (const line of [...taints, ...new Set(tally.errors.map(({ cause }) => cause))]) out(`  ${line}`);
    return perCore(count, (1000 * cpuSeconds) / elapsedMs, tally.sum('webrtc_packets_received') / (count * packetsPerS * seconds));
  });

const measureMinimal = (script: string, seconds: number, nodeFlags: readonly string[] = []): Promise<Measurement> =>
  withJanus(async (harness, { url }) => {
    const program = harness.start('generator', process.execPath, [
      ...nodeFlags,
      `${root}tools/bench/media/webrtc/${script}`,
      url,
      ECHO_LOAD.count,
    ]);
    await program.line();
    await sleep(WARM_UP_S * 1000);
    const { countPerS, cores } = await measureCounter(program, seconds);
    return perCore(ECHO_LOAD.count, cores, countPerS / (ECHO_LOAD.count * ECHO_LOAD.packetsPerS));
  });

const measureParticipants = (seconds: number): Promise<Measurement> =>
  measureEndpoints(ECHO_LOAD, seconds, (url) => ({
    people: groupOf(ECHO_LOAD.count, RAMP_S, { janus: { url, plugin: 'echotest' }, publish: STEADY }),
  }));

const measureSubscribers = (seconds: number): Promise<Measurement> =>
  measureEndpoints(SUBSCRIBER_LOAD, seconds, (url) => {
    const janus = { url, plugin: 'videoroom', room: ROOM };
    return {
      speaker: groupOf(1, 1, { janus, publish: { profile: 'camera-720p', audio: false, video: { adaptive: false } }, subscribe: 0 }),
      audience: groupOf(SUBSCRIBER_LOAD.count, RAMP_S, { janus, publish: 'viewer', subscribe: 1 }),
    };
  });

export const contendersOf = (seconds: number): Contender[] => [
  { name: 'quilt webrtc', run: () => measureParticipants(seconds) },
  { name: 'node-datachannel', run: () => measureMinimal('library-echo.ts', seconds) },
  { name: UPPER_BOUND, run: () => measureMinimal('transport-echo.ts', seconds, workerFlags()) },
];

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  out(describeCores());
  const seconds = quick ? 5 : 15;
  const subscribers = quick ? [] : [{ name: 'subscribers to 1.4 Mbit/s', run: () => measureSubscribers(seconds) }];
  const medians = await alternate([...contendersOf(seconds), ...subscribers], 1, 'per core');
  const [figure, baseline] = medians as [number, number];
  if (!quick) publish(`Subscribers to 1.4 Mbit/s per core (${SUBSCRIBER_LOAD.count} ran)`, amount(medians.at(-1)!));
  return { figure, unit: 'participants/core', baseline, reach: 3, reachIs: 'ratio', better: 'higher' };
}
