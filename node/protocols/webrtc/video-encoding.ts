// Simulates the encoder of one video layer: frames at the target bitrate, keyframes on request, and retransmissions
// (RFC 4585, RFC 4588). The frames after a keyframe are smaller to compensate, as under real rate control. Packets are
// not stored; a retransmission is regenerated from its frame's metadata.

import { unwrap16, write16 } from '../../base/binary/big-endian.ts';
import { writeDependencies } from '../media/codec/video/dependencies.ts';
import { VIDEO_PAYLOAD_FORMATS } from '../media/codec/video/formats.ts';
import type { RtcVideoCodec, VideoFrameInfo, VideoPayloadFormat } from '../media/codec/video/types.ts';
import { STAMP_BYTES } from '../media/send-stamp.ts';
import type { SendParameters } from './negotiation.ts';
import { hasLongHeaders, type LocalSource, type RtpSender } from './rtp-sender.ts';
import type { VideoLayer, VideoProfile } from './types.ts';

const KEY_FRAME_FACTOR = 4;
/** As in browsers, so that many new subscribers get one keyframe instead of one each. */
const KEY_GAP_MS_MIN = 300;
/** Maximum fraction by which a frame shrinks to compensate for keyframes and retransmissions. */
const REPAY_FRACTION = 0.25;
/** At least one second at common frame rates. */
const FRAME_HISTORY_SIZE = 40;
/** Larger frames are sent in several bursts. */
const BURST_PACKETS = 16;
/** A send time needs this much filler, so that a decoder that reads ahead of the picture does not reach it. */
const STAMP_FILLER_BYTES = 2 * STAMP_BYTES;

type Frame = { -readonly [Key in keyof VideoFrameInfo]: VideoFrameInfo[Key] } & {
  timestamp: number;
  firstSequence: number;
  packets: number;
};

export class VideoEncoding {
  readonly source: LocalSource;
  readonly repair: LocalSource;
  layer: VideoLayer;
  readonly #profile: VideoProfile;
  readonly #sender: RtpSender;
  #parameters: SendParameters | null = null;
  #format: VideoPayloadFormat = VIDEO_PAYLOAD_FORMATS.VP8;
  #rid = '';
  #hasLongHeaders = false;
  #dependenciesId = 0;
  /** Ring buffer, indexed by frame number. */
  #frames: Frame[] = [];
  #lastFrame: Frame | null = null;
  #frameNumber = 0;
  #baseNumber = 0;
  #isKeyWanted = true;
  #lastKeyFrameMs = Number.NEGATIVE_INFINITY;
  #debtBytes = 0;
  /** Retransmission budget. It never exceeds the packets sent, whatever the peer requests. */
  #repairsLeft = 0;

  constructor(profile: VideoProfile, layer: VideoLayer, source: LocalSource, repair: LocalSource, sender: RtpSender) {
    this.#profile = profile;
    this.layer = layer;
    this.source = source;
    this.repair = repair;
    this.#sender = sender;
  }

  get isNegotiated(): boolean {
    return this.#parameters !== null;
  }

  /** `rid` is empty without simulcast. */
  setSending(parameters: SendParameters | null, layer: VideoLayer, rid: string): void {
    if (parameters?.codec.payloadType !== this.#parameters?.codec.payloadType || layer !== this.layer) {
      this.#frames = [];
      this.#lastFrame = null;
    }
    this.#parameters = parameters;
    this.layer = layer;
    this.#rid = rid;
    if (parameters === null) return;
    const codec = parameters.codec.name.toUpperCase() as RtcVideoCodec;
    this.#format = VIDEO_PAYLOAD_FORMATS[codec];
    this.#hasLongHeaders = hasLongHeaders(parameters);
    this.#dependenciesId = codec === 'AV1' ? parameters.extensions.dependencies : 0;
  }

  requestKeyFrame(): void {
    this.#isKeyWanted = true;
  }

