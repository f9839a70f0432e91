// Simulates HTTP users on a fixed schedule, with the workers' own metrics and delivery account, and summarizes their run.
// A function decides the outcome of each request, so a test can change some outcomes and leave all others as they were.

import { bindMetric, type DeclaredMetric } from '../../../node/endpoints/script/metrics.ts';
import { runAsUser } from '../../../node/endpoints/script/rated-failures.ts';
import type { LinkConditions } from '../../../node/plan/impairment.ts';
import type { ValidScenario } from '../../../node/plan/scenario-types.ts';
import { createRequestMetrics, httpMetrics } from '../../../node/protocols/http/metrics.ts';
import { OVERDUE_MS_MIN } from '../../../node/protocols/http/recent-max-latency.ts';
import { ResponseAccount } from '../../../node/protocols/http/response-account.ts';
import type { HttpResponse } from '../../../node/protocols/http/types.ts';
import { type Aggregate, addWindowToAggregate, createAggregate } from '../../../node/results/measure/aggregate.ts';
import type { InjectionFacts, SummaryFacts } from '../../../node/results/measure/summary-facts.ts';
import { rollupKey } from '../../../node/results/measure/timeline.ts';
import { CURRENT_REVISION } from '../../../node/results/schemas/revision.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { summarize } from '../../../node/results/summarize.ts';
import { faultReachOf, impairmentFactsOf } from '../../../node/runtime/statistics/fault-reach.ts';
import { DeliveryAccount, type OpenExpectation } from '../../../node/stats/delivery-account.ts';
import { asOwnMetric, RATED_FAILURES } from '../../../node/stats/metrics/excused-requests.ts';
import { createStatistics } from '../../../node/stats/stats.ts';
import { mergeWorkerDeltas } from '../../../node/stats/worker-deltas.ts';
import { sampleFacts } from './sample-run.ts';
import { thresholdOf } from './scripted-run.ts';
import { CLEAN_HEALTH } from './windows.ts';

/** A status, 0 for a refused connection, -1 for a lack of ports on the generator, or -2 for a body that is too large. */
export type Outcome = number;

export interface SimulatedRequest {
  readonly user: number;
  readonly name: string;
  readonly second: number;
  /** Counts all requests of the group, in time order. */
  readonly index: number;
}

export interface SimulatedGroup {
  readonly name: string;
  readonly users: number;
  readonly everyMs: number;
  /** Each user makes these in turn. */
  readonly requests: readonly string[];
  readonly outcomeOf: (request: SimulatedRequest) => Outcome;
  /** The first `users` are impaired. */
  readonly impairment?: { readonly users: number; readonly conditions: Partial<LinkConditions> } | undefined;
  /** The requests that have a check of their status. */
  readonly checked?: readonly string[];
  /** How many checks each of them has, one by default. They are named `check-0`, `check-1` and so on, and fail together. */
  readonly checkCount?: number;
  /** The checks do not name their request and also judge one without a response, as in k6. */
  readonly areChecksUnattributed?: boolean;
  /** Returns the sample that a script adds to its own rate `own` after a request, or null if it adds none. */
  readonly ownRateOf?: (request: SimulatedRequest, outcome: Outcome) => boolean | null;
  readonly type?: string;
  /** By default, that of an `http` group with default options. */
  readonly harmlessWaitMs?: number | undefined;
}

export interface SimulatedFault {
  readonly type: string;
  readonly options?: unknown;
  readonly atS: number;
  readonly forS: number;
  readonly recoverS: number;
}

export interface SimulatedRun {
  readonly seconds: number;
  readonly groups: readonly SimulatedGroup[];
  readonly nodes?: number;
  readonly workers?: number;
  /** Lines such as `http_req_failed: rate<5%`. */
  readonly thresholds?: readonly string[];
  readonly faults?: readonly SimulatedFault[];
  readonly facts?: Partial<SummaryFacts>;
  /** How much of the timeline's room the other groups of a large run have already taken. */
  readonly taken?: { readonly traces?: number; readonly rollups?: number; readonly outcomeTraces?: number };
}

const OWN_RATE = asOwnMetric({ name: 'own', kind: 'rate', unit: 'percent', help: '' }, RATED_FAILURES.name);
const METRICS = [...httpMetrics, RATED_FAILURES, OWN_RATE];
const LATENCY_MS = 20;
const CLEAN_LINK = { loss: 0, bursts: null, delayMs: 0, jitterMs: 0, reorder: 0, duplicate: 0, rateBps: null, queueMs: 200 };

function responseOf(status: Outcome, atMs: number): HttpResponse {
  const sentMs = status === 0 ? Number.NaN : atMs;
  const times = { dueMs: atMs, latencyStartMs: atMs, dispatchedMs: atMs, sentMs, firstByteMs: sentMs, endMs: atMs + LATENCY_MS };
  return { ended: status === 0 ? 'failed' : 'answered', status, redirects: 0, request: { method: 'GET' }, ...times } as HttpResponse;
}

