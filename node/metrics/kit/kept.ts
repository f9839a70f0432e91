// What was pulled stays in the run folder, because sources forget: Sensu within minutes, Prometheus within weeks. A
// later report has it unasked. Pulling again replaces it, except by nothing, or by less for the same question.

import { hash } from 'node:crypto';
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import type { SourceReading } from '../../report/analysis/types.ts';
import { UNIT } from './choose.ts';
import type { ChosenSource } from './pull.ts';
import { gapOf } from './reading.ts';

export const KEPT_FILE = 'sources.json';

export interface Pulled {
  /** Tells whether two readings answer the same. */
  readonly question: string;
  readonly reading: SourceReading;
}

const maybeNumber = z.number().nullable();
const READING = z.object({
  source: z.string(),
  series: z.array(
    z.object({
      name: z.string(),
      tags: z.record(z.string(), z.string()),
      unit: UNIT,
      atMs: z.array(z.number()),
      values: z.array(maybeNumber),
    }),
  ),
  markers: z.array(z.object({ atMs: z.number(), kind: z.string(), text: z.string() })),
  missing: z.array(z.object({ text: z.string(), fromMs: maybeNumber, toMs: maybeNumber })),
});
const KEPT = z.object({
  sourcesVersion: z.literal(1),
  runId: z.string(),
  pulled: z.array(z.object({ question: z.string(), reading: READING })),
});

export const questionOf = ({ settings, clockAheadMs }: ChosenSource): string => hash('sha256', JSON.stringify([settings, clockAheadMs]));

const sizeOf = ({ reading }: Pulled): number =>
  reading.series.reduce((sum, { values }) => sum + values.filter((value) => value !== null).length, reading.markers.length);

/** Null = it is damaged, or of another run or version. */
function readKept(path: string, runId: string): Pulled[] | null {
  if (!existsSync(path)) return [];
  try {
    const kept = KEPT.parse(JSON.parse(readFileSync(path, 'utf8')));
    return kept.runId === runId ? kept.pulled : null;
  } catch {
    return null;
  }
}

/** The readings to show, of those in the folder and the fresh ones; the better of each is kept. */
export function withKept(folder: string, runId: string, fresh: readonly Pulled[]): SourceReading[] {
  const path = join(folder, KEPT_FILE);
  const before = readKept(path, runId);
  const troubles = before === null ? ['it is damaged or of another run, and was left out'] : [];
  const kept = new Map(before?.map((each) => [each.reading.source, each]));
  const shown = new Map(before?.map(({ reading }) => [reading.source, reading]));
  for (const now of fresh) {
    const { source, missing } = now.reading;
    const old = kept.get(source);
    if (old !== undefined && sizeOf(now) < (old.question === now.question ? sizeOf(old) : 1)) {
      const note = gapOf(`shown as it was pulled earlier; now: ${missing[0]?.text ?? 'it has less'}`);
      shown.set(source, { ...old.reading, missing: [note, ...old.reading.missing] });
      continue;
    }
    shown.set(source, now.reading);
    if (sizeOf(now) > 0) kept.set(source, now);
  }
  if (fresh.some((now) => kept.get(now.reading.source) === now)) {
    try {
      const draft = `${path}.${process.pid}`;
      writeFileSync(draft, JSON.stringify({ sourcesVersion: 1, runId, pulled: [...kept.values()] }));
      renameSync(draft, path);
    } catch (error) {
      troubles.push(`what was pulled could not be kept: ${(error as NodeJS.ErrnoException).code}`);
    }
  }
  if (troubles.length > 0) shown.set(KEPT_FILE, { source: KEPT_FILE, series: [], markers: [], missing: troubles.map(gapOf) });
  return [...shown.values()];
}
