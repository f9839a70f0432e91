// Passes the audio that a stream of the packet engine receives to its listener, with a new tap whenever the codec changes.

import { read16, read32 } from '../../../base/binary/big-endian.ts';
import { type AudioListener, AudioTap } from '../marks/audio-tap.ts';
import { markCodecOf } from '../marks/format.ts';
import { audioClockHz } from '../sources.ts';
import type { MediaStreamInit } from './engine-types.ts';
import { COMFORT_NOISE } from './silence.ts';

type ReceiveFormat = NonNullable<MediaStreamInit['receive']>;

const STATIC_CODECS: Readonly<Record<number, string>> = { 0: 'PCMU', 8: 'PCMA', 9: 'G722', 18: 'G729' };
const DYNAMIC_TYPE_MIN = 96;
const EVENT_BYTES = 4;

/** Names the codec of a received packet. `codec` alone may be only a similar one, by which the stream is scored. */
function receivedCodecOf(payloadType: number, { codec, clockRateHz }: ReceiveFormat): string {
  const named = payloadType >= DYNAMIC_TYPE_MIN ? markCodecOf(codec ?? '') : undefined;
  if (named !== undefined && audioClockHz(named) === clockRateHz) return named;
  return STATIC_CODECS[payloadType] ?? `payload type ${payloadType}`;
}

export class EngineTap {
  readonly #listener: AudioListener;
  #format: ReceiveFormat;
  #tap: AudioTap | null = null;
  #payloadType = -1;
  #ssrc = 0;

  constructor(listener: AudioListener, format: ReceiveFormat) {
    this.#listener = listener;
    this.#format = format;
  }

  setFormat(format: ReceiveFormat): void {
    if (format.codec !== this.#format.codec || format.clockRateHz !== this.#format.clockRateHz) this.close();
    this.#format = format;
  }

  /** Takes the RTP packet at `offset`. Returns how many of the following packets the caller may leave out. */
  packet(bytes: Uint8Array, offset: number, payloadStart: number, payloadEnd: number, atMs: number): number {
    const payloadType = (bytes[offset + 1] as number) & 0x7f;
    // H.323 accepts telephone-events that were not negotiated, and lists them after the codec.
    const isEvent =
      payloadType >= DYNAMIC_TYPE_MIN && payloadType !== this.#format.payloadTypes[0] && payloadEnd - payloadStart === EVENT_BYTES;
    if (payloadType === COMFORT_NOISE || isEvent) return 0;
    const ssrc = read32(bytes, offset + 8);
    if (ssrc !== this.#ssrc) this.#tap?.restart();
    this.#ssrc = ssrc;
    if (payloadType !== this.#payloadType) this.close();
    this.#payloadType = payloadType;
    this.#tap ??= new AudioTap(this.#listener, receivedCodecOf(payloadType, this.#format));
    return this.#tap.packet(bytes, payloadStart, payloadEnd, read16(bytes, offset + 2), read32(bytes, offset + 4), atMs);
  }

  close(): void {
    this.#tap?.close();
    this.#tap = null;
  }
}
