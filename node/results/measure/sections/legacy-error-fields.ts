// Recovers the fields of an error from its example, for runs and nodes of releases that recorded no fields. The patterns
// match the sentences of those releases and must not follow changes to today's messages.

import type { ErrorFields, ErrorStage } from '../../../base/error-fields.ts';
import { tlsFields } from '../../../base/network-cause.ts';
import type { VerdictReason } from '../../schemas/summary-types.ts';

const STAGES: readonly (readonly [RegExp, ErrorStage])[] = [
  [/: no connection (within|for) /, 'connect'],
  [/: no answer of the gatekeeper/, 'ras'],
  [/: no answer to the upgrade |^the upgrade was answered with /, 'upgrade'],
  [/^offer answered /, 'signaling'],
];

/** `NAME at HOST:PORT: ...` of most clients, Node's own message, and `HOST:PORT: CODE` of H.323. */
const ADDRESSES = [/(?:^| )at (\S+): /, /ECONNREFUSED (\S+:\d+)/, /^(\S+:\d+): E[A-Z]+/];
const REQUEST = /^(offer) answered |^(.+?) at \S+: /;

export function legacyErrorFields(cause: string, example: string): ErrorFields {
  const stage = STAGES.find(([pattern]) => pattern.test(example))?.[1];
  const address = ADDRESSES.map((pattern) => pattern.exec(example)?.[1]).find((found) => found !== undefined);
  const [, offer, request = offer] = REQUEST.exec(example) ?? [];
  const message = example.replace(/^(?:.*? )?at \S+: /, '');
  return {
    ...(stage && { stage }),
    ...(address && { address }),
    ...(request && { request }),
    ...(cause === 'tls' && tlsFields({ message })),
  };
}

/** The same for the `cause` of a verdict reason. */
export const legacyReasonCause = ({ code, message }: VerdictReason): VerdictReason['cause'] =>
  code === 'unplaceable' && message.includes('millicores') ? 'capacity' : undefined;
