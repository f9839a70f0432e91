// Checks the final report against the ground truth (P4: a shortfall is never silent; P6: lost data is shown). Load that
// was absent for longer than SILENT_MS needs a reason that names its group, and load that ran must not be reported as
// missing. Totals must equal what ran minus the gaps, and every uncounted window must be in a gap. A run that delivered
// everything must have no further reasons.

import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { finalReport } from '../final-report.ts';
import { type GroundTruth, type GroupGroundTruth, groundTruthOf, loadSpan, STEP_MS } from '../ground-truth.ts';
import { isUnknownToSwarm, type SimNode, type SimWorld } from '../world.ts';
import { type Checker, type EvaluateEffect, failGuarantee } from './checker.ts';

/**
 * Load that is absent for longer must be reported, except near the start and end of its group. Three whole seconds must
 * be affected, because a level applies to the second before it is reported, and fractions of a second of a single
 * endpoint are ignored.
 */
const SILENT_MS = 4000;
/** Each node reports levels once per second at a different phase, and the report tolerates two seconds around a change. */
const EDGE_TOLERANCE_MS = 3500;
/** The fraction of a group's endpoints that may fail to start without being reported. */
const UNSTARTED_FRACTION_MAX = 0.05;
/** A shard that begins later than this did not run as planned. */
const LATE_MS = 1000;
/** A level applies to the second that ends with it, and the seconds of different nodes are not aligned. */
const WINDOW_TOLERANCE_MS = 2000;
/** Reason codes for load that did not run. */
const MISSING_CODES: ReadonlySet<string> = new Set(['load-missing', 'some-load-missing', 'load-short', 'some-load-short']);
/** Reason codes that are allowed in a run that delivered everything. */
const BENIGN_CODES: ReadonlySet<string> = new Set(['no-thresholds', 'teardown-failed', 'some-load-missing']);
/** Reason codes whose message must match MISSING_TEXT. */
const MISSING_TEXT_CODES: ReadonlySet<string> = new Set(['load-missing', 'some-load-missing']);
const MISSING_TEXT = /([\d.]+) % of the planned load of (\S+) \(up to [\d,]+ users?, ([\d,]+) seconds?\)/g;
/**
 * Simulated clocks drift 25 times as fast as the program assumes, so their windows leave gaps of up to 0.2 s. That can
 * explain a shortfall below this percentage.
 */
const DRIFT_PERCENT = 1;

const steps = (ms: number): number => Math.ceil(ms / STEP_MS);

/** Returns the longest time during which planned endpoints did not run, ignoring the edges of the group's schedule. */
function longestAbsenceMs({ plannedLevels, ran }: GroupGroundTruth): number {
  const edge = steps(EDGE_TOLERANCE_MS);
  let longest = 0;
  let streak = 0;
  for (let at = edge; at + edge < plannedLevels.length; at++) {
    const isInside = plannedLevels[at]! > 0 && plannedLevels[at - edge]! > 0 && plannedLevels[at + edge]! > 0;
    streak = isInside && ran[at]! < plannedLevels[at]! ? streak + 1 : 0;
    longest = Math.max(longest, streak);
  }
  return longest * STEP_MS;
}

/** Returns the time for which the report cannot know that everything ran. */
function uncertainMs({ plannedLevels, known }: GroupGroundTruth): number {
  const tolerance = steps(WINDOW_TOLERANCE_MS);
  let until = -1;
  let count = 0;
  for (let at = 0; at < plannedLevels.length; at++) {
    if (known[at]! >= plannedLevels[at]!) continue;
    const from = Math.max(until, at - tolerance);
    until = at + tolerance;
    count += until - from;
  }
  return count * STEP_MS;
}

/** Parses a reason for missing load. Throws if it was reworded, because the checks would otherwise pass without any data. */
function parseMissing(message: string): RegExpExecArray[] {
  const matches = [...message.matchAll(MISSING_TEXT)];
  if (matches.length === 0) throw new Error(`MISSING_TEXT in tools/sim/checkers/report.ts does not match the reason: ${message}`);
  return matches;
}

/** Extracts the missing load from the verdict's reasons. */
function reportedMissing({ reasons }: Summary['verdict']): { group: string; seconds: number }[] {
  return reasons
    .flatMap(({ code, message }) => (MISSING_TEXT_CODES.has(code) ? parseMissing(message) : [...message.matchAll(MISSING_TEXT)]))
    .filter(([, percent]) => Number(percent) >= DRIFT_PERCENT)
    .map(([, , group = '', seconds = '']) => ({ group, seconds: Number(seconds.replaceAll(',', '')) }));
}

function checkMissing({ run, verdict }: Summary, { groups }: GroundTruth): void {
  const isCompleted = run.end === 'completed';
  const reported = verdict.reasons.filter(({ code }) => MISSING_CODES.has(code)).map(({ message }) => message);
  const isReported = (group: string): boolean => reported.some((text) => text.includes(group) || text.includes(' more group'));
  for (const truth of groups) {
    const { group } = truth;
    const ms = longestAbsenceMs(truth);
    if (ms > SILENT_MS && !isReported(group)) failGuarantee('P4', `load of ${group} was absent for ${ms} ms, and no reason names it`);
    if (isCompleted && truth.everRan < truth.planned * (1 - UNSTARTED_FRACTION_MAX) && !isReported(group))
      failGuarantee('P4', `${truth.planned - truth.everRan} of ${truth.planned} endpoints of ${group} never ran, and no reason names it`);
  }
  for (const { group, seconds } of reportedMissing(verdict)) {
    const ms = uncertainMs(groups.find((entry) => entry.group === group)!);
    // The report extrapolates load that is missing near the start or end of the run to those edges.
    if (1000 * seconds > ms + 1000 + 2 * WINDOW_TOLERANCE_MS)
      failGuarantee('P4', `the report shows missing load of ${group} for ${seconds} s, but it was absent for only ${ms} ms`);
  }
}

