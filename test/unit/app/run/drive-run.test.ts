// Tests run orchestration around the node: the result is printed without waiting for instance termination, a hopeless
// wait is aborted with its reason, and SIGTERM limits the drain time.

import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { makeSwarm } from '../../../../node/app/control/operator.ts';
import { finish } from '../../../../node/app/finish.ts';
import type { RunFlags } from '../../../../node/app/options/run-flags.ts';
import type { Seed } from '../../../../node/app/run/compose-seed.ts';
import { driveRun, type ManagedNodes } from '../../../../node/app/run/drive-run.ts';
import type { PreparedRun } from '../../../../node/app/run/prepare-run.ts';
import { openNodeConsole } from '../../../../node/console/node-console.ts';
import { exitOfSignal } from '../../../../node/core/node.ts';
import type { NodeExit } from '../../../../node/runtime/node-contract.ts';

const SIGNAL_NAMES = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
let stderrText: string;
let before: Map<string, readonly unknown[]>;
beforeEach(() => {
  vi.useFakeTimers();
  stderrText = '';
  before = new Map(SIGNAL_NAMES.map((name) => [name, process.listeners(name)]));
  vi.spyOn(process.stderr, 'write').mockImplementation((text) => {
    stderrText += text;
    return true;
  });
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
  for (const name of SIGNAL_NAMES) for (const listener of addedListeners(name)) process.removeListener(name, listener);
});
const addedListeners = (name: (typeof SIGNAL_NAMES)[number]) => process.listeners(name).filter((each) => !before.get(name)?.includes(each));
/** Delivers a signal only to the listeners that the run installed. */
const signal = (name: (typeof SIGNAL_NAMES)[number]): void => {
  for (const listener of addedListeners(name)) listener(name);
};

const policies = { onNodeLoss: 'continue', onCoordinatorLoss: 'terminate' };
const scenario = { name: 'x', targets: {}, groups: [], meetings: null, secrets: { values: [] }, policies, deadlineMs: 1, setupMsMax: 1 };
const prepared = { scenario, plan: { hash: 'h', shards: [] }, takeBundle: () => new Uint8Array() } as unknown as PreparedRun;

function startRun(overrides: Partial<ManagedNodes>, plays: readonly object[] = [], { flags = {}, hasDefaultDeadline = false } = {}) {
  const exited = Promise.withResolvers<NodeExit>();
  const node = {
    putBundle: () => 'h',
    submitCommand: vi.fn(),
    onReport() {},
    signal: (...[mode, reason]: Parameters<typeof exitOfSignal>) => exited.resolve(exitOfSignal(mode, reason)),
    status: () => ({ nodes: [], phase: 'running', plays }),
    report: () => null,
  };
  const interrupts: string[] = [];
  const ended = Promise.withResolvers<void>();
  const seed = { node, exited: exited.promise, swarm: makeSwarm() } as unknown as Seed;
  const managedNodes: ManagedNodes = {
    stopMsMax: 20_000,
    interrupted: (count, hasLeft) => interrupts.push(`${count}${hasLeft ? ' after it left' : ''}`),
    end: () => ended.promise,
    ...overrides,
  };
  const run = driveRun(
    {
      seed,
      prepared: { ...prepared, scenario: { ...prepared.scenario, hasDefaultDeadline } },
      folder: '/nonexistent',
      flags: { quiet: true, out: [], ...flags } as unknown as RunFlags,
      managed: managedNodes,
    },
    openNodeConsole,
  );
  return { run, exited, ended, interrupts, node };
}

it('prints the result while instances are still terminating', async () => {
  const { run, exited, ended, interrupts } = startRun({});
  await vi.advanceTimersByTimeAsync(0);
  exited.resolve({ exit: 'pass', message: 'completed' });
  await vi.advanceTimersByTimeAsync(0);
  expect(stderrText).toContain('no report: completed');
  signal('SIGINT');
  expect(interrupts).toEqual(['1 after it left']);
  ended.resolve();
  expect(await run).toBe('pass');
});

it('exits with 114 without a report if a host has not confirmed healing, whatever fails afterward', async () => {
  onTestFinished(() => {
    process.exitCode = undefined;
  });
  const hosts = [{ name: 'db', state: 'unconfirmed', why: '', commands: ['quilt-swarm heal --here'] }];
  const { run, exited, ended } = startRun({}, [{ name: 'paused', round: null, hosts }]);
  exited.resolve({ exit: 'internalFault', message: 'the report could not be written' });
  ended.resolve();
  expect(await run).toBe('faultNotReverted');
  expect(stderrText).toMatch(/MAY STILL BE BROKEN: paused on db.*\nquilt-swarm heal --here\n/);
  finish('teardownFailed');
  expect(process.exitCode).toBe(114);
});

it.each(['SIGTERM', 'SIGINT'] as const)('counts the double %s of `timeout` as one, and a later one as the second', async (name) => {
  const { interrupts } = startRun({});
  await vi.advanceTimersByTimeAsync(0);
  signal(name);
  signal(name);
  expect(interrupts).toEqual(['1']);
  await vi.advanceTimersByTimeAsync(2000);
  signal(name);
  expect(interrupts).toEqual(['1', '2']);
});

it('aborts a hopeless wait with the given reason', async () => {
  const { run, ended } = startRun({ watch: (_print, giveUp) => giveUp({ exit: 'capacityNeverReached', message: 'a machine ended' }) });
  ended.resolve();
  expect(await run).toBe('capacityNeverReached');
  expect(stderrText).toContain('no report: a machine ended');
});

it.each([
  ['SIGTERM', 4_000, ['1', '2']],
  ['SIGINT', 60_000, ['1']],
] as const)('after %s drains for as long as the signal allows', async (name, waitedMs, expected) => {
  const { run, exited, ended, interrupts } = startRun({ sigtermDrainMs: 4_000 });
  await vi.advanceTimersByTimeAsync(0);
  signal(name);
  await vi.advanceTimersByTimeAsync(waitedMs - 1);
  expect(interrupts).toEqual(['1']);
  await vi.advanceTimersByTimeAsync(1);
  expect(interrupts).toEqual(expected);
  exited.resolve({ exit: 'stoppedByOperator', message: 'stopped' });
  ended.resolve();
  expect(await run).toBe('stoppedByOperator');
});

it.each([
  [{ hasDefaultDeadline: true, flags: { joinWithin: 600_000 } }, 600_001],
  [{ hasDefaultDeadline: false, flags: { joinWithin: 600_000 } }, 1],
  [{ hasDefaultDeadline: true, flags: { joinWithin: 600_000, maxRunTime: 7 } }, 7],
])('adds the time for booting only to the default time limit: %j', async (options, wallMsMax) => {
  const { run, exited, ended, node } = startRun({}, [], options);
  exited.resolve({ exit: 'pass', message: 'completed' });
  ended.resolve();
  await run;
  expect(node.submitCommand.mock.calls).toMatchObject([[{ order: { manifest: { wallMsMax } } }]]);
});
