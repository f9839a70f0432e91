// A sink compresses output as it arrives (a simulator's stdout, a packet capture), so that it is never on disk
// uncompressed. It seals a segment when the segment is full or old, and then starts the next. Writes never block the
// producer: data that fits neither in memory nor in the spool quota is dropped, counted and shown as lost in the
// manifest. A partial segment left by a crash is salvaged at the next start (collector.ts).

import type { HashedFile } from './files.ts';
import type { RotationRules } from './rotation.ts';
import { type OpenSegment, openSegment } from './segment-writer.ts';

export interface ArtifactSinkInit {
  readonly rules: RotationRules;
  /** Returns the path of the segment that starts at this offset. */
  readonly pathOf: (fromByte: number) => string;
  readonly fromByte: number;
  readonly freeBytes: () => number;
  readonly nowMs: () => number;
  /** The next segment waits for the returned promise. */
  readonly onSealed: (file: HashedFile, fromByte: number, toByte: number) => Promise<void>;
  readonly onProblem: (error: unknown) => void;
}

export type ArtifactSink = ReturnType<typeof createArtifactSink>;

/** Maximum bytes queued for the compressor. A simulator that writes more than 4 MB during one disk write loses lines. */
const QUEUE_BYTES_MAX = 4 * 1024 * 1024;

export function createArtifactSink(init: ArtifactSinkInit) {
  const { rules, nowMs } = init;
  let segment: OpenSegment | null = null;
  let fromByte = init.fromByte;
  let openedMs = 0;
  let queuedBytes = 0;
  let lostBytes = 0;
  let isClosed = false;
  let work: Promise<void> = Promise.resolve();

  /** Serializes operations. A failure, such as a full disk, discards the current segment and is reported. */
  const enqueue = (operation: () => Promise<void>): Promise<void> => {
    work = work.then(operation).catch(async (error) => {
      lostBytes += segment?.rawBytes() ?? 0;
      fromByte += segment?.rawBytes() ?? 0;
      await segment?.discard().catch(() => undefined);
      segment = null;
      init.onProblem(error);
    });
    return work;
  };

  const append = async (chunk: Uint8Array): Promise<void> => {
    queuedBytes -= chunk.byteLength;
    if (segment === null) {
      segment = await openSegment(init.pathOf(fromByte));
      openedMs = nowMs();
    }
    await segment.write(chunk);
    if (segment.rawBytes() >= rules.segmentBytes) await seal();
  };

  const seal = async (): Promise<void> => {
    if (segment === null) return;
    const sealing = segment;
    const file = await sealing.seal();
    segment = null;
    const toByte = fromByte + sealing.rawBytes();
    const sealedFrom = fromByte;
    fromByte = toByte;
    await init.onSealed(file, sealedFrom, toByte);
  };

  return {
    /** Returns false if the chunk was dropped. */
    write(chunk: Uint8Array): boolean {
      const isDropped = isClosed || queuedBytes + chunk.byteLength > QUEUE_BYTES_MAX || init.freeBytes() < rules.segmentBytes;
      if (isDropped) {
        lostBytes += chunk.byteLength;
        return false;
      }
      queuedBytes += chunk.byteLength;
      void enqueue(() => append(chunk));
      return true;
    },
    /** Seals the current segment if it is old enough, and otherwise flushes it so that it can be salvaged. */
    tick: () =>
      enqueue(async () => {
        if (segment === null) return;
        if (nowMs() - openedMs >= rules.ageMsMax) await seal();
        else await segment.flush();
      }),
    close() {
      isClosed = true;
      return enqueue(seal);
    },
    lostBytes: () => lostBytes,
  };
}
