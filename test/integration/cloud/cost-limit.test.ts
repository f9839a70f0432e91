// End-to-end tests of cost features: the estimate and instance selection in `plan`, and a cost limit that stops the run
// and is reported in the dashboard, the summary and the exit code.

import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

let harness: SwarmHarness;
beforeAll(async () => {
  harness = await createSwarmHarness();
}, SWARM_TIMEOUT_MS);
afterAll(() => harness.close());

describe('cost', () => {
  it('is estimated by plan, for explicit and for automatically selected instances', { timeout: SWARM_TIMEOUT_MS }, async () => {
    const file = harness.scenario('priced', { holdS: 60 });
    const explicit = await harness.run('plan', file, '--on', 'aws:us-east-1:c7i.large=3');
    expect(explicit.out()).toMatch(/instances {3}--on aws:us-east-1:c7i\.large=3/);
    expect(explicit.out()).toMatch(/cost {8}about \d+\.\d+ USD .*; at worst \d+\.\d+ USD/);
    expect(explicit.out()).toMatch(/aws us-east-1 3 .* of 2\.00/);
    const selected = await harness.run('plan', file, '--mix', 'aws:us-east-1', '--mix', 'gce:europe-west1', '--json');
    const { machines, cost } = JSON.parse(selected.out());
    expect(machines).toMatchObject([{ count: 1, markets: ['on-demand'] }]);
    expect(cost).toMatchObject({ missing: [], totalUsd: expect.any(Number) });
  });

  it.each([
    [['--on', 'aws:us-east-1:c7i.large=3', '--mix', 'aws:us-east-1'], '--on and --mix cannot be combined'],
    [['--mix', 'aws'], 'invalid --mix aws'],
    [['--mix', 'aws:mars-1'], 'no prices for aws:mars-1'],
  ])('plan rejects %j', { timeout: SWARM_TIMEOUT_MS }, async (flags, message) => {
    const result = await harness.run('plan', harness.scenario('priced', { holdS: 5 }), ...flags);
    expect(result.err()).toContain(message);
    expect(result.code).toBe(104);
  });

  it('stops the run before the cost limit is exceeded', { timeout: SWARM_TIMEOUT_MS }, async () => {
    const file = harness.scenario('expensive', { holdS: 80 });
    const data = join(harness.folder, 'seed');
    const seed = harness.start('seed', '--scenario', file, '--max-cost', '60', '--data', data, '--json');
    await until('a ticket is printed', () => seed.out().includes('\n'), SWARM_TIMEOUT_MS);
    const ticket = seed.out().split('\n')[0] ?? '';
    // At 0.50 USD per second, a 92-second shutdown would cost 46 USD.
    const prices = ['--usd-per-hour', '1800', '--usd-per-gb', '0.09', '--paid-since', '4000000000000'];
    const node = harness.start('join', ticket, '--data', join(harness.folder, 'node'), ...prices);
    const status = await harness.untilStatus(data, 'the cost is above zero', ({ board }) => (board.spending?.usd ?? 0) > 0, true);
    expect(status.board.spending).toMatchObject({ limitUsd: 60, machines: 1 });
    expect(status.board.spending?.usdPerHour).toBeGreaterThanOrEqual(1800);
    expect(await seed.ended).toBe(115);
    expect(await node.ended).toBe(115);
    expect(seed.err()).toMatch(/spent \d+\.\d\d USD of 60\.00 USD/);
    const summary = JSON.parse(seed.out().slice(ticket.length)) as Summary;
    expect(summary.run.end).toBe('cost-limit');
    expect(summary.verdict.reasons[0]?.message).toContain('the cost limit of the run was reached');
    expect(summary.spending?.usd).toBeGreaterThan(0);
    expect(summary.spending?.usd).toBeLessThan(60);
  });
});
