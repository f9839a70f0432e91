// Tests the creation of run folders.

import { mkdtempSync, readdirSync, readlinkSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createRunFolder } from '../../../node/runtime/run-folder.ts';

it('leaves no folder, and keeps the latest run, if the disk is full at the start', () => {
  const parent = mkdtempSync(join(tmpdir(), 'quilt-runs-'));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  const earlier = basename(createRunFolder(parent, 'smoke', 0));
  const failToWrite = () => {
    throw new Error('ENOSPC');
  };
  expect(() => createRunFolder(parent, 'smoke', 60_000, failToWrite)).toThrow('ENOSPC');
  expect(readdirSync(parent)).toEqual([earlier, 'latest']);
  expect(readlinkSync(join(parent, 'latest'))).toBe(earlier);
});
