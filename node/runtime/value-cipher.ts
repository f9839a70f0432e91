// Encrypts the result of the setup and the values that meeting provisioning captures, such as tokens and PINs. They reach
// the other nodes in the swarm's log, which every node writes to its disk and to the artifact store. The key is derived
// from the swarm key (HKDF, RFC 5869), which no artifact store holds.

import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto';
import { orNull } from '../base/results.ts';
import type { MeetingFacts } from '../plan/plan-types.ts';

const ALGORITHM = 'aes-256-gcm';
const KEY_BYTES = 32;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

export function createValueCipher(swarmKey: Uint8Array) {
  const key = Buffer.from(hkdfSync('sha256', swarmKey, '', 'quilt-swarm meeting values', KEY_BYTES));
  const encryptText = (text: string): string => {
    const nonce = randomBytes(NONCE_BYTES);
    const cipher = createCipheriv(ALGORITHM, key, nonce);
    return Buffer.concat([nonce, cipher.update(text), cipher.final(), cipher.getAuthTag()]).toString('base64');
  };
  /** Returns null if the text was not encrypted with this swarm's key. */
  const decryptText = (text: string): string | null => {
    const bytes = Buffer.from(text, 'base64');
    return orNull(() => {
      const decipher = createDecipheriv(ALGORITHM, key, bytes.subarray(0, NONCE_BYTES), { authTagLength: TAG_BYTES });
      decipher.setAuthTag(bytes.subarray(-TAG_BYTES));
      return Buffer.concat([decipher.update(bytes.subarray(NONCE_BYTES, -TAG_BYTES)), decipher.final()]).toString();
    });
  };
  /** Omits a value that cannot be decrypted, so that an endpoint that needs it reports it as missing. */
  const convertWith =
    (convert: (text: string) => string | null) =>
    ({ meeting, values }: MeetingFacts): MeetingFacts => {
      const converted = Object.entries(values).map(([name, text]) => [name, convert(text)]);
      return { meeting, values: Object.fromEntries(converted.filter(([, text]) => text !== null)) };
    };
  return { encryptText, decryptText, encrypt: convertWith(encryptText), decrypt: convertWith(decryptText) };
}

export type ValueCipher = ReturnType<typeof createValueCipher>;