/** The users of one group and network on one worker. */
function createPart(statistics: ReturnType<typeof createStatistics>, group: SimulatedGroup, network: string | null, nowMs: () => number) {
  const recorder = statistics.tagged({ group: group.name, ...(network !== null && { network }) });
  const metrics = new Map(group.requests.map((name) => [name, createRequestMetrics(recorder, name, 'GET', false)]));
  return { statistics, recorder, metrics, account: new DeliveryAccount(recorder, nowMs) };
}

function recordChecks({ recorder, metrics }: ReturnType<typeof createPart>, group: SimulatedGroup, name: string, status: number): void {
  const { checkCount = 1, areChecksUnattributed } = group;
  if (areChecksUnattributed) return recorder.rate('checks', { check: 'check-0' }).add(status === 200);
  for (let index = 0; status > 0 && index < checkCount; index++) {
    const check = `check-${index}`;
    recorder.rate('checks', { check }).add(status === 200);
    if (status !== 200) metrics.get(name)!.addFailedCheck?.({ check, status, isExpected: false, isFirst: index === 0 });
  }
}

function recordOwnRate({ recorder }: ReturnType<typeof createPart>, name: string, status: Outcome, sample: boolean): void {
  const metric: DeclaredMetric = { ...OWN_RATE };
  bindMetric(metric, recorder);
  runAsUser({ failedRequests: status === 200 ? [] : [{ name, status, isExpected: false }] }, () => metric.record?.(sample));
}

function createUser(part: ReturnType<typeof createPart>) {
  const owner = { leftAtMs: Number.POSITIVE_INFINITY, impairment: 'none' as const };
  let expectations: OpenExpectation | null = null;
  const responses = new ResponseAccount({
    expect(stream, options) {
      expectations = part.account.expect(owner, expectations, stream, options);
      return expectations;
    },
  });
  const leave = (atMs: number): void => {
    owner.leftAtMs = atMs;
    part.account.end(expectations, atMs);
  };
  return { part, responses, leave, hasSucceeded: false };
}

function scenarioOf({ groups, faults = [] }: SimulatedRun): ValidScenario {
  const partsOf = ({ users, impairment }: SimulatedGroup) => {
    const link = { ...CLEAN_LINK, ...impairment?.conditions };
    return impairment && [{ name: 'impaired', share: impairment.users / users, up: link, down: link }];
  };
  return {
    groups: groups.map((group) => ({
      name: group.name,
      type: 'http',
      harmlessWaitMs: group.harmlessWaitMs ?? OVERDUE_MS_MIN,
      clientFaults: ['cut', 'tcp-impairment'],
      impairment: partsOf(group),
    })),
    faultSchedule: { faults: faults.map(({ recoverS }, index) => ({ name: `fault-${index}`, recoverMsMax: recoverS * 1000 })) },
  } as unknown as ValidScenario;
}

function injectionOf({ type, options, atS, forS }: SimulatedFault, index: number, scenario: ValidScenario, t0Ms: number): InjectionFacts {
  const actor = type === 'lose-node' || type === 'cut' || type === 'impairment' ? 'load' : 'scout';
  const fault = { name: `fault-${index}`, type, options, text: '', actor, where: [{}], pick: { count: 1 }, forMs: forS * 1000 } as const;
  const times = { appliedSwarmMs: t0Ms + atS * 1000, healedSwarmMs: t0Ms + (atS + forS) * 1000 };
  const hosts = [{ node: 'host', name: 'host', labels: {}, state: 'healed', touched: [], why: '', commands: [], ...times } as const];
  const state = { id: fault.name, isByHand: false, round: null, dueSwarmMs: times.appliedSwarmMs, skipped: null, settled: null };
  return { ...state, name: fault.name, type, text: '', forMs: fault.forMs, hosts, reach: faultReachOf(fault, scenario) };
}

export function factsOf(run: SimulatedRun): SummaryFacts {
  const scenario = scenarioOf(run);
  const facts = sampleFacts({
    seconds: run.seconds,
    revision: CURRENT_REVISION,
    groups: run.groups.map(({ name, users, type = 'http' }, index) => ({
      group: name,
      type,
      sessionsDue: users,
      activePeakPlanned: users,
      ...impairmentFactsOf(scenario.groups[index]!),
    })),
    plannedCurve: { stepMs: 0, total: [] },
    types: [{ type: 'http', metrics: METRICS }],
    thresholds: (run.thresholds ?? []).map(thresholdOf),
    nodes: [],
    missing: [],
    events: [],
    ...run.facts,
  });
  const injections = (run.faults ?? []).map((fault, index) => injectionOf(fault, index, scenario, facts.t0SwarmMs!));
  return injections.length === 0 ? facts : { ...facts, injections };
}

