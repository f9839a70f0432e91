// A witness fetches the report's files from the coordinator.

import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { type FetchInit, fetchReportFiles } from '../../../node/runtime/fetch-report.ts';
import { decodeFilePart, encodeFilePart, PART_BYTES, parseFileRequest, ReportServer } from '../../../node/runtime/run-files.ts';
import { RUN_FILES } from '../../../node/runtime/run-folder.ts';
import { createManualRuntimeClock } from '../../../tools/sim/runtime/manual-runtime-clock.ts';
import { seededBytes } from '../../support/seeded-bytes.ts';

let root: string;
const coordinatorPath = (name = ''): string => join(root, 'coordinator', name);
const witnessPath = (name = ''): string => join(root, 'witness', name);
const WINDOWS = seededBytes(8 * PART_BYTES + 7);

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'quilt-fetch-'));
  for (const folder of [coordinatorPath(), witnessPath()]) mkdirSync(folder);
  writeFileSync(coordinatorPath(RUN_FILES.facts), '"facts"');
  writeFileSync(coordinatorPath(RUN_FILES.timeline), '"timeline"');
  writeFileSync(coordinatorPath(RUN_FILES.heat), '"heat"');
  writeFileSync(coordinatorPath(RUN_FILES.servedAnalysis), JSON.stringify({ timeline: 'analyzed timeline', heat: 'analyzed heat' }));
  writeFileSync(coordinatorPath(RUN_FILES.windows), WINDOWS);
  writeFileSync(witnessPath(RUN_FILES.windows), 'own');
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const serve: FetchInit['request'] = (request) => encodeFilePart(coordinatorPath(), request);
const fetchWith = (init: Partial<FetchInit>): Promise<boolean> =>
  fetchReportFiles({
    folder: witnessPath(),
    clock: createManualRuntimeClock(),
    request: serve,
    hasWindows: false,
    hasArtifactStore: true,
    ...init,
  });
const textOf = (name: string): string => readFileSync(witnessPath(name), 'utf8');

it('compresses a part with a zstd window sized to its content', async () => {
  const part = await encodeFilePart(coordinatorPath(), { file: RUN_FILES.facts, offset: 0 });
  // This flag follows the file size and the zstd magic number, and means that the window size equals the content size
  // (RFC 8878).
  const SINGLE_SEGMENT = 0x20;
  expect(part[8 + 4]! & SINGLE_SEGMENT).toBe(SINGLE_SEGMENT);
});

describe('a witness', () => {
  it('fetches the report first, then the windows with several parts in flight', async () => {
    const files = new Set<string>();
    let [inFlight, inFlightPeak] = [0, 0];
    const request: FetchInit['request'] = async (request) => {
      files.add(request.file);
      inFlight += request.file === RUN_FILES.windows ? 1 : 0;
      inFlightPeak = Math.max(inFlightPeak, inFlight);
      const part = await serve(request);
      inFlight -= request.file === RUN_FILES.windows ? 1 : 0;
      return part;
    };
    expect(await fetchWith({ request })).toBe(true);
    expect([...files].slice(2)).toEqual([RUN_FILES.examples, RUN_FILES.windows, RUN_FILES.checkpoint]);
    expect(inFlightPeak).toBeGreaterThanOrEqual(4);
    expect(readFileSync(witnessPath(RUN_FILES.windows)).equals(WINDOWS)).toBe(true);
    expect(readdirSync(witnessPath()).sort()).toEqual([RUN_FILES.facts, RUN_FILES.heat, RUN_FILES.timeline, RUN_FILES.windows]);
  });

  it('abandons a stalled download of the windows after a few seconds and keeps the analysis', async () => {
    const clock = createManualRuntimeClock();
    const stalled = Promise.withResolvers<void>();
    const request: FetchInit['request'] = (request) => {
      if (request.file !== RUN_FILES.windows) return serve(request);
      stalled.resolve();
      return new Promise(() => {});
    };
    const fetched = fetchWith({ clock, request });
    await stalled.promise;
    await clock.advance(3000);
    expect(await fetched).toBe(false);
    expect([RUN_FILES.windows, RUN_FILES.timeline, RUN_FILES.heat].map(textOf)).toEqual(['own', '"analyzed timeline"', '"analyzed heat"']);
    expect(readdirSync(witnessPath()).filter((name) => /analysis|part/.test(name))).toEqual([RUN_FILES.fetchedAnalysis]);
  });

  it('requests a lost part again', async () => {
    const clock = { nowMs: () => 0, after: (_ms: number, callback: () => void) => clearImmediate.bind(null, setImmediate(callback)) };
    const request = vi.fn(serve).mockResolvedValueOnce(null);
    expect(await fetchWith({ clock, request })).toBe(true);
    expect(request.mock.calls.filter(([{ offset }]) => offset === 0)).toHaveLength(6);
    expect(textOf(RUN_FILES.facts)).toBe('"facts"');
  });

  it('does not fetch windows if it already has all of them', async () => {
    expect(await fetchWith({ hasWindows: true })).toBe(true);
    expect([RUN_FILES.windows, RUN_FILES.timeline, RUN_FILES.heat].map(textOf)).toEqual(['own', '"timeline"', '"heat"']);
  });

  it('rejects bytes that are not a valid part', async () => {
    expect(await decodeFilePart(seededBytes(100))).toBeNull();
    expect(await decodeFilePart(new Uint8Array())).toBeNull();
  });
});

describe('a coordinator', () => {
  it.each(['{"file":"operator.key","offset":0}', '{"file":"../facts.json","offset":0}', '{"file":"facts.json","offset":-1}', 'null', '{'])(
    'rejects the request %s',
    (text) => expect(parseFileRequest(text)).toBeNull(),
  );

  it('stays while a connected witness sends requests, and exits when it disconnects', async () => {
    const clock = createManualRuntimeClock();
    const server = new ReportServer(clock);
    let peers = ['witness'];
    const onIdle = vi.fn();
    void server.waitUntilIdle(['witness', 'absent'], () => peers).then(onIdle);
    await clock.advance(15_000);
    server.recordRequest('witness');
    await clock.advance(15_000);
    expect(onIdle).not.toHaveBeenCalled();
    peers = [];
    await clock.advance(100);
    expect(onIdle).toHaveBeenCalled();
  });
});
