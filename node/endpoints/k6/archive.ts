// Reads and edits the tar file that `k6 archive` writes (POSIX ustar). Its metadata.json holds the evaluated options, which
// may contain values from __ENV. They are replaced by placeholders before the archive is stored, and restored in memory.

import { createHash } from 'node:crypto';

export interface ArchiveOptions {
  readonly scenarios?: Readonly<Record<string, Readonly<Record<string, unknown>>>> | null;
  readonly blacklistIPs?: readonly string[] | null;
  readonly rps?: number | null;
  readonly systemTags?: readonly string[] | null;
  readonly [name: string]: unknown;
}

export interface ArchiveMetadata {
  readonly options: ArchiveOptions;
  readonly k6version: string;
}

type Variables = Readonly<Record<string, string>>;

interface Entry {
  readonly at: number;
  readonly name: string;
  readonly isFile: boolean;
  readonly content: Buffer;
}

const BLOCK_BYTES = 512;
const FIELD = { nameEnd: 100, size: 124, checksum: 148, type: 156 } as const;
const METADATA = 'metadata.json';

const padded = (bytes: number): number => Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES;

function* entriesOf(tar: Buffer): Generator<Entry> {
  for (let at = 0; at + BLOCK_BYTES <= tar.length && tar[at] !== 0; ) {
    const size = Number.parseInt(tar.toString('latin1', at + FIELD.size, at + FIELD.size + 12), 8);
    const [name = ''] = tar.toString('utf8', at, at + FIELD.nameEnd).split('\0');
    const isFile = tar.toString('latin1', at + FIELD.type, at + FIELD.type + 1) === '0';
    yield { at, name, isFile, content: tar.subarray(at + BLOCK_BYTES, at + BLOCK_BYTES + size) };
    at += BLOCK_BYTES + padded(size);
  }
}

function metadataEntry(tar: Buffer): Entry {
  for (const entry of entriesOf(tar)) if (entry.name === METADATA) return entry;
  throw new Error(`the k6 archive has no ${METADATA}`);
}

export const metadataOf = (tar: Buffer): ArchiveMetadata => JSON.parse(metadataEntry(tar).content.toString());

/** Returns the contents of the script, its modules and the files that it opens. */
export const sourcesOf = (tar: Buffer): Buffer[] =>
  [...entriesOf(tar)].flatMap(({ name, isFile, content }) => (isFile && name !== METADATA ? [content] : []));

/** Ignores paths and times, so that another checkout of the same test has the same hash. */
export function hashOfSources(tar: Buffer): string {
  const sha256 = (data: Buffer | string): string => createHash('sha256').update(data).digest('hex');
  return sha256(sourcesOf(tar).map(sha256).sort().join());
}

export function withOptions(tar: Buffer, change: (options: ArchiveOptions) => ArchiveOptions): Buffer {
  const { at, content } = metadataEntry(tar);
  const metadata = metadataOf(tar);
  const json = Buffer.from(JSON.stringify({ ...metadata, options: change(metadata.options) }));
  const entry = Buffer.alloc(BLOCK_BYTES + padded(json.length));
  tar.copy(entry, 0, at, at + BLOCK_BYTES);
  entry.write(`${json.length.toString(8).padStart(11, '0')}\0`, FIELD.size);
  entry.fill(' ', FIELD.checksum, FIELD.type);
  const checksum = entry.reduce((sum, byte) => sum + byte, 0);
  entry.write(`${checksum.toString(8).padStart(6, '0')}\0`, FIELD.checksum);
  json.copy(entry, BLOCK_BYTES);
  return Buffer.concat([tar.subarray(0, at), entry, tar.subarray(at + BLOCK_BYTES + padded(content.length))]);
}

/** Changes keys too, such as the selectors of thresholds and the names in `hosts`. */
const mapStrings = <Data>(data: Data, change: (text: string) => string): Data =>
  JSON.parse(JSON.stringify(data).replace(/"(?:[^"\\]|\\.)*"/g, (literal) => JSON.stringify(change(JSON.parse(literal)))));

/** A placeholder is a name between two NUL characters, which no environment variable can contain. */
export function withoutValues<Data>(options: Data, variables: Variables): Data {
  const names = new Map(Object.entries(variables).flatMap(([name, value]) => (value === '' ? [] : [[value, name] as const])));
  if (names.size === 0) return options;
  const longestFirst = [...names.keys()].sort((a, b) => b.length - a.length);
  const pattern = new RegExp(longestFirst.map((value) => value.replace(/[^\w\s]/g, '\\$&')).join('|'), 'g');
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
