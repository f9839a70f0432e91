// Tests the `setup` and `teardown` functions of endpoint types in a worker on fake timers.

import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Hook } from '../../../../node/plan/plan-types.ts';
import { type FakeWorker, leaveOnAbort, startFakeWorker } from '../../../support/swarm/fake-worker.ts';

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
});

const TOKEN = 'k7Qx2mZp9Lw4Vt8R';
const group = { type: 'fake', load: { endpoints: 1, shape: [{ step: 1, for: '20s' }] } };
const scenario = { name: 'hooks', setupTimeout: '10s', groups: { a: group, b: group, c: group } };
const start = (hooksOf: Parameters<typeof startFakeWorker>[2]): Promise<FakeWorker> => startFakeWorker(scenario, leaveOnAbort, hooksOf);

async function run(worker: FakeWorker, hook: Hook) {
  worker.send({ type: 'run-hook', hook });
  await worker.advance(20_000);
  return worker.of('hook-finished').at(-1)!;
}

describe('the hooks of groups', () => {
  it('give each group its own result in another worker, which masks the secrets and tears down in reverse order', async () => {
    const { data, message } = await run(
      await start(({ group: name }) => ({ setup: async () => ({ name, users: [{ token: TOKEN }] }) })),
      'setup',
    );
    expect(message).toBeUndefined();
    const seen: unknown[] = [];
    const other = await start(({ setupData }) => ({
      async teardown() {
        seen.push(setupData?.());
        throw new Error(`${TOKEN} has expired`);
      },
    }));
    other.send({ type: 'setup-data', data });
    expect((await run(other, 'teardown')).message).toBe('the teardown of group c failed: ... has expired (and 2 more)');
    expect(seen).toEqual(['c', 'b', 'a'].map((name) => ({ name, users: [{ token: TOKEN }] })));
  });

  it.each<[string, () => Promise<unknown>, string]>([
    ['rejects', () => Promise.reject(new Error('no login')), 'the setup of group b failed: no login'],
    ['never ends', () => new Promise(() => {}), 'the setup did not finish within 10s (setupTimeout)'],
    ['returns no JSON', async () => 1n, 'the setup of group b failed: Do not know how to serialize a BigInt'],
    ['returns too much', async () => 'x'.repeat(2 ** 20), 'bytes, but at most 1048576 are allowed'],
  ])('tear down only the groups before one whose setup %s', async (_, setupOfB, message) => {
    const calls: string[] = [];
    const worker = await start(({ group: name }) => ({
      setup: async () => (calls.push(`setup ${name}`) && name === 'b' ? setupOfB() : undefined),
      teardown: async () => void calls.push(`teardown ${name}`),
    }));
    expect((await run(worker, 'setup')).message).toContain(message);
    expect((await run(worker, 'teardown')).message).toBeUndefined();
    expect(calls).toEqual(['setup a', 'setup b', 'teardown a']);
  });

  it('add nothing to the statistics', async () => {
    const worker = await start(() => ({
      async setup(context) {
        context.joined();
        context.fail('status-500', 'ignored');
      },
    }));
    expect((await run(worker, 'setup')).message).toBeUndefined();
    const deltas = worker.of('delta');
    expect(deltas.length).toBeGreaterThan(0);
    expect(deltas.flatMap(({ errors }) => errors)).toEqual([]);
    expect(deltas.flatMap(({ series }) => series).filter(({ metric }) => metric === 'ep_join_duration')).toEqual([]);
    expect(deltas.flatMap(({ load }) => load).filter(({ started }) => started > 0)).toEqual([]);
  });
});
