// A node's spool belongs to one swarm. It would otherwise be delivered again and counted in the next run.

import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { openNodeStore } from '../../../node/app/compose/node-store.ts';
import { createEntryCodec } from '../../../node/core/codec/entry-codec.ts';

/** Starts a node's store, closes one window, and returns the number of that window. */
async function closeWindow(folder: string, swarmId: string): Promise<number> {
  const store = await openNodeStore(folder, swarmId, createEntryCodec(swarmId));
  if (!store.ok) throw new Error(store.problems[0]?.message);
  writeFileSync(join(folder, 'incarnation'), '1');
  const number = (await store.value.restore('self')).windowLast + 1;
  await store.value.putWindows('self', [{ number, payload: new Uint8Array(1) }]);
  await store.value.close();
  return number;
}

it.each(['this release', 'an earlier release'])(
  'a folder that %s used for another swarm starts empty and keeps the old data',
  async (release) => {
    const folder = mkdtempSync(join(tmpdir(), 'quilt-data-'));
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    expect([await closeWindow(folder, 'first'), await closeWindow(folder, 'first')]).toEqual([1, 2]);
    if (release === 'an earlier release') rmSync(join(folder, 'swarm-id'));
    expect([await closeWindow(folder, 'second'), await closeWindow(folder, 'second')]).toEqual([1, 2]);
    const [earlier = ''] = readdirSync(join(folder, 'earlier'));
    expect(readdirSync(join(folder, 'earlier', earlier))).toEqual(['store']);
  },
);
