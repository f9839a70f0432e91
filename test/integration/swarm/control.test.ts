// Tests operator actions on a running swarm: status, scale, stop, Ctrl-C once and repeatedly, and adding and restarting
// a node. All actions use the CLI commands and signals that a user would.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import type { StatusView } from '../../../node/runtime/control-handler.ts';
import { LOAD_LINE } from '../../support/progress.ts';
import {
  createSwarmHarness,
  nodeFolder,
  type StartedCommand,
  SWARM_TIMEOUT_MS,
  type SwarmHarness,
  seedFolder,
} from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const PAUSE_BETWEEN_INTERRUPTS_MS = 150;

let harness: SwarmHarness;
beforeAll(async () => {
  harness = await createSwarmHarness();
}, SWARM_TIMEOUT_MS);
afterAll(() => harness.close());

const LONG = { holdS: 110, thinkMs: 2000 };

async function startRunningSwarm(name: string, ...flags: string[]): Promise<{ ran: StartedCommand; folder: string }> {
  const command = harness.start('run', harness.scenario(name, LONG), ...flags);
  await until('the run folder exists', () => LOAD_LINE.test(command.err()), SWARM_TIMEOUT_MS);
  const folder = harness.runFolder();
  await harness.untilStatus(seedFolder(folder), 'the load is running', ({ board }) => board.endpointsActive === 12, true);
  return { ran: command, folder };
}

describe('an operator', () => {
  afterEach(() => harness.killAll());

  it('can query the status with only the ticket, but cannot send commands with it', { timeout: SWARM_TIMEOUT_MS }, async () => {
    const { ran, folder } = await startRunningSwarm('ticket');
    const ticket = readFileSync(join(folder, 'ticket'), 'utf8').trim();
    const statusResult = await harness.run('status', ticket, '--json');
    expect(JSON.parse(statusResult.out())).toMatchObject({ phase: 'running' });
    // The run has no verdict yet.
    expect((await harness.run('report', folder)).err()).toContain('is still active');
    const stopped = await harness.runInProcess('stop', ticket);
    expect(stopped.err()).toContain('operator key');
    expect(stopped.code).toBe(104);
    expect((await harness.run('stop', ticket, '--now', '--key', join(folder, 'operator.key'))).code).toBe(0);
    // The seed may exit before `stop` does, and then it has no status.
    const hasStopped = async (): Promise<boolean> => {
      const status = await harness.status(seedFolder(folder));
      return status === null ? ran.child.exitCode === 105 : status.phase !== 'running';
    };
    await until('the run ends', hasStopped, SWARM_TIMEOUT_MS);
  });

  it('interrupts once: the swarm drains and prints the summary', { timeout: SWARM_TIMEOUT_MS }, async () => {
    const { ran: command } = await startRunningSwarm('interrupt', '--nodes', '1', '--json');
    command.child.kill('SIGINT');
    expect(await command.ended).toBe(105);
    const summary = JSON.parse(command.out()) as Summary;
    expect(summary).toMatchObject({ run: { end: 'stopped' }, verdict: { exitCode: 105 }, load: { total: { started: 12 } } });
    expect(harness.processes()).toEqual([]);
  });

  it('interrupts three times: all processes exit', { timeout: SWARM_TIMEOUT_MS }, async () => {
    const { ran: command } = await startRunningSwarm('impatient', '--nodes', '2');
    for (const acknowledgment of ['draining', 'stopping now']) {
      // A signal that closely follows another counts as its duplicate, so it is repeated.
      await until('the signal is acknowledged', () => command.err().includes(acknowledgment) || !command.child.kill('SIGINT'));
    }
    await sleep(PAUSE_BETWEEN_INTERRUPTS_MS);
    command.child.kill('SIGINT');
    expect(command.err()).toMatch(/draining.*stopping now/s);
    expect(await command.ended).toBe(105);
    expect(harness.processes()).toEqual([]);
  });
});

