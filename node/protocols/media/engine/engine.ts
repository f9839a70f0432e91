// The packet engine: thousands of RTP streams on a few sockets, paced by one timer wheel and measured per packet. It
// receives each packet from the network and connects the parts: protocols/media/pacer.ts schedules sending, protocols/media/demux.ts finds the stream,
// protocols/media/receive-stats.ts updates its statistics, and engine-stream.ts holds the rest of its state.
//
// It taints the run if media is sent late, skipped, fails to send or is dropped at a local socket, because the
// measurements then reflect the generator instead of the target.

import { type ImpairedDirection, IP_UDP_BYTES } from '../../../api/impaired-direction.ts';
import { parseRtcp } from '../codec/rtcp.ts';
import { isFeedback, keyframeRequestsOf, nackOf } from '../codec/rtcp-feedback.ts';
import { isRtcp, isRtcpReport, RTP_BAD_VERSION, RTP_HEADER_BYTES, rtpPayloadEnd, rtpPayloadStart } from '../codec/rtp.ts';
import type { SrtpReceiver, SrtpSender } from '../codec/srtp.ts';
import { DelayLine } from '../delay-line.ts';
import { Demux, type DemuxStream } from '../demux.ts';
import { QUALITY_INTERVAL_MS } from '../emodel.ts';
import { audibleScriptOf } from '../marks/payloads.ts';
import { alignToGrid, type CompiledScript, compileScript, Pacer, SKIPPED_MEDIA_TAINT } from '../pacer.ts';
import { type PacketNetwork, type PacketSink, type PayloadStore, RECEIVE_BATCH_PACKETS } from '../packet-batch.ts';
import type { PacketScript, ScriptPacket } from '../packet-script.ts';
import { ACCEPTED, DUPLICATE, ReceiveTable } from '../receive-stats.ts';
import { RTCP_INTERVAL_MS } from '../rtcp-session.ts';
import { hasStampMarker } from '../send-stamp.ts';
import { LatenessMeter, SeriesCounts } from '../series-counts.ts';
import { prefetchRows } from '../tables.ts';
import type { EngineShared } from './engine-context.ts';
import type { StreamImpairment } from './engine-impairment.ts';
import { type EnginePort, isRtcpTag, openEnginePort, portOfTag } from './engine-port.ts';
import {
  BYTES_RECEIVED,
  COUNTS,
  IS_DOWN_IMPAIRED,
  IS_PROTECTED,
  IS_RECEIVING,
  IS_UP_IMPAIRED,
  OCTETS_SENT,
  PACKETS_SENT,
  PACKETS_TO_STAMP,
  PACKETS_TO_TAP,
  PORT,
  RECEIVE_TYPE,
  REMOTE,
  ROW_INTS,
  SEND_TYPE,
  SSRC,
  StreamRows,
} from './engine-rows.ts';
import { EngineStream } from './engine-stream.ts';
import type { MediaEngineInit, MediaPort, MediaPortInit, MediaSeries, MediaStream, MediaStreamInit } from './engine-types.ts';
import { hashOf } from './flow-table.ts';
import { copyPacket, scratch } from './packet-copy.ts';
import type { SentHistory } from './sent-history.ts';
import { COMFORT_NOISE } from './silence.ts';
import { SrtpTable } from './srtp-table.ts';
import { IndexedTimerWheel } from './wheel.ts';

/** The payload size of a G.729 silence descriptor, and the largest of an Opus DTX frame. */
const SILENCE_FRAME_BYTES_MAX = 2;
/** How far ahead the wheel of periodic tasks is searched. */
const TASK_HORIZON_MS = 50;
/** A periodic task waits this long for a pass that runs anyway. */
const TASK_SLACK_MS = 8;
/** Statistics use the kernel's receive times, so reading late delays only the reaction to a keyframe request or a digit. */
export const RECEIVE_DELAY_MS = 4;
/**
 * If 5% of one second's packets are this late, receivers notice the generator's scheduling, because a packet leaves
 * together with the next one. A single 30 ms stall (garbage collection, a busy shared core) affects 3% and shows only
 * in sip_rtp_send_lateness, whereas a saturated core delays most packets.
 */
export const LATENESS_P95_MS_MAX = 20;

