// Benchmark `logs`: the peak memory and the time of `quilt-swarm logs --grep`, in a separate process, over 1 GB and 10 GB
// of access logs in a folder store. Four hosts repeat one compressed segment of the usual size, in which one line matches.
// Every segment is downloaded, hashed, decompressed and searched. With --quick, the sizes are 0.25 GB and 1 GB.

import { spawn } from 'node:child_process';
import { randomBytes, randomInt } from 'node:crypto';
import { once } from 'node:events';
import { linkSync, mkdirSync, mkdtempSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import { assert } from '../../../node/base/assert.ts';
import type { HashedFile } from '../../../node/results/storage/artifacts/files.ts';
import { LIST_NAME, type NodeFileList, nodePrefix } from '../../../node/results/storage/artifacts/manifest.ts';
import { segmentKey } from '../../../node/results/storage/artifacts/rotation.ts';
import { openSegment } from '../../../node/results/storage/artifacts/segment-writer.ts';
import { stampOf } from '../../../node/results/storage/logs/log-format.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { sourceEntry } from '../../lab/swarm-harness.ts';
import { REPORT_USAGE } from '../shared/report-usage.ts';

export const about = 'peak memory of a search in 10 GB of logs in a store, against 1 GB';

const HOSTS = ['web1', 'web2', 'web3', 'web4'];
const SEGMENT_BYTES = 62.5e6;
const LINES_PER_BATCH = 1000;
const PRINTED_GB = 0.25;
const NEEDLE = 'connection pool exhausted';
/** The segment, and a download of it for each host. The repetitions are hard links. */
const DISK_BYTES = 200e6;

interface Segment extends HashedFile {
  readonly path: string;
  readonly rawBytes: number;
  readonly lineCount: number;
}

const accessLine = (): string =>
  `10.0.${randomInt(256)}.${randomInt(256)} "GET /api/meetings/${randomInt(1e5)} HTTP/1.1" 200 ${randomInt(9000)} ` +
  `"Mozilla/5.0 (X11; Linux x86_64)" request_id=${randomBytes(16).toString('hex')} upstream=app${randomInt(4)} time=0.${randomInt(999)}`;

async function writeSegment(path: string): Promise<Segment> {
  const segment = await openSegment(path);
  let lineCount = 0;
  for (; segment.rawBytes() < SEGMENT_BYTES; lineCount += LINES_PER_BATCH) {
    const stamp = stampOf(lineCount);
    const lines = Array.from({ length: LINES_PER_BATCH }, (_, index) => `${stamp} ${lineCount + index === 0 ? NEEDLE : accessLine()}\n`);
    await segment.write(Buffer.from(lines.join('')));
  }
  return { path, rawBytes: segment.rawBytes(), lineCount, ...(await segment.seal()) };
}

/** Returns the number of segments. */
function writeStore(store: string, { path, rawBytes, sizeBytes, sha256 }: Segment, gigabytes: number): number {
  const nodeFolder = join(store, nodePrefix('run', 'seed'));
  const segments = HOSTS.flatMap((host) =>
    Array.from({ length: (gigabytes * 1e9) / SEGMENT_BYTES / HOSTS.length }, (_, index) => {
      const [source, fromByte] = [`logs/${host}/access.log`, index * rawBytes];
      const key = segmentKey(source, 0, fromByte);
      mkdirSync(dirname(join(nodeFolder, key)), { recursive: true });
      linkSync(path, join(nodeFolder, key));
      return { key, sizeBytes, sha256, source, generation: 0, fromByte, toByte: fromByte + rawBytes };
    }),
  );
  const list: NodeFileList = { version: 1, node: 'seed', isFinal: true, segments, lostBytes: {} };
  writeFileSync(join(nodeFolder, LIST_NAME), JSON.stringify(list));
  return segments.length;
}

/** Returns the peak memory in MB. */
async function measure(title: string, store: string, flags: readonly string[], expectedLines: number): Promise<number> {
  const beganMs = performance.now();
  const args = ['--import', REPORT_USAGE, sourceEntry, 'logs', `dir:${store}`, ...flags];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit', 'pipe'] });
  let lineCount = 0;
  child.stdout?.on('data', (chunk: Buffer) => {
    for (let at = chunk.indexOf('\n'); at >= 0; at = chunk.indexOf('\n', at + 1)) lineCount += 1;
  });
  const [usage, [code]] = await Promise.all([json(child.stdio[3] as Readable), once(child, 'close')]);
  assert(code === 0 && lineCount === expectedLines, `logs exited with ${code} and printed ${lineCount} of ${expectedLines} lines`);
  const { user, system, peakKb } = usage as NodeJS.CpuUsage & { peakKb: number };
  const [peakMb, wallS] = [(peakKb * 1024) / 1e6, (performance.now() - beganMs) / 1000];
  publish(title, `${amount(peakMb, 'MB')} of memory, ${amount(wallS, 's')}, ${amount((user + system) / 1e6, 'core-seconds')}`);
  return peakMb;
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const { bavail, bsize } = statfsSync(tmpdir());
  assert(bavail * bsize > DISK_BYTES, `${tmpdir()} needs ${amount(DISK_BYTES / 1e6, 'MB')} of free space`);
  const folder = mkdtempSync(join(tmpdir(), 'quilt-logs-'));
  try {
    const segment = await writeSegment(join(folder, 'segment.zst'));
    const [smallGb, largeGb] = quick ? [0.25, 1] : [1, 10];
    const [small, large] = [join(folder, 'small'), join(folder, 'large')];
    const [smallCount, largeCount] = [writeStore(small, segment, smallGb), writeStore(large, segment, largeGb)];
    const baseline = await measure(`Searching ${smallGb} GB for a text`, small, ['--grep', NEEDLE], smallCount);
    const figure = await measure(`Searching ${largeGb} GB for a text`, large, ['--grep', NEEDLE], largeCount);
    const printed = join(folder, 'printed');
    await measure(
      `Printing all of ${PRINTED_GB} GB into a pipe`,
      printed,
      [],
      writeStore(printed, segment, PRINTED_GB) * segment.lineCount,
    );
    return { figure, unit: 'MB', baseline, reach: 300, better: 'lower' };
  } finally {
    rmSync(folder, { recursive: true });
  }
}
