// Reads recent spot prices from EC2's price history. It uses the highest price of the last day across all zones, so
// that an estimate remains an upper bound while prices are stable.

import { fail, ok, type Result } from '../../../node/base/errors.ts';
import type { CallEc2 } from './calls.ts';
import { fetchPages } from './calls.ts';

const DAY_MS = 86_400_000;
const PAGE_SIZE = 1000;

/** Returns US dollars per hour by instance type. Types without a history are omitted. */
export async function fetchSpotPrices(
  call: CallEc2,
  machineTypes: readonly string[],
  wallMs: number,
): Promise<Result<ReadonlyMap<string, number>>> {
  const highest = new Map<string, number>();
  if (machineTypes.length === 0) return ok(highest);
  const pages = await fetchPages(call, 'DescribeSpotPriceHistory', {
    StartTime: new Date(wallMs - DAY_MS),
    InstanceTypes: machineTypes,
    ProductDescriptions: ['Linux/UNIX'],
    MaxResults: PAGE_SIZE,
  });
  if (!pages.ok) return fail(pages.error);
  for (const { InstanceType = '', SpotPrice = '' } of pages.value.flatMap(({ SpotPriceHistory = [] }) => SpotPriceHistory)) {
    const usd = Number(SpotPrice);
    if (InstanceType !== '' && usd > 0) highest.set(InstanceType, Math.max(usd, highest.get(InstanceType) ?? 0));
  }
  return ok(highest);
}