export class MediaEngine implements PacketSink {
  readonly network: PacketNetwork;
  readonly #init: MediaEngineInit;
  readonly #shared: EngineShared;
  readonly #pacer: Pacer<PayloadStore>;
  readonly #table = new ReceiveTable();
  readonly #demux = new Demux((stream) => this.#table.lastArrivalMs(stream));
  readonly #tasks: IndexedTimerWheel;
  readonly #received: Uint8Array;
  readonly #view: DataView;
  readonly #lateness = new LatenessMeter();
  readonly #rows = new StreamRows();
  readonly #arriving = new Int32Array(RECEIVE_BATCH_PACKETS);
  /** Index of each series in `#counts`. */
  readonly #countsIndexes = new Map<MediaSeries, number>();
  readonly #counts: SeriesCounts[] = [];
  /** Weakly keyed by script, which all streams of a group share, so an entry is freed with its group. */
  readonly #scripts = new WeakMap<PacketScript, CompiledScript<PayloadStore>>();
  readonly #streams: (EngineStream | undefined)[] = [];
  readonly #impairments: (StreamImpairment | null)[] = [];
  /** By stream, so that a protected packet does not have to fetch its stream from memory. */
  readonly #srtpSenders = new SrtpTable<SrtpSender>();
  readonly #srtpReceivers = new SrtpTable<SrtpReceiver>();
  readonly #histories: (SentHistory | null)[] = [];
  readonly #freeStreams: number[] = [];
  readonly #ports: (EnginePort | undefined)[] = [];
  readonly #freePorts: number[] = [];
  readonly #removeTask: () => void;
  #streamCount = 0;
  #skipped = 0;
  #socketDrops: number;
  #nowMs: number;

