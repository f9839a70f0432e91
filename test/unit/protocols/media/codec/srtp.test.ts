// Tests SRTP against the vectors of RFC 3711 (appendix B) and libsrtp's self-test, against node:crypto, and under
// reordering, loss, wraparound, replay and forgery.

import { createCipheriv, createHmac } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { createRng } from '../../../../../node/base/rng.ts';
import {
  REPLAY_WINDOW,
  SRTP_MALFORMED,
  SRTP_NOT_AUTHENTIC,
  SRTP_REPLAYED,
  SSRC_COUNT_MAX,
} from '../../../../../node/protocols/media/codec/srtp.ts';
import { createAuthenticator } from '../../../../../node/protocols/media/codec/srtp-auth.ts';
import { type CipherFactory, createKeystream, deriveKeys, portableCipher } from '../../../../../node/protocols/media/codec/srtp-cipher.ts';
import { ciphers, createSrtpReceiver, createSrtpSender, keyAndSalt } from '../../../../support/webrtc/srtp-helpers.ts';

const hex = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text.replaceAll(/\s/g, ''), 'hex'));
const toHex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

function rtp(sequence: number, payload: Uint8Array, ssrc = 0xcafebabe): Uint8Array {
  const header = Buffer.from('8000 0000 decafbad 00000000'.replaceAll(' ', ''), 'hex');
  header.writeUInt16BE(sequence & 0xffff, 2);
  header.writeUInt32BE(ssrc, 8);
  return Uint8Array.from(Buffer.concat([header, payload]));
}

describe('vectors', () => {
  it('derives the session keys of RFC 3711, B.3', () => {
    const { rtp: keys } = deriveKeys(keyAndSalt);
    expect(toHex(keys.cipher)).toBe('c61e7a93744f39ee10734afe3ff7a087');
    expect(toHex(keys.salt)).toBe('30cbbc08863d8c85d49db34a9ae1');
    expect(toHex(keys.auth)).toBe('cebe321f6ff7716b6fd4ab49af256a156d38baa4');
  });

  it('generates the keystream of RFC 3711, B.2', () => {
    const keystream = createKeystream({ cipher: hex('2b7e151628aed2a6abf7158809cf4f3c'), salt: hex('f0f1f2f3f4f5f6f7f8f9fafbfcfd') });
    const bytes = new Uint8Array(48);
    keystream(bytes, 0, bytes.length, 0, 0);
    expect(toHex(bytes)).toBe('e03ead0935c95e80e166b16dd92b4eb4d23513162b02d0f72a43a2fe4a5f97ab41e95b3bb0a2e8dd477901e4fca894c0');
  });
});

describe.each(ciphers.filter(({ key }) => key.suite === 'AEAD_AES_128_GCM'))('$name', ({ key, maker: cipherFactory }) => {
  it('protects and unprotects the RTCP packets of RFC 7714, 17', () => {
    const keys = { cipher: hex('000102030405060708090a0b0c0d0e0f'), salt: Buffer.from('Quid pro quo'), auth: hex('') };
    const fixedKeyFactory: CipherFactory = (suite, _, isRtcp) => cipherFactory(suite, keys, isRtcp);
    const plain = `81c8000d4d6172734e5450314e545032525450200000042a0000e9304c756e61${'deadbeef'.repeat(5)}`;
    const secret = '63e94885dcdab67ca727d7662f6b7e997ff5c0f76c06f32dc676a5f1730d6fda4ce09b4686303ded0bb9275b';
    const sealed = `81c8000d4d617273${secret}c84aa45896cf4d2fc5abf87245d9eade800005d4`;
    const sender = createSrtpSender(key, fixedKeyFactory);
    for (let index = 0; index < 0x5d4; index++) sender.protectRtcp(hex(plain));
    expect(toHex(sender.protectRtcp(hex(plain)))).toBe(sealed);
    for (const packet of [sealed, `${plain}841dd9683dd78ec92ae58790125f62b3000005d4`])
      expect(createSrtpReceiver(key, fixedKeyFactory).unprotectRtcp(hex(packet))?.toString('hex')).toBe(plain);
  });
});

