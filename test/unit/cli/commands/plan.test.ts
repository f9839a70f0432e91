// Tests that `plan` estimates a launch with the flags of `launch`. No provider is contacted.

import { expect, it, onTestFinished, vi } from 'vitest';
import { command } from '../../../../node/cli/commands/plan.ts';

async function planWith(...flags: string[]) {
  const words = ['http://127.0.0.1:8099/', '--on', 'aws:us-east-1:c7i.large=51', '--json', ...flags];
  const stdout = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  await command().parseAsync(words, { from: 'user' });
  return JSON.parse(String(stdout.mock.lastCall?.[0]));
}

it('applies --host and the limits of a launch, accepts --artifacts, and warns of a loopback target', async () => {
  const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => void vi.restoreAllMocks());
  const usual = await planWith();
  expect(usual.committee).not.toEqual([]);
  expect(stderr).toHaveBeenCalledWith(expect.stringContaining('127.0.0.1:8099 is a loopback address'));
  expect((await planWith('--host', '127.0.0.1', '--artifacts', 'dir:unused')).committee).toEqual([]);
  expect((await planWith('--max-run-time', '10h')).cost.worstUsd).toBeGreaterThan(usual.cost.worstUsd);
  expect((await planWith('--join-within', '1h')).cost.worstUsd).toBeGreaterThan(usual.cost.worstUsd);
  const limitUsd = Math.ceil(usual.cost.worstUsd);
  expect((await planWith('--max-run-time', '10h', '--max-cost', String(limitUsd))).cost.worstUsd).toBeLessThanOrEqual(limitUsd);
});

it('lists an overload and a refusal by --max-cost among the warnings of its JSON', async () => {
  vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => void vi.restoreAllMocks());
  expect((await planWith()).warnings).toEqual([]);
  expect((await planWith('--max-cost', '0.01')).warnings).toEqual([expect.stringContaining('a launch would be refused')]);
  await command().parseAsync(['http://127.0.0.1:8099/', '--rate', '10000', '--cores', '1', '--nodes', '1', '--json'], { from: 'user' });
  const { warnings } = JSON.parse(String(vi.mocked(process.stdout.write).mock.lastCall?.[0]));
  expect(warnings).toEqual([expect.stringContaining('cores at its peak')]);
});
