// The folders of --with must reach a node from any member, exactly as the operator packed them or not at all.

import {
  cpSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { Header } from 'tar';
import { afterAll, expect, it } from 'vitest';
import { openExtras, withArchives } from '../../../node/app/options/extras.ts';
import { fail, ok } from '../../../node/base/errors.ts';
import { BLOB_CHUNK_BYTES, type BlobStore, createBlobStore } from '../../../node/runtime/blobs.ts';
import { fetchExtras, offerExtras } from '../../../node/runtime/extras/shared-extras.ts';
import { decodeBundle, encodeBundle } from '../../../node/runtime/scenario-bundle.ts';
import { unwrap } from '../../support/unwrap.ts';

const root = mkdtempSync(join(tmpdir(), 'quilt-shared-'));
const newFolder = (): string => mkdtempSync(join(root, 'folder-'));
const given = newFolder();
const table = Buffer.alloc(BLOB_CHUNK_BYTES + 1, 'rows');
for (const name of ['tools', 'empty']) mkdirSync(join(given, name));
writeFileSync(join(given, 'tools/table'), table);
writeFileSync(join(given, 'tools/run'), '#!/bin/sh\n', { mode: 0o700 });
linkSync(join(given, 'tools/run'), join(given, 'tools/run-too'));
symlinkSync('run', join(given, 'tools/latest'));
const extras = unwrap(await withArchives(unwrap(await openExtras([`tools=${given}/tools`, `empty=${given}/empty`]))));
const { archives = [] } = extras;
afterAll(() => {
  extras.close();
  rmSync(root, { recursive: true });
});

function nodeWith(extrasFolder: string): BlobStore {
  const blobs = createBlobStore(
    newFolder(),
    async () => fail(),
    () => 0,
  );
  offerExtras(archives, extrasFolder, blobs);
  return blobs;
}

async function joinThrough(peer: Pick<BlobStore, 'serve'>) {
  const ask = async (request: Uint8Array) => ok(peer.serve('joiner', request));
  const blobs = createBlobStore(
    newFolder(),
    (_, request) => ask(request).catch(() => fail()),
    () => 0,
  );
  const fetched = await fetchExtras(archives, newFolder(), async ({ hash, sizeBytes }) => {
    for (;;) {
      const path = await blobs.download(hash, sizeBytes, ['peer']);
      if (path.ok || path.problems.every(({ code }) => code !== 'QUILT_BLOB_BUSY')) return path;
      await setImmediate();
    }
  });
  return { blobs, fetched };
}

function copyOfGiven(): string {
  const copy = newFolder();
  cpSync(given, copy, { recursive: true, verbatimSymlinks: true });
  return copy;
}

it.each([
  ['the seed', async () => nodeWith(extras.folder as string)],
  ['a node that fetched them', async () => (await joinThrough(nodeWith(extras.folder as string))).blobs],
  ['a node that has a copy in --extras', async () => nodeWith(copyOfGiven())],
])('a node fetches the folders from %s', async (_, startPeer) => {
  const folder = unwrap((await joinThrough(await startPeer())).fetched);
  expect(readFileSync(join(folder, 'tools/table')).equals(table)).toBe(true);
  expect(['run', 'run-too', 'table'].map((name) => statSync(join(folder, 'tools', name)).mode & 0o100)).toEqual([0o100, 0o100, 0]);
  expect(readlinkSync(join(folder, 'tools/latest'))).toBe('run');
  expect(readdirSync(join(folder, 'empty'))).toEqual([]);
});

it('a node does not pass on a copy that differs', async () => {
  const copy = copyOfGiven();
  writeFileSync(join(copy, 'tools/run'), 'changed');
  const { fetched } = await joinThrough(nodeWith(copy));
  expect(fetched).toMatchObject({ problems: [{ message: expect.stringContaining('--with tools (3 MB): no peer has') }] });
});

it('a node refuses wrong data, even if it never ends', async () => {
  const { fetched } = await joinThrough({ serve: () => new Uint8Array(BLOB_CHUNK_BYTES) });
  expect(fetched).toMatchObject({ problems: [{ message: expect.stringContaining('the data from peer does not match') }] });
});

it('a bundle cannot name a folder outside the extras', () => {
  const bundle = { scenarioFile: 's.yaml', scenarioText: '', variables: {}, tags: {}, files: [], extras: archives };
  expect(decodeBundle(encodeBundle(bundle))).toEqual(ok(bundle));
  expect(decodeBundle(encodeBundle({ ...bundle, extras: archives.map((each) => ({ ...each, name: '../x' })) })).ok).toBe(false);
});

/** Fetches an archive that has only these links. `left` lists the folder around the archive's own. */
async function fetchLinks(targetsByPath: Record<string, string>) {
  const blocks = Object.entries(targetsByPath).map(([path, linkpath]) => {
    const block = Buffer.alloc(512);
    new Header({ path, linkpath, type: 'SymbolicLink', size: 0 }).encode(block);
    return block;
  });
  const archivePath = join(newFolder(), 'links.tar');
  writeFileSync(archivePath, Buffer.concat([...blocks, Buffer.alloc(1024)]));
  const folder = newFolder();
  const fetched = await fetchExtras([{ name: 'links', hash: '', sizeBytes: 1 }], folder, async () => ok(archivePath));
  return { fetched, left: readdirSync(folder).flatMap((name) => readdirSync(join(folder, name))) };
}

it.each<[Record<string, string>, string]>([
  [{ up: '..', 'up/out': 'x' }, 'up/out is placed'],
  [{ here: '.', 'here/out': '../x' }, 'here/out is placed'],
  [{ here: '.', out: 'here/..' }, 'out leaves the folder'],
  [{ out: 'here/../missing', here: '.' }, 'out leaves the folder'],
  [{ up: '..', alias: 'up', out: 'alias/x' }, 'out leaves the folder'],
])('a node refuses the nested links %j and leaves none behind', async (links, reason) => {
  const message = expect.stringContaining(`the link ${reason} through another link`);
  expect(await fetchLinks(links)).toMatchObject({ fetched: { problems: [{ message }] }, left: [] });
});

it('a node keeps nested links that stay inside, and links that name an outside path themselves', async () => {
  const links = { current: '.', tool: 'current/run', python3: join(given, 'tools/run'), python: 'python3' };
  expect(await fetchLinks(links)).toMatchObject({ fetched: { ok: true }, left: ['links'] });
});
