// Writes a combination as the file that a user of its client would write. Every option that the combination does not name
// keeps its default.

import { stringify } from 'yaml';
import { HOSTS, PORTS } from '../web/layout.ts';
import { type ClientPath, type Combination, isWebSocket, type Path } from './combination.ts';

export interface TestFile {
  readonly name: string;
  readonly content: string;
  /** The arguments of `quilt-swarm run` after the file. */
  readonly args: readonly string[];
  /** The content of the files that it refers to, by name. */
  readonly imports?: Readonly<Record<string, string>>;
}

const USERS = 12;
const USERS_DURATION = '4s';
const ARRIVALS = { perSecond: 15, seconds: 2 };
const ITERATIONS = 24;
const THRESHOLDS = { http_req_failed: ['rate<0.01'] };
const PROXY_URL = `http://127.0.0.1:${PORTS.proxy}`;

/** Returns how many requests or handshakes the load model plans, or null if that depends on timing. */
export function plannedRequests(combination: Combination): number | null {
  const { load, client } = combination;
  if (load === 'users') return isWebSocket(combination) ? USERS : null;
  if (load === 'iterations') return isWebSocket(combination) ? USERS : ITERATIONS;
  // k6 may or may not start an iteration at the very end.
  return client === 'k6' ? null : ARRIVALS.perSecond * ARRIVALS.seconds;
}

export function originOf(combination: ClientPath): string {
  const scheme = isWebSocket(combination) ? 'ws' : 'http';
  const host = HOSTS[combination.host];
  return combination.transport === 'plain' ? `${scheme}://${host}:${PORTS.plain}` : `${scheme}s://${host}:${PORTS.tls}`;
}

const urlOf = (combination: Combination, clientName: string): string => `${originOf(combination)}/${clientName}/${combination.behavior}`;

export const targetsOf = (combination: ClientPath): Record<string, string> => ({
  service: originOf(combination),
  ...(combination.hasProxy && { proxy: PROXY_URL }),
});

function loadKeys(combination: Combination): object {
  const { load, stayMs } = combination;
  if (load === 'arrivals' || load === 'stay-near-timeout')
    return { load: { rate: ARRIVALS.perSecond, start: '100%', shape: [{ hold: `${ARRIVALS.seconds}s` }] }, stay: `${stayMs}ms` };
  const endsWithItsWork = load === 'iterations' && !isWebSocket(combination);
  return { load: { endpoints: USERS, shape: [{ step: '100%', for: endsWithItsWork ? '1m' : USERS_DURATION }] } };
}

export const pathKeys = ({ transport, hasProxy }: Path): object => ({
  ...(transport !== 'plain' && { tls: { ca: './ca.pem' } }),
  ...(transport === 'http2' && { http2: true }),
  ...(hasProxy && { proxy: PROXY_URL }),
});

function httpKeys(combination: Combination): object {
  const work = { users: {}, iterations: { iterations: ITERATIONS }, arrivals: { repeat: 1 }, 'stay-near-timeout': { repeat: 1 } };
  return { timeout: `${combination.timeoutMs}ms`, ...pathKeys(combination), ...work[combination.load] };
}

function scenarioFile(combination: Combination, type: string, behavior: object, thresholds: object): TestFile {
  const groups = { users: { type, ...loadKeys(combination), behavior } };
  return { name: 'test.yaml', content: stringify({ name: 'test', targets: targetsOf(combination), groups, thresholds }), args: [] };
}

function httpScenario(combination: Combination, url: string): TestFile {
  const behavior = { ...httpKeys(combination), think: '200ms', requests: [{ url, method: combination.method }] };
  return scenarioFile(combination, 'http', behavior, THRESHOLDS);
}

/** Has no thresholds, because the built-in rules must notice that a third of the users are not served. */
function webSocketScenario(combination: Combination, url: string): TestFile {
  const json = { id: '${message.id}' };
  const steps = [{ name: 'echo', json, until: { json: '$.id', equals: '${message.id}' }, repeat: 3 }];
  const roundTrips = { send: { rate: 4, json }, roundTrip: { when: { json: '$.id' }, id: '$.id' } };
  const sending = combination.load === 'iterations' ? { steps } : roundTrips;
  const behavior = {
    url,
    connectTimeout: `${combination.timeoutMs}ms`,
    joinedWhen: { json: '$.type', equals: 'welcome' },
    ...pathKeys(combination),
    ...(combination.client === 'ws-sender' && sending),
  };
  return scenarioFile(combination, 'websocket', behavior, {});
}

function script(combination: Combination, url: string): TestFile {
  const options = { targets: targetsOf(combination), ...loadKeys(combination), ...httpKeys(combination), thresholds: THRESHOLDS };
  const content = `export const options = ${JSON.stringify(options)};
export default async function (user) {
  await user.fetch('${url}', { method: '${combination.method}' });
  await user.sleep('200ms');
}
`;
  return { name: 'test.ts', content, args: [] };
}

/** Returns the environment variables that give k6 the combination's path. */
export const k6Variables = ({ transport, hasProxy }: Path): string[] => [
  ...(transport === 'tls' ? ['GODEBUG=http2client=0'] : []),
  ...(hasProxy ? [`HTTP_PROXY=${PROXY_URL}`, `HTTPS_PROXY=${PROXY_URL}`] : []),
];

/** Returns the arguments that allow a k6 script its targets, and give it the combination's path. */
export const k6Arguments = (combination: ClientPath): string[] => [
  ...Object.values(targetsOf(combination)).flatMap((target) => ['--target', target]),
  ...k6Variables(combination).flatMap((variable) => ['-e', variable]),
];

function k6Script(combination: Combination, url: string): TestFile {
  const { perSecond, seconds } = ARRIVALS;
  const arrivals = {
    executor: 'constant-arrival-rate',
    rate: perSecond,
    duration: `${seconds}s`,
    preAllocatedVUs: perSecond * seconds + 2,
  };
  const executors = {
    users: { executor: 'constant-vus', vus: USERS, duration: USERS_DURATION },
    iterations: { executor: 'shared-iterations', vus: USERS, iterations: ITERATIONS },
    arrivals,
    'stay-near-timeout': { ...arrivals, gracefulStop: `${combination.timeoutMs + 1_000}ms` },
  };
  const options = { scenarios: { users: executors[combination.load] }, thresholds: THRESHOLDS };
  const content = `import http from 'k6/http';
import { sleep } from 'k6';
export const options = ${JSON.stringify(options)};
export default function () {
  http.request('${combination.method}', '${url}', null, { timeout: '${combination.timeoutMs}ms' });
  sleep(0.2);
}
`;
  return { name: 'test.js', content, args: k6Arguments(combination) };
}

const WRITERS = { yaml: httpScenario, script, k6: k6Script, 'ws-listener': webSocketScenario, 'ws-sender': webSocketScenario };

export const testFileOf = (combination: Combination, clientName: string): TestFile =>
  WRITERS[combination.client](combination, urlOf(combination, clientName));
