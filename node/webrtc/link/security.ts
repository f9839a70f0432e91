// What stands on the path that ICE has found: DTLS, SRTP, and data channels where there are any. There are two:
// own-security.ts, and library-security.ts for what that cannot do. Each tells the link's listener by itself of keys,
// packets and channels.

import type { Clock } from '../../base/clock.ts';
import type { PacketScratch } from '../../media/packet-scratch.ts';
import type { Receiver } from './ports.ts';
import type { Link, LinkInit, LinkParameters } from './types.ts';

export interface SecurityInit extends Pick<LinkInit, 'listener' | 'timeoutMs'> {
  readonly clock: Clock;
  readonly out: PacketScratch;
}

/** The link, as seen from above it. */
export interface Carrier {
  send(datagram: Uint8Array): void;
  /** `what` goes on a sentence that begins with the peer. */
  ended(cause: string, what: string): void;
}

/** Receives DTLS and SRTP, also before `start`. */
export interface Security extends Receiver, Pick<Link, 'sendRtp' | 'sendRtcp'> {
  readonly fingerprints: LinkParameters['fingerprints'];
  /** Once, when there is a path. */
  start(remote: LinkParameters, carrier: Carrier): void;
  /** Tells the peer. False: that takes a moment, and the carrier is needed until `free`. */
  close(): boolean;
  free(): void;
}

/** Datagrams that are kept of a peer who begins DTLS before we have its answer or a path. */
export const EARLY_MAX = 4;

// RFC 7983, 7, and RFC 5761, 4.
export const isDtls = (first: number): boolean => first >= 20 && first < 64;
export const isMedia = (first: number): boolean => first >> 6 === 2;
export const isRtcp = (bytes: Uint8Array, start: number): boolean => (bytes[start + 1] as number) >> 5 === 6;

type Ending = readonly [cause: string, what: string];

export const wrongCertificate = (shown: string): Ending => [
  'dtls-fingerprint',
  `showed a certificate that is not the one of its a=fingerprint, but ${shown}`,
];

export function timeIsUp(timeoutMs: number, hasHeard: boolean, isClient: boolean): Ending {
  if (hasHeard)
    return ['dtls-timeout', `began DTLS and did not finish in ${timeoutMs} ms: it is overloaded, or large packets are lost (MTU)`];
  const missed = isClient ? 'did not answer our ClientHello' : 'sent no ClientHello, although its a=setup says that it would';
  return ['dtls-no-answer', `answered ICE, but in ${timeoutMs} ms ${missed}`];
}
