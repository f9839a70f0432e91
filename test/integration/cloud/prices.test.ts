// Tests the `prices` command: the tables with their dates, current prices that are read from the provider's public list
// and API and used by the next estimate, and the errors for unavailable prices.

import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { cacheSpotRows, currentPrices, readPriceCache } from '../../../node/app/launch/price-tables.ts';
import { type FakeEc2, KEY_ID, startFakeEc2 } from '../../support/clouds/ec2.ts';
import { hasAwsSdk } from '../../support/clouds/ec2-harness.ts';
import { type FakePriceList, startPriceList } from '../../support/clouds/price-list.ts';
import { builtProgram } from '../../support/shared-build.ts';

const entry = await builtProgram();
const scenario = resolve(import.meta.dirname, '../../../scenarios/smoke.yaml');
let folder: string;
let ec2: FakeEc2;
let list: FakePriceList;
beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'quilt-prices-'));
  ec2 = await startFakeEc2();
  list = await startPriceList();
});
afterAll(async () => {
  await ec2.close();
  await list.close();
  rmSync(folder, { recursive: true });
});

function quilt(...args: string[]): Promise<{ code: number | null; out: string; err: string }> {
  const aws = { AWS_ENDPOINT_URL_EC2: ec2.url, AWS_ENDPOINT_URL_PRICING: list.url, AWS_ACCESS_KEY_ID: KEY_ID, AWS_SECRET_ACCESS_KEY: 'x' };
  const env = { PATH: process.env.PATH, HOME: folder, GCE_METADATA_HOST: '127.0.0.1:1', ...aws };
  return new Promise((done) => {
    const child = execFile(process.execPath, [entry, ...args], { cwd: folder, env }, (_error, out, err) =>
      done({ code: child.exitCode, out, err }),
    );
  });
}

describe('prices', () => {
  it('are shown with their date', async () => {
    const { code, out } = await quilt('prices');
    expect(code).toBe(0);
    expect(out).toMatch(/aws, prices as of \d{4}-\d\d-\d\d/);
    expect(out).toMatch(/c7i\.large +2 cores {2}\d/);
  });

  it.skipIf(!hasAwsSdk)('are refreshed, cached, and used by the next estimate', async () => {
    const mix = ['plan', scenario, '--mix', 'aws:eu-central-1', '--spot-percent', '100', '--json'];
    expect(JSON.parse((await quilt(...mix)).out).machines[0].markets).toEqual(['on-demand']);
    expect(await quilt('prices', '--refresh', 'aws:eu-central-1')).toMatchObject({
      code: 0,
      out: expect.stringContaining('spot at most 0.031 (read '),
    });
    expect(existsSync(join(folder, '.local/state/quilt-swarm/prices.json'))).toBe(true);
    const { machines, cost } = JSON.parse((await quilt(...mix)).out);
    expect(machines[0].markets).toEqual(['spot', 'on-demand']);
    expect(cost.missing).toEqual([]);
    const { out } = await quilt('plan', scenario, '--on', 'aws:eu-central-1:x8odd.metal=1');
    expect(out).toMatch(/cost {8}about \d\.\d\d USD .*; at worst \d\.\d\d USD/);
    expect(out).toContain('prices of aws eu-central-1 as of 2026-11-07');
  });

  it.each([
    [['--refresh', 'aws:mars-1'], 'mars-1 is not an AWS region'],
    [['--refresh', 'aws:eu-north-1'], 'returned status 404'],
    [['--refresh', 'gce:europe-west1'], 'gce publishes no price list that can be read without an account'],
    [['--refresh', 'nowhere'], 'no price table for nowhere'],
  ])('cannot be refreshed with %j', async (flags, expectedText) => {
    expect(await quilt('prices', ...flags)).toMatchObject({ code: 104, err: expect.stringContaining(expectedText) });
  });
});

describe('cached prices', () => {
  const row = { cloud: 'aws', region: 'us-east-1', machineType: 'c7i.large', spotUsdPerHour: 0.03, readWallMs: 0 };

  it('expire when they are old, and are ignored when they cannot be read', () => {
    const path = join(folder, 'kept.json');
    cacheSpotRows([row, { ...row, machineType: 'c6i.large', readWallMs: 8.64e15 }], path);
    expect(JSON.parse(readFileSync(path, 'utf8')).spot.length).toBe(2);
    expect(readPriceCache(path).spot.map(({ machineType }) => machineType)).toEqual(['c6i.large']);
    writeFileSync(path, '{"spot": [1]}');
    expect(readPriceCache(path).spot).toEqual([]);
  });

  it('change only the machine types that they belong to', () => {
    const spotOf = (type: string) =>
      currentPrices({ spot: [row] })
        .get('aws')
        ?.machines.filter(({ machineType }) => machineType === type)
        .map(({ spotUsdPerHour }) => spotUsdPerHour);
    expect(spotOf('c7i.large')).toContain(0.03);
    expect(spotOf('c6i.large')).not.toContain(0.03);
  });
});