describe.each(ciphers.filter(({ key }) => key.suite === 'AES_CM_128_HMAC_SHA1_80'))('$name', ({ key, maker: cipherFactory }) => {
  it('accepts unencrypted RTCP', () => {
    const plain = hex('80c90001 cafebabe 81ca0002 cafebabe 01026162');
    const receiver = createSrtpReceiver(key, cipherFactory);
    const open = Buffer.concat([plain, hex('00000007'), new Uint8Array(10)]);
    createAuthenticator(deriveKeys(keyAndSalt).rtcp.auth).sign(open, 0, plain.length, 7, plain.length + 4);
    expect(toHex(receiver.unprotectRtcp(open) ?? new Uint8Array())).toBe(toHex(plain));
  });

  it('counts rollovers like the portable cipher', () => {
    const [sender, receiver] = [createSrtpSender(key, cipherFactory), createSrtpReceiver(key, portableCipher)];
    for (let index = 0; index < 300_000; index += 30_000)
      expect(receiver.unprotect(sender.protect(rtp(index, hex('0102'))))).toEqual(Buffer.from(rtp(index, hex('0102'))));
  });

  it("protects and unprotects libsrtp's RTP packet", () => {
    const plain = hex('800f1234decafbadcafebabe abababababababababababababababab');
    const protectedHex = '800f1234decafbadcafebabe4e55dc4ce79978d88ca4d215949d2402b78d6acc99ea179b8dbb';
    expect(toHex(createSrtpSender(key, cipherFactory).protect(plain))).toBe(protectedHex);
    expect(createSrtpReceiver(key, cipherFactory).unprotect(hex(protectedHex))).toEqual(Buffer.from(plain));
  });

  it("unprotects libsrtp's RTCP packet with index 1, and reproduces it as a sender's second packet", () => {
    const plain = hex('81c8000bcafebabe abababababababababababababababab');
    const protectedHex = '81c8000bcafebabe7128035be487b9bdbef89041f977a5a880000001993e08cd54d6c1230798';
    expect(createSrtpReceiver(key, cipherFactory).unprotectRtcp(hex(protectedHex))).toEqual(Buffer.from(plain));
    const sender = createSrtpSender(key, cipherFactory);
    sender.protectRtcp(plain);
    expect(toHex(sender.protectRtcp(plain))).toBe(protectedHex);
  });
});

describe('primitives', () => {
  it('matches the HMAC of node:crypto for every length around the block boundaries', () => {
    const rng = createRng(7);
    const secret = Uint8Array.from({ length: 20 }, () => rng.below(256));
    const authenticator = createAuthenticator(secret);
    for (let length = 0; length < 300; length++) {
      const bytes = Uint8Array.from({ length: length + 14 }, () => rng.below(256));
      const suffix = rng.uint32();
      const message = Buffer.concat([bytes.subarray(3, 3 + length), Buffer.from(suffix.toString(16).padStart(8, '0'), 'hex')]);
      const expected = createHmac('sha1', secret).update(message).digest('hex').slice(0, 20);
      authenticator.sign(bytes, 3, 3 + length, suffix, 3 + length);
      expect(toHex(bytes.subarray(3 + length, 13 + length))).toBe(expected);
      expect(authenticator.verify(bytes, 3, 3 + length, suffix, 3 + length)).toBe(true);
      expect(authenticator.verify(bytes, 3, 3 + length, suffix ^ 1, 3 + length)).toBe(false);
    }
  });

  it('matches the AES-CTR keystream in any packet order', () => {
    const rng = createRng(8);
    const { rtp: keys } = deriveKeys(keyAndSalt);
    const keystream = createKeystream(keys);
    for (let iteration = 0; iteration < 500; iteration++) {
      const ssrc = 0x80000001 + rng.below(2);
      const index = rng.below(3) * 0xffff_ffff_f + rng.below(20);
      const bytes = new Uint8Array(rng.below(5) === 0 ? 1400 : rng.below(200));
      const iv = Buffer.concat([keys.salt, Buffer.alloc(2)]);
      iv.writeUInt32BE((iv.readUInt32BE(4) ^ ssrc) >>> 0, 4);
      iv.writeUIntBE(Number(BigInt(iv.readUIntBE(8, 6)) ^ BigInt(index)), 8, 6);
      keystream(bytes, 0, bytes.length, ssrc, index);
      expect(toHex(bytes)).toBe(createCipheriv('aes-128-ctr', keys.cipher, iv).update(Buffer.alloc(bytes.length), undefined, 'hex'));
    }
  });
});

