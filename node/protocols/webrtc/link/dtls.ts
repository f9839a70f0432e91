// DTLS-SRTP (RFC 5764) for one link: runs the handshake, verifies the certificate against the fingerprint, and exports
// the SRTP keys. OpenSSL's state is larger than the rest of a participant, so it is freed when the handshake ends. The
// remaining tasks do not need it: retransmitting the last flight, reading an alert and sending close_notify.

import { createDecipheriv, hash } from 'node:crypto';
import { read16 } from '../../../base/binary/big-endian.ts';
import type { Clock, TimerEntry } from '../../../base/clock.ts';
import { orNull } from '../../../base/results.ts';
import type { MasterKey } from '../../media/codec/srtp.ts';
import { MASTER_KEY_BYTES, SRTP_SUITES, type SrtpSuite } from '../../media/codec/srtp-cipher.ts';
import { DTLS_MTU_BYTES, type DtlsHandshake, type DtlsSession, type OpenSsl } from '../../media/openssl.ts';
import { type DatagramCarrier, dtlsTimeoutFailure, fingerprintMismatch } from './security.ts';
import { hmac } from './small-crypto.ts';
import type { LinkParameters } from './types.ts';

type Fingerprints = LinkParameters['fingerprints'];

export interface DtlsInit {
  readonly clock: Clock;
  readonly library: OpenSsl;
  readonly isClient: boolean;
  readonly fingerprints: Fingerprints;
  readonly timeoutMs: number;
  readonly carrier: DatagramCarrier;
  readonly onKeys: (ours: MasterKey, theirs: MasterKey) => void;
}

const OFFERED_SUITES: readonly SrtpSuite[] = ['AEAD_AES_128_GCM', 'AES_CM_128_HMAC_SHA1_80'];
const HASHES = ['sha-512', 'sha-384', 'sha-256', 'sha-224', 'sha-1'];
/** Interval for checking OpenSSL's retransmission timer. */
const POLL_MS = 130;
/** Maximum retransmissions of the last flight. Peers give up sooner. */
const RETRANSMITS_MAX = 16;
const RECORD_HEADER_BYTES = 13;
const CHANGE_CIPHER_SPEC = 20;
const ALERT = 21;
const HANDSHAKE = 22;
/** Header, explicit nonce, level and description, tag. */
const ALERT_BYTES = RECORD_HEADER_BYTES + 8 + 2 + 16;
const FATAL = 2;
const CLOSE_NOTIFY = 0;

export const fingerprintOf = (certificate: Uint8Array, algorithm: string): string =>
  hash(algorithm.replace('-', ''), certificate)
    .toUpperCase()
    .replace(/..(?!$)/g, '$&:');

/** Returns the well-formed fingerprints of the strongest supported hash (RFC 8122, 5.1), in canonical form. */
export function usableFingerprints(fingerprints: Fingerprints): Fingerprints {
  const wellFormed = fingerprints
    .map(({ algorithm, value }) => ({ algorithm: algorithm.toLowerCase(), value: value.toUpperCase() }))
    .filter(({ value }) => /^[\dA-F]{2}(:[\dA-F]{2}){19,63}$/.test(value));
  const strongest = HASHES.find((name) => wellFormed.some(({ algorithm }) => algorithm === name));
  return wellFormed.filter(({ algorithm }) => algorithm === strongest);
}

/** Yields the complete records. */
function* recordsOf(bytes: Uint8Array): Generator<Uint8Array> {
  for (let at = 0; at + RECORD_HEADER_BYTES <= bytes.length;) {
    const end = at + RECORD_HEADER_BYTES + read16(bytes, at + 11);
    if (end > bytes.length) return;
    yield bytes.subarray(at, end);
    at = end;
  }
}

/**
 * Extracts the last flight from a server's final output. If its timer had expired, OpenSSL also writes the previous
 * flight again; pion ignores a datagram that repeats any record, and would wait forever.
 */
function lastFlightOf(records: Uint8Array): Uint8Array {
  const first = recordsOf(records).find(([type]) => type === CHANGE_CIPHER_SPEC) ?? records;
  return records.slice(first.byteOffset - records.byteOffset);
}

/**
 * Decrypts an alert to its level and description, or returns null if it is not authentic. Keys follow RFC 5246 (5 and
 * 6.3), and the record RFC 5288.
 */
function openAlert(record: Uint8Array, secrets: Uint8Array, isFromClient: boolean): Buffer | null {
  const sign = (...parts: Uint8Array[]): Buffer => hmac('sha256', secrets.subarray(0, 48), Buffer.concat(parts));
  const seed = Buffer.concat([Buffer.from('key expansion'), secrets.subarray(48)]);
  const first = sign(seed);
  const keys = sign(first, seed);
  const salts = sign(sign(first), seed);
  const [key, salt] = isFromClient ? [keys.subarray(0, 16), salts.subarray(0, 4)] : [keys.subarray(16), salts.subarray(4, 8)];
  const body = record.subarray(RECORD_HEADER_BYTES);
  const decipher = createDecipheriv('aes-128-gcm', key, Buffer.concat([salt, body.subarray(0, 8)]));
  decipher.setAAD(Buffer.concat([record.subarray(3, 11), record.subarray(0, 3), Uint8Array.of(0, 2)]));
  decipher.setAuthTag(body.subarray(10));
  return orNull(() => Buffer.concat([decipher.update(body.subarray(8, 10)), decipher.final()]));
}

