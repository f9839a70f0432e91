// Validates the part of a threshold's selector that names a stage of the load shape, as in http_req_duration{stage:spike}.

import { suggestion } from '../../base/suggest.ts';
import type { GroupStages } from '../../plan/named-stages.ts';
import { metricsNamed } from '../../stats/call-metric-aliases.ts';
import { BUILTIN_METRICS, DERIVED_METRICS } from '../../stats/metrics/builtin-metrics.ts';
import { mergedMetrics } from '../../stats/metrics/merged-metrics.ts';
import type { MetricDeclaration, Tags } from '../../stats/stats-types.ts';
import type { MetricSelector, Threshold } from '../../stats/threshold-syntax.ts';

interface StageContext {
  readonly groups: readonly string[];
  readonly groupMetrics: readonly { readonly group: string; readonly metrics: readonly MetricDeclaration[]; readonly tags: Tags }[];
  readonly stages?: readonly GroupStages[] | undefined;
}

/** Returns the declarations that a threshold on the metric covers, each with the tags that any group adds to it. */
export const declarationsOf = (metric: string, groupMetrics: StageContext['groupMetrics']): MetricDeclaration[] =>
  metricsNamed(metric, mergedMetrics([...BUILTIN_METRICS, ...groupMetrics.flatMap(({ metrics }) => metrics)]));

/** Whether a group that the selector covers has a tag with this name, which then selects neither a stage nor nodes. */
export function isOwnTag(name: string, { metric, tags }: MetricSelector, groupMetrics: StageContext['groupMetrics']): boolean {
  const covered = groupMetrics.filter(({ group }) => group === (tags.group ?? group));
  return declarationsOf(metric, covered).some((each) => each.tags?.includes(name)) || covered.some((each) => name in each.tags);
}

/** `stage` selects a stage, unless the metric or a group has a tag with that name. */
export function splitStage<Selector extends MetricSelector>(
  selector: Selector,
  { groups, groupMetrics, stages }: StageContext,
  reportError: (message: string, hint: string) => void,
): Selector & Pick<Threshold, 'stage'> {
  const { stage, ...tags } = selector.tags;
  const { metric } = selector;
  const declared = declarationsOf(metric, groupMetrics);
  if (stage === undefined || declared.length === 0 || isOwnTag('stage', selector, groupMetrics)) return selector;
  const selected = stages?.filter(({ group }) => group === (tags.group ?? group)) ?? [];
  const names = [...new Set(selected.flatMap((each) => each.stages.map(({ name }) => name)))];
  const isComplete = stages !== undefined && (tags.group === undefined || groups.includes(tags.group));
  if (declared[0]!.kind === 'gauge' || DERIVED_METRICS.has(metric))
    reportError(`${metric} is not recorded by stage`, 'select a stage of a latency or a rate, such as http_req_failed{stage:spike}');
  else if (isComplete && !names.includes(stage))
    reportError(
      `${tags.group === undefined ? 'no load shape has a' : `the load shape of group ${tags.group} has no`} stage ${stage}`,
      names.length === 0 ? 'a script that sets its own load has no stages' : suggestion(stage, names),
    );
  return { ...selector, tags, stage };
}
