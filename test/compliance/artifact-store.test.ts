// Runs the artifact store compliance suite against a folder and fauxqs, plus tests that are specific to the folder.

import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { createDirStore } from '../../node/adapters/dir-store.ts';
import { needFor } from '../support/prerequisites.ts';
import { openDirHarness, openFauxqsHarness } from '../support/results/store-harnesses.ts';
import { lowerTestPriority } from '../support/test-priority.ts';
import { s3FaultSuite } from './artifact-s3-faults.ts';
import { artifactStoreCompliance, causesOf, neverAborted, unwrapResult } from './artifact-store.ts';

artifactStoreCompliance('artifact store dir', openDirHarness);
artifactStoreCompliance('artifact store s3 (fauxqs)', openFauxqsHarness);
s3FaultSuite('S3 faults (fauxqs)', openFauxqsHarness);

lowerTestPriority();

describe('the folder store', () => {
  it('detects an object that was modified on disk', async () => {
    const harness = await openDirHarness();
    const store = harness.open();
    const path = join(harness.folder, 'file');
    writeFileSync(path, 'what was written');
    unwrapResult(await store.putFile('a/b', path, { signal: neverAborted }));
    const objectPath = join(harness.folder, 'store', 'a', 'b');
    writeFileSync(objectPath, readFileSync(objectPath, 'utf8').replace('written', 'w r o n g'.slice(0, 7)));
    expect(causesOf(await store.getFile('a/b', `${path}.back`, neverAborted))).toEqual(['corrupt']);
    await harness.close();
  });

  it('reports a path that cannot be a folder', async () => {
    const harness = await openDirHarness();
    writeFileSync(join(harness.folder, 'file'), '');
    const problems = await createDirStore({ path: join(harness.folder, 'file', 'below') }).check(neverAborted);
    expect(problems.map(({ cause }) => cause)).toEqual(['bucket-missing']);
    expect(problems[0]?.hint).toContain('folder');
    await harness.close();
  });

  const ordinaryUser = needFor(process.getuid?.() === 0 ? 'needs a user other than root' : '');
  it.skipIf(ordinaryUser.isMissing)(ordinaryUser.title('reports a folder that is not writable'), async () => {
    const harness = await openDirHarness();
    mkdirSync(join(harness.folder, 'closed'));
    chmodSync(join(harness.folder, 'closed'), 0o500);
    const problems = await createDirStore({ path: join(harness.folder, 'closed', 'store') }).check(neverAborted);
    expect(problems.map(({ cause }) => cause)).toEqual(['denied']);
    await harness.close();
  });
});
