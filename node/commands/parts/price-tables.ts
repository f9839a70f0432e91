// The prices that commands use: the bundled tables, overlaid with the per-user cache that `quilt-swarm prices
// --refresh` writes. The cache of release 0.1, .quilt/prices.json in the working folder, is also read where nothing
// newer exists.
//
// Spot prices expire after a week, after which estimates use the on-demand price as an upper bound. Other prices are
// stable for years and are kept until a build has newer ones.

import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { knownPrices, type PriceTable, publicPricesSchema, withPublicPrices } from '../../../bootstrap/prices/table.ts';
import { wallNowMs } from '../../adapters/clock.ts';
import { stateFolder } from './state-folder.ts';

const FOLDER_FILE = '.quilt/prices.json';
/** Returns the user's cache file, or the working folder's if the user has no home folder. */
function pricesFile(): string {
  const state = stateFolder();
  return state === null ? FOLDER_FILE : join(state, 'prices.json');
}
const BELIEVED_MS = 7 * 86_400_000;
const LISTS_MAX = 100;

const rowShape = z.strictObject({
  cloud: z.string(),
  region: z.string(),
  machineType: z.string(),
  spotUsdPerHour: z.number().positive().max(100_000),
  readWallMs: z.number().nonnegative(),
});
const listShape = z.strictObject({ cloud: z.string(), region: z.string(), prices: publicPricesSchema });
const fileShape = z.strictObject({ spot: z.array(rowShape).max(20_000), lists: z.array(listShape).max(LISTS_MAX).default([]) });
export type SpotRow = z.infer<typeof rowShape>;
/** A cached public price list of one region. */
export type KeptList = z.infer<typeof listShape>;

interface Kept {
  readonly spot: readonly SpotRow[];
  readonly lists: readonly KeptList[];
}

/** An unreadable file is treated as empty, because it is only a cache. */
function readKept(path: string): Kept {
  try {
    const { spot, lists } = fileShape.parse(JSON.parse(readFileSync(path, 'utf8')));
    return { spot: spot.filter(({ readWallMs }) => wallNowMs() - readWallMs < BELIEVED_MS), lists };
  } catch {
    return { spot: [], lists: [] };
  }
}

/** Newer entries win. */
function mergeKept(...all: readonly Kept[]): Kept {
  const placeOf = ({ cloud, region }: KeptList | SpotRow): string => `${cloud} ${region}`;
  const spot = all.flatMap((each) => each.spot).sort((one, other) => one.readWallMs - other.readWallMs);
  const lists = all.flatMap((each) => each.lists).sort((one, other) => (one.prices.asOf < other.prices.asOf ? -1 : 1));
  return {
    spot: [...new Map(spot.map((row) => [`${placeOf(row)} ${row.machineType}`, row])).values()],
    lists: [...new Map(lists.map((list) => [placeOf(list), list])).values()],
  };
}

export const readAllKept = (paths: readonly string[] = [FOLDER_FILE, pricesFile()]): Kept => mergeKept(...paths.map(readKept));

function keep(path: string, kept: Kept): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(`${path}.part`, `${JSON.stringify(kept, null, 1)}\n`);
  renameSync(`${path}.part`, path);
}

/** Returns the cached spot prices that have not expired. */
export const readSpotRows = (...paths: readonly string[]): readonly SpotRow[] => readAllKept(paths.length === 0 ? undefined : paths).spot;

/** Replaces the cached spot prices of the same instance types. */
export function keepSpotRows(rows: readonly SpotRow[], path = pricesFile()): void {
  const key = ({ cloud, region, machineType }: SpotRow): string => `${cloud} ${region} ${machineType}`;
  const kept = readKept(path);
  const merged = new Map([...kept.spot, ...rows].map((row) => [key(row), row]));
  keep(path, { ...kept, spot: [...merged.values()] });
}

/** Replaces the cached list of the same region. */
export function keepList(list: KeptList, path = pricesFile()): void {
  const kept = readKept(path);
  const others = kept.lists.filter(({ cloud, region }) => cloud !== list.cloud || region !== list.region);
  keep(path, { ...kept, lists: [...others.slice(1 - LISTS_MAX), list] });
}

export function currentPrices({ spot, lists }: Partial<Kept> = readAllKept()): ReadonlyMap<string, PriceTable> {
  const tables = new Map(knownPrices());
  for (const { cloud, region, prices } of lists ?? []) {
    const table = tables.get(cloud);
    if (table !== undefined) tables.set(cloud, withPublicPrices(table, region, prices));
  }
  for (const { cloud, region, machineType, spotUsdPerHour } of spot ?? []) {
    const table = tables.get(cloud);
    if (table === undefined) continue;
    const machines = table.machines.map((machine) =>
      machine.region === region && machine.machineType === machineType ? { ...machine, spotUsdPerHour } : machine,
    );
    tables.set(cloud, { ...table, machines });
  }
  return tables;
}
