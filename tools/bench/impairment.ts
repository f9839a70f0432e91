// What a bad last mile costs the packet engine, and whether it is what was asked for. Cost: packets sent and received a
// CPU-second by endpoints with audio and video against echo.c, all of them with loss, delay and jitter both ways, against
// none. Both run at once on one core, because a machine's speed changes by more than they differ;
// packets that were lost on purpose are not counted. Truth: a plain socket of node:dgram counts what is missing by
// sequence numbers, and reads from each timestamp when the packet was due. It fails when that is 5 % off.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { monotonicNowMs } from '../../node/adapters/clock.ts';
import { out } from '../../node/adapters/terminal.ts';
import { type Impairment, impairmentOf } from '../../node/plan/impairment.ts';
import type { BenchOptions, BenchResult } from '../bench-kit.ts';
import { measureDeltas } from './media/deltas.ts';
import { METRICS, startEngineLoad } from './media/engine-load.ts';
import { describeCores, HOST, type Lab, sleep, withLab } from './media/lab.ts';

export const about = 'packets a CPU-second with a bad last mile against none; loss, delay and jitter at the far end against asked';

const ENDPOINTS = 700;
const PORT = 21_000;
const PORTS = 4;
/** The compiler shares the core, and is not done before the first reports have gone both ways. */
const WARM_UP_MS = 5_000;
const SENDING = { isSending: true, localPorts: 1, localPort: null, remoteSsrc: null } as const;
const ASKED = { loss: 0.1, delay: 100, jitter: 10 };
const OFF_MAX = 0.05;
/** Of G.711. */
const TICKS_PER_MS = 8;

/** Packets a CPU-second, against the echo. */
async function rateOf(lab: Lab, seconds: number, impairment?: Impairment): Promise<number> {
  const { program } = await startEngineLoad(lab, {
    ...SENDING,
    endpoints: ENDPOINTS,
    profiles: ['audio-80k', 'video-150k'],
    isReceiving: true,
    remotePort: PORT,
    remotePorts: PORTS,
    impairment,
  });
  await sleep(WARM_UP_MS);
  const { cpuSeconds, tally } = await measureDeltas(program, seconds);
  await program.stop('SIGKILL');
  // As much is lost each way: this many left, and were read again.
  const echoed = Math.sqrt(tally.sum(METRICS.packetsSent) * tally.sum(METRICS.packetsReceived));
  return (2 * echoed) / cpuSeconds;
}

async function seenAtFarEnd(lab: Lab, seconds: number): Promise<typeof ASKED> {
  const socket = createSocket({ type: 'udp4', recvBufferSize: 4_000_000 }).bind(0, HOST);
  await once(socket, 'listening');
  const { program } = await startEngineLoad(lab, {
    ...SENDING,
    endpoints: 200,
    profiles: ['audio-80k'],
    isReceiving: false,
    remotePort: socket.address().port,
    remotePorts: 1,
    impairment: impairmentOf(ASKED),
  });
  await sleep(WARM_UP_MS);
  const lastOf = new Map<number, { sequence: number; transitMs: number }>();
  const sums = { expected: 0, received: 0, transitMs: 0, differenceMs: 0 };
  socket.on('message', (packet) => {
    if ((packet.readUint8(1) & 0x7f) !== 0) return;
    const sequence = packet.readUint16BE(2);
    const transitMs = ((Math.round(monotonicNowMs() * TICKS_PER_MS) - packet.readUint32BE(4)) | 0) / TICKS_PER_MS;
    const last = lastOf.get(packet.readUint32BE(8));
    lastOf.set(packet.readUint32BE(8), { sequence, transitMs });
    if (last === undefined) return;
    sums.expected += (sequence - last.sequence) & 0xffff;
    sums.received += 1;
    sums.transitMs += transitMs;
    sums.differenceMs += Math.abs(transitMs - last.transitMs);
  });
  await sleep(seconds * 1000);
  socket.close();
  await program.stop('SIGKILL');
  const { expected, received, transitMs, differenceMs } = sums;
  // Two even draws from -j to j differ by two thirds of j on average.
  return { loss: 1 - received / expected, delay: transitMs / received, jitter: (1.5 * differenceMs) / received };
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const [rounds, seconds] = quick ? [1, 3] : [2, 6];
  out(`${ENDPOINTS} endpoints of 230 kbit/s each way; ${describeCores()}`);
  return withLab(async (lab) => {
    const echo = lab.baseline('echo', 'peer', [HOST, PORT, PORTS]);
    await echo.line();
    let figure = 0;
    let baseline = 0;
    for (let round = 0; round < rounds; round++) {
      const [none, impaired] = await Promise.all([rateOf(lab, seconds), rateOf(lab, seconds, impairmentOf({ preset: 'bad-wifi' }))]);
      out(`  none ${none.toFixed(0)}, all on bad-wifi ${impaired.toFixed(0)} packets/CPU-second: ${(impaired / none).toFixed(2)} times`);
      baseline += none / rounds;
      figure += impaired / rounds;
    }
    await echo.stop('SIGKILL');
    const seen = await seenAtFarEnd(lab, 6);
    const wrong: string[] = [];
    for (const key of ['loss', 'delay', 'jitter'] as const) {
      const ratio = seen[key] / ASKED[key];
      out(`  ${key}: asked ${ASKED[key]}, at the far end ${seen[key].toPrecision(4)}: ${ratio.toFixed(3)} times`);
      if (!(Math.abs(ratio - 1) <= OFF_MAX)) wrong.push(key);
    }
    if (wrong.length > 0) throw new Error(`not as asked for: ${wrong.join(', ')}`);
    return { figure, unit: 'packets/CPU-second', baseline, reach: 0.9, reachIs: 'ratio', better: 'higher' };
  });
}
