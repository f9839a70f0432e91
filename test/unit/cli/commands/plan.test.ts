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
