// Tests a provider that accepts a call but never responds, and a proxy that responds with its own error page. No call
// may wait forever, least of all one that terminates instances, and each is retried. The S3 cases are in
// test/compliance/artifact-s3-faults.ts.

import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Cloud } from '../../../bootstrap/cloud.ts';
import { createAwsCloud } from '../../../bootstrap/clouds/aws/index.ts';
import { loadAwsSdk, openAwsClient } from '../../../bootstrap/clouds/aws/sdk.ts';
import { PROXY_PAGE, startFakeEc2 } from '../../support/clouds/ec2.ts';
import { componentsOf, hasAwsSdk, LAB_REGION } from '../../support/clouds/ec2-harness.ts';
import { startFakeGoogle } from '../../support/clouds/gce.ts';
import { region as gceRegion, openGce } from '../../support/clouds/gce-harness.ts';
import { startFakeOpenStack } from '../../support/clouds/openstack.ts';
import { openCloudOn, regionOf } from '../../support/clouds/openstack-harness.ts';

const WAIT_MS = 100;

/** Receives the diverted calls, and either hangs or responds with a proxy page. */
let divertServer: Server;
let page: string | null;
let calls: number;
beforeEach(async () => {
  calls = 0;
  page = null;
  divertServer = createServer((request, response) => {
    calls += 1;
    request.resume();
    if (page !== null) response.writeHead(502, { 'content-type': 'text/html' }).end(page);
  });
  await new Promise<void>((done) => divertServer.listen(0, '127.0.0.1', done));
});
afterEach(async () => {
  vi.restoreAllMocks();
  divertServer.closeAllConnections();
  await new Promise((done) => divertServer.close(done));
});
const url = (): string => `http://127.0.0.1:${(divertServer.address() as AddressInfo).port}`;

/** Diverts the next calls to that server and shortens their timeouts. Call it after a first call has logged in. */
function divert(times: number): void {
  const [realFetch, realTimeout] = [globalThis.fetch, AbortSignal.timeout.bind(AbortSignal)];
  let remaining = times;
  vi.spyOn(globalThis, 'fetch').mockImplementation((target, init) => {
    remaining -= 1;
    return realFetch(remaining < 0 ? target : url(), init);
  });
  if (page === null) vi.spyOn(AbortSignal, 'timeout').mockImplementation((ms) => realTimeout(Math.min(ms, WAIT_MS)));
}

describe.each<[string, string, () => Promise<{ cloud: Cloud; close(): Promise<void> }>]>([
  [
    'gce',
    gceRegion,
    async () => {
      const google = await startFakeGoogle();
      return { cloud: await openGce(google), close: () => google.close() };
    },
  ],
  [
    'openstack',
    regionOf('v3'),
    async () => {
      const stack = await startFakeOpenStack('v3');
      return { cloud: await openCloudOn(stack), close: () => stack.close() };
    },
  ],
])('%s', (_name, region, open) => {
  it('times out if it never responds', async () => {
    const { cloud, close } = await open();
    await cloud.list({ region, runId: 'run1' });
    divert(Number.POSITIVE_INFINITY);
    expect(await cloud.list({ region, runId: 'run1' })).toMatchObject({ ok: false, problems: [{ cause: 'unreachable' }] });
    expect(calls).toBeGreaterThan(1);
    await close();
  });

  it('is retried behind a proxy that fails once', async () => {
    const { cloud, close } = await open();
    await cloud.list({ region, runId: 'run1' });
    page = PROXY_PAGE;
    divert(1);
    expect(await cloud.list({ region, runId: 'run1' })).toEqual({ ok: true, value: [] });
    expect(calls).toBe(1);
    await close();
  });
});

it.skipIf(!hasAwsSdk)('aws times out if it never responds, even when terminating instances', async () => {
  const sdk = await loadAwsSdk();
  if (!sdk.ok) throw new Error('the library is installed but does not load');
  const ec2 = await startFakeEc2();
  const components = componentsOf(ec2, { AWS_ENDPOINT_URL_EC2: url() });
  const { environment } = components;
  const sendTo = (region: string) => openAwsClient(sdk.value, { environment, region, responseMsMax: WAIT_MS }).send;
  const cloud = createAwsCloud({ ...components, sendTo });
  const { terminated, errors } = await cloud.terminate({ region: LAB_REGION, runId: 'run1' }, ['i-00000001']);
  expect({ ended: terminated, refusals: errors }).toMatchObject({ ended: [], refusals: [{ cause: 'unreachable' }] });
  expect(calls).toBeGreaterThan(1);
  await ec2.close();
});
