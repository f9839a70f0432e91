// Tests a WebRTC link with valid and mutated STUN, candidates, mDNS, DTLS and SRTP. Nothing may throw, write outside a
// packet, or accept a forgery. `npm run fuzz` runs many more iterations, with a new seed each time.

import { createHmac, createPublicKey, generateKeyPairSync } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { createRng, type Rng } from '../../node/base/rng.ts';
import { type MasterKey, SrtpReceiver } from '../../node/protocols/media/codec/srtp.ts';
import { type OpenSsl, openSsl } from '../../node/protocols/media/openssl.ts';
import { formatCandidate, parseCandidate, parseIceServerUrl, usableHost } from '../../node/protocols/webrtc/link/candidate.ts';
import { DtlsTransport, fingerprintOf } from '../../node/protocols/webrtc/link/dtls.ts';
import { parseMdnsAddress } from '../../node/protocols/webrtc/link/mdns.ts';
import { hmac, randomBytes } from '../../node/protocols/webrtc/link/small-crypto.ts';
import {
  ATTRIBUTE,
  decodeStun,
  encodeStun,
  isAuthentic,
  stunAddressOf,
  stunErrorOf,
  stunNumberOf,
  usernameOf,
} from '../../node/protocols/webrtc/link/stun.ts';
import { fc } from '../support/fast-check.ts';
import { ManualClock } from '../support/manual-clock.ts';
import { scaledCases, seedOr } from '../support/seeds.ts';
import { openSslNeed, rtpOf } from '../support/webrtc/link-harness.ts';
import { ciphers, createSrtpSender } from '../support/webrtc/srtp-helpers.ts';

const iterations = scaledCases(2_000);
const seed = seedOr(1);
const runOptions = { seed, numRuns: Math.ceil(iterations / 40) };

/** Changes a few bytes, often to values that break length fields, and sometimes truncates or extends the packet. */
function mutate(bytes: Uint8Array, rng: Rng): Buffer {
  const copy = Buffer.concat([bytes], rng.below(4) === 0 ? rng.below(bytes.length + 30) : bytes.length);
  for (let count = 1 + rng.below(3); count > 0 && copy.length > 0; count--)
    copy[rng.below(copy.length)] = [0, 255][rng.below(6)] ?? rng.below(256);
  return copy;
}

const hosts = fc
  .oneof(fc.ipV4(), fc.ipV6())
  .map(usableHost)
  .filter((host) => host !== null);
const addresses = fc.record({ host: hosts, port: fc.integer({ min: 1, max: 65_535 }) });

/** RFC 5769, 2.2. */
const RESPONSE = Buffer.from(
  '0101003c2112a442b7e7a701bc34d686fa87dfae8022000b7465737420766563746f7220002000080001a147e112a643' +
    '000800142b91f599fd9e90c38c7489f92af9ba53f06be7d780280004c07d4c96',
  'hex',
);
const PASSWORD = 'VOkJxbRl1RmTxUk/WvJxBt';

