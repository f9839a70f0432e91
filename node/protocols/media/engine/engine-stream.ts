// One media stream of the packet engine: what it sends (script, DTMF, RTCP), how it handles its incoming packets, and
// the controls for its owner. Pacing, receive statistics, demultiplexing and periodic timers are shared, and come from
// the engine.

import type { ImpairedLink } from '../../../api/impaired-link.ts';
import { createDtmfDetector, type DtmfDetector } from '../codec/dtmf.ts';
import type { ReportBlock, RtcpPacket } from '../codec/rtcp.ts';
import { keyframeRequestsOf, nackOf, pliOf } from '../codec/rtcp-feedback.ts';
import { SrtpReceiver, SrtpSender } from '../codec/srtp.ts';
import { type DemuxStream, SOURCE_SILENT_MS, UNBOUND } from '../demux.ts';
import { DigitQueue } from '../digit-queue.ts';
import type { PacketDelivery } from '../impaired-path.ts';
import { fastestCipher } from '../openssl-ciphers.ts';
import { alignToGrid, type CompiledScript } from '../pacer.ts';
import type { PayloadStore } from '../packet-batch.ts';
import { type PacketScript, type ScriptPacket, scriptPacketsPerSecond, usualPacketMsOf } from '../packet-script.ts';
import { type IntervalInputs, QualityMeter, SILENCE_MS_MIN, SILENCE_REPORT_MS_MIN } from '../quality.ts';
import { DUPLICATE, REJECTION_KINDS, REORDERED, RESTARTED, VALIDATED } from '../receive-stats.ts';
import { type RtcpReportInputs, RtcpSession, rtcpDelayMs } from '../rtcp-session.ts';
import { NO_DELAY } from '../send-stamp.ts';
import type { SeriesCounts } from '../series-counts.ts';
import type { NetAddress } from '../udp/udp.ts';
import { CopySender } from './copy-sender.ts';
import type { EngineShared } from './engine-context.ts';
import { StreamImpairment } from './engine-impairment.ts';
import type { EnginePort } from './engine-port.ts';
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
  SEND_TYPE,
  SSRC,
} from './engine-rows.ts';
import { EngineTap } from './engine-tap.ts';
import type { MediaPause, MediaStream, MediaStreamInit, MediaTotals, RemoteMedia } from './engine-types.ts';
import { EngineVoice } from './engine-voice.ts';
import { scratch } from './packet-copy.ts';
import { PeerReports } from './peer-reports.ts';
import { SentHistory } from './sent-history.ts';
import { Silence, type SilenceMode } from './silence.ts';
import { clockRateOf, packetsBetweenStamps, payloadTypesOf, toneCodecOf } from './stream-format.ts';
import { VideoTap } from './video-tap.ts';

/** The packet rate of 20 ms audio, for a stream that gives no other. */
const PACKETS_PER_SECOND_DEFAULT = 50;

export class EngineStream implements MediaStream {
  readonly id: number;
  readonly port: EnginePort;
  readonly counts: SeriesCounts;
  init: MediaStreamInit;
  readonly demuxStream: DemuxStream;
  readonly rtcp = new RtcpSession();
  readonly sendPayloadType: number;
  readonly srtpSender: SrtpSender | null;
  readonly srtpReceiver: SrtpReceiver | null;
  /** Video only. */
  readonly history: SentHistory | null;
  readonly #copies: CopySender;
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
  readonly #voice: EngineVoice | null;
  readonly tap: EngineTap | VideoTap | null;
  #isOpen = true;
  #hasSentBye = false;
  #hasReceivedFirst = false;
  #isSending = true;
  #isExpecting = true;
  #unusablePackets = 0;
  /** The local sender report that the last round-trip time was measured with. */
  #answeredReport = 0;
  /** No reports are expected while this side sends nothing, because a peer on hold may send none. */
  readonly #peerReports: PeerReports;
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
    this.#copies = new CopySender(this, shared);
    this.#store = compiled?.source ?? null;
    this.sendPayloadType = init.sendPayloadType;
    this.history = init.script?.kind === 'video' ? new SentHistory(init.script) : null;
    this.#bitsPerSecond = compiled?.bitsPerSecond ?? receive?.expectedBitsPerSecond ?? 0;
    this.srtpSender = srtp === null ? null : new SrtpSender(srtp.send, fastestCipher());
    this.srtpReceiver = srtp === null ? null : new SrtpReceiver(srtp.receive, fastestCipher());
    const { onDtmf } = init;
    this.#dtmfReceiver = onDtmf === undefined ? null : createDtmfDetector(clockRateOf(this.init), onDtmf);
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
    this.#voice = init.voice !== undefined && init.script?.kind === 'audio' ? new EngineVoice(init.voice, id, init.script, shared) : null;
    this.tap = init.listener !== undefined && receive?.codec ? new EngineTap(init.listener, receive) : null;
    if (receive?.videoCodec !== undefined) this.tap = new VideoTap(init, receive, () => this.#requestKeyframe());
    this.#peerReports = new PeerReports(init);
    this.#start(compiled, countsIndex);
  }