  /** Creates the current frame, for `burst` to send. A rate of 0 pauses the layer, which later resumes with a keyframe. */
  capture(dueMs: number, rateBps: number): void {
    while (this.burst());
    const last = this.#lastFrame;
    this.#lastFrame = null;
    if (rateBps === 0) return;
    const { framesPerSecond, keyEveryMs } = this.#profile;
    // H.264 payloads do not identify their temporal layer.
    const isLayered = this.#profile.isLayered && this.#format !== VIDEO_PAYLOAD_FORMATS.H264;
    const keyGapMs = this.#isKeyWanted ? KEY_GAP_MS_MIN : (keyEveryMs ?? Number.POSITIVE_INFINITY);
    const sinceKey = last === null || dueMs - this.#lastKeyFrameMs >= keyGapMs ? 0 : last.sinceKey + 1;
    const meanBytes = rateBps / 8 / framesPerSecond;
    const bytes = Math.round(
      sinceKey === 0 ? meanBytes * KEY_FRAME_FACTOR : meanBytes - Math.min(this.#debtBytes, meanBytes * REPAY_FRACTION),
    );
    this.#debtBytes = Math.min(rateBps / 8, this.#debtBytes + bytes - meanBytes);
    if (sinceKey === 0) {
      this.#isKeyWanted = false;
      this.#lastKeyFrameMs = dueMs;
    }
    if (!isLayered || sinceKey % 4 === 0) this.#baseNumber++;
    const number = this.#frameNumber++;
    // Frame objects are reused. Otherwise thousands per second would live long enough to be promoted to the old generation.
    const frame = this.#frames[number % FRAME_HISTORY_SIZE] ?? blankFrame(this.layer, isLayered);
    frame.bytes = bytes;
    frame.number = number;
    frame.sinceKey = sinceKey;
    frame.baseNumber = this.#baseNumber;
    frame.timestamp = this.source.timestampAt(dueMs);
    frame.firstSequence = this.source.sequence;
    frame.packets = this.#format.packetCount(frame);
    this.#frames[number % FRAME_HISTORY_SIZE] = frame;
    this.#lastFrame = frame;
    this.#repairsLeft = Math.min(frame.packets * FRAME_HISTORY_SIZE, this.#repairsLeft + frame.packets);
  }

  /** Sends part of the latest frame. Returns true if more remains. */
  burst(): boolean {
    const frame = this.#lastFrame;
    if (frame === null) return false;
    const { source } = this;
    const end = frame.firstSequence + frame.packets;
    for (let count = 0; count < BURST_PACKETS && source.sequence < end; count++) this.#send(frame, source.sequence++, null);
    return source.sequence < end;
  }

  resend(low16: number): void {
    const sequence = unwrap16(low16, this.source.sequence);
    if (this.#parameters === null || this.#repairsLeft <= 0 || sequence >= this.source.sequence) return;
    const frame = this.#frames.find(
      (each) => each !== undefined && sequence >= each.firstSequence && sequence < each.firstSequence + each.packets,
    );
    if (frame === undefined) return;
    this.#repairsLeft--;
    if (this.#profile.isAdaptive) this.#debtBytes += frame.bytes / frame.packets;
    this.#send(frame, sequence, this.#parameters.codec.repairType);
  }

  #send(frame: Frame, sequence: number, repairType: number | null): void {
    const parameters = this.#parameters as SendParameters;
    const sender = this.#sender;
    const { out } = sender;
    const isRepair = repairType !== null;
    const source = isRepair ? this.repair : this.source;
    const index = sequence - frame.firstSequence;
    const markerAndType = (index === frame.packets - 1 ? 0x80 : 0) | (repairType ?? parameters.codec.payloadType);
    sender.begin(parameters, this.#hasLongHeaders, source, markerAndType, isRepair ? source.sequence++ : sequence, frame.timestamp);
    if (!source.isKnown) sender.writeIdExtension(isRepair ? parameters.extensions.repairedRid : parameters.extensions.rid, this.#rid);
    if (this.#dependenciesId !== 0)
      sender.extend(this.#dependenciesId, writeDependencies(frame, index, frame.packets, out, sender.valueAt) - sender.valueAt);
    const at = sender.payloadAt();
    const end = this.#format.write(frame, index, out, isRepair ? write16(out, at, sequence) : at);
    if (index === frame.packets - 1 && sender.nowMs >= this.source.stampDueMs && this.#canStamp(frame, at, end))
      sender.stamp(this.source, end);
    sender.send(source, end);
  }

  /** The padding of VP9 and AV1 must be zero, and a keyframe's picture may consist of zeros. */
  #canStamp({ sinceKey }: Frame, at: number, end: number): boolean {
    const isH264 = this.#format === VIDEO_PAYLOAD_FORMATS.H264;
    if (sinceKey === 0 || !(isH264 || this.#format === VIDEO_PAYLOAD_FORMATS.VP8) || end - at <= STAMP_FILLER_BYTES) return false;
    const filler = isH264 ? 0xff : 0;
    return this.#sender.out.subarray(end - STAMP_FILLER_BYTES, end - 1).every((byte) => byte === filler);
  }
}

function blankFrame({ height }: VideoLayer, isLayered: boolean): Frame {
  return { height, isLayered, bytes: 0, number: 0, sinceKey: 0, baseNumber: 0, timestamp: 0, firstSequence: 0, packets: 0 };
}
