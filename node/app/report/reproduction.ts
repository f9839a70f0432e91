// Builds the instructions for reproducing a run, in a form that is safe to share. Any argument may be a secret, so only
// known-safe parts are shown: the names of flags, variables, headers and files, the scenario's file or origin, the method, and
// the values that size the load.

import { existsSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { MASK, occursByChance, secretValuesOf } from '../../base/secrets.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import { parseYamlSource } from '../../base/yaml/source-map.ts';
import type { Reproduction } from '../../results/schemas/analysis-types.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { findSecrets } from '../../scenario/secrets.ts';
import { readStartRecord, rerunArgs, type StartRecord } from './start-record.ts';

const HIDDEN = '...';
const PUBLIC_FLAGS =
  /^(-[nXm]|--(method|request|timeout|max-time|nodes|workers|users|viewers|meetings|rate|for|on|mix|seed-on|spot-percent|machines-max|max-(cost|run-time)|on-(node|coordinator)-loss|scout))$/;
const NAME_VALUE_FLAGS = /^(-e|--(variable(-file)?|tag|label|out))$/;
const VALUELESS_FLAGS = /^(-k|--(reserve-addresses|insecure|reuse-connections))$/;
/** Matches both name and value, because a bare number could be a PIN or a meeting ID. */
const PUBLIC_VARIABLE = /^(users|viewers|callers|people|phones|meetings|rooms|peak|rate|time|duration|hours)=\d{1,5}(ms|s|m|h)?$/i;
const PUBLIC_HEADER = /^(accept|content-type): ?[\w*.+-]+\/[\w*.+-]+$/i;

function shownValue(flag: string, value: string): string {
  if (PUBLIC_FLAGS.test(flag) || (/^(-e|--variable)$/.test(flag) && PUBLIC_VARIABLE.test(value))) return value;
  if (/^(-H|--header|--data-binary)$/.test(flag) && value.startsWith('@')) return value;
  if (/^(-H|--header)$/.test(flag) && PUBLIC_HEADER.test(value)) return value;
  if (/^(-H|--header)$/.test(flag)) return `${/^[\w-]+: ?/.exec(value)?.[0] ?? ''}${HIDDEN}`;
  return `${(NAME_VALUE_FLAGS.test(flag) && /^[\w.-]+=/.exec(value)?.[0]) || ''}${HIDDEN}`;
}

function shownScenario(word: string): string {
  if (!/[:@?]/.test(word)) return word;
  const url = URL.parse(word);
  if (url === null || url.host === '') return HIDDEN;
  return `${url.protocol}//${url.host}/${url.pathname.length > 1 || url.search !== '' ? HIDDEN : ''}`;
}

export function commandWithoutSecrets(startRecord: StartRecord): string {
  const { verb, isDemo, scenario } = startRecord;
  const shown = ['quilt-swarm', isDemo ? 'demo' : verb];
  /** The flag that expects the next word as its value. A value may itself look like a flag. */
  let pendingFlag: string | null = null;
  for (const word of rerunArgs(startRecord).slice(1)) {
    if (isDemo && word === scenario) continue;
    const parts: readonly (string | undefined)[] = (pendingFlag === null && /^(--[a-z\d-]+|-[a-zA-Z])(?:=?(.+))?$/s.exec(word)) || [];
    const [, flag, value] = parts;
    if (flag !== undefined) shown.push(flag, ...(value === undefined ? [] : [shownValue(flag, value)]));
    else shown.push(word === scenario ? shownScenario(word) : shownValue(pendingFlag ?? '', word));
    pendingFlag = flag !== undefined && value === undefined && !VALUELESS_FLAGS.test(flag) ? flag : null;
  }
  return shellJoin(...shown);
}

function scenarioTextOf(folder: string): string | null {
  const path = join(folder, RUN_FILES.scenario);
  return existsSync(path) ? readFileSync(path, 'utf8') : null;
}

/** Reads the seed from the scenario's text, because not every copy of a run has its variables. */
function seedOf(folder: string): string | null {
  const text = scenarioTextOf(folder);
  if (text === null) return null;
  return /^seed: *(\d+)\s*(#|$)/m.exec(text)?.[1] ?? (/\bseed["']?\s*:/.test(text) ? 'as set in the scenario' : '1, the default');
}

/** Returns the secret values that a stored run spells out, so that they can be masked. `path` is a run folder or the summary in one. */
export function secretsOf(path: string): string[] {
  const folder = statSync(path, { throwIfNoEntry: false })?.isFile() === true ? dirname(path) : path;
  const variables = readStartRecord(folder)?.variables ?? {};
  const source = parseYamlSource(scenarioTextOf(folder) ?? '', '');
  const found = source.ok ? findSecrets(source.value.value, variables).values : [];
  return [...secretValuesOf(variables), ...found.filter((value) => !occursByChance(value) && !value.includes(MASK))];
}

export function reproductionOf(folder: string, bundleHash: string | null): Reproduction {
  const startRecord = readStartRecord(folder);
  return { command: startRecord === null ? null : commandWithoutSecrets(startRecord), seed: seedOf(folder), bundleHash };
}
