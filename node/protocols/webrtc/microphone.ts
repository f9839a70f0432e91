// Generates a participant's audio: a tone while it talks, and silence otherwise. Each packet carries its audio level
// (RFC 6464), from which servers detect the active speaker. With DTX, silence is one small packet every 400 ms, as in
// Opus.

import { OPUS_SILENCE, OPUS_TONE, writeOpus } from '../media/codec/opus.ts';
import { STAMP_BYTES } from '../media/send-stamp.ts';
import type { SendParameters } from './negotiation.ts';
import { hasLongHeaders, type LocalSource, type RtpSender } from './rtp-sender.ts';
import type { AudioProfile } from './types.ts';

export const AUDIO_FRAME_MS = 20;
const DTX_FRAMES = 20;
const PAYLOAD_BYTES_MAX = 1_275;
/** The frame count and padding length of a padded Opus packet of any size. */
const PADDING_HEADER_BYTES_MAX = 7;
/** Voice activity at -20 dBov, above the level that servers require of a speaker. */
const TALKING_LEVEL = 0x80 | 20;
const SILENT_LEVEL = 127;

export class Microphone {
  readonly source: LocalSource;
  readonly #sender: RtpSender;
  readonly #hasDtx: boolean;
  readonly #payloadBytes: number;
  #parameters: SendParameters | null = null;
  #hasLongHeaders = false;
  #silentFrames = DTX_FRAMES;

  constructor({ hasDtx, rateBps }: AudioProfile, source: LocalSource, sender: RtpSender) {
    this.source = source;
    this.#sender = sender;
    this.#hasDtx = hasDtx;
    this.#payloadBytes = Math.min(PAYLOAD_BYTES_MAX, Math.round((rateBps * AUDIO_FRAME_MS) / 8_000));
  }

  setSending(parameters: SendParameters | null): void {
    this.#parameters = parameters;
    this.#hasLongHeaders = parameters !== null && hasLongHeaders(parameters);
  }

  capture(dueMs: number, isTalking: boolean): void {
    const parameters = this.#parameters;
    const isPaused = this.#hasDtx && !isTalking;
    const silentFrames = this.#silentFrames;
    this.#silentFrames = isPaused ? silentFrames + 1 : 0;
    if (parameters === null || (isPaused && silentFrames % DTX_FRAMES !== 0)) return;
    const { source } = this;
    const sender = this.#sender;
    const marker = !isPaused && silentFrames > 0 ? 0x80 : 0;
    sender.begin(
      parameters,
      this.#hasLongHeaders,
      source,
      marker | parameters.codec.payloadType,
      source.sequence++,
      source.timestampAt(dueMs),
    );
    const { level } = parameters.extensions;
    if (level !== 0) sender.out[sender.extend(level, 1)] = isTalking ? TALKING_LEVEL : SILENT_LEVEL;
    const frame = isTalking ? OPUS_TONE : OPUS_SILENCE;
    const bytes = isPaused ? 0 : this.#payloadBytes;
    const end = writeOpus(frame, bytes, sender.out, sender.payloadAt());
    if (dueMs >= source.stampDueMs && bytes >= frame.length + PADDING_HEADER_BYTES_MAX + STAMP_BYTES) sender.stamp(source, end);
    sender.send(source, end);
  }
}
