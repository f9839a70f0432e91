// Joins for a second of one core: each with a WebSocket of its own to Janus, session, offer and answer, ICE and DTLS. They
// arrive as fast as one core of Janus takes them and leave after a second, which is in the processor time too. Beside it what
// the worker's resident set grows by from a few to many who stay, with a frame a second, after garbage was collected.

import { out } from '../../node/adapters/terminal.ts';
import type { BenchOptions, BenchResult } from '../bench-kit.ts';
import { measureDeltas } from './media/deltas.ts';
import { describeCores, root, sleep } from './media/lab.ts';
import { groupOf, startParticipants, withJanus } from './webrtc/at-janus.ts';

export const about = 'WebRTC joins at Janus for a second of one core, and the memory of a participant';

const PER_S = 60;
const FEW = 180;
const MANY = 1_200;
const publish = { audio: false, video: { height: 180, rate: '10kbit', frameRate: 1, adaptive: false } };
const behaviorAt = (url: string): object => ({ janus: { url, plugin: 'echotest' }, publish });

const joinsPerCoreSecond = (seconds: number): Promise<number> =>
  withJanus(async (lab, janus) => {
    const load = { rate: PER_S, shape: [{ ramp: '100%', over: '3s' }, { hold: '2m' }] };
    const worker = await startParticipants(lab, janus, { people: { type: 'webrtc', load, stay: '1s', behavior: behaviorAt(janus.url) } });
    await sleep(seconds * 1000);
    const { cpuSeconds, tally } = await measureDeltas(worker, seconds);
    if (tally.errors.length > 0) throw new Error(`not all have connected: ${JSON.stringify(tally.errors.slice(0, 3))}`);
    const connected = tally.count('webrtc_join');
    out(
      `${connected} connected in ${seconds} s, p99 ${tally.percentile('webrtc_join', 99).toFixed(0)} ms; ${cpuSeconds.toFixed(2)} s of processor`,
    );
    return connected / cpuSeconds;
  });

const residentBytes = (count: number): Promise<number> =>
  withJanus(async (lab, janus) => {
    const flags = ['--expose-gc', '--import', `${root}tools/bench/media/collect-garbage.ts`];
    const worker = await startParticipants(lab, janus, { people: groupOf(count, count / PER_S, behaviorAt(janus.url)) }, flags);
    const connected = (await measureDeltas(worker, count / PER_S + 4)).tally.count('webrtc_join');
    if (connected !== count) throw new Error(`${connected} of ${count} have connected`);
    process.kill(worker.pid, 'SIGUSR2');
    await sleep(1_000);
    return worker.residentBytes();
  });

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  out(describeCores());
  const figure = await joinsPerCoreSecond(quick ? 8 : 15);
  if (!quick) {
    const bytes = ((await residentBytes(MANY)) - (await residentBytes(FEW))) / (MANY - FEW);
    out(`memory: ${(bytes / 1000).toFixed(1)} kB a participant (reach 60)`);
  }
  return { figure, unit: 'joins/core-second', baseline: null, reach: 200, better: 'higher' };
}
