// Tests `reap --watch` with in-memory clouds and a manual clock. Expired runs are terminated and reported, and
// unexpired runs are never touched. A failing provider blocks neither the other providers nor the next scan.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { CloudLaunchRequest } from '../../../../bootstrap/cloud.ts';
import { combineJournals, type LaunchJournals } from '../../../../bootstrap/launch-journals.ts';
import { CLOCK_SKEW_ALLOWANCE_MS } from '../../../../bootstrap/orphaned-runs.ts';
import type { CloudOpener } from '../../../../node/app/launch/orphaned-runs.ts';
import { formatReapEvent, type ReapEvent } from '../../../../node/app/launch/reap-events.ts';
import { watchRuns } from '../../../../node/app/launch/reap-watch.ts';
import { fail, ok } from '../../../../node/base/errors.ts';
import { type MemoryCloud, memoryCloud } from '../../../support/clouds/memory.ts';

const START = 1_900_000_000_000;
const EVERY_MS = 300_000;
const never = new AbortController().signal;
const places = [
  { cloud: 'one', region: 'here' },
  { cloud: 'two', region: 'here' },
];

let folder: string;
let journals: LaunchJournals;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'quilt-watch-'));
  journals = combineJournals([folder], ({ message }) => {
    throw new Error(message);
  });
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const launchRequest = (runId: string, expiresWallMs: number): CloudLaunchRequest => ({
  runId,
  orderId: `${runId}-0`,
  expiresWallMs,
  region: 'here',
  zones: [],
  machineTypes: ['small'],
  count: 2,
  image: null,
  userData: '',
  markets: ['on-demand'],
  address: 'ephemeral',
  meshPort: 4001,
  wallMsMax: 60_000,
});

/** Runs `scans` scans, `EVERY_MS` apart, and calls `before` with the zero-based index of each. Returns the messages of each scan. */
async function runScans(clouds: Readonly<Record<string, MemoryCloud>>, scans: number, before = (_scan: number): void => {}) {
  const messages: ReapEvent[][] = [[]];
  const stop = new AbortController();
  const open: CloudOpener = async (names) => {
    const [name = ''] = names;
    const cloud = clouds[name];
    if (cloud === undefined) return fail({ code: 'QUILT_CLOUD_CREDENTIALS', message: `no credentials for ${name}` });
    const fleet = { clouds: new Map([[name, cloud]]), journal: journals, sleep: async () => {}, wallNowMs: () => START };
    return ok({ fleet, cloudOf: () => cloud, typeOf: () => expect.fail('typeOf must not be called') });
  };
  before(0);
  await watchRuns(
    {
      places,
      everyMs: EVERY_MS,
      journals,
      open,
      wallNowMs: () => START + (messages.length - 1) * EVERY_MS,
      emit: (event) => void messages.at(-1)?.push(event),
      async sleep(ms) {
        expect(ms).toBe(EVERY_MS);
        // Let pending terminations finish before the next scan.
        await new Promise((resume) => setImmediate(resume));
        if (messages.length === scans) stop.abort(new Error('enough'));
        stop.signal.throwIfAborted();
        before(messages.length);
        messages.push([]);
      },
    },
    stop.signal,
  );
  return messages.map((events) => events.map(formatReapEvent));
}

const runIdsOf = ({ machines }: MemoryCloud): string[] => [...new Set([...machines.values()].map(({ runId }) => runId))];

it('terminates expired runs on each scan, and no others', async () => {
  const clouds = { one: memoryCloud({ capacity: 9 }), two: memoryCloud({ capacity: 9 }) };
  await clouds.one.launch(launchRequest('rold', START - CLOCK_SKEW_ALLOWANCE_MS), never);
  await clouds.one.launch(launchRequest('rsoon', START), never);
  await clouds.two.launch(launchRequest('rlong', START + 10 * EVERY_MS), never);
  const seen: string[][] = [];
  const messages = await runScans(clouds, 3, () => seen.push([...runIdsOf(clouds.one), ...runIdsOf(clouds.two)]));
  expect(seen).toEqual([['rold', 'rsoon', 'rlong'], ['rsoon', 'rlong'], ['rlong']]);
  expect(messages[0]).toContain('run rold: nothing is left in one here');
  expect(messages[0]).toContain(
    'run rold: its instances were terminated without fetching its report: this computer does not have its run folder',
  );
  expect(messages[1]).toContain('run rsoon: nothing is left in one here');
  expect(messages.flat().filter((line) => line.startsWith('run rlong is skipped'))).toHaveLength(3);
});

