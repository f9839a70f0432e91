// Reads and edits the tar file that `k6 archive` writes (POSIX ustar). Its metadata.json holds the evaluated options, which
// may contain values from __ENV. They are replaced by placeholders before the archive is stored, and restored in memory.

import { createHash } from 'node:crypto';
import type { K6Scenario } from './executors.ts';

export interface ArchiveOptions {
  readonly scenarios?: Readonly<Record<string, K6Scenario>> | null;
  readonly thresholds?: Readonly<Record<string, unknown>> | null;
  readonly setupTimeout?: string | null;
  readonly teardownTimeout?: string | null;
  readonly summaryTrendStats?: readonly string[] | null;
  readonly summaryTimeUnit?: string | null;
  readonly blacklistIPs?: readonly string[] | null;
  readonly rps?: number | null;
  readonly systemTags?: readonly string[] | null;
  readonly [name: string]: unknown;
}

export interface ArchiveMetadata {
  readonly options: ArchiveOptions;
  readonly k6version: string;
  /** The URL of the main module. */
  readonly filename: string;
  readonly env?: Variables;
}

type Variables = Readonly<Record<string, string>>;

interface Entry {
  readonly at: number;
  readonly name: string;
  readonly isFile: boolean;
  readonly content: Buffer;
}

const BLOCK_BYTES = 512;
const FIELD = { nameEnd: 100, size: 124, checksum: 148, type: 156, magic: 257 } as const;
const METADATA = 'metadata.json';
const MAIN_MODULE = 'data';

const padded = (bytes: number): number => Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES;

function* entriesOf(tar: Buffer): Generator<Entry> {
  for (let at = 0; at + BLOCK_BYTES <= tar.length && tar[at] !== 0;) {
    const size = Number.parseInt(tar.toString('latin1', at + FIELD.size, at + FIELD.size + 12), 8);
    const [name = ''] = tar.toString('utf8', at, at + FIELD.nameEnd).split('\0');
    const isFile = tar.toString('latin1', at + FIELD.type, at + FIELD.type + 1) === '0';
    yield { at, name, isFile, content: tar.subarray(at + BLOCK_BYTES, at + BLOCK_BYTES + size) };
    at += BLOCK_BYTES + padded(size);
  }
}

function entryNamed(tar: Buffer, name: string): Entry {
  for (const entry of entriesOf(tar)) if (entry.name === name) return entry;
  throw new Error(`the k6 archive has no ${name}`);
}

export const metadataOf = (tar: Buffer): ArchiveMetadata => JSON.parse(entryNamed(tar, METADATA).content.toString());

/** Returns the contents of the script, its modules and the files that it opens. */
export const sourcesOf = (tar: Buffer): Buffer[] =>
  [...entriesOf(tar)].flatMap(({ name, isFile, content }) => (isFile && name !== METADATA ? [content] : []));

export const sourceTextsOf = (tar: Buffer): string[] => sourcesOf(tar).map((source) => source.toString('latin1'));

/** Ignores paths and times, so that another checkout of the same test has the same hash. */
export function hashOfSources(tar: Buffer): string {
  const sha256 = (data: Buffer | string): string => createHash('sha256').update(data).digest('hex');
  return sha256(sourcesOf(tar).map(sha256).sort().join());
}

function encodeEntry(name: string, content: Buffer, type = '0'): Buffer {
  const entry = Buffer.alloc(BLOCK_BYTES + padded(content.length));
  entry.write(name);
  entry.write(content.length.toString(8).padStart(11, '0'), FIELD.size);
  entry.write(type, FIELD.type);
  entry.write('ustar\x0000', FIELD.magic);
  entry.fill(' ', FIELD.checksum, FIELD.type);
  const checksum = entry.subarray(0, BLOCK_BYTES).reduce((sum, byte) => sum + byte, 0);
  entry.write(`${checksum.toString(8).padStart(6, '0')}\0`, FIELD.checksum);
  content.copy(entry, BLOCK_BYTES);
  return entry;
}

