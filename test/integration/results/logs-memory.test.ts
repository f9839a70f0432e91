// Prints large logs into a pipe whose reader is slow, and checks the peak memory of the process.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, linkSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { stampOf } from '../../../node/results/storage/logs/log-format.ts';
import { RUN_FILES } from '../../../node/runtime/run-folder.ts';
import { REPORT_USAGE } from '../../../tools/bench/shared/report-usage.ts';
import { sourceEntry } from '../../../tools/lab/swarm-harness.ts';
import { needFor } from '../../support/prerequisites.ts';

const linux = needFor(process.platform === 'linux' ? '' : 'needs /proc');
const HOSTS = ['web1', 'web2', 'web3', 'web4'];
const BATCH_COUNT = 330;
const LINES_PER_BATCH = 1000;
const LINE = 'GET /api/meetings HTTP/1.1 200'.padEnd(160, '.');
const PEAK_BYTES_MAX = 300e6;
const READER_PAUSE_MS = 2000;

/** Returns a folder with 250 MB of logs. */
function writeLogs(): string {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-logs-memory-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const original = join(folder, 'lines');
  for (let batch = 0; batch < BATCH_COUNT; batch++) appendFileSync(original, `${stampOf(batch)} ${LINE}\n`.repeat(LINES_PER_BATCH));
  for (const host of HOSTS) {
    mkdirSync(join(folder, RUN_FILES.serverLogs, host), { recursive: true });
    linkSync(original, join(folder, RUN_FILES.serverLogs, host, 'access.log'));
  }
  return folder;
}

it.skipIf(linux.isMissing)(
  linux.title('prints 250 MB into a slow pipe with less than 300 MB of memory'),
  { timeout: 300_000 },
  async () => {
    const args = ['--import', REPORT_USAGE, sourceEntry, 'logs', writeLogs()];
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit', 'pipe'] });
    onTestFinished(() => void child.kill());
    const ended = Promise.all([json(child.stdio[3] as Readable), once(child, 'close')]);
    let lineCount = 0;
    for await (const chunk of child.stdout as AsyncIterable<Buffer>) {
      if (lineCount === 0) await sleep(READER_PAUSE_MS);
      for (let at = chunk.indexOf('\n'); at >= 0; at = chunk.indexOf('\n', at + 1)) lineCount += 1;
    }
    const [usage, [code]] = await ended;
    expect([code, lineCount]).toEqual([0, HOSTS.length * BATCH_COUNT * LINES_PER_BATCH]);
    expect((usage as { peakKb: number }).peakKb * 1024).toBeLessThan(PEAK_BYTES_MAX);
  },
);
