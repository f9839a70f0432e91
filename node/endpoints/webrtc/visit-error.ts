// The error that ends a visit. Each signaling request depends on the previous one, so a failure is thrown up to
// `SignalingClient.attempt` and handled as a value from there.

import type { ErrorFields } from '../../base/error-fields.ts';

export interface VisitFailure {
  readonly side: 'target' | 'generator';
  readonly cause: string;
  readonly example: string;
  readonly fields?: ErrorFields | undefined;
  /** Minimum delay before a retry, as requested by the target. */
  readonly retryAfterMs?: number;
}

export class VisitError extends Error {
  /** Null if the visit has already ended for another reason. */
  readonly failure: VisitFailure | null;

  constructor(failure: VisitFailure | null) {
    super(failure?.example);
    this.failure = failure;
  }
}

const EXAMPLE_CHARACTERS = 300;

export const visitTargetError = (cause: string, example: string, fields?: ErrorFields): VisitError =>
  new VisitError({ side: 'target', cause, example: example.slice(0, EXAMPLE_CHARACTERS), fields });

export const visitGeneratorError = (cause: string, example: string): VisitError => new VisitError({ side: 'generator', cause, example });

/** Awaits a local offer or answer and throws if there is none. The peer connection has already reported the cause. */
export async function requireDescription(description: Promise<string | null>): Promise<string> {
  const sdp = await description;
  if (sdp === null) throw new VisitError(null);
  return sdp;
}
