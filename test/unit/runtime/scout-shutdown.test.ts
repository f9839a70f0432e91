// Ends a scout's node process on a manual clock while its logs cannot be delivered. It must heal as early as one without logs.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ok } from '../../../node/base/errors.ts';
import type { SignalMode } from '../../../node/core/events.ts';
import { LogOutbox } from '../../../node/faults/scout/logs/log-outbox.ts';
import { ReleasedLog } from '../../../node/faults/scout/logs/released-log.ts';
import { parseScoutFile } from '../../../node/faults/scout/scout-file.ts';
import { startNode } from '../../../node/runtime/node-process.ts';
import { openRunFolder } from '../../../node/runtime/run-folder.ts';
import { createManualRuntimeClock } from '../../../tools/sim/runtime/manual-runtime-clock.ts';
import { configOf, createStory, manifestOf, signedForTests } from '../../support/swarm/story.ts';
import { unwrap } from '../../support/unwrap.ts';

const STEP_MS = 100;
const SHUTDOWN_MS_MAX = 120_000;
const NO_BYTES = new Uint8Array();
const ignore = (): void => {};
const resolved = async (): Promise<void> => {};
const unexpected = (): never => expect.unreachable();

/** Returns the log of a swarm that has been given a run. */
function entriesOfRun() {
  const story = createStory(1);
  story.dispatch('seed', { type: 'order', order: signedForTests({ order: 'manifest', manifest: manifestOf() }) });
  story.until(1000);
  return [...story.nodes.get('seed')!.log.authors.values()].flat();
}

/** Starts a scout whose seed never answers, and returns how long after the signal it healed and exited. */
async function shutDown(mode: SignalMode, hasLogs: boolean): Promise<{ healedMs: number; exitedMs: number }> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-scout-shutdown-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const clock = createManualRuntimeClock();
  const logs = hasLogs ? { app: { file: join(folder, 'app.log'), upload: true } } : {};
  const scoutFile = unwrap(parseScoutFile(JSON.stringify({ watch: { logs } }), 'scout.yaml'));
  const times = { healedMs: Number.NaN, exitedMs: Number.NaN };
  const close = async (): Promise<void> => {
    times.healedMs = clock.nowMs();
  };
  const isSent = async (): Promise<boolean> => true;
  const node = startNode({
    swarmId: 'swarm',
    swarmKey: new Uint8Array(32),
    privateKey: new Uint8Array(32),
    config: configOf('scout0', 1),
    restored: { entries: entriesOfRun(), windowLast: 0 },
    clock,
    log: { info: ignore, warn: ignore, error: ignore, flush: ignore, tail: () => [] },
    mesh: {
      self: 'scout0',
      peers: () => ['seed'],
      counters: () => ({}),
      learn: ignore,
      stop: resolved,
      dial: async () => ok(null),
      publish: isSent,
      send: isSent,
      sendDelivery: isSent,
      request: () => new Promise<never>(ignore),
    },
    store: {
      appendOwn: resolved,
      appendReplicated: resolved,
      putWindows: resolved,
      removeWindows: resolved,
      windows: async () => [],
      onFailure: ignore,
      close: resolved,
    },
    codec: {
      encodeGossip: () => NO_BYTES,
      encodeMessage: () => NO_BYTES,
      encodeEntries: () => [],
      decodeGossip: unexpected,
      decodeMessage: unexpected,
    },
    verifyEntry: () => true,
    dataFolder: folder,
    runFolder: openRunFolder(folder),
    spawnWorker: unexpected,
    workerCount: 0,
    openFilesMax: 1024,
    readScenario: unexpected,
    renderSummary: () => '',
    ownSeries: () => [],
    scout: {
      executor: { preflight: async () => null, apply: ignore, heal: ignore, renew: ignore, close },
      addresses: [],
      logs: new LogOutbox(scoutFile.watch.logs, ignore),
    },
  });
  let message = '';
  void node.exited.then((exit) => {
    [times.exitedMs, message] = [clock.nowMs(), exit.exit === 'internalFault' ? exit.message : ''];
  });
  await clock.advance(1000);
  const signaledMs = clock.nowMs();
  node.signal(mode);
  while (Number.isNaN(times.exitedMs) && clock.nowMs() < signaledMs + SHUTDOWN_MS_MAX) await clock.advance(STEP_MS);
  expect(message).toBe('');
  return { healedMs: times.healedMs - signaledMs, exitedMs: times.exitedMs - signaledMs };
}

it.each<[string, SignalMode, () => Promise<void>]>([
  ["the seed does not fetch a log's last lines", 'leave', resolved],
  ['the disk of a log hangs', 'leave', () => new Promise(ignore)],
  ['the disk of a log hangs, and the scout is told to stop at once', 'now', () => new Promise(ignore)],
])('heals without delay if %s', async (_name, mode, read) => {
  const spy = vi.spyOn(ReleasedLog.prototype, 'read').mockImplementation(read);
  onTestFinished(() => spy.mockRestore());
  const [withoutLogs, withLogs] = [await shutDown(mode, false), await shutDown(mode, true)];
  expect(withoutLogs.healedMs).toBeGreaterThanOrEqual(0);
  expect(withLogs.healedMs).toBe(withoutLogs.healedMs);
  // The scout did wait for its logs, but only afterward.
  expect(withLogs.exitedMs - withLogs.healedMs).toBeGreaterThanOrEqual(2000);
});
