// Filters the lines of several logs and merges them in the order of their times. It holds one block of each log, so its
// memory does not depend on their size, and it splits a block into lines only if the block can contain a match.

import { createGcTrigger, type GcTrigger } from '../../base/gc-trigger.ts';
import { lineBlocks } from '../../results/storage/artifacts/line-blocks.ts';
import { STAMP_LENGTH, textAfterStamp } from '../../results/storage/logs/log-format.ts';
import type { LogSource } from './run-logs.ts';

export interface LogQuery {
  /** UTC times as in a log. The first is included, and the second is not. */
  readonly fromStamp?: string | undefined;
  readonly toStamp?: string | undefined;
  /** A line must match all of these. */
  readonly patterns: readonly RegExp[];
  /** Those patterns that match a block of lines if they match one of its lines. */
  readonly blockPatterns: readonly RegExp[];
}

export interface LogLine {
  readonly source: LogSource;
  /** Empty if the line has no time. */
  readonly stamp: string;
  readonly text: string;
}

/** Each log in a merge takes about 2 MB. Further logs are merged in later groups. */
export const MERGED_LOGS_MAX = 64;
const OUTPUT_LINES = 1000;
const GARBAGE_BYTES = 8 * 1024 * 1024;
/** A block with matches waits for its turn in the merge, and so outlives the minor collections. */
const MATCHED_GARBAGE_BYTES = 16 * 1024 * 1024;
const STAMP = /^\d{4}-\d\d-\d\dT[\d:.]{12}Z /;
const NODE_STAMP = /"time":"([\dT:.-]{23}Z)"/;

function parseLine(source: LogSource, line: string): LogLine {
  if (source.kind === 'server' && STAMP.test(line)) return { source, stamp: line.slice(0, STAMP_LENGTH), text: textAfterStamp(line) };
  return { source, stamp: (source.kind === 'node' && NODE_STAMP.exec(line)?.[1]) || '', text: line };
}

/** Yields the matching lines of one log, block by block. */
async function* matchesIn(
  source: LogSource,
  { fromStamp = '', toStamp, patterns, blockPatterns }: LogQuery,
  onGap: (reason: string) => void,
  gcTriggers: Readonly<Record<'minor' | 'major', GcTrigger>>,
): AsyncGenerator<LogLine[], void, undefined> {
  const isLate = ({ stamp }: LogLine): boolean => toStamp !== undefined && stamp >= toStamp;
  const isMatch = (line: LogLine): boolean =>
    line.text !== '' && line.stamp >= fromStamp && !isLate(line) && patterns.every((pattern) => pattern.test(line.text));
  for await (const block of lineBlocks(source.read(onGap))) {
    gcTriggers.minor.addGarbage(block.length);
    const text = block.toString();
    // Only the times of a server log are certain to be in order.
    if (source.kind === 'server') {
      if (isLate(parseLine(source, text.slice(0, STAMP_LENGTH + 1)))) return;
      const lastStamp = parseLine(source, text.slice(text.lastIndexOf('\n', text.length - 2) + 1)).stamp;
      if (lastStamp !== '' && lastStamp < fromStamp) continue;
    }
    if (!blockPatterns.every((pattern) => pattern.test(text))) continue;
    const matches = text
      .split('\n')
      .map((line) => parseLine(source, line))
      .filter(isMatch);
    if (matches.length === 0) continue;
    gcTriggers.major.addGarbage(block.length);
    yield matches;
  }
}

interface Cursor {
  readonly blocks: AsyncGenerator<LogLine[], void, undefined>;
  lines: readonly LogLine[];
  index: number;
}

/** Returns false at the end of the log. */
async function refill(cursor: Cursor): Promise<boolean> {
  const { done, value } = await cursor.blocks.next();
  [cursor.lines, cursor.index] = [value ?? [], 0];
  return done !== true;
}

const nextStampOf = ({ lines, index }: Cursor): string => lines[index]!.stamp;

async function* merge(all: readonly Cursor[]): AsyncGenerator<LogLine[], void, undefined> {
  const cursors: Cursor[] = [];
  let merged: LogLine[] = [];
  try {
    for (const cursor of all) if (await refill(cursor)) cursors.push(cursor);
    while (cursors.length > 0) {
      const earliest = cursors.reduce((best, each) => (nextStampOf(each) < nextStampOf(best) ? each : best));
      const stamp = nextStampOf(earliest);
      while (earliest.lines[earliest.index]?.stamp === stamp) merged.push(earliest.lines[earliest.index++]!);
      const isUsedUp = earliest.index === earliest.lines.length;
      // The next match may be gigabytes away, so the reader gets these lines first.
      if (isUsedUp || merged.length >= OUTPUT_LINES) {
        yield merged;
        merged = [];
      }
      if (isUsedUp && !(await refill(earliest))) cursors.splice(cursors.indexOf(earliest), 1);
    }
  } finally {
    await Promise.all(all.map(({ blocks }) => blocks.return()));
  }
}

/** Yields the matching lines in batches. */
export async function* searchLogs(
  sources: readonly LogSource[],
  query: LogQuery,
  onGap: (source: LogSource, reason: string) => void,
): AsyncGenerator<LogLine[], void, undefined> {
  const gcTriggers = { minor: createGcTrigger('minor', GARBAGE_BYTES), major: createGcTrigger('major', MATCHED_GARBAGE_BYTES) };
  const cursorOf = (source: LogSource): Cursor => ({
    blocks: matchesIn(source, query, (reason) => onGap(source, reason), gcTriggers),
    lines: [],
    index: 0,
  });
  for (let first = 0; first < sources.length; first += MERGED_LOGS_MAX) {
    yield* merge(sources.slice(first, first + MERGED_LOGS_MAX).map(cursorOf));
  }
}
