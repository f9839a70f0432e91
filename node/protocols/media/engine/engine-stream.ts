// One media stream of the packet engine: what it sends (script, DTMF, RTCP), how it handles its incoming packets, and
// the controls for its owner. Pacing, receive statistics, demultiplexing and periodic timers are shared, and come from
// the engine.

import { IP_UDP_BYTES } from '../../../api/impaired-direction.ts';
import type { ImpairedLink } from '../../../api/impaired-link.ts';
import { createDtmfDetector, type DtmfDetector } from '../codec/dtmf.ts';
import type { ReportBlock, RtcpPacket } from '../codec/rtcp.ts';
import { keyframeRequestsOf } from '../codec/rtcp-feedback.ts';
import { SrtpReceiver, SrtpSender } from '../codec/srtp.ts';
import { type DemuxStream, SOURCE_SILENT_MS, UNBOUND } from '../demux.ts';
import { DigitQueue } from '../digit-queue.ts';
import type { PacketDelivery } from '../impaired-path.ts';
import { fastestCipher } from '../openssl-ciphers.ts';
import { alignToGrid, type CompiledScript } from '../pacer.ts';
import type { PayloadStore } from '../packet-batch.ts';
import { type PacketScript, type ScriptPacket, scriptPacketsPerSecond } from '../packet-script.ts';
import { PeerReports } from '../peer-reports.ts';
import { type IntervalInputs, QualityMeter, SILENCE_MS_MIN, SILENCE_REPORT_MS_MIN } from '../quality.ts';
import { DUPLICATE, REJECTION_KINDS, REORDERED, RESTARTED, VALIDATED } from '../receive-stats.ts';
import { type RtcpReportInputs, RtcpSession, rtcpDelayMs } from '../rtcp-session.ts';
import { NO_DELAY, STAMP_INTERVAL_MS } from '../send-stamp.ts';
import type { SeriesCounts } from '../series-counts.ts';
import type { NetAddress } from '../udp/udp.ts';
import type { EngineShared } from './engine-context.ts';
import { StreamImpairment } from './engine-impairment.ts';
import type { EnginePort } from './engine-port.ts';
import {
  BYTES_RECEIVED,
  DTMF_TYPE,
  IS_DOWN_IMPAIRED,
  IS_RECEIVING,
  IS_UP_IMPAIRED,
  OCTETS_SENT,
  PACKETS_SENT,
  PACKETS_TO_STAMP,
  RECEIVE_TYPE,
  REMOTE,
} from './engine-rows.ts';
import type { MediaPause, MediaStream, MediaStreamInit, MediaTotals, RemoteMedia } from './engine-types.ts';
import { copyPacket, scratch } from './packet-copy.ts';
import { Silence, type SilenceMode } from './silence.ts';

/** The packet rate of 20 ms audio, for a stream that gives no other. */
const PACKETS_PER_SECOND_DEFAULT = 50;
/** A shorter media timeout counts as loss, but not as an error. */
const MEDIA_TIMEOUT_MS = 5_000;

const payloadTypesOf = ({ receive, dtmfPayloadType }: MediaStreamInit): number[] =>
  (receive?.payloadTypes ?? []).concat(dtmfPayloadType ?? []);

export class EngineStream implements MediaStream {
  readonly id: number;
  readonly port: EnginePort;
  readonly counts: SeriesCounts;
  init: MediaStreamInit;
  readonly demuxStream: DemuxStream;
  readonly rtcp = new RtcpSession();
  readonly sendPayloadType: number;
  readonly ssrc: number;
  readonly srtpSender: SrtpSender | null;
  readonly srtpReceiver: SrtpReceiver | null;
  readonly #shared: EngineShared;
  #quality: QualityMeter | null = null;
  readonly #dtmfReceiver: DtmfDetector | null;
  /** Session bandwidth, from which the RTCP interval is derived. */
  readonly #bitsPerSecond: number;
  readonly #store: PayloadStore | null;
  #impairment: StreamImpairment | null = null;
  remote: NetAddress;
  #remoteRtcp: NetAddress;
  readonly #digits = new DigitQueue();
  #silence: Silence | null = null;
  #isOpen = true;
  #hasSentBye = false;
  #hasReceivedFirst = false;
  #isSending = true;
  #isExpecting = true;
  #unusablePackets = 0;
  #hasReportedTimeout = false;
  /** The local sender report that the last round-trip time was measured with. */
  #answeredReport = 0;
  /** No reports are expected while this side sends nothing, because a peer on hold may send none. */
  readonly #peerReports = new PeerReports();
  #finalTotals: MediaTotals | null = null;

