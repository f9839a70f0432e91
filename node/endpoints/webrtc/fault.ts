// What ends a visit. Signalling is a chain of requests of which each builds on the last, so a failure is thrown to the
// chain's beginning (Dialogue.attempt) and is data from there on.

import type { ErrorFields } from '../../base/error-fields.ts';

export interface Failure {
  readonly side: 'target' | 'generator';
  readonly cause: string;
  readonly example: string;
  readonly fields?: ErrorFields | undefined;
  /** How long the target asks to be left alone. */
  readonly retryAfterMs?: number;
}

export class Fault extends Error {
  /** Null: the visit is over already, and has its reason. */
  readonly failure: Failure | null;

  constructor(failure: Failure | null) {
    super(failure?.example);
    this.failure = failure;
  }
}

const EXAMPLE_CHARACTERS = 300;

export const targetFault = (cause: string, example: string, fields?: ErrorFields): Fault =>
  new Fault({ side: 'target', cause, example: example.slice(0, EXAMPLE_CHARACTERS), fields });

export const generatorFault = (cause: string, example: string): Fault => new Fault({ side: 'generator', cause, example });

/** An offer or answer of ours; a peer connection that has none has told why. */
export async function described(description: Promise<string | null>): Promise<string> {
  const sdp = await description;
  if (sdp === null) throw new Fault(null);
  return sdp;
}
