// Applies the advice that only a worker or k6 can follow, with real runs. With the printed lines, the same target must pass,
// and a target that is broken in another way must fail in every group.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { limitConcurrency } from '../../../node/base/concurrency-limit.ts';
import type { Declaration } from '../../../node/results/judge/facts.ts';
import { startTarget, type Target } from '../../../node/target/target.ts';
import { needs } from '../../support/prerequisites.ts';
import { expectPassed } from '../../support/results/verdicts.ts';
import { runScenario } from '../../support/swarm/run-scenario.ts';
import { SWARM_TIMEOUT_MS } from '../../support/swarm/swarm-harness.ts';

const k6 = needs('k6');
type Stage = 'first' | 'same' | 'broken';

const POLL_MS = 10_000;

/** A path is /STAGE/BEHAVIOR/CLIENT. Both `poll` and `idle` answer once at once, and then hold the request. */
const requestCounts = new Map<string, number>();
/** A poll that ends with a success was served, so it needs no advice even if quick responses follow. */
const releasedPolls = new Set<string>();
const server = createServer(({ url = '' }, response) => {
  const [, stage, behavior] = url.split('/');
  const isBroken = stage === 'broken';
  const count = (requestCounts.get(url) ?? 0) + 1;
  requestCounts.set(url, count);
  const send = (status: number): void => void response.writeHead(status, { location: `/${stage}/gone` }).end();
  if (behavior === 'gone') send(isBroken ? 500 : 404);
  else if (behavior === 'moved') send(302);
  else if (behavior === 'flaky') send(count % 3 === 0 ? 200 : 500);
  else if (behavior === 'healthy') send(isBroken ? 500 : 200);
  else if (behavior === 'ok' || count === 1 || releasedPolls.has(url)) send(200);
  else if (behavior === 'idle' && isBroken) send(500);
  else if (behavior === 'poll' && !isBroken)
    setTimeout(() => {
      releasedPolls.add(url);
      send(200);
    }, POLL_MS).unref();
});

