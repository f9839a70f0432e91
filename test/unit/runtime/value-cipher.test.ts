// The values that provisioning captures are readable only with the swarm key.

import { expect, it } from 'vitest';
import { createValueCipher } from '../../../node/runtime/value-cipher.ts';

const cipherOf = (byte: number) => createValueCipher(new Uint8Array(32).fill(byte));
const facts = { meeting: 3, values: { pin: '424242', title: 'Zoë', empty: '' } };

it('lets another node of the swarm read the values', () => {
  expect(cipherOf(1).decrypt(cipherOf(1).encrypt(facts))).toEqual(facts);
});

it('reveals neither a value nor that two values are equal', () => {
  const { pin = '' } = cipherOf(1).encrypt(facts).values;
  expect(Buffer.from(pin, 'base64').includes('424242')).toBe(false);
  expect(cipherOf(1).encrypt(facts).values.pin).not.toBe(pin);
});

it('omits values that are not encrypted with the key of the swarm', () => {
  expect(cipherOf(2).decrypt(cipherOf(1).encrypt(facts))).toEqual({ meeting: 3, values: {} });
  expect(cipherOf(1).decrypt(facts)).toEqual({ meeting: 3, values: {} });
});
