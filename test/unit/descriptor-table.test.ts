// A worker grows its table of file descriptors before T0, and keeps none of the descriptors open.

import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { openFilesMax } from '../../node/adapters/open-files.ts';
import { growDescriptorTable } from '../../node/worker/descriptor-table.ts';

const tableSize = (): number => Number(/^FDSize:\s*(\d+)/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1]);

it.runIf(process.platform === 'linux')('has room for the connections afterwards, as far as the limit allows', () => {
  const openBefore = readdirSync('/proc/self/fd').length;
  growDescriptorTable(3000);
  expect(tableSize()).toBeGreaterThanOrEqual(Math.min(3000, openFilesMax()));
  expect(readdirSync('/proc/self/fd').length).toBeLessThanOrEqual(openBefore);
});
