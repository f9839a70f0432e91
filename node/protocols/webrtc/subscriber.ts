// The receiving side of a peer connection. It assigns packets to tracks (RFC 8843, 9.2: by signaled SSRC, by MID, then
// by payload type), adds and removes tracks, and checks that the expected media arrives.

import { read32 } from '../../base/binary/big-endian.ts';
import { mergeTotals, NOTHING_RECEIVED, type ReceivedTotals } from '../clients/call-stats.ts';
import type { ReportBlock, SenderReport } from '../media/codec/rtcp.ts';
import { rtpPayloadEnd, rtpPayloadStart } from '../media/codec/rtp.ts';
import { extensionText } from '../media/codec/rtp-extensions.ts';
import { ONGOING_FREEZE_MS_MIN } from '../media/pictures/video-playback.ts';
import { CongestionFeedback } from './congestion-feedback.ts';
import { type ReceiveParameters, receivedCodecs } from './negotiation.ts';
import type { RtcpSender } from './rtcp-sender.ts';
import type { PeerSeries } from './series.ts';
import { RemoteTrack, type TrackNetworkState } from './track.ts';
import type { PairQuality, PeerInit, RtcMediaKind } from './types.ts';

/** A track keeps its SSRC unless it has been silent for this long, which exceeds the pauses of DTX. */
const SSRC_HOLD_MS = 500;
/** A shorter silence shows only in the metrics. */
const STOPPED_MS = 5_000;
/** A participant that leaves before the timeout still reports missing media if it has waited this long. */
const EARLY_LEAVE_WAIT_MS = 3_000;
const SSRCS_MAX = 1_024;
/** Packets that arrive this soon after their SSRC ended do not start a new stream (RFC 3550, 6.2.1). */
const LATE_PACKET_MS = 1_000;
/** The SSRC and payload type of mediasoup's bandwidth probes. */
const PROBE = { ssrc: 1_234, type: 127 };

export interface MediaSubscriberInit {
  readonly peer: Pick<PeerInit, 'name' | 'timeoutMs' | 'onMedia' | 'onScore' | 'onProblem' | 'expectations' | 'judge'>;
  /** Publisher names by MID, as passed to `PeerConnection.setPublisher`. */
  readonly publishers: ReadonlyMap<string, string | null>;
  /** Shared by the transports of a connection. */
  readonly reception: { hasMedia: boolean };
  readonly rtcp: RtcpSender;
  readonly series: PeerSeries;
  readonly path: TrackNetworkState;
  readonly onPair: ((quality: PairQuality) => void) | undefined;
}

export class MediaSubscriber {
  readonly #init: MediaSubscriberInit;
  readonly #congestion: CongestionFeedback;
  /** The tracks that were last looked up, because `#bySsrc` costs two cache misses. */
  #recentAudio: RemoteTrack | undefined;
  #recentVideo: RemoteTrack | undefined;
  #tracks: RemoteTrack[] = [];
  readonly #bySsrc = new Map<number, RemoteTrack>();
  /** End times, by SSRC. */
  readonly #endedMs = new Map<number, number>();
  #retiredTotals = NOTHING_RECEIVED;
  readonly #reception: { hasMedia: boolean };

  constructor(init: MediaSubscriberInit) {
    this.#reception = init.reception;
    this.#init = init;
    this.#congestion = new CongestionFeedback(init.rtcp);
  }

