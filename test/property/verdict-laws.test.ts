// The laws of the verdict on the target. Each compares two simulated runs that differ in one respect.

import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { keyedRng } from '../../node/base/rng.ts';
import { summarize } from '../../node/results/summarize.ts';
import { cases, fc } from '../support/fast-check.ts';
import {
  factsOf,
  failureCodesOf,
  measureUsers,
  type SimulatedGroup,
  type SimulatedRequest,
  type SimulatedRun,
  simulateUsers,
} from '../support/results/simulated-users.ts';

const SECONDS = 20;
const CASES = 150;
const REQUESTS = ['home', 'search', 'buy'];

const second = fc.integer({ min: 0, max: SECONDS });

/** Selects requests that fail: all or a random part of those of some users, names and seconds. */
const failureShape = fc.record({
  status: fc.constantFrom(500, 500, 0, 429, 401),
  fraction: fc.constantFrom(0.02, 0.05, 0.08, 0.12, 0.3, 0.7, 1, 1),
  seconds: fc.oneof(fc.constant([0, SECONDS]), fc.tuple(second, second), fc.tuple(second, fc.constant(SECONDS))),
  request: fc.option(fc.constantFrom(...REQUESTS), { freq: 2 }),
  users: fc.option(fc.integer({ min: 1, max: 3 }), { freq: 2 }),
  seed: fc.nat(),
});
type FailureShape = typeof failureShape extends fc.Arbitrary<infer Shape> ? Shape : never;

function isSelected({ fraction, seconds, request, users, seed }: FailureShape, { user, name, second, index }: SimulatedRequest): boolean {
  const isInTime = second >= Math.min(...seconds) && second < Math.max(...seconds);
  return isInTime && (request ?? name) === name && user < (users ?? user + 1) && keyedRng(seed, index).float() < fraction;
}

const groupShape = fc.record({
  users: fc.integer({ min: 1, max: 12 }),
  everyMs: fc.constantFrom(250, 500, 1000, 2000),
  requests: fc.integer({ min: 1, max: REQUESTS.length }),
  checked: fc.subarray(REQUESTS),
  areChecksUnattributed: fc.boolean(),
  checkCount: fc.integer({ min: 1, max: 3 }),
  failures: fc.array(failureShape, { maxLength: 2 }),
  impairment: fc.option(fc.record({ users: fc.constant(1), conditions: fc.constantFrom({ delayMs: 1 }, { loss: 0.3 }) }), {
    freq: 2,
    nil: undefined,
  }),
});
type GroupShape = typeof groupShape extends fc.Arbitrary<infer Shape> ? Shape : never;

/** An earlier failure keeps its status, so further ones only replace successes. */
const groupOf = (name: string, { failures, requests, ...shape }: GroupShape): SimulatedGroup => ({
  ...shape,
  name,
  requests: REQUESTS.slice(0, requests),
  outcomeOf: (request) => failures.find((failure) => isSelected(failure, request))?.status ?? 200,
});

const period = { atS: fc.integer({ min: 0, max: SECONDS - 1 }), forS: fc.integer({ min: 1, max: 5 }), recoverS: fc.constantFrom(1, 60) };
const faultOn = (groups: string) =>
  fc.oneof(
    fc.record({ type: fc.constant('cut'), options: fc.constant({ groups }), ...period }),
    fc.record({ type: fc.constant('impairment'), options: fc.constant({ groups, loss: '30%', percentage: '50%' }), ...period }),
  );
const anyFault = fc.oneof(faultOn('shop'), fc.record({ type: fc.constant('kill'), ...period }));

const CHECKS_THRESHOLD = 'checks{group:shop}: rate>50%';
const THRESHOLDS = [
  CHECKS_THRESHOLD,
  'http_req_failed{group:shop}: rate<5%',
  'http_req_failed{group:shop}: rate<50%',
  'http_req_failed{group:shop,name:home}: rate<=100%',
  'ep_delivered{group:shop}: rate>60%',
  'ep_failed{group:shop}: count<=2',
  'ep_streams{group:shop,outcome:stopped}: count<=2',
];

const runShape = fc.record({
  group: groupShape,
  faults: fc.array(anyFault, { maxLength: 1 }),
  thresholds: fc.oneof(fc.constant([]), fc.constant([CHECKS_THRESHOLD]), fc.subarray(THRESHOLDS, { maxLength: 2 })),
});
type RunShape = typeof runShape extends fc.Arbitrary<infer Shape> ? Shape : never;

const runOf = ({ group, ...rest }: RunShape): SimulatedRun => ({ ...rest, seconds: SECONDS, groups: [groupOf('shop', group)] });
/** Ten thousand cases would otherwise look like a hang. */
const letEventLoopRun = fc.afterEach(() => setImmediate());
const casesWithSeed = (seed: number) => ({ ...cases(CASES, seed), plugins: [letEventLoopRun] });
const passes = (run: SimulatedRun): boolean => failureCodesOf(simulateUsers(run)).length === 0;