// These tests share one run and depend on their order. Each leaves the run with two nodes that carry the whole load.
describe('a run in progress', () => {
  let shared: { ran: StartedCommand; folder: string };
  afterAll(() => harness.killAll());

  it('accepts a node under load, which keeps its identity after a kill and restart', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
    shared = await startRunningSwarm('long', '--nodes', '2');
    const { folder } = shared;
    const ticket = readFileSync(join(folder, 'ticket'), 'utf8').trim();
    const data = join(harness.folder, 'third');
    const flags = ['--data', data, '--cores', '1', '--listen', '/ip4/127.0.0.1/tcp/0', '--label', 'name=third'];
    const first = harness.start('join', ticket, ...flags);
    const seesThird = (state: string) => (status: StatusView) => status.nodes.some((node) => node.name === 'third' && node.state === state);
    await harness.untilStatus(seedFolder(folder), 'the third node has joined', seesThird('live'));
    const before = await harness.untilStatus(data, 'the node knows the run', ({ runId }) => runId !== null);

    const locked = await harness.run('join', ticket, '--data', data);
    expect(locked.err()).toContain('another process is using the data folder');
    expect(locked.code).toBe(104);

    process.kill(first.pid, 'SIGKILL');
    await harness.untilStatus(seedFolder(folder), 'the third node is lost', seesThird('lost'));
    harness.start('join', ticket, ...flags);
    const after = await harness.untilStatus(
      data,
      'the node has rejoined and caught up',
      ({ phase, runId }) => phase === 'running' && runId === before.runId,
    );
    expect(after.node).toBe(before.node);
    await harness.untilStatus(seedFolder(folder), 'the third node is live again', seesThird('live'));
  });

  it('moves the load to the other nodes immediately when a node leaves on SIGTERM', { timeout: SWARM_TIMEOUT_MS }, async () => {
    const { folder } = shared;
    process.kill(harness.pidOf(nodeFolder(folder, 2)), 'SIGTERM');
    const status = await harness.untilStatus(seedFolder(folder), 'the node has left', ({ nodes }) =>
      nodes.some(({ state }) => state === 'left'),
    );
    expect(status.nodes.find(({ state }) => state === 'left')?.name).toBe('node-2');
    await harness.untilStatus(
      seedFolder(folder),
      'the remaining node runs the whole load',
      ({ board, nodes, shards, shardsOwned }) => {
        // For five seconds, the total can include the last reading of the node that left.
        const activeOnLiveNodes = nodes.filter(({ state }) => state === 'live').reduce((sum, { health }) => sum + (health?.active ?? 0), 0);
        return shardsOwned === shards && board.nodesLive === 2 && board.endpointsActive === 12 && activeOnLiveNodes === 12;
      },
      true,
    );
  });

  it('supports status, scale and stop, and reports its measurements', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
    const { ran: command, folder } = shared;
    const statusResult = await harness.run('status', '--json');
    const status = JSON.parse(statusResult.out()) as StatusView;
    expect(status).toMatchObject({ phase: 'running', shardsOwned: status.shards, board: { endpointsActive: 12, nodesLive: 2 } });
    expect((await harness.runInProcess('status', folder)).out()).toContain('callers');

    expect((await harness.runInProcess('scale', 'caller', '2')).err()).toContain('callers');
    expect((await harness.run('scale', 'callers', '-50%')).code).toBe(0);
    await harness.untilStatus(seedFolder(folder), 'half of the endpoints remain', ({ board }) => board.endpointsActive === 6, true);
    expect((await harness.runInProcess('scale', '*', '1.5', '--in', '1')).code).toBe(0);
    await harness.untilStatus(seedFolder(folder), 'more endpoints run than planned', ({ board }) => board.endpointsActive === 18, true);

    expect((await harness.run('stop')).code).toBe(0);
    expect(await command.ended).toBe(105);
    expect(command.out()).toContain('STOPPED');
    expect(harness.processes()).toEqual([]);
    expect((await harness.runInProcess('status')).out()).toContain('STOPPED');
  });
});
