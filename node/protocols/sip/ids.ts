// Generates branches, tags and Call-IDs. They combine a random per-stack prefix, a fresh random part where they must be
// unguessable (RFC 3261, 19.3: at least 32 random bits), and a counter so that they never repeat. A call needs five, so
// each kind has a template of character codes in which only the digits change. Unlike concatenation, this yields a flat
// string, which V8 hashes and copies faster.

import { BRANCH_COOKIE } from './codec/via.ts';

export type SipIdGenerator = Readonly<ReturnType<typeof createSipIdGenerator>>;

const codesOf = (text: string): number[] => Array.from(text, (character) => character.charCodeAt(0));

const DIGITS = codesOf('0123456789abcdefghijklmnopqrstuv');
export const ID_RADIX = DIGITS.length;
const DIGIT_VALUES = Array.from({ length: 128 }, (_, code) => (DIGITS.includes(code) ? DIGITS.indexOf(code) : Number.NaN));

/** Returns the value of the digit at an index, or NaN for any other character. */
export const digitValue = (id: string, at: number): number => DIGIT_VALUES[id.charCodeAt(at)] ?? Number.NaN;

const LETTER_A = 'a'.charCodeAt(0);
export const COUNTER_END_VALUES = 4_096;

/** Returns the low bits of the counter that ends a branch or tag, and an arbitrary value of that range for other text. */
export function counterEnd(id: string): number {
  let value = 0;
  for (let at = Math.max(0, id.length - 3); at < id.length; at++) {
    const code = id.charCodeAt(at);
    value = value * ID_RADIX + (code >= LETTER_A ? code - LETTER_A + 10 : code & 15);
  }
  return value & (COUNTER_END_VALUES - 1);
}

/** The placeholder for a word of 32 bits, at five bits per digit. */
const WORD = '0000000';

function writeWord(codes: number[], at: number, value: number): void {
  for (let digit = 0; digit < WORD.length; digit++) codes[at + WORD.length - 1 - digit] = DIGITS[(value >>> (5 * digit)) & 31] as number;
}

export function createSipIdGenerator(random: () => number) {
  const writeRandomWord = (codes: number[], at: number): void => writeWord(codes, at, (random() * 2 ** 32) | 0);
  const randomPrefix = (): string => {
    const codes = codesOf(WORD + WORD);
    writeRandomWord(codes, 0);
    writeRandomWord(codes, WORD.length);
    return String.fromCharCode(...codes);
  };
  const stackPrefix = randomPrefix();
  let branch = codesOf(`${BRANCH_COOKIE}${stackPrefix}-${WORD}`);
  const tag = codesOf(`${WORD}-${WORD}`);
  const callId = codesOf(`${WORD}-${WORD}-${stackPrefix}`);
  let counter = 0;
  const withCounter = (codes: number[], at: number): string => {
    writeWord(codes, at, counter);
    counter = (counter + 1) | 0;
    // The counter wraps about once a day at 10,000 calls per second. A new prefix keeps the branches unique.
    if (counter === 0) branch = codesOf(`${BRANCH_COOKIE}${randomPrefix()}-${WORD}`);
    return String.fromCharCode(...codes);
  };
  const unguessable = (codes: number[]): string => {
    writeRandomWord(codes, 0);
    return withCounter(codes, WORD.length + 1);
  };
  return {
    branch: () => withCounter(branch, branch.length - WORD.length),
    tag: () => unguessable(tag),
    callId: () => unguessable(callId),
  };
}
