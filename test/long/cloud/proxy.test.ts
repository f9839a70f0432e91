// Launches from a laptop whose only way out is Debian's Squid (proxy-lab.ts), with single sign-on, a private CA, an S3
// store and outputs. The login expires during the run, and is renewed before the teardown.

import { writeFileSync } from 'node:fs';
import { createServer, type RequestListener, request as requestTo } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import { whenReady } from '../../../tools/lab/daemon.ts';
import { selfSigned } from '../../../tools/self-signed.ts';
import { KEY_ID, startFakeEc2 } from '../../support/clouds/ec2.ts';
import {
  addDefaultRoute,
  bootInCloud,
  createNetworks,
  listenOnInternet,
  PROXY,
  SERVER_ADDRESS,
  SERVER_NAMES,
  startOnLaptop,
  startSquid,
} from '../../support/clouds/proxy-lab.ts';
import { LOGIN_DURATION_MS, logIn } from '../../support/clouds/sso-login.ts';
import { thinRuntimeEnvironment } from '../../support/clouds/thin-runtime.ts';
import { needsNetworkNamespace } from '../../support/faults/network-namespace.ts';
import { openFauxqsHarness } from '../../support/results/store-harnesses.ts';
import { exitCodeFor, readSummaryText } from '../../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS } from '../../support/swarm/swarm-harness.ts';

const need = needsNetworkNamespace('squid', 'nft', 'python3', 'curl');
const PASSWORD = 'correct-horse';
const NOTIFIER = `export const output = {
  apiVersion: 1,
  name: 'notify',
  start: () => ({ write() {}, finish: () => fetch('http://hooks.test/finished') }),
};`;

/** Serves AWS on port 443, and the target and the outputs on port 80. */
async function startServices(caPath: string) {
  const [ec2, s3] = [await startFakeEc2(), await openFauxqsHarness()];
  ec2.dateBy(wallNowMs);
  const ticker = setInterval(() => ec2.advance(5_000), 100);
  onTestFinished(async () => {
    clearInterval(ticker);
    await Promise.all([ec2.close(), s3.close()]);
  });
  const expiredTokens = new Set<unknown>();
  const requestedPaths = new Set<unknown>();
  const serveAws: RequestListener = (request, response) => {
    const { method, url, headers } = request;
    const isS3 = headers.host === SERVER_ADDRESS;
    if (headers.host === 'sso.test') {
      // As at AWS, each login has its own key ID. The SDK does not accept one again that has been rejected.
      const sessionToken = headers['x-amz-sso_bearer_token'];
      const keys = { accessKeyId: `ASIA${sessionToken}`, secretAccessKey: 'x', sessionToken };
      return void response.end(JSON.stringify({ roleCredentials: { ...keys, expiration: wallNowMs() + LOGIN_DURATION_MS } }));
    }
    if (expiredTokens.has(headers['x-amz-security-token'])) {
      const error = '<Error><Code>ExpiredToken</Code><Message>expired</Message></Error>';
      return void response.writeHead(400).end(isS3 ? error : `<Response><Errors>${error}</Errors></Response>`);
    }
    headers.authorization &&= headers.authorization.replace(/ASIA\w+/, KEY_ID);
    const upstream = requestTo(`${isS3 ? s3.url : ec2.url}${url}`, { method, headers, agent: false });
    upstream.on('response', (reply) => reply.pipe(response.writeHead(reply.statusCode ?? 500, reply.headers)));
    request.pipe(upstream).on('error', () => response.destroy());
  };
  const certificate = selfSigned(SERVER_ADDRESS, ...SERVER_NAMES);
  writeFileSync(caPath, certificate.cert);
  await listenOnInternet(createTlsServer(certificate, serveAws), 443);
  await listenOnInternet(
    createServer(({ url }, response) => requestedPaths.add(url) && response.end()),
    80,
  );
  return { region: ec2.region('us-east-1'), bucket: s3.bucket, expiredTokens, requestedPaths };
}

