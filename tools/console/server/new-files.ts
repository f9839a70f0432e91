// Files that come into the console's folder without being typed there: a scenario for an address, and what somebody
// drops onto the page: a scenario, a table, or another tool's file, which becomes a scenario. Nothing is written over:
// where a name is taken, a person who chose it is told, and a file that merely came with it gets a number. Names and
// contents come from a browser, so a name is only ever one in this folder.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, extname, join, relative } from 'node:path';
import { parse } from 'yaml';
import { decodeText } from '../../../node/base/decode-text.ts';
import { fail, ok, type Problem, type Result } from '../../../node/base/errors.ts';
import { words } from '../../../node/base/shell-words.ts';
import { tablesIn } from '../../../node/commands/parts/import-source.ts';
import { readScenario } from '../../../node/commands/parts/read-scenario.ts';
import { importScenario } from '../../../scenarios/import-scenario.ts';
import { isAddress, quickScenario } from '../../../scenarios/quick.ts';
import { readTable } from '../../../scenarios/read-table.ts';
import { writeTotal } from '../../../scenarios/total.ts';
import type { AddedView, FileRequest, NewRequest } from '../protocol.ts';
import { SCENARIO_LENGTH_MAX } from '../schemas/folder.ts';
import { BAD_REQUEST } from './refusal.ts';
import type { ScenarioFolder } from './scenario-folder.ts';
import { totalOf } from './total.ts';

export interface NewFiles {
  /** A scenario for an address. */
  make(request: NewRequest): Promise<Result<AddedView>>;
  /** A file as somebody has it. */
  take(request: FileRequest): Result<AddedView>;
}

const NUMBER_MAX = 99;
const STEM_LENGTH_MAX = 80;
/** As importers know a text that has no file. */
const PASTED = 'standard input';
const TABLE = /\.(csv|tsv|xlsx)$/i;
const SCENARIO = /\.ya?ml$/i;

const wrongField = (key: 'address' | 'path' | 'name', message: string, hint?: string): Problem => ({
  code: BAD_REQUEST,
  key: `body.${key}`,
  message,
  ...(hint === undefined ? {} : { hint }),
});

