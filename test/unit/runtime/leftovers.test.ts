// Tests which node cleans up the target when the swarm cannot, and that a failed shutdown step prevents no other (P5).

import { expect, it, vi } from 'vitest';
import { type ExitName, fail } from '../../../node/base/errors.ts';
import type { RuntimeLog } from '../../../node/core/ports.ts';
import type { LeftMeetingsInit } from '../../../node/runtime/left-meetings.ts';
import { Leftovers } from '../../../node/runtime/leftovers.ts';
import type { NodeProcessInit } from '../../../node/runtime/node-contract.ts';
import { runShutdownSteps } from '../../../node/runtime/shutdown-steps.ts';
import { createManualRuntimeClock } from '../../../tools/sim/runtime/manual-runtime-clock.ts';
import { admitted, bye, type Change, down, released, SEALED, SET_UP, stateOf, TORN_DOWN } from '../../support/swarm/node-state.ts';

const ALL_LEFT = [released('a'), released('b'), bye('c')];
const LOCAL: Change = { config: { isLedBySeed: true } };

function spawnWorker(): never {
  throw new Error('no memory');
}

/** No other node responds. */
function leftoversOf(self: string, change: Change, run: object | null = null) {
  const state = stateOf(self, admitted('seed', 'witness'), SET_UP, change);
  const request = vi.fn(async (_node: string) => fail({ code: 'QUILT_UNREACHABLE', message: 'no route' }));
  const init = { state, clock: createManualRuntimeClock(), run: () => run, cipher: { decryptText: String } } as unknown as LeftMeetingsInit;
  return {
    request,
    leftovers: new Leftovers(init, { config: state.config, mesh: { request }, spawnWorker } as unknown as NodeProcessInit),
  };
}

it.each<[string, string, Change, ExitName, boolean]>([
  ['seed', 'all load nodes have left', ALL_LEFT, 'quorumLost', true],
  ['seed', 'a load node is only silent', [released('a'), released('b'), down('c')], 'quorumLost', false],
  ['seed', 'the run is sealed', [ALL_LEFT, SEALED], 'pass', false],
  ['seed', 'the swarm never formed', { chain: { roster: new Map() } }, 'quorumLost', false],
  ['seed', 'its local run breaks off', LOCAL, 'storageFailed', true],
  ['seed', 'its local run is stopped', LOCAL, 'stoppedByOperator', false],
  ['seed', 'it fails in a swarm that can continue', [], 'storageFailed', false],
  ['a', 'it fails in a local run', LOCAL, 'storageFailed', false],
  ['a', 'all others have left', [released('b'), bye('c'), bye('seed')], 'quorumLost', true],
  ['a', 'one of two seeds remains', [ALL_LEFT, bye('seed'), admitted('other', 'witness')], 'quorumLost', false],
  ['b', 'the teardown belongs to another node', [ALL_LEFT, bye('seed')], 'quorumLost', false],
])('node %s decides on a cleanup at its exit if %s', (self, _, change, exit, isDue) => {
  expect(leftoversOf(self, change).leftovers.isDueAtExit(exit)).toBe(isDue);
});

it.each<[string, string | null, Change, boolean]>([
  ['seed', null, [], true],
  ['seed', 'a', [], false],
  ['seed', null, TORN_DOWN, false],
  ['b', null, [], false],
])('node %s decides on a cleanup before the verdict if the teardown belongs to %s (%#)', (self, teardownNode, change, isDue) => {
  expect(leftoversOf(self, [change, { chain: { teardownNode } }]).leftovers.isDueBeforeVerdict()).toBe(isDue);
});

it.each<[string, Change, string[], string | null]>([
  ['seed', [], ['a', 'a'], 'no node finished the teardown'],
  ['a', bye('seed'), ['seed', 'seed'], 'no node finished the teardown'],
  ['seed', TORN_DOWN, [], null],
])('node %s sends one claim and one outcome for a cleanup that is due (%#)', async (self, change, recipients, teardownProblem) => {
  const { leftovers, request } = leftoversOf(self, change);
  await Promise.all([leftovers.remove(), leftovers.remove()]);
  expect([request.mock.calls.map(([node]) => node), leftovers.describe().teardownProblem]).toEqual([recipients, teardownProblem]);
});

it('allows time for its own teardown, and reports why that failed', async () => {
  const run = { bundle: {}, manifest: {}, scenario: { groups: [] }, plan: { shards: [], setup: { teardownMsMax: 5000 } } };
  const { leftovers } = leftoversOf('seed', { chain: { teardownNode: null } }, run);
  await leftovers.remove();
  expect([leftovers.msMax(), leftovers.describe().teardownProblem]).toEqual([65_000, 'the teardown could not start: no memory']);
});

it('begins no cleanup after it was stopped', async () => {
  const { leftovers, request } = leftoversOf('seed', []);
  leftovers.stop();
  await leftovers.remove();
  expect(request).not.toHaveBeenCalled();
});

it("allows time for another node's cleanup, and reports its outcome", () => {
  const { leftovers } = leftoversOf('seed', []);
  expect([leftovers.msMax(), leftoversOf('seed', { chain: { teardownNode: null } }).leftovers.msMax()]).toEqual([130_500, 60_000]);
  leftovers.respond('a', Buffer.from(JSON.stringify({ cleanup: { teardownProblem: 'HTTP 503', areMeetingsRemoved: true } })));
  expect(leftovers.describe().teardownProblem).toBe('HTTP 503');
});

it('runs the shutdown steps in sequence, and logs those that fail', async () => {
  const events: string[] = [];
  const log = { error: () => events.push('logged') } as unknown as RuntimeLog;
  await runShutdownSteps(log, [() => Promise.reject(new Error('disk full')), () => void events.push('next')]);
  expect(events).toEqual(['logged', 'next']);
});
