// What stands in the place of a scenario: a file, or the address of a service, which people also write without its
// scheme. `localhost:8080` is http://localhost:8080, unless a file has that name. And what was meant by a name that is
// none of these.

import { existsSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { InvalidArgumentError } from 'commander';
import { isAddress } from '../../../scenarios/quick.ts';
import { nearest } from '../../base/suggest.ts';

/** A name needs its port, or it may be a file. */
const HOST = /^((localhost|\d+\.\d+\.\d+\.\d+)(:\d{1,5})?|(\[[\da-f:.]+\]|[\w-]+(\.[\w-]+)*):\d{1,5})([/?]\S*)?$/i;
const ANY_SCHEME = /^[a-z][\w+.-]*:\/\//i;
export const SCHEMES_HINT = 'an address begins with http, https, ws, wss, sip, sips or h323';

export function scenarioArgument(text: string): string {
  if (isAddress(text) && /\s/.test(text))
    throw new InvalidArgumentError('A URL cannot contain spaces. Put only the URL in quotes, not the flags.');
  return HOST.test(text) && !existsSync(text) ? `http://${text}` : text;
}

const isService = (word: string): boolean => isAddress(word) || isAddress(scenarioArgument(word));

/** Whether a command line without a verb is a run all the same: flags may stand before the address. */
export const beginsWithAddress = ([first = '', ...rest]: readonly string[]): boolean =>
  isService(first) || (first.startsWith('-') && rest.some(isService));

/** What to do about a scenario that is not there. */
export function missingHint(path: string): string {
  if (ANY_SCHEME.test(path)) return SCHEMES_HINT;
  const bare = path.replace(/^["'\u2018-\u201f\u00ab\u00bb]+|["'\u2018-\u201f\u00ab\u00bb]+$/g, '');
  if (bare !== path && existsSync(bare)) return `the quotes are a part of the name here: ${bare} is there`;
  const folder = dirname(path);
  const others = existsSync(folder) ? readdirSync(folder).filter((name) => /\.ya?ml$/.test(name)) : [];
  const near = nearest(
    path,
    others.map((name) => join(folder, name)),
  );
  return near === null ? 'quilt-swarm new writes a starter scenario' : `did you mean ${near}?`;
}
