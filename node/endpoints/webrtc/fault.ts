// The error that ends a visit. Each signaling request depends on the previous one, so a failure is thrown up to
// `SignalingClient.attempt` and handled as a value from there.

import type { ErrorFields } from '../../base/error-fields.ts';

export interface Failure {
  readonly side: 'target' | 'generator';
  readonly cause: string;
  readonly example: string;
  readonly fields?: ErrorFields | undefined;
  /** Minimum delay before a retry, as requested by the target. */
  readonly retryAfterMs?: number;
}

export class Fault extends Error {
  /** Null if the visit has already ended for another reason. */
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

/** Awaits a local offer or answer and throws if there is none. The peer connection has already reported the cause. */
export async function described(description: Promise<string | null>): Promise<string> {
  const sdp = await description;
  if (sdp === null) throw new Fault(null);
  return sdp;
}
