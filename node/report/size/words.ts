// Formats the result of a capacity search as sentences for both the terminal and the HTML page. Each sentence states
// whether its values were measured or calculated.

import { formatMs, formatNumber, formatPercent } from '../units.ts';
import { isShown, MISFIT_MAX } from './answers.ts';
import { refutedOf } from './search.ts';
import { hasTooFew, judgedText } from './trial.ts';
import type { Ending, Estimate, Outcome, Sizing, Step } from './types.ts';
import { FIT_POINTS_MIN } from './usl.ts';

export const UNIT_WORDS = { endpoints: 'users', rate: 'arrivals/s' } as const;
const OUTCOME_WORDS: Readonly<Record<Outcome, string>> = {
  held: 'held',
  broke: 'broke',
  generator: 'generator',
  unsettled: 'not settled',
  unjudged: 'no samples',
};
const ENDING_WORDS: Readonly<Record<Exclude<Ending, 'done'>, string>> = {
  'not-recovered': 'The search ended because the target did not recover from the overload, even at half of a load that had held before.',
  'out-of-time': 'The search ran out of time. Increase --for.',
  interrupted: 'The search was stopped. These are the results so far.',
  'swarm-failed': 'The generator failed before the search finished. These are the results so far.',
};

export const loadText = (load: number, unit: Sizing['unit']): string => `${formatNumber(load)} ${UNIT_WORDS[unit]}`;
const short = (value: number): string => (value > 0 && value < 0.001 ? value.toExponential(1) : String(Number(value.toPrecision(3))));
const estimateText = ({ value, low, high }: Estimate): string => `${short(value)} (${short(low)} to ${short(high)})`;
const shareText = ({ value, low, high }: Estimate): string => `${formatPercent(value)} (${formatPercent(low)} to ${formatPercent(high)})`;

export const outcomeWord = (step: Step): string => (step.outcome === 'held' && isShown(step) ? 'confirmed' : OUTCOME_WORDS[step.outcome]);

export function stepLine(step: Step, unit: Sizing['unit']): string {
  const { load, why, throughputPerS, latencyMs } = step;
  const figures = latencyMs === null ? '' : `${short(throughputPerS).padStart(7)} successful req/s  mean ${formatMs(latencyMs).padEnd(8)}`;
  return `${loadText(load, unit).padStart(18)}  ${outcomeWord(step).padEnd(11)}${figures}  ${why}`.trimEnd();
}

export function headline({ carries, limit, unit }: Sizing): string {
  if (carries === null) return limit?.outcome === 'broke' ? 'The thresholds did not hold at any tested load' : 'The capacity is unknown';
  if (!isShown(carries)) return `The target may sustain ${loadText(carries.load, unit)} (not confirmed)`;
  if (limit?.outcome === 'broke') return `The target sustains ${loadText(carries.load, unit)}, but not ${formatNumber(limit.load)}`;
  return `The target sustains at least ${loadText(carries.load, unit)}`;
}

function limitText({ load, outcome, why }: Step, unit: Sizing['unit']): string {
  const at = `At ${loadText(load, unit)}`;
  if (outcome === 'generator')
    return `${at} the generator was the limit (${why}). This does not show the target's limit. Use more or larger machines.`;
  if (outcome === 'unsettled') return `${at} the thresholds held, but there was no steady state: ${why}.`;
  if (outcome === 'unjudged') return `${at} a threshold could not be evaluated: ${why}. Increase --hold, or remove the threshold.`;
  return `${at}: ${why}.`;
}

/** Returns the caveats that weaken the result. */
function doubtLines({ carries, steps, unit }: Sizing): string[] {
  const refuted = refutedOf(steps).map(
    ({ load, fromS, untilS }) =>
      `${loadText(load, unit)} held for ${untilS - fromS} s, but not when repeated: the target fails intermittently or has not recovered.`,
  );
  if (carries === null) return refuted;
  const at = `At ${loadText(carries.load, unit)}`;
  const thin = carries.thresholds.filter(hasTooFew).map((each) => {
    const meaning = each.isRare
      ? 'true for these samples, but they are too few to establish a rate'
      : 'too few samples to be significant. Increase --hold';
    return `${at} ${judgedText(each)}: ${meaning}.`;
  });
  return [...refuted, ...(carries.why === '' ? [] : [`${at} the thresholds held, but ${carries.why}.`]), ...thin];
}

