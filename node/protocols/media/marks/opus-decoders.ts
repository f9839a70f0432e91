// Provides Opus decoders for mono at 8 kHz. The library creates them asynchronously, but a stream needs one while it
// handles a packet, so a few are always kept ready.

import type { OpusDecoderHandle } from 'libopus-wasm';

/** If more streams begin at once, the others miss their first packet. */
const SPARE_COUNT = 16;
/** Limits the memory to about 50 MB. One core could not decode this many streams anyway. */
export const OPUS_DECODERS_MAX = 2_000;

const spares: OpusDecoderHandle[] = [];
let openCount = 0;
let hasFailed = false;
let refilling: Promise<void> | undefined;

export class OpusStreamDecoder {
  readonly #handle: OpusDecoderHandle;

  constructor(handle: OpusDecoderHandle) {
    this.#handle = handle;
    openCount++;
  }

  /** Writes at most 120 ms of samples and returns their number, which is 0 for a damaged packet. */
  decode(bytes: Uint8Array, start: number, end: number, into: Int16Array): number {
    try {
      const samples = this.#handle.decode(bytes.subarray(start, end));
      into.set(samples);
      return samples.length;
    } catch {
      return 0;
    }
  }

  close(): void {
    this.#handle.free();
    openCount--;
  }
}

async function refill(): Promise<void> {
  try {
    const { createDecoder } = await import('libopus-wasm');
    while (spares.length < SPARE_COUNT) spares.push(await createDecoder({ sampleRate: 8000, channels: 1 }));
    refilling = undefined;
  } catch {
    // WebAssembly needs more address space than some limits allow. The listeners are then reported as unverified.
    hasFailed = true;
  }
}

/** The first call blocks the thread for some tens of milliseconds, so it should precede the media. Never rejects. */
export function loadOpusDecoders(): Promise<void> {
  refilling ??= refill();
  return refilling;
}

/** Returns null if no decoder can be had, and undefined if one will be ready soon. */
export function openOpusDecoder(): OpusStreamDecoder | null | undefined {
  if (hasFailed || openCount >= OPUS_DECODERS_MAX) return null;
  const handle = spares.pop();
  void loadOpusDecoders();
  return handle && new OpusStreamDecoder(handle);
}
