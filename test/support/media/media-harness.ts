// A media engine on loopback for tests, with real sockets, series that retain every value, and short packet scripts.

import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { createRng } from '../../../node/base/rng.ts';
import { createMediaEngine, type MediaEngine } from '../../../node/protocols/media/engine/engine.ts';
import type { MediaPort, MediaStream, MediaStreamInit } from '../../../node/protocols/media/engine/engine-types.ts';
import type { PacketNetwork } from '../../../node/protocols/media/packet-batch.ts';
import type { PacketScript } from '../../../node/protocols/media/packet-script.ts';
import { createUdpNetwork } from '../../../node/protocols/media/udp/network.ts';
import { linuxCalls } from '../../../node/protocols/native/linux-calls.ts';
import { createRecordingSeries } from './media-series.ts';

export const networkKinds = linuxCalls() === null ? (['dgram'] as const) : (['mmsg', 'dgram'] as const);

/** PCMU: one 160-byte packet every 20 ms, repeated indefinitely. */
export const tone: PacketScript = {
  kind: 'audio',
  codec: 'PCMU',
  clockRateHz: 8000,
  packets: [{ dueMs: 0, timestamp: 0, marker: false, payload: new Uint8Array(160).fill(0xd5) }],
  cycleMs: 20,
  cycleTicks: 160,
};

export interface MediaHarness {
  readonly network: PacketNetwork;
  readonly engine: MediaEngine;
  readonly series: ReturnType<typeof createRecordingSeries>;
  readonly taints: string[];
  /** Opens a bidirectional stream of the tone. `init` overrides the defaults. */
  readonly stream: (port: MediaPort, to: { host: string; port: number }, init?: Partial<MediaStreamInit>) => MediaStream;
  readonly close: () => void;
}

export interface MediaHarnessInit {
  readonly kind: 'mmsg' | 'dgram';
  readonly intervalMs?: number;
  readonly rtcpIntervalMs?: number;
}

export function createMediaHarness({ kind, intervalMs = 200, rtcpIntervalMs = 100 }: MediaHarnessInit): MediaHarness {
  const rng = createRng(1);
  const network = createUdpNetwork({ nowMs: monotonicNowMs, kind });
  const taints: string[] = [];
  const engine = createMediaEngine({
    nowMs: monotonicNowMs,
    network,
    random: rng.float,
    qualityIntervalMs: intervalMs,
    rtcpIntervalMs,
    health: { taint: (reason) => void taints.push(reason), socketDrops: (count) => void taints.push(`drops ${count}`) },
  });
  const series = createRecordingSeries();
  return {
    network,
    engine,
    series,
    taints,
    stream: (port, to, init = {}) =>
      engine.openStream({
        port,
        remote: { ...to, rtcpPort: null, ssrc: null },
        ssrc: rng.uint32(),
        firstSequence: 65_530,
        firstTimestamp: rng.uint32(),
        cname: 'lab',
        script: tone,
        sendPayloadType: 0,
        startAtMs: monotonicNowMs(),
        receive: { payloadTypes: [0], clockRateHz: 8000, codec: 'PCMU', expectedBitsPerSecond: 80_000 },
        dtmfPayloadType: null,
        srtp: null,
        series,
        ...init,
      }),
    close() {
      engine.close();
      network.close();
    },
  };
}