describe(`with seed ${seed}`, () => {
  it('STUN survives a round trip', async () => {
    const check = fc.property(addresses, fc.string({ unit: 'grapheme' }), fc.nat(), (address, text, number) => {
      const attributes = [
        [ATTRIBUTE.username, text],
        [ATTRIBUTE.peerAddress, address],
        [ATTRIBUTE.priority, number],
      ] as const;
      const message = decodeStun(encodeStun(1, 'f1'.repeat(12), attributes, text))!;
      expect([usernameOf(message), stunAddressOf(message, ATTRIBUTE.peerAddress), stunNumberOf(message, ATTRIBUTE.priority)]).toEqual([
        text,
        address,
        number,
      ]);
      expect([isAuthentic(message, text), isAuthentic(message, `${text}x`)]).toEqual([true, false]);
    });
    await fc.assert(check, runOptions);
  });

  it('the response of RFC 5769 is authentic, and no mutation of it is', () => {
    const known = decodeStun(RESPONSE)!;
    expect([isAuthentic(known, PASSWORD), stunAddressOf(known, ATTRIBUTE.mappedAddress)]).toEqual([
      true,
      { host: '192.0.2.1', port: 32853 },
    ]);
    const rng = createRng(seed);
    // The fingerprint is removed, because it would reject nearly every mutation.
    const bare = Buffer.from(RESPONSE.subarray(0, -8)).fill(0x34, 3, 4);
    for (let iteration = 0; iteration < iterations; iteration++) {
      const message = decodeStun(mutate(bare, rng));
      if (message === null) continue;
      for (const name of message.attributes.keys()) for (const read of [stunAddressOf, stunNumberOf, stunErrorOf]) read(message, name);
      if (isAuthentic(message, PASSWORD)) expect(message.attributes).toEqual(known.attributes);
    }
  });

  it('a candidate survives a round trip, and a mutated one is rejected or has a usable address', async () => {
    const rng = createRng(seed);
    const check = fc.property(addresses, fc.nat(), fc.constantFrom('host', 'srflx', 'relay'), (address, priority, type) => {
      const line = formatCandidate(type, { ...address, priority });
      expect(parseCandidate(line)).toEqual({ ...address, priority });
      for (let iteration = 0; iteration < 10; iteration++) {
        const read = parseCandidate(mutate(Buffer.from(line), rng).toString());
        if (read !== null) expect([usableHost(read.host), read.port & 0xffff]).toEqual([read.host, read.port]);
      }
    });
    await fc.assert(check, runOptions);
    const unusable = [
      '0.0.0.0',
      '::',
      '224.0.0.1',
      '255.255.255.255',
      'ff02::1',
      'fe80::1',
      'fd00::1%lo',
      '::ffff:127.0.0.1',
      '127.1',
      'a@b',
    ];
    expect(unusable.filter(usableHost)).toEqual([]);
  });

  it.each([
    ['stun:a.test', { host: 'a.test', port: 3478, isRelay: false, transport: 'udp' }],
    ['TURN:[::1]:80?transport=tcp', { host: '::1', port: 80, isRelay: true, transport: 'tcp' }],
    ['turns:a.test', { host: 'a.test', port: 5349, isRelay: true, transport: 'tls' }],
    ['turns:a.test?transport=udp', null],
    ['turn:a.test:70000', null],
    ['turn://a.test', null],
  ])('%s is parsed', (url, address) => expect(parseIceServerUrl(url)).toEqual(address));

  it('a mutated mDNS response yields a valid address or none', () => {
    const rng = createRng(seed);
    const response = Buffer.from(`0000840000010001000000000161056c6f63616c00001c0001c00c001c00010000000a0010fd${'00'.repeat(14)}01`, 'hex');
    expect(parseMdnsAddress(response)).toBe('fd00::1');
    for (let iteration = 0; iteration < iterations / 4; iteration++)
      expect(parseMdnsAddress(mutate(response, rng)) ?? '::').toMatch(/^[\da-f:.]+$/);
  });

  it.each(ciphers)('$name accepts no forgery, and stays within the packet', ({ key, maker }) => {
    const rng = createRng(seed);
    const [sender, receiver] = [createSrtpSender(key, maker), new SrtpReceiver(key, maker)];
    const arena = Buffer.alloc(200);
    for (const [open, sealed] of [
      ['unprotect', sender.protect(rtpOf(1, 1, 40))],
      ['unprotectRtcp', sender.protectRtcp(rtpOf(1, 1, 40))],
    ] as const) {
      for (let iteration = 0; iteration < iterations / 2; iteration++) {
        const forged = mutate(sealed, rng);
        if (forged.equals(sealed)) continue;
        arena.fill(0xee).set(forged, 50);
        const isRejected = receiver[open](arena, 50, forged.length) < 0;
        if (!isRejected || arena.fill(0xee, 50, 50 + forged.length).some((byte) => byte !== 0xee)) expect.fail(forged.toString('hex'));
      }
      expect(receiver[open](sealed, 0, sealed.length)).toBe(40);
    }
  });

  it.skipIf(openSslNeed.isMissing)(
    openSslNeed.title('DTLS with garbage in between ends with equal keys or an error cause, and does not disturb node:crypto'),
    async () => {
      const library = openSsl() as OpenSsl;
      const rng = createRng(seed);
      const fingerprints = [{ algorithm: 'sha-512', value: fingerprintOf(library.certificate(), 'sha-512') }];
      const unrelatedKey = generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'pem' });
      for (let iteration = 0; iteration < runOptions.numRuns; iteration++) {
        const clock = new ManualClock(0);
        const outcomes: (string | MasterKey[] | null)[] = [null, null];
        const sides: DtlsTransport[] = [0, 1].map((side) => {
          const send = (datagram: Uint8Array): void => {
            const datagrams = rng.below(3) === 0 ? [mutate(datagram, rng), datagram] : [datagram, mutate(datagram, rng)];
            for (const packet of datagrams) clock.at(clock.nowMs() + 1, () => sides[1 - side]?.receive(packet));
          };
          const carrier = { send, ended: (cause: string) => outcomes.splice(side, 1, cause) };
          return new DtlsTransport({
            clock,
            library,
            fingerprints,
            carrier,
            isClient: side === 0,
            timeoutMs: 10,
            onKeys: (...keys) => outcomes.splice(side, 1, keys),
          });
        });
        for (const side of sides) side.start();
        await clock.advance(10);
        const [client, server] = outcomes;
        expect(outcomes).not.toContain(null);
        if (Array.isArray(client) && Array.isArray(server)) expect(client).toEqual(server.toReversed());
        sides[iteration % 2]?.close();
        await clock.advance(10);
        expect(createPublicKey(unrelatedKey).type).toBe('public');
      }
    },
  );
});

describe('signatures and random bytes', () => {
  it('signs like node:crypto, with keys shorter and longer than a block', async () => {
    const bytes = fc.uint8Array({ maxLength: 130, size: 'max' });
    const agrees = fc.property(
      fc.constantFrom('sha1', 'sha256'),
      fc.oneof(bytes, fc.string({ unit: 'grapheme' })),
      bytes,
      (algorithm, key, message) => hmac(algorithm, key, message).equals(createHmac(algorithm, key).update(message).digest()),
    );
    await fc.assert(agrees, runOptions);
  });

  it('never returns the same bytes twice, and does not overwrite returned bytes', () => {
    const ids = Array.from({ length: 1_000 }, () => randomBytes(12));
    expect(new Set(ids.map((id) => id.toString('hex'))).size).toBe(ids.length);
  });
});