const laptopVariables = (home: string, caPath: string): Record<string, string> => ({
  ...thinRuntimeEnvironment(),
  PATH: process.env.PATH ?? '',
  HOME: home,
  NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE ?? '',
  HTTPS_PROXY: `me:${PASSWORD}@${PROXY}`,
  HTTP_PROXY: `http://me:${PASSWORD}@${PROXY}`,
  AWS_CA_BUNDLE: caPath,
  QUILT_AWS_INSTANCE_PROFILE: 'quilt-evidence',
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_ENDPOINT_URL_EC2: 'https://ec2.test',
  AWS_ENDPOINT_URL_SSO: 'https://sso.test',
  AWS_ENDPOINT_URL_STS: 'https://sts.test',
  AWS_ENDPOINT_URL_S3: `https://${SERVER_ADDRESS}`,
});

it.skipIf(need.isMissing)(
  need.title('a launcher behind Squid completes a run and its teardown'),
  { timeout: 4 * SWARM_TIMEOUT_MS },
  async () => {
    const harness = await createSwarmHarness();
    onTestFinished(harness.close);
    const { folder } = harness;
    const caPath = join(folder, 'ca.pem');
    createNetworks();
    const accessLog = await startSquid();
    const { region, bucket, expiredTokens, requestedPaths } = await startServices(caPath);
    const instanceKeys = { AWS_ACCESS_KEY_ID: 'key', AWS_SECRET_ACCESS_KEY: 'x', AWS_EC2_METADATA_DISABLED: 'true' };
    bootInCloud(region, folder, { ...instanceKeys, NODE_EXTRA_CA_CERTS: caPath });
    logIn(folder, 'morning');
    const variables = { ...harness.environment, ...laptopVariables(folder, caPath) };
    const start = (args: string[], changes = {}) =>
      startOnLaptop([join(harness.dist, 'quilt-swarm.mjs'), ...args], { ...variables, ...changes }, folder);
    const expectEnd = async (command: ReturnType<typeof start>, code: number, text: string): Promise<void> => {
      expect(await command.ended, command.output()).toBe(code);
      expect(command.output()).toContain(text);
      expect(command.output()).not.toContain(PASSWORD);
    };
    const scenario = harness.scenario('company', { holdS: 10, url: `http://${SERVER_ADDRESS}` });
    const launchArgs = ['launch', scenario, '--on', 'aws:us-east-1:c7i.large=1', '--committee', '1', '--yes'];

    await expectEnd(
      start(launchArgs, { HTTPS_PROXY: `http://me:${PASSWORD}@proxy:port` }),
      104,
      'the proxy address in HTTPS_PROXY is not valid',
    );
    await expectEnd(start(launchArgs, { AWS_CA_BUNDLE: '' }), 104, 'NODE_EXTRA_CA_CERTS');
    await expectEnd(start([...launchArgs, '--mesh-port', '4001']), 104, 'omit --mesh-port');
    expect(region.instances.size).toBe(0);

    addDefaultRoute();
    writeFileSync(join(folder, 'notify.mjs'), NOTIFIER);
    const launch = start([...launchArgs, '--artifacts', `s3://${bucket}/runs`, '--out', './notify.mjs']);
    await whenReady(launch, () => launch.output().includes('the committee is up'), SWARM_TIMEOUT_MS);
    expect([...region.groups.values()][0]?.permissions).toContain('tcp/443-443 0.0.0.0/0');
    await expectEnd(start(['status', `@${join(harness.runFolder(), 'ticket')}`]), 0, 'seed');
    await whenReady(launch, () => requestedPaths.has('/api/meetings'), SWARM_TIMEOUT_MS);
    logIn(folder, 'afternoon');
    expiredTokens.add('morning');
    await launch.ended;
    const passedCode = exitCodeFor(readSummaryText(harness.runFolder()), 0, [], launch.output());
    await expectEnd(launch, passedCode, 'all 2 instances have terminated');
    expect(launch.output()).not.toContain('ExpiredToken');
    expect(region.leftovers()).toEqual([]);
    expect(requestedPaths).toContain('/finished');
    await expectEnd(start(['reap', '--on', 'aws:us-east-1']), 0, '');
    await Promise.all([
      expectEnd(start(['report', `s3://${bucket}/runs`]), 0, 'report.html'),
      expectEnd(start(['hosts', 'add', 'hooks.test']), 0, 'added').then(() =>
        expectEnd(start(['hosts', 'list']), 0, 'did not connect to hooks.test:4100: status 403'),
      ),
    ]);
    expect(accessLog()).toMatch(/TCP_TUNNEL\/200 \d+ CONNECT 198\.51\.\d+\.\d+:443/);
    expect(accessLog()).not.toContain('/api/meetings');
  },
);
