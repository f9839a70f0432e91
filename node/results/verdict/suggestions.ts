// Writes the lines of a scenario that would declare the losses of one group as intended. Limits have a margin, so that
// the next run against the same target meets them too.

import type { StreamPolicy } from '../../stats/delivery-account.ts';
import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import type { Tags } from '../../stats/stats-types.ts';
import type { Aggregate } from '../aggregate/aggregate.ts';
import type { GroupFacts } from '../aggregate/summary-facts.ts';
import type { StreamDelivery } from '../schemas/summary-types.ts';
import type { Allowances, LossLimit } from './allowances.ts';
import { CONTENT_LOSSES } from './delivery.ts';
import type { Declaration } from './facts.ts';
import { type FailureSeries, type LossCounts, type LossScale, lossOf, TOTAL_LOSS } from './failures.ts';

const PERCENT_STEP = 5;
const MARGIN_STANDARD_ERRORS = 4;

/** Errors after which a call ends, and the streams whose declaration prevents them. All other losses only follow from them. */
const SILENCE_CAUSES: ReadonlyMap<string, RegExp> = new Map([
  ['media-silent', /-in$/],
  ['media-lost', /-in$/],
  ['media-declined', /-in$/],
  ['dropped', /^connection$/],
  ['transfer-unconfirmed', /^transfer$/],
]);
const CALL_TYPES: readonly string[] = ['sip', 'h323', 'rtp'];

function allowedPercent({ failed, total }: LossCounts): number {
  const fraction = Math.min(1, failed / total);
  const margin = MARGIN_STANDARD_ERRORS * Math.sqrt((fraction * (1 - fraction)) / total);
  return Math.min(100, Math.ceil(((fraction + margin) * 100 + 1) / PERCENT_STEP) * PERCENT_STEP);
}

function tagText([tag, value]: readonly [string, string]): string {
  if (!/[,{}]|^['"\s]|\s$/.test(value)) return `${tag}:${value}`;
  return value.includes('"') ? `${tag}:'${value}'` : `${tag}:"${value}"`;
}

function selectorText(metric: string, tags: Tags): string {
  const inner = Object.entries(tags).map(tagText).join(',');
  return inner === '' ? metric : `${metric}{${inner}}`;
}

const expressionText = ({ aggregation, operator, limit }: LossLimit): string =>
  `${aggregation}${operator}${aggregation === 'count' ? limit : `${Math.round(limit * 100)}%`}`;

function yamlThreshold(limit: LossLimit): Declaration {
  const selector = selectorText(limit.metric, limit.tags);
  const key = /: | #/.test(selector) ? JSON.stringify(selector) : selector;
  return { under: 'thresholds', line: `${key}: ${expressionText(limit)}` };
}

const scriptThreshold = (selector: string, expression: string): Declaration => ({
  under: 'options.thresholds',
  line: `${JSON.stringify(selector)}: ["${expression}"],`,
});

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

  allowSilence({ stream, never, deliveredMs, stopped }: StreamDelivery): void {
    const hasAlwaysBegun = never === 0 && (deliveredMs > 0 || stopped > 0) && !CONTENT_LOSSES.has(stream);
    this.#streams[stream] = hasAlwaysBegun ? 'may-end' : 'optional';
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
      return hasOwnOptions ? scriptThreshold(selectorText(metric, tags), expressionText(each)) : yamlThreshold(each);
    });
    if (Object.keys(this.#streams).length === 0) return thresholds;
    const streams = { ...this.#group.streams, ...this.#streams };
    if (hasOwnOptions) return [...thresholds, { under: 'options', line: `streams: ${JSON.stringify(streams)},` }];
    const entries = Object.entries(streams).map(([stream, policy]) => `${stream}: ${policy}`);
    return [...thresholds, { under: `groups.${this.#group.group}`, line: `streams: { ${entries.join(', ')} }` }];
  }

  #addLimit(metric: string, tags: Tags, scale: LossScale, loss: LossCounts): void {
    const fraction = allowedPercent(loss) / 100;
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
