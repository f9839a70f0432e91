// A synthetic run with known ground truth, processed by the real histograms, summary and profile. It has two requests
// with log-normal latency (sigma 0.3), and one request in 500 fails. The load ramps up over the first fifth of the run,
// and latency grows by half with it. The target's speed drifts by 2% as an AR(1) process with a coefficient of 0.8 per
// second.

import { createRng } from '../../../../node/base/rng.ts';
import { onTimePartOf } from '../../../../node/results/judge/compare/on-time.ts';
import { createProfiler } from '../../../../node/results/judge/compare/profile.ts';
import type { ComparedRun } from '../../../../node/results/judge/compare/runs.ts';
import { addWindowToAggregate, createAggregate, isAfterWarmUp } from '../../../../node/results/measure/aggregate.ts';
import type { SummaryFacts } from '../../../../node/results/measure/summary-facts.ts';
import { summarize } from '../../../../node/results/summarize.ts';
import { createHistogram, encodeHistogram, exactStatsOf, recordInHistogram, resetHistogram } from '../../../../node/stats/histogram.ts';
import type { Series, TypeMetrics } from '../../../../node/stats/stats-types.ts';

export const TYPES: readonly TypeMetrics[] = [
  {
    type: 'http',
    metrics: [
      { name: 'http_req_duration', kind: 'trend', unit: 'ms', help: '', requests: { by: 'name', failed: 'http_req_failed' } },
      { name: 'http_req_failed', kind: 'rate', unit: 'percent', help: '' },
    ],
  },
];

const MEDIANS_MS = { list: 40, buy: 120 };
const AUTOCORRELATION = 0.8;
const LOAD = { group: 'users', claims: [], owned: 1, active: 1, started: 0, finished: 0, failed: 0 };
export const HEALTH = { cpuCores: 0, memoryMb: 0, loopDelayMsMax: 0, latenessMsP99: 0, socketDrops: 0, tainted: [] };

export interface SyntheticRunInit {
  readonly seed: number;
  readonly seconds: number;
  /** Factor by which `buy` is slower in this second. */
  readonly slowerAt?: (second: number) => number;
  readonly wander?: number;
  /** Samples of each request per second at full load. */
  readonly ratePerS?: number;
  readonly warmUpMs?: number;
  /** Whether every `buy` request fails in this second. */
  readonly isDownAt?: (second: number) => boolean;
  /** Additional series for this second. */
  readonly seriesAt?: (second: number) => readonly Series[];
  readonly latenessMs?: number;
  /** The time by which the generator delays every request in this second. Any delay taints the window. */
  readonly stallMsAt?: (second: number) => number;
  /** The reason that such a window records. */
  readonly taintReason?: string;
  readonly revision?: number;
  /** The value of the gauge `queue` in this second. */
  readonly queueAt?: (second: number) => number;
}

const summaryInputOf = ({ seed, seconds, warmUpMs, revision }: SyntheticRunInit): SummaryFacts => ({
  runId: String(seed),
  scenario: 'shop',
  version: '',
  ...(revision === undefined ? {} : { revision }),
  planHash: '',
  tags: {},
  startedWallMs: 0,
  t0SwarmMs: 0,
  endSwarmMs: seconds * 1000,
  plannedDurationMs: seconds * 1000,
  end: 'completed',
  endMessage: '',
  onNodeLoss: { kind: 'reassign' },
  groups: [],
  meetingsPlanned: 0,
  meetingsProvisioned: 0,
  plannedCurve: { stepMs: 0, total: [] },
  types: TYPES,
  thresholds: [],
  ...(warmUpMs === undefined ? {} : { warmUpMs }),
  nodes: [],
  missing: [],
  events: [],
  contractBreaks: 0,
  teardownFailures: 0,
  faultsNotReverted: 0,
  startSkewMsP99: null,
  files: [],
});

export function syntheticRun(init: SyntheticRunInit): ComparedRun {
  const { seed, seconds, slowerAt = () => 1, wander = 0.02, ratePerS = 100, warmUpMs = null, taintReason = 'worker stalled' } = init;
  const rng = createRng(seed);
  const normal = (): number => Math.sqrt(-2 * Math.log(1 - rng.float())) * Math.cos(2 * Math.PI * rng.float());
  const aggregate = createAggregate({ isWinner: () => true, warmUpEndMs: () => warmUpMs });
  const profiler = createProfiler(TYPES);
  const histogram = createHistogram();
  let drift = normal();
  for (let second = 0; second < seconds; second++) {
    drift = AUTOCORRELATION * drift + Math.sqrt(1 - AUTOCORRELATION ** 2) * normal();
    const load = Math.min(1, (5 * (second + 1)) / seconds);
    const stallMs = init.stallMsAt?.(second) ?? 0;
    const series = Object.entries(MEDIANS_MS).flatMap(([name, medianMs]): Series[] => {
      const nowMs = medianMs * (1 + load / 2) * Math.exp(wander * drift) * (name === 'buy' ? slowerAt(second) : 1);
      resetHistogram(histogram);
      let failed = 0;
      while (histogram.count < ratePerS * load) {
        recordInHistogram(histogram, stallMs + nowMs * Math.exp(0.3 * normal()));
        if (rng.below(500) === 0 || (name === 'buy' && init.isDownAt?.(second))) failed += 1;
      }
      return [
        {
          metric: 'http_req_duration',
          tags: { name },
          data: { kind: 'trend', histogram: encodeHistogram(histogram), ...exactStatsOf(histogram) },
        },
        { metric: 'http_req_failed', tags: { name }, data: { kind: 'rate', pass: failed, total: histogram.count } },
      ];
    });
    const last = init.queueAt?.(second);
    if (last !== undefined) series.push({ metric: 'queue', tags: {}, data: { kind: 'gauge', last, min: last, max: last } });
    series.push(...(init.seriesAt?.(second) ?? []));
    const health = { ...HEALTH, latenessMsP99: stallMs + (init.latenessMs ?? 0), tainted: stallMs > 0 ? [taintReason] : [] };
    const window = {
      number: second + 1,
      startMs: second * 1000,
      durationMs: 1000,
      series,
      errors: [],
      health,
      load: warmUpMs === null ? [] : [LOAD],
    };
    addWindowToAggregate(aggregate, 'node', window);
    if (isAfterWarmUp(aggregate.init, window)) profiler.add(window);
  }
  const summary = summarize(aggregate, summaryInputOf(init));
  return {
    label: `run ${seed}`,
    summary,
    aggregate,
    profile: profiler.finish(summary, 0),
    ...onTimePartOf(profiler.state.samples, summary, aggregate, TYPES),
  };
}
