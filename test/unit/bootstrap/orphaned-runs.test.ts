// Tests which runs may be reaped by a process that did not launch them, and how a dead launcher is detected.

import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import type { Instance, NetworkResource } from '../../../bootstrap/cloud.ts';
import { currentLauncher, type Launcher, stateOfLauncher } from '../../../bootstrap/launcher.ts';
import {
  CLOCK_SKEW_ALLOWANCE_MS,
  classifyRun,
  groupTaggedResources,
  type RunExpiryInfo,
  type RunExpiryState,
} from '../../../bootstrap/orphaned-runs.ts';
import { CLOCK_SKEW_MS_MAX, checkClockSkew } from '../../../bootstrap/provider-clock.ts';
import { formatReapEvent, skippedEvent } from '../../../node/app/launch/reap-events.ts';
import { memoryCloud } from '../../support/clouds/memory.ts';

const NOW = 1_900_000_000_000;

describe('a possibly abandoned run', () => {
  const cases: readonly [string, Partial<RunExpiryInfo>, RunExpiryState][] = [
    ['recorded locally, at its expiry', { recordedEndMs: NOW }, 'expired'],
    ['recorded locally, before its expiry', { recordedEndMs: NOW + 1 }, 'active'],
    ['whose launcher is running', { recordedEndMs: NOW + 1, launcher: 'alive' }, 'active'],
    ['whose launcher died', { recordedEndMs: NOW + 1, launcher: 'gone' }, 'abandoned'],
    ['whose launcher is still running after the expiry, possibly due to clock skew', { recordedEndMs: NOW, launcher: 'alive' }, 'active'],
    ['tagged as long expired while its launcher is running', { taggedEndMs: 0, launcher: 'alive' }, 'active'],
    ['tagged with an expiry within the clock skew allowance', { taggedEndMs: NOW - CLOCK_SKEW_ALLOWANCE_MS + 1 }, 'active'],
    ['tagged with an expiry beyond the clock skew allowance', { taggedEndMs: NOW - CLOCK_SKEW_ALLOWANCE_MS }, 'expired'],
    ['without an expiry', {}, 'no-expiry'],
  ];
  it.each(cases)('%s', (_title, overrides, expectedState) => {
    expect(classifyRun({ recordedEndMs: null, taggedEndMs: null, launcher: 'unknown', ...overrides }, NOW)).toBe(expectedState);
  });
});

it('uses the latest expiry tag of any resource, and ignores terminated instances', () => {
  const instance = (runId: string, state: Instance['state'], expiresWallMs: number | null): Instance => ({
    id: 'i-1',
    runId,
    orderId: 'o-0',
    expiresWallMs,
    region: 'here',
    zone: null,
    machineType: 'small',
    market: 'on-demand',
    state,
    publicAddress: null,
    privateAddress: null,
  });
  const networkResources: readonly NetworkResource[] = [
    { kind: 'address', id: 'a-1', runId: 'r1', expiresWallMs: 7 },
    { kind: 'group', id: 'g-1', runId: 'r2', expiresWallMs: null },
    { kind: 'disk', id: 'd-1', runId: 'r2', expiresWallMs: null },
  ];
  const place = { cloud: 'aws', region: 'here' };
  const instances = [instance('r1', 'running', 5), instance('r1', 'stopping', null), instance('r1', 'gone', 9), instance('r3', 'gone', 9)];
  expect(groupTaggedResources(place, instances, networkResources)).toEqual([
    { runId: 'r1', place, expiresWallMs: 7, machines: 2, addresses: 1, groups: 0, disks: 0 },
    { runId: 'r2', place, expiresWallMs: null, machines: 0, addresses: 0, groups: 1, disks: 1 },
  ]);
});

it("rejects a local clock that is far from the provider's", () => {
  const place = { cloud: 'aws', region: 'here' };
  const skewProblemOf = (aheadMs: number | null) => checkClockSkew(place, { ...memoryCloud({ capacity: 1 }), clockAheadMs: () => aheadMs });
  expect([skewProblemOf(null), skewProblemOf(CLOCK_SKEW_MS_MAX), skewProblemOf(-CLOCK_SKEW_MS_MAX)]).toEqual([null, null, null]);
  expect(skewProblemOf(-3_600_000)?.message).toContain("this computer's clock is 3600 s behind that of aws here");
  expect(2 * CLOCK_SKEW_MS_MAX).toBeLessThan(CLOCK_SKEW_ALLOWANCE_MS);
});

it.each([
  [{ launcher: 'alive' }, 'its launcher is still running'],
  [{ recordedEndMs: NOW + 1 }, 'its instances may run until 2030-03-17T17:46:40.001Z'],
  [{ taggedEndMs: NOW }, 'it expired at 2030-03-17T17:46:40.000Z, but has 5m of grace'],
  [{}, 'it has no known expiry'],
] as const)('explains why a run with %j is skipped', (overrides, expectedText) => {
  const run = {
    runId: 'r1',
    places: [],
    record: null,
    seenAt: [],
    recordedEndMs: null,
    taggedEndMs: null,
    launcher: 'unknown',
    ...overrides,
  } as const;
  expect(formatReapEvent(skippedEvent(run, NOW))).toContain(`run r1 is skipped: ${expectedText}`);
});

describe('a launcher', () => {
  const here: Launcher = { ...currentLauncher(), machine: 'this one' };
  const { pid: endedPid } = spawnSync(process.execPath, ['--version']);
  const cases: readonly [string, Partial<Launcher>, string][] = [
    ['is alive while its process is', {}, 'alive'],
    ['is gone when its process has exited', { pid: endedPid, startTicks: '1' }, 'gone'],
    ['is gone when its PID was reused', { startTicks: '1' }, 'gone'],
    ['is gone after a reboot', { boot: 'before' }, 'gone'],
    ['is unknown on another computer', { boot: 'other', machine: 'other' }, 'unknown'],
    ['is unknown on a computer without a machine ID', { boot: 'other', machine: '' }, 'unknown'],
    ['is unknown in another container', { processSpace: 'pid:[1]', pid: endedPid }, 'unknown'],
  ];
  it.each(cases)('%s', (_title, changes, state) => {
    expect(stateOfLauncher({ ...here, ...changes }, here)).toBe(state);
  });
});
