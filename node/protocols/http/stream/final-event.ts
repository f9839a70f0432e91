// Learns the event with which the streams of one request usually end, such as `[DONE]`. If the scenario declares no end,
// that is the only evidence that a stream which closed cleanly was cut short.

import type { StreamEvent } from '../codec/event-stream.ts';

/** This many consecutive streams must end alike. */
const REPEATS_MIN = 3;
const SIGNATURE_LENGTH_MAX = 100;

/** A named event is recognized by its name, because its data often has totals or IDs. */
export const signatureOf = ({ type, data }: StreamEvent): string =>
  type === 'message' && data.length <= SIGNATURE_LENGTH_MAX ? data : type;

export class UsualFinalEvent {
  #signature = '';
  #repeats = 0;

  /** Records the last event of a stream. Returns whether it differs from the usual one. */
  record(signature: string): boolean {
    if (this.#repeats >= REPEATS_MIN) return signature !== this.#signature;
    this.#repeats = signature === this.#signature ? this.#repeats + 1 : 1;
    this.#signature = signature;
    return false;
  }
}
