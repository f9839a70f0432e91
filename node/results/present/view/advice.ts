// Chooses the one next step of a run. It follows the reason that decided the verdict: the target's errors if they caused it,
// and otherwise what the reason or the findings call for.

import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { diagnoseError, hintAfterReconnection, likelyJoinError } from '../../explain/errors/diagnosis.ts';
import { TARGET_CODES } from '../../judge/facts.ts';
import { endpointNoun } from '../../measure/endpoint-noun.ts';
import type { Finding } from '../../schemas/incidents.ts';
import type { ErrorsSummary, Summary, VerdictReason } from '../../schemas/summary-types.ts';
import { MORE_NODES_ADVICE, TAINT_CAUSES } from '../../schemas/taint-causes.ts';
import type { Block } from './blocks.ts';
import { advisableDeclarations, declarationBlocks } from './declarations.ts';
import { causesOverGroups, isAllFailed } from './errors.ts';
import { overallRequests, slowestRequest } from './requests.ts';
import { tagsOf, unmetThresholdsOf } from './threshold-texts.ts';

const THRESHOLD_CODES: readonly string[] = ['threshold-failed', 'aborted-by-threshold', 'stop-condition'];
/** Reasons whose root cause can be a failing target. */
const FAILURE_CODES: readonly string[] = [...TARGET_CODES, ...THRESHOLD_CODES, 'setup-failed', 'hook-threw', 'hook-aborted'];

const IGNORING_4XX: readonly string[] = ['requests-failed', 'stopped-answering', 'downtime'];
/** The units of the values that get worse when a target is overloaded. */
const QUALITY_UNITS: readonly string[] = ['ms', 'mos', 'percent'];

/** The metrics that errors move. */
const FAILURE_METRICS = /^(\w+_failed|checks|errors|fault_errors|ep_(journeys_completed|delivered|streams)|meeting_\w+)\b/;

/** For a tainted run whose nodes measured no cause. */
const SEE_GENERATOR = 'the full summary (`--summary-mode full`) shows the errors, CPU use and delays of the load generator';
const MEDIA_OF_URL = 'the media comes from another address; create a scenario with `quilt-swarm new URL`, and add it to the targets';
const SEE_ONE_USER = '`quilt-swarm run --once` runs one user and prints every step';

const REASON_HINTS: Readonly<Record<string, string>> = {
  'fault-stuck': 'on those hosts, run `quilt-swarm heal` or the commands at the top of this report',
  'fault-unconfirmed': 'on those hosts, run the commands at the top of this report',
  'fault-uncounted': 'the output of that scout or node shows why it, or the watchdog of the fault, ended early',
  'fault-not-applied': '`quilt-swarm plan` shows the fault schedule and which faults the hosts allow',
  'storage-failed': 'free some space, or choose another disk with --run-folder or --data',
  'script-error': SEE_ONE_USER,
  'pool-exhausted': 'give each user a connection of its own; raise `connectionsMax`, or use `connections: per-endpoint`',
  'latency-uncertain': `run on an idle machine, or ${MORE_NODES_ADVICE}`,
  tainted: SEE_GENERATOR,
  'generator-errors': SEE_GENERATOR,
  'load-short': SEE_GENERATOR,
  'load-missing': SEE_GENERATOR,
  'capacity-never-reached': 'check the logs of the missing nodes; with `seed` or `launch`, --join-within allows them more time',
};

