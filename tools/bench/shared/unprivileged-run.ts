// Runs the program as a new user would: without root, which could raise its priority, and in an empty home folder.

import { chmodSync, chownSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { out } from '../../../node/adapters/terminal.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { kill, type SwarmHarness } from '../../lab/swarm-harness.ts';
import type { Installation } from './installation.ts';

const NOBODY = 65534;
const RUN_MS_MAX = 180_000;

export interface UnprivilegedRun {
  readonly label: string;
  readonly args: readonly string[];
  /** A command prefix, such as taskset. */
  readonly inside?: readonly string[];
  /** Returns further measurements for the run's line. It is not called if the run wrote no summary. */
  readonly inspect: (summary: Summary, runFolder: string) => string;
}

function describeTaints({ integrity: { windows, windowsTainted, taintedReasons } }: Summary): string {
  const causes = Object.entries(taintedReasons).map(([cause, count]) => `${cause}: ${count}`);
  return `${windowsTainted} of ${windows} node-seconds tainted${causes.length === 0 ? '' : ` (${causes.join(', ')})`}`;
}

/** Prints one line, and returns whether the run passed. The folder of a failed run is kept, with its output. */
export async function runUnprivileged(
  harness: SwarmHarness,
  build: Installation,
  { label, args, inside = [], inspect }: UnprivilegedRun,
): Promise<boolean> {
  const home = mkdtempSync(join(tmpdir(), 'quilt-user-'));
  const isRoot = process.getuid?.() === 0;
  if (isRoot) {
    chmodSync(harness.folder, 0o755);
    chownSync(home, NOBODY, NOBODY);
  }
  const dropRoot = isRoot ? ['setpriv', `--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups'] : [];
  const atHome = ['env', `--chdir=${home}`, '--unset=XDG_RUNTIME_DIR', '--unset=XDG_CACHE_HOME', `HOME=${home}`, `TMPDIR=${home}`];
  const run = harness.start([...args, '--strict-taint', '--quiet', '--run-folder', 'runs'], {
    ...build,
    inside: [...dropRoot, ...atHome, ...inside],
  });
  const timeout = setTimeout(() => kill(run.pid), RUN_MS_MAX);
  await run.ended;
  clearTimeout(timeout);
  writeFileSync(join(home, 'output.log'), run.text());

  const runFolder = join(home, 'runs/latest');
  const summaryPath = join(runFolder, 'summary.json');
  const summary: Summary | null = existsSync(summaryPath) ? JSON.parse(readFileSync(summaryPath, 'utf8')) : null;
  const details = summary === null ? 'no summary' : `${describeTaints(summary)}; ${inspect(summary, runFolder)}`;
  const hasPassed = run.exitCode() === 0 && summary !== null;
  out(`${label}: exit ${run.exitCode() ?? 'by a signal'}; ${details}${hasPassed ? '' : `; kept in ${home}`}`);
  if (hasPassed) rmSync(home, { recursive: true, force: true });
  return hasPassed;
}
