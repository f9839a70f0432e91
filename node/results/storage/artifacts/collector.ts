// Collects one node's artifacts and uploads them to the store during and after a run. The file follower and the sinks
// produce segments, the ledger records them, and the uploader sends them together with a list from which the
// coordinator builds the manifest (manifest.ts). Disk use is limited by the spool quota, and memory use by one
// compressor per sink plus the upload buffers. After a crash, `startCollector` uploads unconfirmed segments, salvages
// partial ones and resumes.

import { rename, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { assert } from '../../../base/assert.ts';
import { sum } from '../../../stats/numbers.ts';
import { validateKey } from './address.ts';
import { createFileFollower, listFilesRecursively } from './file-follower.ts';
import { type HashedFile, hashFile } from './files.ts';
import type { SealedSegment } from './ledger.ts';
import { type LedgerFile, openLedger } from './ledger-file.ts';
import { LIST_NAME, type NodeFileList, nodePrefix } from './manifest.ts';
import { createPacer } from './pacer.ts';
import { isArtifactFile, type RotationRules, segmentKey } from './rotation.ts';
import { openPathOf, salvageSegment } from './segment-writer.ts';
import { type ArtifactSink, createArtifactSink } from './sink.ts';
import type { ArtifactClock, ArtifactStore, StoreProblem } from './store.ts';
import { createUploader } from './uploader.ts';

export interface ArtifactCollectorInit {
  /** The node's data folder. The spool and the ledger are kept in its `.artifacts` subfolder. */
  readonly folder: string;
  readonly store: ArtifactStore;
  readonly runId: string;
  readonly node: string;
  readonly clock: ArtifactClock;
  readonly random: () => number;
  readonly limits?: Partial<CollectorLimits>;
  readonly isWanted?: (path: string) => boolean;
  readonly onProblem: (problem: StoreProblem) => void;
  readonly onNote: (note: string) => void;
}

export interface CollectorLimits extends RotationRules {
  /** Maximum compressed bytes on disk that the store has not yet confirmed. */
  readonly spoolBytesMax: number;
  readonly filesMax: number;
  /** Read rate limit in uncompressed bits per second. Limits the CPU that compression takes from load generation. */
  readonly readBps: number;
  readonly scanMs: number;
}

export type ArtifactCollector = ReturnType<typeof runCollector>;

const DEFAULT_LIMITS: CollectorLimits = {
  segmentBytes: 64 * 1024 * 1024,
  ageMsMax: 30_000,
  spoolBytesMax: 1024 * 1024 * 1024,
  filesMax: 5_000,
  readBps: 160_000_000,
  scanMs: 1_000,
};
const SPOOL_FOLDER = '.artifacts';
const LEDGER_NAME = 'ledger.jsonl';
/**
 * Separate folders, because crash recovery differs: a partial segment of a file is rebuilt from the file, but a partial
 * segment of a sink is the only copy.
 */
const FILE_SEGMENTS_FOLDER = 'files';
const SINK_SEGMENTS_FOLDER = 'sinks';

/** Throws file system errors for the folder. */
export async function startCollector(init: ArtifactCollectorInit): Promise<ArtifactCollector> {
  const limits = { ...DEFAULT_LIMITS, ...init.limits };
  const spool = join(init.folder, SPOOL_FOLDER);
  const ledger = await openLedger(join(spool, LEDGER_NAME));
  const components = createComponents(init, limits, spool, ledger);
  await recoverSpool(components, init);
  return runCollector(init, limits, components);
}

type CollectorComponents = ReturnType<typeof createComponents>;

const sinkInode = (path: string): string => `sink:${path}`;

function createComponents(init: ArtifactCollectorInit, limits: CollectorLimits, spool: string, ledger: LedgerFile) {
  const { store, clock, runId, node } = init;
  const segments = new Map(ledger.previousLedger.segments);
  const sinks = new Map<string, ArtifactSink>();
  const prefix = nodePrefix(runId, node);
  const uploader = createUploader({
    store,
    clock,
    random: init.random,
    onNote: init.onNote,
    onProblem: init.onProblem,
    async onConfirmed({ key, path }) {
      const nodeKey = key.slice(prefix.length);
      await ledger.append({ kind: 'confirmed', key: nodeKey });
      await rm(path, { force: true });
      const segment = segments.get(nodeKey);
      if (segment !== undefined) await follower.confirmed(segment);
    },
  });
  const send = (key: string, path: string, { sizeBytes, sha256 }: HashedFile): void =>
    uploader.add({ key: `${prefix}${key}`, path, sizeBytes, sha256 });
  const onSegmentSealed = async (segment: SealedSegment, inode: string, path: string): Promise<void> => {
    await ledger.append({ kind: 'sealed', inode, ...segment });
    segments.set(segment.key, segment);
    send(segment.key, path, segment);
  };
  const freeBytes = (): number => limits.spoolBytesMax - uploader.counters().waitingBytes;
  const follower = createFileFollower({
    folder: init.folder,
    spool: join(spool, FILE_SEGMENTS_FOLDER),
    previousLedger: ledger.previousLedger,
    rules: limits,
    filesMax: limits.filesMax,
    freeBytes,
    onSealed: onSegmentSealed,
    isWanted: init.isWanted ?? isArtifactFile,
    onNote: init.onNote,
    readPacer: createPacer(clock, limits.readBps),
  });
  const createSink = (source: string): ArtifactSink => {
    const ends = [...segments.values()].filter((segment) => segment.source === source).map(({ toByte }) => toByte);
    const keyAt = (fromByte: number): string => segmentKey(source, 0, fromByte);
    const pathOf = (fromByte: number): string => join(spool, SINK_SEGMENTS_FOLDER, keyAt(fromByte));
    return createArtifactSink({
      rules: limits,
      freeBytes,
      nowMs: clock.nowMs,
      fromByte: Math.max(0, ...ends),
      pathOf,
      onSealed: (file, fromByte, toByte) =>
        onSegmentSealed({ key: keyAt(fromByte), ...file, source, generation: 0, fromByte, toByte }, sinkInode(source), pathOf(fromByte)),
      onProblem: (error) => init.onNote(`${source}: a segment was lost: ${(error as Error).message}`),
    });
  };
  return { spool, ledger, uploader, follower, sinks, segments, onSegmentSealed, send, createSink };
}

/**
 * Recovers after a crash: uploads sealed segments, salvages partial sink segments, and deletes partial segments that
 * can be rebuilt from their source file.
 */
async function recoverSpool(
  { spool, ledger, onSegmentSealed, send }: CollectorComponents,
  { onNote }: ArtifactCollectorInit,
): Promise<void> {
  const { previousLedger } = ledger;
  for (const subfolder of [FILE_SEGMENTS_FOLDER, SINK_SEGMENTS_FOLDER]) {
    const folder = join(spool, subfolder);
    for (const name of await listFilesRecursively(folder)) {
      const path = join(folder, name);
      const segment = previousLedger.segments.get(name);
      if (segment !== undefined && !previousLedger.confirmed.has(name)) send(name, path, segment);
      else if (segment !== undefined || subfolder === FILE_SEGMENTS_FOLDER) {
        const isUploadStateFile = name.endsWith('.upload') && previousLedger.segments.has(name.slice(0, -'.upload'.length));
        if (!isUploadStateFile) await rm(path);
      } else await salvage(folder, name, onSegmentSealed, onNote);
    }
  }
}

/** `name` is the hidden name of an unfinished segment, or the final name if the process died before the ledger recorded it. */
async function salvage(
  folder: string,
  name: string,
  onSegmentSealed: CollectorComponents['onSegmentSealed'],
  onNote: (note: string) => void,
): Promise<void> {
  const file = basename(name);
  const key = join(dirname(name), file.startsWith('.') ? file.slice(1).replace(/\.open(\.left)?$/, '') : file);
  const path = join(folder, key);
  const found = /^(.+)\.(\d{16})\.zst$/.exec(key);
  if (found === null) return rm(join(folder, name));
  if (join(folder, name) !== openPathOf(path)) await rename(join(folder, name), openPathOf(path));
  const salvaged = await salvageSegment(path);
  if (salvaged === null) return;
  const { rawBytes, ...hashed } = salvaged;
  const [, source = '', digits] = found;
  const fromByte = Number(digits);
  onNote(`${source}: recovered ${rawBytes} bytes from a truncated segment`);
  await onSegmentSealed({ key, ...hashed, source, generation: 0, fromByte, toByte: fromByte + rawBytes }, sinkInode(source), path);
}

function runCollector(init: ArtifactCollectorInit, limits: CollectorLimits, components: CollectorComponents) {
  const { clock, onNote } = init;
  const { uploader, follower, sinks, segments, spool } = components;
  const stopController = new AbortController();
  let cancelTimer: () => void = () => {};
  let scanning: Promise<void> = Promise.resolve();
  let listedMs = clock.nowMs();
  let listedCount = segments.size;

  const lostBytes = (): Record<string, number> => Object.fromEntries([...sinks].map(([path, sink]) => [path, sink.lostBytes()]));
  const counters = () => ({
    ...uploader.counters(),
    ...follower.counters(),
    lostBytes: sum(Object.values(lostBytes())),
  });

  const sendList = async (isFinal: boolean, signal: AbortSignal): Promise<void> => {
    const path = join(spool, isFinal ? LIST_NAME : `interim-${LIST_NAME}`);
    if (uploader.waiting().some((file) => file.path === path)) return;
    const losses = { lostBytes: lostBytes(), filesLeftOut: follower.counters().filesLeftOut };
    const list: NodeFileList = { version: 1, node: init.node, isFinal, segments: [...segments.values()], ...losses };
    await writeFile(path, `${JSON.stringify(list)}\n`, { mode: 0o600, flush: true });
    components.send(LIST_NAME, path, await hashFile(path, signal));
  };

  const scanOnce = async (): Promise<void> => {
    await follower.scan(clock.nowMs(), false, stopController.signal);
    for (const sink of sinks.values()) await sink.tick();
    // Upload an interim list in case the node dies.
    if (segments.size > listedCount && clock.nowMs() - listedMs >= limits.ageMsMax) {
      listedMs = clock.nowMs();
      listedCount = segments.size;
      await sendList(false, stopController.signal).catch((error) => onNote(`artifacts: ${error.message}`));
    }
  };
  const schedule = (): void => {
    if (stopController.signal.aborted) return;
    cancelTimer = clock.after(limits.scanMs, () => {
      scanning = scanOnce().finally(schedule);
    });
  };
  schedule();

  return {
    /**
     * Returns a sink for output that must not be written to disk uncompressed. `path` is a virtual file name that must
     * not exist in the folder. The same path returns the same sink.
     */
    sink(path: string): ArtifactSink {
      assert(validateKey(path) === null, `a sink name must be a valid key: ${path}`);
      return sinks.getOrInsertComputed(path, () => components.createSink(path));
    },
    counters,
    /**
     * Collects the remainder of every file and waits for the uploads until `signal` aborts. Call it only once. The result
     * is complete if the store has confirmed everything, including the final list. The remaining files stay on this machine.
     */
    async finish(signal: AbortSignal) {
      stopController.abort();
      cancelTimer();
      await scanning;
      for (const sink of sinks.values()) await sink.close();
      do {
        await follower.scan(clock.nowMs(), true, signal);
        await uploader.idle(signal);
      } while (follower.counters().heldBackBytes > 0 && !signal.aborted);
      const isComplete = uploader.waiting().length === 0 && follower.counters().troubledFiles === 0;
      const listError: Error | undefined = await sendList(isComplete, signal).catch((error) => error);
      if (listError) onNote(`artifacts: could not write the file list: ${listError.message}`);
      await uploader.idle(signal);
      await uploader.stop();
      await components.ledger.close();
      const remaining = uploader.waiting();
      return {
        isComplete: !listError && remaining.length === 0 && follower.counters().troubledFiles === 0,
        remaining,
        counters: counters(),
      };
    },
  };
}