/** Code in a hint is a scenario key, unless it is a command, a flag or a setting of the operating system. */
const SCENARIO_KEY = /(?<=^|[\s(])`(?!quilt-swarm|launch|seed|ulimit|net\.|-)/;

function reasonHint({ errors, run }: Summary, reason: VerdictReason): string | null {
  const isUnexplained = REASON_HINTS[reason.code] === SEE_GENERATOR;
  // The example names the address to add to the targets, which only a scenario has.
  const refusal = isUnexplained ? errors.causes.find(({ cause }) => cause === 'ice-not-admitted') : undefined;
  if (refusal !== undefined) return run.source === 'url' ? MEDIA_OF_URL : refusal.example;
  const deadWorker = isUnexplained && errors.causes.some(({ cause }) => cause === 'worker-died') ? 'worker-died' : undefined;
  const cause = reason.cause ?? deadWorker;
  if (cause === 'capacity') return MORE_NODES_ADVICE;
  // More nodes do not help when none has the endpoint type or label that a group needs.
  if (cause === undefined || cause === 'constraints') return REASON_HINTS[reason.code] ?? null;
  return TAINT_CAUSES[cause].advice;
}

type Errors = ErrorsSummary['causes'];

/** Keeps the errors of a group and of a request, as far as any are known to belong to them. */
function errorsIn(errors: Errors, { group, name }: Readonly<Record<string, string>> = {}): Errors {
  const ofGroup = errors.filter((error) => group === undefined || error.group === group);
  const ofRequest = ofGroup.flatMap((error) => {
    const count = error.requests?.find(({ request }) => request === name)?.count;
    return count === undefined ? [] : { ...error, count };
  });
  return ofRequest.length > 0 ? ofRequest : ofGroup;
}

/** The default thresholds on failure rates and outages do not count 4xx statuses. */
function errorsOfDefaultThreshold(errors: Errors, { defaultThresholds = [] }: Summary, code: string): Errors {
  const scoped = errorsIn(errors, defaultThresholds.find(({ state }) => state === 'fail')?.subject);
  const counted = scoped.filter(({ cause }) => !(IGNORING_4XX.includes(code) && cause.startsWith('status-4')));
  return [counted, scoped].find(({ length }) => length > 0) ?? errors;
}

/** Returns the errors that can have decided the verdict. A few errors do not explain a latency, nor the failures of another group. */
function decidingErrors(summary: Summary, { code }: VerdictReason): Errors {
  const { errors, requests, run, load } = summary;
  const ofTarget = errors.causes.filter(({ side }) => side === 'target');
  if (!THRESHOLD_CODES.includes(code)) return errorsOfDefaultThreshold(ofTarget, summary, code);
  const missed = [run.stopCondition ?? [], unmetThresholdsOf(summary)].flat();
  const threshold = missed.find((each) => each.observed !== null && FAILURE_METRICS.test(each.selector));
  const isMostlyFailed = isAllFailed(summary) || (requests?.total !== undefined && requests.total.failed * 2 >= requests.total.count);
  if (threshold === undefined) return isMostlyFailed ? ofTarget : [];
  const ofType = load.groups.filter(({ type }) => threshold.selector.startsWith(`${type === 'websocket' ? 'ws' : type}_`));
  const tags = tagsOf(threshold);
  const isSelected = ({ group }: Errors[number]): boolean =>
    'group' in tags || ofType.length === 0 || ofType.some((each) => each.group === group);
  return errorsIn(ofTarget.filter(isSelected), tags);
}

/** Janus closes a WebSocket that lacks its subprotocol without a response, so only its default ports identify it. */
function janusHint({ load, run }: Summary, { cause, group }: Errors[number]): string | undefined {
  const isWebSocket = load.groups.some((each) => each.group === group && each.type === 'websocket');
  const address = run.targets?.find((target) => /:(8188|8989)$/.test(target));
  if (cause !== 'reset' || !isWebSocket || address === undefined) return undefined;
  const url = `${address.endsWith('8989') ? 'wss' : 'ws'}://${address}`;
  return `if this is Janus, it needs the subprotocol janus-protocol; to join a room, run \`quilt-swarm new --type webrtc ${url}\``;
}

function hasPlayedHls({ load, delivery = [] }: Summary, name: string): boolean {
  const isHls = load.groups.some(({ group, type }) => group === name && type === 'hls');
  return isHls && delivery.some(({ group, stream, deliveredMs }) => group === name && stream === 'playback' && deliveredMs > 0);
}

function errorHint(summary: Summary, reason: VerdictReason): string | null {
  const { load, run, delivery = [] } = summary;
  const errors = decidingErrors(summary, reason);
  const error = reason.code === 'not-in' ? likelyJoinError(errors, load.total.failed) : causesOverGroups(errors)[0]?.first;
  if (!error) return null;
  const { hint, unresponsiveHint, urlHint } = diagnoseError(error);
  const isCall = load.groups.some((group) => group.group === error.group && endpointNoun(group) === 'call');
  if (isCall && error.cause === 'status-404') return "check the called number and the server's dial plan";
  if (error.cause === 'status-404' && hasPlayedHls(summary, error.group))
    return 'the stream has played, so look for missing segments or playlists in the logs of the packager and the CDN';
  if (run.source === 'url' && urlHint !== null && !isCall) return urlHint;
  const isUnresponsive = isAllFailed(summary) && errors.every((each) => diagnoseError(each).isNoResponse);
  const connections = delivery.find(({ group, stream }) => group === error.group && stream === 'connection');
  const hasReconnected = connections !== undefined && connections.delivered > 0 && connections.stopped === 0;
  const chosen = isUnresponsive ? (janusHint(summary, error) ?? unresponsiveHint) : hint;
  return hasReconnected ? hintAfterReconnection(chosen) : chosen;
}

