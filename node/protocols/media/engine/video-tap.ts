// Passes the received packets of one video stream to its receiver, to its picture check if the stream is chosen for the
// sample, and to the viewer of a verified meeting.

import { read16, read32 } from '../../../base/binary/big-endian.ts';
import { RECEIVED_VIDEO_FORMATS } from '../codec/video/formats.ts';
import type { PictureCheck } from '../pictures/picture-check.ts';
import type { WatchedVideo } from '../pictures/watched-video.ts';
import type { PacketInterval } from '../quality.ts';
import type { MediaStreamInit } from './engine-types.ts';
import { type RtpHeader, VideoReceiver } from './video-receiver.ts';

type ReceiveFormat = NonNullable<MediaStreamInit['receive']>;

const header: RtpHeader = { ssrc: 0, sequence: 0, timestamp: 0, isLast: false };

export class VideoTap {
  /** Undefined before the first packet, and for a codec whose keyframes cannot be recognized. */
  #receiver: VideoReceiver | undefined;
  readonly #init: MediaStreamInit;
  readonly #requestKeyframe: () => void;
  #watched: WatchedVideo | undefined;
  #format: ReceiveFormat;
  #payloadType: number | undefined;
  /** Undefined before the first packet, and null if the video is not in the sample. */
  #check: PictureCheck | null | undefined;

  constructor(init: MediaStreamInit, format: ReceiveFormat, sendPli: () => void) {
    this.#init = init;
    this.#format = format;
    this.#payloadType = format.payloadTypes[0];
    this.#requestKeyframe = () => {
      sendPli();
      init.requestFastUpdate?.();
    };
  }

  /** Returns the number of packets to skip, which is none. */
  packet(bytes: Uint8Array, offset: number, payloadStart: number, payloadEnd: number, atMs: number): number {
    if (this.#check === undefined) this.#open(atMs);
    const markerAndType = bytes[offset + 1] as number;
    // Another payload type may be another codec, or error correction.
    const end = (markerAndType & 0x7f) === this.#payloadType ? payloadEnd : payloadStart;
    const sequence = read16(bytes, offset + 2);
    const timestamp = read32(bytes, offset + 4);
    const watched = this.#watched;
    const { stamps } = this.#init;
    if (stamps !== undefined) watched?.readStamp(stamps, bytes, payloadStart, end, timestamp, atMs);
    header.ssrc = read32(bytes, offset + 8);
    header.sequence = sequence;
    header.timestamp = timestamp;
    header.isLast = markerAndType >= 0x80;
    this.#receiver?.onPacket(header, bytes, payloadStart, end, atMs);
    this.#check?.onPacket(sequence, timestamp, bytes.subarray(payloadStart, end), atMs);
    if (watched?.excerpt) watched.record(sequence, timestamp, bytes.subarray(payloadStart, end), atMs);
    return 0;
  }

  /** Returns the usable fraction of an interval that has ended. */
  readonly endInterval = (packets: PacketInterval): number | null =>
    this.#receiver === undefined ? packets.usableRatio : this.#receiver.endInterval(packets);

  #open(atMs: number): void {
    const { sampleVideo, watchVideo, frameRule, series } = this.#init;
    const { videoCodec = '' } = this.#format;
    const requestKeyframe = this.#requestKeyframe;
    const format = RECEIVED_VIDEO_FORMATS[videoCodec.toUpperCase()];
    this.#check = sampleVideo?.(videoCodec, requestKeyframe) ?? null;
    this.#watched = watchVideo?.(videoCodec, requestKeyframe);
    const shared = { watched: this.#watched, rule: frameRule, requestKeyframe };
    this.#receiver = format && series.frames && new VideoReceiver({ format, series: series.frames, ...shared }, atMs);
  }

  setFormat(format: ReceiveFormat): void {
    if (format.videoCodec !== this.#format.videoCodec) this.close();
    this.#format = format;
    this.#payloadType = format.payloadTypes[0];
  }

  close(): void {
    this.#check?.close();
    this.#check = undefined;
    this.#watched?.close();
  }
}