it('terminates recorded runs in regions that were not specified, then removes their records', async () => {
  const clouds = { one: memoryCloud({ capacity: 9 }), two: memoryCloud({ capacity: 9 }), three: memoryCloud({ capacity: 9 }) };
  await clouds.three.launch(launchRequest('r3', START), never);
  journals.write({ runId: 'r3', expiresWallMs: START, places: [{ cloud: 'three', region: 'here' }] });
  await runScans(clouds, 1);
  expect([runIdsOf(clouds.three), journals.read().records]).toEqual([[], []]);
});

it('does not treat an empty list from another account as a terminated run, and terminates it with the right account', async () => {
  const account111 = memoryCloud({ capacity: 9, account: '111' });
  await account111.launch(launchRequest('r3', START), never);
  const record = { runId: 'r3', expiresWallMs: START, places: [{ cloud: 'three', region: 'here', account: '111' }] };
  journals.write(record);
  const clouds = {
    one: memoryCloud({ capacity: 9 }),
    two: memoryCloud({ capacity: 9 }),
    three: memoryCloud({ capacity: 9, account: '222' }),
  };
  const [messages] = await runScans(clouds, 1);
  const message = 'three here: the run was launched in account 111, but these credentials belong to 222';
  expect(messages).toContain(`${message} (use the credentials of 111; only they can find its instances)`);
  expect(journals.read().records).toEqual([record]);
  await runScans({ ...clouds, three: account111 }, 1);
  expect([runIdsOf(account111), journals.read().records]).toEqual([[], []]);
});

it('reports a provider error, terminates instances elsewhere, and retries on the next scan', async () => {
  const one = memoryCloud({ capacity: 9 });
  const two = memoryCloud({ capacity: 9 });
  await one.launch(launchRequest('r1', 0), never);
  await two.launch(launchRequest('r2', 0), never);
  const clouds: Record<string, MemoryCloud> = { two };
  const messages = await runScans(clouds, 3, (scan) => {
    if (scan === 1) clouds.one = { ...one, list: async () => Promise.reject(new Error('the cloud broke')) };
    if (scan === 2) clouds.one = one;
  });
  expect(messages[0]).toContain('no credentials for one');
  expect(messages[0]).toContain('run r2: nothing is left in two here');
  expect(messages[1]).toEqual(['one here: the cloud broke', 'scanned two here: no resources are tagged by quilt-swarm']);
  expect(messages[2]).toContain('run r1: nothing is left in one here');
  expect([runIdsOf(one), runIdsOf(two)]).toEqual([[], []]);
});

it.each<[string, MemoryCloud['account']]>([
  ['reported a problem', async () => ok('222')],
  ['threw an error', () => Promise.reject(new Error('the cloud broke'))],
])('repeats a teardown that %s on the next scan', async (_, account) => {
  const three = memoryCloud({ capacity: 9, account: '111' });
  await three.launch(launchRequest('r3', START), never);
  journals.write({ runId: 'r3', expiresWallMs: START, places: [{ cloud: 'three', region: 'here', account: '111' }] });
  const clouds: Record<string, MemoryCloud> = {};
  const messages = await runScans(clouds, 2, (scan) => {
    clouds.three = scan === 0 ? { ...three, account } : three;
  });
  expect(messages.map((lines) => lines.includes('run r3: nothing is left in three here'))).toEqual([false, true]);
  expect(runIdsOf(three)).toEqual([]);
});
