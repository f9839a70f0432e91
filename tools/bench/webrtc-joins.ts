// Joins for a second of one core: each with a WebSocket of its own to Janus, session, offer and answer, ICE and DTLS, until
// all are connected. They come no faster than Janus takes them, and then send a frame a second, which is in the processor
// time. Beside it what the worker's resident set has grown by from a few to many of them, after garbage was collected.

import { out } from '../../node/adapters/terminal.ts';
import type { BenchOptions, BenchResult } from '../bench-kit.ts';
import { measureDeltas } from './media/deltas.ts';
import { describeCores, root, sleep } from './media/lab.ts';
import { groupOf, startParticipants, withJanus } from './webrtc/at-janus.ts';

export const about = 'WebRTC joins at Janus for a second of one core, and the memory of a participant';

const PER_S = 50;
const FEW = 200;
const publish = { audio: false, video: { height: 180, rate: '10kbit', frameRate: 1, adaptive: false } };

const join = (count: number) =>
  withJanus(async (lab, janus) => {
    const people = groupOf(count, count / PER_S, { janus: { url: janus.url, plugin: 'echotest' }, publish });
    const worker = await startParticipants(lab, janus, { people }, [
      '--expose-gc',
      '--import',
      `${root}tools/bench/media/collect-garbage.ts`,
    ]);
    const { cpuSeconds, tally } = await measureDeltas(worker, count / PER_S + 4);
    const connected = tally.count('webrtc_join');
    process.kill(worker.pid, 'SIGUSR2');
    await sleep(1_000);
    const times = [50, 99].map((percentile) => `p${percentile} ${tally.percentile('webrtc_join', percentile).toFixed(0)} ms`).join(', ');
    out(`${connected} of ${count} connected, ${times}; ${cpuSeconds.toFixed(2)} s of processor`);
    if (connected !== count) throw new Error(`not all have connected: ${JSON.stringify(tally.errors.slice(0, 3))}`);
    return { cpuSeconds, residentBytes: worker.residentBytes() };
  });

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  out(describeCores());
  const count = quick ? 500 : 1_200;
  const [few, many] = [await join(FEW), await join(count)];
  out(`memory: ${((many.residentBytes - few.residentBytes) / (count - FEW) / 1000).toFixed(1)} kB a participant (reach 60)`);
  return { figure: count / many.cpuSeconds, unit: 'joins/core-second', baseline: null, reach: 200, better: 'higher' };
}