it.each(ciphers)('$name encrypts like node:crypto with interleaved keys, and any SSRC and index', ({ key: { suite }, maker }) => {
  const rng = createRng(10);
  const isGcm = suite === 'AEAD_AES_128_GCM';
  const streams = [0, 1, 2].map(() => {
    const { rtp: keys } = deriveKeys(Uint8Array.from({ length: 30 }, () => rng.below(256)));
    return { keys, cipher: maker(suite, keys, false) };
  });
  for (let length = 0; length < 150; length++) {
    const { keys, cipher } = streams[rng.below(3)]!;
    const [ssrc, rollovers] = [rng.uint32(), rng.uint32()];
    const index = rollovers * 0x1_0000 + rng.below(0x1_0000);
    const iv = isGcm ? Buffer.from(keys.salt.subarray(0, 12)) : Buffer.concat([keys.salt], 16);
    const ssrcAt = isGcm ? 2 : 4;
    iv.writeInt32BE(iv.readInt32BE(ssrcAt) ^ ssrc, ssrcAt);
    iv.writeUIntBE(Number(BigInt(iv.readUIntBE(ssrcAt + 4, 6)) ^ BigInt(index)), ssrcAt + 4, 6);
    const end = 12 + length;
    const packet = Buffer.alloc(end + 16);
    cipher.seal(packet, 0, 12, end, ssrc | 0, index, rollovers, end);
    const reference = createCipheriv(isGcm ? 'aes-128-gcm' : 'aes-128-ctr', keys.cipher, iv);
    expect(packet.toString('hex', 12, end)).toBe(reference.update(Buffer.alloc(length), undefined, 'hex'));
    if (isGcm) {
      const gcm = createCipheriv('aes-128-gcm', keys.cipher, iv).setAAD(Buffer.alloc(12));
      gcm.update(Buffer.alloc(length));
      gcm.final();
      expect(packet.subarray(end)).toEqual(gcm.getAuthTag());
    } else expect(createAuthenticator(keys.auth).verify(packet, 0, end, rollovers, end)).toBe(true);
    expect(cipher.open(packet, 0, 12, end, ssrc | 0, index, rollovers, end)).toBe(true);
  }
});

