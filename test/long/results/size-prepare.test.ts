// Tests how a capacity search prepares real scenarios, and which instances it recommends afterward.

import { expect, it } from 'vitest';
import { generatorSize, scaledPlan } from '../../../node/app/capacity/instances.ts';
import { prepareSearch, type SearchFlags } from '../../../node/app/capacity/prepare.ts';
import type { Extras } from '../../../node/app/options/extras.ts';
import { levelAt } from '../../../node/plan/load-profile.ts';
import type { Plan } from '../../../node/plan/plan-types.ts';
import type { SearchStep } from '../../../node/results/explain/capacity/types.ts';
import { sum } from '../../../node/stats/numbers.ts';

const extras: Extras = { folder: null, parts: [], close() {} };
const steps = [{ load: 100, outcome: 'held', cpuCores: 0.5 } as SearchStep];
const prepare = (name: string, flags: Partial<SearchFlags> = {}, nodes?: number) =>
  prepareSearch(
    `scenarios/${name}.yaml`,
    { variable: {}, tag: {}, upTo: 320, precision: 5, hold: 10_000, for: 60_000, ...flags },
    extras,
    nodes,
  );

it.each(['demo', 'churn', 'spike', 'webinar', 'rush-hour', 'outage-day', 'soak'])(
  'holds the load of %s constant and recommends instances for it',
  async (name) => {
    const search = await prepare(name);
    if (!search.ok) throw new Error(JSON.stringify(search.problems));
    const { groups, thresholds, faultSchedule } = search.value.run.scenario;
    const counted = groups.filter(({ load }) => load.unit === search.value.unit);
    for (const atMs of [3000, 60_000]) expect(sum(counted.map(({ load }) => levelAt(load.segments, atMs)))).toBeCloseTo(20);
    expect(thresholds.filter(({ abortOnFail }) => abortOnFail)).toEqual([]);
    expect(faultSchedule?.faults ?? []).toEqual([]);
    const size = await generatorSize(search.value, { steps, split: null }, 2000, ['aws:us-east-1']);
    expect(sum(size?.types.map(({ cores }) => cores) ?? [])).toBeCloseTo(10);
    expect(size?.machines[0]?.on).toMatch(/^--on aws:us-east-1:/);
  },
);

it('assigns each type its measured fraction of the cores', async () => {
  const search = await prepare('smoke');
  if (!search.ok) throw new Error(JSON.stringify(search.problems));
  const shares = new Map(Object.entries({ http: { value: 0.25, low: 0.2, high: 0.3 }, websocket: { value: 0.75, low: 0.7, high: 0.8 } }));
  const size = await generatorSize(search.value, { steps, split: { shares } }, 2000, ['aws:us-east-1']);
  expect(Object.fromEntries(size!.types.map(({ type, cores }) => [type, cores]))).toEqual({ http: 2.5, websocket: 7.5 });
});

it('scales the same WebRTC cost that plan and launch use', async () => {
  const search = await prepare('sfu', { from: 160 });
  if (!search.ok) throw new Error(JSON.stringify(search.problems));
  const { run } = search.value;
  const costOf = ({ shards }: Plan) => sum(shards.filter(({ type }) => type === 'webrtc').map(({ costMillicores }) => costMillicores));
  expect(costOf(scaledPlan(run, 10).plan) / costOf(run.plan)).toBeCloseTo(10, 0);
});

it('splits the first step into enough shards for all nodes, or reports that it cannot', async () => {
  const search = await prepare('churn', { upTo: 3200 }, 100);
  expect(search.ok && search.value.run.plan.shards.length).toBeGreaterThan(100);
  expect(await prepare('churn', {}, 100)).toMatchObject({ problems: [{ message: expect.stringContaining('100 nodes') }] });
});

it('reports all invalid flags together', async () => {
  const problems = ['--from 500.5 is out of range for --up-to 320', 'this load is counted in users', '--hold 1s is out of range'];
  expect(await prepare('demo', { from: 500.5, hold: 1000 })).toMatchObject({ problems: problems.map((message) => ({ message })) });
});

it('provisions the upper limit of a search by meetings, and starts with whole meetings', async () => {
  const search = await prepare('conference', { by: 'meetings', upTo: 48, hold: undefined });
  if (!search.ok) throw new Error(JSON.stringify(search.problems));
  expect(search.value.run.plan).toMatchObject({ meetingCount: 48, activeMax: 30 });
  expect(search.value).toMatchObject({ unit: 'meetings', rules: { from: 3, meetingSize: 10, holdS: 10 } });
});

it('refuses a search by meetings in a scenario without any', async () => {
  expect(await prepare('spike', { by: 'meetings' })).toMatchObject({ problems: [{ message: expect.stringContaining('no group joins') }] });
});
