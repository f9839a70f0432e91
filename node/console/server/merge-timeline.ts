// Merges a newer part into the cached timeline, so that the full timeline outlives the swarm. Where they overlap, the
// newer part wins, because windows can arrive late. Every array field is treated as a column, so new columns need no
// change here.

import type { LiveTimeline } from '../../runtime/statistics/collector.ts';

type Cell = number | null;
type Row = Readonly<Record<string, unknown>>;

/** Returns the array fields of a row. */
const columnsOf = (row: Row): [name: string, cells: Cell[]][] =>
  Object.entries(row).flatMap(([name, cells]): [string, Cell[]][] => (Array.isArray(cells) ? [[name, cells as Cell[]]] : []));

/** By table, the fields that identify a row, and the value of a point at which nothing was recorded. */
const TABLES = {
  groups: { key: ['group'], empty: 0 },
  metrics: { key: ['metric', 'group'], empty: null },
  overall: { key: ['metric', 'group'], empty: null },
  causes: { key: ['side', 'cause', 'group'], empty: 0 },
  byRequest: { key: ['type', 'name'], empty: null, isOptional: true },
  hosts: { key: ['host', 'service', 'metric'], empty: null, isOptional: true },
} as const;

type TableName = keyof typeof TABLES;

/** Keeps the first `keepCount` cells of each column, and appends `count` cells from `added`. */
function mergeRows(rows: Row[], added: readonly Row[], { key, empty }: (typeof TABLES)[TableName], keepCount: number, count: number): void {
  const nameOf = (row: Row): string => key.map((field) => row[field]).join('\u001f');
  const fill = (length: number): Cell[] => new Array<Cell>(length).fill(empty);
  const newer = new Map(added.map((row) => [nameOf(row), row]));
  for (const row of rows) {
    const update = newer.get(nameOf(row));
    newer.delete(nameOf(row));
    // A metric is listed as a counter until a part has samples of it.
    if (update !== undefined && row.kind === 'counter') Object.assign(row, { kind: update.kind });
    for (const [name, cells] of columnsOf(row)) {
      cells.length = keepCount;
      cells.push(...((update?.[name] as Cell[] | undefined) ?? fill(count)));
    }
    for (const [name, cells] of columnsOf(update ?? {})) if (!(name in row)) Object.assign(row, { [name]: [...fill(keepCount), ...cells] });
  }
  for (const row of newer.values())
    rows.push({ ...row, ...Object.fromEntries(columnsOf(row).map(([name, cells]) => [name, [...fill(keepCount), ...cells]])) });
}

/** Modifies `cached` in place, replacing its points from the first point of `part` on. Both must have the same step. */
export function mergeTimeline(cached: LiveTimeline, part: LiveTimeline): void {
  const atMs = cached.timeline.atMs as number[];
  const update = part.timeline;
  // The first timeline may be from before the swarm had its run.
  if (update.requests !== undefined) Object.assign(cached.timeline, { requests: update.requests });
  const fromMs = update.atMs[0];
  if (fromMs === undefined) return;
  let keepCount = atMs.length;
  while (keepCount > 0 && (atMs[keepCount - 1] as number) >= fromMs) keepCount -= 1;
  const count = update.atMs.length;
  atMs.length = keepCount;
  atMs.push(...update.atMs);
  for (const name of Object.keys(TABLES) as TableName[]) {
    const rows: Row[] = [...(cached.timeline[name] ?? [])];
    mergeRows(rows, update[name] ?? [], TABLES[name], keepCount, count);
    if (rows.length > 0 || !('isOptional' in TABLES[name])) Object.assign(cached.timeline, { [name]: rows });
  }
  const heats = cached.heat as { metric: string; group: string; boundsMs: readonly number[]; rows: (readonly number[])[] }[];
  for (const { rows } of heats) rows.length = Math.min(rows.length, keepCount);
  for (const { metric, group, boundsMs, rows } of part.heat) {
    let cachedHeat = heats.find((heat) => heat.metric === metric && heat.group === group);
    if (cachedHeat === undefined) {
      cachedHeat = { metric, group, boundsMs, rows: [] };
      heats.push(cachedHeat);
    }
    while (cachedHeat.rows.length < keepCount) cachedHeat.rows.push([]);
    cachedHeat.rows.push(...rows);
  }
  for (const { rows } of heats) while (rows.length < keepCount + count) rows.push([]);
}