/** For a target that responded, but not well enough. */
function performanceHint(summary: Summary, finding: Finding | undefined): string | null {
  const unmet = unmetThresholdsOf(summary);
  const incident = finding?.incident === undefined ? undefined : summary.incidents?.[finding.incident];
  const exhausted = incident?.servers.find(({ exhaustion }) => exhaustion !== undefined);
  if (unmet[0]?.selector.startsWith(METRIC.lookupDuration)) return 'check the name servers of the load machines';
  if (incident?.faults.length) return `check how the target handles the fault ${incident.faults[0]}, such as its timeouts and retries`;
  if (exhausted?.host)
    return `start with the ${exhausted.exhaustion?.resource} on ${exhausted.host}: add capacity, or make requests use less`;
  if (finding?.hosts.length) return `start with ${finding.hosts[0]}, which the first finding names`;
  if (finding?.kind === 'knee') return 'the target is saturated above that load; watch its servers with --scout or --source to see why';
  if (incident !== undefined) return "read the target's log for the period that the first finding names";
  if (unmet.some(({ state }) => state === 'no-samples')) return "check the threshold's metric and tags against `--summary-mode full`";
  if (unmet.length === 0 || unmet.some(({ selector }) => FAILURE_METRICS.test(selector))) return null;
  if (!unmet.some(({ unit }) => QUALITY_UNITS.includes(unit)))
    return 'check that the limit suits this load; `--summary-mode full` shows the metric';
  if (summary.ramps?.every(({ outcome }) => outcome === 'healthy')) return 'the load is not the cause, so examine what a single user gets';
  const requests = overallRequests(summary);
  const slowest = requests.length > 1 && unmet[0]?.unit === 'ms' ? slowestRequest(requests) : undefined;
  const suspect = slowest === undefined ? '' : `start with "${slowest.name}", the slowest request, and `;
  return `${suspect}repeat the run with less load: if the result improves, the target is overloaded`;
}

function hintOf(summary: Summary, reason: VerdictReason, finding: Finding | undefined): string | null {
  if (!FAILURE_CODES.includes(reason.code)) return reasonHint(summary, reason);
  return errorHint(summary, reason) ?? (THRESHOLD_CODES.includes(reason.code) ? performanceHint(summary, finding) : null);
}

const nextStep = (text: string): Block => ({ kind: 'text', label: 'Next:', text });

/** `finding` is the first one that is shown. A URL run and a k6 script get only the clauses of a hint that name no scenario key. */
export function adviceOf(summary: Summary, finding: Finding | undefined): Block[] {
  const { verdict, run, load, toleratedFailures = [] } = summary;
  const decisive = verdict.reasons.find(({ level }) => level !== 'note');
  const isUrlRun = run.source === 'url';
  if (decisive === undefined) {
    const stricter = isUrlRun ? undefined : toleratedFailures.find(({ advice }) => advice)?.advice;
    return stricter ? [nextStep(`to fail such a run, add under ${stricter.under}:`), { kind: 'code', lines: [stricter.line] }] : [];
  }
  const hasNoKeys = isUrlRun || (run.source === 'script' && load.groups.every(({ type }) => type === 'k6'));
  const clauses = (hintOf(summary, decisive, finding)?.split('; ') ?? []).filter((clause) => !(hasNoKeys && SCENARIO_KEY.test(clause)));
  if (clauses.length > 0) return [nextStep(clauses.join('; '))];
  // A threshold that allows every request to fail would make the test meaningless.
  const declarations = advisableDeclarations(verdict);
  const isDeclarable = !isUrlRun && declarations.length > 0 && !declarations.some(({ line }) => /<=1(00%|")|>=0(%|")/.test(line));
  if (isDeclarable) return declarationBlocks(declarations);
  // If the load did not start and nothing was sent, the reason itself says what is missing.
  const hasSent = run.startedWallMs !== null || summary.errors.targetTotal > 0;
  return hasSent && FAILURE_CODES.includes(decisive.code) ? [nextStep(SEE_ONE_USER)] : [];
}
