// Learns each server's keep-alive timeout from the idle connections that it closes. Such a close is observed many times
// before one races with a request, so a server that was never seen closing an idle connection is assumed not to. The
// longest idle time is used, because a restart closes connections early and must not make later failures look like
// keep-alive timeouts.

/** Margin for servers that sweep idle connections periodically rather than at an exact time. */
const TIMEOUT_MARGIN = 0.8;

export class IdleTimeouts {
  readonly #longestMs = new Map<string, number>();

  recordIdleClose(origin: string, idleMs: number): void {
    this.#longestMs.set(origin, Math.max(idleMs, this.#longestMs.get(origin) ?? 0));
  }

  /** Returns true if the server may be closing a connection that has been idle this long. */
  mayHaveExpired(origin: string, idleMs: number): boolean {
    return idleMs >= TIMEOUT_MARGIN * (this.#longestMs.get(origin) ?? Number.POSITIVE_INFINITY);
  }
}