export function limitLines(sizing: Sizing): string[] {
  const { limit, ending, unit } = sizing;
  const lines = [...(limit === null ? [] : [limitText(limit, unit)]), ...doubtLines(sizing)];
  if (ending !== 'done') return [...lines, ENDING_WORDS[ending]];
  return limit === null ? ["The search stopped at --up-to without reaching the target's limit.", ...lines] : lines;
}

export function needLines({ need, carries, unit }: Sizing): string[] {
  if (need === null || carries === null) return [];
  const { times, throughputPerS, isExtrapolated } = need;
  const wanted = loadText(need.load, unit);
  const needs = isShown(carries) ? 'needs' : 'may need';
  if (times.high <= 1)
    return [`For ${wanted} the target ${needs} no additional capacity: that is ${formatPercent(times.high)} of the load that held.`];
  const lines =
    times.low === null || times.low < 1
      ? [`Whether the target sustains ${wanted} was not measured: that is ${short(times.high)} times the load that held.`]
      : [
          `For ${wanted} the target ${needs} ${short(times.low)} to ${short(times.high)} times its current capacity.`,
          `That is ${Math.ceil(times.high)} copies of the tested system, if they share no resources. This is an estimate: measure again after scaling.`,
        ];
  if (throughputPerS === null) return lines;
  const caveat = isExtrapolated ? ' This is extrapolated and ignores any limit beyond the tested loads.' : '';
  return [...lines, `Without changes, the USL model predicts ${estimateText(throughputPerS)} successful requests/s at that load.${caveat}`];
}

export function fitLines({ fit, unit }: Sizing): string[] {
  if (fit === null) return [`No fit: the model needs ${FIT_POINTS_MIN} steps with successful requests.`];
  const off = `The steps deviate ${formatPercent(fit.misfit)} from the curve`;
  const terms = `λ ${estimateText(fit.lambda)}, contention σ ${estimateText(fit.sigma)}, coherency κ ${estimateText(fit.kappa)}; 95% confidence intervals.`;
  if (fit.misfit > MISFIT_MAX)
    return [terms, `${off}, which is too much for a prediction. This is typical of a hard limit, such as a pool size or a rate limit.`];
  const peak =
    fit.peakLoad === null
      ? 'They show no peak, so the model predicts no limit beyond them'
      : `Throughput peaks at ${estimateText(fit.peakLoad)} ${UNIT_WORDS[unit]}`;
  return [terms, `${off}. ${peak}.`];
}

export function generatorLines({ generator, carries, unit }: Sizing): string[] {
  if (generator === null || carries === null) return [];
  const { load, cores, types, whyDeclared, machines } = generator;
  const parts = types.length > 1 ? types.map((each) => `${each.type} ${short(each.cores)}`).join(', ') : types[0]?.type;
  const shares = types.flatMap(({ type, share }) => (share === undefined ? [] : `${type} ${shareText(share)}`));
  const basis = `${load > carries.load ? 'extrapolated from' : 'measured'} ${short(carries.cpuCores)} at ${formatNumber(carries.load)}`;
  return [
    `${loadText(load, unit)} need ${short(cores)} CPU cores of the kind used in this search (${parts}); ${basis}.`,
    ...(shares.length === 0 ? [] : [`Measured one type at a time: ${shares.join(', ')}; 95% confidence intervals.`]),
    ...(whyDeclared === undefined
      ? []
      : [`The split by type uses the declared costs, because the actual costs could not be measured: ${whyDeclared}.`]),
    ...machines.map(({ place, on, problem }) => (on === null ? `${place}: ${problem}` : `launch ${on}`)),
  ];
}

export function sizingText(sizing: Sizing): string {
  const parts = [
    [headline(sizing), [...limitLines(sizing), ...needLines(sizing)]],
    ['Universal Scalability Law', fitLines(sizing)],
    ['Load generator', generatorLines(sizing)],
    ['Notes', sizing.notes],
  ] as const;
  return parts.flatMap(([title, lines]) => (lines.length === 0 ? [] : [[title, ...lines].join('\n  ')])).join('\n\n');
}
