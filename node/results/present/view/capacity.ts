// Formats the result of a capacity search as sentences for both the terminal and the HTML page. Each sentence states
// whether its values were measured or calculated.

import { formatMs, formatNumber, formatPercent, plural } from '../../../stats/units.ts';
import { isStepConfirmed, MISFIT_MAX } from '../../explain/capacity/results.ts';
import { refutedSteps } from '../../explain/capacity/search.ts';
import { formatEvaluatedThreshold, hasTooFewSamples } from '../../explain/capacity/trial.ts';
import type { Estimate, SearchEndReason, SearchStep, SearchStepOutcome, Sizing } from '../../explain/capacity/types.ts';
import { FIT_POINTS_MIN } from '../../explain/capacity/usl.ts';
import { overloadText } from './capacity-symptom.ts';

export const LOAD_UNIT_LABELS = { endpoints: 'users', rate: 'arrivals/s', meetings: 'meetings' } as const;
const OUTCOME_LABELS: Readonly<Record<SearchStepOutcome, string>> = {
  held: 'held',
  broke: 'broke',
  generator: 'generator',
  unsettled: 'not settled',
  unjudged: 'no samples',
};
const END_REASON_MESSAGES: Readonly<Record<Exclude<SearchEndReason, 'done'>, string>> = {
  'not-recovered': 'The search ended because the target did not recover from the overload, even at half of a load that had held before.',
  'out-of-time': 'The search ran out of time. Increase --for.',
  interrupted: 'The search was stopped. These are the results so far.',
  'swarm-failed': 'The generator failed before the search finished. These are the results so far.',
};

export const formatSearchLoad = (load: number, unit: Sizing['unit']): string =>
  unit === 'meetings' ? plural(load, 'meeting') : `${formatNumber(load)} ${LOAD_UNIT_LABELS[unit]}`;
const formatShort = (value: number): string => (value > 0 && value < 0.001 ? value.toExponential(1) : String(Number(value.toPrecision(3))));
const formatEstimate = ({ value, low, high }: Estimate): string => `${formatShort(value)} (${formatShort(low)} to ${formatShort(high)})`;
const formatFractionEstimate = ({ value, low, high }: Estimate): string =>
  `${formatPercent(value)} (${formatPercent(low)} to ${formatPercent(high)})`;

export const stepOutcomeLabel = (step: SearchStep): string =>
  step.outcome === 'held' && isStepConfirmed(step) ? 'confirmed' : OUTCOME_LABELS[step.outcome];

export function formatSearchStep(step: SearchStep, unit: Sizing['unit']): string {
  const { load, why, throughputPerS, latencyMs } = step;
  const statistics =
    latencyMs === null ? '' : `${formatShort(throughputPerS).padStart(7)} successful req/s  mean ${formatMs(latencyMs).padEnd(8)}`;
  return `${formatSearchLoad(load, unit).padStart(18)}  ${stepOutcomeLabel(step).padEnd(11)}${statistics}  ${why}`.trimEnd();
}

export function sizingHeadline({ carries, limit, unit, meetingSize, bottleneck }: Sizing): string {
  if (carries === null) return limit?.outcome === 'broke' ? 'The thresholds did not hold at any tested load' : 'The capacity is unknown';
  const load = `${formatSearchLoad(carries.load, unit)}${meetingSize === undefined ? '' : ` of ${formatNumber(meetingSize)}`}`;
  if (!isStepConfirmed(carries)) return `The target may sustain ${load} (not confirmed)`;
  if (limit?.outcome !== 'broke') return `The target sustains at least ${load}`;
  if (unit === 'meetings') return `The target sustains ${load}; above that, ${overloadText(limit, bottleneck)}`;
  return `The target sustains ${load}, but not ${formatNumber(limit.load)}`;
}

function formatLimitStep({ load, outcome, why, causes = [] }: SearchStep, unit: Sizing['unit']): string {
  const at = `At ${formatSearchLoad(load, unit)}`;
  if (outcome === 'generator')
    return `${at} the generator was the limit (${why}). This does not show the target's limit. Use more or larger machines.`;
  if (outcome === 'unsettled') return `${at} the thresholds held, but there was no steady state: ${why}.`;
  if (outcome === 'unjudged') return `${at} a threshold could not be evaluated: ${why}. Increase --hold, or remove the threshold.`;
  return causes.length === 0 ? `${at}: ${why}.` : `${at}: ${why}. Errors: ${causes.join(', ')}.`;
}

/** Returns the caveats that weaken the result. */
function caveatLines({ carries, steps, unit }: Sizing): string[] {
  const refuted = refutedSteps(steps).map(
    ({ load, fromS, untilS }) =>
      `${formatSearchLoad(load, unit)} held for ${untilS - fromS} s, but not when repeated: the target fails intermittently or has not recovered.`,
  );
  if (carries === null) return refuted;
  const at = `At ${formatSearchLoad(carries.load, unit)}`;
  const undersampled = carries.thresholds.filter(hasTooFewSamples).map((entry) => {
    const meaning = entry.isRare
      ? 'true for these samples, but they are too few to establish a rate'
      : 'too few samples to be significant. Increase --hold';
    return `${at} ${formatEvaluatedThreshold(entry)}: ${meaning}.`;
  });
  return [...refuted, ...(carries.why === '' ? [] : [`${at} the thresholds held, but ${carries.why}.`]), ...undersampled];
}

