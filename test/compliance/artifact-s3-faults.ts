// Tests how an S3 store handles failures of the network, the store or its configuration. Each must produce a problem
// with a hint, and never a corrupted object. The suite runs against fauxqs, which validates nothing, and against real
// Swift, which is strict, with a proxy that injects faults into selected requests.

import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { S3StoreInit } from '../../node/adapters/s3-store.ts';
import type { ArtifactStore, StoreProblem } from '../../node/results/storage/artifacts/store.ts';
import { PROXY_PAGE } from '../support/clouds/ec2.ts';
import { type FaultProxy, type SeenRequest, startFaultProxy } from '../support/results/s3-fault-proxy.ts';
import { PART_BYTES, type S3Harness } from '../support/results/store-harnesses.ts';
import { causesOf, hashOf, neverAborted, unwrapResult } from './artifact-store.ts';

const isPart = ({ method, url }: SeenRequest): boolean => method === 'PUT' && url.includes('partNumber=');
const partNumber = ({ url }: SeenRequest): number => Number(/partNumber=(\d+)/.exec(url)?.[1]);
const isPartList = ({ method, url }: SeenRequest): boolean => method === 'GET' && url.includes('uploadId=');
const isComplete = ({ method, url }: SeenRequest): boolean => method === 'POST' && url.includes('uploadId=');
const errorBody = (code: string): string => `<?xml version="1.0"?><Error><Code>${code}</Code><Message>as the test wants</Message></Error>`;

export function expectProblemWithHint(problems: readonly StoreProblem[], cause: StoreProblem['cause'], hint: RegExp): void {
  expect(problems.map((problem) => problem.cause)).toEqual([cause]);
  expect(problems[0]?.code).toMatch(/^QUILT_STORE_/);
  expect(problems[0]?.hint).toMatch(hint);
}

