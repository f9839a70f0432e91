// Makes `__VU` unique in the swarm. k6 numbers the virtual users of each process from 1, so a module that runs before the
// script replaces the number. The segments take turns, which leaves no gaps for a script that indexes its data by `__VU`.

import { type ArchiveOptions, metadataOf, sourcesOf, withEntry } from './archive.ts';
import type { Share } from './command.ts';
import { segmentVusOf } from './executors.ts';

/** Setup and teardown keep the number 0. A user beyond the expected count of its segment gets a number above all others. */
export function renumberingSource({ scenarios }: ArchiveOptions, { stripe, stripes }: Share): string {
  const counts = Array.from({ length: stripes }, (_, index) => segmentVusOf(Object.values(scenarios ?? {}), { stripe: index, stripes }));
  return `
const counts = ${JSON.stringify(counts)};
const usersInTurns = (turns) => counts.reduce((sum, count) => sum + Math.min(count, turns), 0);
const earlier = __VU <= counts[${stripe}] ? usersInTurns(__VU - 1) : usersInTurns(Infinity) + (__VU - 1) * counts.length;
if (__VU > 0) globalThis.__VU = earlier + ${stripe + 1};`;
}

export function withUniqueVuNumbers(archive: Buffer, share: Share): Buffer {
  if (share.stripes === 1 || !sourcesOf(archive).some((source) => source.includes('__VU'))) return archive;
  const { options, filename } = metadataOf(archive);
  return withEntry(archive, `export * from ${JSON.stringify(filename)}; export default script.default;`, renumberingSource(options, share));
}
