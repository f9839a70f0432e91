// Secrets are masked in every spelling of -e and in URLs, and other arguments stay usable.

import { Command } from 'commander';
import { expect, it, vi } from 'vitest';
import { runCommand } from '../../../node/app/finish.ts';
import { maskArguments, withoutVariables } from '../../../node/app/options/secret-arguments.ts';
import { variableOption } from '../../../node/app/options/variable-sources.ts';

const secrets = { values: ['test'], variables: ['token'] };
const SPELLINGS = ['-e', 'token=a=b', '-etoken=a', '--variable', 'token=a', '--variable=token=a', '-e', 'token'];

it('masks the values of secret variables', () => {
  expect(maskArguments(SPELLINGS, secrets).join(' ')).toBe('-e token=... -etoken=... --variable token=... --variable=token=... -e token');
});

it('masks URLs and tags, but not a path that contains a password by chance', () => {
  const words = ['test.yaml', '-e', 'room=blue', '--tag', 'a=test', 'http://host/test?key=abc', '--out', 'otlp=http://ann:pw@host/'];
  expect(maskArguments(words, secrets).join(' ')).toBe(
    'test.yaml -e room=blue --tag a=... http://host/...?key=... --out otlp=http://...@host/',
  );
});

it('does not repeat a malformed variable in the usage error', async ({ onTestFinished }) => {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  expect(await runCommand(new Command('run').addOption(variableOption()), ['-e', 'password:MARKER'])).toBe(104);
  expect(write.mock.calls.join('')).toContain('argument is invalid. Expected NAME=VALUE.');
  expect(write.mock.calls.join('')).not.toContain('MARKER');
});

it('removes the flags of the named variables', () => {
  expect(withoutVariables(['a.yaml', ...SPELLINGS, '-e', 'room=blue'], ['token'])).toEqual(['a.yaml', '-e', 'room=blue']);
});
