// Creates a user's project with the example plug-ins, below a folder in which quilt-swarm is installed, and a mock of
// Graphite for them. The endpoint plug-in is an npm package, and the others are files.

import { once } from 'node:events';
import { cpSync, mkdirSync, watch, writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const rootPath = fileURLToPath(new URL('../..', import.meta.url));

const TSCONFIG = {
  compilerOptions: {
    strict: true,
    exactOptionalPropertyTypes: true,
    skipLibCheck: false,
    noEmit: true,
    allowImportingTsExtensions: true,
    module: 'nodenext',
    target: 'es2022',
    lib: ['es2022'],
    types: ['node'],
  },
};

const TEST_FILE = `import { after, test } from 'node:test';
import { cleanUp, suites } from './compliance-cases.ts';
after(cleanUp);
for (const { name, run } of Object.values(suites).flat()) test(name, run);
`;

/** Vitest is not installed in the project, so its functions are globals. */
const VITEST_FILE = `import { cleanUp, suites } from './compliance-cases.ts';
afterAll(cleanUp);
for (const { name, run } of suites.output) test(name, run, 60_000);
`;

/** An unused expectation is an error, so this also fails if a type has decayed to `any`. */
const TYPES_FILE = `import { run } from 'quilt-swarm';
import { schema } from 'quilt-swarm/plugin';
import { createHandlerFactory } from 'quilt-swarm/mediasoup';
import { Trend, type User } from 'quilt-swarm/script';
export const passed = async (): Promise<number | undefined> => (await run('a.yaml')).summary?.verdict.exitCode;
// @ts-expect-error
export const misspelled = async () => (await run('a.yaml')).summary?.verdict.exitCod;
// @ts-expect-error
export const text: string = schema.object({ wait: schema.duration() }).parse({}).wait;
// @ts-expect-error
export const script = (user: User) => user.fetsch(Trend);
// @ts-expect-error
export const factory: string = createHandlerFactory;
`;

const scenarioText = (site: string): string => `name: plug-ins
variables: { target: { type: string } }
groups:
  probes:
    type: tcp-connect
    load: { endpoints: 8, shape: [{ step: 100%, for: 7s }] }
    behavior: { target: '\${vars.target}', every: 200ms }
faults:
  closed: { at: 3s, for: 1s, ./maintenance.ts: { folder: ${site} } }
thresholds:
  tcp_connect_duration: p(95)<5000
`;

async function addressOf(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

export async function createPluginProject(folder: string) {
  let received = '';
  const carbon = createServer((socket) => socket.on('data', (data) => (received += data)).on('error', () => {}));
  const api = createHttpServer((request, response) => {
    const fromS = Number(new URL(request.url ?? '', 'http://graphite').searchParams.get('from'));
    response.end(JSON.stringify([{ target: 'graphite-web-1', datapoints: [2, 3, 4].map((offsetS) => [offsetS, fromS + offsetS]) }]));
  });
  const [carbonAddress, apiAddress] = await Promise.all([addressOf(carbon), addressOf(api)]);
  const site = join(folder, 'site');
  const args = ['--scout', 'scout.yaml', '--out', `./graphite.ts=${carbonAddress}`];
  const options = { nodes: 2, variables: { target: carbonAddress }, args };
  const files = {
    'package.json': '{ "type": "module" }',
    'tsconfig.json': JSON.stringify(TSCONFIG),
    'plugins.test.ts': TEST_FILE,
    'plugins.spec.js': VITEST_FILE,
    'types.ts': TYPES_FILE,
    'node_modules/tcp-connect/package.json': '{ "name": "tcp-connect", "type": "module", "exports": "./index.ts" }',
    'scenario.yaml': scenarioText(site),
    'scout.yaml': JSON.stringify({ plugins: ['./maintenance.ts'], allow: { faults: ['maintenance'], paths: [site] } }),
    'run.mjs': `import { run } from 'quilt-swarm';
process.env.QUILT_JOURNAL = ${JSON.stringify(join(folder, 'journal'))};
console.log(JSON.stringify(await run('scenario.yaml', ${JSON.stringify(options)})));`,
  };
  cpSync(join(rootPath, 'scenarios', 'plugins'), folder, { recursive: true });
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  cpSync(join(folder, 'tcp-connect.ts'), join(folder, 'node_modules', 'tcp-connect', 'index.ts'));
  mkdirSync(site);
  let sawMaintenance = false;
  const watcher = watch(site, (_, name) => (sawMaintenance ||= name === '.maintenance'));
  return {
    apiUrl: `http://${apiAddress}`,
    close() {
      for (const each of [watcher, carbon, api]) each.close();
      return { lines: received.trimEnd().split('\n'), sawMaintenance };
    },
  };
}
