// Writes the lines of a scenario that would declare the losses of one group as intended. Limits have a margin, so that
// the next run against the same target meets them too.

import type { StreamPolicy } from '../../../stats/delivery-account.ts';
import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import type { Tags } from '../../../stats/stats-types.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import type { GroupFacts } from '../../measure/summary-facts.ts';
import type { StreamDelivery } from '../../schemas/summary-types.ts';
import { CALL_TYPES, policyFor, SILENCE_CAUSES } from '../account/advice.ts';
import { allowedPercent } from '../account/advice-draft.ts';
import { expressionText, scriptThreshold, selectorText, yamlLine } from '../account/advice-lines.ts';
import type { LossLimit } from '../account/allowances.ts';
import type { Declaration } from '../facts.ts';
import type { Allowances } from './allowances.ts';
import { type FailureSeries, type LossCounts, type LossScale, lossOf, TOTAL_LOSS } from './failures.ts';

export class Suggestions {
  readonly #group: GroupFacts;
  readonly #aggregate: Aggregate;
  readonly #allowances: Allowances;
  /** By selector, because a scenario can have each only once. */
  readonly #limits = new Map<string, LossLimit>();
  readonly #streams: Record<string, StreamPolicy> = {};

  constructor(group: GroupFacts, aggregate: Aggregate, allowances: Allowances) {
    this.#group = group;
    this.#aggregate = aggregate;
    this.#allowances = allowances;
  }

  /** `series` are of one metric, and `tags` select them within the group. */
  allowFailures(series: readonly FailureSeries[], tags: Tags): void {
    const [first] = series;
    if (first !== undefined) this.#addLimit(first.metric, tags, first.scale, lossOf(series));
  }

  /** Allows the selected requests to fail always, as they do in an outage. */
  allowAllFailures(metric: string, tags: Tags): void {
    this.#addLimit(metric, tags, 'failed', TOTAL_LOSS);
  }

  allowFailedSessions(failed: number, total: number): void {
    this.#addLimit(METRIC.failed, {}, 'count', { failed, total });
  }

  allowSilence(row: StreamDelivery): void {
    this.#streams[row.stream] = policyFor(row);
  }

  /** Returns false, and suggests nothing, unless silence or a hang-up is the only error of a group of calls. */
  allowIntendedSilence(lost: readonly StreamDelivery[]): boolean {
    const errors = [...this.#aggregate.errors.values()].filter(({ group }) => group === this.#group.group);
    const patterns = errors.map(({ cause }) => SILENCE_CAUSES.get(cause));
    if (!CALL_TYPES.includes(this.#group.type) || patterns.includes(undefined)) return false;
    const silent = lost.filter(({ stream }) => patterns.some((pattern) => pattern?.test(stream)));
    for (const row of silent) this.allowSilence(row);
    return silent.length > 0;
  }

  /** `isScript` says that the run has a script instead of a scenario file. */
  lines(isScript: boolean): Declaration[] {
    const isK6 = this.#group.type === 'k6';
    const hasOwnOptions = isScript && !isK6;
    const thresholds = [...this.#limits.values()].map((each) => {
      const { metric, tags, operator, limit } = each;
      const { group: _, ...requestTags } = tags;
      // k6 has no percentages, and its tag `group` means something else.
      if (isK6 && metric === 'http_req_failed') return scriptThreshold(selectorText(metric, requestTags), `rate${operator}${limit}`);
      return hasOwnOptions
        ? scriptThreshold(selectorText(metric, tags), expressionText(each))
        : yamlLine('thresholds', selectorText(metric, tags), expressionText(each));
    });
    if (Object.keys(this.#streams).length === 0) return thresholds;
    const streams = { ...this.#group.streams, ...this.#streams };
    if (hasOwnOptions) return [...thresholds, { under: 'options', line: `streams: ${JSON.stringify(streams)},` }];
    const entries = Object.entries(streams).map(([stream, policy]) => `${stream}: ${policy}`);
    return [...thresholds, { under: `groups.${this.#group.group}`, line: `streams: { ${entries.join(', ')} }` }];
  }

  #addLimit(metric: string, tags: Tags, scale: LossScale, loss: LossCounts): void {
    const fraction = allowedPercent({ lost: loss.failed, total: loss.total }) / 100;
    const expressions = {
      failed: { aggregation: 'rate', operator: '<=', limit: fraction },
      passed: { aggregation: 'rate', operator: '>=', limit: 1 - fraction },
      count: { aggregation: 'count', operator: '<=', limit: Math.max(loss.failed, Math.ceil(fraction * loss.total)) },
    } as const;
    const limit = { metric, tags: { group: this.#group.group, ...tags }, ...expressions[scale] };
    this.#limits.set(selectorText(metric, tags), limit);
    this.#allowances.add(limit);
  }
}
