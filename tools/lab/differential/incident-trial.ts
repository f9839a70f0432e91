// Runs one incident combination in the web lab, and compares its verdict with that of the delivery oracle. A k6 script with
// thresholds also runs in plain k6, whose exit code it must have.

import { EXIT } from '../../../node/base/errors.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import type { WebLab } from '../web/lab.ts';
import type { LoggedRequest } from '../web/nginx.ts';
import { summaryOf } from '../web/summary.ts';
import { type Excuse, judgeFailureRate, judgeGroup, type Outcome, worstOf } from './delivery-oracle.ts';
import { type ClientFault, FAILURE_RATES_MAX, type IncidentCombination, LOAD_MS } from './incident-combination.ts';
import { bystandersOf, incidentFileOf, timeoutOf } from './incident-files.ts';
import { describeLog, httpMismatches, isOverloaded, mismatch, pathMismatches, reasonMismatches } from './oracle.ts';
import { runPlainK6, runQuiltSwarm, type Trial } from './trial.ts';

type Group = ClientFault['group'];
type Logs = Readonly<Record<Group, readonly LoggedRequest[]>>;

/** A failing run must have only the reasons of thresholds, and not that of a fault that missed, for example. */
const THRESHOLD_REASONS = [
  'not-in',
  'stopped-answering',
  'request-lost',
  'stream-lost',
  'request-stopped',
  'requests-failed',
  'downtime',
  'threshold-failed',
];

const isJudgedByK6 = ({ client, threshold }: IncidentCombination): boolean => client === 'k6' && threshold !== 'no';

/** Ten round trips of the delay take 2 s. Only an `http` group declares its timeouts. */
const isDelayHarmless = (combination: IncidentCombination): boolean => combination.client === 'yaml' && timeoutOf(combination) !== '2s';

function excusesOf(combination: IncidentCombination, group: Group): Excuse[] {
  const { fault, impairment } = combination;
  const excuses: Excuse[] = [];
  if (group === 'users' && impairment === 'lossy') excuses.push({ fromMs: -Infinity, untilMs: Infinity, coversErrorStatuses: false });
  if (fault?.group === group && !(fault.kind === 'delay' && isDelayHarmless(combination))) {
    const untilMs = fault.atMs + fault.forMs + fault.recoverWithinMs;
    excuses.push({ fromMs: fault.atMs, untilMs, coversErrorStatuses: fault.kind === 'cut' });
  }
  return excuses;
}

/** Returns the outcome of every threshold that applies, by its name. */
function judge(combination: IncidentCombination, logs: Logs): Record<string, Outcome> {
  const failureRateMax = FAILURE_RATES_MAX[combination.threshold];
  const outcomes: Record<string, Outcome> = { http_req_failed: judgeFailureRate(Object.values(logs).flat(), failureRateMax) };
  if (isJudgedByK6(combination)) return outcomes;
  const groups: Group[] = combination.fault?.group === 'bystanders' ? ['users', 'bystanders'] : ['users'];
  for (const group of groups) {
    const defaults = judgeGroup({ logged: logs[group], loadMs: LOAD_MS, excuses: excusesOf(combination, group), failureRateMax });
    for (const [name, outcome] of Object.entries(defaults)) outcomes[`${name}{group:${group}}`] = outcome;
  }
  return outcomes;
}

function describeOutcomes(outcomes: Record<string, Outcome>, logged: readonly LoggedRequest[]): string {
  const notPassed = Object.entries(outcomes).filter(([, outcome]) => outcome !== 'pass');
  return [describeLog(logged), ...notPassed.map(([name, outcome]) => `${name}: ${outcome}`)].join(', ');
}

const foreignReasons = ({ verdict }: Summary): string[] =>
  verdict.reasons
    .filter(({ level, code }) => level === 'fail' && !THRESHOLD_REASONS.includes(code))
    .map(({ code, message }) => `the verdict has the reason ${code}: ${message}`);

async function judgeInPlainK6(lab: WebLab, combination: IncidentCombination): Promise<{ outcome: Outcome; mismatches: string[] }> {
  const client = lab.client(`k6-${combination.seed}`);
  const { exitCode, mismatches } = await runPlainK6(client, incidentFileOf(combination, client.name), combination);
  const expected = judgeFailureRate(client.requests(), FAILURE_RATES_MAX[combination.threshold]);
  if (expected !== 'unclear') mismatches.push(...mismatch('exit code', exitCode, expected === 'fail' ? EXIT.thresholdFailed : EXIT.pass));
  return { outcome: exitCode === EXIT.pass ? 'pass' : 'fail', mismatches };
}

export async function runIncidentTrial(lab: WebLab, combination: IncidentCombination): Promise<Trial> {
  const [{ client, run }, plainK6] = await Promise.all([
    runQuiltSwarm(lab, combination, (clientName) => incidentFileOf(combination, clientName)),
    isJudgedByK6(combination) ? judgeInPlainK6(lab, combination) : null,
  ]);
  const summary = summaryOf(run);
  const logs = { users: client.requests(), bystanders: client.requests(bystandersOf(client.name)) };
  const logged = Object.values(logs).flat();
  const outcomes = judge(combination, logs);
  const expected = worstOf(Object.values(outcomes));
  // nginx does not see a request that such a fault stops, or sees another outcome.
  const isLogComplete = combination.fault === null || combination.fault.kind === 'delay';
  const mismatches = [
    ...(isLogComplete ? httpMismatches(summary, logged) : []),
    ...pathMismatches(combination, logs.users),
    ...(expected === 'unclear' ? [] : reasonMismatches(summary, run.exitCode, expected === 'fail')),
    ...(expected === 'pass' ? [] : foreignReasons(summary)),
    ...(plainK6 === null || expected === 'unclear' ? [] : mismatch('the verdict of plain k6', plainK6.outcome, expected)),
  ];
  return {
    mismatches,
    k6Mismatches: plainK6?.mismatches ?? null,
    requests: logged.length,
    isOverloaded: isOverloaded(summary),
    summary,
    expected,
    evidence: describeOutcomes(outcomes, logged),
  };
}