function checkTotals({ load, integrity }: Summary, { groups }: GroundTruth): void {
  let discarded = integrity.discardedStarted;
  for (const { group, startsKnown } of groups) {
    const started = load.groups.find((entry) => entry.group === group)?.started ?? 0;
    if (started > startsKnown) failGuarantee('P4', `the report has ${started} endpoints of ${group} started, and ${startsKnown} were`);
    discarded -= startsKnown - started;
  }
  if (discarded !== 0) failGuarantee('P4', `${-discarded} endpoints that were started are neither in the report nor discarded`);
}

/** Checks that every second of load that is not in the report is in one of its gaps. */
function checkGaps({ integrity }: Summary, evaluator: SimNode, { unknown }: GroundTruth): void {
  for (const [node, numbers] of unknown) {
    if (isUnknownToSwarm(evaluator, node)) continue;
    const gaps = integrity.gaps.filter((gap) => gap.node === node.id);
    for (const number of numbers) {
      if (!gaps.some(({ from, to }) => number >= from && number <= (to ?? number)))
        failGuarantee('P6', `window ${number} of ${node.id} is in no gap of the report`);
    }
    const open = gaps.find(({ to }) => to === null);
    const lost = [...numbers].filter((number) => open !== undefined && number >= open.from).length;
    if (open !== undefined && open.seconds !== null && lost > open.seconds + 1)
      failGuarantee('P6', `${lost} windows with load of ${node.id} are lost, and the report says at most ${open.seconds} s`);
  }
}

/** Endpoints that were lost with their worker must be reported as generator errors, however briefly they were absent. */
function checkWorkerLosses({ verdict, integrity }: Summary, { lostWithWorker }: GroundTruth): void {
  const isReported = verdict.reasons.some(({ code }) => code === 'generator-errors');
  if (lostWithWorker > 0 && !isReported && integrity.discardedWindows === 0)
    failGuarantee('P4', `${lostWithWorker} endpoints were lost with their worker, and no reason reports it`);
}

/**
 * Returns whether each shard ran exactly once, from its start to its stop. A shard that finished early also needs its
 * worker until the planned stop, because the report counts time that no worker accounts for as missing.
 */
const isAllDelivered = ({ spec, runs }: SimWorld, t0Ms: number): boolean =>
  spec.plan.shards.every(({ id, kind, startMs }) => {
    const [run, ...extraRuns] = runs[id]!;
    if (kind !== 'endpoints') return true;
    if (run?.isFinished !== true || run.isLostWithWorker || run.isForgotten === true) return false;
    return extraRuns.length === 0 && run.beginMs - t0Ms - startMs < LATE_MS;
  });

function check(world: SimWorld, evaluator: SimNode, evaluation: EvaluateEffect): void {
  const summary = finalReport(world, evaluator, evaluation);
  const span = loadSpan(evaluator);
  if (span === null) return;
  const truth = groundTruthOf(world, evaluator, span);
  checkTotals(summary, truth);
  checkGaps(summary, evaluator, truth);
  // The simulated workers do not apply scale commands.
  if (world.commands.scales > 0) return;
  checkMissing(summary, truth);
  checkWorkerLosses(summary, truth);
  if (evaluation.reason !== 'completed' || truth.hasPause || world.counts.downs > 0) return;
  // A node that was isolated or killed in the last seconds may be missing a window. The P6 checker decides whether that
  // is allowed.
  if (evaluation.missing.length > 0 && !world.spec.isHarmless) return;
  // A killed node delivers nothing of its open window.
  if (!isAllDelivered(world, span.t0Ms) || truth.groups.some(({ startsKnown, everRan }) => startsKnown < everRan)) return;
  const { loadPlanFails, prepareFails } = world.spec.failureRates;
  const troubled = world.nodes.filter(({ id }) => evaluator.state!.facts.troubles.has(id));
  const hasCause = ({ spec, incarnation, wasCutOffFromBundle = false, hadFullDisk = false }: SimNode): boolean =>
    loadPlanFails + prepareFails > 0 || spec.defect !== undefined || incarnation > 1 || wasCutOffFromBundle || hadFullDisk;
  const mayHaveTroubles = troubled.length > 0 && troubled.every(hasCause);
  const unexpected = summary.verdict.reasons.filter(({ code }) => !BENIGN_CODES.has(code) && !(code === 'node-trouble' && mayHaveTroubles));
  if (unexpected.length > 0 || reportedMissing(summary.verdict).length > 0)
    failGuarantee(
      'P4',
      `everything was delivered, and the report says: ${summary.verdict.reasons.map(({ message }) => message).join('; ')}`,
    );
}

export function checkReport(world: SimWorld): Checker {
  return { judges: (evaluator, evaluation) => check(world, evaluator, evaluation) };
}
