// Tests with real runs that what a scenario declares outranks the built-in verdict rules: healthy scenarios of an earlier
// release still pass, and the lines that a failed run prints make it pass when they are pasted.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { WebSocketServer } from 'ws';
import { startTarget, type Target } from '../../../node/target/target.ts';
import { expectPassed, reasonsBesidesTaint } from '../../support/results/verdicts.ts';
import { runScenario } from '../../support/swarm/run-scenario.ts';

const STATUSES: Readonly<Record<string, number>> = { '/private': 401, '/go': 302, '/gone': 500 };
/** The numbers of the requests to /rarely-fails that fail. A slow run reaches them all, and a fast one loses no more users. */
const RARE_FAILURES = [30, 60, 90, 120];
const requestCounts = new Map<string, number>();
const server = createServer(({ url = '' }, response) => {
  const count = (requestCounts.get(url) ?? 0) + 1;
  requestCounts.set(url, count);
  if (url === '/some-hang' && count % 3 === 0) return;
  if (url === '/slow') return void setTimeout(() => response.end(), 100);
  const isFailure = (url === '/often-fails' && count % 3 === 0) || (url === '/rarely-fails' && RARE_FAILURES.includes(count));
  response.writeHead(isFailure ? 500 : (STATUSES[url] ?? 200), { location: '/ok', 'x-cache': 'MISS' }).end('{}');
});
new WebSocketServer({ server }).on('connection', (socket) =>
  socket.on('message', (data) => socket.send(String(data))).on('error', () => {}),
);

