// A fake AWS price list on loopback, in the format of the real files: metadata lines, column names, and one rate per
// line. Every rate that is not an instance's price differs from the correct one, to catch a parser that picks it.

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

const PUBLICATION_DATE = '2026-11-07';

const COLUMNS = [
  ...['SKU', 'OfferTermCode', 'RateCode', 'TermType', 'PriceDescription', 'EffectiveDate', 'StartingRange', 'EndingRange', 'Unit'],
  ...['PricePerUnit', 'Currency', 'Product Family', 'serviceCode', 'Location', 'Location Type', 'Instance Type', 'vCPU', 'Memory'],
  ...[
    'Network Performance',
    'Tenancy',
    'Operating System',
    'License Model',
    'usageType',
    'operation',
    'CapacityStatus',
    'Pre Installed S/W',
  ],
] as const;
type Row = Partial<Record<(typeof COLUMNS)[number], string>>;

const rate = (row: Row): Row => ({ SKU: 'AAAA', TermType: 'OnDemand', Currency: 'USD', StartingRange: '0', EndingRange: 'Inf', ...row });
const instanceRate = (type: string, usd: string, row: Row = {}): Row =>
  rate({
    PriceDescription: `$${usd} per On Demand Linux ${type} Instance Hour, "shared"`,
    Unit: 'Hrs',
    PricePerUnit: usd,
    'Product Family': 'Compute Instance',
    'Instance Type': type,
    vCPU: '4',
    Memory: '8 GiB',
    'Network Performance': 'Up to 12500 Megabit',
    Tenancy: 'Shared',
    'Operating System': 'Linux',
    usageType: `EUC1-BoxUsage:${type}`,
    CapacityStatus: 'Used',
    'Pre Installed S/W': 'NA',
    ...row,
  });

const FILES: Readonly<Record<string, readonly Row[]>> = {
  AmazonEC2: [
    instanceRate('c7i.xlarge', '0.2100000000'),
    instanceRate('c7i.xlarge', '0.0900000000', { TermType: 'Reserved' }),
    instanceRate('c7i.xlarge', '0.3940000000', { 'Operating System': 'Windows' }),
    instanceRate('c7i.xlarge', '0.4000000000', { 'Pre Installed S/W': 'SQL Web' }),
    instanceRate('c7i.xlarge', '0.5000000000', { Tenancy: 'Dedicated', usageType: 'EUC1-DedicatedUsage:c7i.xlarge' }),
    instanceRate('c7i.xlarge', '0.6000000000', { CapacityStatus: 'UnusedCapacityReservation', usageType: 'EUC1-UnusedBox:c7i.xlarge' }),
    instanceRate('c7i.xlarge', '0.7000000000', { usageType: 'EUC1-HAM1-BoxUsage:c7i.xlarge' }),
    instanceRate('c7i.xlarge', '0.0000000000'),
    instanceRate('x8odd.metal', '9.5000000000', { vCPU: '192', Memory: '1,536 GiB', 'Network Performance': 'Very High' }),
    rate({ Unit: 'GB-Mo', PricePerUnit: '0.0960000000', 'Product Family': 'Storage', usageType: 'EUC1-EBS:VolumeUsage.gp3' }),
    rate({ Unit: 'GB-Mo', PricePerUnit: '0.1190000000', 'Product Family': 'Storage', usageType: 'EUC1-EBS:VolumeUsage.gp2' }),
  ],
  AmazonVPC: [rate({ Unit: 'Hrs', PricePerUnit: '0.0060000000', usageType: 'EUC1-PublicIPv4:InUseAddress' })],
  AWSDataTransfer: [
    rate({ Unit: 'GB', PricePerUnit: '0.0910000000', EndingRange: '10240', usageType: 'EUC1-DataTransfer-Out-Bytes' }),
    rate({ Unit: 'GB', PricePerUnit: '0.0500000000', StartingRange: '153600', usageType: 'EUC1-DataTransfer-Out-Bytes' }),
    rate({ Unit: 'GB', PricePerUnit: '0.1500000000', usageType: 'EUC1-USW2-AWS-Out-Bytes' }),
  ],
};

const quoted = (text: string): string => `"${text.replaceAll('"', '""')}"`;

function fileOf(service: string, rows: readonly Row[]): string {
  const metadata = [
    ['FormatVersion', 'v1.0'],
    ['Disclaimer', 'This pricing list is made up, and for a test'],
    ['Publication Date', `${PUBLICATION_DATE}T00:28:52Z`],
    ['Version', '20261107002852'],
    ['OfferCode', service],
  ];
  const lines = [...metadata, COLUMNS, ...rows.map((row) => COLUMNS.map((column) => row[column] ?? ''))];
  return lines.map((fields) => `${fields.map(quoted).join(',')}\n`).join('');
}

export interface FakePriceList {
  readonly url: string;
  readonly requestedUrls: readonly string[];
  close(): Promise<void>;
}

/** Serves only eu-central-1. Sends small chunks, so that lines are split at arbitrary positions. */
export async function startPriceList(services: readonly string[] = Object.keys(FILES)): Promise<FakePriceList> {
  const requestedUrls: string[] = [];
  const server = createServer(({ url = '' }, response) => {
    requestedUrls.push(url);
    const [, service = ''] = /^\/offers\/v1\.0\/aws\/(\w+)\/current\/eu-central-1\/index\.csv$/.exec(url) ?? [];
    const rows = services.includes(service) ? FILES[service] : undefined;
    if (rows === undefined) return void response.writeHead(404).end('no such list');
    for (const chunk of fileOf(service, rows).match(/[\s\S]{1,701}/g) ?? []) response.write(chunk);
    response.end();
  });
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    requestedUrls,
    close: () => new Promise((done) => server.close(() => done())),
  };
}
