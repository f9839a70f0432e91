// Saves pulled metrics in the run folder, because sources expire their data: Sensu within minutes, Prometheus within
// weeks. Later reports use the saved data automatically. A new pull replaces it, unless the new result is empty or has
// less data for the same query.

import { hash } from 'node:crypto';
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { orNull } from '../../../../base/results.ts';
import type { MetricSourceData } from '../../../schemas/analysis-types.ts';
import type { ChosenSource } from './pull.ts';
import { gapOf } from './reading-builder.ts';
import { queryUnitSchema } from './source-config.ts';

export const SAVED_READINGS_FILE = 'sources.json';

export interface PulledReading {
  /** Hash of the query settings, which shows whether two readings are comparable. */
  readonly question: string;
  readonly reading: MetricSourceData;
}

const maybeNumber = z.number().nullable();
const READING = z.object({
  source: z.string(),
  series: z.array(
    z.object({
      name: z.string(),
      tags: z.record(z.string(), z.string()),
      unit: queryUnitSchema,
      atMs: z.array(z.number()),
      values: z.array(maybeNumber),
    }),
  ),
  markers: z.array(z.object({ atMs: z.number(), kind: z.string(), text: z.string() })),
  missing: z.array(z.object({ text: z.string(), fromMs: maybeNumber, toMs: maybeNumber })),
});
const SAVED = z.object({
  sourcesVersion: z.literal(1),
  runId: z.string(),
  pulled: z.array(z.object({ question: z.string(), reading: READING })),
});

export const settingsHashOf = ({ settings, clockAheadMs }: ChosenSource): string =>
  hash('sha256', JSON.stringify([settings, clockAheadMs]));

const sizeOf = ({ reading }: PulledReading): number =>
  reading.series.reduce((sum, { values }) => sum + values.filter((value) => value !== null).length, reading.markers.length);

/** Returns null if the file is corrupt, or belongs to another run or version. */
function readSaved(path: string, runId: string): PulledReading[] | null {
  if (!existsSync(path)) return [];
  const saved = orNull(() => SAVED.parse(JSON.parse(readFileSync(path, 'utf8'))));
  return saved?.runId === runId ? saved.pulled : null;
}

/** Merges the saved readings with the fresh ones, saves the better of each, and returns the readings to show. */
export function mergeWithSaved(folder: string, runId: string, fresh: readonly PulledReading[]): MetricSourceData[] {
  const path = join(folder, SAVED_READINGS_FILE);
  const previous = readSaved(path, runId);
  const warnings = previous === null ? ['the file is corrupt or belongs to another run, and was ignored'] : [];
  const saved = new Map(previous?.map((entry) => [entry.reading.source, entry]));
  const shown = new Map(previous?.map(({ reading }) => [reading.source, reading]));
  for (const pulled of fresh) {
    const { source, missing } = pulled.reading;
    const earlier = saved.get(source);
    if (earlier !== undefined && sizeOf(pulled) < (earlier.question === pulled.question ? sizeOf(earlier) : 1)) {
      const note = gapOf(`showing data from an earlier pull; latest pull: ${missing[0]?.text ?? 'less data'}`);
      shown.set(source, { ...earlier.reading, missing: [note, ...earlier.reading.missing] });
      continue;
    }
    shown.set(source, pulled.reading);
    if (sizeOf(pulled) > 0) saved.set(source, pulled);
  }
  if (fresh.some((pulled) => saved.get(pulled.reading.source) === pulled)) {
    try {
      const tempPath = `${path}.${process.pid}`;
      writeFileSync(tempPath, JSON.stringify({ sourcesVersion: 1, runId, pulled: [...saved.values()] }));
      renameSync(tempPath, path);
    } catch (error) {
      warnings.push(`the pulled data could not be saved: ${(error as NodeJS.ErrnoException).code}`);
    }
  }
  if (warnings.length > 0)
    shown.set(SAVED_READINGS_FILE, { source: SAVED_READINGS_FILE, series: [], markers: [], missing: warnings.map(gapOf) });
  return [...shown.values()];
}
