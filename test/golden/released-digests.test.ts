// A sample proves that stored data still opens only as long as it is what its release wrote. The digests cover the names and
// bytes of all files. They are not snapshots, so that `-u` cannot accept an edit.

import { createHash, hash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expect, it } from 'vitest';

const SAMPLES = join(import.meta.dirname, 'released');

/** A digest changes only if its release has written a further sample. */
const DIGESTS: Readonly<Record<string, string>> = {
  d10c96f: '05ced6c3a5243c206349b5efe9523f235ba5a73656a10ffb37c53b302e165097',
  '2615698b': 'ce340bfbf50c48ae58ca8332b0d23b406a1fa1d251ed9194b357155b2a927165',
  e9befba5: '87ad5e007ceb6eef10915719449b375382e32a85149628b026cd163c881f17de',
  e850f7f9: 'c3a6d5524bc346806a9dcc15c3c5769213de0a7842df4ad14ea976dd9afe7b64',
  '411175e4': '7fa1a7278757bd1599029f5031a49437c76c97a80b3dbbf1baa3ddd332caa4c9',
  a6e31f57: 'e7af1ed48b3eebbf53e0bf7e2501c3c3bf530d26cd67ea7edef84fa18bc8b9ce',
};

function digestOf(folder: string): string {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const paths = files.map(({ parentPath, name }) => relative(folder, join(parentPath, name))).sort();
  const digest = createHash('sha256');
  for (const path of paths) digest.update(`${hash('sha256', readFileSync(join(folder, path)))}  ${path}\n`);
  return digest.digest('hex');
}

it.each(readdirSync(SAMPLES))('the samples of release %s are unchanged', (release) => {
  const advice = `samples are never edited: restore test/golden/released/${release}, and change the code that reads it`;
  expect(digestOf(join(SAMPLES, release)), advice).toBe(DIGESTS[release]);
});
