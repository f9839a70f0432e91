// Generates a participant's audio: a tone or a file while it talks, and silence otherwise. Each packet carries its audio level
// (RFC 6464), from which servers detect the active speaker. With DTX, Opus silence is one small packet every 400 ms.

import type { ClipFrame } from '../media/clip/types.ts';
import { encodeG711 } from '../media/codec/g711.ts';
import { G722_SILENCE, G722_TONE } from '../media/codec/g722.ts';
import { OPUS_SILENCE, OPUS_TONE, writeOpus } from '../media/codec/opus.ts';
import { DigitQueue } from '../media/digit-queue.ts';
import { type MarkCodec, markCodecOf } from '../media/marks/format.ts';
import { payloadLevel } from '../media/marks/level.ts';
import { canCarryMark } from '../media/marks/payloads.ts';
import { quietPayloadsOf, type VoiceContent } from '../media/marks/recording.ts';
import type { Voice, VoiceCarrier } from '../media/marks/voice.ts';
import { STAMP_BYTES } from '../media/send-stamp.ts';
import { patternScript } from '../media/sources.ts';
import { type FrameLoop, frameDurationMs } from './clip-player.ts';
import type { SendParameters } from './negotiation.ts';
import { hasLongHeaders, type LocalSource, type RtpSender } from './rtp-sender.ts';
import type { AudioProfile } from './types.ts';

export const AUDIO_FRAME_MS = 20;
const DTX_FRAMES = 20;
/** The level of a file is measured once in this many frames. */
const LEVEL_FRAMES = 4;
const PAYLOAD_BYTES_MAX = 1_275;
/** The frame count and padding length of a padded Opus packet of any size. */
const PADDING_HEADER_BYTES_MAX = 7;
/** The bits of an Opus packet's first byte that give its number of frames. */
const OPUS_CODE_MASK = 3;
/** Voice activity at -20 dBov, above the level that servers require of a speaker. */
const TALKING_LEVEL = 0x80 | 20;
/** The level of a speaker mark, which a server that forwards only the loudest speakers must prefer. */
const MARK_LEVEL = 0x80 | 9;
const SILENT_LEVEL = 127;

interface Sounds {
  readonly tone: Uint8Array;
  readonly silence: Uint8Array;
}

const g711Sounds = (codec: 'PCMU' | 'PCMA'): Sounds => {
  const tone = patternScript({ codec, ptimeMs: AUDIO_FRAME_MS }).packets[0]?.payload as Uint8Array;
  return { tone, silence: encodeG711(codec, new Int16Array(tone.length)) };
};
const OPUS: Sounds = { tone: OPUS_TONE, silence: OPUS_SILENCE };
const TELEPHONY: Readonly<Record<string, Sounds>> = {
  G722: { tone: G722_TONE, silence: G722_SILENCE },
  PCMU: g711Sounds('PCMU'),
  PCMA: g711Sounds('PCMA'),
};

/** Null for a loud recording. */
const quietLoops = new WeakMap<FrameLoop, FrameLoop | null>();

function quietLoopOf(loop: FrameLoop, codec: MarkCodec): FrameLoop | null {
  if (quietLoops.has(loop)) return quietLoops.get(loop) ?? null;
  const original = loop.frames.map(({ data }) => data);
  const payloads = quietPayloadsOf(codec, original);
  const frames = payloads?.map((data, index) => ({ ...(loop.frames[index] as ClipFrame), data }));
  const quiet = frames === undefined ? null : { ...loop, frames };
  if (payloads !== undefined) quietLoops.set(loop, quiet);
  return quiet;
}

