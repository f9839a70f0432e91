// Runs scripts without a scenario file: the starter, a swarm with setup, failing scripts, and the shipped examples against a
// token stream, a gRPC server and an MQTT broker.

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type handleUnaryCall, Server, ServerCredentials, status } from '@grpc/grpc-js';
import { fromJSON, type ServiceDefinition } from '@grpc/proto-loader';
import { Aedes } from 'aedes';
import protobuf from 'protobufjs';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { startTarget } from '../../../node/target/target.ts';
import { readSummaryText, reasonsBesidesTaint } from '../../support/results/verdicts.ts';
import { runScenario } from '../../support/swarm/run-scenario.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { startRecordingServer } from '../../support/web/script-harness.ts';

let harness: SwarmHarness;
beforeAll(async () => {
  harness = await createSwarmHarness();
}, SWARM_TIMEOUT_MS);
afterAll(() => harness.close());

const exampleOf = (name: string): string => fileURLToPath(new URL(`../../../scenarios/scripts/${name}`, import.meta.url));
/** The duration shortens a script's ramp. The run ends sooner, when both users have done their iterations. */
const TWO_USERS = ['--users', '2', '--for', '15s'];

function written(name: string, source: string): string {
  writeFileSync(join(harness.folder, name), source);
  return name;
}

/** Writes a script that runs another one with a fixed number of iterations for each user. */
function repeated(path: string, repeat: number): string {
  const source = `import iterate, { options as original } from ${JSON.stringify(path)};
    export const options = { ...original, repeat: ${repeat} };
    export default iterate;`;
  return written('repeated.ts', source);
}

/** Asserts that the whole load ran, and returns the parts of the summary that the tests compare. */
function resultOf(code: number, json: string, output = '') {
  const summary: Summary = JSON.parse(json);
  const { verdict, requests, errors, thresholds } = summary;
  const messages = verdict.reasons.map(({ message }) => message).join('\n');
  const failures = reasonsBesidesTaint(summary, output).map(({ code }) => code);
  expect(verdict.reasons.filter(({ code }) => /load-(short|missing)/.test(code))).toEqual([]);
  return {
    code,
    text: output,
    failures,
    messages,
    rows: Object.fromEntries((requests?.rows ?? []).map(({ name, count, failed }) => [name, { count, failed }])),
    causes: errors.causes.map(({ side, cause }) => `${side} ${cause}`).sort(),
    thresholds: Object.fromEntries(thresholds.map(({ selector, observed }) => [selector, observed])),
  };
}

async function runProgram(file: string, target: string, ...flags: string[]) {
  const { code, out, err } = await harness.run('run', file, '--target', target, ...flags);
  expect(code, err()).not.toBe(104);
  return resultOf(code, readSummaryText(harness.runFolder()), out() + err());
}

async function run(file: string, target: string, ...flags: string[]) {
  const { code, json } = await runScenario(join(harness.folder, file), { flags: ['--target', target, ...flags] });
  return resultOf(code, json);
}

test('the starter runs against the test target', async () => {
  expect((await harness.run('new', '--type', 'script')).out()).toContain('wrote test.ts');
  const { causes, thresholds } = await runProgram(repeated('./test.ts', 2), harness.target.url, ...TWO_USERS);
  expect([causes, thresholds.logins, thresholds.checks]).toEqual([[], 2, 1]);
});

test('two nodes share the iterations and one setup, whose secret is masked', async () => {
  const server = await startRecordingServer((_, response) => response.end('{"ticket":"opaque-4711"}'));
  const source = `
    export const options = { iterations: 40, load: { endpoints: 8 } };
    export const setup = async (user) => ({ ticket: user.secret((await user.fetch('/setup')).json().ticket) });
    export const teardown = (user, { ticket }) => user.fetch('/teardown/' + ticket);
    export default async function (user, { ticket }) {
      console.log('using', ticket);
      await user.fetch(\`/work/\${user.iteration}\`, { query: { ticket, build: user.vars.build } });
    }`;
  const { failures, messages, rows, text } = await runProgram(written('shared.js', source), server.url, '--nodes', '2', '-e', 'build=7');
  const work = [...Array(40).keys()].map((iteration) => `/work/${iteration}?ticket=opaque-4711&build=7`);
  expect([server.urls()[0], server.urls().slice(1, -1).sort(), server.urls().at(-1)]).toEqual([
    '/setup',
    work.sort(),
    '/teardown/opaque-4711',
  ]);
  expect([failures, rows['GET /work/:id']]).toEqual([[], { count: 40, failed: 0 }]);
  expect(messages).toContain('the script logged 40 lines to the node logs: "using ..."');
  expect(text).not.toContain('opaque-4711');
});

test('exceptions that nothing catches fail the run at their lines', async () => {
  const source = `export const options = { repeat: 1, load: { endpoints: 1 } };
    export default async function (user: { fetch(url: string): Promise<unknown> }) {
      await new Promise((resolve) => setTimeout(() => { resolve(0); throw new Error('in a timer'); }));
      void Promise.reject(new Error('not awaited'));
      await user.fetch('/');
    }`;
  const { code, failures, messages, causes } = await runProgram(written('uncaught.ts', source), harness.target.url);
  expect(code).toBe(107);
  expect([failures, causes]).toEqual([['script-error'], [3, 4].map((line) => `generator script-error:uncaught.ts:${line}`)]);
  expect(messages).toMatch(/2 errors in the script, not in the target: uncaught\.ts:3:\d+: Error: in a timer; uncaught\.ts:4/);
  const single = await harness.run('run', 'uncaught.ts', '--target', harness.target.url, '--once');
  expect([single.code, single.out()]).toEqual([99, expect.stringContaining('generator error script-error:uncaught.ts:3')]);
});

