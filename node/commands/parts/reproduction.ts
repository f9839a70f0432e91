// How to make a run again, fit to be sent to strangers. Any word of a command may be a secret, so only what is known to be
// none is shown: names of flags and variables, the scenario's file or origin, and the values of flags and variables that
// size the load.

import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { words } from '../../base/shell-words.ts';
import type { Reproduction } from '../../report/analysis/types.ts';
import { secretsAmong } from '../../report/secrets.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { readStarted, type StartedRecord, wordsAgain } from './started.ts';

const HIDDEN = '...';
const OPEN_FLAGS =
  /^(-n|--(nodes|workers|users|viewers|rate|for|on|mix|seed-on|spot-share|machines-max|max-(cost|wall)|on-(node|coordinator)-loss|scout))$/;
const NAMING_FLAGS = /^(-e|--(variable|tag|label|out))$/;
const BARE_FLAGS = /^--reserve-addresses$/;
/** By name and value: a number alone may be a PIN, or that of a meeting. */
const OPEN_VARIABLE = /^(users|viewers|callers|people|phones|meetings|rooms|peak|rate|time|duration|hours)=\d{1,5}(ms|s|m|h)?$/i;

function shownValue(flag: string, value: string): string {
  if (OPEN_FLAGS.test(flag) || (/^(-e|--variable)$/.test(flag) && OPEN_VARIABLE.test(value))) return value;
  return `${(NAMING_FLAGS.test(flag) && /^[\w.-]+=/.exec(value)?.[0]) || ''}${HIDDEN}`;
}

function shownScenario(word: string): string {
  if (!/[:@?]/.test(word)) return word;
  const url = URL.parse(word);
  if (url === null || url.host === '') return HIDDEN;
  return `${url.protocol}//${url.host}/${url.pathname.length > 1 || url.search !== '' ? HIDDEN : ''}`;
}

export function commandWithoutSecrets(started: StartedRecord): string {
  const shown = ['quilt-swarm', started.verb];
  /** The flag whose value the next word is: a value may look like a flag itself. */
  let open: string | null = null;
  for (const word of wordsAgain(started).slice(1)) {
    const parts: readonly (string | undefined)[] = (open === null && /^(--[a-z\d-]+|-[a-zA-Z])(?:=?(.+))?$/s.exec(word)) || [];
    const [, flag, value] = parts;
    if (flag !== undefined) shown.push(flag, ...(value === undefined ? [] : [shownValue(flag, value)]));
    else shown.push(word === started.scenario ? shownScenario(word) : shownValue(open ?? '', word));
    open = flag !== undefined && value === undefined && !BARE_FLAGS.test(flag) ? flag : null;
  }
  return words(...shown);
}

/** As the scenario's text has it: its variables are not at hand in every copy of a run. */
function seedOf(folder: string): string | null {
  const path = join(folder, RUN_FILES.scenario);
  if (!existsSync(path)) return null;
  const text = readFileSync(path, 'utf8');
  return /^seed: *(\d+)\s*(#|$)/m.exec(text)?.[1] ?? (/\bseed["']?\s*:/.test(text) ? 'as the scenario sets it' : '1, the default');
}

/** What was given with -e under the name of a secret. `where`: a run folder, or the summary in one. */
export const secretsOf = (where: string): string[] => secretsAmong((readStarted(where) ?? readStarted(dirname(where)))?.variables ?? {});

export function reproductionOf(folder: string, bundleHash: string | null): Reproduction {
  const started = readStarted(folder);
  return { command: started === null ? null : commandWithoutSecrets(started), seed: seedOf(folder), bundleHash };
}
