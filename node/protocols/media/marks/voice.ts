// What one member of a meeting says. Its owner schedules marks and pauses, and the stream that currently sends the
// member's audio asks for the payloads that replace its own.

import { GUARD_MS, MARK_MS, type Mark, type MarkCodec, SPOKEN_LEAD_MS } from './format.ts';
import { canCarryMark, MarkPayloads, silentPayload } from './payloads.ts';
import type { VoiceContent } from './recording.ts';

/** The outgoing audio stream of a voice. */
export interface VoiceCarrier {
  /** Undefined if the codec or the packet time cannot carry marks. */
  readonly markCodec: MarkCodec | undefined;
  readonly content: VoiceContent;
  /** The stream is being sent and is not muted. */
  isOpen(): boolean;
  takeSoundMs(): number;
  /** From now on, the carrier must call `Voice.replace` for each packet, for as long as the voice is busy. */
  divert(): void;
}

interface Insert {
  /** Null for a pause. */
  readonly mark: Mark | null;
  readonly atMs: number;
  readonly onSent: ((latenessMs: number) => void) | null;
  payloads: MarkPayloads | null;
  /** If the next packet is due after this time, a part of the mark has been left out. */
  deadlineMs: number;
  latenessMs: number;
}

/** Allows for the rounding of due times. */
const GAP_MS_MAX = 1;
/** Limits the queue while no packets are sent. */
const INSERTS_MAX = 8;

export class Voice {
  readonly sendsMarks: boolean;
  #carrier: VoiceCarrier | null = null;
  readonly #inserts: Insert[] = [];
  #isMarking = false;

  constructor({ sendsMarks }: { readonly sendsMarks: boolean }) {
    this.sendsMarks = sendsMarks;
  }

  /** Audio is being sent and is not muted. */
  get isOpen(): boolean {
    return this.#carrier?.isOpen() === true;
  }

  get canMark(): boolean {
    return this.isOpen && this.#carrier?.markCodec !== undefined;
  }

  get content(): VoiceContent {
    return this.#carrier?.content ?? 'tone';
  }

  /** Returns how much of the audio since the last call was certainly audible, not counting marks. */
  takeSentSoundMs(): number {
    return this.#carrier?.takeSoundMs() ?? 0;
  }

  /**
   * Sends a mark whose onset is within 5 ms of `atMs`. `onSent` is called only if all of it was sent, with the greatest
   * lateness of its packets. Marks and pauses must be scheduled in the order of their times.
   */
  sendMark(mark: Mark, atMs: number, onSent: (latenessMs: number) => void): void {
    this.#schedule(mark, atMs, onSent);
  }

  /** Sends silence during another member's mark, because many simultaneous speakers make a mix clip. */
  yieldTo(atMs: number): void {
    this.#schedule(null, atMs, null);
  }

  #schedule(mark: Mark | null, atMs: number, onSent: Insert['onSent']): void {
    if (!this.canMark) return;
    if (this.#inserts.length === INSERTS_MAX) this.#inserts.shift();
    this.#inserts.push({ mark, atMs, onSent, payloads: null, deadlineMs: atMs + GUARD_MS / 2, latenessMs: 0 });
    this.#carrier?.divert();
  }

  // ---- for the carrier ----

  attach(carrier: VoiceCarrier): void {
    this.#carrier = carrier;
    this.#inserts.length = 0;
  }

  get isBusy(): boolean {
    return this.#inserts.length > 0;
  }

  /** The last payload from `replace` belongs to a mark, and not to a pause. */
  get isMarking(): boolean {
    return this.#isMarking;
  }

  /** Returns what replaces a payload of the given size, or null to keep it. The result must be copied at once. */
  replace(dueMs: number, packetMs: number, bytes: number, lateMs: number): Uint8Array | null {
    const inserts = this.#inserts;
    while (inserts.length > 0 && hasExpired(inserts[0] as Insert, dueMs)) inserts.shift();
    const insert = inserts[0];
    const codec = this.#carrier?.markCodec;
    const endMs = dueMs + packetMs;
    if (insert === undefined || codec === undefined || !canCarryMark(codec, packetMs)) return null;
    if (endMs <= insert.atMs - (insert.mark?.isSpoken ? SPOKEN_LEAD_MS : 0)) return null;
    this.#isMarking = insert.mark !== null;
    if (insert.mark === null || endMs <= insert.atMs) return silentPayload(codec, packetMs, bytes);
    insert.payloads ??= new MarkPayloads(insert.mark, codec, dueMs - insert.atMs);
    insert.deadlineMs = endMs + GAP_MS_MAX;
    insert.latenessMs = Math.max(insert.latenessMs, lateMs);
    if (endMs >= insert.atMs + MARK_MS) {
      inserts.shift();
      insert.onSent?.(insert.latenessMs);
    }
    return insert.payloads.next(packetMs, bytes);
  }
}

const hasExpired = ({ mark, atMs, deadlineMs }: Insert, dueMs: number): boolean =>
  mark === null ? dueMs >= atMs + MARK_MS : dueMs > deadlineMs;