export class DtlsTransport {
  readonly #init: DtlsInit;
  #handshake: DtlsHandshake | null;
  /** `lastFlight` is empty for a client, because the server sends the final flight. */
  #session: (Pick<DtlsSession, 'secrets' | 'closeNotify'> & { readonly lastFlight: Uint8Array }) | null = null;
  #timer: TimerEntry | null = null;
  #hasReceived = false;
  #retransmits = 0;

  constructor(init: DtlsInit) {
    this.#init = init;
    this.#handshake = init.library.handshake(init.isClient, OFFERED_SUITES);
  }

  start(): void {
    this.#poll(this.#init.clock.nowMs() + this.#init.timeoutMs);
  }

  receive(datagram: Uint8Array): void {
    this.#hasReceived = true;
    if (this.#handshake !== null) return this.#step(datagram);
    const session = this.#session;
    const record = recordsOf(datagram).find(([type, , , , epoch]) => epoch === 1 && (type === HANDSHAKE || type === ALERT));
    if (session === null || record === undefined) return;
    if (record[0] === HANDSHAKE) {
      if (this.#retransmits++ < RETRANSMITS_MAX) this.#send(session.lastFlight);
    } else if (record.length === ALERT_BYTES) {
      const [level, description] = openAlert(record, session.secrets, !this.#init.isClient) ?? [];
      if (description === CLOSE_NOTIFY) this.#end('dtls-closed', 'closed the connection (DTLS close_notify)');
      else if (level === FATAL) this.#end('dtls-alert', `ended the connection with DTLS alert ${description}`);
    }
  }

  /** Sends close_notify if the handshake has completed. */
  close(): void {
    this.#endHandshake();
    if (this.#session !== null) this.#send(this.#session.closeNotify);
    this.#session = null;
  }

  #poll(untilMs: number): void {
    const { clock, isClient, timeoutMs } = this.#init;
    const nowMs = clock.nowMs();
    if (nowMs >= untilMs) return this.#end(...dtlsTimeoutFailure(timeoutMs, this.#hasReceived, isClient));
    this.#timer = clock.at(Math.min(untilMs, nowMs + POLL_MS), () => this.#poll(untilMs));
    this.#step(null);
  }

  #step(datagram: Uint8Array | null): void {
    const { records, outcome } = (this.#handshake as DtlsHandshake).step(datagram);
    if (outcome !== null && typeof outcome !== 'string') return this.#finish(outcome, records);
    this.#send(records);
    if (outcome !== null) this.#end('dtls-handshake', `failed the DTLS handshake: ${outcome}`);
  }

  #finish({ suite, keyingMaterial, peerCertificate, secrets, closeNotify }: DtlsSession, records: Uint8Array): void {
    const { isClient, onKeys } = this.#init;
    this.#endHandshake();
    this.#session = { secrets, closeNotify, lastFlight: isClient ? new Uint8Array() : lastFlightOf(records) };
    this.#send(this.#session.lastFlight);
    const expected = usableFingerprints(this.#init.fingerprints);
    const presented = fingerprintOf(peerCertificate, expected[0]?.algorithm ?? 'sha-256');
    if (!expected.some(({ value }) => value === presented)) return this.#end(...fingerprintMismatch(presented));
    if (suite === null) return this.#end('dtls-no-srtp', `supports neither of the SRTP profiles ${OFFERED_SUITES.join(' and ')}`);
    const { saltBytes } = SRTP_SUITES[suite];
    const part = (at: number, bytes: number): Uint8Array => keyingMaterial.subarray(at, at + bytes);
    const keyOf = (side: number): MasterKey => ({
      suite,
      keyAndSalt: Buffer.concat([
        part(side * MASTER_KEY_BYTES, MASTER_KEY_BYTES),
        part(2 * MASTER_KEY_BYTES + side * saltBytes, saltBytes),
      ]),
    });
    onKeys(keyOf(isClient ? 0 : 1), keyOf(isClient ? 1 : 0));
  }

  /** Packs as many records into each datagram as fit. */
  #send(records: Uint8Array): void {
    let start = 0;
    let end = 0;
    for (const { length } of recordsOf(records)) {
      if (end > start && end + length - start > DTLS_MTU_BYTES) {
        this.#init.carrier.send(records.subarray(start, end));
        start = end;
      }
      end += length;
    }
    if (end > start) this.#init.carrier.send(records.subarray(start, end));
  }

  #endHandshake(): void {
    this.#handshake?.free();
    this.#handshake = null;
    if (this.#timer !== null) this.#init.clock.cancel(this.#timer);
    this.#timer = null;
  }

  #end(cause: string, description: string): void {
    this.close();
    this.#init.carrier.ended(cause, description);
  }
}