  #newMeter(): QualityMeter | null {
    const { receive, script, series, onMos, onQuality, onUsable } = this.init;
    if (receive === null) return null;
    const { expectedPacketsPerSecond } = receive;
    const { table } = this.#shared;
    const meter = new QualityMeter({
      table,
      row: this.id,
      series,
      ...receive,
      nominalPacketsPerSecond: expectedPacketsPerSecond ?? (script === null ? PACKETS_PER_SECOND_DEFAULT : scriptPacketsPerSecond(script)),
      onMos,
      onQuality,
      judge: this.init.judge,
      onUsable: (ratio) => onUsable?.('in', ratio),
      endFrames: this.tap instanceof VideoTap ? this.tap.endInterval : undefined,
    });
    meter.setExpecting(this.#isExpecting, this.#shared.nowMs());
    return meter;
  }

  #start(compiled: CompiledScript<PayloadStore> | null, countsIndex: number): void {
    const { pacer, table, rows, demux, nowMs } = this.#shared;
    const { startAtMs, firstSequence, firstTimestamp, firstPacket, receive, camera } = this.init;
    demux.add(this.demuxStream, receive !== null);
    rows.open(this.id);
    rows.set(this.id, PORT, this.port.id);
    rows.set(this.id, COUNTS, countsIndex);
    rows.set(this.id, SSRC, this.init.ssrc);
    rows.set(this.id, REMOTE, this.remote.index);
    rows.set(this.id, SEND_TYPE, this.sendPayloadType);
    rows.set(this.id, RECEIVE_TYPE, receive?.payloadTypes[0] ?? -1);
    rows.set(this.id, IS_PROTECTED, this.srtpSender === null ? 0 : 1);
    rows.set(this.id, IS_RECEIVING, receive === null ? 0 : 1);
    if (this.tap !== null) rows.set(this.id, PACKETS_TO_TAP, 1);
    table.open(this.id, receive?.clockRateHz ?? clockRateOf(this.init));
    const startMs = alignToGrid(startAtMs);
    pacer.open(this.id, { compiled, group: this.port.id, startMs, firstSequence, firstTimestamp, firstPacket, camera });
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
    const sendRtcp: PacketDelivery = (packet, length) => this.#transmitRtcp(packet.head(length));
    this.#impairment ??= new StreamImpairment({ id, port, store: this.#store, sendRtp, sendRtcp }, this.#shared);
    this.#impairment.up = up;
    this.#impairment.down = down;
    impairments[id] = this.#impairment;
    rows.set(id, IS_UP_IMPAIRED, up === null ? 0 : 1);
    rows.set(id, IS_DOWN_IMPAIRED, down === null ? 0 : 1);
  }

  // ---- sending ----

  /** Sends a script packet that cannot use the stored payload directly, because of a send time, a picture ID, or SRTP on an impaired link. */
  sendCopy(markerAndType: number, sequence: number, timestamp: number, packet: number, dueMs: number, isStamped: boolean): void {
    const script = this.init.script as PacketScript;
    if (isStamped) this.#shared.rows.set(this.id, PACKETS_TO_STAMP, packetsBetweenStamps(script, this.init.camera?.stampIntervalMs));
    this.#copies.send(markerAndType, sequence, timestamp, (script.packets[packet] as ScriptPacket).payload, dueMs, isStamped);
  }

  /** Handles a script packet that a mute or a speaker mark may replace. */
  sendDiverted(packet: number, timestamp: number, dueMs: number, lateMs: number): void {
    if (this.#voice === null || this.#silence?.isActive) return this.#sendMuted(packet, timestamp, dueMs);
    this.counts.series.sendLatenessMs.record(lateMs);
    const payload = this.#voice.payloadFor(packet, dueMs, lateMs);
    const marker = this.init.script?.packets[packet]?.marker ? 0x80 : 0;
    this.#copies.send(marker | this.sendPayloadType, this.#shared.pacer.takeSequence(this.id), timestamp, payload, dueMs);
  }

  #updateVoice(): void {
    this.#voice?.setOpen(this.#isSending && !this.#hasSentBye && !this.#silence?.isMuted);
  }

  /** Sends what takes the place of a script packet during a mute, or the first packet after it. */
  #sendMuted(packet: number, timestamp: number, dueMs: number): void {
    const { pacer } = this.#shared;
    const next = (this.#silence as Silence).next(dueMs);
    if (next === null) return;
    const sequence = pacer.takeSequence(this.id);
    if (next !== 'talkspurt') return this.#copies.send(next.payloadType ?? this.sendPayloadType, sequence, timestamp, next.payload, dueMs);
    pacer.setDiverted(this.id, this.init.voice?.isBusy === true && this.#voice !== null);
    this.sendCopy(0x80 | this.sendPayloadType, sequence, timestamp, packet, dueMs, false);
  }

  /** Corrects the counts for a packet that could not be sent. */
  uncountSent(code: string): void {
    this.#shared.rows.add(this.id, PACKETS_SENT, -1);
    this.counts.packetsSent -= 1;
    this.counts.reject(`unsent-${code}`);
  }

  sendDtmf(digits: string, options: { readonly durationMs?: number; readonly gapMs?: number } = {}): number {
    const { script, dtmfPayloadType } = this.init;
    const toneCodec = toneCodecOf(this.init);
    if (dtmfPayloadType === null && toneCodec === undefined) throw new Error('telephone-event was not negotiated');
    const { pacer, network, nowMs } = this.#shared;
    if (this.#hasSentBye) return nowMs();
    const ptimeMs = script === null ? undefined : usualPacketMsOf(script);
    // Tones are audio, so their timestamps must not overlap those of the packets around them.
    const startMs = toneCodec !== undefined && this.#isSending ? pacer.nextDueMs(this.id) : nowMs();
    const clockRateHz = clockRateOf(this.init);
    const timestampAt = (atMs: number): number => pacer.timestampAt(this.id, atMs, clockRateHz);
    const endMs = this.#digits.add(digits, { ...options, ptimeMs, clockRateHz, toneCodec, nowMs: startMs, timestampAt });
    pacer.setQuiet(this.id, this.#digits.quietUntilMs);
    pacer.wakeAt(this.id, this.#digits.nextMs);
    network.wake();
    return endMs;
  }

  /** Sends the DTMF packets that are due. */
  sendDueDigits(nowMs: number): void {
    const { pacer } = this.#shared;
    for (const { timestamp, marker, payload } of this.#digits.takeDue(nowMs)) {
      const markerAndType = (marker ? 0x80 : 0) | (this.init.dtmfPayloadType ?? this.sendPayloadType);
      this.#copies.send(markerAndType, pacer.takeSequence(this.id), timestamp, payload, nowMs);
      this.#voice?.excludePacket();
    }
    pacer.wakeAt(this.id, this.#digits.nextMs);
  }

  // ---- receiving ----

  acceptsPayloadType(payloadType: number): boolean {
    return this.demuxStream.payloadTypes.includes(payloadType);
  }

  isDtmfType(payloadType: number): boolean {
    return payloadType === this.init.dtmfPayloadType || payloadType === this.init.receive?.dtmfPayloadType;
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
    const nack = nackOf(packet);
    if (nack?.ssrc === ownSsrc && this.#isSending && !this.#hasSentBye)
      for (const sequence of nack.sequences) this.#copies.resend(sequence);
    if (packet.type !== 'sr' && packet.type !== 'rr') return;
    if (this.#isSending) this.#peerReports.record(atMs);
    if (packet.ssrc === ownSsrc) return this.#recordRoundTrip(packet.type === 'sr' ? this.rtcp.onEchoedReport(packet, atMs) : null);
    if (packet.type === 'sr') this.rtcp.onSenderReport(packet, atMs);
    if (packet.ssrc === remoteSsrc) this.#quality?.onSourceReport(packet.type === 'sr' ? packet.packetCount : null, atMs);
    if (remoteSsrc === null) this.#quality?.onEarlyReport(packet.type === 'sr' ? packet.packetCount : 0);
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
    this.#peerReports.receiveBlock(block, atMs, this.#shared.rows.get(this.id, PACKETS_SENT));
  }

  #recordRoundTrip(ms: number | null): void {
    if (ms !== null) this.counts.series.roundTripMs.record(ms);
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
    this.#peerReports.checkTimeout(nowMs);
  }

  #requestKeyframe(): void {
    const pli = pliOf({ from: this.init.ssrc, about: this.demuxStream.remoteSsrc ?? 0 });
    if (!this.#hasSentBye) this.#sendRtcp(Buffer.concat([this.rtcp.report(this.#reportInputs(this.#shared.nowMs())), pli]));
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
    else this.#transmitRtcp(scratch.head(length));
  }

  #transmitRtcp(bytes: Uint8Array): void {
    const { isMuxed, rtpSocket, rtcpSocket } = this.port;
    const socket = isMuxed && this.#remoteRtcp === this.remote ? rtpSocket : rtcpSocket;
    socket.send(bytes, this.#remoteRtcp);
  }

  #reportInputs(nowMs: number): RtcpReportInputs {
    const { table, rows, pacer } = this.#shared;
    const { remoteSsrc } = this.demuxStream;
    const { id } = this;
    return {
      nowMs,
      ssrc: this.init.ssrc,
      cname: this.init.cname,
      rtpTimestamp: pacer.timestampAt(id, nowMs, clockRateOf(this.init)),
      packetsSent: rows.get(id, PACKETS_SENT),
      octetsSent: rows.get(id, OCTETS_SENT),
      received: remoteSsrc === null ? null : table.reception(id, remoteSsrc),
    };
  }

  // ---- owner controls ----

  setSending(isSending: boolean): void {
    if (!this.#isOpen || isSending === this.#isSending) return;
    const { pacer, tasks, rows, network, nowMs } = this.#shared;
    this.#isSending = isSending;
    this.#updateVoice();
    this.#resetPeerReports();
    pacer.setSending(this.id, isSending, nowMs());
    if (!isSending) this.#quality?.onMuted(nowMs());
    // An early report shows the peer that the silence is a pause, before it has to judge it.
    if (!isSending && !this.#hasSentBye && rows.get(this.id, PACKETS_SENT) > 0)
      tasks.insert(this.id * 2 + 1, nowMs() + (SILENCE_REPORT_MS_MIN + SILENCE_MS_MIN) / 2);
    network.wake();
  }

  setSilence(mode: SilenceMode | null): void {
    if (!this.#isOpen || this.init.script === null) return;
    this.#silence ??= new Silence(this.init.script);
    this.#shared.pacer.setDiverted(this.id, this.#silence.setMode(mode, Math.max(this.#shared.nowMs(), this.init.startAtMs)));
    this.#updateVoice();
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
    this.tap?.setFormat(receive);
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
    this.#peerReports.checkTimeout(nowMs());
    this.#hasSentBye = true;
    this.#updateVoice();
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
    this.tap?.close();
    this.init.impairedLink?.unwatch(this);
    this.#impairment?.close();
    this.#shared.removeStream(this.id);
    return this.#finalTotals;
  }
}
