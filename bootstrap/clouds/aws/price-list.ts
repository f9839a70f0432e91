// Reads current prices of instances, volumes, addresses and egress from the public AWS price list ("Reading the service
// price list file", docs.aws.amazon.com). There is one CSV file per service and region: five metadata lines, a header,
// and one rate per line. The EC2 file has hundreds of megabytes, so it is streamed and only the few hundred relevant
// lines are kept. Columns are found by name, because AWS adds new ones.

import { fail, ok, type Problem, type Result } from '../../../node/base/errors.ts';
import { fetchFailureOf } from '../../cloud.ts';
import type { InstancePrice, PublicPrices } from '../../prices/table.ts';
import { isRegion } from './partitions.ts';

const DEFAULT_ORIGIN = 'https://pricing.us-east-1.amazonaws.com';
/** Limit on one decompressed file: several times the size of the largest. */
const BYTES_MAX = 4e9;
/** Time limit per file. Hundreds of megabytes take minutes on a slow link. */
const READ_MS_MAX = 15 * 60_000;
/** Far longer than any real line. A response without line breaks is not a price list. */
const LINE_LENGTH_MAX = 100_000;
const METADATA_LINES_MAX = 20;

export interface PriceListInit {
  readonly region: string;
  readonly environment: (name: string) => string | undefined;
}

/** One rate, by column name. */
type Rate = (column: string) => string;

/** Fails with QUILT_PRICE_LIST. Egress and address prices come from separate files, and are omitted if those cannot be read. */
export async function readPriceList({ region, environment }: PriceListInit): Promise<Result<PublicPrices>> {
  if (!isRegion(region)) return fail(priceListProblem(`${region} is not an AWS region`));
  const origin = environment('AWS_ENDPOINT_URL_PRICING') ?? environment('AWS_ENDPOINT_URL') ?? DEFAULT_ORIGIN;
  const urlOf = (service: string): string => `${origin.replace(/\/+$/, '')}/offers/v1.0/aws/${service}/current/${region}/index.csv`;
  const prices = new Map<string, InstancePrice>();
  let diskUsdPerGBMonth: number | undefined;
  const listed = await readRates(urlOf('AmazonEC2'), (rate, usd) => {
    if (USAGE.disk.test(rate('usageType'))) diskUsdPerGBMonth = higherPrice(diskUsdPerGBMonth, usd);
    const price = parseInstancePrice(rate, region, usd);
    if (price === null) return;
    const known = prices.get(price.machineType);
    if (known === undefined || known.onDemandUsdPerHour < usd) prices.set(price.machineType, price);
  });
  if (!listed.ok) return listed;
  if (prices.size === 0) return fail(priceListProblem(`the list for ${region} has no instance types`));
  const addressUsdPerHour = await highestRate(urlOf('AmazonVPC'), USAGE.address);
  const egressUsdPerGB = await highestRate(urlOf('AWSDataTransfer'), USAGE.egress);
  return ok({
    asOf: listed.value,
    machines: [...prices.values()],
    ...(diskUsdPerGBMonth === undefined ? {} : { diskUsdPerGBMonth }),
    ...(addressUsdPerHour === undefined ? {} : { addressUsdPerHour }),
    ...(egressUsdPerGB === undefined ? {} : { egressUsdPerGB }),
  });
}

/** Patterns for the usage type, which begins with the region's short code. Longer prefixes belong to Local Zones. */
const USAGE = {
  machine: /^([A-Z0-9]+-)?BoxUsage:/,
  disk: /^([A-Z0-9]+-)?EBS:VolumeUsage\.gp3$/,
  address: /^([A-Z0-9]+-)?PublicIPv4:InUseAddress$/,
  /** Transfer to the internet. Other destinations have other usage types. */
  egress: /^([A-Z0-9]+-)?DataTransfer-Out-Bytes$/,
} as const;

const higherPrice = (known: number | undefined, usd: number): number => Math.max(known ?? 0, usd);

async function highestRate(url: string, usage: RegExp): Promise<number | undefined> {
  let highest: number | undefined;
  const read = await readRates(url, (rate, usd) => {
    if (usage.test(rate('usageType'))) highest = higherPrice(highest, usd);
  });
  return read.ok ? highest : undefined;
}