  /** `countsIndex` is the index of `counts` in the engine's list. */
  constructor(
    id: number,
    init: MediaStreamInit,
    counts: SeriesCounts,
    countsIndex: number,
    compiled: CompiledScript<PayloadStore> | null,
    shared: EngineShared,
  ) {
    const { port, receive, srtp, remote } = init;
    this.id = id;
    this.init = init;
    this.port = port as EnginePort;
    this.counts = counts;
    this.#shared = shared;
    this.#store = compiled?.source ?? null;
    this.sendPayloadType = init.sendPayloadType;
    this.ssrc = init.ssrc;
    this.#bitsPerSecond = compiled?.bitsPerSecond ?? receive?.expectedBitsPerSecond ?? 0;
    this.srtpSender = srtp === null ? null : new SrtpSender(srtp.send, fastestCipher());
    this.srtpReceiver = srtp === null ? null : new SrtpReceiver(srtp.receive, fastestCipher());
    const { onDtmf } = init;
    this.#dtmfReceiver = onDtmf === undefined ? null : createDtmfDetector(this.#clockRateHz(), onDtmf);
    this.remote = shared.network.address(remote.host, remote.port);
    this.#remoteRtcp = shared.network.address(remote.host, remote.rtcpPort ?? remote.port);
    this.demuxStream = {
      id,
      port: this.port.id,
      ownSsrc: init.ssrc >>> 0,
      payloadTypes: payloadTypesOf(init),
      silentMs: SOURCE_SILENT_MS[receive === null || receive.codec === null ? 'video' : 'audio'],
      address: this.remote.index,
      rtcpAddress: this.#remoteRtcp.index,
      signaledSsrc: remote.ssrc,
      remoteSsrc: null,
      flowAddress: UNBOUND,
      isGuessed: false,
      candidate: null,
    };
    this.#start(compiled, countsIndex);
  }

  #newMeter(): QualityMeter | null {
    const { receive, script, series, onMos, onUsable } = this.init;
    if (receive === null) return null;
    const { codec, expectedBitsPerSecond, expectedPacketsPerSecond } = receive;
    const { table } = this.#shared;
    const meter = new QualityMeter({
      table,
      row: this.id,
      series,
      codec,
      expectedBitsPerSecond,
      expectedPacketsPerSecond,
      nominalPacketsPerSecond: expectedPacketsPerSecond ?? (script === null ? PACKETS_PER_SECOND_DEFAULT : scriptPacketsPerSecond(script)),
      onMos,
      onUsable: (ratio) => onUsable?.('in', ratio),
    });
    meter.setExpecting(this.#isExpecting, this.#shared.nowMs());
    return meter;
  }