function startGroup(group: SimulatedGroup, workers: readonly ReturnType<typeof createStatistics>[], clock: { nowMs: number }) {
  const parts = new Map<string, ReturnType<typeof createPart>>();
  const users = Array.from({ length: group.users }, (_, user) => {
    const network = group.impairment === undefined ? null : user < group.impairment.users ? 'impaired' : 'clean';
    const key = `${user % workers.length} ${network}`;
    if (!parts.has(key))
      parts.set(
        key,
        createPart(workers[user % workers.length]!, group, network, () => clock.nowMs),
      );
    return createUser(parts.get(key)!);
  });
  const timeOf = (index: number): number => (index * group.everyMs) / group.users;
  let next = 0;
  /** Makes the requests of one second. The groups share no account, so each can run through the second alone. */
  const runSecond = (second: number, isLast: boolean): void => {
    for (; timeOf(next) < (second + 1) * 1000; next++) {
      const user = users[next % group.users]!;
      const name = group.requests[Math.floor(next / group.users) % group.requests.length]!;
      const request = { user: next % group.users, name, second, index: next };
      const status = group.outcomeOf(request);
      clock.nowMs = timeOf(next);
      user.responses.begin(5000);
      user.part.metrics.get(name)!.add(responseOf(status, clock.nowMs), status === 200, false);
      user.responses.attempt(status === 200, name, status);
      if (group.checked?.includes(name)) recordChecks(user.part, group, name, status);
      const sample = group.ownRateOf?.(request, status) ?? null;
      if (sample !== null) recordOwnRate(user.part, name, status, sample);
      user.hasSucceeded ||= status === 200;
      if (status < 0) user.part.statistics.error('generator', group.name, status === -1 ? 'sockets-exhausted' : 'too-large', '');
      else if (status !== 200) user.part.statistics.error('target', group.name, status === 0 ? 'refused' : `status-${status}`, '');
    }
    clock.nowMs = (second + 1) * 1000;
    if (isLast) for (const user of users) user.leave(clock.nowMs);
    for (const { account } of parts.values()) account.flush();
  };
  return { group, users, runSecond };
}

/** The thresholds and faults of the run have no effect on its measurements. */
export function measureUsers(run: SimulatedRun): Aggregate {
  const { seconds, nodes = 1, workers: workersPerNode = 1 } = run;
  const facts = factsOf(run);
  const aggregate = createAggregate({ isWinner: () => true, metrics: () => METRICS });
  const { traces = 0, rollups = 0, outcomeTraces = 0 } = run.taken ?? {};
  for (let index = 0; index < traces; index++) aggregate.timeline.traces.add(`other-${index}`);
  for (let index = 0; index < rollups; index++) aggregate.timeline.rollups.add(rollupKey('other', `other-${index}`));
  aggregate.timeline.outcomeTraces.set('other', outcomeTraces);
  const workers = Array.from({ length: nodes * workersPerNode }, () => createStatistics());
  const clock = { nowMs: 0 };
  const groups = run.groups.map((group) => startGroup(group, workers, clock));
  for (let second = 0; second < seconds; second++) {
    const isLast = second === seconds - 1;
    for (const { runSecond } of groups) runSecond(second, isLast);
    for (let node = 0; node < nodes; node++) {
      const own = workers.filter((_, index) => index % nodes === node);
      const load = groups.map(({ group, users }) => {
        const ofNode = users.filter(({ part }) => own.includes(part.statistics));
        const failed = isLast ? ofNode.filter(({ hasSucceeded }) => !hasSucceeded).length : 0;
        const counts = { started: second === 0 ? ofNode.length : 0, finished: isLast ? ofNode.length - failed : 0, failed };
        return { group: group.name, owned: ofNode.length, active: ofNode.length, claims: [], ...counts };
      });
      const { series, errors } = mergeWorkerDeltas(own.map((worker) => ({ ...worker.snapshot(), load: [], health: CLEAN_HEALTH })));
      const time = { number: second + 1, startMs: facts.t0SwarmMs! + second * 1000, durationMs: 1000 };
      addWindowToAggregate(aggregate, `node-${node}`, { ...time, series, errors, load, health: CLEAN_HEALTH });
    }
  }
  return aggregate;
}

export const simulateUsers = (run: SimulatedRun): Summary => summarize(measureUsers(run), factsOf(run));

/** Returns the codes of the reasons that fail a run. */
export const failureCodesOf = ({ verdict }: Summary): string[] =>
  verdict.reasons.flatMap(({ code, level }) => (level === 'note' ? [] : code));
