// Passes the received packets of one video stream to its picture check, if the stream is chosen for the sample.

import { read16, read32 } from '../../../base/binary/big-endian.ts';
import type { PictureCheck } from '../pictures/picture-check.ts';
import type { SampleVideo } from '../pictures/picture-sample.ts';
import type { MediaStreamInit } from './engine-types.ts';

type ReceiveFormat = NonNullable<MediaStreamInit['receive']>;

/** The engine adds one to the number of skipped packets, and a count of zero turns the tap off. */
const SKIP_ALL = -1;

export class VideoTap {
  readonly #sample: SampleVideo;
  readonly #requestKeyframe: () => void;
  #format: ReceiveFormat;
  #check: PictureCheck | null = null;

  constructor(sample: SampleVideo, format: ReceiveFormat, requestKeyframe: () => void) {
    this.#sample = sample;
    this.#format = format;
    this.#requestKeyframe = requestKeyframe;
  }

  /** Returns the number of packets to skip. */
  packet(bytes: Uint8Array, offset: number, payloadStart: number, payloadEnd: number, atMs: number): number {
    const { videoCodec = '', payloadTypes } = this.#format;
    this.#check ??= this.#sample(videoCodec, this.#requestKeyframe);
    if (this.#check === null) return SKIP_ALL;
    // Another payload type may be another codec.
    const isVideo = ((bytes[offset + 1] as number) & 0x7f) === payloadTypes[0];
    const payload = bytes.subarray(payloadStart, isVideo ? payloadEnd : payloadStart);
    this.#check.onPacket(read16(bytes, offset + 2), read32(bytes, offset + 4), payload, atMs);
    return 0;
  }

  setFormat(format: ReceiveFormat): void {
    if (format.videoCodec !== this.#format.videoCodec) this.close();
    this.#format = format;
  }

  close(): void {
    this.#check?.close();
    this.#check = null;
  }
}