describe.each(ciphers)('a stream with $name', ({ key, maker: cipherFactory }) => {
  it('round-trips across sequence number wraparound, with loss and reordering', () => {
    const rng = createRng(9);
    const sender = createSrtpSender(key, cipherFactory);
    const receiver = createSrtpReceiver(key, cipherFactory);
    let opened = 0;
    for (let sequence = 65_000; sequence < 67_000; sequence += 40) {
      const block = Array.from({ length: 40 }, (_, offset) => {
        const plain = rtp(sequence + offset, new Uint8Array(rng.below(400)).fill(offset));
        return { plain, sealed: sender.protect(plain), place: rng.float() };
      });
      for (const { plain, sealed } of block.sort((a, b) => a.place - b.place)) {
        if (rng.below(10) === 0) continue;
        expect(toHex(receiver.unprotect(sealed) ?? new Uint8Array())).toBe(toHex(plain));
        opened++;
      }
    }
    expect(opened).toBeGreaterThan(1700);
  });

  it('leaves the header, CSRCs and extension unencrypted', () => {
    const plain = hex('b100 0001 00000000 cafebabe 01020304 bede0001 51ab0000 ffffffff');
    const sealed = createSrtpSender(key, cipherFactory).protect(plain);
    expect(toHex(sealed.subarray(0, 24))).toBe(toHex(plain.subarray(0, 24)));
    expect(toHex(sealed.subarray(24, 28))).not.toBe('ffffffff');
    expect(toHex(createSrtpReceiver(key, cipherFactory).unprotect(sealed) ?? new Uint8Array())).toBe(toHex(plain));
  });

  it('rejects replays inside and behind the window as replays', () => {
    const sender = createSrtpSender(key, cipherFactory);
    const receiver = createSrtpReceiver(key, cipherFactory);
    const sealed = Array.from({ length: 100 }, (_, sequence) => sender.protect(rtp(sequence, hex('00'))));
    for (const packet of sealed) expect(receiver.unprotect(packet)).not.toBeNull();
    for (const packet of sealed) expect(receiver.unprotectInPlace(packet, 0, packet.length)).toBe(SRTP_REPLAYED);
  });

  it('rejects every packet with one flipped bit', () => {
    const sealed = createSrtpSender(key, cipherFactory).protect(rtp(1, hex('0011223344')));
    const receiver = createSrtpReceiver(key, cipherFactory);
    for (let bit = 0; bit < sealed.length * 8; bit++) {
      const forged = Uint8Array.from(sealed);
      forged[bit >> 3] = (forged[bit >> 3] as number) ^ (1 << (bit & 7));
      expect([SRTP_NOT_AUTHENTIC, SRTP_MALFORMED]).toContain(receiver.unprotectInPlace(forged, 0, forged.length));
    }
    expect(receiver.unprotect(sealed)).not.toBeNull();
  });

  it('accepts each packet once, however late it is retransmitted within the window', () => {
    const rng = createRng(4);
    const [sender, receiver] = [createSrtpSender(key, cipherFactory), createSrtpReceiver(key, cipherFactory)];
    const seen = new Set<number>();
    const mismatches: number[] = [];
    for (let iteration = 0, highest = 60_000; iteration < 3_000; iteration++) {
      const step = rng.below(50) === 0 ? rng.below(1_500) : 1;
      const index = iteration < 20 ? highest + 1 : highest + (rng.below(2) === 0 ? step : -rng.below(1 + rng.below(1_500)));
      const isNew = !seen.has(index) && index > highest - REPLAY_WINDOW;
      if ((receiver.unprotect(sender.protect(rtp(index, hex('00')))) !== null) !== isNew) mismatches.push(index);
      seen.add(index);
      highest = Math.max(highest, index);
    }
    expect(mismatches).toEqual([]);
  });

  it('tracks SSRCs separately and evicts the least recently used', () => {
    const [sender, receiver] = [createSrtpSender(key, cipherFactory), createSrtpReceiver(key, cipherFactory)];
    const isAccepted = (ssrc: number, sequence = 5) => receiver.unprotect(sender.protect(rtp(sequence, hex('00'), ssrc))) !== null;
    expect(Array.from({ length: SSRC_COUNT_MAX }, (_, ssrc) => isAccepted(ssrc))).not.toContain(false);
    expect([isAccepted(0, 6), isAccepted(SSRC_COUNT_MAX), isAccepted(0), isAccepted(2), isAccepted(1)]).toEqual([
      true,
      true,
      false,
      false,
      true,
    ]);
  });

  it.each(['sender', 'receiver'])('keeps its rollover counter after a pause in which the %s saw many other SSRCs', (side) => {
    const [sender, receiver] = [createSrtpSender(key, cipherFactory), createSrtpReceiver(key, cipherFactory)];
    const isAccepted = (index: number) => receiver.unprotect(sender.protect(rtp(index, hex('00')))) !== null;
    expect([65_535, 65_536].map(isAccepted)).toEqual([true, true]);
    const busySender = side === 'sender' ? sender : createSrtpSender(key, cipherFactory);
    for (let ssrc = 0; ssrc < SSRC_COUNT_MAX; ssrc++) {
      const sealed = busySender.protect(rtp(1, hex('00'), ssrc));
      if (side === 'receiver') receiver.unprotect(sealed);
    }
    expect([65_537, 65_538].map(isAccepted)).toEqual([true, true]);
  });

  it.each([0, 1, 11, 12, 21])('rejects %i bytes as malformed', (length) => {
    expect(createSrtpReceiver(key, cipherFactory).unprotectInPlace(new Uint8Array(length).fill(0x80), 0, length)).toBe(SRTP_MALFORMED);
  });

  it('accepts each RTCP packet once and rejects forgeries', () => {
    const sender = createSrtpSender(key, cipherFactory);
    const receiver = createSrtpReceiver(key, cipherFactory);
    const plain = hex('80c90001 cafebabe 81ca0002 cafebabe 01026162');
    const sealed = sender.protectRtcp(plain);
    const forged = Uint8Array.from(sealed);
    forged[9] = (forged[9] as number) ^ 1;
    expect(receiver.unprotectRtcp(forged)).toBeNull();
    expect(toHex(receiver.unprotectRtcp(sealed) ?? new Uint8Array())).toBe(toHex(plain));
    expect(receiver.unprotectRtcp(sealed)).toBeNull();
    expect(receiver.unprotectRtcp(sealed.subarray(0, 21))).toBeNull();
  });
});
