// Tests how long a teardown polls before it trusts a provider or gives up (P5), and that it saves results before it
// deletes them (P6).

import { expect, it, vi } from 'vitest';
import type { Cloud, CloudError, Instance } from '../../../bootstrap/cloud.ts';
import type { FleetComponents, FleetRecord, ReportCollector } from '../../../bootstrap/fleet-record.ts';
import { isUnbilledLeftover, terminateFleet } from '../../../bootstrap/fleet-teardown.ts';
import { fail, ok } from '../../../node/base/errors.ts';
import { memoryCloud } from '../../support/clouds/memory.ts';

const PLACE = { cloud: 'one', region: 'here' };
const LAUNCHED = { wallMs: 0, machines: [] };
const RECORD: FleetRecord = { runId: 'r1', expiresWallMs: 3_600_000, places: [PLACE], launched: LAUNCHED };
const errorOf = (cause: CloudError['cause'], host?: string): CloudError => ({ code: 'QUILT_CLOUD_BROKE', message: 'failed', cause, host });
const refusing = (...errors: CloudError[]): Partial<Cloud> => ({ terminate: async () => ({ terminated: [], errors }) });

/** Each list shows one instance in the next of these states, and the last state remains. */
function listing(...states: Instance['state'][]): Partial<Cloud> {
  return { list: async () => ok([{ id: 'i-1', state: states.length > 1 ? states.shift() : states[0] } as Instance]) };
}

async function tearDown(cloud: Partial<Cloud>, record: Partial<FleetRecord> = {}, collector?: ReportCollector) {
  let nowMs = 0;
  const remove = vi.fn();
  const components: FleetComponents = {
    clouds: new Map([['one', { ...memoryCloud({ capacity: 0 }), ...cloud }]]),
    journal: { write() {}, remove },
    sleep: async (ms) => {
      nowMs += ms;
    },
    wallNowMs: () => nowMs,
    collector,
  };
  const [problem] = await terminateFleet(components, { ...RECORD, ...record });
  expect(remove.mock.calls, 'the record stays if anything may remain').toEqual(problem === undefined ? [['r1']] : []);
  return { tookMs: nowMs, code: problem?.code };
}

// The first ten polls are 2 s apart and the others 10 s, so a limit takes effect 8 s after its time.
it.each<[string, Partial<Cloud>, Partial<FleetRecord>, number, string?]>([
  ['three empty lists', {}, {}, 4000],
  ['three empty lists in a row', listing('gone', 'gone', 'running', 'gone'), {}, 10_000],
  ['one empty list that is consistent', { hasConsistentList: true }, { launched: undefined }, 0],
  ['an interrupted launch', {}, { launched: undefined }, 308_000],
  ['an interrupted launch that has expired', {}, { launched: undefined, expiresWallMs: 0 }, 4000],
  ['a response that was lost earlier', {}, { launched: { ...LAUNCHED, wallMs: -202_000, isUnclear: true } }, 98_000],
  ['an instance that keeps running', listing('running'), {}, 608_000, 'QUILT_FLEET_LEFT'],
  ['a stopping instance for which the provider reports no error', listing('stopping'), {}, 4000],
  [
    'a zone that cannot be listed',
    { list: async () => ({ ...ok([]), unreachable: [errorOf('unreachable')] }) },
    {},
    608_000,
    'QUILT_FLEET_LEFT',
  ],
  ['a missing permission', refusing(errorOf('permission')), {}, 28_000, 'QUILT_FLEET_LEFT'],
  ['a missing permission and an outage', refusing(errorOf('permission'), errorOf('vendor')), {}, 608_000, 'QUILT_FLEET_LEFT'],
  ['a dead host that the run did not use', refusing(errorOf('unreachable', 'h')), {}, 4000],
  ['a dead host that it may have used', refusing(errorOf('unreachable', 'h')), { launched: undefined }, 2000, 'QUILT_HOST_LEFT'],
  [
    'a dead host and a slow one',
    { ...refusing(errorOf('unreachable', 'h')), ...listing('running', 'running', 'gone') },
    { launched: undefined },
    4000,
    'QUILT_HOST_LEFT',
  ],
])('ends after %s', async (_, cloud, record, tookMs, code = undefined) => {
  expect(await tearDown(cloud, record)).toEqual({ tookMs, code });
});

it.each([
  [-299_999, ['own']],
  [-300_000, []],
])('terminates the unlisted instances of its region for five minutes: launched at %i ms', async (wallMs, ids) => {
  const machines = [
    { ...PLACE, id: 'own' },
    { ...PLACE, region: 'there', id: 'far' },
    { ...PLACE, cloud: 'two', id: 'foreign' },
  ];
  const terminate = vi.fn<Cloud['terminate']>(async () => ({ terminated: [], errors: [] }));
  await tearDown({ terminate }, { launched: { wallMs, machines } });
  expect(terminate.mock.calls[0]).toEqual([{ region: 'here', runId: 'r1' }, ids, 30_000]);
});

it.each([
  [3_600_000, 60_000, 1],
  [5000, 5000, 1],
  [0, 0, 0],
])('gives a swarm that expires in %i ms %i ms for its report, before it terminates it', async (expiresWallMs, waitMs, requests) => {
  const fromSwarm = vi.fn(() => new Promise<void>(() => {}));
  const terminate: Cloud['terminate'] = async (_filter, terminated) => {
    expect(fromSwarm).toHaveBeenCalledTimes(requests);
    return { terminated, errors: [] };
  };
  const cloud = { ...listing('running', 'running', 'gone'), terminate };
  expect(await tearDown(cloud, { expiresWallMs }, { fromSwarm, fromDisks: async () => new Map() })).toEqual({ tookMs: waitMs + 8000 });
});

it.each([
  ['deletes a report that it has saved', true, ok(null), 1, undefined],
  ['keeps a report that it could not save', false, ok(null), 0, 'QUILT_REPORT_LEFT'],
  ['names a report that it could not delete', true, fail(errorOf('vendor')), 1, 'QUILT_REPORT_LEFT'],
])('%s', async (_, isSaved, removal, removals, code) => {
  const remove = vi.fn(async () => removal);
  const fromDisks: ReportCollector['fromDisks'] = async (sources) =>
    new Map(isSaved ? [] : sources.map((source) => [source, [errorOf('vendor')]]));
  const outcome = await tearDown({ ...listing('gone'), reports: { fetch: async () => ok(null), remove } }, {}, { fromDisks });
  expect([outcome.code, remove.mock.calls.length]).toEqual([code, removals]);
});

it('counts only hosts and reports as unbilled', () => {
  const codes = ['QUILT_HOST_LEFT', 'QUILT_REPORT_LEFT', 'QUILT_FLEET_LEFT'] as const;
  expect(codes.map((code) => isUnbilledLeftover({ code, message: '' }))).toEqual([true, true, false]);
});
