// Tests how the ssh provider treats single hosts: their folders, the memory of dead ones, and the files that they send.

import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { describe, expect, it, onTestFinished } from 'vitest';
import { DEAD_HOST_MS, skippingDeadHosts } from '../../../../../bootstrap/clouds/ssh/dead-hosts.ts';
import { unpackFiles } from '../../../../../bootstrap/clouds/ssh/host-download.ts';
import { type Host, readInventory } from '../../../../../bootstrap/clouds/ssh/inventory.ts';
import { wait } from '../../../../../node/runtime/runtime-clock.ts';
import { createManualRuntimeClock } from '../../../../../tools/sim/runtime/manual-runtime-clock.ts';
import { unwrap } from '../../../../support/unwrap.ts';

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-hosts-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

it('gives the hosts of a pool the same folders as earlier releases did', () => {
  const path = join(temporaryFolder(), 'pool.yaml');
  writeFileSync(
    path,
    '[{ host: a }, { host: b, port: 2222 }, { host: c, folder: /nfs }, { host: d, folder: /nfs }, { host: e, folder: /e }]',
  );
  const pool = unwrap(readInventory(path)).get('pool');
  expect(pool?.map(({ folder }) => folder)).toEqual(['.quilt/machines', '.quilt/machines', '/nfs', '/nfs', '/e']);
});

describe('a host that times out', () => {
  const hosts = ['up', 'dead'].map((name) => ({ name }) as Host);
  function createLab(isOnline: boolean) {
    const clock = createManualRuntimeClock();
    const called: string[] = [];
    const call = skippingDeadHosts(async ({ name }) => {
      called.push(name);
      const responds = isOnline && name === 'up';
      await wait(clock, responds ? 500 : 10_000);
      return { lines: [], error: responds ? null : { code: 'QUILT_SSH_UNREACHABLE', message: 'timed out', cause: 'unreachable' } };
    }, clock.wallMs);
    const callAll = async () => {
      const results = Promise.all(hosts.map((host) => call(host, '')));
      await clock.advance(10_000);
      return { called: called.splice(0), errors: (await results).filter(({ error }) => error !== null).length };
    };
    return { clock, callAll };
  }

  it('is reported without another wait, and tried again later', async () => {
    const { clock, callAll } = createLab(true);
    await callAll();
    expect(await callAll()).toEqual({ called: ['up'], errors: 1 });
    await clock.advance(DEAD_HOST_MS);
    expect(await callAll()).toEqual({ called: ['up', 'dead'], errors: 1 });
  });

  it('is tried again at once if this computer was offline', async () => {
    const { callAll } = createLab(false);
    await callAll();
    expect(await callAll()).toEqual({ called: ['up', 'dead'], errors: 2 });
  });
});

describe('the files that a host sends', () => {
  const unpack = (text: string, folder: string, chunkBytes = text.length): Promise<void> => {
    const starts = Array.from({ length: Math.ceil(text.length / chunkBytes) }, (_, index) => index * chunkBytes);
    return unpackFiles(Readable.from(starts.map((start) => Buffer.from(text.slice(start, start + chunkBytes)))), folder);
  };

  it.each([1, 7, 1000])('arrive whole in chunks of %i bytes, after the output of a login script', async (chunkBytes) => {
    const folder = temporaryFolder();
    await unpack('Welcome\nquilt: file 16 logs/a\nquilt: file 1 b\n\nquilt: file 0 empty\n', folder, chunkBytes);
    expect(readdirSync(folder).sort()).toEqual(['empty', 'logs']);
    expect(readFileSync(join(folder, 'logs', 'a'), 'utf8')).toBe('quilt: file 1 b\n');
  });

  it.each([
    ['quilt: file 1 ../x\nx', 'invalid file name'],
    ['quilt: file 1 /x\nx', 'invalid file name'],
    ['quilt: file 1 a/../../x\nx', 'invalid file name'],
    ['quilt: file 2 x\nx', 'ended within a file'],
  ])('are refused in %j', async (text, reason) => {
    await expect(unpack(text, temporaryFolder())).rejects.toThrow(reason);
  });
});
