// Tests the values of the variable that sets --strict-taint.

import { Command } from 'commander';
import { afterEach, expect, it, vi } from 'vitest';
import { runFlags } from '../../../../node/app/options/run-flags.ts';

afterEach(() => vi.unstubAllEnvs());

it.each([
  ['1', true],
  ['0', undefined],
  ['false', undefined],
])('reads QUILT_STRICT_TAINT=%s', (value, expected) => {
  vi.stubEnv('QUILT_STRICT_TAINT', value);
  const command = new Command().addOption(runFlags().isTaintStrict.option).parse([], { from: 'user' });
  expect(command.opts().isTaintStrict).toBe(expected);
});
