// Tests `size --expect-nodes` with the built program. Nodes join with its ticket, generate the load for the search, and
// exit with it.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { EXIT } from '../../../node/base/errors.ts';
import type { Sizing } from '../../../node/results/explain/capacity/types.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { exitCodeFor, readSummaryText, withRunVerdict } from '../../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const SLOW = { timeout: 300_000 };
const LOOPBACK = ['--listen', '/ip4/127.0.0.1/tcp/0'];

async function startSearch(...flags: string[]) {
  const kit = await createSwarmHarness();
  onTestFinished(() => kit.close());
  const search = '--expect-nodes 2 --from 8 --up-to 16 --hold 5s --json'.split(' ');
  const size = kit.start('size', kit.scenario('joined', { holdS: 1 }), ...search, ...LOOPBACK, ...flags);
  await until('the ticket', () => size.out().includes('\n'), SWARM_TIMEOUT_MS);
  return { kit, size, line: (index: number): string => size.out().split('\n')[index] ?? '' };
}

it('searches on the nodes that join, and leaves nothing behind', SLOW, async () => {
  const { kit, size, line } = await startSearch();
  const nodes = ['a', 'b'].map((name) => kit.start('join', line(0), '--data', name, ...LOOPBACK));
  const code = await size.ended;
  const sizing = JSON.parse(line(1)) as Sizing;
  expect(sizing.steps[0]?.load).toBe(8);
  // The search ends by stopping its run. The only other acceptable finding is an overloaded generator.
  exitCodeFor(withRunVerdict(readSummaryText(kit.runFolder())), EXIT.stoppedByOperator, ['stopped'], size.err());
  if (sizing.limit?.outcome === 'generator') expect(code, size.err()).toBe(EXIT.generatorOverloaded);
  else expect([code, sizing.carries?.load], size.err()).toEqual([EXIT.pass, 16]);
  const readRunJson = (name: string): unknown => JSON.parse(readFileSync(join(kit.runFolder(), name), 'utf8'));
  expect(readRunJson('size.json')).toEqual(sizing);
  expect((readRunJson('summary.json') as Summary).nodes.filter(({ started }) => (started ?? 0) > 0)).toHaveLength(2);
  const result = { verdict: { exitCode: code }, command: { capacity: { load: sizing.carries?.load ?? null } } };
  expect(readRunJson('summary.json')).toMatchObject(result);
  for (const node of nodes) expect(await node.ended).toBe(EXIT.stoppedByOperator);
  await until('every process to exit', () => kit.processes().length === 0, SWARM_TIMEOUT_MS);
});

it('gives up when no node joins', SLOW, async () => {
  const { size, line } = await startSearch('--join-within', '2s');
  expect(await size.ended, size.err()).toBe(EXIT.capacityNeverReached);
  expect(JSON.parse(line(1))).toMatchObject({ ending: 'swarm-failed', carries: null, steps: [] });
});
