// Opens the account of a run, or of one step of a capacity search, and applies the default thresholds to it. Each group is
// judged alone, so that no other group can change its result.

import { applicableThreshold, type DefaultThreshold, defaultThresholdsOf } from '../../../stats/default-thresholds.ts';
import type { MetricDeclaration } from '../../../stats/stats-types.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { overloadedPoints } from '../../measure/outages.ts';
import type { RequestRules } from '../../measure/request-tally.ts';
import type { GroupFacts } from '../../measure/summary-facts.ts';
import { deliverySummary } from '../delivery.ts';
import { Allowances, type LossLimit } from './allowances.ts';
import type { FaultPeriod } from './excuses.ts';
import { GroupAccount, SESSION_STREAMS } from './group-account.ts';
import { type Measure, type MeasuredGroup, measuresOf } from './measures.ts';
import { failureMetricsOf, fractionOf } from './outcomes.ts';

export type DeclaredGroup = MeasuredGroup['declared'] & Pick<GroupFacts, 'lossyNetworks'>;

export interface JudgeInit {
  readonly aggregate: Aggregate;
  readonly metrics: readonly MetricDeclaration[];
  readonly rules: RequestRules;
  readonly groups: readonly DeclaredGroup[];
  readonly limits: readonly LossLimit[];
  readonly replacements?: readonly DefaultThreshold[] | undefined;
  readonly periods?: readonly FaultPeriod[];
  /** Returns a group's planned load at a swarm time, as a fraction of its peak. By default, the load is constant. */
  readonly loadAt?: (group: string, swarmMs: number) => number;
}

export interface Judgment extends Measure {
  readonly threshold: DefaultThreshold;
  readonly isBreached: boolean;
}

export class Judge {
  readonly groups: readonly MeasuredGroup[];
  readonly #init: JudgeInit;
  readonly #thresholds: readonly DefaultThreshold[];
  readonly #checkMetrics: readonly MetricDeclaration[];

  constructor(init: JudgeInit) {
    const { aggregate, metrics, rules, limits, periods = [], loadAt } = init;
    this.#init = init;
    this.#thresholds = defaultThresholdsOf(init.replacements);
    this.#checkMetrics = metrics.filter(({ role }) => role?.records === 'checks');
    const delivery = deliverySummary(aggregate, init.groups);
    const streamsByGroup = Map.groupBy(delivery, ({ group }) => group);
    const seriesByGroup = Map.groupBy(aggregate.series.values(), ({ tags }) => tags.group);
    const stepMs = aggregate.timeline.stepS * 1000;
    const shared = {
      aggregate,
      periods,
      stepMs,
      metrics: failureMetricsOf(metrics, rules),
      overloaded: overloadedPoints(aggregate),
      peerGroups: new Set(delivery.flatMap(({ group, stream }) => (SESSION_STREAMS.includes(stream) ? [] : group))),
    };
    this.groups = init.groups.map((declared) => {
      const { group } = declared;
      const account = new GroupAccount({
        ...shared,
        group: declared,
        series: seriesByGroup.get(group) ?? [],
        streams: streamsByGroup.get(group) ?? [],
        loadAt: (point) => loadAt?.(group, (point + 0.5) * stepMs) ?? 1,
      });
      return { account, declared, allowances: new Allowances(account, limits, this.#checkMetrics) };
    });
  }

  thresholdOn({ name, subject }: Pick<Measure, 'name' | 'subject'>): DefaultThreshold {
    return applicableThreshold(this.#thresholds, name, subject);
  }

  judge(measure: Measure): Judgment {
    const threshold = this.thresholdOn(measure);
    const { limit } = threshold;
    const isOverLimit = limit !== null && fractionOf(measure.lost, measure.total) > Math.max(limit, measure.allowed);
    const isBreached = isOverLimit && measure.isTooFew !== true;
    return { ...measure, threshold, isBreached, isUnjudged: measure.isUnjudged === true && limit !== null && !isBreached };
  }

  judgeGroup(group: MeasuredGroup): Judgment[] {
    return measuresOf(group).map((measure) => this.judge(measure));
  }

  /** Returns the group as it would be judged if the scenario had these thresholds too. */
  withLimits(group: MeasuredGroup, limits: readonly LossLimit[]): MeasuredGroup {
    return { ...group, allowances: new Allowances(group.account, [...this.#init.limits, ...limits], this.#checkMetrics) };
  }
}