  setLines(lines: readonly ReceiveParameters[], nowMs: number): void {
    const obsolete = new Set(this.#tracks);
    this.#tracks = lines.map((line) => {
      const existing = this.#tracks.find(
        ({ line: { mid, kind, source } }) => mid === line.mid && kind === line.kind && source?.ssrc === line.source?.ssrc,
      );
      // A call that resumes signals the SSRC that ended with its hold.
      if (existing === undefined && line.source !== null) this.#endedMs.delete(line.source.ssrc | 0);
      if (existing === undefined || !obsolete.delete(existing)) return new RemoteTrack(line, this.#init.series, this.#init.path, nowMs);
      existing.line = line;
      if (line.isSpare && existing.ssrc === null) existing.isOverdue = false;
      return existing;
    });
    for (const track of obsolete) {
      const { ssrc } = track;
      if (ssrc !== null && !lines.some(({ source }) => source?.ssrc === ssrc >>> 0)) this.#recordSsrcEnd(ssrc, nowMs);
      this.#retire(track);
    }
    this.#congestion.setLines(lines);
  }

  /** The m-line's publisher has left, so later packets belong to another one. */
  resetTrack(mid: string, nowMs: number, isExpected: boolean): void {
    this.#tracks = this.#tracks.map((track) => {
      if (track.line.mid !== mid) return track;
      this.#retire(track);
      const next = new RemoteTrack(track.line, this.#init.series, this.#init.path, nowMs);
      next.isStartUnchecked = isExpected;
      return next;
    });
  }

  /** The track's last interval ends at its last packet, not when its end was signaled. */
  #retire(track: RemoteTrack): void {
    this.#endInterval(track, track.lastMs, true);
    this.#retiredTotals = mergeTotals([this.#retiredTotals, { ...track.totals(), jitterMs: 0 }]);
    if (track.expectation !== undefined) this.#init.peer.expectations?.close(track.expectation);
    for (const [ssrc, each] of this.#bySsrc) if (each === track) this.#bySsrc.delete(ssrc);
    this.#recentAudio = undefined;
    this.#recentVideo = undefined;
  }

  #recordSsrcEnd(ssrc: number, nowMs: number): void {
    for (const [each, endedMs] of this.#endedMs)
      if (nowMs - endedMs >= LATE_PACKET_MS || this.#endedMs.size >= SSRCS_MAX) this.#endedMs.delete(each);
    this.#endedMs.set(ssrc, nowMs);
  }

  /** Returns true if `requestRepairs` has work to do. */
  onPacket(bytes: Uint8Array, start: number, end: number, atMs: number): boolean {
    const from = rtpPayloadStart(bytes, start, end);
    const to = from < 0 ? from : rtpPayloadEnd(bytes, start, from, end);
    if (to < 0) {
      this.#init.series.reject('malformed');
      return false;
    }
    this.#congestion.onPacket(bytes, start, from, end, atMs);
    const track = this.#knownTrack(read32(bytes, start + 8)) ?? (from < to ? this.#learn(bytes, start, from, atMs) : undefined);
    if (track === undefined) return false;
    const { expected } = track.nackTracker;
    track.onPacket(bytes, start, from, to, atMs);
    if (track.nackTracker.expected > expected + 1) this.#congestion.missed(track.nackTracker.expected - expected - 1);
    if (!this.#reception.hasMedia && track.ssrc !== null) {
      this.#reception.hasMedia = true;
      this.#init.peer.onMedia?.();
    }
    return track.needsRepair;
  }

  #knownTrack(ssrc: number): RemoteTrack | undefined {
    if (this.#recentAudio?.ssrc === ssrc) return this.#recentAudio;
    if (this.#recentVideo?.ssrc === ssrc) return this.#recentVideo;
    const track = this.#bySsrc.get(ssrc);
    if (track?.playback === null) this.#recentAudio = track;
    else this.#recentVideo = track;
    return track;
  }

  #learn(bytes: Uint8Array, start: number, payloadAt: number, atMs: number): RemoteTrack | undefined {
    const ssrc = read32(bytes, start + 8);
    const type = (bytes[start + 1] as number) & 0x7f;
    if (ssrc === PROBE.ssrc && type === PROBE.type) return undefined;
    if (atMs - (this.#endedMs.get(ssrc) ?? Number.NEGATIVE_INFINITY) < LATE_PACKET_MS) return undefined;
    const isSignaled = ({ line: { source } }: RemoteTrack): boolean => source?.ssrc === ssrc >>> 0 || source?.repairSsrc === ssrc >>> 0;
    const candidates = this.#tracks.filter((each) => each.codecOf(type) !== undefined && (!each.line.isSourceFixed || isSignaled(each)));
    const mid = extensionText(bytes, start, payloadAt, candidates[0]?.line.extensions.mid ?? 0);
    const track =
      candidates.find(isSignaled) ??
      candidates.find(({ line }) => line.mid === mid) ??
      (candidates.length === 1 ? candidates[0] : candidates.find((each) => each.ssrc === null && each.line.source === null));
    const isRepair = track?.codecOf(type)?.repairType === type;
    if (
      track === undefined ||
      this.#init.publishers.get(track.line.mid) === null ||
      (!isRepair && ssrc !== track.ssrc && ssrc >>> 0 !== track.line.source?.ssrc && atMs - track.lastMs < SSRC_HOLD_MS)
    ) {
      this.#init.series.reject('no-stream');
      return undefined;
    }
    if (!isRepair && track.ssrc !== null) this.#bySsrc.delete(track.ssrc);
    if (this.#bySsrc.size >= SSRCS_MAX) this.#bySsrc.clear();
    this.#bySsrc.set(ssrc, track);
    return track;
  }

  totals(): ReceivedTotals {
    return mergeTotals([this.#retiredTotals, ...this.#tracks.map((track) => track.totals())]);
  }

  countAudioTracks(): number {
    return this.#tracks.filter(({ line, ssrc }) => line.kind === 'audio' && ssrc !== null).length;
  }

  /** Includes the tracks that have yet to start. */
  countVideoTracks(): number {
    return this.#tracks.filter(({ line, ssrc }) => line.kind === 'video' && (!line.isSpare || ssrc !== null)).length;
  }

  totalsOf(mid: string): ReceivedTotals {
    return this.#tracks.find(({ line }) => line.mid === mid)?.totals() ?? NOTHING_RECEIVED;
  }

  onSenderReport(report: SenderReport, atMs: number): void {
    this.#trackOf(report.ssrc)?.onSenderReport(report, atMs);
  }

  onBye(ssrc: number, atMs: number): void {
    const track = this.#trackOf(ssrc);
    if (track === undefined) return;
    this.#recordSsrcEnd(ssrc | 0, atMs);
    this.resetTrack(track.line.mid, atMs, false);
  }

  #trackOf(ssrc: number): RemoteTrack | undefined {
    const track = this.#bySsrc.get(ssrc | 0);
    return track?.ssrc === (ssrc | 0) ? track : undefined;
  }

  /** Sends NACKs and keyframe requests. Returns true if anything is still missing. */
  requestRepairs(nowMs: number): boolean {
    const needingRepair = this.#tracks.filter(({ needsRepair }) => needsRepair);
    for (const track of needingRepair) track.requestRepairs(this.#init.rtcp, nowMs);
    return needingRepair.some(({ needsRepair }) => needsRepair);
  }

  sendCongestionFeedback(nowMs: number): void {
    this.#congestion.sendFeedback(nowMs, this.#videoSsrcs);
  }

  readonly #videoSsrcs = (): number[] => this.#tracks.flatMap(({ playback, ssrc }) => (playback === null || ssrc === null ? [] : [ssrc]));

  blocks(kind: RtcMediaKind, nowMs: number): ReportBlock[] {
    return this.#tracks.map((track) => (track.line.kind === kind ? track.block(nowMs) : null)).filter((block) => block !== null);
  }

  /** Called once a second. Reports each track's delivery, and reports once that a track did not start or has stopped. */
  checkMedia(nowMs: number, isEnd: boolean): void {
    const stopped: string[] = [];
    for (const track of this.#tracks) {
      track.isOptional = this.#init.peer.expectations?.allowsSilence(`${track.line.kind}-in`, false) === true;
      this.#checkStart(track, nowMs, isEnd);
      // The teardown cuts the last second short, so it counts only for a track that may have begun in it.
      if (!isEnd || (track.expectation !== undefined && !track.hasBeenMeasured)) this.#measure(track, nowMs);
      const hadStopped = track.hasStopped;
      track.hasStopped = Number.isFinite(track.lastMs) && nowMs - track.lastMs > STOPPED_MS && !track.isPaused(nowMs);
      if (track.hasStopped && !hadStopped && !this.#init.peer.expectations?.allowsSilence(`${track.line.kind}-in`, true))
        stopped.push(this.#describe(track));
    }
    if (stopped.length === 0) return;
    const subject = stopped.slice(0, 2).join(' and no ');
    this.#init.peer.onProblem('media-stopped', `no ${subject} for ${STOPPED_MS / 1000} s, although no stream was signaled as ended`);
  }

  #checkStart(track: RemoteTrack, nowMs: number, isEnd: boolean): void {
    const { peer } = this.#init;
    const waitedMs = nowMs - track.sinceMs;
    if (!track.isStartUnchecked || waitedMs < (isEnd ? Math.min(EARLY_LEAVE_WAIT_MS, peer.timeoutMs) : peer.timeoutMs)) return;
    track.isStartUnchecked = false;
    if (track.isOptional) return;
    track.isOverdue = track.ssrc === null ? this.#isAnnounced(track) : track.playback?.hasShownFrame === false;
    if (!track.isOverdue) return;
    const subject = `${this.#describe(track)} within ${Math.round(waitedMs / 1000)} s`;
    if (track.ssrc === null) peer.onProblem('no-media', `connected, but no ${subject}${this.#absenceHint(track)}`);
    else peer.onProblem('no-key-frame', `packets arrived, but no complete keyframe in the ${subject}`);
  }

  /**
   * Some servers accept an m-line and then leave it unused if the stream has no track in an offered codec. With signaling
   * in code, only that code knows about a pause.
   */
  #absenceHint({ line: { kind, isSourceFixed } }: RemoteTrack): string {
    if (isSourceFixed) return '; if the server has paused it, as for a muted publisher, the script must pause its consumer too';
    if (this.#tracks.some(({ line, ssrc }) => line.kind === kind && ssrc !== null) || !this.#reception.hasMedia) return '';
    const other = kind === 'audio' ? 'video' : 'audio';
    return `; if the stream has no ${kind} in ${receivedCodecs(kind).join(', ')}, set subscribe: { only: ${other} }`;
  }

  /** An m-line with neither a publisher nor an SSRC may be an unused slot, unless the connection has no media at all. */
  #isAnnounced({ line: { mid, source, isSpare } }: RemoteTrack): boolean {
    if (isSpare) return false;
    const { publishers } = this.#init;
    return publishers.has(mid) ? publishers.get(mid) !== null : source !== null || !this.#reception.hasMedia;
  }

  #measure(track: RemoteTrack, nowMs: number): void {
    const { peer, path } = this.#init;
    if (track.ssrc === null && !track.isOverdue && !(track.isStartUnchecked && this.#isAnnounced(track)))
      return track.expectation?.suspend();
    track.expectation ??= peer.expectations?.open(`${track.line.kind}-in`, track.sinceMs + peer.timeoutMs - nowMs);
    const arrivedRatio = track.takeUsableRatio(nowMs);
    const judge = track.line.kind === 'audio' ? peer.judge : undefined;
    const ratio = judge === undefined ? arrivedRatio : judge.usableRatio(arrivedRatio);
    if (ratio === null || path.hasDropped()) track.expectation?.suspend();
    else track.expectation?.measure(ratio);
  }

  #describe(track: RemoteTrack): string {
    return `${track.line.kind} from ${this.#publisherOf(track)}`;
  }

  endInterval(nowMs: number, isEnd: boolean): void {
    for (const track of this.#tracks) {
      const isSilent = Number.isFinite(track.lastMs) && nowMs - track.lastMs >= ONGOING_FREEZE_MS_MIN;
      // A silence that the scenario allows is neither loss nor a freeze.
      const isExcused = isSilent && this.#init.peer.expectations?.allowsSilence(`${track.line.kind}-in`, true);
      this.#endInterval(track, isExcused ? track.lastMs : nowMs, isEnd);
    }
  }

  #endInterval(track: RemoteTrack, nowMs: number, isEnd: boolean): void {
    const { series, peer, onPair } = this.#init;
    const { kind } = track.line;
    const score = track.endInterval(nowMs, isEnd, peer.judge);
    if (score === null) return;
    series[kind].score.record(score);
    peer.onScore?.(kind, score, this.#publisherOf(track));
    onPair?.({ publisher: this.#publisherOf(track), subscriber: peer.name, kind, score });
  }

  #publisherOf({ line }: RemoteTrack): string {
    return this.#init.publishers.get(line.mid) ?? line.stream ?? `m-line ${line.mid}`;
  }
}
