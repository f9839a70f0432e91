// The times of TCP keep-alive (RFC 9293, 3.8.4) on both back ends. Without probes, a firewall or NAT forgets a quiet
// connection, and drops what the target sends later.

/** The idle time before a probe, and the interval between unanswered ones. Both are Chromium's. */
export const KEEP_ALIVE_MS = 45_000;
/** The default of Linux. */
export const KEEP_ALIVE_PROBES_MAX = 9;
/** Keep-alive is turned on at this age of a connection, so that short ones spend no system calls on it. */
export const KEEP_ALIVE_START_MS = 10_000;