export function limitLines(sizing: Sizing): string[] {
  const { limit, ending, unit } = sizing;
  const lines = [...(limit === null ? [] : [formatLimitStep(limit, unit)]), ...caveatLines(sizing)];
  if (ending !== 'done') return [...lines, END_REASON_MESSAGES[ending]];
  return limit === null ? ["The search stopped at --up-to without reaching the target's limit.", ...lines] : lines;
}

export function bottleneckLines({ bottleneck, unit }: Sizing): string[] {
  if (bottleneck === undefined) return [];
  const { load, isMeasured, resources, leftOut } = bottleneck;
  if (!isMeasured) return ['The servers were not measured. To learn which resource ran out, add --scout or --source.'];
  const at = `At ${formatSearchLoad(load, unit)}`;
  if (resources.length === 0)
    return [
      `${at} and above, the measurements of the servers show no exhausted CPU, memory, disk, descriptors or pool.`,
      'The limit may be a lock, a rate limit, a pool that no exporter reports, or a host without a scout.',
    ];
  const lines = resources.map(({ text }) => `${at} ${text[0]!.toLowerCase()}${text.slice(1)}`);
  return leftOut === 0 ? lines : [...lines, `${plural(leftOut, 'more resource')} ran out. quilt-swarm report shows all hosts.`];
}

export function requiredCapacityLines({ need, carries, unit }: Sizing): string[] {
  if (need === null || carries === null) return [];
  const { times, throughputPerS, isExtrapolated } = need;
  const requiredLoad = formatSearchLoad(need.load, unit);
  const verb = isStepConfirmed(carries) ? 'needs' : 'may need';
  if (times.high <= 1)
    return [`For ${requiredLoad} the target ${verb} no additional capacity: that is ${formatPercent(times.high)} of the load that held.`];
  const lines =
    times.low === null || times.low < 1
      ? [`Whether the target sustains ${requiredLoad} was not measured: that is ${formatShort(times.high)} times the load that held.`]
      : [
          `For ${requiredLoad} the target ${verb} ${formatShort(times.low)} to ${formatShort(times.high)} times its current capacity.`,
          `That is ${Math.ceil(times.high)} copies of the tested system, if they share no resources. This is an estimate: measure again after scaling.`,
        ];
  if (throughputPerS === null) return lines;
  const caveat = isExtrapolated ? ' This is extrapolated and ignores any limit beyond the tested loads.' : '';
  return [
    ...lines,
    `Without changes, the USL model predicts ${formatEstimate(throughputPerS)} successful requests/s at that load.${caveat}`,
  ];
}

export function fitLines({ fit, unit }: Sizing): string[] {
  if (fit === null) return [`No fit: the model needs ${FIT_POINTS_MIN} steps with successful requests.`];
  const deviationText = `The steps deviate ${formatPercent(fit.misfit)} from the curve`;
  const coefficients = `λ ${formatEstimate(fit.lambda)}, contention σ ${formatEstimate(fit.sigma)}, coherency κ ${formatEstimate(fit.kappa)}; 95% confidence intervals.`;
  if (fit.misfit > MISFIT_MAX)
    return [
      coefficients,
      `${deviationText}, which is too much for a prediction. This is typical of a hard limit, such as a pool size or a rate limit.`,
    ];
  const peak =
    fit.peakLoad === null
      ? 'They show no peak, so the model predicts no limit beyond them'
      : `Throughput peaks at ${formatEstimate(fit.peakLoad)} ${LOAD_UNIT_LABELS[unit]}`;
  return [coefficients, `${deviationText}. ${peak}.`];
}

export function generatorLines({ generator, carries, unit }: Sizing): string[] {
  if (generator === null || carries === null) return [];
  const { load, cores, types, whyDeclared, machines } = generator;
  const parts = types.length > 1 ? types.map((entry) => `${entry.type} ${formatShort(entry.cores)}`).join(', ') : types[0]?.type;
  const shares = types.flatMap(({ type, share }) => (share === undefined ? [] : `${type} ${formatFractionEstimate(share)}`));
  const basis = `${load > carries.load ? 'extrapolated from' : 'measured'} ${formatShort(carries.cpuCores)} at ${formatNumber(carries.load)}`;
  return [
    `${formatSearchLoad(load, unit)} ${unit === 'meetings' && load === 1 ? 'needs' : 'need'} ${formatShort(cores)} CPU cores of the kind used in this search (${parts}); ${basis}.`,
    ...(shares.length === 0 ? [] : [`Measured one type at a time: ${shares.join(', ')}; 95% confidence intervals.`]),
    ...(whyDeclared === undefined
      ? []
      : [`The split by type uses the declared costs, because the actual costs could not be measured: ${whyDeclared}.`]),
    ...machines.map(({ place, on, problem }) => (on === null ? `${place}: ${problem}` : `launch ${on}`)),
  ];
}

export function formatSizing(sizing: Sizing): string {
  const parts = [
    [sizingHeadline(sizing), [...limitLines(sizing), ...requiredCapacityLines(sizing)]],
    ['Bottleneck', bottleneckLines(sizing)],
    ['Universal Scalability Law', sizing.fit === null ? [] : fitLines(sizing)],
    ['Load generator', generatorLines(sizing)],
    ['Notes', sizing.notes],
  ] as const;
  return parts.flatMap(([title, lines]) => (lines.length === 0 ? [] : [[title, ...lines].join('\n  ')])).join('\n\n');
}
