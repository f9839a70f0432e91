// Pure calculations for session timers (RFC 4028): the headers to send, the negotiated interval and refresher, and the
// times to refresh and to expire. The call acts on the results.

import { formatSessionExpires, parseMinSe, parseSessionExpires, tokenList } from './codec/headers.ts';
import { headerOf, type SipHeader, type SipMessage, type SipRequest, type SipResponse } from './codec/message.ts';
import { NEVER } from './transaction/machine.ts';
import type { SessionTimerOptions } from './types.ts';

export interface SipSessionTimer {
  readonly intervalMs: number;
  readonly isRefresher: boolean;
  /** Infinity if the peer is the refresher. */
  refreshAtMs: number;
  /** When the session counts as expired (section 10). */
  readonly expiresAtMs: number;
}

/** Any element may reject shorter intervals (section 4). */
const INTERVAL_S_MIN = 90;

/** `expiresS` is the configured interval, or the one that a 422 required. */
export function sessionTimerLines(options: SessionTimerOptions, expiresS: number): string {
  const refresher = options.refresher === 'local' ? 'uac' : 'uas';
  return `Session-Expires: ${formatSessionExpires({ seconds: expiresS, refresher })}\r\nMin-SE: ${options.minS}\r\n`;
}

/** Returns the Min-SE of a 422 in seconds (section 7.4), or null if it has none. */
export function requiredMinSeS(response: SipResponse): number | null {
  const value = headerOf(response, 'min-se');
  return value === undefined ? null : parseMinSe(value);
}

export function createSipSessionTimer(intervalS: number, isRefresher: boolean, nowMs: number): SipSessionTimer {
  const intervalMs = intervalS * 1000;
  const refreshAtMs = isRefresher ? nowMs + intervalMs / 2 : NEVER;
  return { intervalMs, isRefresher, refreshAtMs, expiresAtMs: nowMs + expiresAfterMs(intervalMs) };
}

/** The BYE is sent this long after the last refresh, so that it arrives before the session expires (section 10). */
const expiresAfterMs = (intervalMs: number): number => intervalMs - Math.min(32_000, intervalMs / 3);

/** Returns the timer negotiated by a 2xx to a local request, or null if there is none (section 7.2). */
export function sessionTimerOfResponse(response: SipResponse, nowMs: number): SipSessionTimer | null {
  const agreed = readSessionExpires(response);
  return agreed === null ? null : createSipSessionTimer(agreed.seconds, agreed.refresher !== 'uas', nowMs);
}

function readSessionExpires(message: SipMessage): { readonly seconds: number; readonly refresher: 'uac' | 'uas' | null } | null {
  const value = headerOf(message, 'session-expires');
  return value === undefined ? null : parseSessionExpires(value);
}

export type SessionTimerDecision =
  /** The interval is too short, so the response is 422 with Min-SE. */
  | { readonly kind: 'too-small'; readonly minS: number }
  | { readonly kind: 'none' }
  | { readonly kind: 'agreed'; readonly intervalS: number; readonly refresher: 'uac' | 'uas' };

/** Negotiates the timer for an incoming request (section 9). `options` is null if the agent has no session timer configured. */
export function negotiateSessionTimer(request: SipRequest, options: SessionTimerOptions | null): SessionTimerDecision {
  const supportsTimer = tokenList(request, 'supported').has('timer') || tokenList(request, 'require').has('timer');
  const requested = readSessionExpires(request);
  // Without local options, a timer is used only if the peer requires it, and on the peer's terms.
  if (options === null) {
    if (requested === null || !tokenList(request, 'require').has('timer')) return { kind: 'none' };
    if (requested.seconds < INTERVAL_S_MIN) return { kind: 'too-small', minS: INTERVAL_S_MIN };
    return { kind: 'agreed', intervalS: requested.seconds, refresher: requested.refresher ?? 'uac' };
  }
  if (requested !== null && supportsTimer && requested.seconds < options.minS) return { kind: 'too-small', minS: options.minS };
  if (!supportsTimer && requested === null) return { kind: 'none' };
  const minSe = headerOf(request, 'min-se');
  const floorS = Math.max(INTERVAL_S_MIN, options.minS, (minSe === undefined ? null : parseMinSe(minSe)) ?? 0);
  const preferredS = Math.max(options.expiresS, floorS);
  const intervalS = requested === null ? preferredS : Math.min(requested.seconds, preferredS);
  // A peer without timer support is never the refresher. Otherwise its choice takes precedence over the local one.
  const preferred = options.refresher === 'local' ? 'uas' : 'uac';
  return { kind: 'agreed', intervalS, refresher: supportsTimer ? (requested?.refresher ?? preferred) : 'uas' };
}

/** Returns the session timer headers for a 2xx. */
export function sessionTimerHeaders(decision: SessionTimerDecision): readonly SipHeader[] {
  if (decision.kind !== 'agreed') return [];
  const expires = { name: 'session-expires', value: formatSessionExpires({ seconds: decision.intervalS, refresher: decision.refresher }) };
  return decision.refresher === 'uac' ? [expires, { name: 'require', value: 'timer' }] : [expires];
}
