// WebRTC participants that a core of the generator holds, with statistics, SRTCP and feedback: at Janus' EchoTest with 50 and
// 20 packets a second each way, beside node-datachannel; and as subscribers to 1.4 Mbit/s in a VideoRoom. Janus takes several
// times as much as they do, so as many run as one core of Janus carries, and the figure is their number divided by the
// processor time of the generator's process. What an idle process costs is in it.

import { out } from '../../node/adapters/terminal.ts';
import type { BenchOptions, BenchResult } from '../bench-kit.ts';
import { ROOM } from '../lab/janus/configuration.ts';
import { measureDeltas } from './media/deltas.ts';
import { describeCores, root, sleep } from './media/lab.ts';
import { groupOf, STEADY, startParticipants, withJanus } from './webrtc/at-janus.ts';

export const about = 'WebRTC participants that a core holds at Janus, against node-datachannel';

const ECHOED = { count: 200, packetsPerS: 70 };
const LIBRARY_COUNT = 100;
const WATCHING = { count: 80, packetsPerS: 180 };
const RAMP_S = 4;
/** With less of the packets, another load was measured than is said. */
const RECEIVED_SHARE_MIN = 0.95;

function perCore(what: string, count: number, cores: number, receivedShare: number): number {
  out(
    `${what}: ${count} take ${cores.toFixed(3)} cores, ${Math.round(count / cores)} a core; ${(100 * receivedShare).toFixed(1)} % of the packets came`,
  );
  if (receivedShare < RECEIVED_SHARE_MIN) throw new Error('this machine does not carry Janus and so many beside it');
  return count / cores;
}

const ours = (what: string, { count, packetsPerS }: typeof ECHOED, seconds: number, groupsAt: (url: string) => object): Promise<number> =>
  withJanus(async (lab, janus) => {
    const worker = await startParticipants(lab, janus, groupsAt(janus.url));
    await sleep((RAMP_S + 2 + seconds / 2) * 1000);
    const { cpuSeconds, elapsedMs, tally, taints } = await measureDeltas(worker, seconds);
    for (const line of [...taints, ...new Set(tally.errors.map(({ cause }) => cause))]) out(`  ${line}`);
    return perCore(what, count, (1000 * cpuSeconds) / elapsedMs, tally.sum('webrtc_packets_received') / (count * packetsPerS * seconds));
  });

const library = (seconds: number): Promise<number> =>
  withJanus(async (lab, { url }) => {
    const program = lab.start('generator', process.execPath, [`${root}tools/bench/webrtc/library-echo.ts`, url, LIBRARY_COUNT]);
    const look = async () => {
      program.child.stdin?.write('\n');
      return { received: Number(await program.line()), cpuSeconds: program.cpuSeconds(), atS: performance.now() / 1000 };
    };
    await program.line();
    await sleep(seconds * 500);
    const before = await look();
    await sleep(seconds * 1000);
    const after = await look();
    const perS = (key: keyof typeof after): number => (after[key] - before[key]) / (after.atS - before.atS);
    return perCore('node-datachannel', LIBRARY_COUNT, perS('cpuSeconds'), perS('received') / (LIBRARY_COUNT * ECHOED.packetsPerS));
  });

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  out(describeCores());
  const seconds = quick ? 5 : 15;
  const figure = await ours('participants', ECHOED, seconds, (url) => ({
    people: groupOf(ECHOED.count, RAMP_S, { janus: { url, plugin: 'echotest' }, publish: STEADY }),
  }));
  const baseline = await library(seconds);
  if (!quick)
    await ours('subscribers to 1.4 Mbit/s (reach 150)', WATCHING, seconds, (url) => {
      const janus = { url, plugin: 'videoroom', room: ROOM };
      return {
        speaker: groupOf(1, 1, { janus, publish: { profile: 'camera-720p', audio: false, video: { adaptive: false } }, subscribe: 0 }),
        audience: groupOf(WATCHING.count, RAMP_S, { janus, publish: 'viewer', subscribe: 1 }),
      };
    });
  return { figure, unit: 'participants/core', baseline, reach: 600, better: 'higher' };
}
