// Encodes a window as versioned DAG-CBOR of nested arrays, without keys. Decoding treats its input as untrusted: it
// checks every type, range and limit, and returns a problem instead of throwing. Histogram bytes are validated once and
// passed through, so later merges can trust them.
//
// Stored windows have this form too, so it extends by rows instead of longer ones. A histogram's extra layers
// follow it as separate trend rows of a metric that is never shown, and an error's fields follow it as a second error
// row with a count of zero.

import { decodeCbor, encodeCbor } from '../base/binary/fast-cbor.ts';
import { boundedFields, type ErrorFields } from '../base/error-fields.ts';
import { fail, ok, type Problem, type Result, tryOr } from '../base/errors.ts';
import { encodedCount, isLayer, joinBytes, splitLayers } from './histogram.ts';
import { METRIC } from './metrics/builtin-metrics.ts';
import type { ErrorCount, GeneratorHealth, GroupLoad, Series, SeriesData, Tags, Window } from './stats-types.ts';

/** Increment with any change of the layout, and keep a fixture of the old one in test/golden. */
export const WINDOW_VERSION = 1;

const LIMITS = {
  /** Enough for one second of a node with many workers. A larger window is a bug or an attack. */
  bytesMax: 8 * 1024 * 1024,
  rowsMax: 50_000,
  textLengthMax: 512,
  tagsMax: 32,
} as const;

const KINDS = ['trend', 'counter', 'rate', 'gauge'] as const;
/** Index of the histogram in a trend row. */
const HISTOGRAM_FIELD = 7;
const SIDES = ['target', 'generator'] as const;

type SeriesRow = readonly [metric: string, tags: readonly string[], kind: number, ...values: (number | Uint8Array)[]];

/** A node must never write a window that another rejects, so text from external programs is truncated and NaN is replaced. */
const clip = (text: string): string => text.slice(0, LIMITS.textLengthMax);
const finite = (value: number): number => (Number.isFinite(value) ? value : 0);

function flatTagsOf(tags: Tags): string[] {
  const flat: string[] = [];
  for (const tag of Object.keys(tags).sort()) if (flat.length < 2 * LIMITS.tagsMax) flat.push(clip(tag), clip(tags[tag]!));
  return flat;
}

function seriesRows({ metric: name, tags, data }: Series): SeriesRow[] {
  const metric = clip(name);
  const flatTags = flatTagsOf(tags);
  const kind = KINDS.indexOf(data.kind);
  switch (data.kind) {
    case 'trend': {
      const [ordinary = data.histogram, ...layers] = splitLayers(data.histogram);
      return [
        [metric, flatTags, kind, data.count, data.sum, data.min, data.max, ordinary],
        ...layers.map((layer): SeriesRow => [METRIC.outOfRange, [], kind, encodedCount(layer), 0, 0, 0, layer]),
      ];
    }
    case 'counter':
      return [[metric, flatTags, kind, data.sum]];
    case 'rate':
      return [[metric, flatTags, kind, data.pass, data.total]];
    case 'gauge':
      return [[metric, flatTags, kind, data.last, data.min, data.max]];
  }
}

const loadRow = (load: GroupLoad): unknown[] => [
  clip(load.group),
  load.owned,
  load.active,
  load.started,
  load.finished,
  load.failed,
  load.claims,
];

/** Prefix of a fields row, which tells it from an example. */
const fieldsMarker = (example: string): string => (example < '\x7f' ? '\x7f' : '\uffff');

function errorRows({ side, group, cause, count, example, fields }: ErrorCount): unknown[][] {
  const key = [SIDES.indexOf(side), clip(group), clip(cause)];
  const row = [...key, count, clip(example)];
  if (fields === undefined) return [row];
  const text = JSON.stringify(fields);
  // Escaping can make even limited fields too long. The two that determine the diagnosis always fit.
  const fitting = text.length < LIMITS.textLengthMax ? text : JSON.stringify({ stage: fields.stage, code: fields.code });
  return [row, [...key, 0, clip(fieldsMarker(example) + fitting)]];
}

const healthRow = (health: GeneratorHealth): unknown[] => [
  finite(health.cpuCores),
  finite(health.memoryMb),
  finite(health.loopDelayMsMax),
  finite(health.latenessMsP99),
  finite(health.socketDrops),
  health.tainted.map(clip),
];

