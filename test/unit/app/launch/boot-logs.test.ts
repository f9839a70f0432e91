// Tests which boot logs a failed launch keeps, what it masks, and which lines it shows.

import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { Cloud } from '../../../../bootstrap/cloud.ts';
import { type BootLogOptions, decisiveLines, saveBootLogs } from '../../../../node/app/launch/boot-logs.ts';
import type { LaunchContext } from '../../../../node/app/launch/types.ts';
import { fail, ok } from '../../../../node/base/errors.ts';

/** The last of the instances has ended. */
function failedLaunch(count: number, bootLog: Cloud['bootLog']) {
  const runFolder = mkdtempSync(join(tmpdir(), 'quilt-boot-logs-'));
  onTestFinished(() => rmSync(runFolder, { recursive: true }));
  const instances = Array.from({ length: count }, (_, index) => ({ id: `a/${index}`, state: index === count - 1 ? 'gone' : 'running' }));
  const fleet = { clouds: new Map([['mock', { bootLog, list: async () => ok(instances) }]]) };
  const context = {
    runFolder,
    clouds: { fleet, typeOf: () => ({}) },
    prepared: { scenario: { secrets: { values: ['hunter2-hunter2'] } } },
  };
  const record = { runId: 'run1', expiresWallMs: 0, places: [{ cloud: 'mock', region: 'eu' }] };
  const save = (options?: BootLogOptions) => saveBootLogs(context as unknown as LaunchContext, record, options);
  return { save, folder: join(runFolder, 'boot-logs') };
}

it.each([
  ["the script's lines", 'ACPI error\nlogin: quilt-swarm: 2026-01-01T00:00:00Z joining\nreboot: Power down', ['joining']],
  ['errors if the script never ran', 'Booting\nKernel panic - not syncing\nRebooting', ['Kernel panic - not syncing']],
  ['the end if there is no error', 'Booting\n\nlogin:', ['Booting', 'login:']],
])('picks from a console %s', (_title, text, lines) => expect(decisiveLines(text, true)).toEqual(lines));

it('keeps the error above a long stack trace', () => {
  const frames = Array.from({ length: 10 }, (_, index) => `    at onError (file:${index})`);
  expect(decisiveLines(['Error: no addon', ...frames].join('\n'), false)[0]).toBe('Error: no addon');
});

it('shows the one failure among many instances first, and counts the logs that it leaves out', async () => {
  const { save, folder } = failedLaunch(60, async ({ id }) => ok(id === 'a/59' ? 'the ticket expired' : `joined as ${id}`));
  expect(await save()).toEqual([
    'from the boot log of mock a/59:',
    '  the ticket expired',
    'from the boot log of mock a/0 and 48 more:',
    '  joined as a/0',
    'no boot log of mock a/49 and 9 more: only 50 are fetched in a region',
    `saved 50 boot logs in ${folder}`,
  ]);
});

it('masks secrets and control characters in the file and on the screen', async () => {
  const secrets = ['quilt2-AbCdEfGh123', '0f'.repeat(16), 'hunter2-hunter2', '\x1b[2J', '\x07'];
  const { save, folder } = failedLaunch(2, async () => ok(`no bundle ${secrets.join(' ')}`));
  const printed = (await save({ isEndedOnly: true })).join('\n');
  expect(readdirSync(folder)).toEqual(['mock-a-1.log']);
  for (const text of [printed, readFileSync(join(folder, 'mock-a-1.log'), 'utf8')]) {
    expect(text).toContain('no bundle');
    for (const secret of secrets) expect(text).not.toContain(secret);
  }
});

it('says why logs are missing, and still shows those that it cannot save', async () => {
  const denied = fail({ code: 'QUILT_AWS_PERMISSION', message: 'not allowed', hint: 'grant it' });
  const { save, folder } = failedLaunch(2, async ({ id }) => (id === 'a/0' ? denied : ok('joining')));
  writeFileSync(folder, '');
  expect((await save()).slice(1)).toEqual([
    '  joining',
    'no boot log of mock a/0: not allowed (grant it)',
    expect.stringContaining('cannot save'),
  ]);
});

it('stops waiting for a silent provider when the user interrupts', async () => {
  const interrupt = new AbortController();
  const { save } = failedLaunch(1, () => new Promise(() => interrupt.abort()));
  expect(await save({ signal: interrupt.signal })).toEqual(['no boot log of mock a/0: the provider did not respond in time']);
});
