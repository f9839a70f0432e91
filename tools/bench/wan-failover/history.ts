// Data folders of load nodes whose spools already hold hours of windows. The windows are copies of one from a short real
// run, with consecutive numbers and times and without load, because no claim of the coming run covers them. Their
// requests have names of their own, so the report shows whether each window was counted exactly once.

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { loadOrMakeIdentity } from '../../../node/adapters/identity.ts';
import { openStore } from '../../../node/adapters/store.ts';
import type { Result } from '../../../node/base/errors.ts';
import type { Window } from '../../../node/report/stats-types.ts';
import { decodeWindow, encodeWindow } from '../../../node/report/window-codec.ts';
import { readWindows } from '../../../node/runtime/run-folder.ts';
import { createEntryCodec } from '../../../node/wire/entry-codec.ts';
import { startRecordingTarget } from '../kit/recording-target.ts';
import type { SwarmKit } from '../kit/swarm-kit.ts';
import { scenarioOf } from './swarm.ts';

export interface History {
  /** One for each load node, to be copied. */
  readonly folders: readonly string[];
  readonly windowsPerNode: number;
  readonly windowBytes: number;
  /** Of all windows together. */
  readonly requests: number;
}

export const HISTORY_REQUEST_PREFIX = 'history-';
/** One request name makes windows of about 1 kB. The large ones have the 11 kB of a node that runs calls. */
const REQUEST_NAMES = { small: 1, large: 24 } as const;
const ENDPOINTS = 4;
export type WindowSize = keyof typeof REQUEST_NAMES;

function valueOrThrow<T>(result: Result<T>): T {
  if (!result.ok) throw new Error(result.problems.map(({ message }) => message).join('; '));
  return result.value;
}

async function recordWindow(kit: SwarmKit, size: WindowSize): Promise<Window> {
  const target = await startRecordingTarget();
  const runs = join(kit.folder, `sample-${size}`);
  const names = Array.from({ length: REQUEST_NAMES[size] }, (_, index) => `${HISTORY_REQUEST_PREFIX}${index}`);
  const scenario = scenarioOf(target.url, ENDPOINTS, 3, names);
  const run = kit.start(['run', kit.writeScenario(scenario), '--nodes', '1', '--run-folder', runs, '--quiet']);
  await run.ended;
  await target.stop();
  if (!existsSync(runs)) throw new Error(`the sample run did not start:\n${run.text()}`);
  const folder = join(runs, readdirSync(runs, { withFileTypes: true }).find((entry) => entry.isDirectory())?.name ?? '');
  const [largest] = [...readWindows(folder)].sort((a, b) => b.frame.payload.byteLength - a.frame.payload.byteLength);
  if (largest === undefined) throw new Error(`the sample run has no windows:\n${run.text()}`);
  const window = valueOrThrow(decodeWindow(largest.frame.payload));
  return { ...window, durationMs: 1000, errors: [], load: [], health: { ...window.health, tainted: [] } };
}

export async function makeHistory(kit: SwarmKit, loadNodes: number, windowsPerNode: number, size: WindowSize): Promise<History> {
  const window = await recordWindow(kit, size);
  const firstMs = monotonicNowMs() - windowsPerNode * window.durationMs;
  const frames = Array.from({ length: windowsPerNode }, (_, index) => ({
    number: index + 1,
    payload: encodeWindow({ ...window, number: index + 1, startMs: firstMs + index * window.durationMs }),
  }));
  const folders = Array.from({ length: loadNodes }, (_, index) => join(kit.folder, `history-${size}-${index}`));
  for (const folder of folders) {
    const { nodeId } = valueOrThrow(loadOrMakeIdentity(join(folder, 'node.key')));
    const store = valueOrThrow(
      await openStore({ folder: join(folder, 'store'), codec: createEntryCodec('history'), verifyEntry: () => false }),
    );
    await store.putWindows(nodeId, frames);
    await store.close();
  }
  const sums = window.series.map(({ metric, data }) => (metric === 'http_reqs' && data.kind === 'counter' ? data.sum : 0));
  const requests = loadNodes * windowsPerNode * sums.reduce((sum, each) => sum + each, 0);
  return { folders, windowsPerNode, windowBytes: frames[0]?.payload.byteLength ?? 0, requests };
}
