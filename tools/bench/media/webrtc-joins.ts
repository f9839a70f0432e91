// Measures WebRTC joins per CPU second. Each join has its own WebSocket to Janus, a session, an offer and answer, ICE
// and DTLS. Participants arrive as fast as one Janus core accepts them and leave after a second, which is included in
// the CPU time. It also measures the worker's resident memory per participant at one frame per second, after garbage
// collection.

import { out } from '../../../node/adapters/terminal.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { measureDeltas } from './harness/deltas.ts';
import { describeCores, root, sleep } from './harness/harness.ts';
import { groupOf, startParticipants, withJanus } from './webrtc/janus-participants.ts';

export const about = 'WebRTC joins at Janus per CPU second, and the memory per participant';

const PER_S = 60;
const FEW = 180;
const MANY = 1_200;
const PUBLISHED = { audio: false, video: { height: 180, rate: '10kbit', frameRate: 1, adaptive: false } };
const behaviorAt = (url: string): object => ({ janus: { url, plugin: 'echotest' }, publish: PUBLISHED });

const joinsPerCoreSecond = (seconds: number): Promise<number> =>
  withJanus(async (harness, janus) => {
    const load = { rate: PER_S, shape: [{ ramp: '100%', over: '3s' }, { hold: '2m' }] };
    const worker = await startParticipants(harness, janus, {
      people: { type: 'webrtc', load, stay: '1s', behavior: behaviorAt(janus.url) },
    });
    await sleep(seconds * 1000);
    const { cpuSeconds, tally } = await measureDeltas(worker, seconds);
    if (tally.errors.length > 0) throw new Error(`some participants failed to connect: ${JSON.stringify(tally.errors.slice(0, 3))}`);
    const connected = tally.count('webrtc_join');
    out(
      `${connected} connected in ${seconds} s, p99 ${tally.percentile('webrtc_join', 99).toFixed(0)} ms; ${cpuSeconds.toFixed(2)} s of CPU`,
    );
    return connected / cpuSeconds;
  });

const residentBytes = (count: number): Promise<number> =>
  withJanus(async (harness, janus) => {
    const flags = ['--expose-gc', '--import', `${root}tools/bench/media/harness/collect-garbage.ts`];
    const worker = await startParticipants(harness, janus, { people: groupOf(count, count / PER_S, behaviorAt(janus.url)) }, flags);
    const connected = (await measureDeltas(worker, count / PER_S + 4)).tally.count('webrtc_join');
    if (connected !== count) throw new Error(`${connected} of ${count} have connected`);
    process.kill(worker.pid, 'SIGUSR2');
    await sleep(1_000);
    return worker.residentBytes();
  });

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  out(describeCores());
  const figure = await joinsPerCoreSecond(quick ? 8 : 15);
  publish(`Joins per CPU-second, including leaving (${PER_S} per second ran)`, amount(figure));
  if (!quick) {
    const bytes = ((await residentBytes(MANY)) - (await residentBytes(FEW))) / (MANY - FEW);
    publish('Memory per participant, including signaling', amount(bytes / 1000, 'kB'));
  }
  return { figure, unit: 'joins/core-second', baseline: null, reach: 200, better: 'higher' };
}
