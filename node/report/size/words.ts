// A sizing in sentences, the same for the terminal and the page. Each says whether it was measured or worked out.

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
  unjudged: 'not judged',
};
const ENDING_WORDS: Readonly<Record<Exclude<Ending, 'done'>, string>> = {
  'not-recovered': 'The target did not recover from the overload, at half of a load that had held before: the search ended there.',
  'out-of-time': 'The time was up before the search was done: give a longer --for.',
  interrupted: 'The search was stopped: this is what was known by then.',
  'swarm-failed': 'The generator failed before the search was done: this is what was known by then.',
};

export const loadText = (load: number, unit: Sizing['unit']): string => `${formatNumber(load)} ${UNIT_WORDS[unit]}`;
const short = (value: number): string => (value > 0 && value < 0.001 ? value.toExponential(1) : String(Number(value.toPrecision(3))));
const estimateText = ({ value, low, high }: Estimate): string => `${short(value)} (${short(low)} to ${short(high)})`;
const shareText = ({ value, low, high }: Estimate): string => `${formatPercent(value)} (${formatPercent(low)} to ${formatPercent(high)})`;

export const outcomeWord = (step: Step): string => (step.outcome === 'held' && isShown(step) ? 'confirmed' : OUTCOME_WORDS[step.outcome]);

export function stepLine(step: Step, unit: Sizing['unit']): string {
  const { load, why, throughputPerS, latencyMs } = step;
  const figures = latencyMs === null ? '' : `${short(throughputPerS).padStart(7)} good requests/s  mean ${formatMs(latencyMs).padEnd(8)}`;
  return `${loadText(load, unit).padStart(18)}  ${outcomeWord(step).padEnd(11)}${figures}  ${why}`.trimEnd();
}

export function headline({ carries, limit, unit }: Sizing): string {
  if (carries === null) return limit?.outcome === 'broke' ? 'The thresholds held at no load that was tried' : 'The capacity is not known';
  if (!isShown(carries)) return `It may carry ${loadText(carries.load, unit)}: that is not confirmed`;
  if (limit?.outcome === 'broke') return `It carries ${loadText(carries.load, unit)}, and not ${formatNumber(limit.load)}`;
  return `It carries at least ${loadText(carries.load, unit)}`;
}

function limitText({ load, outcome, why }: Step, unit: Sizing['unit']): string {
  const at = `At ${loadText(load, unit)}`;
  if (outcome === 'generator')
    return `${at} the generator was the limit (${why}). That says nothing of the target: use more or larger machines.`;
  if (outcome === 'unsettled') return `${at} the thresholds held, but there was no steady state: ${why}.`;
  if (outcome === 'unjudged') return `${at} a threshold could not be judged: ${why}. Give a longer --hold, or leave it out.`;
  return `${at}: ${why}.`;
}

/** What speaks against the answer. */
function doubtLines({ carries, steps, unit }: Sizing): string[] {
  const refuted = refutedOf(steps).map(
    ({ load, fromS, untilS }) =>
      `${loadText(load, unit)} held for ${untilS - fromS} s, but not when tried again: it fails now and then, or has not recovered.`,
  );
  if (carries === null) return refuted;
  const at = `At ${loadText(carries.load, unit)}`;
  const thin = carries.thresholds.filter(hasTooFew).map((each) => {
    const meaning = each.isRare ? 'true of these, but too few to show a rate' : 'too few to show it. Give a longer --hold';
    return `${at} ${judgedText(each)}: ${meaning}.`;
  });
  return [...refuted, ...(carries.why === '' ? [] : [`${at} it held, but ${carries.why}.`]), ...thin];
}

export function limitLines(sizing: Sizing): string[] {
  const { limit, ending, unit } = sizing;
  const lines = [...(limit === null ? [] : [limitText(limit, unit)]), ...doubtLines(sizing)];
  if (ending !== 'done') return [...lines, ENDING_WORDS[ending]];
  return limit === null ? ["That is the bound of --up-to: the target's limit was not reached.", ...lines] : lines;
}

export function needLines({ need, carries, unit }: Sizing): string[] {
  if (need === null || carries === null) return [];
  const { times, throughputPerS, isExtrapolated } = need;
  const wanted = loadText(need.load, unit);
  const needs = isShown(carries) ? 'needs' : 'may need';
  if (times.high <= 1) return [`For ${wanted} it ${needs} nothing more: that is ${formatPercent(times.high)} of what held.`];
  const lines =
    times.low === null || times.low < 1
      ? [`Whether it carries ${wanted} was not measured: that is ${short(times.high)} times what held.`]
      : [
          `For ${wanted} it ${needs} ${short(times.low)} to ${short(times.high)} times today's capacity.`,
          `That is ${Math.ceil(times.high)} copies of what was tested, if they share nothing. This is arithmetic: measure again when they are there.`,
        ];
  if (throughputPerS === null) return lines;
  const caveat = isExtrapolated ? ' This is extrapolated: a limit beyond the steps is not in it.' : '';
  return [...lines, `As it is, the law expects ${estimateText(throughputPerS)} good requests/s there.${caveat}`];
}

export function fitLines({ fit, unit }: Sizing): string[] {
  if (fit === null) return [`No fit: it takes ${FIT_POINTS_MIN} steps with requests that succeed.`];
  const off = `The steps lie ${formatPercent(fit.misfit)} off the curve`;
  const terms = `λ ${estimateText(fit.lambda)}, contention σ ${estimateText(fit.sigma)}, coherency κ ${estimateText(fit.kappa)}; 95 % intervals.`;
  if (fit.misfit > MISFIT_MAX)
    return [terms, `${off}: too far to predict from. A hard limit, such as a pool or a rate limit, looks like this.`];
  const peak =
    fit.peakLoad === null
      ? 'They show no peak: beyond them, the curve knows of no limit'
      : `It peaks at ${estimateText(fit.peakLoad)} ${UNIT_WORDS[unit]}`;
  return [terms, `${off}. ${peak}.`];
}

export function generatorLines({ generator, carries, unit }: Sizing): string[] {
  if (generator === null || carries === null) return [];
  const { load, cores, types, whyDeclared, machines } = generator;
  const parts = types.length > 1 ? types.map((each) => `${each.type} ${short(each.cores)}`).join(', ') : types[0]?.type;
  const shares = types.flatMap(({ type, share }) => (share === undefined ? [] : `${type} ${shareText(share)}`));
  const basis = `${load > carries.load ? 'extrapolated from' : 'measured'} ${short(carries.cpuCores)} at ${formatNumber(carries.load)}`;
  return [
    `${loadText(load, unit)} keep ${short(cores)} cores like those of this search busy (${parts}); ${basis}.`,
    ...(shares.length === 0 ? [] : [`Measured one type at a time: ${shares.join(', ')}; 95 % intervals.`]),
    ...(whyDeclared === undefined
      ? []
      : [`The types share that by their declared costs, as theirs could not be measured: ${whyDeclared}.`]),
    ...machines.map(({ place, on, problem }) => (on === null ? `${place}: ${problem}` : `launch ${on}`)),
  ];
}

export function sizingText(sizing: Sizing): string {
  const parts = [
    [headline(sizing), [...limitLines(sizing), ...needLines(sizing)]],
    ['Universal Scalability Law', fitLines(sizing)],
    ['The generator', generatorLines(sizing)],
    ['Notes', sizing.notes],
  ] as const;
  return parts.flatMap(([title, lines]) => (lines.length === 0 ? [] : [[title, ...lines].join('\n  ')])).join('\n\n');
}