test("an exception after an error page leaves the verdict to the target's failure", async () => {
  const server = await startRecordingServer((_, response) => response.writeHead(500).end('{}'));
  const source = `export const options = { repeat: 3, retryDelay: '1ms', load: { endpoints: 2 } };
    export default async (user) => (await user.fetch('/items')).json().items.length;`;
  const { code, messages, causes } = await run(written('page.js', source), server.url);
  expect(code).toBe(99);
  expect(causes).toEqual(['target status-500']);
  expect(messages).toContain('6 exceptions at page.js:2 followed a failure of the target');
});

test('a CommonJS script has its options and its setup', async () => {
  const server = await startRecordingServer((_, response) => response.end());
  const source = `module.exports = (user) => user.fetch('/work');
    module.exports.options = { repeat: 1, load: { endpoints: 1 }, thresholds: { http_reqs: 'count>5' } };
    module.exports.setup = async (user) => void (await user.fetch('/setup'));`;
  const { code, thresholds } = await run(written('common.cjs', source), server.url);
  expect(code).toBe(99);
  expect([thresholds, server.urls()]).toEqual([{ http_reqs: 1 }, ['/setup', '/work']]);
});

test('a script that measures nothing does not pass', async () => {
  const server = await startRecordingServer((_, response) => response.writeHead(503).end());
  const source = `export const options = { repeat: 2, load: { endpoints: 1 } };
    export default async (user) => (await fetch(user.targets.service)).text();`;
  const { code, messages } = await run(written('global.js', source), server.url);
  expect(code).toBe(107);
  expect(messages).toContain('the script of group users recorded no request, check or metric');
  expect(messages).toContain('2 requests used the global fetch');
});

test('the LLM example times the first token, not the first event', async () => {
  const eventOf = (delta: object): string => `data: ${JSON.stringify({ choices: [{ delta }] })}\n\n`;
  const server = await startRecordingServer((_, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write(eventOf({ role: 'assistant' }));
    setTimeout(() => response.end(`${eventOf({ content: 'a' })}${eventOf({ content: 'b' })}data: [DONE]\n\n`), 100);
  });
  const { causes, thresholds } = await run(repeated(exampleOf('llm-stream.ts'), 3), server.url, ...TWO_USERS, '-e', 'pause=10ms');
  expect([causes, thresholds.answer_complete]).toEqual([[], 1]);
  expect(thresholds['time_to_first_token{prompt:short}']).toBeGreaterThan(95);
  expect(new Set(server.requests.map(({ body }) => JSON.parse(String(body)).messages[0].content)).size).toBe(server.requests.length);
});

test('the gRPC recipe counts what the server served and refused', async () => {
  const proto = /`([^`]+)`/.exec(readFileSync(exampleOf('grpc.ts'), 'utf8'))?.[1] ?? '';
  const served = { count: 0, failed: 0 };
  const sayHello: handleUnaryCall<{ name: string }, object> = ({ request: { name } }, reply) => {
    served.count++;
    if (name === 'user 0') return reply(null, { message: `Hello ${name}` });
    served.failed++;
    reply({ code: status.RESOURCE_EXHAUSTED });
  };
  const server = new Server();
  server.addService(fromJSON(protobuf.parse(proto).root.toJSON())['helloworld.Greeter'] as ServiceDefinition, { sayHello });
  const port = await new Promise((resolve) =>
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (_, bound) => resolve(bound)),
  );
  onTestFinished(() => server.forceShutdown());
  const { code, rows, causes } = await runProgram(repeated(exampleOf('grpc.ts'), 1), `127.0.0.1:${port}`, ...TWO_USERS);
  expect(code).toBe(99);
  expect([rows.SayHello, causes]).toEqual([served, ['target code-8']]);
  expect(served.count).toBeGreaterThan(served.failed);
});

test('the MQTT recipe times round trips through a broker, and reports a missing one', async () => {
  const broker = await Aedes.createBroker();
  let published = 0;
  broker.on('publish', (_, client) => client && published++);
  const server = createServer(broker.handle);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `mqtt://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { rows, causes } = await run(repeated(exampleOf('mqtt.ts'), 2), url, ...TWO_USERS);
  expect([rows.connect, rows['round trip'], causes]).toEqual([{ count: 2, failed: 0 }, { count: published, failed: 0 }, []]);
  broker.close();
  await once(server.close(), 'close');
  const missing = await harness.run('run', exampleOf('mqtt.ts'), '--target', url, '--once');
  expect([missing.code, missing.out()]).toEqual([99, expect.stringContaining('✗ error connect-refused')]);
});

test('join-and-chat.ts logs in, calls and chats, and its trace hides the token', async () => {
  const target = await startTarget();
  onTestFinished(async () => void (await target.stop()));
  const flags = ['--target', target.url, '-e', `sip=sip:127.0.0.1:${target.sipPort}`, '-e', 'pause=100ms'];
  const result = await harness.run('run', exampleOf('join-and-chat.ts'), '--once', ...flags);
  expect([result.code, result.err()]).toEqual([0, '']);
  expect(result.out()).toMatch(/> INVITE[\s\S]*X-Token: \*\*\*[\s\S]*< WebSocket message.*Goodbye[\s\S]*> BYE/);
  expect(target.stats()).toMatchObject({ sip: { calls: { answered: 1, active: 0 } }, messages: { in: 3 } });
});
