// The compliance suite for artifact stores (node/results/storage/artifacts/store.ts). Objects round-trip with their hash and appear
// atomically, listings are sorted and paged, deleting a missing object succeeds, and calls can be aborted. Network
// faults are tested in artifact-s3-faults.ts.

import { createHash, randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ArtifactPage, ArtifactStore } from '../../node/results/storage/artifacts/store.ts';
import type { StoreHarness } from '../support/results/store-harnesses.ts';

export const neverAborted = new AbortController().signal;

/** Returns the value of a result, or fails the test with its problems. */
export function unwrapResult<T>(
  result: { readonly ok: true; readonly value: T } | { readonly ok: false; readonly problems: readonly unknown[] },
): T {
  if (!result.ok) throw new Error(JSON.stringify(result.problems));
  return result.value;
}

export const causesOf = (result: { readonly ok: boolean; readonly problems?: readonly { readonly cause: string }[] }): string[] =>
  (result.problems ?? []).map(({ cause }) => cause);

export const hashOf = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex');

export function artifactStoreCompliance(title: string, openHarness: () => Promise<StoreHarness>): void {
  describe(title, { timeout: 60_000 }, () => {
    let harness: StoreHarness;
    let store: ArtifactStore;
    let count = 0;
    beforeAll(async () => {
      harness = await openHarness();
      store = harness.open();
    }, 120_000);
    afterAll(() => harness?.close());

    const fileOf = (bytes: Uint8Array): string => {
      count += 1;
      const path = join(harness.folder, `file-${count}`);
      writeFileSync(path, bytes);
      return path;
    };

    it('passes its self-check', async () => {
      expect(await store.check(neverAborted)).toEqual([]);
      expect(unwrapResult(await store.list('', '', neverAborted)).items).toEqual([]);
    });

    it.each([
      ['nothing', 0],
      ['a byte', 1],
      ['some', 70_000],
      ['exactly one part', 5 * 1024 * 1024],
      ['a part and a byte', 5 * 1024 * 1024 + 1],
      ['several parts', 17_000_000],
    ])('round-trips an object: %s', async (_title, sizeBytes) => {
      const bytes = randomBytes(sizeBytes);
      const path = fileOf(bytes);
      const key = `sizes/of-${sizeBytes}.bin`;
      const expected = { key, sizeBytes, sha256: hashOf(bytes) };
      expect(unwrapResult(await store.putFile(key, path, { signal: neverAborted }))).toEqual({ ...expected, resumedBytes: 0 });
      expect(unwrapResult(await store.head(key, neverAborted))).toEqual(expected);
      expect(unwrapResult(await store.getFile(key, `${path}.back`, neverAborted))).toEqual(expected);
      expect(readFileSync(`${path}.back`).equals(bytes)).toBe(true);
      expect(existsSync(path)).toBe(true);
      expect(existsSync(`${path}.upload`)).toBe(false);
    });

    it('replaces an object', async () => {
      unwrapResult(await store.putFile('twice', fileOf(Buffer.from('first')), { signal: neverAborted }));
      unwrapResult(await store.putFile('twice', fileOf(Buffer.from('the second')), { signal: neverAborted }));
      const path = join(harness.folder, 'twice-back');
      unwrapResult(await store.getFile('twice', path, neverAborted));
      expect(readFileSync(path, 'utf8')).toBe('the second');
    });

    it('lists by prefix, sorted and paged, without its own metadata', async () => {
      const path = fileOf(Buffer.from('x'));
      const names = ['list/b', 'list/a/2', 'list/a/1', 'list/a=2B+c@d', 'listed'];
      for (const key of names) unwrapResult(await store.putFile(key, path, { signal: neverAborted }));
      const page = unwrapResult(await store.list('list/', '', neverAborted));
      expect(page).toEqual({
        items: ['list/a/1', 'list/a/2', 'list/a=2B+c@d', 'list/b'].map((key) => ({ key, sizeBytes: 1 })),
        next: null,
      });
      expect(unwrapResult(await store.list('list/', 'list/a/2', neverAborted)).items.map(({ key }) => key)).toEqual([
        'list/a=2B+c@d',
        'list/b',
      ]);
      expect(unwrapResult(await store.list('no-such', '', neverAborted))).toEqual({ items: [], next: null });
    });

    it('sorts upper case before lower case, so that paging skips no node', async () => {
      const path = fileOf(Buffer.from('x'));
      for (const key of ['case/a', 'case/B']) unwrapResult(await store.putFile(key, path, { signal: neverAborted }));
      expect(unwrapResult(await store.list('case/', '', neverAborted)).items.map(({ key }) => key)).toEqual(['case/B', 'case/a']);
    });

    it('continues after a full page', async () => {
      const path = fileOf(Buffer.from('x'));
      const keys = Array.from({ length: 7 }, (_, index) => `pages/${index}`);
      for (const key of keys) unwrapResult(await store.putFile(key, path, { signal: neverAborted }));
      const found: string[] = [];
      for (let after: string | null = ''; after !== null;) {
        const page: ArtifactPage = unwrapResult(await store.list('pages/', after, neverAborted, 3));
        expect(page.items.length).toBeLessThanOrEqual(3);
        found.push(...page.items.map(({ key }) => key));
        after = page.next;
      }
      expect(found).toEqual(keys);
    });

    it('deletes existing and missing objects', async () => {
      unwrapResult(await store.putFile('gone', fileOf(Buffer.from('x')), { signal: neverAborted }));
      expect(unwrapResult(await store.delete('gone', neverAborted))).toBeNull();
      expect(unwrapResult(await store.head('gone', neverAborted))).toBeNull();
      expect(unwrapResult(await store.delete('gone', neverAborted))).toBeNull();
    });

    it('reports a missing object and leaves no file', async () => {
      const path = join(harness.folder, 'not-there');
      expect(unwrapResult(await store.head('missing/object', neverAborted))).toBeNull();
      expect(causesOf(await store.getFile('missing/object', path, neverAborted))).toEqual(['not-found']);
      expect(readdirSync(harness.folder).filter((name) => name.includes('not-there'))).toEqual([]);
    });

    it.each(['', '/absolute', 'a//b', '../up', 'a/../b', '.hidden', 'a/.hidden', 'spa ce', 'ünï', 'x'.repeat(800)])(
      'rejects the key %j',
      async (key) => {
        const path = fileOf(Buffer.from('x'));
        expect(causesOf(await store.putFile(key, path, { signal: neverAborted }))).toEqual(['invalid']);
        expect(causesOf(await store.getFile(key, path, neverAborted))).toEqual(['invalid']);
        expect(causesOf(await store.head(key, neverAborted))).toEqual(['invalid']);
        expect(causesOf(await store.delete(key, neverAborted))).toEqual(['invalid']);
      },
    );

    it('reports a missing source file', async () => {
      const result = await store.putFile('from/nothing', join(harness.folder, 'no-such-file'), { signal: neverAborted });
      expect(causesOf(result)).toEqual(['local-file']);
      expect(unwrapResult(await store.head('from/nothing', neverAborted))).toBeNull();
    });

    it('rejects a file that does not match its declared hash', async () => {
      const bytes = Buffer.from('these bytes');
      const put = await store.putFile('claimed', fileOf(bytes), { signal: neverAborted, sha256: hashOf(Buffer.from('other bytes')) });
      // The hash is stored with the object, so either the put or the get detects the mismatch.
      const result = put.ok ? await store.getFile('claimed', join(harness.folder, 'claimed-back'), neverAborted) : put;
      expect(causesOf(result)).toEqual(['corrupt']);
      expect(existsSync(join(harness.folder, 'claimed-back'))).toBe(false);
    });

    it('stops immediately when aborted before or during a call', async () => {
      const path = fileOf(randomBytes(12_000_000));
      const aborted = AbortSignal.abort();
      expect(causesOf(await store.putFile('aborted', path, { signal: aborted }))).toEqual(['aborted']);
      const controller = new AbortController();
      const putting = store.putFile('aborted', path, { signal: controller.signal });
      controller.abort();
      expect(causesOf(await putting)).toEqual(['aborted']);
      expect(unwrapResult(await store.head('aborted', neverAborted))).toBeNull();
      expect(unwrapResult(await store.putFile('aborted', path, { signal: neverAborted })).sizeBytes).toBe(12_000_000);
    });
  });
}
