// Tests the mechanism that chooses between a fast path and its fallback.

import { afterEach, expect, it, vi } from 'vitest';
import { checkDisabledFastPaths, DISABLE_VARIABLE, defineFastPath } from '../../../node/base/fast-paths/fast-path.ts';

afterEach(() => vi.unstubAllEnvs());

it('runs a self-test once, at the first use, and keeps the reason for its failure', () => {
  vi.stubEnv(DISABLE_VARIABLE, '');
  const selfTest = vi.fn(() => {
    throw new Error('wrong result');
  });
  const path = defineFastPath('srtp', selfTest);
  expect(selfTest).not.toHaveBeenCalled();
  expect([path.get(), path.get(), path.failure()]).toEqual([null, null, 'wrong result']);
  expect(selfTest).toHaveBeenCalledOnce();
});

it.each([
  ['', 'fast'],
  ['dns', 'fast'],
  ['dns, srtp', null],
  ['all', null],
])('with "%s" disabled, srtp gives %s', (names, expected) => {
  vi.stubEnv(DISABLE_VARIABLE, names);
  const selfTest = vi.fn(() => 'fast');
  expect([defineFastPath('srtp', selfTest).get(), checkDisabledFastPaths()]).toEqual([expected, null]);
  expect(selfTest).toHaveBeenCalledTimes(expected === null ? 0 : 1);
});

it('rejects an unknown name', () => {
  vi.stubEnv(DISABLE_VARIABLE, 'dns,strp');
  expect(checkDisabledFastPaths()).toMatch(/"strp" is not a fast path; use all, .*srtp/);
});