  constructor(init: MediaEngineInit) {
    const { nowMs, network, random } = init;
    this.#init = init;
    this.network = network;
    this.#nowMs = nowMs();
    this.#pacer = new Pacer(this.#nowMs, {
      prefetch: (streams, count) => {
        prefetchRows(this.#rows.ints, ROW_INTS, streams, count);
        this.#srtpSenders.prefetch(streams, count);
      },
      packet: (stream, compiled, packet, sequence, timestamp, lateMs) =>
        this.#sendPacket(stream, compiled, packet, sequence, timestamp, lateMs),
      diverted: (stream, packet, timestamp, dueMs) => {
        this.#lateness.add(this.#nowMs - dueMs);
        this.#streams[stream]?.sendDiverted(packet, timestamp, dueMs, this.#nowMs - dueMs);
      },
      wake: (stream, dueNowMs) => this.#streams[stream]?.sendDueDigits(dueNowMs),
      skipped: (count) => {
        this.#skipped += count;
      },
    });
    this.#tasks = new IndexedTimerWheel(this.#nowMs);
    this.#received = network.received;
    this.#view = new DataView(this.#received.buffer, this.#received.byteOffset, this.#received.byteLength);
    this.#socketDrops = network.counters().receiveDrops;
    this.#shared = {
      nowMs,
      random,
      network,
      pacer: this.#pacer,
      table: this.#table,
      rows: this.#rows,
      demux: this.#demux,
      tasks: this.#tasks,
      intervalMs: init.qualityIntervalMs ?? QUALITY_INTERVAL_MS,
      rtcpIntervalMs: init.rtcpIntervalMs ?? RTCP_INTERVAL_MS,
      line: new DelayLine(network, nowMs),
      impairments: this.#impairments,
      srtpSenders: this.#srtpSenders,
      rtpArrived: (id, { bytes, view }, length, atMs) => {
        if (this.#rows.get(id, IS_RECEIVING) === 1) this.#receiveRtp(id, bytes, view, 0, length, atMs);
      },
      rtcpArrived: (port, bytes, from, atMs) => this.#receiveRtcp(port, bytes, from, atMs),
      removeStream: (id) => this.#removeStream(this.#streams[id] as EngineStream),
    };
    network.setSink(this);
    network.setReceiveDelay(RECEIVE_DELAY_MS);
    this.#removeTask = network.addTask((passMs) => this.#pace(passMs));
  }

  async openPort(init: MediaPortInit): Promise<MediaPort> {
    const id = this.#freePorts.pop() ?? this.#ports.push(undefined) - 1;
    try {
      const port = await openEnginePort(this.network, id, init, (closing) => this.#closePort(closing));
      this.#ports[id] = port;
      return port;
    } catch (error) {
      this.#freePorts.push(id);
      throw error;
    }
  }

  #closePort(port: EnginePort): void {
    for (const stream of this.#streams) if (stream?.port === port) stream.close();
    this.#ports[port.id] = undefined;
    this.#freePorts.push(port.id);
  }

  openStream(given: MediaStreamInit): MediaStream {
    const init = given.voice && given.script ? { ...given, script: audibleScriptOf(given.script, given.voice.sendsMarks) } : given;
    const { script, series } = init;
    const port = init.port as EnginePort;
    if (!port.isOpen) throw new Error('the media port is closed');
    let countsIndex = this.#countsIndexes.get(series);
    if (countsIndex === undefined) {
      countsIndex = this.#counts.push(new SeriesCounts(series)) - 1;
      this.#countsIndexes.set(series, countsIndex);
    }
    const counts = this.#counts[countsIndex] as SeriesCounts;
    port.counts = counts;
    const compiled = script === null ? null : this.#getOrCompile(script);
    const id = this.#freeStreams.pop() ?? this.#streams.push(undefined) - 1;
    const stream = new EngineStream(id, init, counts, countsIndex, compiled, this.#shared);
    this.#streams[id] = stream;
    this.#histories[id] = stream.history;
    this.#srtpSenders.set(id, stream.srtpSender);
    this.#srtpReceivers.set(id, stream.srtpReceiver);
    this.#streamCount += 1;
    this.network.wake();
    return stream;
  }

  #getOrCompile(script: PacketScript): CompiledScript<PayloadStore> {
    let compiled = this.#scripts.get(script);
    if (compiled === undefined) {
      compiled = compileScript(script, this.network.storePayloads(script.packets.map(({ payload }) => payload)));
      this.#scripts.set(script, compiled);
    }
    return compiled;
  }

  #removeStream(stream: EngineStream): void {
    const { id } = stream;
    this.#pacer.close(id);
    this.#tasks.remove(id * 2);
    this.#tasks.remove(id * 2 + 1);
    this.#demux.remove(stream.demuxStream);
    this.#streams[id] = undefined;
    this.#histories[id] = null;
    this.#impairments[id] = null;
    this.#srtpSenders.set(id, null);
    this.#srtpReceivers.set(id, null);
    this.#freeStreams.push(id);
    this.#streamCount -= 1;
  }

  #pace(nowMs: number): number {
    this.#nowMs = nowMs;
    const nextMs = this.#pacer.advance(nowMs);
    this.#tasks.advance(nowMs, this.#runTask);
    return alignToGrid(Math.min(nextMs, this.#tasks.quietUntilMs(TASK_HORIZON_MS) + TASK_SLACK_MS));
  }

  readonly #runTask = (entry: number, dueMs: number): void => {
    const stream = this.#streams[entry >> 1];
    if ((entry & 1) === 0) stream?.endInterval(dueMs);
    else stream?.sendReport(this.#nowMs);
  };

  #sendPacket(
    id: number,
    { source, markers, script }: CompiledScript<PayloadStore>,
    packet: number,
    sequence: number,
    timestamp: number,
    lateMs: number,
  ): void {
    const row = this.#rows.ints;
    const at = id * ROW_INTS;
    const counts = this.#counts[row[at + COUNTS] as number] as SeriesCounts;
    const markerAndType = (markers[packet] as number) | (row[at + SEND_TYPE] as number);
    this.#lateness.add(lateMs);
    counts.series.sendLatenessMs.record(lateMs);
    const packetsToStamp = (row[at + PACKETS_TO_STAMP] as number) - 1;
    if (packetsToStamp >= 0) row[at + PACKETS_TO_STAMP] = packetsToStamp;
    const isStamped = packetsToStamp < 0 && script.packets[packet]?.hasFiller === true;
    const isProtected = row[at + IS_PROTECTED] === 1;
    if (script.kind === 'video') this.#histories[id]?.add(sequence, packet, timestamp, markers[packet] !== 0);
    if (isStamped || script.hasPictureIds === true || (isProtected && row[at + IS_UP_IMPAIRED] === 1))
      return (this.#streams[id] as EngineStream).sendCopy(markerAndType, sequence, timestamp, packet, this.#nowMs - lateMs, isStamped);
    const octets = (source.offsets[packet + 1] as number) - (source.offsets[packet] as number);
    row[at + PACKETS_SENT] = (row[at + PACKETS_SENT] as number) + 1;
    row[at + OCTETS_SENT] = (row[at + OCTETS_SENT] as number) + octets;
    counts.packetsSent += 1;
    counts.bytesSent += octets + RTP_HEADER_BYTES + IP_UDP_BYTES;
    if (row[at + IS_UP_IMPAIRED] === 1) {
      const impairment = this.#impairments[id] as StreamImpairment;
      return impairment.sendStored(markerAndType, sequence, timestamp, packet, octets + RTP_HEADER_BYTES, this.#nowMs - lateMs);
    }
    const { rtpSocket } = this.#ports[row[at + PORT] as number] as EnginePort;
    const ssrc = row[at + SSRC] as number;
    const remote = row[at + REMOTE] as number;
    if (!isProtected) return rtpSocket.push(markerAndType, sequence, timestamp, ssrc, source, packet, remote, id);
    const plainLength = copyPacket(markerAndType, sequence, timestamp, ssrc, (script.packets[packet] as ScriptPacket).payload);
    const length = this.#srtpSenders.protect(id, scratch.bytes, 0, plainLength);
    counts.bytesSent += length - plainLength;
    rtpSocket.send(scratch.head(length), this.network.addressAt(remote), id);
  }

  unsent(id: number, code: string): void {
    this.#streams[id]?.uncountSent(code);
    this.#init.health.taint('media could not be sent');
  }

  prefetch(tag: number, offsets: Int32Array, senders: Int32Array, count: number): void {
    if (this.#streamCount === 0) return;
    const arriving = this.#arriving;
    for (let index = 0; index < count; index++)
      arriving[index] = hashOf(portOfTag(tag), senders[index] as number, this.#view.getInt32((offsets[index] as number) + 8));
    this.#demux.flows.guessStreams(arriving, count);
    prefetchRows(this.#rows.ints, ROW_INTS, arriving, count);
    this.#table.prefetch(arriving, count);
    this.#srtpReceivers.prefetch(arriving, count);
  }

  packet(tag: number, offset: number, length: number, from: number, atMs: number): void {
    const port = this.#ports[portOfTag(tag)];
    if (port === undefined) return;
    if (length < RTP_HEADER_BYTES && !(length >= 8 && isRtcp(this.#received[offset + 1] as number))) {
      port.counts?.reject(length > 0 && (this.#received[offset] as number) >> 6 !== 2 ? 'version' : 'truncated');
      return;
    }
    const secondByte = this.#received[offset + 1] as number;
    if (isRtcpTag(tag) || (port.isMuxed ? isRtcp(secondByte) : isRtcpReport(secondByte))) {
      this.#routeRtcp(port, offset, length, from, atMs);
      return;
    }
    const ssrc = this.#view.getInt32(offset + 8);
    let id = this.#demux.flows.find(port.id, from, ssrc);
    if (id < 0) id = this.#learn(port, offset, from, ssrc, atMs);
    if (id < 0 || this.#rows.get(id, IS_RECEIVING) === 0) return;
    if (this.#rows.get(id, IS_DOWN_IMPAIRED) === 1) this.#divertRtp(id, offset, length, atMs);
    else this.#receiveRtp(id, this.#received, this.#view, offset, length, atMs);
  }

  #divertRtp(id: number, offset: number, length: number, atMs: number): void {
    const impairment = this.#impairments[id] as StreamImpairment;
    const firstWord = this.#view.getInt32(offset);
    const payloadType = (firstWord >> 16) & 0x7f;
    const isDigit = payloadType !== this.#rows.get(id, RECEIVE_TYPE) && this.#streams[id]?.isDtmfType(payloadType) === true;
    const isHeaderEnough = firstWord >>> 24 === 0x80 && !isDigit && this.#rows.get(id, IS_PROTECTED) === 0;
    const isTapped = this.#rows.get(id, PACKETS_TO_TAP) > 0;
    if (isHeaderEnough && !isTapped && !hasStampMarker(this.#received, offset + RTP_HEADER_BYTES, offset + length))
      impairment.receiveHeader(firstWord, this.#view.getInt32(offset + 4), length, atMs);
    else impairment.rtpIn.carry(impairment.down as ImpairedDirection, this.#received, offset, offset + length, atMs);
  }

  #receiveRtp(id: number, bytes: Uint8Array, view: DataView, offset: number, wireLength: number, atMs: number): void {
    const row = this.#rows.ints;
    const at = id * ROW_INTS;
    const counts = this.#counts[row[at + COUNTS] as number] as SeriesCounts;
    let length = wireLength;
    if (row[at + IS_PROTECTED] === 1) {
      length = this.#srtpReceivers.unprotect(id, bytes, offset, wireLength);
      if (length < 0) return this.#streams[id]?.discard('auth', 0, atMs);
    }
    let payloadStart = offset + RTP_HEADER_BYTES;
    let payloadEnd = offset + length;
    if (bytes[offset] !== 0x80) {
      payloadStart = rtpPayloadStart(bytes, offset, payloadEnd);
      if (payloadStart < 0) return counts.reject(payloadStart === RTP_BAD_VERSION ? 'version' : 'truncated');
      payloadEnd = rtpPayloadEnd(bytes, offset, payloadStart, payloadEnd);
      if (payloadEnd < 0) return counts.reject('padding');
    }
    const payloadType = (bytes[offset + 1] as number) & 0x7f;
    const isOtherType = payloadType !== row[at + RECEIVE_TYPE];
    const isDigit = isOtherType && this.#streams[id]?.isDtmfType(payloadType) === true;
    const timestamp = view.getInt32(offset + 4);
    const isUnexpectedType = isOtherType && this.#streams[id]?.acceptsPayloadType(payloadType) !== true;
    if (isUnexpectedType) {
      const isValid = this.#table.isValid(id);
      if (!isValid || payloadType !== COMFORT_NOISE) this.#streams[id]?.discard('payload-type', payloadType, atMs);
      // It still uses a sequence number, so it must not count as lost (RFC 3550, A.3).
      if (!isValid) return;
    }
    const outcome = this.#table.receive(id, view.getUint16(offset + 2), timestamp, atMs, !isDigit && !isUnexpectedType);
    const wireBytes = wireLength + IP_UDP_BYTES;
    if (outcome === ACCEPTED) {
      counts.packetsReceived += 1;
      counts.bytesReceived += wireBytes;
      row[at + BYTES_RECEIVED] = (row[at + BYTES_RECEIVED] as number) + wireBytes;
      if (this.#table.gapMs > 0) counts.series.gapMs.record(this.#table.gapMs);
    } else this.#streams[id]?.receiveOther(outcome, atMs, wireBytes);
    if (outcome === DUPLICATE) return;
    // The frames of a video would otherwise lack the sequence number of a packet of another type.
    const isForTap = !isDigit && (!isUnexpectedType || this.#streams[id]?.init.receive?.videoCodec !== undefined);
    if (row[at + PACKETS_TO_TAP] !== 0 && isForTap) this.#tap(id, bytes, offset, payloadStart, payloadEnd, atMs);
    if (isDigit) this.#streams[id]?.receiveDigit(bytes.subarray(payloadStart, payloadEnd), timestamp, atMs);
    else if (payloadType === COMFORT_NOISE || payloadEnd - payloadStart <= SILENCE_FRAME_BYTES_MAX)
      this.#streams[id]?.receiveComfortNoise(atMs);
    else if (hasStampMarker(bytes, payloadStart, payloadEnd)) this.#streams[id]?.receiveStamp(bytes, payloadStart, payloadEnd, atMs);
  }

  #tap(id: number, bytes: Uint8Array, offset: number, payloadStart: number, payloadEnd: number, atMs: number): void {
    const remaining = this.#rows.get(id, PACKETS_TO_TAP) - 1;
    if (remaining > 0) return this.#rows.set(id, PACKETS_TO_TAP, remaining);
    const skipped = this.#streams[id]?.tap?.packet(bytes, offset, payloadStart, payloadEnd, atMs) ?? 0;
    this.#rows.set(id, PACKETS_TO_TAP, skipped + 1);
  }

  /** Finds the stream for a packet with no cached flow. Returns -1 after counting the reason if there is none. */
  #learn(port: EnginePort, offset: number, from: number, ssrc: number, atMs: number): number {
    if ((this.#received[offset] as number) >> 6 !== 2) {
      port.counts?.reject('version');
      return -1;
    }
    const demux = this.#demux;
    const payloadType = (this.#received[offset + 1] as number) & 0x7f;
    const id = demux.learn(port.id, from, ssrc >>> 0, payloadType, atMs);
    if (id < 0) {
      const { dropReason } = demux;
      port.counts?.reject(dropReason);
      if (dropReason !== 'ssrc') port.noteDiscarded(dropReason, dropReason === 'stranger' ? from : payloadType, atMs);
      return id;
    }
    port.notePeer(from);
    if (demux.isChanged) {
      this.#streams[id]?.counts.reject('ssrc-change');
      this.#table.restart(id);
    }
    return id;
  }

  #routeRtcp(port: EnginePort, offset: number, length: number, from: number, atMs: number): void {
    if (length < 8) return port.counts?.reject('rtcp');
    const stream =
      this.#demux.findByRtcpSender(port.id, from, this.#view.getUint32(offset + 4)) ?? this.#findByReportBlock(port, offset, length);
    const impairment = stream === undefined ? null : this.#impairments[stream.id];
    if (impairment?.down) impairment.rtcpIn.carry(impairment.down, this.#received, offset, offset + length, atMs, from);
    else this.#receiveRtcp(port, this.#received.slice(offset, offset + length), from, atMs);
  }

  /** A peer that sends no RTP can be identified only by the SSRC in its receiver report. */
  #findByReportBlock(port: EnginePort, offset: number, length: number): DemuxStream | undefined {
    return length < 12 ? undefined : this.#demux.byOwnSsrc(port.id, this.#view.getUint32(offset + 8));
  }

  /** Takes a copy, because callbacks may access it later. */
  #receiveRtcp(port: EnginePort, copy: Uint8Array, from: number, atMs: number): void {
    let bytes = copy;
    const sender = new DataView(copy.buffer, copy.byteOffset).getUint32(4);
    const reporter = this.#demux.findByRtcpSender(port.id, from, sender);
    const reporterStream = reporter === undefined ? undefined : this.#streams[reporter.id];
    if (reporterStream?.srtpReceiver) {
      const plainLength = reporterStream.srtpReceiver.unprotectRtcp(bytes, 0, bytes.length);
      if (plainLength < 0) return reporterStream.counts.reject('auth');
      bytes = bytes.subarray(0, plainLength);
    }
    // Some servers send feedback without a report before it (RFC 5506), whether that was negotiated or not.
    const parsed = parseRtcp(bytes, isFeedback(bytes[1] as number) ? 'reduced' : 'compound');
    const counts = reporterStream?.counts ?? port.counts;
    if (!parsed.ok) return counts?.reject('rtcp');
    const affectedStreams = new Set<DemuxStream>(reporter === undefined ? [] : [reporter]);
    for (const packet of parsed.packets) {
      const isReport = packet.type === 'sr' || packet.type === 'rr';
      for (const ssrc of isReport
        ? packet.reports.map((block) => block.ssrc)
        : keyframeRequestsOf(packet).concat(nackOf(packet)?.ssrc ?? [])) {
        const reported = this.#demux.byOwnSsrc(port.id, ssrc);
        if (reported !== undefined) affectedStreams.add(reported);
      }
    }
    if (affectedStreams.size === 0) return counts?.reject('rtcp-stranger');
    for (const { id, remoteSsrc } of affectedStreams)
      for (const packet of parsed.packets) this.#streams[id]?.receiveRtcp(packet, from, remoteSsrc === sender, atMs);
  }

  /** Updates the series. Called before every metrics delta. */
  flush(): void {
    const { health, network } = this.#init;
    for (const counts of this.#counts) counts.flush();
    if (this.#lateness.takePercentile(95) > LATENESS_P95_MS_MAX) health.taint('media sent late');
    if (this.#skipped > 0) health.taint(SKIPPED_MEDIA_TAINT);
    this.#skipped = 0;
    const taint = this.#shared.line.takeTaint();
    if (taint !== null) health.taint(taint);
    const { receiveDrops } = network.counters();
    if (receiveDrops > this.#socketDrops) health.socketDrops(receiveDrops - this.#socketDrops);
    this.#socketDrops = receiveDrops;
  }

  streamCount(): number {
    return this.#streamCount;
  }

  close(): void {
    for (const stream of this.#streams) stream?.close();
    this.flush();
    for (const port of this.#ports) port?.close();
    this.#shared.line.close();
    this.#removeTask();
  }
}

/** Creates an engine. A network can have only one at a time, because the engine receives the packets of all engine sockets. */
export function createMediaEngine(init: MediaEngineInit): MediaEngine {
  return new MediaEngine(init);
}
