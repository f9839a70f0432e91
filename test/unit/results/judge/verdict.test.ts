import { describe, expect, it } from 'vitest';
import { EXIT, type ExitName } from '../../../../node/base/errors.ts';
import type { EndReason } from '../../../../node/core/messages.ts';
import { type GroupVerdictFacts, TARGET_CODES, type TargetFindings, type VerdictFacts } from '../../../../node/results/judge/facts.ts';
import { scaleCommandsText } from '../../../../node/results/judge/notes/scale-command-text.ts';
import { VERDICT_TABLE } from '../../../../node/results/judge/rules.ts';
import { computeVerdict } from '../../../../node/results/judge/verdict.ts';
import type { ThresholdResult } from '../../../../node/results/schemas/summary-types.ts';

const group = (changes: Partial<GroupVerdictFacts> = {}): GroupVerdictFacts => ({
  group: 'phones',
  sessionsDue: 1000,
  sessionsStarted: 1000,
  sessionsFailed: 0,
  missing: null,
  unanswered: 0,
  outages: [],
  errorSummary: '',
  ...changes,
});
const groups = (...changes: Partial<GroupVerdictFacts>[]): Pick<VerdictFacts, 'groups'> => ({ groups: changes.map(group) });
const missing = (fraction: number) => groups({ missing: { share: fraction, seconds: 9, endpoints: 24 } });

const result = (state: ThresholdResult['state']): ThresholdResult => ({
  selector: 'http_req_duration',
  expression: 'p(95)<200',
  unit: 'ms',
  observed: state === 'no-samples' ? null : 250,
  limit: 200,
  state,
  abortOnFail: false,
});

const CLEAN: VerdictFacts = {
  end: 'completed',
  endMessage: '',
  thresholds: [result('pass')],
  ...groups({}),
  onNodeLoss: { kind: 'reassign' },
  nodesLoad: 10,
  nodesLost: 0,
  nodesLostUnderLoad: 0,
  windows: 6000,
  taintedShare: 0,
  windowsMissing: 0,
  lostSeconds: 0,
  contractBreaks: 0,
  generatorErrors: 0,
  generatorErrorSummary: '',
  teardownFailures: 0,
  faultsNotReverted: 0,
  orders: '',
  remarks: [],
  target: { failures: {}, allowedLosses: '', degradedStreams: '', remarks: [], declarations: [] },
};
const FAILED = { thresholds: [result('pass'), result('fail')] };

const targetFailed = (failures: TargetFindings['failures']): Pick<VerdictFacts, 'target'> => ({ target: { ...CLEAN.target, failures } });
const STREAM_LOST = targetFailed({ 'stream-lost': 'group phones: 11 of 100 listeners stopped receiving audio' });

