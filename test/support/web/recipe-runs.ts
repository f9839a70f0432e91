// Runs the HTTP and WebSocket recipes of the manual against the test target behind a real nginx: healthy, with every third
// request unanswered, and down. Only the address and the duration are changed.

import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { parse, stringify } from 'yaml';
import { limitConcurrency } from '../../../node/base/concurrency-limit.ts';
import { handshakeMismatches, httpMismatches, verdictMismatches } from '../../../tools/lab/differential/oracle.ts';
import { type LabClient, openWebLab, type WebLab } from '../../../tools/lab/web/lab.ts';
import { MANUAL_SUBNETS, PORTS } from '../../../tools/lab/web/layout.ts';
import { summaryOf } from '../../../tools/lab/web/summary.ts';
import { blocksOf } from '../docs/docs.ts';
import { runInProcess } from '../run-command.ts';
import { builtProgram } from '../shared-build.ts';
import { harOf } from './har.ts';

const blocks = blocksOf(readFileSync(new URL('../../../docs/start/recipes.md', import.meta.url), 'utf8'));
const csv = blocks.find(({ language }) => language === 'csv')?.text ?? '';
/** Its threshold allows half of the requests to fail. */
const TOLERANT_RECIPE = 'Abort when the target is down';
const SUBSECOND_THRESHOLD = /p\(\d+\)<\d{1,3}\b/;
const oneAtATime = limitConcurrency(1);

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
  const args = ['new', ...(file === null ? [content] : ['--from', file]), 'recipe.yaml'];
  const created = await oneAtATime(() => runInProcess(args, { cwd: client.folder }));
  expect(created.status, created.stderr).toBe(0);
};

interface Recipe {
  readonly heading: string;
  readonly hasSubsecondThreshold?: boolean;
  readonly prepare: (client: LabClient) => Promise<void>;
}

const recipes: readonly Recipe[] = [
  ...blocks
    .filter(({ language }) => language === 'yaml')
    .map(({ heading, text }) => ({ heading, hasSubsecondThreshold: SUBSECOND_THRESHOLD.test(text), prepare: written(text) })),
  { heading: 'new URL', prepare: generated(null, (url) => url) },
  { heading: 'new --from requests.sh', prepare: generated('requests.sh', (url) => `curl ${url}`) },
  { heading: 'new --from visit.har', prepare: generated('visit.har', (url) => harOf([{ url, response: {} }])) },
];
const runs = recipes
  .flatMap((recipe, index) =>
    Object.entries(MANUAL_SUBNETS).map(([state, subnet]) => ({ ...recipe, state, address: `${subnet}.${index + 1}` })),
  )
  .filter(({ heading, state }) => heading !== TOLERANT_RECIPE || state !== 'hanging');

type RecipeRun = (typeof runs)[number];

/** A busy machine can break such a threshold, which changes the verdict only if the target is healthy. */
const needsIdleMachine = ({ hasSubsecondThreshold = false, state }: RecipeRun): boolean => hasSubsecondThreshold && state === 'healthy';
export const RUNS_FOR_IDLE_MACHINE = runs.filter(needsIdleMachine);
export const RUNS_FOR_ANY_MACHINE = runs.filter((run) => !needsIdleMachine(run));

/** Opens a web lab in which the test target is running. */
export async function openRecipeLab(): Promise<WebLab> {
  const addresses = runs.map(({ address }) => address);
  const lab = await openWebLab(await builtProgram(), addresses);
  const target = lab.client('target');
  void target.quiltSwarm('target', '--port', String(PORTS.testTarget));
  // This also warms up the target's login, whose latency a recipe limits.
  const login = [
    '-H',
    'content-type: application/json',
    '-d',
    '{"user":"ann","password":"one-1"}',
    `http://127.0.0.1:${PORTS.testTarget}/api/login`,
  ];
  await target.run('curl', '--retry', '30', '--retry-delay', '1', '--retry-connrefused', ...login);
  return lab;
}

/** Asserts that the counts of a run agree with nginx's log, and its verdict with the state of the target. */
export async function verifyRecipe(lab: WebLab, { prepare, state, address }: RecipeRun): Promise<void> {
  const client = lab.client(address);
  client.write('people.csv', csv);
  client.write('our-ca.pem', lab.certificate);
  await prepare(client);
  const run = await client.runScenario('recipe.yaml', ['--for', '6s']);
  const summary = summaryOf(run);
  const scenario = parse(readFileSync(`${client.folder}/recipe.yaml`, 'utf8'));
  // The requests that create and delete meetings are not part of the load.
  const logged = client.requests().filter(({ method }) => scenario.meetings === undefined || method === 'GET');
  const isWebSocket = summary.load.groups[0]?.type === 'websocket';
  expect(logged.length).toBeGreaterThan(0);
  expect(isWebSocket ? handshakeMismatches(summary, logged) : httpMismatches(summary, logged, true)).toEqual([]);
  expect(verdictMismatches(summary, run.exitCode, state !== 'healthy')).toEqual([]);
}