let target: Target;
let address: string;
beforeAll(async () => {
  target = await startTarget();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterAll(() => {
  server.close().closeAllConnections();
  return target.stop();
});

async function run(file: string, text: string, ...flags: string[]) {
  const { code, json, summary } = await runScenario(file, { files: { [file]: text }, flags });
  const { verdict } = summary;
  return {
    ...verdict,
    summary,
    text: verdict.reasons.map(({ message }) => message).join('\n'),
    expectPassed: () => expectPassed(code, json),
  };
}

/** Users with `repeat` end their run when they are done, so the default duration is only a limit. */
const users = (endpoints: number, seconds = 60) => ({ endpoints, shape: [{ step: '100%', for: `${seconds}s` }] });
const http = (load: object, requests: object[], options: object = {}) => ({
  type: 'http',
  load,
  behavior: { baseUrl: `http://${address}`, think: '100ms', requests, ...options },
});
const sip = (load: object, port: number | null, options: object) => ({
  type: 'sip',
  load,
  behavior: { server: `sip:127.0.0.1:${port}`, call: 'sip:echo@127.0.0.1', ...options },
});

/** Writes one key per line, so that lines can be inserted as a user would. */
function yamlOf(groups: Record<string, object>, thresholds: readonly string[]): string {
  const linesOf = (group: object): string[] => Object.entries(group).map(([key, value]) => `    ${key}: ${JSON.stringify(value)}`);
  const groupLines = Object.entries(groups).flatMap(([name, group]) => [`  ${name}:`, ...linesOf(group)]);
  return ['name: declared', 'groups:', ...groupLines, 'thresholds:', ...thresholds.map((line) => `  ${line}`), ''].join('\n');
}

describe('a run', { timeout: 240_000 }, () => {
  it('passes the healthy scenarios that release 2615698b passed', async () => {
    // A WebSocket listener waits 15 s for its first message.
    const load = users(2, 17);
    const send = { rate: 1, json: { id: '${message.id}', at: '${message.sentAtMs}' } };
    const delivery = { when: { json: '$.id' }, id: '$.id', sentAt: '$.at' };
    const groups = {
      negative: http(load, [{ url: '/ok' }, { name: 'denied', url: '/private', checks: [{ status: 401 }] }]),
      cache: http(load, [{ name: 'cached', url: '/ok', checks: [{ header: 'x-cache', equals: 'HIT' }] }]),
      alone: { type: 'websocket', load, behavior: { url: `ws://${address}/room/\${endpoint.id}`, send, delivery } },
      redirected: http(load, [{ name: 'go', url: '/go' }]),
      muted: sip(load, target.sipPort, { media: { firstPacketTimeout: '1m' }, do: [{ mute: '1m' }] }),
      leaving: http(users(20, 17), [{ url: '/rarely-fails' }], { onFailure: 'leave', think: '500ms' }),
    };
    const thresholds = [
      'http_req_duration{name:go,status:302}: p(95)<2000',
      'http_reqs{method:DELETE}: count==0',
      'http_req_failed{group:leaving}: rate<5%',
    ];
    const stop = 'stopConditions:\n  http_req_duration{status:418}: p(95)<2000\n';
    const result = await run('released.yaml', yamlOf(groups, thresholds) + stop);
    result.expectPassed();
    expect(result.text).toContain('the thresholds allow this loss: group leaving');
    expect(result.text).toContain('the stop condition http_req_duration{status:418} p(95)<2000 selected no samples');
  });

  it('passes with the lines that its failure printed', async () => {
    // Audio counts as delivered after one measured interval without a stall, so a call lasts for several.
    const [rejecting, dropping] = [await startTarget({ sipRejectRate: 1 }), await startTarget({ sipDropAfterMs: 4000 })];
    onTestFinished(async () => void (await Promise.all([rejecting.stop(), dropping.stop()])));
    const load = users(4, 7);
    const arrivals = { rate: 20, start: '100%', shape: [{ hold: '3s' }] };
    const groups = {
      missing: http(users(4, 15), [{ url: '/ok' }, { name: 'old page, v1: gone', url: '/gone' }], { repeat: 10 }),
      wrong: http(users(4, 15), [{ name: 'cart', url: '/ok', checks: [{ json: '$.ok', equals: true }] }], { repeat: 10 }),
      flaky: http(users(4, 15), [{ url: '/often-fails' }], { repeat: 15 }),
      hanging: { ...http(arrivals, [{ url: '/some-hang' }], { timeout: '4s', repeat: 1 }), stay: '10s' },
      muted: sip(load, target.sipPort, { media: { firstPacketTimeout: '2s' }, do: [{ mute: '1m' }] }),
      busy: sip(load, rejecting.sipPort, { expectRejections: [503] }),
      dropped: sip(users(4, 9), dropping.sipPort, {}),
    };
    let yaml = yamlOf(groups, ['ep_started: count>0']);
    const { exitCode, declarations = [] } = await run('failing.yaml', yaml);
    expect(exitCode).toBe(99);
    expect(declarations.map(({ line }) => line.replace(/<=\d\d%/, '<=N%'))).toEqual([
      '"http_req_failed{group:missing,name:\\"old page, v1: gone\\"}": rate<=100%',
      'http_content_failed{group:wrong,name:cart}: rate<=100%',
      'http_req_failed{group:flaky,name:GET /often-fails}: rate<=N%',
      'http_req_failed{group:hanging,name:GET /some-hang}: rate<=N%',
      'streams: { audio-in: optional }',
      'streams: { conversation: optional }',
      'streams: { connection: may-end }',
    ]);
    for (const { under, line } of declarations)
      yaml = yaml.replace(new RegExp(`^( *)${under.split('.').at(-1)}:\n`, 'm'), (key, indent) => `${key}${indent}  ${line}\n`);
    (await run('pasted.yaml', yaml)).expectPassed();
  });

  it.each([
    ['(r) => r.status === 401', true],
    ['(r) => [200, 401, 403].includes(r.status)', true],
    ['(r) => r.duration < 40100', false],
  ])("takes a script's check %s as a declaration: %s", async (condition, isDeclared) => {
    const script = `
      export const options = { load: ${JSON.stringify(users(3))}, repeat: 12 };
      export default async (user) => { user.check(await user.fetch('/private'), { denied: ${condition} }); await user.sleep('50ms'); };`;
    const verdict = await run('denied.js', script, '--target', `http://${address}`);
    if (isDeclared) verdict.expectPassed();
    else expect(verdict.exitCode).toBe(99);
  });

  describe('with one shared connection', () => {
    function runPooled(url: string, limit: string, repeat = 2) {
      const group = http(users(12), [{ url }], { connections: 'shared', connectionsMax: 1, repeat });
      return run('pool.yaml', yamlOf({ pooled: group }, [`http_req_duration: ${limit}`]));
    }

    it('is tainted by its pool if the wait fails a threshold', async () => {
      const { exitCode, reasons } = await runPooled('/slow', 'p(95)<500');
      expect([exitCode, reasons[0]?.code]).toEqual([116, 'pool-exhausted']);
    });

    it('passes if the wait fails no threshold', async () => {
      (await runPooled('/slow', 'p(95)<60000')).expectPassed();
    });

    it('blames only the target for error responses', async () => {
      const { summary, text } = await runPooled('/often-fails', 'p(95)<60000', 6);
      // Which rule fails depends on whether every third request comes from the same users.
      const decisive = reasonsBesidesTaint(summary, text);
      expect(new Set(decisive.map(({ level }) => level)), text).toEqual(new Set(['fail']));
    });
  });

  it('prints the line for a script as JavaScript', async () => {
    const script = (line: string): string => `
      export const options = { load: ${JSON.stringify(users(4))}, repeat: 15, streams: { response: 'may-end' }, thresholds: { ${line} } };
      export default async (user) => { await user.fetch('/often-fails'); await user.sleep('50ms'); };`;
    const { declarations } = await run('flaky.js', script(''), '--target', `http://${address}`);
    expect(declarations).toMatchObject([{ under: 'options.thresholds' }]);
    (await run('flaky.js', script(declarations![0]!.line), '--target', `http://${address}`)).expectPassed();
  });
});
