// Benchmark `internals`: what each use of a private member, a V8 flag or a native structure gains. Each is measured with
// and without it, in CPU time or memory. The variants of a round run at the same time, so that a busy machine affects them
// alike. Results are medians, with the range of the rounds. `--rows` selects from libp2p, scout, worker, light-worker,
// srtp, dns and proxy.

import { amount, type BenchOptions, type BenchResult, publish, quantile } from '../../bench-helpers.ts';
import { type Comparison, LIBP2P, NAME_LOOKUP, PROXY_READS, SRTP } from './internals/programs.ts';
import { FLAG_ROWS, withFlagComparisons } from './internals/v8-flags.ts';

export const about = 'what each private member, V8 flag and native structure gains, against the same code without it';
export const minutesMax = 45;

function describe(values: readonly number[], unit: string): string {
  const [lowest, median, highest] = [0, 0.5, 1].map((fraction) => quantile(values, fraction)) as [number, number, number];
  return `${amount(median, unit)} (${amount(lowest)} to ${amount(highest)})`;
}

/** Publishes a row for each variant and quantity, and returns their number. */
async function compare({ variants, units, run }: Comparison, rounds: number): Promise<number> {
  const names = [null, ...Object.keys(variants)];
  const samples = new Map(names.map((name) => [name, [] as Record<string, number>[]]));
  for (let round = 0; round < rounds; round++) await Promise.all(names.map(async (name) => samples.get(name)?.push(await run(name))));
  const rows = Object.entries(variants).flatMap(([name, quantities]) => quantities.map((quantity) => ({ name, quantity })));
  for (const { name, quantity } of rows) {
    const valuesOf = (variant: string | null): number[] => samples.get(variant)?.map((sample) => sample[quantity] as number) ?? [];
    const unit = units[quantity] as string;
    publish(quantity, describe(valuesOf(null), unit), `${name}: ${describe(valuesOf(name), unit)}`);
  }
  return rows.length;
}

export async function bench({ quick, rounds = quick ? 1 : 3, rows = quick ? 'srtp' : undefined }: BenchOptions): Promise<BenchResult> {
  const programs: Record<string, Comparison> = { libp2p: LIBP2P, srtp: SRTP, dns: NAME_LOOKUP, proxy: PROXY_READS };
  const known = [...Object.keys(programs), ...FLAG_ROWS];
  const selected = rows?.split(',') ?? known;
  const unknown = selected.find((name) => !known.includes(name));
  if (unknown !== undefined) throw new Error(`no such row: ${unknown}; available: ${known.join(', ')}`);
  let count = 0;
  const measure = async (comparisons: Record<string, Comparison>): Promise<void> => {
    for (const [name, comparison] of Object.entries(comparisons)) if (selected.includes(name)) count += await compare(comparison, rounds);
  };
  await measure(programs);
  if (FLAG_ROWS.some((name) => selected.includes(name))) await withFlagComparisons(measure);
  return { figure: count, unit: 'comparisons', baseline: null, reach: 1, better: 'higher' };
}
