// Tests operator actions on a running swarm: status, scale, stop, Ctrl-C once and repeatedly, and adding and restarting
// a node. All actions use the CLI commands and signals that a user would.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import type { StatusView } from '../../../node/runtime/control-handler.ts';
import {
  createSwarmHarness,
  nodeFolder,
  PATIENCE_MS,
  type StartedCommand,
  type SwarmHarness,
  seedFolder,
} from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

let kit: SwarmHarness;
beforeAll(async () => {
  kit = await createSwarmHarness();
}, PATIENCE_MS);
async function endAll(): Promise<void> {
  for (const line of kit.processes()) process.kill(Number(line.split(' ')[0]), 'SIGKILL');
  await until('all processes have exited', () => kit.processes().length === 0);
}
afterAll(() => kit.close());

const LONG = { holdS: 110 };

async function running(name: string, ...flags: string[]): Promise<{ ran: StartedCommand; folder: string }> {
  const ran = kit.start('run', kit.scenario(name, LONG), '--nodes', '2', ...flags);
  await until('the run folder exists', () => ran.err().includes('forming'), PATIENCE_MS);
  const folder = kit.runFolder();
  await kit.untilStatus(seedFolder(folder), 'the load is running', ({ board }) => board.endpointsActive === 12, true);
  return { ran, folder };
}

describe('an operator', () => {
  afterEach(endAll);

  it('can query the status with only the ticket, but cannot send commands with it', { timeout: PATIENCE_MS }, async () => {
    const { folder } = await running('ticket');
    const ticket = readFileSync(join(folder, 'ticket'), 'utf8').trim();
    const asked = await kit.run('status', ticket, '--json');
    expect(JSON.parse(asked.out())).toMatchObject({ phase: 'running' });
    // The run has no verdict yet.
    expect((await kit.run('report', folder)).err()).toContain('is still active');
    const stopped = await kit.run('stop', ticket);
    expect(stopped.err()).toContain('operator key');
    expect(stopped.code).toBe(104);
    expect((await kit.run('stop', ticket, '--now', '--key', join(folder, 'operator.key'))).code).toBe(0);
    await kit.untilStatus(seedFolder(folder), 'the run ends', ({ phase }) => phase !== 'running');
  });

  it('interrupts once: the swarm drains and prints the summary', { timeout: PATIENCE_MS }, async () => {
    const { ran } = await running('interrupt', '--json');
    ran.child.kill('SIGINT');
    expect(await ran.ended).toBe(105);
    const summary = JSON.parse(ran.out()) as Summary;
    expect(summary).toMatchObject({ run: { end: 'stopped' }, verdict: { exitCode: 105 }, load: { total: { started: 12 } } });
    expect(kit.processes()).toEqual([]);
  });

  it('interrupts three times: all processes exit', { timeout: PATIENCE_MS }, async () => {
    const { ran } = await running('impatient');
    for (let count = 0; count < 3; count++) {
      ran.child.kill('SIGINT');
      await until('the signal is acknowledged', () => ran.err().includes(count === 0 ? 'draining' : 'stopping now'));
    }
    expect(await ran.ended).toBe(105);
    expect(kit.processes()).toEqual([]);
  });
});

// These tests share one run and depend on their order. Each leaves the run with two nodes that carry the whole load.
describe('a run in progress', () => {
  let shared: { ran: StartedCommand; folder: string };
  afterAll(endAll);

  it('accepts a node under load, which keeps its identity after a kill and restart', { timeout: PATIENCE_MS * 2 }, async () => {
    shared = await running('long');
    const { folder } = shared;
    const ticket = readFileSync(join(folder, 'ticket'), 'utf8').trim();
    const data = join(kit.folder, 'third');
    const flags = ['--data', data, '--cores', '1', '--listen', '/ip4/127.0.0.1/tcp/0', '--label', 'name=third'];
    const first = kit.start('join', ticket, ...flags);
    const seesThird = (state: string) => (status: StatusView) => status.nodes.some((node) => node.name === 'third' && node.state === state);
    await kit.untilStatus(seedFolder(folder), 'the third node has joined', seesThird('live'));
    const before = await kit.untilStatus(data, 'the node knows the run', ({ runId }) => runId !== null);

    const locked = await kit.run('join', ticket, '--data', data);
    expect(locked.err()).toContain('another process is using the data folder');
    expect(locked.code).toBe(104);

    process.kill(first.pid, 'SIGKILL');
    await kit.untilStatus(seedFolder(folder), 'the third node is lost', seesThird('lost'));
    kit.start('join', ticket, ...flags);
    const after = await kit.untilStatus(
      data,
      'the node has rejoined and caught up',
      ({ phase, runId }) => phase === 'running' && runId === before.runId,
    );
    expect(after.node).toBe(before.node);
    await kit.untilStatus(seedFolder(folder), 'the third node is live again', seesThird('live'));
  });

  it('moves the load to the other nodes immediately when a node leaves on SIGTERM', { timeout: PATIENCE_MS }, async () => {
    const { folder } = shared;
    process.kill(kit.pidOf(nodeFolder(folder, 2)), 'SIGTERM');
    const status = await kit.untilStatus(seedFolder(folder), 'the node has left', ({ nodes }) =>
      nodes.some(({ state }) => state === 'left'),
    );
    expect(status.nodes.find(({ state }) => state === 'left')?.name).toBe('node-2');
    await kit.untilStatus(seedFolder(folder), 'the remaining node runs the whole load', ({ board }) => board.endpointsActive === 12, true);
  });

  it('supports status, scale and stop, and reports its measurements', { timeout: PATIENCE_MS * 2 }, async () => {
    const { ran, folder } = shared;
    const asked = await kit.run('status', '--json');
    const status = JSON.parse(asked.out()) as StatusView;
    expect(status).toMatchObject({ phase: 'running', shardsOwned: status.shards, board: { endpointsActive: 12, nodesLive: 2 } });
    expect((await kit.run('status', folder)).out()).toContain('callers');

    expect((await kit.run('scale', 'caller', '2')).err()).toContain('callers');
    expect((await kit.run('scale', 'callers', '-50%')).code).toBe(0);
    await kit.untilStatus(seedFolder(folder), 'half of the endpoints remain', ({ board }) => board.endpointsActive === 6, true);
    expect((await kit.run('scale', '*', '1.5', '--in', '1')).code).toBe(0);
    await kit.untilStatus(seedFolder(folder), 'more endpoints run than planned', ({ board }) => board.endpointsActive === 18, true);

    expect((await kit.run('stop')).code).toBe(0);
    expect(await ran.ended).toBe(105);
    expect(ran.out()).toContain('STOPPED');
    expect(kit.processes()).toEqual([]);
    expect((await kit.run('status')).out()).toContain('STOPPED');
  });
});