export function s3FaultSuite(title: string, openHarness: () => Promise<S3Harness>): void {
  describe(title, { timeout: 60_000 }, () => {
    let harness: S3Harness;
    let proxy: FaultProxy;
    let count = 0;
    beforeAll(async () => {
      harness = await openHarness();
    }, 120_000);
    afterAll(() => harness?.close());
    beforeEach(async () => {
      proxy = await startFaultProxy(harness.url);
    });
    afterEach(() => proxy.close());

    /** Opens a store through the proxy. Parts are sent sequentially, so that a test knows which ones were sent. */
    const open = (overrides: Partial<S3StoreInit> = {}): ArtifactStore => harness.openWith({ AWS_ENDPOINT_URL_S3: proxy.url }, overrides);
    const fileOf = (bytes: Uint8Array): string => {
      count += 1;
      const path = join(harness.folder, `faulty-${count}`);
      writeFileSync(path, bytes);
      return path;
    };
    const expectStored = async (store: ArtifactStore, key: string, bytes: Buffer): Promise<void> => {
      const path = join(harness.folder, 'back');
      expect(unwrapResult(await store.getFile(key, path, neverAborted)).sha256).toBe(hashOf(bytes));
      expect(readFileSync(path).equals(bytes)).toBe(true);
    };

    it('reports a missing bucket', async () => {
      expectProblemWithHint(
        await harness.openWith({}, { bucket: 'no-such-bucket' }).check(neverAborted),
        'bucket-missing',
        /create the bucket no-such-bucket/,
      );
    });

    it('reports an endpoint with no listener, and one that is not S3', async () => {
      expectProblemWithHint(
        await harness.openWith({ AWS_ENDPOINT_URL_S3: 'http://127.0.0.1:9' }).check(neverAborted),
        'unreachable',
        /AWS_ENDPOINT_URL_S3=http:/,
      );
      for (const [status, body] of [
        [200, '<html>welcome</html>'],
        [200, '{"hello":1}'],
        [404, '<html>nothing</html>'],
        [302, ''],
      ] as const) {
        const server = createServer((request, response) => {
          request.resume();
          response.writeHead(status).end(body);
        });
        await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
        const address = server.address() as { port: number };
        const problems = await harness.openWith({ AWS_ENDPOINT_URL_S3: `http://127.0.0.1:${address.port}` }).check(neverAborted);
        server.closeAllConnections();
        server.close();
        expectProblemWithHint(problems, 'wrong-endpoint', /endpoint|AWS_ENDPOINT_URL_S3/);
      }
    });

    it('reports denied access with the required permissions', async () => {
      proxy.choose = ({ method }) => (method === 'PUT' ? { kind: 'answer', status: 403, body: errorBody('AccessDenied') } : null);
      expectProblemWithHint(await open().check(neverAborted), 'denied', /s3:PutObject/);
    });

    it('reports a store that does not respond in time', async () => {
      proxy.choose = ({ method }) => (method === 'PUT' ? { kind: 'silence' } : null);
      expectProblemWithHint(await open({ checkMsMax: 700 }).check(neverAborted), 'slow', /network/);
      const put = await open({ idleMsMax: 300 }).putFile('silent', fileOf(Buffer.from('x')), { signal: neverAborted });
      expect(causesOf(put)).toEqual(['slow']);
    });

    it.each([
      ['SlowDown', 503, 'throttled'],
      ['InternalError', 500, 'store-fault'],
      ['QuotaExceeded', 403, 'full'],
      ['ExpiredToken', 400, 'credentials'],
      ['RequestTimeTooSkewed', 403, 'clock-skew'],
    ] as const)('reports %s', async (code, status, cause) => {
      proxy.choose = ({ method }) => (method === 'PUT' ? { kind: 'answer', status, body: errorBody(code) } : null);
      expect(causesOf(await open().putFile('rejected', fileOf(Buffer.from('x')), { signal: neverAborted }))).toEqual([cause]);
      expect(unwrapResult(await harness.open().head('rejected', neverAborted))).toBeNull();
    });

    it.each([
      [503, errorBody('SlowDown')],
      [502, PROXY_PAGE],
    ])('retries after status %i, up to the attempt limit', async (status, body) => {
      proxy.choose = ({ method, count: attempts }) => (method === 'PUT' && attempts < 3 ? { kind: 'answer', status, body } : null);
      unwrapResult(await open({ attemptsMax: 3 }).putFile('again', fileOf(Buffer.from('x')), { signal: neverAborted }));
      expect(proxy.seen.filter(({ method }) => method === 'PUT')).toHaveLength(3);
    });

    it('does not confirm a body that was modified in transit', async () => {
      proxy.choose = ({ method }) => (method === 'PUT' ? { kind: 'alter' } : null);
      const path = fileOf(randomBytes(100_000));
      expect(causesOf(await open().putFile('altered', path, { signal: neverAborted }))).toEqual(['corrupt']);
      const long = fileOf(randomBytes(PART_BYTES * 2));
      expect(causesOf(await open().putFile('altered-long', long, { signal: neverAborted }))).toEqual(['corrupt']);
      expect(unwrapResult(await harness.open().head('altered-long', neverAborted))).toBeNull();
    });

    it('resumes after an interrupted part, keeping the parts that the store has', async () => {
      const bytes = randomBytes(PART_BYTES * 3 + 1000);
      const path = fileOf(bytes);
      proxy.choose = (seen) => (isPart(seen) && partNumber(seen) === 3 ? { kind: 'cut', afterBytes: 1_000_000 } : null);
      const notes: string[] = [];
      expect(causesOf(await open().putFile('cut', path, { signal: neverAborted }))).toEqual(['unreachable']);
      expect(existsSync(`${path}.upload`)).toBe(true);
      proxy.choose = () => null;
      proxy.seen.length = 0;
      const put = unwrapResult(await open().putFile('cut', path, { signal: neverAborted, onNote: (note) => notes.push(note) }));
      expect(put.resumedBytes).toBe(harness.canListParts ? PART_BYTES * 2 : 0);
      expect(proxy.seen.filter(isPart).map(partNumber)).toEqual(harness.canListParts ? [3, 4] : [1, 2, 3, 4]);
      expect(notes).toHaveLength(1);
      expect(notes[0]).toContain(harness.canListParts ? 'resuming the upload' : 'restarting the upload');
      expect(existsSync(`${path}.upload`)).toBe(false);
      await expectStored(harness.open(), 'cut', bytes);
    });

    it('does not resend a part whose response was lost', async () => {
      const bytes = randomBytes(PART_BYTES * 2 + 1000);
      const path = fileOf(bytes);
      proxy.choose = (seen) => (isPart(seen) && partNumber(seen) === 2 ? { kind: 'lose-answer' } : null);
      expect(causesOf(await open().putFile('lost-answer', path, { signal: neverAborted }))).toEqual(['unreachable']);
      proxy.choose = () => null;
      expect(unwrapResult(await open().putFile('lost-answer', path, { signal: neverAborted })).resumedBytes).toBe(
        harness.canListParts ? PART_BYTES * 2 : 0,
      );
      await expectStored(harness.open(), 'lost-answer', bytes);
    });

    it('finds the object when only the final response was lost', async () => {
      const bytes = randomBytes(PART_BYTES + 1000);
      const path = fileOf(bytes);
      proxy.choose = (seen) => (isComplete(seen) ? { kind: 'lose-answer' } : null);
      expect(causesOf(await open().putFile('lost-end', path, { signal: neverAborted }))).toEqual(['unreachable']);
      proxy.choose = () => null;
      proxy.seen.length = 0;
      expect(unwrapResult(await open().putFile('lost-end', path, { signal: neverAborted })).resumedBytes).toBe(bytes.length);
      expect(proxy.seen.map(({ method }) => method)).toEqual(['HEAD']);
      await expectStored(harness.open(), 'lost-end', bytes);
    });

    it('restarts the upload, with a note, if the store cannot list parts', async () => {
      const bytes = randomBytes(PART_BYTES * 2 + 1000);
      const path = fileOf(bytes);
      proxy.choose = (seen) => (isPart(seen) && partNumber(seen) === 2 ? { kind: 'cut', afterBytes: 10 } : null);
      unwrapResult(await open().putFile('unrelated', fileOf(Buffer.from('x')), { signal: neverAborted }));
      expect(causesOf(await open().putFile('unlisted', path, { signal: neverAborted }))).toEqual(['unreachable']);
      proxy.choose = (seen) => (isPartList(seen) ? { kind: 'answer', status: 501, body: errorBody('NotImplemented') } : null);
      const notes: string[] = [];
      const put = unwrapResult(await open().putFile('unlisted', path, { signal: neverAborted, onNote: (note) => notes.push(note) }));
      expect(put.resumedBytes).toBe(0);
      expect(notes.join()).toMatch(/restarting the upload of \S+: the store did not list the uploaded parts/);
      await expectStored(harness.open(), 'unlisted', bytes);
    });

    it('restarts the upload if the file has changed or the state file is corrupt', async () => {
      for (const changed of ['file', 'state']) {
        const path = fileOf(randomBytes(PART_BYTES * 2 + 1000));
        proxy.choose = (seen) => (isPart(seen) && partNumber(seen) === 2 ? { kind: 'cut', afterBytes: 10 } : null);
        expect(causesOf(await open().putFile('changed', path, { signal: neverAborted }))).toEqual(['unreachable']);
        const bytes = changed === 'file' ? randomBytes(PART_BYTES * 2) : readFileSync(path);
        if (changed === 'file') writeFileSync(path, bytes);
        else writeFileSync(`${path}.upload`, readFileSync(`${path}.upload`, 'utf8').slice(0, -20));
        proxy.choose = () => null;
        expect(unwrapResult(await open().putFile('changed', path, { signal: neverAborted })).resumedBytes).toBe(0);
        await expectStored(harness.open(), 'changed', bytes);
      }
    });

    it('leaves no file after a truncated response', async () => {
      const bytes = randomBytes(3_000_000);
      unwrapResult(await harness.open().putFile('cut-get', fileOf(bytes), { signal: neverAborted }));
      const path = join(harness.folder, 'cut-back');
      const server = createServer((request, response) => {
        request.resume();
        response.writeHead(200, { 'content-length': bytes.length, 'x-amz-meta-quilt-sha256': hashOf(bytes) });
        response.write(bytes.subarray(0, 1_000_000), () => response.destroy());
      });
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
      const { port } = server.address() as { port: number };
      const result = await harness.openWith({ AWS_ENDPOINT_URL_S3: `http://127.0.0.1:${port}` }).getFile('cut-get', path, neverAborted);
      server.close();
      expect(causesOf(result)).toEqual(['unreachable']);
      expect(existsSync(path)).toBe(false);
    });
  });
}
