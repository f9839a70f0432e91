// Adds files to the console's folder: a scenario generated for a URL, or an uploaded scenario, data table or file to
// import. Existing files are never overwritten: a name that the user chose is rejected if it is taken, and an uploaded
// file's name gets a number. Names and contents are untrusted, so files are confined to the folder.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, extname, join, relative } from 'node:path';
import { readCsvFiles } from '../../app/plan/import-source.ts';
import { readScenario } from '../../app/plan/read-scenario.ts';
import { secretsFileOf, secretsFileText, secretsNote, writeSecretsFile } from '../../app/plan/secrets-file.ts';
import { decodeTextOrXml } from '../../base/decode-text.ts';
import { fail, ok, type Problem, type Result, withFileInMessage } from '../../base/errors.ts';
import { orNull } from '../../base/results.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import { parseYaml } from '../../base/yaml/aliases.ts';
import { quotableColumns } from '../../scenario/data/header-evidence.ts';
import { readTable } from '../../scenario/data/read-table.ts';
import { importScenario } from '../../scenario/import/import-scenario.ts';
import { isAddress, quickScenario } from '../../scenario/quick.ts';
import { writeTotal } from '../../scenario/total.ts';
import type { AddedFilesView, FileRequest, NewScenarioRequest } from '../protocol.ts';
import { SCENARIO_LENGTH_MAX } from '../schemas/folder.ts';
import { BAD_REQUEST } from './error-response.ts';
import { totalOf } from './run-arguments.ts';
import type { ScenarioFolder } from './scenario-folder.ts';

const NAME_SUFFIX_MAX = 99;
const STEM_LENGTH_MAX = 80;
/** The name that importers use for text without a file. */
const PASTED_TEXT_NAME = 'standard input';
const TABLE_EXTENSION = /\.(csv|tsv|xlsx)$/i;
const SCENARIO_EXTENSION = /\.ya?ml$/i;

const invalidField = (key: 'address' | 'path' | 'name', message: string, hint?: string): Problem => ({
  code: BAD_REQUEST,
  key: `body.${key}`,
  message,
  ...(hint === undefined ? {} : { hint }),
});

