// Provides DTLS and SRTP with the OpenSSL in the Node binary. Packets are decrypted and encrypted in place. Data
// channels are not supported, and anything sent on them is ignored.

import type { OpenSsl } from '../../media/openssl.ts';
import { SRTP_NOT_AUTHENTIC, SRTP_REPLAYED, SrtpReceiver, SrtpSender } from '../../wire/srtp.ts';
import { Dtls } from './dtls.ts';
import { setupAgainst } from './parameters.ts';
import { type Carrier, EARLY_MAX, isDtls, isRtcp, type Security, type SecurityInit } from './security.ts';
import type { LinkParameters } from './types.ts';

export class OwnSecurity implements Security {
  readonly fingerprints: Security['fingerprints'];
  readonly #init: SecurityInit;
  readonly #library: OpenSsl;
  readonly #early: Uint8Array[] = [];
  #carrier: Carrier | null = null;
  #dtls: Dtls | null = null;
  #sender: SrtpSender | null = null;
  #receiver: SrtpReceiver | null = null;

  constructor(init: SecurityInit, library: OpenSsl, fingerprints: Security['fingerprints']) {
    this.#init = init;
    this.#library = library;
    this.fingerprints = fingerprints;
  }

  start(remote: LinkParameters, carrier: Carrier): void {
    const { clock, listener, timeoutMs } = this.#init;
    const library = this.#library;
    this.#carrier = carrier;
    this.#dtls = new Dtls({
      clock,
      library,
      carrier,
      timeoutMs,
      isClient: setupAgainst(remote) === 'active',
      fingerprints: remote.fingerprints,
      onKeys: (ours, theirs) => {
        this.#sender = new SrtpSender(ours, library.cipher);
        this.#receiver = new SrtpReceiver(theirs, library.cipher);
        listener.secured(clock.nowMs());
      },
    });
    this.#dtls.start();
    for (const datagram of this.#early.splice(0)) this.#dtls.take(datagram);
  }

  sendRtp(length: number): void {
    const { out } = this.#init;
    if (this.#sender !== null) this.#carrier?.send(out.head(this.#sender.protect(out.bytes, 0, length)));
  }

  sendRtcp(length: number): void {
    const { out } = this.#init;
    if (this.#sender !== null) this.#carrier?.send(out.head(this.#sender.protectRtcp(out.bytes, 0, length)));
  }

  receive(bytes: Uint8Array, start: number, end: number, atMs: number): void {
    if (isDtls(bytes[start] as number)) return this.#takeDtls(bytes.subarray(start, end));
    // Media may arrive before the last DTLS flight.
    if (this.#receiver === null) return;
    const { listener } = this.#init;
    const isReport = isRtcp(bytes, start);
    const length = isReport ? this.#receiver.unprotectRtcp(bytes, start, end - start) : this.#receiver.unprotect(bytes, start, end - start);
    if (length === SRTP_NOT_AUTHENTIC) listener.rejected('auth');
    else if (length < 0) listener.rejected(length === SRTP_REPLAYED ? 'replayed' : 'malformed');
    else if (isReport) listener.rtcp(bytes, start, start + length, atMs);
    else listener.rtp(bytes, start, start + length, atMs);
  }

  close(): boolean {
    this.#dtls?.close();
    return true;
  }

  free(): void {
    this.#sender = null;
    this.#receiver = null;
  }

  #takeDtls(datagram: Uint8Array): void {
    if (this.#dtls !== null) this.#dtls.take(datagram);
    else if (this.#early.length < EARLY_MAX) this.#early.push(new Uint8Array(datagram));
  }
}
