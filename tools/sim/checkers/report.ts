// The words of the final report (P4: a shortfall is never silent; P6: what is gone is shown). The report that the
// program would write is held against the account of what ran: load that was away for longer than SILENT_MS has a reason
// that names its group, nothing is called missing that ran, totals are what ran less the gaps, every window that is not
// in is in a gap, and a run that delivered everything passes without a word.

import type { Summary } from '../../../node/report/summary-types.ts';
import { type Account, accountOf, type GroupAccount, loadSpan, STEP_MS } from '../account.ts';
import { finalReport } from '../final-report.ts';
import { isUnheardOf, type SimNode, type World } from '../world.ts';
import { alarm, type Checker, type JudgeStart } from './checker.ts';

/**
 * Load that is away for longer is told, except about the beginning and end of its group's time. Three whole seconds must
 * show: a level holds for the second before it was told, and of a single endpoint parts of seconds are nothing.
 */
const SILENT_MS = 4000;
/** Levels are told once a second by each node at a moment of its own, and the report forgives two seconds about a change. */
const BLUR_MS = 3500;
/** Of a group's endpoints, those that may never have run without a word. */
const UNSTARTED_SHARE = 0.05;
/** A shard that begins later than this did not run as planned. */
const LATE_MS = 1000;
/** A level is told for the second that ends with it, and seconds of nodes do not begin together. */
const WINDOW_BLUR_MS = 2000;
/** Reasons that tell of load that did not run. */
const MISSING_CODES: ReadonlySet<string> = new Set(['load-missing', 'some-load-missing', 'load-short', 'some-load-short']);
/** What a run in which all was delivered may still say. */
const PLAIN_CODES: ReadonlySet<string> = new Set(['no-thresholds', 'teardown-failed', 'some-load-missing']);
const MISSING_TEXT = /([\d.]+) % of the planned load of (\S+) \(up to [\d,]+ endpoints?, ([\d,]+) seconds?\)/g;
/**
 * Simulated clocks drift 25 times as fast as the program allows for, and their windows leave gaps of up to a fifth of a
 * second: less than this many percent may come of that.
 */
const DRIFT_PERCENT = 1;

const steps = (ms: number): number => Math.ceil(ms / STEP_MS);

/** Longest time for which some endpoints were wanted, for a while already and for a while to come, and did not run. */
function awayMs({ wanted, ran }: GroupAccount): number {
  const edge = steps(BLUR_MS);
  let longest = 0;
  let now = 0;
  for (let at = edge; at + edge < wanted.length; at++) {
    const isInside = wanted[at]! > 0 && wanted[at - edge]! > 0 && wanted[at + edge]! > 0;
    now = isInside && ran[at]! < wanted[at]! ? now + 1 : 0;
    longest = Math.max(longest, now);
  }
  return longest * STEP_MS;
}

/** Time about which the report cannot know that everything ran. */
function doubtfulMs({ wanted, known }: GroupAccount): number {
  const blur = steps(WINDOW_BLUR_MS);
  let until = -1;
  let count = 0;
  for (let at = 0; at < wanted.length; at++) {
    if (known[at]! >= wanted[at]!) continue;
    const from = Math.max(until, at - blur);
    until = at + blur;
    count += until - from;
  }
  return count * STEP_MS;
}

/** What the reasons say was not run. */
function missingTold({ reasons }: Summary['verdict']): { group: string; seconds: number }[] {
  const text = reasons.map(({ message }) => message).join('\n');
  return [...text.matchAll(MISSING_TEXT)]
    .filter(([, percent]) => Number(percent) >= DRIFT_PERCENT)
    .map(([, , group = '', seconds = '']) => ({ group, seconds: Number(seconds.replaceAll(',', '')) }));
}