/** Returns null if the address is valid. */
function addressProblem(address: string): Problem | null {
  if (/\s/.test(address)) return invalidField('address', 'an address must not contain spaces', 'such as https://my-service.example/');
  if (!isAddress(address)) {
    const hint = /^[\w.-]+(:\d+)?([/?].*)?$/.test(address) ? `did you mean http://${address}?` : 'such as https://my-service.example/';
    return invalidField('address', 'the address must begin with http://, https://, ws://, wss://, sip: or h323:', hint);
  }
  const callScheme = /^(sip|h323)/i.exec(address)?.[0].toLowerCase();
  const [, host = ''] = (callScheme ? /^\w+:(?:[^@]*@)?([^;?]*)/i : /^\w+:\/\/(?:[^/?#]*@)?([^/?#]*)/).exec(address) ?? [];
  if (host !== '' && (callScheme || URL.parse(address) !== null)) return null;
  return invalidField(
    'address',
    'this address has no host',
    callScheme ? `such as ${callScheme}:100@my-service.example` : 'such as https://my-service.example/',
  );
}

/** Returns a file name that is safe in a folder, in a scenario and on a command line. */
function safeFileName(name: string): string {
  const safe = name
    .normalize('NFC')
    .replace(/[^\p{L}\p{M}\p{N}._-]+/gu, '-')
    .replace(/^[.-]+/, '');
  const extension = extname(safe);
  return `${basename(safe, extension).slice(0, STEM_LENGTH_MAX) || 'file'}${extension.slice(0, 10)}`;
}

function withNumber(name: string, number: number): string {
  const extension = extname(name);
  return number === 1 ? name : `${basename(name, extension)}-${number}${extension}`;
}

/** Creates a file. Fails with QUILT_CONSOLE_TAKEN if it exists, or with the write error. */
function writeNew(path: string, bytes: string | Uint8Array): Result<null> {
  try {
    writeFileSync(path, bytes, { flag: 'wx' });
    return ok(null);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const name = basename(path);
    if (code !== 'EEXIST')
      return fail({
        code: 'QUILT_FILE',
        message: `${name} cannot be written: ${message}`,
        hint: 'check that the console has write permission for its folder',
      });
    return fail({
      code: 'QUILT_CONSOLE_TAKEN',
      key: 'body.path',
      message: `${name} already exists`,
      hint: 'choose another name, or open the existing file',
    });
  }
}

const hasSameContents = (path: string, bytes: Uint8Array): boolean => orNull(() => readFileSync(path))?.equals(bytes) === true;

const isFreeFor = (path: string, bytes: Uint8Array): boolean => !existsSync(path) || hasSameContents(path, bytes);

/**
 * Returns the name, with a number if necessary, that is unused or holds identical contents. With `secrets`, that must
 * also be true of its secrets file. Returns null if all are taken.
 */
function freeName(folder: string, name: string, bytes: Uint8Array, secrets?: Uint8Array): string | null {
  for (let number = 1; number <= NAME_SUFFIX_MAX; number++) {
    const candidate = withNumber(name, number);
    const path = join(folder, candidate);
    if (isFreeFor(path, bytes) && (secrets === undefined || isFreeFor(secretsFileOf(path), secrets))) return candidate;
  }
  return null;
}

/** Writes the file under a free name and returns that name. An identical existing file is reused. */
function writeUnderFreeName(folder: string, name: string, bytes: Uint8Array, secrets?: Uint8Array): Result<string> {
  const candidate = freeName(folder, name, bytes, secrets);
  if (candidate === null)
    return fail({
      code: 'QUILT_CONSOLE_TAKEN',
      message: `${name} and its numbered variants up to ${NAME_SUFFIX_MAX} already exist`,
      hint: 'give the file another name',
    });
  if (hasSameContents(join(folder, candidate), bytes)) return ok(candidate);
  const written = writeNew(join(folder, candidate), bytes);
  return written.ok ? ok(candidate) : written;
}

/** Prefixes problems with the file name, which the page would not show otherwise. */
const withFileName = (name: string, problems: readonly Problem[]): ReturnType<typeof fail> =>
  fail(...problems.map((problem) => withFileInMessage(name, problem)));

/** Distinguishes a scenario from other YAML files. */
function isScenario(text: string): boolean {
  try {
    const { groups } = parseYaml(text) as { groups?: unknown };
    return typeof groups === 'object' && groups !== null;
  } catch {
    // Accept a scenario with a syntax error, so that the user can fix it in the editor.
    return /^groups\s*:/m.test(text);
  }
}

/** Saves the secrets of an imported scenario beside it. */
function withSecretsFile(root: string, added: AddedFilesView, secrets: Readonly<Record<string, string>>): Result<AddedFilesView> {
  const names = Object.keys(secrets);
  if (added.path === null || names.length === 0) return ok(added);
  const saved = writeSecretsFile(join(root, added.path), secrets);
  if (!saved.ok) return saved;
  const path = relative(root, saved.value);
  return ok({ ...added, files: [...added.files, path], notes: [secretsNote(added.path, path, names), ...added.notes] });
}

/** `root` must be a real path, without symbolic links. */
export function createNewFiles(root: string, { resolveInside }: Pick<ScenarioFolder, 'resolveInside'>) {
  const resolveScenarioPath = (path: string): Result<string> => {
    const real = resolveInside(path);
    if (real !== null && !basename(path).startsWith('-')) return ok(real);
    return fail(invalidField('path', 'this is not a valid scenario path in this folder', 'such as my-service.yaml'));
  };

  const addTable = (name: string, bytes: Uint8Array): Result<AddedFilesView> => {
    const parsed = readTable({ name: 'people', file: name, unique: false }, { read: () => ok(bytes) });
    if (!parsed.ok) return withFileName(name, parsed.problems);
    const written = writeUnderFreeName(root, name, bytes);
    if (!written.ok) return written;
    const columns = quotableColumns(parsed.value.table.columns, [])
      .map((column) => `\${data.${column}}`)
      .join(', ');
    const columnsNote = columns === '' ? 'Its first line must name the columns.' : `Its columns are ${columns}.`;
    const usageNote = `To use it, add data: { people: { file: ${written.value} } } to a scenario and data: people to a group. ${columnsNote}`;
    return ok({
      path: null,
      files: [written.value],
      notes: [usageNote, ...parsed.value.notes.map(({ message }) => message)],
      command: null,
    });
  };

  const addScenario = (name: string, bytes: Uint8Array): Result<AddedFilesView> => {
    const written = writeUnderFreeName(root, name, bytes);
    return written.ok ? ok({ path: written.value, files: [written.value], notes: [], command: null }) : written;
  };

  const importOther = (
    name: string,
    bytes: Uint8Array,
    text: string,
    { name: given, path, total }: FileRequest,
  ): Result<AddedFilesView> => {
    const target = path === undefined ? ok(join(root, name)) : resolveScenarioPath(path);
    if (!target.ok) return target;
    const folder = dirname(target.value);
    const beside = readCsvFiles(folder, (table) => basename(table));
    const imported = importScenario({
      name: given === undefined ? PASTED_TEXT_NAME : (freeName(folder, name, bytes) ?? name),
      text,
      beside,
    });
    if (!imported.ok) return withFileName(name, imported.problems);
    const { notes, needsSource, secrets = {} } = imported.value;
    const scenarioText = writeTotal(imported.value.text, totalOf(total));
    if (scenarioText.length > SCENARIO_LENGTH_MAX) {
      const message = `the scenario imported from ${name} is too long for this page`;
      return fail({ code: 'QUILT_IMPORT', message, hint: 'record a shorter visit' });
    }
    const source = needsSource ? writeUnderFreeName(folder, name, bytes) : null;
    if (source?.ok === false) return source;
    const secretBytes = Object.keys(secrets).length === 0 ? undefined : Buffer.from(secretsFileText(secrets));
    const defaultName = `${basename(name, extname(name))}.yaml`;
    const written =
      path === undefined
        ? writeUnderFreeName(folder, defaultName, Buffer.from(scenarioText), secretBytes)
        : writeNew(target.value, scenarioText);
    if (!written.ok) return written;
    const files = [written.value ?? basename(target.value), ...(source === null ? [] : [source.value])].map((file) =>
      relative(root, join(folder, file)),
    );
    const command = given === undefined ? null : shellJoin('quilt-swarm', 'new', files[0] ?? '', '--from', given);
    return withSecretsFile(root, { path: files[0] ?? null, files, notes: [...notes], command }, secrets);
  };

  return {
    /** Creates a scenario for a URL. */
    async createScenario({ path, address: given, endpoints, forMs }: NewScenarioRequest): Promise<Result<AddedFilesView>> {
      const address = given.trim();
      const problem = addressProblem(address);
      if (problem !== null) return fail(problem);
      const target = resolveScenarioPath(path);
      if (!target.ok) return target;
      const text = quickScenario(address, { endpoints, for: forMs });
      const parsed = await readScenario({ text, file: path, folder: dirname(target.value), variables: {} });
      if (!parsed.ok) return fail(...parsed.problems.map(({ message, hint }) => invalidField('address', message, hint)));
      const written = writeNew(target.value, text);
      const relativePath = relative(root, target.value);
      return written.ok ? ok({ path: relativePath, files: [relativePath], notes: [], command: null }) : written;
    },
    /** Adds an uploaded file. */
    addFile(request: FileRequest): Result<AddedFilesView> {
      const name = safeFileName(request.name ?? 'scenario.txt');
      const bytes = Buffer.from(request.base64, 'base64');
      if (TABLE_EXTENSION.test(name)) return addTable(name, bytes);
      const text = decodeTextOrXml(bytes);
      if (!text.ok) return withFileName(name, text.problems);
      if (SCENARIO_EXTENSION.test(name) && isScenario(text.value)) return addScenario(name, bytes);
      return importOther(name, bytes, text.value, request);
    },
  };
}
