// SRTP wrappers that copy packets instead of working in place, and the ciphers available on this machine.

import { type MasterKey, SrtpReceiver, SrtpSender } from '../../../node/protocols/media/codec/srtp.ts';
import { type CipherFactory, portableCipher, SRTP_SUITES, type SrtpSuite } from '../../../node/protocols/media/codec/srtp-cipher.ts';
import { openSsl } from '../../../node/protocols/media/openssl.ts';

/** The master key and salt from RFC 3711, B.3. */
export const keyAndSalt = Buffer.from('e1f97a0d3e018be0d64fa32c06de41390ec675ad498afeebb6960b3aabe6', 'hex');

function cipherOf(implementation: string, suite: SrtpSuite, factory: CipherFactory) {
  return {
    name: `${suite} by ${implementation}`,
    key: { suite, keyAndSalt: keyAndSalt.subarray(0, 16 + SRTP_SUITES[suite].saltBytes) },
    maker: factory,
  };
}

const library = openSsl();
export const ciphers = [
  cipherOf('node:crypto', 'AES_CM_128_HMAC_SHA1_80', portableCipher),
  ...(typeof library === 'string'
    ? []
    : (Object.keys(SRTP_SUITES) as SrtpSuite[]).map((suite) => cipherOf('OpenSSL', suite, library.cipher))),
];

export function createSrtpSender(key: MasterKey, factory?: CipherFactory) {
  const sender = new SrtpSender(key, factory);
  const copying = (method: 'protect' | 'protectRtcp') => (packet: Uint8Array) => {
    const bytes = Buffer.concat([packet], packet.length + 20);
    return bytes.subarray(0, sender[method](bytes, 0, packet.length));
  };
  return { protect: copying('protect'), protectRtcp: copying('protectRtcp') };
}

export function createSrtpReceiver(key: MasterKey, factory?: CipherFactory) {
  const receiver = new SrtpReceiver(key, factory);
  const copying = (method: 'unprotect' | 'unprotectRtcp') => (packet: Uint8Array) => {
    const bytes = Buffer.from(packet);
    const length = receiver[method](bytes, 0, packet.length);
    return length < 0 ? null : bytes.subarray(0, length);
  };
  return { unprotect: copying('unprotect'), unprotectRtcp: copying('unprotectRtcp'), unprotectInPlace: receiver.unprotect.bind(receiver) };
}