let origin: string;
let answering: Target;
let hangingUp: Target;
let rejecting: Target;
beforeAll(async () => {
  [answering, hangingUp, rejecting] = await Promise.all([
    startTarget(),
    startTarget({ sipDropAfterMs: 4000 }),
    startTarget({ sipRejectRate: 1 }),
  ]);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterAll(async () => {
  server.close().closeAllConnections();
  await Promise.all([answering.stop(), hangingUp.stop(), rejecting.stop()]);
});

/** Returns the file of a stage. `pasted` gives the printed lines for one place. */
type FileOf = (stage: Stage, pasted: (under: string) => string) => string;

/** Returns the advice of the first run, and the summary of the broken target with that advice. */
async function applyAdvice(name: string, fileOf: FileOf) {
  const isScript = name.endsWith('.js');
  // Preparing a script would block the other run.
  const limit = limitConcurrency(isScript ? 1 : 2);
  const run = (stage: Stage, advice: readonly Declaration[]) => {
    const unused = new Set(advice);
    const pasted = (under: string): string =>
      advice.flatMap((each) => (each.under === under && unused.delete(each) ? each.line : [])).join('\n');
    const files = { [name]: fileOf(stage, pasted) };
    expect([...unused]).toEqual([]);
    return limit(() => runScenario(name, { files, flags: isScript ? ['--target', origin] : [] }));
  };
  const advice = (await run('first', [])).summary.verdict.declarations ?? [];
  const [same, broken] = await Promise.all([run('same', advice), run('broken', advice)]);
  expectPassed(same.code, same.json, JSON.stringify(advice));
  const failures = broken.summary.verdict.reasons.filter(({ level }) => level === 'fail');
  return { lines: advice.map(({ line }) => line), failures: failures.map(({ message }) => message).join('\n') };
}

const users = (endpoints: number, seconds: number) => ({ endpoints, shape: [{ step: '100%', for: `${seconds}s` }] });

const scenarioOf = (groups: Record<string, object>, pasted: (under: string) => string): string =>
  stringify({
    name: 'advice',
    gracefulStop: '1s',
    groups: Object.fromEntries(Object.entries(groups).map(([name, group]) => [name, { ...group, ...parse(pasted(`groups.${name}`)) }])),
    thresholds: parse(pasted('thresholds')) ?? {},
    defaultThresholds: parse(pasted('defaultThresholds')) ?? {},
  });

const k6ScriptOf = (requests: readonly string[], thresholds = ''): string => `
  import http from 'k6/http';
  export const options = { vus: 2, iterations: 90, thresholds: { ${thresholds} } };
  export default function () { ${requests.join(' ')} }`;

const k6RequestOf = (stage: Stage, name: string, params = ''): string =>
  `http.get('${origin}/${stage}/${name}/k6', { tags: { name: '${name}' }, ${params} });`;

describe('the printed advice', { timeout: 2 * SWARM_TIMEOUT_MS }, () => {
  it('fits the requests and calls of a scenario', async () => {
    const { lines, failures } = await applyAdvice('scenario.yaml', (stage, pasted) => {
      const http = (group: string, load: object, names: string[]) => {
        const requestOf = (name: string) => ({
          name,
          url: `/${stage}/${name}/${group}\${endpoint.id}`,
          ...parse(pasted(`the request "${name}" of group ${group}`)),
        });
        return { type: 'http', load, behavior: { baseUrl: origin, think: '100ms', requests: names.map(requestOf) } };
      };
      const sip = ({ sipPort }: Target, load: object, options = {}) => ({
        type: 'sip',
        load,
        behavior: { server: `sip:127.0.0.1:${sipPort}`, call: 'sip:echo@127.0.0.1', ...options },
      });
      const groups = {
        missing: http('missing', users(2, 7), ['ok', 'gone']),
        redirected: http('redirected', users(2, 7), ['ok', 'moved']),
        // A poll that never ends must be overdue well before its user leaves.
        polling: http('polling', users(2, stage === 'broken' ? 20 : 13), ['poll']),
        leaving: http('leaving', users(2, 7), ['idle']),
        dropped: sip(stage === 'broken' ? rejecting : hangingUp, users(2, 10)),
        muted: sip(stage === 'broken' ? rejecting : answering, users(2, 7), {
          media: { firstPacketTimeout: '2s' },
          do: [{ mute: '1m' }],
        }),
      };
      return scenarioOf(groups, pasted);
    });
    expect(lines).toEqual([
      'expect: [404]',
      'expect: [404]',
      "overdueAfter: '30s'",
      'streams: { connection: may-end }',
      'streams: { audio-in: optional }',
    ]);
    for (const group of ['missing', 'redirected', 'polling', 'leaving', 'dropped', 'muted']) expect(failures).toContain(`group ${group}`);
  });

  it('fits a script', async () => {
    const { lines, failures } = await applyAdvice('script.js', (stage, pasted) => {
      const fetchOf = (name: string): string =>
        `await user.fetch('/${stage}/${name}/script', { name: '${name}', ${pasted(`the options of the request "${name}"`)} });`;
      return `
        export const options = { iterations: 90, load: { endpoints: 2 }, thresholds: { ${pasted('options.thresholds')} } };
        export default async (user) => { ${['ok', 'gone', 'flaky'].map(fetchOf).join(' ')} };`;
    });
    expect(lines).toEqual(['expect: [404],', expect.stringMatching(/^"http_req_failed\{group:users,name:flaky\}": \["rate<=\d\d%"\],$/)]);
    expect(failures).toContain('"gone" failed');
  });
});

describe.skipIf(k6.isMissing)(k6.title('the printed advice for k6'), { timeout: 2 * SWARM_TIMEOUT_MS }, () => {
  it('expects a status in a script', async () => {
    const { lines, failures } = await applyAdvice('status.js', (stage, pasted) =>
      k6ScriptOf(['ok', 'gone'].map((name) => k6RequestOf(stage, name, pasted(`the params of the request "${name}"`)))),
    );
    expect(lines).toEqual(['responseCallback: http.expectedStatuses(404),']);
    expect(failures).toContain('"gone" failed');
  });

  it('limits all requests of a k6 script, whose thresholds then decide alone', async () => {
    const { lines, failures } = await applyAdvice('rate.js', (stage, pasted) =>
      k6ScriptOf([k6RequestOf(stage, 'healthy'), k6RequestOf(stage, 'flaky')], pasted('options.thresholds')),
    );
    expect(lines).toEqual([expect.stringMatching(/^"http_req_failed": \["rate<=0\.\d\d?"\],$/)]);
    expect(failures).toContain('not met: http_req_failed');
  });
});
