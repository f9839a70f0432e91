// Tests an S3 store whose credentials the AWS SDK gets from a single sign-on session, which ends during the run.

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import { createS3Store } from '../../../node/adapters/s3-store.ts';
import { causesOf, neverAborted } from '../../compliance/artifact-store.ts';

const HOUR_MS = 3_600_000;
const START_URL = 'https://sso.test/start';

/** Plays both the sign-on portal, which derives keys from the access token, and an empty bucket. */
async function startAws(expiredTokens: ReadonlySet<unknown>): Promise<string> {
  const server = createServer(({ headers }, response) => {
    const sessionToken = headers['x-amz-sso_bearer_token'];
    if (sessionToken !== undefined) {
      const keys = { accessKeyId: `ASIA${sessionToken}`, secretAccessKey: 'x', sessionToken };
      response.end(JSON.stringify({ roleCredentials: { ...keys, expiration: wallNowMs() + 8 * HOUR_MS } }));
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

/** Creates a home folder with a profile. Returns a function that does what `aws sso login` does. */
function createProfile(url: string): (accessToken: string) => void {
  const home = mkdtempSync(join(tmpdir(), 'quilt-s3-login-'));
  const cacheFolder = join(home, '.aws/sso/cache');
  mkdirSync(cacheFolder, { recursive: true });
  const settings = [`sso_start_url = ${START_URL}`, 'sso_region = us-east-1', 'sso_account_id = 123456789012', 'sso_role_name = load'];
  writeFileSync(join(home, '.aws/config'), ['[default]', 'region = us-east-1', ...settings].join('\n'));
  // The SDK must use neither the developer's credentials nor any other host.
  for (const name of Object.keys(process.env).filter((each) => each.startsWith('AWS_'))) vi.stubEnv(name, undefined);
  vi.stubEnv('HOME', home);
  vi.stubEnv('AWS_ENDPOINT_URL', url);
  vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(home, { recursive: true });
  });
  const tokenPath = join(cacheFolder, `${createHash('sha1').update(START_URL).digest('hex')}.json`);
  const expiresAt = new Date(wallNowMs() + 8 * HOUR_MS).toISOString();
  return (accessToken) => writeFileSync(tokenPath, JSON.stringify({ accessToken, expiresAt }));
}

it('uses a new login at once, although a request with the old one has just failed', async () => {
  const expiredTokens = new Set();
  const logIn = createProfile(await startAws(expiredTokens));
  logIn('morning');
  const store = createS3Store({ bucket: 'evidence', prefix: '', environment: (name) => process.env[name] });
  const list = () => store.list('', '', neverAborted);
  expect(causesOf(await list())).toEqual([]);

  expiredTokens.add('morning');
  expect(causesOf(await list())).toEqual(['credentials']);

  logIn('afternoon');
  expect(causesOf(await list())).toEqual([]);
});
