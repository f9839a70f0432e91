// The build splits the commands into chunks, which only the built program loads.

import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { FULL_HELP } from '../../node/app/finish.ts';
import { commandTable } from '../../node/cli/command-table.ts';
import { runInProcess } from '../support/run-command.ts';
import { builtProgram } from '../support/shared-build.ts';

const program = await builtProgram();

it('loads the reader of workbooks when a scenario needs it', () => {
  const cwd = mkdtempSync(join(tmpdir(), 'quilt-workbook-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  copyFileSync(new URL('../golden/tables/libreoffice.xlsx', import.meta.url), join(cwd, 'people.xlsx'));
  const load = { endpoints: 1, shape: [{ step: 1, for: '1s' }] };
  const groups = { users: { type: 'http', load, behavior: { requests: [{ url: 'http://127.0.0.1:1/' }] } } };
  writeFileSync(join(cwd, 'test.yaml'), JSON.stringify({ name: 'test', data: { people: { file: 'people.xlsx' } }, groups }));
  const printed = execFileSync(process.execPath, [program, 'validate', 'test.yaml', '--json'], { cwd, encoding: 'utf8' });
  expect(JSON.parse(printed)).toEqual({ ok: true, problems: [] });
});

it.each([...Object.keys(commandTable), 'completion'])('help %s prints the full help of the command', async (name) => {
  const printed = execFileSync(process.execPath, [program, 'help', name], { encoding: 'utf8' });
  const { stdout } = await runInProcess([name, FULL_HELP], { cwd: process.cwd() });
  expect(printed).toContain(`quilt-swarm ${name}`);
  expect(printed).toBe(stdout);
});