/** Null: it may be one. */
function addressProblem(address: string): Problem | null {
  if (/\s/.test(address)) return wrongField('address', 'an address has no blanks in it', 'such as https://my-service.example/');
  if (!isAddress(address)) {
    const hint = /^[\w.-]+(:\d+)?([/?].*)?$/.test(address) ? `perhaps http://${address}` : 'such as https://my-service.example/';
    return wrongField('address', 'begin with http://, https://, ws://, wss://, sip: or h323:', hint);
  }
  const callScheme = /^(sip|h323)/i.exec(address)?.[0].toLowerCase();
  const [, host = ''] = (callScheme ? /^\w+:(?:[^@]*@)?([^;?]*)/i : /^\w+:\/\/(?:[^/?#]*@)?([^/?#]*)/).exec(address) ?? [];
  if (host !== '' && (callScheme || URL.parse(address) !== null)) return null;
  return wrongField(
    'address',
    'this address names no host',
    callScheme ? `such as ${callScheme}:100@my-service.example` : 'such as https://my-service.example/',
  );
}

/** A name that is safe in a folder, in a scenario and on a command line. */
function plainName(name: string): string {
  const safe = name
    .normalize('NFC')
    .replace(/[^\p{L}\p{M}\p{N}._-]+/gu, '-')
    .replace(/^[.-]+/, '');
  const end = extname(safe);
  return `${basename(safe, end).slice(0, STEM_LENGTH_MAX) || 'file'}${end.slice(0, 10)}`;
}

function numbered(name: string, number: number): string {
  const end = extname(name);
  return number === 1 ? name : `${basename(name, end)}-${number}${end}`;
}

/** Writes a file that is not there yet. Problem: QUILT_CONSOLE_TAKEN, or why it cannot be written. */
function writeNew(path: string, bytes: string | Uint8Array): Result<null> {
  try {
    writeFileSync(path, bytes, { flag: 'wx' });
    return ok(null);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const name = basename(path);
    if (code !== 'EEXIST')
      return fail({ code: 'QUILT_FILE', message: `${name} cannot be written: ${message}`, hint: 'may the console write in its folder?' });
    return fail({
      code: 'QUILT_CONSOLE_TAKEN',
      key: 'body.path',
      message: `${name} is there already`,
      hint: 'choose another name, or open that one',
    });
  }
}

const isThereJustSo = (path: string, bytes: Uint8Array): boolean => {
  try {
    return Buffer.compare(readFileSync(path), bytes) === 0;
  } catch {
    return false;
  }
};

/** Its name, or that with a number: the first that nothing else has. Null = all are taken. */
function freeName(folder: string, name: string, bytes: Uint8Array): string | null {
  for (let number = 1; number <= NUMBER_MAX; number++) {
    const free = numbered(name, number);
    if (!existsSync(join(folder, free)) || isThereJustSo(join(folder, free), bytes)) return free;
  }
  return null;
}

/** Writes it there under a free name, and answers which. What is there just so is left as it is. */
function writeBeside(folder: string, name: string, bytes: Uint8Array): Result<string> {
  const free = freeName(folder, name, bytes);
  if (free === null)
    return fail({
      code: 'QUILT_CONSOLE_TAKEN',
      message: `${name} is there already, ${NUMBER_MAX} times`,
      hint: 'give the file another name',
    });
  if (isThereJustSo(join(folder, free), bytes)) return ok(free);
  const written = writeNew(join(folder, free), bytes);
  return written.ok ? ok(free) : written;
}

/** On the page a problem stands without its file. */
const named = (name: string, problems: readonly Problem[]): ReturnType<typeof fail> =>
  fail(...problems.map((problem) => ({ ...problem, message: `${name} ${problem.message}` })));

/** Ours, not some other program's YAML. */
function isScenario(text: string): boolean {
  try {
    const { groups } = parse(text) as { groups?: unknown };
    return typeof groups === 'object' && groups !== null;
  } catch {
    // With a mistake in it: whoever wrote it wants to mend it here.
    return /^groups\s*:/m.test(text);
  }
}

/** `root`: a real path. */
export function createNewFiles(root: string, { inside }: Pick<ScenarioFolder, 'inside'>): NewFiles {
  const placeOf = (path: string): Result<string> => {
    const real = inside(path);
    if (real !== null && !basename(path).startsWith('-')) return ok(real);
    return fail(wrongField('path', 'this is no name for a scenario in this folder', 'such as my-service.yaml'));
  };

  const takeTable = (name: string, bytes: Uint8Array): Result<AddedView> => {
    const read = readTable({ name: 'people', file: name, unique: false }, { read: () => ok(bytes) });
    if (!read.ok) return named(name, read.problems);
    const written = writeBeside(root, name, bytes);
    if (!written.ok) return written;
    const columns = read.value.table.columns.map((column) => `\${data.${column}}`).join(', ');
    const use = `A scenario has it with data: { people: { file: ${written.value} } }, a group with data: people. Its columns are ${columns}.`;
    return ok({ path: null, files: [written.value], notes: [use, ...read.value.notes.map(({ message }) => message)], command: null });
  };

  const takeScenario = (name: string, bytes: Uint8Array): Result<AddedView> => {
    const written = writeBeside(root, name, bytes);
    return written.ok ? ok({ path: written.value, files: [written.value], notes: [], command: null }) : written;
  };

  const takeOther = (name: string, bytes: Uint8Array, text: string, { name: given, path, total }: FileRequest): Result<AddedView> => {
    const place = path === undefined ? ok(join(root, name)) : placeOf(path);
    if (!place.ok) return place;
    const folder = dirname(place.value);
    const beside = tablesIn(folder, (table) => basename(table));
    const imported = importScenario({ name: given === undefined ? PASTED : (freeName(folder, name, bytes) ?? name), text, beside });
    if (!imported.ok) return named(name, imported.problems);
    const { notes, needsSource } = imported.value;
    const made = writeTotal(imported.value.text, totalOf(total));
    if (made.length > SCENARIO_LENGTH_MAX) {
      const message = `${name} makes a scenario that is too long for this page`;
      return fail({ code: 'QUILT_IMPORT', message, hint: 'record a shorter visit' });
    }
    const source = needsSource ? writeBeside(folder, name, bytes) : null;
    if (source?.ok === false) return source;
    const ownName = `${basename(name, extname(name))}.yaml`;
    const written = path === undefined ? writeBeside(folder, ownName, Buffer.from(made)) : writeNew(place.value, made);
    if (!written.ok) return written;
    const files = [written.value ?? basename(place.value), ...(source === null ? [] : [source.value])].map((file) =>
      relative(root, join(folder, file)),
    );
    const command = given === undefined ? null : words('quilt-swarm', 'new', files[0] ?? '', '--from', given);
    return ok({ path: files[0] ?? null, files, notes: [...notes], command });
  };

  return {
    async make({ path, address: given, endpoints, forMs }) {
      const address = given.trim();
      const wrong = addressProblem(address);
      if (wrong !== null) return fail(wrong);
      const place = placeOf(path);
      if (!place.ok) return place;
      const text = quickScenario(address, { endpoints, for: forMs });
      const read = await readScenario({ text, file: path, folder: dirname(place.value), variables: {} });
      if (!read.ok) return fail(...read.problems.map(({ message, hint }) => wrongField('address', message, hint)));
      const written = writeNew(place.value, text);
      const own = relative(root, place.value);
      return written.ok ? ok({ path: own, files: [own], notes: [], command: null }) : written;
    },
    take(request) {
      const name = plainName(request.name ?? 'scenario.txt');
      const bytes = Buffer.from(request.base64, 'base64');
      if (TABLE.test(name)) return takeTable(name, bytes);
      const text = decodeText(bytes);
      if (!text.ok) return named(name, text.problems);
      if (SCENARIO.test(name) && isScenario(text.value.text)) return takeScenario(name, bytes);
      return takeOther(name, bytes, text.value.text, request);
    },
  };
}
