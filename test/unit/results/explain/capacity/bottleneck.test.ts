// Tests which resource a capacity search blames, from the measurements of its steps.

import { expect, it } from 'vitest';
import { bottleneckOf } from '../../../../../node/results/explain/capacity/bottleneck.ts';
import type { SearchStep } from '../../../../../node/results/explain/capacity/types.ts';
import type { ServerSeries } from '../../../../../node/results/judge/compare/server-series.ts';
import type { Tags } from '../../../../../node/stats/stats-types.ts';

const STEPS = [10, 100, 200].map((load) => ({ load, outcome: load === 10 ? 'held' : 'broke' }) as SearchStep);

/** A series with its value at each of the three loads. */
type Course = readonly [metric: string, tags: Tags, values: readonly number[]];

const ofHost = (metric: string, ...values: number[]): Course => [metric, { host: 'web1' }, values];
const ofProcess = (metric: string, ...values: number[]): Course => [metric, { host: 'web1', process: 'app' }, values];
const exported = (metric: string, ...values: number[]): Course => [
  'host_exporter_value',
  { host: 'web1', exporter: 'app', metric },
  values,
];
const queried = (state: string, ...values: number[]): Course => ['connections', { instance: 'db', source: 'prometheus', state }, values];

const bottleneckFor = (courses: readonly Course[], steps = STEPS) =>
  bottleneckOf(steps, (step) =>
    courses.map(([metric, tags, values]): ServerSeries => {
      const mean = values[STEPS.indexOf(step)]!;
      return { metric, tags, unit: 'count', kind: metric === 'host_oom_kills' ? 'counter' : 'level', mean, max: mean };
    }),
  );

const POOL = [exported('pool_busy', 1, 8, 8), exported('pool_max', 8, 8, 8), exported('pool_waiting', 0, 41, 140)];

it.each<[string, Course[], string[]]>([
  ['a full pool', [...POOL, ofHost('host_cpu', 0.1, 0.3, 0.3)], ['pool on web1 at 100']],
  ['waiters in a query', [queried('waiting', 0, 0, 9), queried('idle', 9, 0, 0)], ['queue on db at 200']],
  ['a single thread', [ofProcess('process_cpu', 0.1, 0.97, 1.05)], ['core on web1 at 100']],
  ['four workers', [ofProcess('process_cpu', 0.4, 3.9, 4), ofProcess('process_count', 4, 4, 4)], ['core on web1 at 100']],
  ['a process that passes one core', [ofProcess('process_cpu', 0.1, 1, 2)], []],
  ['the CPU before the pool behind it', [...POOL, ofHost('host_cpu', 0.1, 0.95, 1)], ['cpu on web1 at 100', 'pool on web1 at 100']],
  ['a pool on a host that was always busy', [...POOL, ofHost('host_cpu', 0.95, 0.95, 1)], ['pool on web1 at 100']],
  ['descriptors', [ofProcess('process_descriptors_used', 0.1, 1, 1)], ['descriptors on web1 at 100']],
  ['a kill', [ofHost('host_oom_kills', 0, 0.1, 0)], ['memory on web1 at 100']],
  ['gauges that only follow the load', [exported('active_users', 10, 100, 200), exported('queue_max', 50, 50, 50)], []],
  ['idle connections of nginx', [exported('nginx_connections_waiting', 9, 95, 190)], []],
  ['a constant backlog', [exported('jobs_pending', 30, 35, 35)], []],
])('judges %s', (_, courses, expected) => {
  const { resources, load, isMeasured } = bottleneckFor(courses)!;
  expect(resources.map(({ resource, host }) => `${resource} on ${host} at ${load}`)).toEqual(expected);
  expect(isMeasured).toBe(true);
});

it('gives the figures of a pool', () => {
  expect(bottleneckFor(POOL)?.resources[0]?.text).toBe('The pool on web1 was full (8 of 8, with 41 waiting).');
});

it('tells servers that nobody measured from a target that never broke', () => {
  expect(bottleneckFor([])).toMatchObject({ isMeasured: false, resources: [] });
  expect(bottleneckFor(POOL, STEPS.slice(0, 1))).toBeNull();
});
