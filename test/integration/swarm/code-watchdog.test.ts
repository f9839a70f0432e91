// Runs scripts that loop, leak or exit on a real swarm. Each run must end by itself and name the cause.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, expect, it } from 'vitest';
import { builtProgram } from '../../support/shared-build.ts';

const entry = await builtProgram();
const folder = mkdtempSync(join(tmpdir(), 'quilt-watchdog-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const LEAK = 'for (let count = 0; count < 40; count++) kept.push(Buffer.alloc(1e7, 1));\n  await new Promise(() => {});';

// An interrupt finds a loop over promises either in its own line or where its function resumes.
it.each([
  ['loop', 'for (;;) await kept;', [], 116, /a worker process died[\s\S]*the event loop was blocked.*loop\.ts:[34]:/],
  ['leak', LEAK, [], 116, /a worker process died[\s\S]*memory grew by more than 200 MB/],
  ['leak-once', LEAK, ['--once'], 99, /abandoned without its teardown: memory grew by more than 200 MB/],
])('ends a run whose script has a %s', { timeout: 120_000 }, async (name, body, flags, exitCode, cause) => {
  const source = `export const options = { gracefulStop: '6s' };\nconst kept = [];\nexport default async function () {\n  ${body}\n}`;
  writeFileSync(join(folder, `${name}.ts`), source);
  const load = flags.length > 0 ? flags : ['--users', '1', '--for', '1s'];
  const child = spawn(process.execPath, [entry, 'run', `${name}.ts`, '--target', 'http://127.0.0.1:9', ...load], {
    cwd: folder,
    env: { ...process.env, QUILT_SCRIPT_MEMORY_MB: '200' },
  });
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')]);
  expect(stdout + stderr).toMatch(cause);
  expect(stderr).not.toContain('debugger');
  expect(child.exitCode).toBe(exitCode);
});
