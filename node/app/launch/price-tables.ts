// The prices that commands use: the bundled tables, overlaid with the per-user cache that `quilt-swarm prices
// --refresh` writes.
//
// Spot prices expire after a week, after which estimates use the on-demand price as an upper bound. Other prices are
// stable for years and are kept until a build has newer ones.

import { mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import { bundledPriceTables, type PriceTable, publicPricesSchema, withPublicPrices } from '../../../bootstrap/prices/table.ts';
import { wallNowMs } from '../../adapters/clock.ts';
import { replaceFile } from '../../runtime/run-folder.ts';
import { stateFolder } from '../state-folder.ts';

const WORKING_FOLDER_CACHE = '.quilt/prices.json';
/** Returns the user's cache file, or the working folder's if the user has no home folder. */
function pricesFile(): string {
  const state = stateFolder();
  return state === null ? WORKING_FOLDER_CACHE : join(state, 'prices.json');
}
const SPOT_TTL_MS = 7 * 86_400_000;
const LISTS_MAX = 100;

const rowSchema = z.strictObject({
  cloud: z.string(),
  region: z.string(),
  machineType: z.string(),
  spotUsdPerHour: z.number().positive().max(100_000),
  readWallMs: z.number().nonnegative(),
});
const listSchema = z.strictObject({ cloud: z.string(), region: z.string(), prices: publicPricesSchema });
const fileSchema = z.strictObject({ spot: z.array(rowSchema).max(20_000), lists: z.array(listSchema).max(LISTS_MAX).default([]) });
export type SpotRow = z.infer<typeof rowSchema>;
/** A cached public price list of one region. */
export type CachedPriceList = z.infer<typeof listSchema>;

interface PriceCache {
  readonly spot: readonly SpotRow[];
  readonly lists: readonly CachedPriceList[];
}

/** Omits the spot prices that have expired. An unreadable file is treated as empty, because it is only a cache. */
export function readPriceCache(path = pricesFile()): PriceCache {
  try {
    const { spot, lists } = fileSchema.parse(JSON.parse(readFileSync(path, 'utf8')));
    return { spot: spot.filter(({ readWallMs }) => wallNowMs() - readWallMs < SPOT_TTL_MS), lists };
  } catch {
    return { spot: [], lists: [] };
  }
}

function writeCache(path: string, cache: PriceCache): void {
  mkdirSync(dirname(path), { recursive: true });
  replaceFile(path, `${JSON.stringify(cache, null, 1)}\n`);
}

/** Replaces the cached spot prices of the same instance types. */
export function cacheSpotRows(rows: readonly SpotRow[], path = pricesFile()): void {
  const key = ({ cloud, region, machineType }: SpotRow): string => `${cloud} ${region} ${machineType}`;
  const cache = readPriceCache(path);
  const merged = new Map([...cache.spot, ...rows].map((row) => [key(row), row]));
  writeCache(path, { ...cache, spot: [...merged.values()] });
}

/** Replaces the cached list of the same region. */
export function cachePriceList(list: CachedPriceList, path = pricesFile()): void {
  const cache = readPriceCache(path);
  const others = cache.lists.filter(({ cloud, region }) => cloud !== list.cloud || region !== list.region);
  writeCache(path, { ...cache, lists: [...others.slice(1 - LISTS_MAX), list] });
}

export function currentPrices({ spot, lists }: Partial<PriceCache> = readPriceCache()): ReadonlyMap<string, PriceTable> {
  const tables = new Map(bundledPriceTables());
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
