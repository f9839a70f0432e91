// Measures one stream's loss, jitter, bitrate and MOS for every five seconds from the stream's start, and for a final
// partial interval of at least one second. If the kernel dropped packets at the local socket (SO_RXQ_OVFL), the
// interval's loss and MOS are not recorded, and the generator's health reports the drops instead.
//
// An interval without packets has bitrate 0 but no loss, because a pause and an outage look alike until the next
// sequence number arrives; the loss then counts in that packet's interval. Silent intervals get the lowest MOS once
// they are known to be an outage: from that sequence number, from missing RTCP, or from `markLost`.

import { mosOf, outageMos } from './emodel.ts';
import type { MediaSeries } from './engine/engine-types.ts';
import { WIRE_OVERHEAD_BYTES } from './packet-script.ts';
import type { ReceiveTable } from './receive-stats.ts';

/** A shorter partial interval has too few packets for a meaningful ratio. */
const PARTIAL_INTERVAL_MS_MIN = 1_000;
/** Maximum packet interval of audio. If fewer packets are missing than this implies, the sender had paused. */
const PACKET_MS_MAX = 60;

export interface QualityInit {
  readonly table: ReceiveTable;
  readonly row: number;
  readonly series: MediaSeries;
  readonly codec: string | null;
  readonly expectedBitsPerSecond: number | null;
  readonly expectedPacketsPerSecond?: number | undefined;
  readonly onMos: ((mos: number) => void) | undefined;
}

export interface IntervalInputs {
  readonly atMs: number;
  /** Stream totals: bytes on the wire (modulo 2^32), and packets dropped at its socket. */
  readonly bytes: number;
  readonly socketDrops: number;
  readonly roundTripMs: number | null;
  /** Time since the peer's last RTCP report if the next is overdue, and 0 otherwise. */
  readonly rtcpOverdueMs: number;
}

export class QualityMeter {
  readonly #init: QualityInit;
  #startMs = 0;
  #expected = 0;
  #received = 0;
  #bytes = 0;
  #socketDrops = 0;
  #mosMin: number | null = null;
  /** Consecutive silent intervals that have no MOS yet. */
  #silentCount = 0;
  #silentMs = 0;
  #isLost = false;

  constructor(init: QualityInit) {
    this.#init = init;
  }

  get mosMin(): number | null {
    return this.#mosMin;
  }

  /** Starts measuring, or resumes after a hold. */
  begin(inputs: IntervalInputs): void {
    this.#settleSilence(false);
    this.#startInterval(inputs);
  }

  /** Treats the current silence as an outage, going back at most `forMsMax`. */
  markLost(forMsMax = Number.POSITIVE_INFINITY): void {
    this.#limitSilence(forMsMax);
    this.#isLost = true;
    this.#settleSilence(true);
  }

  #startInterval({ atMs, bytes, socketDrops }: IntervalInputs): void {
    const { table, row } = this.#init;
    this.#startMs = atMs;
    this.#expected = table.expected(row);
    this.#received = table.received(row);
    this.#bytes = bytes;
    this.#socketDrops = socketDrops;
  }

  /** Records the interval that ends now, and starts the next. */
  end(inputs: IntervalInputs): void {
    this.#record(inputs);
    this.#startInterval(inputs);
  }

  /** Records a partial interval, if it is long enough. */
  endEarly(inputs: IntervalInputs): void {
    if (inputs.atMs - this.#startMs >= PARTIAL_INTERVAL_MS_MIN) this.end(inputs);
  }

  #record({ atMs, bytes, socketDrops, roundTripMs, rtcpOverdueMs }: IntervalInputs): void {
    const { table, row, series, codec } = this.#init;
    const elapsedMs = atMs - this.#startMs;
    if (elapsedMs <= 0) return;
    const expected = table.expected(row) - this.#expected;
    const received = table.received(row) - this.#received;
    this.#recordBitrate((bytes - this.#bytes) >>> 0, received, elapsedMs);
    const hasDropped = socketDrops !== this.#socketDrops;
    if (received === 0) {
      if (hasDropped) return;
      this.#silentCount += 1;
      this.#silentMs += elapsedMs;
      // While the peer still sent reports, its silence was a pause.
      if (rtcpOverdueMs > 0) this.#limitSilence(rtcpOverdueMs);
      if (rtcpOverdueMs > 0 || this.#isLost) this.#settleSilence(true);
      return;
    }
    this.#settleSilence(!hasDropped && (expected - received) * PACKET_MS_MAX >= this.#silentMs);
    this.#isLost = false;
    const jitterMs = table.jitterMs(row);
    series.jitterMs.record(jitterMs);
    if (hasDropped || expected <= 0) return;
    // Late packets from an earlier interval offset the loss in this one.
    const lost = Math.max(0, expected - received);
    if (lost > 0) series.lost.add(true, lost);
    series.lost.add(false, expected - lost);
    series.lossRatio.record(lost / expected);
    if (codec === null) return;
    this.#recordMos(mosOf({ codec, lossRatio: lost / expected, oneWayDelayMs: (roundTripMs ?? 0) / 2, jitterMs }));
  }

  #recordBitrate(bytes: number, packets: number, elapsedMs: number): void {
    const { series, expectedBitsPerSecond, expectedPacketsPerSecond = 0 } = this.#init;
    if (expectedBitsPerSecond === null) return;
    const headerBytes = expectedPacketsPerSecond === 0 ? 0 : WIRE_OVERHEAD_BYTES;
    const expectedBytes = ((expectedBitsPerSecond / 8 - expectedPacketsPerSecond * headerBytes) * elapsedMs) / 1000;
    if (expectedBytes > 0) series.bitrateRatio.record(Math.max(0, bytes - packets * headerBytes) / expectedBytes);
  }

  #limitSilence(ms: number): void {
    if (ms < this.#silentMs) this.#silentCount = Math.ceil((this.#silentCount * ms) / this.#silentMs);
  }

  #settleSilence(isOutage: boolean): void {
    const { codec } = this.#init;
    if (isOutage && codec !== null) for (let remaining = this.#silentCount; remaining > 0; remaining--) this.#recordMos(outageMos(codec));
    this.#silentCount = 0;
    this.#silentMs = 0;
  }

  #recordMos(mos: number | null): void {
    if (mos === null) return;
    this.#init.series.mos.record(mos);
    this.#init.onMos?.(mos);
    if (this.#mosMin === null || mos < this.#mosMin) this.#mosMin = mos;
  }
}