export function encodeWindow(window: Window): Uint8Array {
  return encodeCbor([
    WINDOW_VERSION,
    window.number,
    window.startMs,
    window.durationMs,
    window.series.flatMap(seriesRows),
    window.errors.flatMap(errorRows),
    healthRow(window.health),
    window.load.map(loadRow),
  ]);
}

const isNumber = (value: unknown): value is number => typeof value === 'number' && Number.isFinite(value);
const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0;
const isLevel = (value: unknown): value is number => isNumber(value) && value >= 0;
const isText = (value: unknown): value is string => typeof value === 'string' && value.length <= LIMITS.textLengthMax;
const isRows = (value: unknown): value is readonly unknown[] => Array.isArray(value) && value.length <= LIMITS.rowsMax;
const isTexts = (value: unknown): value is readonly string[] => isRows(value) && value.every(isText);

/** A trie of alternating tag names and values that interns tag objects, because every window has the same tags. */
interface KnownTags {
  tags: Tags | null;
  readonly next: Map<string, KnownTags>;
}
const knownTags: KnownTags = { tags: null, next: new Map() };
/** The trie is cleared after this many branches. */
const BRANCHES_MAX = 20_000;
let branchCount = 0;

function branchOf({ next }: KnownTags, text: string): KnownTags {
  const found = next.get(text);
  if (found !== undefined) return found;
  branchCount += 1;
  if (branchCount % BRANCHES_MAX === 0) knownTags.next.clear();
  const created: KnownTags = { tags: null, next: new Map() };
  next.set(text, created);
  return created;
}

/** The CBOR reader returns the same frozen list for a label that it has read before. */
const tagsByList = new WeakMap<object, Tags>();

function readTags(flat: unknown): Tags | null {
  const found = tagsByList.get(flat as object);
  if (found !== undefined) return found;
  if (!isTexts(flat) || flat.length % 2 !== 0 || flat.length > 2 * LIMITS.tagsMax) return null;
  const tags = sharedTags(flat);
  if (Object.isFrozen(flat)) tagsByList.set(flat, tags);
  return tags;
}

function sharedTags(flat: readonly string[]): Tags {
  const known = flat.reduce(branchOf, knownTags);
  if (known.tags !== null) return known.tags;
  // Use Object.fromEntries, because a tag may be named __proto__.
  const pairs: [string, string][] = [];
  for (let at = 0; at < flat.length; at += 2) pairs.push([flat[at]!, flat[at + 1]!]);
  known.tags = Object.fromEntries(pairs);
  return known.tags;
}

function readData(row: readonly unknown[]): SeriesData | null {
  const { 2: kind, 3: a, 4: b, 5: c, 6: d, 7: histogram } = row;
  const valueCount = row.length - 3;
  if (kind === 0 && valueCount === 5) {
    if (!isCount(a) || !isLevel(b) || !isLevel(c) || !isLevel(d) || !(histogram instanceof Uint8Array) || a === 0 || c > d) return null;
    return encodedCount(histogram) === a ? { kind: 'trend', count: a, sum: b, min: c, max: d, histogram } : null;
  }
  if (kind === 1 && valueCount === 1) return isNumber(a) ? { kind: 'counter', sum: a } : null;
  if (kind === 2 && valueCount === 2) return isCount(a) && isCount(b) && a <= b ? { kind: 'rate', pass: a, total: b } : null;
  if (kind === 3 && valueCount === 3) return isNumber(a) && isNumber(b) && isNumber(c) ? { kind: 'gauge', last: a, min: b, max: c } : null;
  return null;
}

function readSeries(row: unknown): Series | null {
  if (!Array.isArray(row)) return null;
  const metric: unknown = row[0];
  if (!isText(metric)) return null;
  const tags = readTags(row[1]);
  const data = readData(row);
  return tags === null || data === null ? null : { metric, tags, data };
}

/** Appends layer rows to the histogram of the preceding row. Invalid rows are kept, so that they are rejected later. */
function joinLayers(rows: unknown): unknown {
  if (!isRows(rows) || !rows.some((row) => Array.isArray(row) && row[0] === METRIC.outOfRange)) return rows;
  const joined: unknown[] = [];
  for (const row of rows) {
    const layer = Array.isArray(row) && row[0] === METRIC.outOfRange ? row[HISTOGRAM_FIELD] : undefined;
    const previous = joined.at(-1);
    const histogram = Array.isArray(previous) ? previous[HISTOGRAM_FIELD] : undefined;
    if (layer instanceof Uint8Array && isLayer(layer) && histogram instanceof Uint8Array) {
      joined[joined.length - 1] = (previous as unknown[]).with(HISTOGRAM_FIELD, joinBytes([histogram, layer]));
    } else joined.push(row);
  }
  return joined;
}

