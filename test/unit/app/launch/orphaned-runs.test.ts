// Tests which runs `reap` selects, and that it forgets a run only when every provider has confirmed its end (P5).

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import type { Cloud } from '../../../../bootstrap/cloud.ts';
import type { FleetRegion } from '../../../../bootstrap/fleet-record.ts';
import type { LaunchRecord } from '../../../../bootstrap/launch-journal.ts';
import type { LaunchJournals } from '../../../../bootstrap/launch-journals.ts';
import { currentLauncher } from '../../../../bootstrap/launcher.ts';
import { classifyRun, type TaggedRun } from '../../../../bootstrap/orphaned-runs.ts';
import { runCommand } from '../../../../node/app/finish.ts';
import { openJournals } from '../../../../node/app/launch/clouds.ts';
import { type CloudOpener, reapRun, scanForRuns, toOrphanCandidate } from '../../../../node/app/launch/orphaned-runs.ts';
import { watchRuns } from '../../../../node/app/launch/reap-watch.ts';
import { fail, ok, type Result } from '../../../../node/base/errors.ts';
import { command as reapCommand } from '../../../../node/cli/commands/reap.ts';
import { memoryCloud } from '../../../support/clouds/memory.ts';

const PLACE = { cloud: 'one', region: 'here' };
const RECORD: LaunchRecord = { runId: 'r1', expiresWallMs: 0, places: [PLACE] };
const ERROR = { code: 'QUILT_CLOUD_BROKE', message: 'failed', cause: 'permission' } as const;
const tagged = (expiresWallMs: number): TaggedRun => ({
  runId: 'r1',
  place: PLACE,
  expiresWallMs,
  machines: 1,
  addresses: 0,
  groups: 0,
  disks: 0,
});

let journals: LaunchJournals;

beforeEach(() => {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-reap-'));
  vi.stubEnv('XDG_STATE_HOME', folder);
  vi.spyOn(process, 'cwd').mockReturnValue(folder);
  vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    vi.restoreAllMocks();
    process.exitCode = undefined;
    rmSync(folder, { recursive: true });
  });
  journals = openJournals();
  expect(
    journals.folders.filter((each) => !each.startsWith(folder)),
    'no real launch can be reaped',
  ).toEqual([]);
});

/** Only the provider `one` can be opened. */
function openerOf(overrides: Partial<Cloud>): CloudOpener {
  const cloud = { ...memoryCloud({ capacity: 0 }), ...overrides };
  const fleet = { clouds: new Map([['one', cloud]]), journal: journals, sleep: async () => {}, wallNowMs: () => 0 };
  return async ([name]) => (name === 'one' ? ok({ fleet, cloudOf: () => cloud, typeOf: () => expect.unreachable() }) : fail(ERROR));
}

it.each([
  [[], ['active', 'detached', 'elsewhere']],
  [['--all'], ['elsewhere']],
  [['active'], ['abandoned', 'detached', 'elsewhere', 'expired']],
])('with the arguments %j, leaves the runs %j', async (argv, remaining) => {
  const launcher = currentLauncher();
  const dead = { ...launcher, startTicks: 'earlier' };
  const records = {
    expired: { expiresWallMs: 0 },
    abandoned: { launcher: dead },
    detached: { launcher: dead, outlivesLauncher: true },
    active: { launcher },
    elsewhere: { launcher: { ...launcher, folder: join(launcher.folder, 'other') } },
  };
  for (const [runId, fields] of Object.entries(records)) journals.write({ runId, expiresWallMs: Date.UTC(3000), places: [], ...fields });
  expect(await runCommand(reapCommand(), argv)).toBe(0);
  expect(journals.read().records.map(({ runId }) => runId)).toEqual(remaining);
});

it('lets a run expire five minutes after its latest tag', () => {
  const run = toOrphanCandidate('r1', undefined, [tagged(1000), tagged(0)]);
  expect([classifyRun(run, 300_999), classifyRun(run, 301_000)]).toEqual(['active', 'expired']);
});

it.each<[string, Partial<Cloud>, number]>([
  ['instances that cannot be listed', { list: async () => fail(ERROR) }, 0],
  ['a wrong clock', { clockAheadMs: () => 3_600_000 }, 0],
  ['a zone that cannot be listed', { list: async () => ({ ...ok([]), unreachable: [ERROR] }) }, 1],
  ['addresses that cannot be listed', { listNetworkResources: async () => fail(ERROR) }, 1],
])('reports a scan with %s', async (_, cloud, scannedCount) => {
  const { scanned, problems } = await scanForRuns([PLACE], journals, openerOf(cloud));
  expect([scanned.length, problems.length]).toEqual([scannedCount, 1]);
});

it.each<[string, FleetRegion[], Result<string>, TaggedRun[], boolean]>([
  ['one of two providers fails', [PLACE, { ...PLACE, cloud: 'two' }], ok('111'), [], true],
  ['the account is unknown', [{ ...PLACE, account: '111' }], fail(ERROR), [], false],
  ['the account differs', [{ ...PLACE, account: '111' }], ok('222'), [], false],
  ['the run was found in another account', [{ ...PLACE, account: '111' }], ok('222'), [tagged(0)], true],
])('keeps the record if %s', async (_, places, account, found, terminates) => {
  const record = { ...RECORD, places };
  journals.write(record);
  const terminate = vi.fn(async () => ({ terminated: [], errors: [] }));
  const problems = await reapRun(
    toOrphanCandidate('r1', record, found),
    journals,
    openerOf({ terminate, account: async () => account }),
    () => {},
  );
  expect([problems.length, journals.read().records, terminate.mock.calls.length > 0]).toEqual([1, [record], terminates]);
});

it.each<[TaggedRun[], LaunchRecord['account']]>([
  [[], { PROFILE: 'test' }],
  [[tagged(0)], undefined],
])('requires the recorded account variables unless it has found the run: %j', async (found, expected) => {
  const open = vi.fn(openerOf({}));
  await reapRun(toOrphanCandidate('r1', { ...RECORD, account: { PROFILE: 'test' } }, found), journals, open, () => {});
  expect(open.mock.calls[0]?.[1]?.account).toEqual(expected);
});

it('as a watcher, runs at most 20 teardowns, one per expired run', async () => {
  const abandoned = { ...RECORD, expiresWallMs: 1, launcher: { ...currentLauncher(), startTicks: 'earlier' } };
  const records: LaunchRecord[] = [abandoned, { ...RECORD, runId: 'expired' }];
  const open = vi.fn<CloudOpener>(() => new Promise(() => {}));
  const stop = new AbortController();
  const teardowns: number[] = [];
  const sleep = async (): Promise<void> => {
    teardowns.push(open.mock.calls.length);
    if (teardowns.length === 2) for (let index = 0; index < 20; index++) records.push({ ...RECORD, runId: `more${index}` });
    if (teardowns.length === 3) stop.abort();
  };
  const recorded = { ...journals, read: () => ({ records, problems: [] }) };
  await watchRuns({ places: [], everyMs: 1, journals: recorded, open, wallNowMs: () => 0, sleep, emit() {} }, stop.signal);
  expect(teardowns).toEqual([1, 1, 20]);
});