  #start(compiled: CompiledScript<PayloadStore> | null, countsIndex: number): void {
    const { pacer, table, rows, demux, nowMs } = this.#shared;
    const { startAtMs, firstSequence, firstTimestamp, firstPacket, receive } = this.init;
    demux.add(this.demuxStream, receive !== null);
    rows.open(this.id, {
      port: this.port.id,
      counts: countsIndex,
      ssrc: this.ssrc,
      remote: this.remote.index,
      sendType: this.sendPayloadType,
      receiveType: receive?.payloadTypes[0] ?? -1,
      dtmfType: this.init.dtmfPayloadType ?? -1,
      isProtected: this.srtpSender !== null,
      isReceiving: receive !== null,
    });
    table.open(this.id, receive?.clockRateHz ?? this.#clockRateHz());
    pacer.open(this.id, { compiled, group: this.port.id, startMs: alignToGrid(startAtMs), firstSequence, firstTimestamp, firstPacket });
    const beginMs = Math.max(nowMs(), startAtMs);
    this.#peerReports.reset(beginMs, 0);
    this.#quality = this.#newMeter();
    this.#quality?.begin(this.#intervalInputs(beginMs));
    if (this.#quality !== null) this.#scheduleInterval(beginMs);
    this.#scheduleReport(beginMs, true);
    this.#shared.impairments[this.id] = null;
    this.init.impairedLink?.watch(this);
  }

  onLinkChanged({ up, down }: ImpairedLink): void {
    if (up === null && down === null && this.#impairment === null) return;
    const { id, port } = this;
    const { rows, impairments } = this.#shared;
    const sendRtp: PacketDelivery = (packet, length) => port.rtpSocket.send(packet.head(length), this.remote, id);
    const sendRtcp: PacketDelivery = (packet, length) => port.rtcpSocket.send(packet.head(length), this.#remoteRtcp);
    this.#impairment ??= new StreamImpairment({ id, port, store: this.#store, sendRtp, sendRtcp }, this.#shared);
    this.#impairment.up = up;
    this.#impairment.down = down;
    impairments[id] = this.#impairment;
    rows.set(id, IS_UP_IMPAIRED, up === null ? 0 : 1);
    rows.set(id, IS_DOWN_IMPAIRED, down === null ? 0 : 1);
  }

  // ---- sending ----

  /** Sends a script packet that cannot use the stored payload directly, because of a send time, or of SRTP on an impaired link. */
  sendCopy(markerAndType: number, sequence: number, timestamp: number, packet: number, dueMs: number, isStamped: boolean): void {
    const script = this.init.script as PacketScript;
    if (isStamped) this.#shared.rows.set(this.id, PACKETS_TO_STAMP, (scriptPacketsPerSecond(script) * STAMP_INTERVAL_MS) / 1000 - 1);
    this.#sendCopied(markerAndType, sequence, timestamp, (script.packets[packet] as ScriptPacket).payload, dueMs, isStamped);
  }

  #sendCopied(markerAndType: number, sequence: number, timestamp: number, payload: Uint8Array, dueMs: number, isStamped = false): void {
    const { bytes } = scratch;
    let length = copyPacket(markerAndType, sequence, timestamp, this.ssrc, payload);
    const impairment = this.#impairment;
    // The generator's lateness is no delay of the target. An impaired link counts its delay from the due time.
    if (isStamped) this.init.stamps?.write(bytes, length, impairment?.up ? dueMs : this.#shared.nowMs());
    if (this.srtpSender !== null) length = this.#shared.srtpSenders.protect(this.id, bytes, 0, length);
    if (impairment?.up) impairment.rtpOut.carry(impairment.up, bytes, 0, length, dueMs);
    else this.port.rtpSocket.send(scratch.head(length), this.remote, this.id);
    const { rows } = this.#shared;
    rows.add(this.id, PACKETS_SENT, 1);
    rows.add(this.id, OCTETS_SENT, payload.length);
    this.counts.packetsSent += 1;
    this.counts.bytesSent += length + IP_UDP_BYTES;
  }

  /** Sends what takes the place of a script packet during a mute, or the first packet after it. */
  sendMuted(packet: number, timestamp: number, dueMs: number): void {
    const { pacer } = this.#shared;
    const next = (this.#silence as Silence).next(dueMs);
    if (next === null) return;
    const sequence = pacer.takeSequence(this.id);
    if (next !== 'talkspurt') return this.#sendCopied(next.payloadType ?? this.sendPayloadType, sequence, timestamp, next.payload, dueMs);
    pacer.setDiverted(this.id, false);
    this.sendCopy(0x80 | this.sendPayloadType, sequence, timestamp, packet, dueMs, false);
  }

  /** Corrects the counts for a packet that could not be sent. */
  uncountSent(code: string): void {
    this.#shared.rows.add(this.id, PACKETS_SENT, -1);
    this.counts.packetsSent -= 1;
    this.counts.reject(`unsent-${code}`);
  }

  sendDtmf(digits: string, options: { readonly durationMs?: number; readonly gapMs?: number } = {}): number {
    if (this.init.dtmfPayloadType === null) throw new Error('telephone-event was not negotiated');
    const { pacer, network, nowMs } = this.#shared;
    if (this.#hasSentBye) return nowMs();
    const { script } = this.init;
    const ptimeMs = script === null ? undefined : script.cycleMs / script.packets.length;
    const clockRateHz = this.#clockRateHz();
    const timestampAt = (atMs: number): number => pacer.timestampAt(this.id, atMs, clockRateHz);
    const endMs = this.#digits.add(digits, { ...options, ptimeMs, clockRateHz, nowMs: nowMs(), timestampAt });
    pacer.setQuiet(this.id, this.#digits.quietUntilMs);
    pacer.wakeAt(this.id, this.#digits.nextMs);
    network.wake();
    return endMs;
  }

  /** Sends the DTMF packets that are due. */
  sendDueDigits(nowMs: number): void {
    const { pacer } = this.#shared;
    for (const { timestamp, marker, payload } of this.#digits.takeDue(nowMs)) {
      const markerAndType = (marker ? 0x80 : 0) | (this.init.dtmfPayloadType as number);
      this.#sendCopied(markerAndType, pacer.takeSequence(this.id), timestamp, payload, nowMs);
    }
    pacer.wakeAt(this.id, this.#digits.nextMs);
  }

  // ---- receiving ----

  acceptsPayloadType(payloadType: number): boolean {
    return this.demuxStream.payloadTypes.includes(payloadType);
  }

  /** Counts an RTP packet with an outcome other than ACCEPTED. `wireBytes` includes the IP and UDP headers. */
  receiveOther(outcome: number, atMs: number, wireBytes: number): void {
    const { counts } = this;
    const rejectionKind = REJECTION_KINDS.get(outcome);
    if (rejectionKind !== undefined) counts.reject(rejectionKind);
    if (outcome === DUPLICATE) counts.duplicates += 1;
    if (outcome === REORDERED) counts.reordered += 1;
    // A packet on probation is counted together with the one that validates it, assuming the same size.
    const packets = outcome === VALIDATED ? 2 : outcome === REORDERED || outcome === RESTARTED ? 1 : 0;
    counts.packetsReceived += packets;
    counts.bytesReceived += packets * wireBytes;
    this.#shared.rows.add(this.id, BYTES_RECEIVED, packets * wireBytes);
    if (outcome === VALIDATED || outcome === RESTARTED) this.#quality?.onSource(atMs);
    if (outcome === VALIDATED) this.#recordFirstPacket(this.#shared.table.firstMs, atMs);
  }

  #recordFirstPacket(firstMs: number, atMs: number): void {
    if (this.#hasReceivedFirst) return;
    this.#hasReceivedFirst = true;
    // A peer may wait for this side's first packet, which leaves on the grid.
    const { script, startAtMs } = this.init;
    this.counts.series.firstPacketMs.record(Math.max(0, firstMs - (script === null ? startAtMs : alignToGrid(startAtMs))));
    this.init.onFirstPacket?.(Math.min(firstMs, atMs));
  }

  /** Counts an RTP packet that this stream cannot use. */
  discard(reason: 'auth' | 'payload-type', payloadType: number, atMs: number): void {
    this.counts.reject(reason);
    this.port.noteDiscarded(reason, payloadType, atMs);
    if (reason !== 'payload-type' || !this.#shared.table.isValid(this.id)) return;
    this.#unusablePackets += 1;
    this.#quality?.onUnusable();
  }

  receiveStamp(bytes: Uint8Array, start: number, end: number, atMs: number): void {
    const delayMs = this.init.stamps?.delayMs(bytes, start, end, atMs) ?? NO_DELAY;
    if (delayMs !== NO_DELAY) this.#quality?.onDelay(delayMs, atMs);
  }

  receiveComfortNoise(atMs: number): void {
    if (this.init.receive?.codec !== null) this.#quality?.onUntimed(atMs, true);
  }

  receiveDigit(payload: Uint8Array, timestamp: number, atMs: number): void {
    this.#quality?.onUntimed(atMs, false);
    if (this.#dtmfReceiver?.packet(payload, timestamp) === false) this.counts.reject('event');
  }

  /** `isKnownSender` means that the sender's SSRC is that of this stream's incoming RTP. */
  receiveRtcp(packet: RtcpPacket, from: number, isKnownSender: boolean, atMs: number): void {
    if (!isKnownSender && from !== this.#remoteRtcp.index && from !== this.remote.index) return this.counts.reject('rtcp-stranger');
    if (packet.type === 'bye') {
      if (isKnownSender) this.#quality?.onBye(atMs);
      return this.#resetPeerReports();
    }
    const { ownSsrc, remoteSsrc } = this.demuxStream;
    if (packet.type === 'unknown' && keyframeRequestsOf(packet).includes(ownSsrc)) this.sendKeyframe();
    if (packet.type !== 'sr' && packet.type !== 'rr') return;
    if (this.#isSending) this.#peerReports.record(atMs);
    if (packet.ssrc === ownSsrc) return this.#recordRoundTrip(packet.type === 'sr' ? this.rtcp.onEchoedReport(packet, atMs) : null);
    if (packet.type === 'sr') this.rtcp.onSenderReport(packet, atMs);
    if (packet.ssrc === remoteSsrc) this.#quality?.onSourceReport(packet.type === 'sr' ? packet.packetCount : null, atMs);
    const block = packet.reports.find(({ ssrc }) => ssrc === ownSsrc) ?? null;
    // Blocks about other sources say nothing, because a relay may have changed the SSRC.
    if (block !== null || (packet.reports.length === 0 && this.init.expectsReports !== false)) this.#receiveReportBlock(block, atMs);
  }

  #receiveReportBlock(block: ReportBlock | null, atMs: number): void {
    // A block that repeats its sender report shows no new round trip.
    if (block !== null && block.lastSenderReport !== this.#answeredReport) {
      this.#answeredReport = block.lastSenderReport;
      this.#recordRoundTrip(this.rtcp.onReportBlock(block, atMs));
    }
    if (!this.#isSending || this.#hasSentBye) return;
    const lossRatio = this.#peerReports.lossRatioOf(block, atMs, this.#shared.rows.get(this.id, PACKETS_SENT));
    if (lossRatio !== null) this.#recordSentLoss(lossRatio, atMs, "the peer's RTCP reports confirm no packet");
  }

  #recordRoundTrip(ms: number | null): void {
    if (ms !== null) this.counts.series.roundTripMs.record(ms);
  }

  #recordSentLoss(lossRatio: number, atMs: number, evidence: string): void {
    this.counts.series.sentLossRatio.record(lossRatio);
    this.init.onUsable?.('out', 1 - lossRatio);
    const unconfirmedMs = this.#peerReports.unconfirmedMs(atMs);
    if (unconfirmedMs < MEDIA_TIMEOUT_MS || this.#hasReportedTimeout) return;
    this.#hasReportedTimeout = true;
    const hint = this.#peerReports.hasConfirmed ? '' : '; if its reports never confirm any, set expectReports: false';
    this.init.onMediaTimeout?.(`${evidence} in ${Math.round(unconfirmedMs)} ms of sending${hint}`);
  }

  #checkRtcpTimeout(nowMs: number): void {
    if (this.#peerReports.hasTimedOut(nowMs)) this.#recordSentLoss(1, nowMs, 'the peer has sent no RTCP report');
  }

  #resetPeerReports(): void {
    this.#peerReports.reset(this.#shared.nowMs(), this.#shared.rows.get(this.id, PACKETS_SENT));
    this.init.onUsable?.('out', null);
  }

  // ---- periodic tasks ----

  endInterval(atMs: number): void {
    this.#noteEcho(atMs);
    this.#quality?.end(this.#intervalInputs(atMs));
    this.#scheduleInterval(atMs);
  }

  #finishMeasuring(atMs: number): void {
    this.#noteEcho(atMs);
    this.#quality?.finish(this.#intervalInputs(atMs));
  }

  /** If the peer echoes, this stream is its own source and knows how many packets were sent. */
  #noteEcho(atMs: number): void {
    const { ownSsrc, remoteSsrc } = this.demuxStream;
    if (remoteSsrc === ownSsrc) this.#quality?.onSourceReport(this.#shared.rows.get(this.id, PACKETS_SENT), atMs);
  }

  #scheduleInterval(nowMs: number): void {
    const { tasks, intervalMs } = this.#shared;
    const { startAtMs } = this.init;
    const elapsedIntervals = Math.floor((nowMs - startAtMs) / intervalMs + 1e-6);
    tasks.insert(this.id * 2, startAtMs + (elapsedIntervals + 1) * intervalMs);
  }

  #intervalInputs(atMs: number): IntervalInputs {
    const socketDrops = this.port.rtpSocket.drops();
    return {
      atMs,
      bytes: this.#shared.rows.get(this.id, BYTES_RECEIVED),
      socketDrops,
      roundTripMs: this.rtcp.roundTripMs,
      rtcpOverdueMs: this.#peerReports.overdueMs(atMs),
    };
  }

  sendReport(nowMs: number): void {
    this.#sendRtcp(this.rtcp.report(this.#reportInputs(nowMs)));
    this.#scheduleReport(nowMs, false);
    this.#checkRtcpTimeout(nowMs);
  }

  #scheduleReport(nowMs: number, isFirst: boolean): void {
    const { tasks, rtcpIntervalMs, random } = this.#shared;
    tasks.insert(this.id * 2 + 1, nowMs + rtcpDelayMs(rtcpIntervalMs, this.#bitsPerSecond, isFirst, random()));
  }

  #sendRtcp(bytes: Uint8Array): void {
    scratch.bytes.set(bytes);
    const length = this.srtpSender?.protectRtcp(scratch.bytes, 0, bytes.length) ?? bytes.length;
    const impairment = this.#impairment;
    // A BYE bypasses the impaired link, because its port may close immediately afterwards.
    if (impairment?.up && !this.#hasSentBye) impairment.rtcpOut.carry(impairment.up, scratch.bytes, 0, length, this.#shared.nowMs());
    else this.port.rtcpSocket.send(scratch.head(length), this.#remoteRtcp);
  }

  #reportInputs(nowMs: number): RtcpReportInputs {
    const { table, rows, pacer } = this.#shared;
    const { remoteSsrc } = this.demuxStream;
    const { id } = this;
    return {
      nowMs,
      ssrc: this.ssrc,
      cname: this.init.cname,
      rtpTimestamp: pacer.timestampAt(id, nowMs, this.#clockRateHz()),
      packetsSent: rows.get(id, PACKETS_SENT),
      octetsSent: rows.get(id, OCTETS_SENT),
      received: remoteSsrc === null ? null : table.reception(id, remoteSsrc),
    };
  }

  #clockRateHz(): number {
    return this.init.script?.clockRateHz ?? this.init.receive?.clockRateHz ?? 8000;
  }

  // ---- owner controls ----

  setSending(isSending: boolean): void {
    if (!this.#isOpen || isSending === this.#isSending) return;
    const { pacer, tasks, rows, network, nowMs } = this.#shared;
    this.#isSending = isSending;
    this.#resetPeerReports();
    pacer.setSending(this.id, isSending, nowMs());
    if (!isSending) this.#quality?.onMuted(nowMs());
    // An early report shows the peer that the silence is a pause, before it has to judge it.
    if (!isSending && !this.#hasSentBye && rows.get(this.id, PACKETS_SENT) > 0) {
      tasks.remove(this.id * 2 + 1);
      tasks.insert(this.id * 2 + 1, nowMs() + (SILENCE_REPORT_MS_MIN + SILENCE_MS_MIN) / 2);
    }
    network.wake();
  }

  setSilence(mode: SilenceMode | null): void {
    if (!this.#isOpen || this.init.script === null) return;
    this.#silence ??= new Silence(this.init.script);
    this.#shared.pacer.setDiverted(this.id, this.#silence.setMode(mode, Math.max(this.#shared.nowMs(), this.init.startAtMs)));
  }

  setExpecting(isExpecting: boolean): void {
    this.#isExpecting = isExpecting && !this.#hasSentBye;
    this.#quality?.setExpecting(this.#isExpecting, this.#shared.nowMs());
  }

  #isReceiving(): boolean {
    return this.#shared.rows.get(this.id, IS_RECEIVING) === 1;
  }

  setReceiving(isReceiving: boolean): void {
    if (!this.#isOpen || this.init.receive === null || isReceiving === this.#isReceiving()) return;
    const { table, rows, tasks, nowMs } = this.#shared;
    const atMs = Math.max(nowMs(), this.init.startAtMs);
    rows.set(this.id, IS_RECEIVING, isReceiving ? 1 : 0);
    if (!isReceiving) {
      this.#finishMeasuring(atMs);
      tasks.remove(this.id * 2);
      return;
    }
    table.restart(this.id);
    this.#quality?.begin(this.#intervalInputs(atMs));
    this.#scheduleInterval(atMs);
  }

  retarget({ host, port, rtcpPort, ssrc }: RemoteMedia): void {
    if (!this.#isOpen) return;
    const { network, demux, rows } = this.#shared;
    const { demuxStream } = this;
    const remote = network.address(host, port);
    const remoteRtcp = network.address(host, rtcpPort ?? port);
    const isUnchanged = remote === this.remote && remoteRtcp === this.#remoteRtcp && ssrc === demuxStream.signaledSsrc;
    if (isUnchanged) return;
    demux.remove(demuxStream);
    this.remote = remote;
    rows.set(this.id, REMOTE, remote.index);
    this.#remoteRtcp = remoteRtcp;
    this.#resetPeerReports();
    demuxStream.address = remote.index;
    demuxStream.rtcpAddress = remoteRtcp.index;
    demuxStream.signaledSsrc = ssrc;
    demux.add(demuxStream, this.init.receive !== null);
  }

  setReceiveFormat(receive: NonNullable<MediaStreamInit['receive']>, dtmfPayloadType: number | null): void {
    const previous = this.init.receive;
    if (!this.#isOpen || previous === null) return;
    const { rows, table } = this.#shared;
    // The previous DTMF payload type is kept, because digits may still be queued.
    this.init = { ...this.init, receive, dtmfPayloadType: dtmfPayloadType ?? this.init.dtmfPayloadType };
    this.demuxStream.payloadTypes = payloadTypesOf(this.init);
    rows.set(this.id, RECEIVE_TYPE, receive.payloadTypes[0] ?? -1);
    rows.set(this.id, DTMF_TYPE, this.init.dtmfPayloadType ?? -1);
    if (receive.codec === previous.codec && receive.clockRateHz === previous.clockRateHz) return;
    const wasReceiving = this.#isReceiving();
    this.setReceiving(false);
    table.open(this.id, receive.clockRateHz);
    this.#quality = this.#newMeter();
    this.setReceiving(wasReceiving);
  }

  sendKeyframe(): void {
    this.counts.series.keyframeRequests.add(1);
    if (this.#isOpen) this.#shared.pacer.requestKeyframe(this.id);
  }

  sendBye(): void {
    if (!this.#isOpen || this.#hasSentBye) return;
    const { pacer, tasks, nowMs, table } = this.#shared;
    const silentMs = this.#isReceiving() ? table.silentMs(this.id, nowMs()) : 0;
    if (silentMs >= SILENCE_MS_MIN) this.counts.series.gapMs.record(silentMs);
    pacer.close(this.id);
    tasks.remove(this.id * 2 + 1);
    this.#checkRtcpTimeout(nowMs());
    this.#hasSentBye = true;
    this.setExpecting(false);
    this.#impairment?.endSending();
    if (this.init.impairedLink?.isCut !== true) this.#sendRtcp(this.rtcp.bye(this.#reportInputs(nowMs())));
  }

  markLost(): void {
    if (this.#isOpen && this.#isReceiving()) this.#quality?.markLost();
  }

  pause(): MediaPause | null {
    return this.#quality?.pause ?? null;
  }

  totals(): MediaTotals {
    const { table, rows } = this.#shared;
    const { id } = this;
    const packetsReceived = table.received(id);
    const packetsExpected = table.expected(id);
    return {
      packetsSent: rows.get(id, PACKETS_SENT),
      packetsReceived,
      packetsUsable: packetsReceived - this.#unusablePackets,
      packetsExpected,
      lost: Math.max(0, packetsExpected - packetsReceived),
      reordered: table.reordered(id),
      duplicates: table.duplicates(id),
      jitterMs: table.jitterMs(id),
      roundTripMs: this.rtcp.roundTripMs,
      mosMin: this.#quality?.mosMin ?? null,
    };
  }

  close(): MediaTotals {
    if (this.#finalTotals !== null) return this.#finalTotals;
    const nowMs = this.#shared.nowMs();
    this.#dtmfReceiver?.flush();
    if (this.#isReceiving()) this.#finishMeasuring(nowMs);
    this.sendBye();
    this.#finalTotals = this.totals();
    this.#isOpen = false;
    this.init.impairedLink?.unwatch(this);
    this.#impairment?.close();
    this.#shared.removeStream(this.id);
    return this.#finalTotals;
  }
}