function readError(row: unknown): ErrorCount | null {
  if (!Array.isArray(row) || row.length !== 5) return null;
  const [sideIndex, group, cause, count, example] = row as unknown[];
  const side = sideIndex === 0 || sideIndex === 1 ? SIDES[sideIndex] : undefined;
  if (side === undefined || !isText(group) || !isText(cause) || !isCount(count) || !isText(example)) return null;
  return { side, group, cause, count, example };
}

/** Returns the fields that `row` holds for the preceding `error`, or null if `row` is a separate error. */
function parseFieldsRow(row: ErrorCount, error: ErrorCount): ErrorFields | null {
  const isSameKey = row.side === error.side && row.group === error.group && row.cause === error.cause;
  if (row.count !== 0 || !isSameKey || !row.example.startsWith(`${fieldsMarker(error.example)}{`)) return null;
  return tryOr(null, () => boundedFields(JSON.parse(row.example.slice(1)) as Record<string, unknown>));
}

function joinFields(rows: readonly ErrorCount[]): ErrorCount[] {
  const errors: ErrorCount[] = [];
  for (const row of rows) {
    const previous = errors.at(-1);
    const fields = previous === undefined ? null : parseFieldsRow(row, previous);
    if (previous === undefined || fields === null) errors.push(row);
    else errors[errors.length - 1] = { ...previous, fields };
  }
  return errors;
}

function readHealth(row: unknown): GeneratorHealth | null {
  if (!Array.isArray(row) || row.length !== 6) return null;
  const [cpuCores, memoryMb, loopDelayMsMax, latenessMsP99, socketDrops, tainted] = row as unknown[];
  if (!isLevel(cpuCores) || !isLevel(memoryMb) || !isLevel(loopDelayMsMax) || !isLevel(latenessMsP99)) return null;
  return isCount(socketDrops) && isTexts(tainted) ? { cpuCores, memoryMb, loopDelayMsMax, latenessMsP99, socketDrops, tainted } : null;
}

function readLoad(row: unknown): GroupLoad | null {
  if (!Array.isArray(row) || row.length !== 7) return null;
  const [group, owned, active, started, finished, failed, claims] = row as unknown[];
  if (!isText(group) || !isCount(owned) || !isCount(active) || !isCount(started) || !isCount(finished) || !isCount(failed)) return null;
  return isTexts(claims) ? { group, owned, active, started, finished, failed, claims } : null;
}

/** Returns null if any row is invalid. */
function readRows<T>(rows: unknown, read: (row: unknown) => T | null): T[] | null {
  if (!isRows(rows)) return null;
  const result: T[] = [];
  for (const row of rows) {
    const value = read(row);
    if (value === null) return null;
    result.push(value);
  }
  return result;
}

function invalidWindow(message: string): { readonly ok: false; readonly problems: readonly Problem[] } {
  return fail({ code: 'QUILT_BAD_WINDOW', message: `a window cannot be read: ${message}` });
}

export function decodeWindow(bytes: Uint8Array): Result<Window> {
  if (bytes.length > LIMITS.bytesMax) return invalidWindow(`${bytes.length} bytes exceed the limit of ${LIMITS.bytesMax}`);
  let fields: unknown;
  try {
    fields = decodeCbor(bytes);
  } catch {
    return invalidWindow('not dag-cbor');
  }
  if (!Array.isArray(fields) || fields.length !== 8) return invalidWindow('not a list of 8 fields');
  const [version, number, startMs, durationMs, rows, rawErrors, health, loadRows] = fields as unknown[];
  if (version !== WINDOW_VERSION) return invalidWindow(`version ${String(version)}, expected ${WINDOW_VERSION}`);
  if (!isCount(number) || number === 0 || !isNumber(startMs) || !isLevel(durationMs)) return invalidWindow('invalid number or times');
  const series = readRows(joinLayers(rows), readSeries);
  if (series === null) return invalidWindow('invalid series');
  const errors = readRows(rawErrors, readError);
  if (errors === null) return invalidWindow('invalid errors');
  const parsedHealth = readHealth(health);
  if (parsedHealth === null) return invalidWindow('invalid health');
  const load = readRows(loadRows, readLoad);
  if (load === null) return invalidWindow('invalid load');
  return ok({ number, startMs, durationMs, series, errors: joinFields(errors), health: parsedHealth, load });
}
