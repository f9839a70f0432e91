// Creates load node data folders whose spools already hold hours of windows. The windows are copies of one from a short
// real run, with consecutive numbers and times, and without load because no claim of the coming run covers them. Their
// requests have distinct names, so the report shows whether each window was counted exactly once.

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { monotonicNowMs } from '../../../../node/adapters/clock.ts';
import { loadOrMakeIdentity } from '../../../../node/adapters/identity.ts';
import { openStore } from '../../../../node/adapters/store.ts';
import type { Result } from '../../../../node/base/errors.ts';
import { createEntryCodec } from '../../../../node/core/codec/entry-codec.ts';
import { readWindows } from '../../../../node/runtime/run-folder.ts';
import type { ErrorCount, Window } from '../../../../node/stats/stats-types.ts';
import { decodeWindow, encodeWindow } from '../../../../node/stats/window-codec.ts';
import type { SwarmHarness } from '../../../lab/swarm-harness.ts';
import { startRecordingTarget } from '../../shared/recording-target.ts';
import { CHECKED_METRIC, recordWindows } from '../ingest-1000/recording.ts';
import { scenarioOf } from './swarm.ts';

export interface History {
  /** One folder per load node, to be copied. */
  readonly folders: readonly string[];
  readonly windowsPerNode: number;
  readonly windowBytes: number;
  /** Total requests in all windows. */
  readonly requests: number;
}

/** A small window (1 kB) comes from a node that sends HTTP requests, and a large one (11 kB) from a node that also runs calls. */
export type WindowSize = 'small' | 'large';
const CALLS_SECONDS = 8;
/** Each window has one error, because a voter's status shows the sum of each node's errors. */
const MARKER: ErrorCount = { side: 'target', group: 'users', cause: 'status-503', count: 1, example: 'a window of the history' };

function valueOrThrow<T>(result: Result<T>): T {
  if (!result.ok) throw new Error(result.problems.map(({ message }) => message).join('; '));
  return result.value;
}

async function recordSmallWindow(harness: SwarmHarness): Promise<Uint8Array> {
  const target = await startRecordingTarget();
  const runs = join(harness.folder, 'sample');
  const scenario = scenarioOf(target.url, 4, 3, 'history');
  const run = harness.start(['run', harness.writeScenario(scenario), '--nodes', '1', '--run-folder', runs, '--quiet']);
  await run.ended;
  await target.stop();
  if (!existsSync(runs)) throw new Error(`the sample run did not start:\n${run.text()}`);
  const folder = join(runs, readdirSync(runs, { withFileTypes: true }).find((entry) => entry.isDirectory())?.name ?? '');
  const [largest] = [...readWindows(folder)].sort((a, b) => b.frame.payload.byteLength - a.frame.payload.byteLength);
  if (largest === undefined) throw new Error(`the sample run has no windows:\n${run.text()}`);
  return largest.frame.payload;
}

async function recordWindow(harness: SwarmHarness, size: WindowSize): Promise<Window> {
  const payload =
    size === 'small' ? await recordSmallWindow(harness) : (await recordWindows(harness, CALLS_SECONDS)).replay(0, 1, 0, []).frame.payload;
  const window = valueOrThrow(decodeWindow(payload));
  return { ...window, durationMs: 1000, errors: [MARKER], load: [], health: { ...window.health, tainted: [] } };
}

export async function makeHistory(harness: SwarmHarness, loadNodes: number, windowsPerNode: number, size: WindowSize): Promise<History> {
  const window = await recordWindow(harness, size);
  const firstMs = monotonicNowMs() - windowsPerNode * window.durationMs;
  const frames = Array.from({ length: windowsPerNode }, (_, index) => ({
    number: index + 1,
    payload: encodeWindow({ ...window, number: index + 1, startMs: firstMs + index * window.durationMs }),
  }));
  const folders = Array.from({ length: loadNodes }, (_, index) => join(harness.folder, `history-${size}-${index}`));
  for (const folder of folders) {
    const { nodeId } = valueOrThrow(loadOrMakeIdentity(join(folder, 'node.key')));
    const store = valueOrThrow(
      await openStore({ folder: join(folder, 'store'), codec: createEntryCodec('history'), verifyEntry: () => false }),
    );
    await store.putWindows(nodeId, frames);
    await store.close();
  }
  const sums = window.series.map(({ metric, data }) => (metric === CHECKED_METRIC && data.kind === 'counter' ? data.sum : 0));
  const requests = loadNodes * windowsPerNode * sums.reduce((sum, each) => sum + each, 0);
  return { folders, windowsPerNode, windowBytes: frames[0]?.payload.byteLength ?? 0, requests };
}
