// Whether one load holds. While it warms up, the stretch that is judged slides, until one is steady and sound. From there
// on every second counts, so that no lucky stretch decides. A load that is to be confirmed, that failed while it warmed up,
// or whose shares chance may have put on either side of their limits, is held for longer.

import { shareFigure } from '../compare-chance.ts';
import { mean } from '../numbers.ts';
import { formatMeasured, formatNumber } from '../units.ts';
import { driftOf } from './settling.ts';
import type { Change, Judged, Outcome, SearchPorts, SearchRules, Second, Step } from './types.ts';

export interface TrialInit {
  readonly rules: SearchRules;
  readonly load: number;
  readonly change: Change;
  readonly mustConfirm: boolean;
  /** While nothing has held, what fails may be the backlog of the step before. */
  readonly mayBeBacklog: boolean;
  /** Requests went on at a load that held: they are not only made as endpoints come. */
  readonly hasFlow: boolean;
  /** Of the highest load that held. */
  readonly earlier: readonly Judged[];
}

export interface Trial extends TrialInit {
  /** The last `holdS` seconds at this load. */
  readonly stretch: Second[];
  /** Of all seconds since the change began. */
  readonly taints: Set<string>;
  failedUsers: number;
  /** From when all counts; null while it warms up. */
  sinceS: number | null;
  /** What failed first before that. */
  excused: string | null;
}

/** Null = too early to say. */
type Verdict = readonly [outcome: Outcome, why: string] | null;

/** A late generator makes figures worse, never better: a load may hold in spite of a few such seconds. */
export const TAINTED_SHARE_MAX = 0.2;
/** With more users gone, thresholds hold for another load than the one that is named. */
export const ABSENT_SHARE_MAX = 0.05;
/** Stretches that confirm a load. By default a minute: calls that get no answer have timed out by then. */
const CONFIRMING_HOLDS = 6;

export function beginTrial(init: TrialInit): Trial {
  return { ...init, stretch: [], taints: new Set(), failedUsers: 0, sinceS: null, excused: null };
}

/** Takes the second `atS` from T0; answers whether there is a whole stretch at this load. */
export function take(trial: Trial, atS: number, second: Second): boolean {
  const { change, stretch, rules } = trial;
  if (atS < change.beginS) return false;
  for (const reason of second.tainted) trial.taints.add(reason);
  trial.failedUsers += second.failed;
  if (atS >= change.fullS && stretch.push(second) > rules.holdS) stretch.shift();
  return stretch.length === rules.holdS;
}

export function judgedText({ selector, expression, observed, limit, unit, samples }: Judged): string {
  const of = samples === undefined ? '' : ` of ${formatNumber(samples)}`;
  return `${selector} ${expression}, ${observed === null ? 'no samples' : `observed ${formatMeasured(observed, limit, unit)}${of}`}`;
}

/** Of a share: its limit lies within what chance does to so many samples. No number of them shows "never" or "always". */
export function hasTooFew({ observed, limit, samples }: Judged): boolean {
  if (observed === null || samples === undefined || limit <= 0 || limit >= 1) return false;
  const { below, above } = shareFigure(observed * samples, samples);
  return observed - below < limit && limit < observed + above;
}

/** Too few, and waiting brings more. */
export const isOpen = (judged: Judged): boolean => hasTooFew(judged) && judged.isRare !== true;

/** A target that hangs gives no samples, and so breaks no threshold. */
export const isSilent = ({ stretch, hasFlow }: Trial): boolean => hasFlow && stretch.every(({ throughputPerS }) => throughputPerS === 0);

export const absentOf = ({ stretch }: Trial): number => Math.round(mean(stretch.map(({ absent }) => absent)));

/** What happens only as endpoints come is judged on those that came for this step; if none of that kind did, it stands. */
function thresholdsOf({ rules, change, sinceS, earlier }: Trial, untilS: number, { judge }: SearchPorts): readonly Judged[] {
  const recent = judge(untilS - rules.holdS, untilS);
  const counted = sinceS === null ? recent : judge(sinceS, untilS);
  // Arrivals keep coming, however slowly.
  const samplesMin = rules.isWhole ? rules.holdS : 0;
  const areRare = recent.map(({ state, samples = samplesMin }) => state === 'no-samples' || samples < samplesMin);
  if (!areRare.includes(true)) return counted;
  return judge(change.beginS, untilS).map((whole, at) => {
    if (!areRare[at]) return counted[at]!;
    return whole.state === 'no-samples' && earlier[at]?.isRare ? earlier[at] : { ...whole, isRare: true };
  });
}

const ofGenerator = (reasons: Iterable<string>): Verdict => ['generator', [...new Set(reasons)].join(', ')];

