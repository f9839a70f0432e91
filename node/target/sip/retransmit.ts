// SIP retransmission with exponential backoff (RFC 3261, 17.1.2.2 and 13.3.1.4). The interval starts at T1 and doubles
// up to a limit, until the transaction times out.

import type { TargetClock } from '../clock.ts';

const T1_MS = 500;
const T2_MS = 4_000;
/** 64 * T1: the time for which a transaction waits and is remembered. */
export const LIFETIME_MS = 64 * T1_MS;

/** Schedules the retransmissions and returns a function that stops them. The caller sends the first copy. */
export function retransmit(clock: TargetClock, resend: () => void, onTimeout = (): void => {}, intervalMsMax = T2_MS): () => void {
  const endsAtMs = clock.nowMs() + LIFETIME_MS;
  let cancel = (): void => {};
  const schedule = (intervalMs: number): void => {
    const remainingMs = endsAtMs - clock.nowMs();
    cancel = clock.after(Math.max(1, Math.min(intervalMs, remainingMs)), () => {
      if (remainingMs <= intervalMs) return onTimeout();
      resend();
      schedule(Math.min(2 * intervalMs, intervalMsMax));
    });
  };
  schedule(T1_MS);
  return () => cancel();
}
