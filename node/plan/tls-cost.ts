// What TLS costs a load generator, for the estimates of the plan. The benchmark `tls-plan` compares the CPU times with
// measurements, and `ws-memory` the memory. They apply to the fast path, a P-256 certificate and X25519.

/** CPU time in milliseconds. */
export const TLS_CPU_MS = {
  /** A whole request on an open connection. */
  http1Request: 0.019,
  http2Request: 0.021,
  /**
   * Opening and closing a connection, with a full handshake. A resumed one still has the key exchange. The value lies
   * between the cost in a saturated worker and the higher one of single arrivals.
   */
  connection: 0.95,
} as const;

/** Resident memory of a listener on the lightweight WebSocket client. With TLS 1.2 or a client certificate, it keeps OpenSSL's state. */
export const LISTENER_KB = { plain: 5.4, secure: 5.4, openSsl: 40 } as const;

export const isSecureUrl = (url: string): boolean => /^(https|wss):/i.test(url);
