// Warms up a worker that will start many HTTP users in its first second. V8 optimizes a function only after hundreds of
// calls, so such a start would run unoptimized while the compiler threads take a third of the machine, and the users
// would be late. A second worker host in this process therefore runs a short test first, against a server of its own on
// loopback. Nothing reaches the user's target, and the measurements are discarded.

import { once } from 'node:events';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { assert } from '../../base/assert.ts';
import { makePlan } from '../../plan/plan.ts';
import type { Shard } from '../../plan/plan-types.ts';
import { defaultSecureContext } from '../../protocols/tls/secure-context.ts';
import { parseScenario } from '../../scenario/parse.ts';
import type { EndpointRegistry } from '../registry/endpoint-registry.ts';
import type { FromWorker, ToWorker } from './protocol.ts';

interface Host {
  readonly handle: (message: ToWorker) => void;
  readonly close: () => Promise<void>;
}

export interface WarmUpInit {
  /** The setup of the real run. */
  readonly setup: Extract<ToWorker, { type: 'setup' }>;
  /** Must include the type `http`. */
  readonly types: EndpointRegistry;
  readonly nowMs: () => number;
  readonly createHost: (send: (message: FromWorker) => void) => Host;
}

/** The pace of a large step (start-slices.ts). With half as many users, a slow machine still starts such a step late. */
const ARRIVALS_PER_S = 1300;
const DURATION_MS = 900;
/** A machine that needs longer is too busy to gain from the rest. */
const DURATION_MS_MAX = 2_000;
const SCENARIO_FILE = 'warm-up.yaml';
const RESPONSE = 'HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 2\r\n\r\nok';

/** Each user sends about three requests and leaves, so that few connections are open at once. */
function scenarioTextFor(address: string): string {
  const load = { rate: ARRIVALS_PER_S, shape: [{ step: '100%', for: `${DURATION_MS}ms` }] };
  const behavior = { think: '8ms', requests: [{ url: `http://${address}/` }] };
  return JSON.stringify({ name: 'warm-up', groups: { users: { type: 'http', load, stay: '20ms', behavior } } });
}

function wholeGroupOf(scenarioText: string, types: EndpointRegistry): Shard {
  const parsed = parseScenario(scenarioText, SCENARIO_FILE, { variables: {}, endpointTypes: [...types.values()] });
  assert(parsed.ok, 'the scenario of the warm-up is invalid');
  return { ...makePlan(parsed.value).shards[0]!, stripe: 0, stripes: 1 };
}

let isSetupPrepared = false;

/** Does the part of an HTTP run's setup that needs no scenario: it compiles the parser, and loads TLS with its root certificates. */
export function prepareSetup(types: EndpointRegistry): void {
  if (isSetupPrepared || !types.has('http')) return;
  isSetupPrepared = true;
  defaultSecureContext();
  parseScenario(scenarioTextFor('127.0.0.1:1'), SCENARIO_FILE, { variables: {}, endpointTypes: [...types.values()] });
}

/** Returns null if the process cannot listen on loopback. */
async function startServer(): Promise<Server | null> {
  const server = createServer((socket) => {
    socket.on('data', () => socket.write(RESPONSE));
    socket.on('error', () => {});
  });
  server.on('error', () => {}).listen(0, '127.0.0.1');
  return once(server, 'listening').then(
    () => server,
    () => null,
  );
}

/** Resolves after about a second. A warm-up that cannot run is skipped. */
export async function warmUp({ setup, types, nowMs, createHost }: WarmUpInit): Promise<void> {
  const server = await startServer();
  if (server === null) return;
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const scenarioText = scenarioTextFor(address);
  const shard = wholeGroupOf(scenarioText, types);
  const ended = Promise.withResolvers<void>();
  const host = createHost(({ type }) => {
    if (type === 'stopped' || type === 'setup-failed') ended.resolve();
    if (type !== 'ready') return;
    host.handle({ type: 'grant', untilMs: nowMs() + DURATION_MS_MAX });
    host.handle({ type: 'load', id: 'warm-up', shard, t0Ms: nowMs(), fromMs: 0, restartRatePerS: ARRIVALS_PER_S, scales: [] });
  });
  const { scenarioFolder, workFolder, workerIndex } = setup;
  const scenario = { scenarioText, scenarioFile: SCENARIO_FILE, scenarioFolder, variables: {}, targets: [address], types: ['http'] };
  host.handle({ type: 'setup', ...scenario, workFolder, workerIndex });
  await ended.promise;
  await host.close();
  server.close();
}
