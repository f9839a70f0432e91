// Session timers on the called side (RFC 4028, sections 7 and 9). They are honored if the caller requests them, but
// never requested. The caller chooses the refresher, and is the default. As the refresher, the target sends UPDATE at
// half the interval; if a refresh does not arrive, the call ends.

import { parseSessionExpires, tokenList } from '../../protocols/sip/codec/headers.ts';
import { headerOf, type SipHeader, type SipMessage, type SipRequest } from '../../protocols/sip/codec/message.ts';

/** The minimum session interval (RFC 4028, section 5). */
const MIN_SE_S = 90;
export const MIN_SE_HEADER: SipHeader = { name: 'min-se', value: String(MIN_SE_S) };

export interface SessionTimer {
  readonly seconds: number;
  /** As in the response header, where the caller is the UAC. */
  readonly refresher: 'uac' | 'uas';
  readonly headers: readonly SipHeader[];
}

/** Returns the timer that a request asks for, null for none, or 422 if the interval is too short. An unparsable header counts as none. */
export function sessionTimerOf(request: SipRequest): SessionTimer | null | 422 {
  const value = headerOf(request, 'session-expires');
  const requested = value === undefined ? null : parseSessionExpires(value);
  if (requested === null) return null;
  const isSupported = tokenList(request, 'supported').has('timer') || tokenList(request, 'require').has('timer');
  if (requested.seconds < MIN_SE_S && isSupported) return 422;
  const seconds = Math.max(requested.seconds, MIN_SE_S);
  const refresher = isSupported ? (requested.refresher ?? 'uac') : 'uas';
  const header = { name: 'session-expires', value: `${seconds};refresher=${refresher}` };
  return { seconds, refresher, headers: refresher === 'uac' ? [header, { name: 'require', value: 'timer' }] : [header] };
}

/** Returns the headers of the UPDATE with which the target refreshes a session. */
export const refreshHeaders = (seconds: number): SipHeader[] => [
  { name: 'session-expires', value: `${seconds};refresher=uac` },
  { name: 'supported', value: 'timer' },
];

export const refreshedSecondsOf = (response: SipMessage, requested: number): number =>
  Math.max(MIN_SE_S, parseSessionExpires(headerOf(response, 'session-expires') ?? '')?.seconds ?? requested);
