// Decides what a muted audio stream sends in place of each packet of its script: encoded silence at the full packet rate,
// or occasional comfort noise (RFC 3389) or Opus DTX frames (RFC 7587, 3.1.3). Timestamps follow the script, and only
// packets that are sent use a sequence number.

import type { PacketScript } from '../packet-script.ts';

/** The static payload type of comfort noise at 8,000 Hz. Peers send it during silence even if it was not negotiated. */
export const COMFORT_NOISE = 13;

/** `comfort-noise` requires Opus, or that the peer has accepted the CN format. */
export type SilenceMode = 'silence' | 'comfort-noise';

/** Voice activity detectors keep sending for about this long after speech. Receivers also need it to validate a new source. */
const HANGOVER_MS = 200;
/** The interval of Opus DTX. It must stay below the shortest silence that receivers count as a gap in delivery. */
const UPDATE_INTERVAL_MS = 400;
/** A noise level of -70 dBov, without spectral information. */
const NOISE_LEVEL = Uint8Array.of(70);
/** The constant-rate codecs repeat this to fill a packet. In G.722, a larger code would build up an offset that mixers take for speech. */
const SILENT_FRAMES: Readonly<Record<string, string>> = { PCMU: 'ff', PCMA: 'd5', G722: 'ff', G729: '785280a000fac20007d6' };
/** The TOC byte for any number of CELT frames of 10 ms (RFC 6716, 3.2.5), and a silent frame. */
const OPUS_TOC = 0xf3;
const OPUS_SILENT_FRAME = 'fffe';
const OPUS_FRAME_MS = 10;
const OPUS_FRAMES_MAX = 12;

export interface SilencePacket {
  readonly payload: Uint8Array;
  /** Null for the payload type of the audio codec. */
  readonly payloadType: number | null;
}

const packetsByScript = new WeakMap<PacketScript, { readonly silence: SilencePacket; readonly update: SilencePacket }>();

function createPackets({ codec, packets, cycleMs }: PacketScript): { silence: SilencePacket; update: SilencePacket } {
  if (codec !== 'opus') {
    const payload = Buffer.alloc(packets[0]?.payload.length ?? 0, SILENT_FRAMES[codec] ?? '00', 'hex');
    return { silence: { payload, payloadType: null }, update: { payload: NOISE_LEVEL, payloadType: COMFORT_NOISE } };
  }
  const frames = Math.min(OPUS_FRAMES_MAX, Math.max(1, Math.round(cycleMs / packets.length / OPUS_FRAME_MS)));
  // Frames of zero length mean DTX (RFC 6716, 3.2.1).
  const header = Uint8Array.of(OPUS_TOC, frames);
  const payload = Buffer.concat([header, Buffer.from(OPUS_SILENT_FRAME.repeat(frames), 'hex')]);
  return { silence: { payload, payloadType: null }, update: { payload: header, payloadType: null } };
}

/** Returns encoded silence with the codec and packet time of the script. */
export const silentPayloadOf = (script: PacketScript): Uint8Array => createPackets(script).silence.payload;

export class Silence {
  readonly #packets: ReturnType<typeof createPackets>;
  #mode: SilenceMode | null = null;
  #hangoverEndMs = 0;
  #updateAtMs = 0;
  /** Packets have been left out, so the next audio packet begins a talkspurt and needs the marker bit (RFC 3551, 4.1). */
  #isDiscontinuous = false;

  constructor(script: PacketScript) {
    this.#packets = packetsByScript.get(script) ?? createPackets(script);
    packetsByScript.set(script, this.#packets);
  }

  /** Null ends the mute. Returns whether the stream's next packet still has to go through `next`. */
  setMode(mode: SilenceMode | null, nowMs: number): boolean {
    if (this.#mode === null) this.#hangoverEndMs = nowMs + HANGOVER_MS;
    this.#mode = mode;
    return this.isActive;
  }

  get isMuted(): boolean {
    return this.#mode !== null;
  }

  get isActive(): boolean {
    return this.isMuted || this.#isDiscontinuous;
  }

  /** Returns what replaces the packet that is due: nothing (null), another packet, or the packet itself with the marker bit. */
  next(dueMs: number): SilencePacket | 'talkspurt' | null {
    if (this.#mode === null) {
      this.#isDiscontinuous = false;
      return 'talkspurt';
    }
    if (this.#mode === 'silence' || (dueMs < this.#hangoverEndMs && !this.#isDiscontinuous)) return this.#packets.silence;
    if (this.#isDiscontinuous && dueMs < this.#updateAtMs) return null;
    this.#isDiscontinuous = true;
    this.#updateAtMs = dueMs + UPDATE_INTERVAL_MS;
    return this.#packets.update;
  }
}