it('never passes a failed run because more requests failed', async () => {
  const law = fc.property(runShape, failureShape, async (shape, more) => {
    const worse = { ...shape, group: { ...shape.group, failures: [...shape.group.failures, more] } };
    expect(!passes(runOf(worse)) || passes(runOf(shape))).toBe(true);
  });
  await fc.assert(law, casesWithSeed(68_001));
});

/** Each request of each user keeps its number of failures, which now follow each other from the given part of the run on. */
function movedTogether(group: SimulatedGroup, startFraction: number): SimulatedGroup {
  const count = (SECONDS * 1000 * group.users) / group.everyMs;
  const all = Array.from({ length: count }, (_, index) => ({
    index,
    user: index % group.users,
    name: group.requests[Math.floor(index / group.users) % group.requests.length]!,
    second: Math.floor((index * group.everyMs) / group.users / 1000),
  }));
  const outcomes = new Map<number, number>();
  for (const ofRequest of Map.groupBy(all, ({ user, name }) => `${user} ${name}`).values()) {
    const failures = ofRequest.map(group.outcomeOf).filter((status) => status !== 200);
    const first = Math.round((ofRequest.length - failures.length) * startFraction);
    for (const [offset, status] of failures.entries()) outcomes.set(ofRequest[first + offset]!.index, status);
  }
  return { ...group, outcomeOf: ({ index }) => outcomes.get(index) ?? 200 };
}

// Moving failures into a fault would excuse them, and moving them away from the end of the run would add a recovery.
it('never passes a failed run because its failures happened together', async () => {
  const scattered = failureShape.map((failure) => ({ ...failure, seconds: [0, SECONDS] as const }));
  const law = fc.property(
    runShape,
    fc.array(scattered, { minLength: 1, maxLength: 2 }),
    fc.double({ min: 0, max: 1, noNaN: true }),
    async (shape, failures, start) => {
      const run = runOf({ ...shape, faults: [], group: { ...shape.group, failures, impairment: undefined } });
      const apart = failureCodesOf(simulateUsers(run));
      const isAboutTheEnd = apart.some((code) => ['stopped-answering', 'request-stopped', 'stream-lost'].includes(code));
      const together = { ...run, groups: [movedTogether(run.groups[0]!, isAboutTheEnd ? 1 : start)] };
      expect(apart.length === 0 || !passes(together)).toBe(true);
    },
  );
  await fc.assert(law, casesWithSeed(68_002));
});

it('gives the same reasons beside an unrelated group, fault or impairment', async () => {
  const harmless = fc.record({ type: fc.constant('impairment'), options: fc.constant({ groups: 'shop', delay: '1ms' }), ...period });
  const unrelatedFaults = fc.array(fc.oneof(faultOn('other'), harmless), { maxLength: 2 });
  const law = fc.property(runShape, groupShape, unrelatedFaults, fc.boolean(), async (shape, other, faults, isDelayed) => {
    const run = runOf(shape);
    const impairment = shape.group.impairment ?? (isDelayed ? { users: 1, conditions: { delayMs: 1 } } : undefined);
    const groups = [{ ...run.groups[0]!, impairment }, groupOf('other', { ...other, failures: [] })];
    const widened = { ...run, groups, faults: [...shape.faults, ...faults] };
    expect(failureCodesOf(simulateUsers(widened))).toEqual(failureCodesOf(simulateUsers(run)));
  });
  await fc.assert(law, casesWithSeed(68_003));
});

it('gives the same reasons beside an unrelated threshold', async () => {
  const unrelated = fc.constantFrom(
    'own: rate>=30%',
    'own: rate<=100%',
    'http_req_duration: p(95)<2000',
    'http_req_failed{group:other}: rate<=100%',
    'ep_delivered{group:other}: rate>=0%',
  );
  const law = fc.property(runShape, unrelated, async (shape, threshold) => {
    // Like a rate of cache hits, it is sampled after successful responses only.
    const ownRateOf: SimulatedGroup['ownRateOf'] = ({ index }, outcome) => (outcome === 200 ? index % 2 === 0 : null);
    const groups = [{ ...groupOf('shop', shape.group), ownRateOf }, groupOf('other', { ...shape.group, failures: [] })];
    const run = { ...runOf(shape), groups };
    const aggregate = measureUsers(run);
    const defaultReasonsWith = (thresholds: readonly string[]): string[] =>
      failureCodesOf(summarize(aggregate, factsOf({ ...run, thresholds }))).filter((code) => code !== 'threshold-failed');
    expect(defaultReasonsWith([...shape.thresholds, threshold])).toEqual(defaultReasonsWith(shape.thresholds));
  });
  await fc.assert(law, casesWithSeed(68_005));
});

it('gives the same reasons on any number of nodes and workers', async () => {
  const count = fc.integer({ min: 1, max: 3 });
  const law = fc.property(runShape, count, count, async (shape, nodes, workers) => {
    const run = runOf(shape);
    expect(failureCodesOf(simulateUsers({ ...run, nodes, workers }))).toEqual(failureCodesOf(simulateUsers(run)));
  });
  await fc.assert(law, casesWithSeed(68_004));
});