export class Microphone implements VoiceCarrier {
  content: VoiceContent;
  markCodec: MarkCodec = 'opus';
  readonly source: LocalSource;
  readonly #sender: RtpSender;
  readonly #hasDtx: boolean;
  readonly #payloadBytes: number;
  #loop: FrameLoop | undefined;
  #loopIndex: number;
  #parameters: SendParameters | null = null;
  #sounds = OPUS;
  #hasLongHeaders = false;
  #silentFrames = DTX_FRAMES;
  #voice: Voice | undefined;
  #preferences: { readonly isTalking: boolean } | undefined;
  /** Mirrors `Voice.isBusy`, which would cost each packet a cache miss. */
  #isDiverted = false;
  #soundMs = 0;
  #isLoopLoud = false;
  /** Present while DTMF digits take the place of the audio. */
  #digits: DigitQueue | null = null;

  constructor({ hasDtx, rateBps, loop }: AudioProfile, source: LocalSource, sender: RtpSender, startFraction: number) {
    this.#loop = loop;
    this.content = loop === undefined ? 'tone' : 'loud';
    this.#loopIndex = Math.floor(startFraction * (loop?.frames.length ?? 0));
    this.source = source;
    this.#sender = sender;
    this.#hasDtx = hasDtx;
    this.#payloadBytes = Math.min(PAYLOAD_BYTES_MAX, Math.round((rateBps * AUDIO_FRAME_MS) / 8_000));
  }

  carry(voice: Voice, preferences: { readonly isTalking: boolean }): void {
    this.#voice = voice;
    this.#preferences = preferences;
  }

  isOpen(): boolean {
    return this.#parameters !== null && this.#preferences?.isTalking === true;
  }

  takeSoundMs(): number {
    const soundMs = this.#soundMs;
    this.#soundMs = 0;
    return soundMs;
  }

  divert(): void {
    this.#isDiverted = true;
  }

  setSending(parameters: SendParameters | null): void {
    if (parameters !== null && parameters.codec.name !== this.#parameters?.codec.name) this.#voice?.attach(this);
    this.#parameters = parameters;
    if (parameters === null) return;
    this.#hasLongHeaders = hasLongHeaders(parameters);
    this.#sounds = TELEPHONY[parameters.codec.name.toUpperCase()] ?? OPUS;
    this.markCodec = markCodecOf(parameters.codec.name) ?? 'opus';
    this.source.ticksPerMs = this.#sounds === OPUS ? 48 : 8;
    const quietLoop = this.content === 'loud' && this.#voice?.sendsMarks ? quietLoopOf(this.#loop as FrameLoop, this.markCodec) : null;
    if (quietLoop === null) return;
    this.#loop = quietLoop;
    this.content = 'quiet';
  }

  /** Returns when the digits will have ended, or null if telephone-events have not been negotiated. */
  sendDtmf(digits: string, nowMs: number): number | null {
    const format = this.#parameters?.dtmf;
    if (format === undefined) return null;
    const timing = { nowMs, clockRateHz: format.clockRateHz, timestampAt: (atMs: number) => this.source.timestampAt(atMs) };
    this.#digits ??= new DigitQueue();
    let endMs = nowMs;
    // Each digit takes its timestamp from the audio, whose clock rate may differ from that of the events.
    for (const digit of digits) endMs = this.#digits.add(digit, timing);
    return endMs;
  }

  #sendDigits(digits: DigitQueue, dueMs: number): number {
    const { source } = this;
    const sender = this.#sender;
    const parameters = this.#parameters;
    for (const { marker, timestamp, payload } of digits.takeDue(dueMs)) {
      if (parameters?.dtmf === undefined) break;
      sender.begin(
        parameters,
        this.#hasLongHeaders,
        source,
        (marker ? 0x80 : 0) | parameters.dtmf.payloadType,
        source.sequence++,
        timestamp,
      );
      const at = sender.payloadAt();
      sender.out.set(payload, at);
      sender.send(source, at + payload.length);
    }
    if (dueMs >= digits.quietUntilMs) this.#digits = null;
    return AUDIO_FRAME_MS;
  }