type Case = readonly [what: string, facts: Partial<VerdictFacts>, verdict: 'pass' | 'fail' | 'tainted', exit: ExitName];
const cases: readonly Case[] = [
  ['a clean run', {}, 'pass', 'pass'],
  ['no thresholds', { thresholds: [] }, 'pass', 'pass'],
  ['a crossed threshold', FAILED, 'fail', 'thresholdFailed'],
  ['a threshold without samples', { thresholds: [result('no-samples')] }, 'fail', 'thresholdFailed'],
  ...TARGET_CODES.map((code): Case => [`a target with the failure ${code}`, targetFailed({ [code]: 'a loss' }), 'fail', 'thresholdFailed']),
  ['streams lost by an overloaded generator', { ...STREAM_LOST, taintedShare: 0.5 }, 'tainted', 'generatorOverloaded'],
  ['no endpoints planned', { groups: [] }, 'pass', 'pass'],
  ['restarts after a loss', { ...groups({ sessionsStarted: 1100 }), nodesLost: 1 }, 'pass', 'pass'],
  ['load changed by an operator command', { orders: 'the load is paused from 8 s' }, 'pass', 'pass'],
  ['2 % short', groups({ sessionsStarted: 980 }), 'pass', 'pass'],
  ['3 % short', groups({ sessionsStarted: 970 }), 'tainted', 'generatorOverloaded'],
  [
    'a loss within tolerance',
    { ...groups({ sessionsStarted: 850 }), nodesLost: 1, onNodeLoss: { kind: 'tolerate', percent: 15 } },
    'pass',
    'pass',
  ],
  [
    'short beyond tolerance',
    { ...groups({ sessionsStarted: 800 }), nodesLost: 2, onNodeLoss: { kind: 'tolerate', percent: 15 } },
    'tainted',
    'generatorOverloaded',
  ],
  [
    "one group's surplus does not offset another's shortfall",
    groups({ sessionsStarted: 1400 }, { sessionsStarted: 600 }),
    'tainted',
    'generatorOverloaded',
  ],
  ['load missing during reassignment', missing(0.1), 'pass', 'pass'],
  ['load missing for longer', missing(0.11), 'tainted', 'generatorOverloaded'],
  ['join failures caused by the generator', { ...groups({ sessionsFailed: 600 }), generatorErrors: 597 }, 'tainted', 'generatorOverloaded'],
  [
    'many join failures on both sides',
    { ...groups({ sessionsFailed: 600 }), ...targetFailed({ 'not-in': 'a loss' }), generatorErrors: 300 },
    'fail',
    'thresholdFailed',
  ],
  ['a temporary target outage', groups({ outages: [{ fromMs: 5000, toMs: 9000, failures: 9 }] }), 'pass', 'pass'],
  ['a generator error', { generatorErrors: 1 }, 'tainted', 'generatorOverloaded'],
  ['5 % tainted', { taintedShare: 0.05 }, 'pass', 'pass'],
  ['more than 5 % tainted', { taintedShare: 0.051 }, 'tainted', 'generatorOverloaded'],
  ['tainted outranks thresholds', { taintedShare: 0.5, ...FAILED }, 'tainted', 'generatorOverloaded'],
  ['windows missing', { windowsMissing: 60 }, 'tainted', 'generatorOverloaded'],
  ['seconds of a lost node', { nodesLost: 1, lostSeconds: 3 }, 'pass', 'pass'],
  ['unknown seconds of a lost node', { nodesLost: 1, lostSeconds: null }, 'pass', 'pass'],
  ['teardown failed', { teardownFailures: 2 }, 'fail', 'teardownFailed'],
  ['thresholds outrank teardown', { teardownFailures: 2, ...FAILED }, 'fail', 'thresholdFailed'],
  ['a broken contract', { contractBreaks: 1 }, 'fail', 'simulatorBrokeContract'],
  ['a broken contract outranks tainted', { contractBreaks: 1, taintedShare: 1 }, 'fail', 'simulatorBrokeContract'],
  ['an unreverted fault outranks an abort', { faultsNotReverted: 1, end: 'stopped' }, 'fail', 'faultNotReverted'],
  ['an abort outranks thresholds', { end: 'stopped', ...FAILED }, 'fail', 'stoppedByOperator'],
  ['an abort outranks tainted', { end: 'aborted-by-threshold', taintedShare: 1 }, 'fail', 'thresholdFailed'],
  ['stopped before there were samples', { end: 'stopped', thresholds: [result('no-samples')] }, 'fail', 'stoppedByOperator'],
];
const ends: readonly [EndReason, ExitName][] = [
  ['stopped', 'stoppedByOperator'],
  ['aborted-by-threshold', 'thresholdFailed'],
  ['aborted-by-scenario', 'abortedByScenario'],
  ['node-lost', 'abortedBySwarm'],
  ['coordinator-lost', 'quorumLost'],
  ['quorum-lost', 'quorumLost'],
  ['setup-failed', 'setupFailed'],
  ['target-unresolved', 'badConfiguration'],
  ['unplaceable', 'capacityNeverReached'],
  ['capacity-never-reached', 'capacityNeverReached'],
  ['wall-limit', 'budgetReached'],
  ['contract-broken', 'simulatorBrokeContract'],
  ['internal-fault', 'internalFault'],
  ['storage-failed', 'storageFailed'],
];

