// Tracks each node's copy of the log in shared memory that all threads can read, as one row of numbers per node. A row
// has the count and XOR digest of the node's entries, and the same for the entries that it wrote. The swarm has
// converged when every row equals the union of all written entries. One thread writes a row and another polls it; a
// torn read looks like "not yet converged" and is repeated.

import type { Entry } from '../../../../node/core/messages.ts';

/** The columns of a row. Times are monotonic milliseconds on this machine, or 0 if the event has not occurred. */
const FIELDS = [
  'entries',
  'digest',
  'logBytes',
  'ownEntries',
  'ownDigest',
  'ownClaims',
  'claimsHeld',
  'helloMs',
  'leadMs',
  'rosterMs',
  'claimMs',
  'runningMs',
  'endedMs',
  'heldAllClaimsMs',
  'lastEntryMs',
] as const;
type Field = (typeof FIELDS)[number];
export type LogTrackerRow = Record<Field, number>;

export const createRows = (nodes: number): SharedArrayBuffer =>
  new SharedArrayBuffer(nodes * FIELDS.length * Float64Array.BYTES_PER_ELEMENT);

export function readRows(rows: SharedArrayBuffer): LogTrackerRow[] {
  const numbers = new Float64Array(rows);
  const count = numbers.length / FIELDS.length;
  return Array.from({ length: count }, (_, node) => {
    const row = {} as LogTrackerRow;
    FIELDS.forEach((field, column) => {
      row[field] = numbers[node * FIELDS.length + column] ?? 0;
    });
    return row;
  });
}

/** Returns true if every node has exactly the union of all written entries. */
export function hasConverged(rows: readonly LogTrackerRow[]): boolean {
  let entries = 0;
  let digest = 0;
  for (const row of rows) {
    entries += row.ownEntries;
    digest ^= row.ownDigest;
  }
  return rows.every((row) => row.entries === entries && row.digest === digest);
}

export interface LogTracker {
  add(entries: readonly Entry[]): void;
  /** Returns the sorted hashes of all entries, for a check that does not rely on digests. */
  hashes(): string[];
  /** Returns `${shard}.${epoch}` for every claim, including duplicates. */
  claims(): string[];
  /** Returns why this node ended the run, or '' if it has not. */
  ending(): string;
}

export interface LogTrackerInit {
  readonly rows: SharedArrayBuffer;
  readonly index: number;
  readonly self: string;
  readonly shards: number;
  readonly nowMs: () => number;
  readonly sizeOf: (entry: Entry) => number;
}

const TIME_OF_KIND: Partial<Record<Entry['kind'], Field>> = { hello: 'helloMs', lead: 'leadMs', roster: 'rosterMs', claim: 'claimMs' };

export function createLogTracker({ rows, index, self, shards, nowMs, sizeOf }: LogTrackerInit): LogTracker {
  const numbers = new Float64Array(rows, index * FIELDS.length * Float64Array.BYTES_PER_ELEMENT, FIELDS.length);
  const column = new Map(FIELDS.map((field, at) => [field, at]));
  const read = (field: Field): number => numbers[column.get(field)!]!;
  const write = (field: Field, value: number): void => {
    numbers[column.get(field)!] = value;
  };
  const hashes: string[] = [];
  const claimed: string[] = [];
  let ending = '';

  const addOwn = (entry: Entry, digest: number): void => {
    write('ownEntries', read('ownEntries') + 1);
    write('ownDigest', read('ownDigest') ^ digest);
    const timeField = TIME_OF_KIND[entry.kind];
    if (timeField !== undefined) write(timeField, nowMs());
    if (entry.kind === 'phase' && entry.body.phase === 'running') write('runningMs', nowMs());
    if (entry.kind === 'phase' && entry.body.reason !== null && ending === '') {
      ending = entry.body.message;
      write('endedMs', nowMs());
    }
    if (entry.kind === 'claim') write('ownClaims', read('ownClaims') + entry.body.claims.length);
  };

  return {
    add(entries) {
      for (const entry of entries) {
        const digest = Number.parseInt(entry.hash.slice(0, 8), 16) | 0;
        hashes.push(entry.hash);
        if (entry.kind === 'claim') for (const claim of entry.body.claims) claimed.push(`${claim.shard}.${claim.epoch}`);
        write('entries', read('entries') + 1);
        write('digest', read('digest') ^ digest);
        write('logBytes', read('logBytes') + sizeOf(entry));
        if (entry.author === self) addOwn(entry, digest);
      }
      write('claimsHeld', claimed.length);
      if (claimed.length >= shards && read('heldAllClaimsMs') === 0) write('heldAllClaimsMs', nowMs());
      if (entries.length > 0) write('lastEntryMs', nowMs());
    },
    hashes: () => [...hashes].sort(),
    ending: () => ending,
    claims: () => [...claimed].sort(),
  };
}
