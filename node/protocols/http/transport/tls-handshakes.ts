// Counts the TLS handshakes with a target by what they negotiated, which decides how much work they cause on both sides.

import type { EphemeralKeyInfo, TLSSocket } from 'node:tls';
import type { Trace } from '../../../base/trace/trace.ts';
import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { type NegotiatedTls, negotiatedOf, negotiatedTags, negotiatedText } from '../../../stats/metrics/tls-metrics.ts';
import type { Recorder } from '../../../stats/stats-types.ts';

/** The names are OpenSSL's. `keyExchange` and `alpn` are empty if there was none. */
export interface TlsHandshake extends NegotiatedTls {
  readonly isResumed: boolean;
}

export interface HandshakeObserver {
  /** Call it once for each successful handshake with a target. */
  readonly onHandshake?: ((handshake: TlsHandshake) => void) | undefined;
}

export function handshakeCounter(recorder: Recorder, trace?: Trace): (handshake: TlsHandshake) => void {
  const counters = new Map<string, ReturnType<Recorder['counter']>>();
  return (negotiated) => {
    const { version, cipher, keyExchange, alpn, isResumed } = negotiated;
    const handshake = isResumed ? 'resumed' : 'full';
    const key = `${version} ${cipher} ${keyExchange} ${alpn} ${handshake}`;
    let counter = counters.get(key);
    if (counter === undefined) {
      counter = recorder.counter(METRIC.handshakes, { ...negotiatedTags(negotiated), handshake });
      counters.set(key, counter);
    }
    counter.add(1);
    trace?.({
      kind: 'state',
      protocol: 'tls',
      text: `${handshake} handshake: ${negotiatedText(negotiatedOf(negotiatedTags(negotiated)))}`,
    });
  };
}

/** Reports the handshake of a socket that is still connecting, once it has succeeded. */
export function reportHandshake({ onHandshake }: HandshakeObserver, socket: TLSSocket): void {
  if (onHandshake === undefined) return;
  socket.once('secureConnect', () => {
    const version = socket.getProtocol() ?? '';
    const { type, name = '', size } = socket.getEphemeralKeyInfo() as Partial<EphemeralKeyInfo>;
    onHandshake({
      version,
      cipher: socket.getCipher().name,
      // Node gives only the size of a finite field group.
      keyExchange: type === 'DH' && version === 'TLSv1.3' ? `ffdhe${size}` : name,
      alpn: socket.alpnProtocol || '',
      isResumed: socket.isSessionReused(),
    });
  });
}
