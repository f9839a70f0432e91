// Generates branches, tags and Call-IDs. They combine a random per-stack prefix, a fresh random part where they must be
// unguessable (RFC 3261, 19.3: at least 32 random bits), and a counter so that they never repeat. A call needs five, so
// digits come from a table: toString(36) takes as long as parsing a header.

import { BRANCH_COOKIE } from './codec/via.ts';

export interface SipIdGenerator {
  readonly branch: () => string;
  readonly tag: () => string;
  readonly callId: () => string;
}

const DIGITS = '0123456789abcdefghijklmnopqrstuv';
/** Each pair of digits encodes ten bits. */
const pairs: readonly string[] = Array.from({ length: 1024 }, (_, value) => `${DIGITS[value >>> 5]}${DIGITS[value & 31]}`);

/** Encodes 32 bits as seven digits. */
const digitsOf = (value: number): string =>
  (pairs[value >>> 22] as string) + (pairs[(value >>> 12) & 1023] as string) + (pairs[(value >>> 2) & 1023] as string) + DIGITS[value & 3];

export function createSipIdGenerator(random: () => number): SipIdGenerator {
  const randomWord = (): string => digitsOf((random() * 2 ** 32) >>> 0);
  const stackPrefix = randomWord() + randomWord();
  let branchPrefix = `${BRANCH_COOKIE}${stackPrefix}-`;
  let counter = 0;
  const nextCounter = (): string => {
    counter = (counter + 1) >>> 0;
    // The counter wraps about once a day at 10,000 calls per second. A new prefix keeps the branches unique.
    if (counter === 0) branchPrefix = `${BRANCH_COOKIE}${randomWord()}${randomWord()}-`;
    return digitsOf(counter);
  };
  return {
    branch: () => {
      const counterDigits = nextCounter();
      return branchPrefix + counterDigits;
    },
    tag: () => `${randomWord()}-${nextCounter()}`,
    callId: () => `${randomWord()}-${nextCounter()}-${stackPrefix}`,
  };
}
