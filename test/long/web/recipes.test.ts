// Runs every HTTP and WebSocket recipe of the manual against the test target behind a real nginx: healthy, with every third
// request unanswered, and down. Only the address and the duration are changed.

import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { parse, stringify } from 'yaml';
import { handshakeMismatches, httpMismatches, verdictMismatches } from '../../../tools/lab/differential/oracle.ts';
import { type LabClient, missingForWebLab, openWebLab, type WebLab } from '../../../tools/lab/web/lab.ts';
import { MANUAL_SUBNETS, PORTS } from '../../../tools/lab/web/layout.ts';
import { summaryOf } from '../../../tools/lab/web/summary.ts';
import { blocksOf } from '../../support/docs/docs.ts';
import { needsCapability } from '../../support/prerequisites.ts';
import { BUILD_MS_MAX, builtProgram } from '../../support/shared-build.ts';
import { harOf } from '../../support/web/har.ts';

const webLab = needsCapability(missingForWebLab, 'nginx', 'curl', 'ip', 'unshare', 'nsenter');
const blocks = blocksOf(readFileSync(new URL('../../../docs/start/recipes.md', import.meta.url), 'utf8'));
const csv = blocks.find(({ language }) => language === 'csv')?.text ?? '';
/** Its threshold allows half of the requests to fail. */
const TOLERANT_RECIPE = 'Abort when the target is down';

/** Adds the sections that a recipe leaves out. */
function completed(text: string): string {
  const behavior = { baseUrl: '${targets.api}', think: '1s', requests: [{ url: '/api/meetings' }] };
  return stringify({
    name: 'recipe',
    targets: { api: text.includes('tls:') ? 'https://127.0.0.1:8443' : 'http://127.0.0.1:8080' },
    groups: { users: { type: 'http', load: { endpoints: 10, shape: [{ step: '100%', for: '1m' }] }, behavior } },
    ...parse(text),
  });
}

const written = (text: string) => async (client: LabClient) =>
  client.write('recipe.yaml', completed(text).replaceAll('127.0.0.1', client.name));

const generated = (file: string | null, contentOf: (url: string) => string) => async (client: LabClient) => {
  const content = contentOf(`http://${client.name}:8080/api/meetings`);
  if (file !== null) client.write(file, content);
  const created = await client.quiltSwarm('new', ...(file === null ? [content] : ['--from', file]), 'recipe.yaml');
  expect(created.exitCode, created.stderr).toBe(0);
};

const recipes = [
  ...blocks.filter(({ language }) => language === 'yaml').map(({ heading, text }) => ({ heading, prepare: written(text) })),
  { heading: 'new URL', prepare: generated(null, (url) => url) },
  { heading: 'new --from requests.sh', prepare: generated('requests.sh', (url) => `curl ${url}`) },
  { heading: 'new --from visit.har', prepare: generated('visit.har', (url) => harOf([{ url, response: {} }])) },
];
const runs = recipes
  .flatMap((recipe, index) =>
    Object.entries(MANUAL_SUBNETS).map(([state, subnet]) => ({ ...recipe, state, address: `${subnet}.${index + 1}` })),
  )
  .filter(({ heading, state }) => heading !== TOLERANT_RECIPE || state !== 'hanging');

vi.setConfig({ maxConcurrency: 4 });

describe.skipIf(webLab.isMissing).concurrent(webLab.title('the recipes of the manual'), { timeout: 120_000 }, () => {
  let lab: WebLab;
  beforeAll(async () => {
    lab = await openWebLab(
      await builtProgram(),
      runs.map(({ address }) => address),
    );
    const target = lab.client('target');
    void target.quiltSwarm('target', '--port', String(PORTS.testTarget));
    await target.run('curl', '--retry', '30', '--retry-delay', '1', '--retry-connrefused', `http://127.0.0.1:${PORTS.testTarget}/`);
  }, BUILD_MS_MAX);
  afterAll(() => lab?.close());

  it.each(runs)('$heading, with a target that is $state', async ({ prepare, state, address }) => {
    const client = lab.client(address);
    client.write('people.csv', csv);
    client.write('our-ca.pem', lab.certificate);
    await prepare(client);
    const run = await client.quiltSwarm('run', 'recipe.yaml', '--for', '6s', '--json');
    const summary = summaryOf(run);
    const scenario = parse(readFileSync(`${client.folder}/recipe.yaml`, 'utf8'));
    // The requests that create and delete meetings are not part of the load.
    const logged = client.requests().filter(({ method }) => scenario.meetings === undefined || method === 'GET');
    const isWebSocket = summary.load.groups[0]?.type === 'websocket';
    expect(logged.length).toBeGreaterThan(0);
    expect(isWebSocket ? handshakeMismatches(summary, logged) : httpMismatches(summary, logged, true)).toEqual([]);
    expect(verdictMismatches(summary, run.exitCode, state !== 'healthy')).toEqual([]);
  });
});