/** Accepts only plain Linux rates with shared tenancy. Dedicated tenancy, preinstalled software and reservations cost more. */
function parseInstancePrice(rate: Rate, region: string, usd: number): InstancePrice | null {
  if (!USAGE.machine.test(rate('usageType')) || rate('Operating System') !== 'Linux' || rate('Tenancy') !== 'Shared') return null;
  if (rate('Pre Installed S/W') !== 'NA' || rate('CapacityStatus') !== 'Used' || rate('Unit') !== 'Hrs') return null;
  const [vcpus, memoryGiB] = [rate('vCPU'), rate('Memory')].map((text) => Number.parseFloat(text.replaceAll(',', '')));
  if (!(vcpus !== undefined && vcpus > 0 && memoryGiB !== undefined && memoryGiB > 0)) return null;
  const networkGbitS = parseGbitS(rate('Network Performance'));
  const common = { region, machineType: rate('Instance Type'), vcpus, memoryGiB, onDemandUsdPerHour: usd };
  return common.machineType === '' ? null : { ...common, ...(networkGbitS === null ? {} : { networkGbitS }) };
}

/** Parses 'Up to 12.5 Gigabit' or '12500 Megabit'. Returns null for older types, which have labels such as 'Moderate'. */
function parseGbitS(text: string): number | null {
  const [, amount, unit] = /([\d.]+) (Giga|Mega)bit/i.exec(text) ?? [];
  return amount === undefined ? null : Number(amount) / (unit?.toLowerCase() === 'mega' ? 1000 : 1);
}

/** Calls `onRate` for each nonzero on-demand rate in US dollars. Returns the publication date of the list. */
async function readRates(url: string, onRate: (rate: Rate, usd: number) => void): Promise<Result<string>> {
  let asOf = '';
  let columns: ReadonlyMap<string, number> | null = null;
  let lineCount = 0;
  const onLine = (line: string): void => {
    lineCount += 1;
    if (columns === null) {
      const fields = splitCsvLine(line);
      if (fields[0] === 'Publication Date') asOf = fields[1]?.slice(0, 10) ?? '';
      if (fields[0] === 'SKU') columns = new Map(fields.map((name, index) => [name.toLowerCase(), index]));
      else if (lineCount > METADATA_LINES_MAX) throw new Error('the response is not a price list');
      return;
    }
    // Nine in ten lines are reservations, so skip them before parsing.
    if (!line.includes('"OnDemand"')) return;
    const fields = splitCsvLine(line);
    const columnIndexes = columns;
    const rate: Rate = (column) => fields[columnIndexes.get(column.toLowerCase()) ?? -1] ?? '';
    const usd = Number(rate('PricePerUnit'));
    if (rate('TermType') === 'OnDemand' && rate('Currency') === 'USD' && usd > 0) onRate(rate, usd);
  };
  try {
    const response = await fetch(url, { redirect: 'error', signal: AbortSignal.timeout(READ_MS_MAX) });
    if (!response.ok || response.body === null) {
      await response.body?.cancel();
      return fail(priceListProblem(`${url} returned status ${response.status}`));
    }
    await readLines(response.body, onLine);
  } catch (error) {
    return fail(priceListProblem(`${url}: ${fetchFailureOf(error as Error)}`));
  }
  return /^\d{4}-\d\d-\d\d$/.test(asOf) && columns !== null ? ok(asOf) : fail(priceListProblem(`${url} is not a price list`));
}

/** Assumes that no field contains a line break. */
async function readLines(body: ReadableStream<Uint8Array>, onLine: (line: string) => void): Promise<void> {
  const decoder = new TextDecoder();
  let rest = '';
  let byteCount = 0;
  for await (const bytes of body) {
    byteCount += bytes.byteLength;
    if (byteCount > BYTES_MAX) throw new Error(`more than ${BYTES_MAX / 1e9} GB`);
    const lines = (rest + decoder.decode(bytes, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    if (rest.length > LINE_LENGTH_MAX) throw new Error('the response is not a price list');
    for (const line of lines) onLine(line);
  }
  if (rest !== '') onLine(rest);
}

/** Splits one CSV line into fields (RFC 4180). */
const splitCsvLine = (line: string): string[] =>
  [...line.matchAll(/(?:^|,)(?:"((?:[^"]|"")*)"|([^,"\r]*))/g)].map(([, quoted, plain = '']) => quoted?.replaceAll('""', '"') ?? plain);

const priceListProblem = (message: string): Problem => ({
  code: 'QUILT_PRICE_LIST',
  message: `aws price list: ${message}`,
  hint: 'estimates use the previous prices; `quilt-swarm prices` shows them and their age',
});