describe('the verdict', () => {
  it.each(cases)('%s', (_what, facts, verdict, exit) => {
    expect(computeVerdict({ ...CLEAN, ...facts })).toMatchObject({ verdict, exit, exitCode: EXIT[exit] });
  });

  it.each(ends)('a run that ended %s exits with %s and reports why', (end, exit) => {
    const outcome = computeVerdict({ ...CLEAN, end, endMessage: 'node-3 said so' });
    expect(outcome).toMatchObject({ verdict: 'fail', exit, exitCode: EXIT[exit] });
    expect(outcome.reasons[0]!.message).toContain('node-3 said so');
  });

  it('lists every applicable reason, the decisive one first', () => {
    const outcome = computeVerdict({ ...CLEAN, ...FAILED, teardownFailures: 1, nodesLost: 1, lostSeconds: 2, taintedShare: 0.01 });
    expect(outcome.reasons.map(({ code, level }) => `${code} ${level}`)).toEqual([
      'threshold-failed fail',
      'teardown-failed fail',
      'nodes-lost note',
      'seconds-lost note',
      'some-tainted note',
    ]);
    expect(computeVerdict(CLEAN).reasons).toEqual([]);
    expect(computeVerdict({ ...CLEAN, ...missing(0.123) }).reasons).toMatchObject([
      { code: 'load-missing', message: 'no node ran 12.3 % of the planned load of phones (up to 24 users, 9 seconds)' },
    ]);
  });

  it('is tainted when a claim lost after its windows were merged', () => {
    const outcome = computeVerdict({ ...CLEAN, hasInseparableClaims: true });
    expect(outcome).toMatchObject({
      verdict: 'tainted',
      reasons: [{ code: 'merged-claim-lost', message: expect.stringContaining('the same shard') }],
    });
  });

  it('names the measured cause of a taint, and a lost node as the cause of missing load', () => {
    expect(computeVerdict({ ...CLEAN, taintedShare: 0.2, taintCause: 'other-programs' }).reasons).toMatchObject([
      { code: 'tainted', cause: 'other-programs', message: expect.stringMatching(/20.* of the seconds with load: other programs used/) },
    ]);
    const lost = { ...CLEAN, ...missing(0.123), nodesLost: 1, nodesLostUnderLoad: 1, taintCause: 'burst' } as const;
    expect(computeVerdict(lost).reasons[0]).toMatchObject({ code: 'load-missing', cause: 'node-lost' });
  });

  it('reports the start and duration of an outage', () => {
    const { reasons } = computeVerdict({ ...CLEAN, ...groups({ outages: [{ fromMs: 5000, toMs: 9000, failures: 1234 }] }) });
    expect(reasons.map(({ message }) => message)).toEqual(['temporary outage: group phones from 5 s to 9 s']);
  });

  it('reports the load missing after a tolerated loss once', () => {
    const onNodeLoss = { kind: 'tolerate', percent: 15 } as const;
    const messagesOf = (changes: Partial<GroupVerdictFacts>): string[] =>
      computeVerdict({ ...CLEAN, onNodeLoss, ...groups({ sessionsStarted: 850, ...changes }) }).reasons.map(({ message }) => message);
    expect(messagesOf({})).toEqual(['only 85.0 % of the planned users of group phones were started, which the loss policy tolerates']);
    expect(messagesOf({ missing: { share: 0.15, seconds: 9, endpoints: 24 } })).toHaveLength(1);
  });

  it('mentions reassignment only if the lost node had load', () => {
    const messagesOf = (nodesLostUnderLoad: number) => computeVerdict({ ...CLEAN, nodesLost: 1, nodesLostUnderLoad }).reasons[0]?.message;
    expect([messagesOf(1), messagesOf(0)]).toEqual(['1 of 10 nodes was lost and the load was reassigned', '1 of 10 nodes was lost']);
  });

  it('lists the commands that changed the load before its end', () => {
    const scaleCommand = (group: string, factor: number, atMs: number) => ({ group, factor, atMs });
    const commands = [
      scaleCommand('*', 0, 8_000),
      scaleCommand('*', 1, 14_000),
      scaleCommand('phones', 0.5, 15_000),
      scaleCommand('*', 0, 30_000),
    ];
    expect(scaleCommandsText(commands, 30_000)).toBe(
      'the load is paused from 8 s, the load is back to the plan from 14 s, phones is scaled x0.5 from 15 s',
    );
    expect(scaleCommandsText(commands, 8_000)).toBe('');
  });

  it('describes every row in full sentences', () => {
    for (const { description } of VERDICT_TABLE) expect(description).toMatch(/^[A-Z](?!.*(undefined|NaN)).*\.$/);
  });

  it('has a row for every end reason except completed, with notes last and unique codes', () => {
    const ended = ends.filter(([end]) => computeVerdict({ ...CLEAN, end }).exit !== 'pass');
    expect(ended).toHaveLength(ends.length);
    const levels = VERDICT_TABLE.map(({ level }) => level === 'note');
    expect(levels.indexOf(true)).toBe(levels.lastIndexOf(false) + 1);
    expect(new Set(VERDICT_TABLE.map(({ code }) => code)).size).toBe(VERDICT_TABLE.length);
  });
});

it.each([
  [[], ''],
  [['node-2'], '; the cause may lie with the generator, because node-2 stopped responding, was declared lost, and then came back'],
])('says of a few lost streams that the suspended nodes %j may explain them', (returnedNodes, suffix) => {
  const degradedStreams = 'group phones: 2 of 100 "response" streams never became usable';
  const { reasons } = computeVerdict({ ...CLEAN, returnedNodes, target: { ...CLEAN.target, degradedStreams } });
  expect(reasons.find(({ code }) => code === 'stream-degraded')?.message).toBe(`${degradedStreams}${suffix}`);
});
