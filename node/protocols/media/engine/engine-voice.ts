// Carries a meeting member's voice on a stream of the packet engine. Ordinary packets never pass through here: the sound
// that was sent follows from the stream's position in its script.

import { type MarkCodec, markCodecOf } from '../marks/format.ts';
import { payloadLevel } from '../marks/level.ts';
import { canCarryMark, contentOf } from '../marks/payloads.ts';
import type { VoiceContent } from '../marks/recording.ts';
import type { Voice, VoiceCarrier } from '../marks/voice.ts';
import type { PacketScript, ScriptPacket } from '../packet-script.ts';
import type { EngineShared } from './engine-context.ts';
import { PACKETS_SENT } from './engine-rows.ts';

/** The milliseconds of sound in each packet of a script, or NaN until a stream has sent it. */
const soundByScript = new WeakMap<PacketScript, Float32Array>();

function packetMsOf({ packets, cycleTicks, clockRateHz }: PacketScript, index: number): number {
  const ticks = (packets[index + 1]?.timestamp ?? cycleTicks) - (packets[index] as ScriptPacket).timestamp;
  return (ticks * 1000) / clockRateHz;
}

/** Audio in a codec of unknown level is not certainly audible, and the Opus pattern decodes to almost nothing. */
function soundMsOf(script: PacketScript, index: number): number {
  const codec = markCodecOf(script.codec);
  const { payload } = script.packets[index] as ScriptPacket;
  const isLoud = codec !== undefined && (script.isPattern ? codec !== 'opus' : payloadLevel(codec, payload, 0, payload.length) === 'loud');
  return isLoud ? packetMsOf(script, index) : 0;
}

export class EngineVoice implements VoiceCarrier {
  readonly markCodec: MarkCodec | undefined;
  readonly #voice: Voice;
  readonly #id: number;
  readonly #script: PacketScript;
  readonly #shared: EngineShared;
  readonly #soundMs: Float32Array;
  #isOpen = true;
  /** The sent packets that have been accounted for, or that were not from the script. */
  #countedPackets = 0;

  constructor(voice: Voice, id: number, script: PacketScript, shared: EngineShared) {
    const codec = markCodecOf(script.codec);
    this.markCodec =
      codec !== undefined && script.packets.some((_, index) => canCarryMark(codec, packetMsOf(script, index))) ? codec : undefined;
    this.#voice = voice;
    this.#id = id;
    this.#script = script;
    this.#shared = shared;
    this.#soundMs = soundByScript.get(script) ?? new Float32Array(script.packets.length).fill(Number.NaN);
    soundByScript.set(script, this.#soundMs);
    voice.attach(this);
  }

  get content(): VoiceContent {
    return contentOf(this.#script);
  }

  isOpen(): boolean {
    return this.#isOpen;
  }

  setOpen(isOpen: boolean): void {
    if (isOpen !== this.#isOpen) this.#countedPackets = this.#shared.rows.get(this.#id, PACKETS_SENT);
    this.#isOpen = isOpen;
    if (isOpen && this.#voice.isBusy) this.divert();
  }

  /** Notes a sent packet that was not from the script. */
  excludePacket(): void {
    this.#countedPackets++;
  }

  takeSoundMs(): number {
    if (!this.#isOpen) return 0;
    const sentPackets = this.#shared.rows.get(this.#id, PACKETS_SENT);
    const soundMs = this.#soundMs;
    let index = this.#shared.pacer.nextPacket(this.#id);
    let sumMs = 0;
    for (; this.#countedPackets < sentPackets; this.#countedPackets++) {
      index = (index || soundMs.length) - 1;
      if (Number.isNaN(soundMs[index])) soundMs[index] = soundMsOf(this.#script, index);
      sumMs += soundMs[index] as number;
    }
    return sumMs;
  }

  divert(): void {
    this.#shared.pacer.setDiverted(this.#id, true);
  }

  /** Returns the payload for a diverted packet, and ends the diversion when the voice has nothing more to insert. */
  payloadFor(index: number, dueMs: number, lateMs: number): Uint8Array {
    const { payload } = this.#script.packets[index] as ScriptPacket;
    const replacement = this.#voice.replace(dueMs, packetMsOf(this.#script, index), payload.length, lateMs);
    if (replacement !== null) this.excludePacket();
    if (!this.#voice.isBusy) this.#shared.pacer.setDiverted(this.#id, false);
    return replacement ?? payload;
  }
}
