// udp-trains: measures the gain from UDP segmentation offload (GSO) for video. Six-packet frames are sent to one
// loopback port in sendmmsg batches, alternately with and without offload. The CPU time is that of the whole process,
// so it includes receiving, and only packets that arrived count.

import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { createUdpNetwork } from '../../../node/protocols/media/udp/network.ts';
import type { BenchOptions, BenchResult } from '../../bench-helpers.ts';

export const about = 'video packets sent and received per CPU second, with and without segmentation offload';

const FRAME = [1200, 1200, 1200, 1200, 1200, 700].map((bytes) => new Uint8Array(bytes));
const FRAMES_PER_TURN = 10;
const TURNS_PER_ROUND = 500;

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const network = createUdpNetwork({ nowMs: monotonicNowMs, kind: 'mmsg' });
  let arrived = 0;
  network.setSink({ packet: () => void arrived++, unsent() {} });
  const open = (tag: number, usesGso: boolean) => network.openPackets({ host: '127.0.0.1', port: 0, tag, usesGso });
  const server = await open(0, false);
  const single = { socket: await open(1, false), packets: 0, spentUs: 0 };
  const trains = { socket: await open(2, true), packets: 0, spentUs: 0 };
  for (let round = 0; round < (quick ? 10 : 60); round++) {
    const mode = round % 2 === 0 ? single : trains;
    const before = process.cpuUsage();
    arrived = 0;
    for (let turn = 0; turn < TURNS_PER_ROUND; turn++) {
      for (let frame = 0; frame < FRAMES_PER_TURN; frame++) for (const packet of FRAME) mode.socket.send(packet, server.local);
      network.runPass();
    }
    const { user, system } = process.cpuUsage(before);
    mode.packets += arrived;
    mode.spentUs += user + system;
  }
  network.close();
  const perCoreS = ({ packets, spentUs }: typeof single): number => (packets / spentUs) * 1e6;
  return {
    figure: perCoreS(trains),
    unit: 'packets a core-second',
    baseline: perCoreS(single),
    reach: 1,
    reachIs: 'ratio',
    better: 'higher',
  };
}
