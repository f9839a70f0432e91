// Tests the operations that named blocks of a journey record, and their place in the results.

import { execFile } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { expectPassed } from '../../support/results/verdicts.ts';
import { runInProcess } from '../../support/run-command.ts';
import { builtProgram } from '../../support/shared-build.ts';
import { counterOf, rateOf, startWorkerHarness, trendOf } from '../../support/swarm/worker-harness.ts';
import { startRecordingServer } from '../../support/web/script-harness.ts';

const main = await builtProgram();

/** A job is done at its third poll, /broken fails, and /flaky fails every second time. */
function startServer() {
  let [polls, attempts] = [0, 0];
  return startRecordingServer(({ url }, response) => {
    const state = url === '/job' && ++polls % 3 === 0 ? 'done' : 'busy';
    const fails = url === '/broken' || (url === '/flaky' && ++attempts % 2 === 1);
    response.writeHead(fails ? 500 : 200).end(JSON.stringify({ state }));
  });
}

async function run(step: object, behavior: object = {}, stay = '50s') {
  const server = await startServer();
  const load = { endpoints: 1, shape: [{ step: 1, for: stay }] };
  const requests = [{ name: 'block', ...step }];
  const users = { type: 'http', load, gracefulStop: '100ms', behavior: { baseUrl: server.url, repeat: 1, requests, ...behavior } };
  const worker = await startWorkerHarness({ scenario: JSON.stringify({ name: 'lab', groups: { users } }), targets: [server.address] });
  onTestFinished(() => worker.close());
  await worker.runAll();
  const duration = trendOf(worker.metric('operation_duration'));
  const counts = {
    ended: counterOf(worker.metric('operations')),
    failed: rateOf(worker.metric('operation_failed')).pass,
    timed: duration.count,
    interrupted: counterOf(worker.metric('operations_interrupted')),
  };
  return { counts, duration, requestCount: server.requests.length };
}

const poll = { url: '/job', captures: { state: '$.state' } };
const until = { value: '${captured.state}', equals: 'done' };
const [page, broken] = [{ url: '/' }, { url: '/broken' }];

it.each<[string, object, number, [ended: number, failed: number, timed: number], object?]>([
  ['a list', { requests: [page, page] }, 2, [1, 0, 1]],
  ['each round of repeat', { requests: [page], repeat: 3 }, 3, [3, 0, 3]],
  ['each round of forEach', { requests: [page], forEach: 4, concurrency: 2 }, 4, [4, 0, 4]],
  ['all rounds of until', { requests: [poll], until }, 3, [1, 0, 1]],
  ['an until that is not met', { requests: [poll], until, repeat: 2 }, 2, [1, 1, 0]],
  ['a choice', { choose: [{ requests: [page] }] }, 1, [1, 0, 1]],
  ['a failure in another branch', { parallel: [page, broken] }, 2, [1, 1, 0]],
  ['a failure that ends the iteration', { requests: [broken, page] }, 1, [1, 1, 0]],
  ['a failure that does not', { requests: [broken, page] }, 2, [1, 1, 1], { onFailure: 'continue' }],
  ['a failed check', { requests: [{ ...page, checks: [{ bodyContains: 'done' }] }] }, 1, [1, 1, 1]],
  ['nested blocks', { requests: [page, { name: 'inner', requests: [page] }] }, 2, [2, 0, 2]],
  ['a block that sends nothing', { requests: [{ ...page, if: { value: 'a', equals: 'b' } }] }, 0, [0, 0, 0], { retryDelay: '1ms' }],
])('records %s', async (_, step, requestCount, [ended, failed, timed], behavior = {}) => {
  expect(await run(step, behavior)).toMatchObject({ requestCount, counts: { ended, failed, timed, interrupted: 0 } });
});

it('includes the pauses between its requests, but not the one after them', async () => {
  const { counts, duration } = await run(
    {
      requests: [
        { ...page, think: '100ms' },
        { ...page, think: '1h' },
      ],
      think: '1h',
    },
    {},
    '1500ms',
  );
  expect(counts).toEqual({ ended: 1, failed: 0, timed: 1, interrupted: 0 });
  expect(duration.min).toBeGreaterThanOrEqual(100);
});

it('is interrupted if its user leaves', async () => {
  const { counts } = await run({ requests: [{ ...page, think: '1h' }, page] }, {}, '1s');
  expect(counts).toEqual({ ended: 0, failed: 0, timed: 0, interrupted: 1 });
});

it('fails if it is long overdue when its user leaves', async () => {
  const state = { value: '${endpoint.iteration}', equals: '0' };
  const { counts } = await run({ requests: [{ ...page, think: '50ms' }], until: state }, { repeat: 2 }, '3s');
  expect(counts).toEqual({ ended: 2, failed: 1, timed: 2, interrupted: 0 });
});

it('has a row and thresholds, and counts no request twice beside the operations of a script', async () => {
  const server = await startServer();
  const cwd = mkdtempSync(join(tmpdir(), 'quilt-blocks-'));
  const load = { endpoints: 1, shape: [{ step: 1, for: '30s' }] };
  const requests = [{ name: 'checkout', requests: [page, { url: '/flaky' }] }];
  const groups = {
    users: { type: 'http', load, behavior: { baseUrl: server.url, repeat: 4, requests } },
    clients: { type: 'script', load, behavior: { file: './client.js', repeat: 2 } },
  };
  const thresholds = { http_req_failed: 'rate<=25%', 'operation_failed{name:checkout}': 'rate==50%' };
  writeFileSync(join(cwd, 'client.js'), `export default (user) => user.measure('ping', { target: '${server.address}' }, () => 1);`);
  writeFileSync(join(cwd, 'test.yaml'), JSON.stringify({ name: 'blocks', targets: { api: server.url }, groups, thresholds }));
  const finished = await promisify(execFile)(process.execPath, [main, 'run', 'test.yaml', '--json'], { cwd }).catch((error) => error);
  const summary = JSON.parse(finished.stdout);
  expect(summary.requests).toMatchObject({ total: { count: 10, failed: 2 }, blocks: [{ name: 'checkout', count: 4, failed: 2 }] });
  expect(summary.requests.rows.map(({ name }: { name: string }) => name).sort()).toEqual(['GET /', 'GET /flaky', 'ping']);
  expect(summary.thresholds).toMatchObject([{ state: 'pass' }, { state: 'pass' }]);
  expectPassed(finished.code ?? 0, finished.stdout, finished.stderr);
  const budget = ['--budget', 'operation_failed{name:checkout}: rate<+1000%', '--json'];
  const compared = await runInProcess(['compare', 'runs/latest', 'runs/latest', ...budget], { cwd });
  // A comparison of tainted runs exits as they did.
  expect(compared).toMatchObject({ status: finished.code ?? 0, stdout: expect.stringContaining('checkout (block)') });
});
