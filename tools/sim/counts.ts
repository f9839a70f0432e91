// Counts what the simulations exercised. `npm run sim` prints the counts, which show whether 2,000 passing seeds
// actually tested anything.

export const COUNTED = [
  'steps',
  'virtualSeconds',
  'faultFree',
  'costModels',
  'observers',
  'minNodeSwarms',
  'harmlessStalls',
  'turnovers',
  'lossesSurvived',
  'lossesWarnedOf',
  'elections',
  'committees',
  'downs',
  'moves',
  'yields',
  'lapses',
  'runsOfShards',
  'windows',
  'windowsOfLostNodes',
  'retransmissions',
  'mergedGroups',
  'partitions',
  'oneWays',
  'newAddresses',
  'fullDisks',
  'pauses',
  'crashes',
  'restarts',
  'workerCrashes',
  'spotNotices',
  'slowDisks',
  'lateJoiners',
  'lostMessages',
  'duplicates',
  'overtakings',
  'forgedOrders',
  'intruders',
  'stops',
  'scales',
  'judged',
  'converged',
  'viewsCompared',
] as const;
export type Counted = (typeof COUNTED)[number];
export type Counts = Record<Counted, number> & {
  /** Counts by name of node exit statuses, and of run end reasons. */
  readonly exits: Record<string, number>;
  readonly endings: Record<string, number>;
};

export function createCounts(): Counts {
  const numbers = Object.fromEntries(COUNTED.map((name) => [name, 0])) as Record<Counted, number>;
  return { ...numbers, exits: {}, endings: {} };
}

export function countName(table: Record<string, number>, name: string, amount = 1): void {
  table[name] = (table[name] ?? 0) + amount;
}

export function addCounts(sum: Counts, other: Counts): void {
  for (const name of COUNTED) sum[name] += other[name];
  for (const [name, amount] of Object.entries(other.exits)) countName(sum.exits, name, amount);
  for (const [name, amount] of Object.entries(other.endings)) countName(sum.endings, name, amount);
}