/** A pax header holds a path of any length. Its record begins with its own length, including those digits. */
function encodeModule(url: string, source: Buffer): Buffer {
  const record = ` path=file${decodeURIComponent(new URL(url).pathname)}\n`;
  const bytes = Buffer.byteLength(record);
  const length = bytes + String(bytes + String(bytes).length).length;
  return Buffer.concat([encodeEntry('pax', Buffer.from(`${length}${record}`), 'x'), encodeEntry('module', source)]);
}

function withContent(tar: Buffer, name: string, text: string): Buffer {
  const { at, content } = entryNamed(tar, name);
  return Buffer.concat([
    tar.subarray(0, at),
    encodeEntry(name, Buffer.from(text)),
    tar.subarray(at + BLOCK_BYTES + padded(content.length)),
  ]);
}

const withMetadata = (tar: Buffer, changes: Partial<ArchiveMetadata>): Buffer =>
  withContent(tar, METADATA, JSON.stringify({ ...metadataOf(tar), ...changes }));

export const withOptions = (tar: Buffer, change: (options: ArchiveOptions) => ArchiveOptions): Buffer =>
  withMetadata(tar, { options: change(metadataOf(tar).options) });

/** These variables reach `__ENV` without configuring k6. The result must stay in memory. */
export const withVariables = (tar: Buffer, env: Variables): Buffer => withMetadata(tar, { env });

/**
 * Makes `source` the main module, in which `script` holds the exports of the script. `prelude` runs before all other modules.
 * The script keeps its text and its path, so the positions in its errors stay right.
 */
export function withEntry(tar: Buffer, source: string, prelude = ''): Buffer {
  const { filename } = metadataOf(tar);
  const [entryUrl, preludeUrl] = [`${filename}.entry.js`, `${filename}.prelude.js`];
  const imports = `import ${JSON.stringify(preludeUrl)}; import * as script from ${JSON.stringify(filename)};`;
  return Buffer.concat([
    encodeModule(filename, entryNamed(tar, MAIN_MODULE).content),
    encodeModule(preludeUrl, Buffer.from(`${prelude}\nexport {};`)),
    withMetadata(withContent(tar, MAIN_MODULE, `${imports}\n${source}`), { filename: entryUrl }),
  ]);
}

/** Changes keys too, such as the selectors of thresholds and the names in `hosts`. */
const mapStrings = <Data>(data: Data, change: (text: string) => string): Data =>
  JSON.parse(JSON.stringify(data).replace(/"(?:[^"\\]|\\.)*"/g, (literal) => JSON.stringify(change(JSON.parse(literal)))));

/** A placeholder is a name between two NUL characters, which no environment variable can contain. */
export function withoutValues<Data>(options: Data, variables: Variables): Data {
  const names = new Map(Object.entries(variables).flatMap(([name, value]) => (value === '' ? [] : [[value, name] as const])));
  if (names.size === 0) return options;
  const longestFirst = [...names.keys()].sort((a, b) => b.length - a.length);
  const pattern = new RegExp(longestFirst.map(RegExp.escape).join('|'), 'g');
  return mapStrings(options, (text) => text.replace(pattern, (value) => `\0${names.get(value)}\0`));
}

export const withValues = <Data>(options: Data, variables: Variables): Data =>
  mapStrings(options, (text) => text.replace(/\0(\w+)\0/g, (whole, name) => variables[name] ?? whole));

/** Makes every scenario run one iteration with one virtual user, from the start. */
export function withOneIteration({ scenarios, ...options }: ArchiveOptions): ArchiveOptions {
  const once = Object.entries(scenarios ?? { default: {} }).map(([name, scenario]) => {
    const { exec, env, tags, options: scenarioOptions } = scenario as Record<string, unknown>;
    return [name, { executor: 'per-vu-iterations', vus: 1, iterations: 1, exec, env, tags, options: scenarioOptions }];
  });
  const unset = { vus: null, duration: null, iterations: null, stages: null, minIterationDuration: null };
  return { ...options, ...unset, scenarios: Object.fromEntries(once), httpDebug: 'full' };
}
