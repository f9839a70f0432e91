// Converts the failures of SIP requests, and unusable URIs, into the errors that end a visit.

import { parseUri } from '../../../../protocols/sip/codec/uri.ts';
import { sipCallFailure } from '../../../../protocols/sip/endpoint/failure-cause.ts';
import type { SipFailure } from '../../../../protocols/sip/types.ts';
import { VisitError, visitGeneratorError } from '../../visit-error.ts';

export function sipVisitError(method: 'INVITE' | 'REGISTER', failure: SipFailure): VisitError {
  const { side, cause, detail, fields, retryAfterMs } = sipCallFailure(failure);
  const prefix = method === 'REGISTER' ? 'register-' : '';
  return new VisitError({ side, cause: prefix + cause, example: `${method}: ${detail}`, fields, retryAfterMs: retryAfterMs ?? 0 });
}

/** A URI can come from a data file or a captured value, which validation does not see. */
export function requireUri(uri: string): string {
  if (/\s/.test(uri) || parseUri(uri) === null) throw visitGeneratorError('cannot-render', `not a SIP URI: ${JSON.stringify(uri)}`);
  return uri;
}
