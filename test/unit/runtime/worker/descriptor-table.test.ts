// Tests that a worker grows its file descriptor table before T0 without leaving descriptors open.

import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { openFilesMax } from '../../../../node/adapters/open-files.ts';
import { growDescriptorTable } from '../../../../node/runtime/worker/descriptor-table.ts';
import { linux } from '../../../support/prerequisites.ts';

const tableSize = (): number => Number(/^FDSize:\s*(\d+)/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1]);

it.skipIf(linux.isMissing)(linux.title('grows the table to the requested size, up to the open file limit'), () => {
  const openBefore = readdirSync('/proc/self/fd').length;
  growDescriptorTable(3000);
  expect(tableSize()).toBeGreaterThanOrEqual(Math.min(3000, openFilesMax()));
  expect(readdirSync('/proc/self/fd').length).toBeLessThanOrEqual(openBefore);
});