function checkMissing({ run, verdict }: Summary, { groups }: Account): void {
  const isCompleted = run.end === 'completed';
  const told = verdict.reasons.filter(({ code }) => MISSING_CODES.has(code)).map(({ message }) => message);
  const isTold = (group: string): boolean => told.some((text) => text.includes(group) || text.includes(' more group'));
  for (const account of groups) {
    const { group } = account;
    const ms = awayMs(account);
    if (ms > SILENT_MS && !isTold(group)) alarm('P4', `load of ${group} was away for ${ms} ms, and no reason names it`);
    if (isCompleted && account.everRan < account.planned * (1 - UNSTARTED_SHARE) && !isTold(group))
      alarm('P4', `${account.planned - account.everRan} of ${account.planned} endpoints of ${group} never ran, and no reason names it`);
  }
  for (const { group, seconds } of missingTold(verdict)) {
    const ms = doubtfulMs(groups.find((one) => one.group === group)!);
    // What is missing about the beginning or the end of the load is taken to have been missing there too.
    if (1000 * seconds > ms + 1000 + 2 * WINDOW_BLUR_MS)
      alarm('P4', `the report misses load of ${group} for ${seconds} s, and it ran but for ${ms} ms`);
  }
}

function checkTotals({ load, integrity }: Summary, { groups }: Account): void {
  let discarded = integrity.discardedStarted;
  for (const { group, startsKnown } of groups) {
    const started = load.groups.find((one) => one.group === group)?.started ?? 0;
    if (started > startsKnown) alarm('P4', `the report has ${started} endpoints of ${group} started, and ${startsKnown} were`);
    discarded -= startsKnown - started;
  }
  if (discarded !== 0) alarm('P4', `${-discarded} endpoints that were started are neither in the report nor discarded`);
}

/** Every second of load that is not in the report is in one of its gaps. */
function checkGaps({ integrity }: Summary, judge: SimNode, { unknown }: Account): void {
  for (const [node, numbers] of unknown) {
    if (isUnheardOf(judge, node)) continue;
    const gaps = integrity.gaps.filter((gap) => gap.node === node.id);
    for (const number of numbers) {
      if (!gaps.some(({ from, to }) => number >= from && number <= (to ?? number)))
        alarm('P6', `window ${number} of ${node.id} is in no gap of the report`);
    }
    const open = gaps.find(({ to }) => to === null);
    const lost = [...numbers].filter((number) => open !== undefined && number >= open.from).length;
    if (open !== undefined && open.seconds !== null && lost > open.seconds + 1)
      alarm('P6', `${lost} windows with load of ${node.id} are lost, and the report says at most ${open.seconds} s`);
  }
}

/** However short their absence: endpoints that went with their worker are the generator's fault. */
function checkDeaths({ verdict, integrity }: Summary, { tornOff }: Account): void {
  const isTold = verdict.reasons.some(({ code }) => code === 'generator-errors');
  if (tornOff > 0 && !isTold && integrity.discardedWindows === 0)
    alarm('P4', `${tornOff} endpoints went with their worker, and no reason says so`);
}

/** Each shard ran once, from its start to its stop. */
const isAllDelivered = ({ spec, runs }: World, t0Ms: number): boolean =>
  spec.plan.shards.every(({ id, kind, startMs }) => {
    const [run, ...more] = runs[id]!;
    return (
      kind !== 'endpoints' || (run?.isFinished === true && !run.isTornOff && more.length === 0 && run.beginMs - t0Ms - startMs < LATE_MS)
    );
  });

function check(world: World, judge: SimNode, start: JudgeStart): void {
  const summary = finalReport(world, judge, start);
  const span = loadSpan(judge);
  if (span === null) return;
  const account = accountOf(world, judge, span);
  checkTotals(summary, account);
  checkGaps(summary, judge, account);
  // The simulated workers carry out no scale orders.
  if (world.orders.scales > 0) return;
  checkMissing(summary, account);
  checkDeaths(summary, account);
  if (start.reason !== 'completed' || account.hasPause || world.counts.downs > 0) return;
  // A node that was cut off or killed in the last seconds may owe a window. Whether it may is for P6 to judge.
  if (start.missing.length > 0 && !world.spec.isHarmless) return;
  // A node that was killed has delivered nothing of the window that it had open.
  if (!isAllDelivered(world, span.t0Ms) || account.groups.some(({ startsKnown, everRan }) => startsKnown < everRan)) return;
  const words = summary.verdict.reasons.filter(({ code }) => !PLAIN_CODES.has(code));
  if (words.length > 0 || missingTold(summary.verdict).length > 0)
    alarm('P4', `everything was delivered, and the report says: ${summary.verdict.reasons.map(({ message }) => message).join('; ')}`);
}

export function checkReport(world: World): Checker {
  return { judges: (judge, start) => check(world, judge, start) };
}