/** What speaks against this load now, whether or not it will pass. */
function flawOf(trial: Trial, thresholds: readonly Judged[], isFinal: boolean): Verdict {
  const { stretch, taints, load } = trial;
  const failed = thresholds.filter((each) => each.state === 'fail' && (isFinal || !isOpen(each)));
  const lasting = failed.find(({ isRare }) => !isRare);
  const tainted = stretch.filter((second) => second.tainted.length > 0);
  if (tainted.length > (lasting !== undefined || isSilent(trial) ? 0 : TAINTED_SHARE_MAX * stretch.length))
    return ofGenerator(tainted.flatMap((second) => second.tainted));
  if (lasting !== undefined) return ['broke', judgedText(lasting)];
  if (isSilent(trial)) return ['broke', 'no request succeeds'];
  const absent = absentOf(trial);
  const lost = Math.min(absent, Math.round(trial.failedUsers));
  if (failed.length > 0 || lost > ABSENT_SHARE_MAX * load) {
    if (taints.size > 0) return ofGenerator(taints);
    return ['broke', failed[0] === undefined ? `${lost} of the users failed` : judgedText(failed[0])];
  }
  const empty = thresholds.find(({ state }) => state === 'no-samples');
  if (empty !== undefined) return ['unjudged', judgedText(empty)];
  return absent > Math.max(1, ABSENT_SHARE_MAX * load) ? ['unsettled', `${absent} users had failed or were done`] : null;
}

function warmUp(trial: Trial, thresholds: readonly Judged[], untilS: number): Verdict {
  const { stretch, rules, change, mayBeBacklog } = trial;
  const spentS = untilS - change.fullS;
  const drift = driftOf(stretch);
  const flaw: Verdict = flawOf(trial, thresholds, false) ?? (drift === null ? null : ['unsettled', `${drift} after ${spentS} s`]);
  if (flaw === null) {
    trial.sinceS = untilS - rules.holdS;
    return hold(trial, thresholds, untilS, rules.holdS);
  }
  const [outcome, why] = flaw;
  if (outcome === 'broke') trial.excused ??= why;
  const mayMend = mayBeBacklog || isSilent(trial) || drift === 'latency falls' || drift === 'throughput rises';
  const isSure = outcome === 'broke' ? !mayMend : stretch.filter(({ tainted }) => tainted.length > 0).length > stretch.length / 2;
  // Two stretches: one hiccup must not halve the answer, for the search never goes above a load that broke.
  return spentS >= (isSure ? 2 * rules.holdS : rules.patienceS) ? flaw : null;
}

function hold(trial: Trial, thresholds: readonly Judged[], untilS: number, heldS: number): Verdict {
  const { rules, change, mustConfirm, excused } = trial;
  const confirmingS = CONFIRMING_HOLDS * rules.holdS;
  const isFinal = heldS >= (mustConfirm ? 2 : 1) * confirmingS;
  const flaw = flawOf(trial, thresholds, isFinal);
  if (flaw?.[0] === 'generator' && untilS - change.fullS < rules.patienceS) {
    trial.sinceS = null;
    return null;
  }
  if (flaw !== null) return flaw;
  if ((mustConfirm || excused !== null) && heldS < confirmingS) return null;
  // On the way up, a share of which nothing failed need not be proven: that of a higher load will be.
  const isAwaited = (each: Judged): boolean => isOpen(each) && (mustConfirm || each.state === 'fail' || !Number.isInteger(each.observed));
  if (!isFinal && thresholds.some(isAwaited)) return null;
  const absent = absentOf(trial);
  const despite = [excused === null ? [] : `not while it warmed up: ${excused}`, absent === 0 ? [] : `without ${absent} of the users`];
  return ['held', despite.flat().join('; ')];
}

/** Of a trial that has a whole stretch; null while it goes on. */
export function maybeConclude(trial: Trial, untilS: number, ports: SearchPorts): Step | null {
  const { rules, load, stretch, sinceS } = trial;
  // Once a stretch: every look reads all windows since, and is one more chance to be lucky.
  if (sinceS !== null && (untilS - sinceS) % rules.holdS !== 0) return null;
  const thresholds = thresholdsOf(trial, untilS, ports);
  const verdict = sinceS === null ? warmUp(trial, thresholds, untilS) : hold(trial, thresholds, untilS, untilS - sinceS);
  if (verdict === null) return null;
  const [outcome, why] = verdict;
  const latencies = stretch.flatMap(({ latencyMs }) => latencyMs ?? []);
  return {
    load,
    outcome,
    why,
    isConfirmation: trial.mustConfirm,
    fromS: sinceS ?? untilS - rules.holdS,
    untilS,
    throughputPerS: mean(stretch.map(({ throughputPerS }) => throughputPerS)),
    latencyMs: latencies.length === 0 ? null : mean(latencies),
    cpuCores: mean(stretch.map(({ cpuCores }) => cpuCores)),
    thresholds,
  };
}
