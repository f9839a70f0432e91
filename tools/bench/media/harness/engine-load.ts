// Starts the packet engine under load in a separate process (engine-child.ts). The child does what a worker does (one
// engine, real statistics in a delta every second, the worker's health meter), so its CPU time is the cost of media in
// a worker without signaling.

import { workerFlags } from '../../../../node/runtime/worker-pool/worker-process.ts';
import { type BenchHarness, type BenchProcess, nextMessage } from './harness.ts';

export type Profile = 'audio-80k' | 'video-150k';

export interface EngineLoadInit {
  readonly endpoints: number;
  /** Every endpoint has one stream per profile. */
  readonly profiles: readonly Profile[];
  /** The peer's ports: endpoint i uses remotePort + i % remotePorts. */
  readonly remotePort: number;
  readonly remotePorts: number;
}

export type FromChild = { readonly type: 'started' } | { readonly type: 'opened'; readonly network: 'mmsg' | 'dgram' };

/** Resolves when all streams are open and scheduled. */
export async function startEngineLoad(
  harness: BenchHarness,
  load: EngineLoadInit,
): Promise<{ program: BenchProcess; network: 'mmsg' | 'dgram' }> {
  const program = harness.fork('generator', 'tools/bench/media/harness/engine-child.ts', workerFlags());
  await nextMessage(program, (received) => ((received as FromChild).type === 'started' ? true : null));
  const opened = nextMessage(program, (received) =>
    (received as FromChild).type === 'opened' ? (received as FromChild & { type: 'opened' }) : null,
  );
  program.child.send(load);
  return { program, network: (await opened).network };
}

/** Metric name prefix, as in the `sip` type. */
export const PREFIX = 'sip';
/** The engine's metrics that the benchmarks read. */
export const METRICS = {
  packetsSent: `${PREFIX}_rtp_packets_sent`,
  packetsReceived: `${PREFIX}_rtp_packets_received`,
  bytesSent: `${PREFIX}_rtp_bytes_sent`,
  lost: `${PREFIX}_rtp_lost`,
  sendLateness: `${PREFIX}_rtp_send_lateness`,
} as const;
