// Session timers (RFC 4028): the headers to send, the negotiated interval and refresher, and the times to refresh and to
// expire. The call acts on them.

import { formatSessionExpires, parseMinSe, parseSessionExpires, type SessionExpires, tokenList } from './codec/headers.ts';
import { headerOf, type SipHeader, type SipMessage, type SipRequest, type SipResponse } from './codec/message.ts';
import { NEVER } from './transaction/machine.ts';

/** Any element may reject shorter intervals (section 4). */
export const INTERVAL_S_MIN = 90;

export class SessionTimer {
  /** Infinity unless the local side is the refresher. */
  refreshAtMs = NEVER;
  /** When to send the BYE, so that it arrives before the session expires (section 10). */
  expiresAtMs = NEVER;
  /** Evaluated only if a session timer needs it. */
  peerAllowsUpdate = false;
  /** False if only the peer can ask for a timer. */
  readonly #isRequested: boolean;
  /** The interval and the refresher to request. Once they are agreed, each refresh states them again (section 7.4). */
  #intervalS: number;
  #isRefresher: boolean;

  constructor(requestedS: number | null) {
    this.#isRequested = requestedS !== null;
    this.#intervalS = requestedS ?? 0;
    this.#isRefresher = this.#isRequested;
  }

  get refreshMethod(): 'UPDATE' | 'INVITE' {
    return this.#isRequested && this.peerAllowsUpdate ? 'UPDATE' : 'INVITE';
  }

  start(intervalS: number, isRefresher: boolean, nowMs: number): void {
    const intervalMs = intervalS * 1000;
    this.#intervalS = intervalS;
    this.#isRefresher = isRefresher;
    this.refreshAtMs = isRefresher ? nowMs + intervalMs / 2 : NEVER;
    this.expiresAtMs = nowMs + intervalMs - Math.min(32_000, intervalMs / 3);
  }

  stop(): void {
    this.refreshAtMs = NEVER;
    this.expiresAtMs = NEVER;
  }

  /** Takes the 2xx for a local request. One that answers a refresh without a timer turns the timer off (section 7.2). */
  applyResponse(response: SipResponse, nowMs: number, isRefresh: boolean): void {
    const agreed = readSessionExpires(response);
    if (agreed !== null) this.start(agreed.seconds, agreed.refresher !== 'uas', nowMs);
    else if (isRefresh) this.stop();
  }

  /** Returns the headers of a local INVITE or UPDATE. */
  lines(): string {
    if (!this.#isRequested && this.expiresAtMs === NEVER) return '';
    const expires = formatSessionExpires({ seconds: this.#intervalS, refresher: this.#isRefresher ? 'uac' : 'uas' });
    return `Session-Expires: ${expires}\r\nMin-SE: ${INTERVAL_S_MIN}\r\n`;
  }

  /** Raises the interval to the Min-SE of a 422 (section 7.4). Returns false if that much was already requested. */
  lengthen(response: SipResponse): boolean {
    const requiredS = parseMinSe(headerOf(response, 'min-se') ?? '') ?? 0;
    if (requiredS <= this.#intervalS) return false;
    this.#intervalS = requiredS;
    return true;
  }
}

const readSessionExpires = (message: SipMessage): SessionExpires | null => parseSessionExpires(headerOf(message, 'session-expires') ?? '');

export type SessionTimerDecision =
  /** The interval is too short, so the response is 422 with Min-SE. */
  | { readonly kind: 'too-small' }
  | { readonly kind: 'none' }
  | { readonly kind: 'agreed'; readonly intervalS: number; readonly refresher: 'uac' | 'uas' };

/** Negotiates the timer for an incoming request (section 9). `localS` is null if the agent has no session timer configured. */
export function negotiateSessionTimer(request: SipRequest, localS: number | null): SessionTimerDecision {
  const supportsTimer = tokenList(request, 'supported').has('timer') || tokenList(request, 'require').has('timer');
  const requested = readSessionExpires(request);
  // Without a local interval, a timer is used only if the peer requires it, and on the peer's terms.
  if (localS === null) {
    if (requested === null || !tokenList(request, 'require').has('timer')) return { kind: 'none' };
    if (requested.seconds < INTERVAL_S_MIN) return { kind: 'too-small' };
    return { kind: 'agreed', intervalS: requested.seconds, refresher: requested.refresher ?? 'uac' };
  }
  if (requested !== null && supportsTimer && requested.seconds < INTERVAL_S_MIN) return { kind: 'too-small' };
  if (!supportsTimer && requested === null) return { kind: 'none' };
  const preferredS = Math.max(localS, parseMinSe(headerOf(request, 'min-se') ?? '') ?? 0);
  const intervalS = requested === null ? preferredS : Math.min(requested.seconds, preferredS);
  // A peer without timer support is never the refresher. Otherwise its choice takes precedence over the local one.
  return { kind: 'agreed', intervalS, refresher: supportsTimer ? (requested?.refresher ?? 'uas') : 'uas' };
}

/** Returns the session timer headers for a 2xx. */
export function sessionTimerHeaders(decision: SessionTimerDecision): readonly SipHeader[] {
  if (decision.kind !== 'agreed') return [];
  const expires = { name: 'session-expires', value: formatSessionExpires({ seconds: decision.intervalS, refresher: decision.refresher }) };
  return decision.refresher === 'uac' ? [expires, { name: 'require', value: 'timer' }] : [expires];
}
