// Writes the password and the secret `keys` into a private copy of the SIPp scenario. SIPp otherwise takes them only as
// arguments (-ap, -key), which every user of the machine can read.

import type { SippSecrets } from './command.ts';

/** SIPp's limit for the text of a keyword is 255 characters, and hexadecimal doubles the length of a password. */
const PLAIN_PASSWORD = /^(?!0x)[\w!#$%&'()*+,./:;<>?@^`{|}~-]+$/;

const hex = (text: string): string => Buffer.from(text).toString('hex');

/** Escapes everything that SIPp or XML could interpret. The result is ASCII, so it fits a file in any encoding. */
const literal = (text: string): string => text.replace(/[^\w.-]+/g, (part) => hex(part).replace(/../g, '\\x$&'));

/** Sets the password of every `[authentication]` keyword that has none. SIPp does not terminate a hexadecimal value itself. */
export function withPassword(text: string, password: string | undefined): string {
  if (password === undefined) return text;
  const parameter = `password=${PLAIN_PASSWORD.test(password) ? password : `0x${hex(password)}00`}`;
  return text.replace(/\[authentication\b(?![^\n;]*\bpassword=)/g, (keyword) => `${keyword} ${parameter}`);
}

export const withSecrets = (xml: string, { password, keys }: SippSecrets): string =>
  withPassword(
    xml.replace(/\[(\w+)\]/g, (keyword, name: string) => (Object.hasOwn(keys, name) ? literal(keys[name] ?? '') : keyword)),
    password,
  );
