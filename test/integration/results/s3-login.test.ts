// Tests an S3 store whose credentials the AWS SDK gets from a single sign-on session, which ends during the run.

import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import { createS3Store } from '../../../node/adapters/s3-store.ts';
import { causesOf, neverAborted } from '../../compliance/artifact-store.ts';
import { LOGIN_DURATION_MS, logIn } from '../../support/clouds/sso-login.ts';

/** Plays both the sign-on portal, which derives keys from the access token, and an empty bucket. */
async function startAws(expiredTokens: ReadonlySet<unknown>): Promise<string> {
  const server = createServer(({ headers }, response) => {
    const sessionToken = headers['x-amz-sso_bearer_token'];
    if (sessionToken !== undefined) {
      const keys = { accessKeyId: `ASIA${sessionToken}`, secretAccessKey: 'x', sessionToken };
      response.end(JSON.stringify({ roleCredentials: { ...keys, expiration: wallNowMs() + LOGIN_DURATION_MS } }));
    } else if (expiredTokens.has(headers['x-amz-security-token'])) {
      response.writeHead(400).end('<Error><Code>ExpiredToken</Code><Message>expired</Message></Error>');
    } else response.end('<ListBucketResult><Name>evidence</Name></ListBucketResult>');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close().closeAllConnections();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Creates an empty home folder, and points the AWS SDK to it and to `url`. */
function createHome(url: string): string {
  const home = mkdtempSync(join(tmpdir(), 'quilt-s3-login-'));
  // The SDK must use neither the developer's credentials nor any other host.
  for (const name of Object.keys(process.env).filter((each) => each.startsWith('AWS_'))) vi.stubEnv(name, undefined);
  vi.stubEnv('HOME', home);
  vi.stubEnv('AWS_ENDPOINT_URL', url);
  vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(home, { recursive: true });
  });
  return home;
}

it('uses a new login at once, although a request with the old one has just failed', async () => {
  const expiredTokens = new Set();
  const home = createHome(await startAws(expiredTokens));
  logIn(home, 'morning');
  const store = createS3Store({ bucket: 'evidence', prefix: '', environment: (name) => process.env[name] });
  const list = () => store.list('', '', neverAborted);
  expect(causesOf(await list())).toEqual([]);

  expiredTokens.add('morning');
  expect(causesOf(await list())).toEqual(['credentials']);

  logIn(home, 'afternoon');
  expect(causesOf(await list())).toEqual([]);
});