  /** Sends the packet that is due, and returns the time until the next. */
  capture(dueMs: number, isTalking: boolean): number {
    if (this.#digits !== null) return this.#sendDigits(this.#digits, dueMs);
    const parameters = this.#parameters;
    const isPaused = this.#hasDtx && !isTalking && this.#sounds === OPUS;
    const silentFrames = this.#silentFrames;
    this.#silentFrames = isPaused ? silentFrames + 1 : 0;
    if (parameters === null || (isPaused && silentFrames % DTX_FRAMES !== 0)) return AUDIO_FRAME_MS;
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
    if (this.#isDiverted && isTalking && this.#sendInsert(dueMs, level)) return this.#insertMs();
    if (level !== 0) sender.out[sender.extend(level, 1)] = isTalking ? TALKING_LEVEL : SILENT_LEVEL;
    if (isTalking && this.#loop !== undefined) return this.#sendFromLoop(this.#loop, dueMs);
    if (isTalking) this.#soundMs += AUDIO_FRAME_MS;
    const frame = isTalking ? this.#sounds.tone : this.#sounds.silence;
    const at = sender.payloadAt();
    let end = at + frame.length;
    // The low bits of a G.711 sample can carry a send time. In G.722, they would disturb the decoder's prediction.
    let hasFiller = this.#sounds !== TELEPHONY.G722;
    if (this.#sounds === OPUS) {
      const bytes = isPaused ? 0 : this.#payloadBytes;
      end = writeOpus(frame, bytes, sender.out, at);
      hasFiller = bytes >= frame.length + PADDING_HEADER_BYTES_MAX + STAMP_BYTES;
    } else sender.out.set(frame, at);
    if (hasFiller && dueMs >= source.stampDueMs) sender.stamp(source, end);
    sender.send(source, end);
    return AUDIO_FRAME_MS;
  }

  /** Marks have the packet time of a file, because one of its longer packets would otherwise cover their onset. */
  #insertMs(): number {
    const packetMs = this.#loop === undefined ? AUDIO_FRAME_MS : frameDurationMs(this.#loop, this.#loopIndex);
    return canCarryMark(this.markCodec, packetMs) ? packetMs : AUDIO_FRAME_MS;
  }

  /** Completes the packet with a part of a speaker mark or of a pause for one. Returns false if neither is due. */
  #sendInsert(dueMs: number, levelExtension: number): boolean {
    const voice = this.#voice as Voice;
    const sender = this.#sender;
    const payload = voice.replace(dueMs, this.#insertMs(), this.#payloadBytes, sender.nowMs - dueMs);
    this.#isDiverted = voice.isBusy;
    if (payload === null) return false;
    if (levelExtension !== 0) sender.out[sender.extend(levelExtension, 1)] = voice.isMarking ? MARK_LEVEL : SILENT_LEVEL;
    const at = sender.payloadAt();
    sender.out.set(payload, at);
    sender.send(this.source, at + payload.length);
    return true;
  }

  /** Recorded speech has no filler, but an Opus packet of one frame can be padded for a send time. */
  #sendFromLoop(loop: FrameLoop, dueMs: number): number {
    const { source } = this;
    const sender = this.#sender;
    const index = this.#loopIndex;
    this.#loopIndex = (index + 1) % loop.frames.length;
    const { data } = loop.frames[index] as ClipFrame;
    const isStamped = dueMs >= source.stampDueMs && this.#sounds === OPUS && ((data[0] as number) & OPUS_CODE_MASK) === 0;
    const at = sender.payloadAt();
    if (isStamped) {
      const end = writeOpus(data, data.length + PADDING_HEADER_BYTES_MAX + STAMP_BYTES, sender.out, at);
      sender.stamp(source, end);
      sender.send(source, end);
    } else {
      sender.out.set(data, at);
      sender.send(source, at + data.length);
    }
    const durationMs = frameDurationMs(loop, index);
    if (this.#voice !== undefined && index % LEVEL_FRAMES === 0)
      this.#isLoopLoud = payloadLevel(this.markCodec, data, 0, data.length) === 'loud';
    if (this.#isLoopLoud) this.#soundMs += durationMs;
    return durationMs;
  }
}
