// Parses the scenario argument, which is a file or a service address with or without a scheme. `localhost:8080` means
// http://localhost:8080, unless a file has that name. It also provides hints for an argument that is neither.

import { existsSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { InvalidArgumentError, Option } from 'commander';
import { nearest } from '../../base/suggest.ts';
import { isCurlWord } from '../../scenario/import/curl-options.ts';
import { isAddress } from '../../scenario/quick.ts';
import { repeated } from '../finish.ts';

/** A host name needs a port, to distinguish it from a file name. */
const HOST = /^((localhost|\d+\.\d+\.\d+\.\d+)(:\d{1,5})?|(\[[\da-f:.]+\]|[\w-]+(\.[\w-]+)*):\d{1,5})([/?]\S*)?$/i;
const ANY_SCHEME = /^[a-z][\w+.-]*:\/\//i;
export const SCHEMES_HINT = 'an address begins with http, https, ws, wss, sip, sips, h323, whip, whips, whep or wheps';

export function scenarioArgument(text: string): string {
  if (isAddress(text) && /\s/.test(text))
    throw new InvalidArgumentError('A URL cannot contain spaces. Put only the URL in quotes, not the flags.');
  return HOST.test(text) && !existsSync(text) ? `http://${text}` : text;
}

export const targetOption = (): Option =>
  new Option('--target <url>', 'with a script in place of a scenario, an address that it may send load to; repeatable').argParser(repeated);

export const isService = (word: string): boolean => isAddress(word) || isAddress(scenarioArgument(word));

/** Whether a command line without a command means `run`. Flags may precede the address. */
export const beginsWithAddress = ([first = '', ...rest]: readonly string[]): boolean =>
  isCurlWord(first) || isService(first) || (first.startsWith('-') && rest.some(isService));

/** Returns a hint for a scenario file that does not exist. */
export function missingScenarioHint(path: string): string {
  if (ANY_SCHEME.test(path)) return SCHEMES_HINT;
  const bare = path.replace(/^["'\u2018-\u201f\u00ab\u00bb]+|["'\u2018-\u201f\u00ab\u00bb]+$/g, '');
  if (bare !== path && existsSync(bare)) return `the quotes became part of the file name: use ${bare}`;
  const folder = dirname(path);
  const yamlFiles = existsSync(folder) ? readdirSync(folder).filter((name) => /\.ya?ml$/.test(name)) : [];
  const closest = nearest(
    path,
    yamlFiles.map((name) => join(folder, name)),
  );
  return closest === null ? 'create a starter scenario with quilt-swarm new' : `did you mean ${closest}?`;
}
