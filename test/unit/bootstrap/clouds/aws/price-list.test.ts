// Tests the parser for the public AWS price list against a fake one on loopback: it must pick the correct rate for each
// instance type, and report a response that is not a price list.

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it } from 'vitest';
import { readPriceList } from '../../../../../bootstrap/clouds/aws/price-list.ts';
import { startPriceList } from '../../../../support/clouds/price-list.ts';

const readFrom = (url: string, region = 'eu-central-1') =>
  readPriceList({ region, environment: (name) => (name === 'AWS_ENDPOINT_URL_PRICING' ? url : undefined) });

it('returns the on-demand price of a shared Linux instance, and the prices of its disk, address and traffic', async () => {
  const list = await startPriceList();
  const found = await readFrom(list.url);
  await list.close();
  const region = 'eu-central-1';
  expect(found).toEqual({
    ok: true,
    value: {
      asOf: '2026-11-07',
      egressUsdPerGB: 0.091,
      addressUsdPerHour: 0.006,
      diskUsdPerGBMonth: 0.096,
      machines: [
        { region, machineType: 'c7i.xlarge', vcpus: 4, memoryGiB: 8, networkGbitS: 12.5, onDemandUsdPerHour: 0.21 },
        { region, machineType: 'x8odd.metal', vcpus: 192, memoryGiB: 1536, onDemandUsdPerHour: 9.5 },
      ],
    },
  });
});

it('omits the prices from a list that cannot be read', async () => {
  const list = await startPriceList(['AmazonEC2']);
  const found = await readFrom(list.url);
  await list.close();
  expect(found.ok && Object.keys(found.value).sort()).toEqual(['asOf', 'diskUsdPerGBMonth', 'machines']);
});

it.each([
  ['an error', 503, 'busy', 'returned status 503'],
  ['an HTML page', 200, '<html>\n'.repeat(30), 'not a price list'],
  ['an unterminated line', 200, 'x'.repeat(200_000), 'not a price list'],
  ['nothing', 200, '', 'not a price list'],
])('rejects %s as a price list', async (_title, status, body, expectedText) => {
  const server = createServer((_request, response) => void response.writeHead(status).end(body));
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  const found = await readFrom(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  server.close();
  expect(found).toMatchObject({ ok: false, problems: [{ code: 'QUILT_PRICE_LIST', message: expect.stringContaining(expectedText) }] });
});

it('makes no request for an invalid region', async () => {
  const list = await startPriceList();
  expect(await readFrom(list.url, '../mars-1')).toMatchObject({ ok: false, problems: [{ code: 'QUILT_PRICE_LIST' }] });
  await list.close();
  expect(list.requestedUrls).toEqual([]);
});
