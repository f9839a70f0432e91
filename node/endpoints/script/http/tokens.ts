// Finds the tokens in the JSON of a response, so that they are masked as captures with secret names are. It runs for
// every body that a script parses, so it skips lists and reads only the first fields.

import { isAmbiguousName, isSecretName } from '../../../base/secrets.ts';
import { cached } from '../metrics.ts';

const FIELDS_MAX = 50;
/** A shorter value is more likely a word, such as a token of a language model. */
const TOKEN_LENGTH_MIN = 12;

const tokenNames = new Map<string, boolean>();
const isTokenName = (name: string): boolean =>
  tokenNames.get(name) ?? cached(tokenNames, name, () => isSecretName(name) && !isAmbiguousName(name));

export function findTokens(json: unknown, onToken: (token: string) => void): void {
  const objects = [json];
  let count = 0;
  for (const object of objects) {
    if (typeof object !== 'object' || Array.isArray(object)) continue;
    for (const name in object) {
      if (++count > FIELDS_MAX) return;
      const value = (object as Record<string, unknown>)[name];
      if (typeof value === 'object') objects.push(value);
      else if (typeof value === 'string' && value.length >= TOKEN_LENGTH_MIN && isTokenName(name)) onToken(value);
    }
  }
}
