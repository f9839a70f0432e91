// The parts of the packet engine that its streams use.

import type { SrtpSender } from '../codec/srtp.ts';
import type { Demux } from '../demux.ts';
import type { Pacer } from '../pacer.ts';
import type { PacketNetwork, PayloadStore } from '../packet-batch.ts';
import type { ReceiveTable } from '../receive-stats.ts';
import type { StreamImpairment, StreamImpairmentContext } from './engine-impairment.ts';
import type { SrtpTable } from './srtp-table.ts';
import type { IndexedTimerWheel } from './wheel.ts';

/** State shared by all streams of an engine. */
export interface EngineShared extends StreamImpairmentContext {
  readonly nowMs: () => number;
  readonly random: () => number;
  readonly network: PacketNetwork;
  readonly pacer: Pacer<PayloadStore>;
  readonly table: ReceiveTable;
  /** Indexed by stream. Created when the stream's link is first impaired. */
  readonly impairments: (StreamImpairment | null)[];
  readonly srtpSenders: SrtpTable<SrtpSender>;
  readonly demux: Demux;
  /** Entry 2 * id ends a quality interval, and entry 2 * id + 1 sends an RTCP report. */
  readonly tasks: IndexedTimerWheel;
  readonly intervalMs: number;
  readonly rtcpIntervalMs: number;
  readonly removeStream: (id: number) => void;
}
