// Tests which copies of its windows a node deletes as it exits.

import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { ExitName } from '../../../node/base/errors.ts';
import type { NodeState } from '../../../node/core/state.ts';
import { hasNothingToReplay, removeSpools } from '../../../node/runtime/spool-removal.ts';
import { BATCH_LOG_FILE } from '../../../node/runtime/statistics/replica-runner.ts';

const COMPLETE_END = {
  phase: 'sealed',
  exit: 'pass' as ExitName,
  sealedExit: 'pass' as ExitName,
  isReportComplete: true,
  confirmed: { by: 'seed', upTo: 10 } as NodeState['windows']['confirmed'],
};

it.each<[string, Partial<typeof COMPLETE_END>, boolean, number]>([
  ['a complete report', {}, false, 9],
  ['a run that was not sealed', { phase: 'draining' }, true, 0],
  ['a full disk on this node', { exit: 'storageFailed' }, true, 0],
  ['a report that the coordinator could not write', { exit: 'stoppedByOperator', sealedExit: 'internalFault' }, true, 0],
  ['a report whose windows did not arrive', { isReportComplete: false }, true, 9],
  ['windows that the coordinator lacks', { confirmed: { by: 'seed', upTo: 4 } }, false, 4],
  ['a confirmation by a coordinator that did not write the report', { confirmed: { by: 'other', upTo: 10 } }, false, 0],
  ['no confirmation', { confirmed: null }, false, 0],
])('keeps what no report holds, after %s', async (_, changes, keepsBatchLog, removedUpTo) => {
  const { phase, exit, sealedExit, isReportComplete, confirmed } = { ...COMPLETE_END, ...changes };
  const dataFolder = mkdtempSync(join(tmpdir(), 'quilt-spools-'));
  onTestFinished(() => rmSync(dataFolder, { recursive: true, force: true }));
  writeFileSync(join(dataFolder, BATCH_LOG_FILE), 'batches');
  const removals: unknown[] = [];
  const store = { removeWindows: async (...range: unknown[]) => void removals.push(range) };
  const state = {
    chain: { phase, exit: sealedExit, decisions: ['other', 'seed'].map((author) => ({ kind: 'phase', author })) },
    config: { self: 'self' },
    coordinator: { node: confirmed?.by },
    owner: { windowLast: 10 },
    windows: { confirmed },
  };

  await removeSpools({ dataFolder, store }, state as unknown as NodeState, exit, isReportComplete);

  expect(existsSync(join(dataFolder, BATCH_LOG_FILE))).toBe(keepsBatchLog);
  expect(removals).toEqual(removedUpTo === 0 ? [] : [['self', 1, removedUpTo]]);
});

it.each([
  ['sealed', false, true],
  ['sealed', true, false],
  ['running', false, false],
])('knows whether a restart in the phase %s has nothing to replay, with a batch log: %s', (phase, hasBatchLog, expected) => {
  const dataFolder = mkdtempSync(join(tmpdir(), 'quilt-spools-'));
  onTestFinished(() => rmSync(dataFolder, { recursive: true, force: true }));
  if (hasBatchLog) writeFileSync(join(dataFolder, BATCH_LOG_FILE), 'batches');
  expect(hasNothingToReplay({ chain: { phase } } as NodeState, dataFolder)).toBe(expected);
});
