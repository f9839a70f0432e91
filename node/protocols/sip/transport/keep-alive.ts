// Keeps the way back from a registrar open over UDP. NATs and cloud firewalls forget an idle flow long before a registration is
// refreshed (EC2 after 30 to 180 s), and incoming calls would then be dropped. Like many phones, the stack sends CRLF CRLF, which
// a server ignores (RFC 3261, 7.5). Registrations that share a socket and a registrar share one keep-alive.

import type { SipCore } from '../core.ts';
import type { SipPath } from '../path.ts';

/** The interval that RFC 5626, 4.4.2 recommends for UDP. */
const INTERVAL_MS_MIN = 24_000;
const INTERVAL_MS_MAX = 29_000;

export function startKeepAlive(core: SipCore, path: SipPath): void {
  const atMs = core.clock.nowMs() + INTERVAL_MS_MIN + core.random() * (INTERVAL_MS_MAX - INTERVAL_MS_MIN);
  const timer = core.clock.at(atMs, () => {
    path.send('\r\n\r\n');
    startKeepAlive(core, path);
  });
  core.keepAlives.set(path, timer);
}

export function stopKeepAlive(core: SipCore, path: SipPath): void {
  const timer = core.keepAlives.get(path);
  if (timer !== undefined) core.clock.cancel(timer);
  core.keepAlives.delete(path);
}
