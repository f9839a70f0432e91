// Validates thresholds against the metrics that the run will emit: the metric must exist, its kind must support the
// aggregation, and its tags must be able to match. A threshold that can never be evaluated would pass every run, which
// is worse than having none.

import type { z } from 'zod';
import { NETWORK_CAUSES, networkCause, UNNAMED_CAUSE } from '../../base/network-cause.ts';
import { editDistance, nearest, suggestion } from '../../base/suggest.ts';
import { NETWORK_TAG } from '../../plan/impairment.ts';
import type { GroupStages } from '../../plan/named-stages.ts';
import type { ClientFaultKind } from '../../plan/scenario-types.ts';
import { LOCATION_LABELS } from '../../results/measure/locations.ts';
import { callAliasOf, metricsNamed } from '../../stats/call-metric-aliases.ts';
import { BUILTIN_METRICS, DERIVED_METRICS, UNANSWERED } from '../../stats/metrics/builtin-metrics.ts';
import { FAULT_METRICS } from '../../stats/metrics/fault-metrics.ts';
import { HOST_METRICS } from '../../stats/metrics/host-metrics.ts';
import { mergedMetrics } from '../../stats/metrics/merged-metrics.ts';
import { explainLimit } from '../../stats/percent-limit.ts';
import { matchesTags } from '../../stats/series.ts';
import type { MetricDeclaration } from '../../stats/stats-types.ts';
import {
  checkExpression,
  type MetricSelector,
  parseExpression,
  parseSelector,
  satisfiesThreshold,
  type Threshold,
  trivialThresholdWarning,
} from '../../stats/threshold-syntax.ts';
import { conditionListSchema, thresholdListSchema } from '../schema.ts';
import { addProblems, checkValue, isMapping, type KeyPath, keyFinding, type ValidationContext, valueFinding } from './schema.ts';
import { declarationsOf, isOwnTag, splitStage } from './stage-selector.ts';

const REMOVED_METRIC_HINTS: ReadonlyMap<string, string> = new Map([
  ['http_req_failure_streak', 'remove this threshold; the default threshold broken_requests finds a request that stops working'],
]);

/** The metrics and tags that one group emits, as far as they are known. */
export interface GroupMetrics {
  readonly group: string;
  readonly type: string;
  readonly metrics: readonly MetricDeclaration[];
  /** Tags of the group, which every sample carries. */
  readonly tags: Readonly<Record<string, string>>;
  readonly clientFaults?: readonly ClientFaultKind[];
  /** Values of the tag that the group's `impairment` sets. */
  readonly networks?: readonly string[];
  /** All possible values of each tag of the type. A tag that is not listed can have any value. */
  readonly tagValues: Readonly<Record<string, readonly string[]>>;
}

export interface ScenarioMetrics {
  /** Names of all groups, including invalid ones. */
  readonly groups: readonly string[];
  readonly groupMetrics: readonly GroupMetrics[];
  /** Undefined if a group is invalid. */
  readonly stages?: readonly GroupStages[] | undefined;
  /** True if the type of a group is unknown, so that an unknown metric is not an error. */
  readonly isIncomplete: boolean;
  /** Names of all faults, including invalid ones. */
  readonly faults: readonly string[];
}

type RawThresholdList = z.output<typeof thresholdListSchema>;

/** Whether a section is evaluated on the last seconds during the run, rather than on the whole run. */
const isLiveAt = ([section]: KeyPath): boolean => section !== 'thresholds';

/** Validates `thresholds:`, or else those of `steady:`, `stopConditions:` or a fault's `after:`. */
export function checkThresholds(validation: ValidationContext, raw: unknown, path: KeyPath, scenarioMetrics: ScenarioMetrics): Threshold[] {
  if (raw === undefined || raw === null) return [];
  if (!isMapping(raw)) {
    validation.findings.push(valueFinding(path, 'QUILT_SCENARIO_TYPE', 'must be a map: metric{tag:value}: p(95)<200'));
    return [];
  }
  const schema = isLiveAt(path) ? conditionListSchema : thresholdListSchema;
  return Object.entries(raw).flatMap(([selector, value]) => {
    const list = checkValue<RawThresholdList>(validation, schema, value, [...path, selector]);
    return list === undefined ? [] : checkList(validation, selector, list, [...path, selector], scenarioMetrics);
  });
}

/** A guard, such as `count==0`, is met if nothing matches it. */
function isGuard(item: string | { readonly threshold: string }): boolean {
  const expression = parseExpression(typeof item === 'string' ? item : item.threshold);
  if (!expression.ok) return false;
  const { aggregation, operator, limit } = expression.value;
  return aggregation.name === 'count' && satisfiesThreshold(operator, 0, limit);
}

/** A guard may name a method that no request uses yet, but not a misspelled one. */
function withoutHttpMethod(selector: MetricSelector): MetricSelector {
  const { method = '', ...tags } = selector.tags;
  const isMethod = /^(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS|TRACE|CONNECT)$/.test(method);
  return isMethod && selector.metric === 'http_reqs' ? { ...selector, tags } : selector;
}

function checkList(
  { findings, warnings }: ValidationContext,
  selectorText: string,
  raw: RawThresholdList,
  path: KeyPath,
  scenarioMetrics: ScenarioMetrics,
): Threshold[] {
  const isLive = isLiveAt(path);
  const selector = parseSelector(selectorText);
  if (!selector.ok) {
    for (const { code, message, hint } of selector.problems) findings.push(keyFinding(path, code, message, hint));
  }
  const reportError = (message: string, hint: string): void =>
    void findings.push(keyFinding(path, 'QUILT_THRESHOLD_METRIC', message, hint));
  const splitAll = (whole: MetricSelector): MetricSelector =>
    splitStage(splitNodeLabels(whole, scenarioMetrics), scenarioMetrics, reportError);
  const split = selector.ok ? (isLive ? selector.value : splitAll(selector.value)) : null;
  const list = Array.isArray(raw) ? raw : [raw];
  const checked = split !== null && list.every(isGuard) ? withoutHttpMethod(split) : split;
  const declaration = checked === null ? null : checkSelector(checked, scenarioMetrics, reportError);
  const thresholds: Threshold[] = [];
  for (const [index, item] of list.entries()) {
    const entry = typeof item === 'string' ? { threshold: item, abortOnFail: false, delayAbortEval: 0 } : item;
    const itemPath = [...path, ...(Array.isArray(raw) ? [index] : []), ...(typeof item === 'string' ? [] : ['threshold'])];
    const expression = parseExpression(entry.threshold, selector.ok ? selector.value.metric : undefined);
    const problem = expression.ok
      ? declaration === null || !selector.ok
        ? null
        : checkExpression(declaration, expression.value)
      : expression.problems[0];
    if (problem) addProblems([problem], itemPath, findings);
    if (!expression.ok || split === null) continue;
    // Such a threshold declares that what it selects may always fail.
    const allowsAnyLoss = !isLive && expression.value.unit === 'percent' && Object.keys(split.tags).length > 0;
    const trivialWarning = declaration === null || problem || allowsAnyLoss ? null : trivialThresholdWarning(declaration, expression.value);
    if (trivialWarning !== null) {
      const hint = declaration?.kind === 'rate' ? 'for one percent, write 1% or 0.01' : 'use the limit that you intend';
      warnings.push(valueFinding(itemPath, 'QUILT_ODD_VALUE', `${entry.threshold}: ${trivialWarning}`, hint));
    }
    const explanation = declaration === null || problem ? null : explainLimit(declaration, expression.value);
    if (explanation !== null)
      warnings.push(valueFinding(itemPath, 'QUILT_ODD_VALUE', `${entry.threshold}: ${explanation.message}`, explanation.hint));
    const abortOptions = { abortOnFail: entry.abortOnFail, delayAbortEvalMs: entry.delayAbortEval };
    thresholds.push({ ...split, ...expression.value, selectorText, expressionText: entry.threshold, ...abortOptions });
  }
  if (declaration !== null && FAULT_METRICS.includes(declaration) && (isLive || thresholds.some((each) => each.abortOnFail))) {
    const message = `${declaration.name} is known only at the end of the run`;
    const hint = isLive ? 'move it under thresholds:' : 'remove abortOnFail';
    findings.push(keyFinding(path, 'QUILT_THRESHOLD_METRIC', message, hint));
  }
  return thresholds;
}

/**
 * `vendor` and `region` select nodes by label, unless the metric or a group has a tag with that name. Gauges and the
 * metrics derived from them are not recorded by label.
 */
function splitNodeLabels(selector: MetricSelector, { groupMetrics }: ScenarioMetrics): MetricSelector & Pick<Threshold, 'nodeLabels'> {
  const { metric, tags } = selector;
  const declared = declarationsOf(metric, groupMetrics);
  if (declared[0] === undefined || declared[0].kind === 'gauge' || DERIVED_METRICS.has(metric)) return selector;
  const labels = LOCATION_LABELS.filter((label) => !isOwnTag(label, selector, groupMetrics));
  const { label = [], tag = [] } = Object.groupBy(Object.entries(tags), ([name]) =>
    labels.some((each) => each === name) ? 'label' : 'tag',
  );
  return label.length === 0 ? selector : { metric, tags: Object.fromEntries(tag), nodeLabels: Object.fromEntries(label) };
}

/** Returns the metric's declaration, or null if it is unknown. That is reported, unless an invalid group might have declared it. */
function checkSelector(
  selector: MetricSelector,
  scenarioMetrics: ScenarioMetrics,
  reportError: (message: string, hint: string) => void,
): MetricDeclaration | null {
  const { metric, tags } = selector;
  const builtin = BUILTIN_METRICS.find(({ name }) => name === metric);
  const declared = scenarioMetrics.groupMetrics.flatMap(({ metrics }) => metrics);
  const matches = metricsNamed(metric, mergedMetrics(declared));
  const emitters = scenarioMetrics.groupMetrics.filter(({ metrics }) =>
    metrics.some(({ name }) => matches.some((each) => each.name === name)),
  );
  const declaration = builtin === undefined ? matches[0] : mergedMetrics([builtin, ...matches])[0];
  if (declaration === undefined) {
    const ungrouped = checkUngrouped(selector, scenarioMetrics.faults, reportError);
    if (ungrouped !== null) return ungrouped;
    const known = new Set([
      ...[...declared, ...BUILTIN_METRICS].map(({ name }) => name),
      ...declared.flatMap(({ name }) => callAliasOf(name) ?? []),
    ]);
    const ungroupedNames = [...HOST_METRICS, ...FAULT_METRICS].map(({ name }) => name);
    const closest = nearest(metric, [...known]) ?? nearest(metric, ungroupedNames);
    const removedHint = REMOVED_METRIC_HINTS.get(metric);
    if (!scenarioMetrics.isIncomplete || closest !== null || removedHint !== undefined)
      reportError(
        `nothing in this scenario emits ${metric}`,
        removedHint ?? (closest === null ? suggestion(metric, [...known]) : `did you mean ${closest}?`),
      );
    return null;
  }
  const group = tags.group;
  if (group !== undefined && !scenarioMetrics.groups.includes(group))
    reportError(`there is no group ${group}`, suggestion(group, scenarioMetrics.groups));
  else if (
    group !== undefined &&
    builtin === undefined &&
    !scenarioMetrics.isIncomplete &&
    !emitters.some((emitter) => emitter.group === group)
  ) {
    const type = scenarioMetrics.groupMetrics.find((emitter) => emitter.group === group)?.type ?? 'unknown';
    reportError(`group ${group} (${type}) does not emit ${metric}`, `emitted by ${emitters.map((emitter) => emitter.group).join(', ')}`);
  }
  const candidates = builtin === undefined ? emitters : scenarioMetrics.groupMetrics;
  const selected = candidates.filter((candidate) => candidate.group === group);
  checkTags(selector, declaration, selected.length > 0 ? selected : candidates, reportError);
  return declaration;
}

/**
 * Validates a host or fault metric, and returns null for any other. Scout labels are not checked, because a scenario
 * does not know them.
 */
function checkUngrouped(
  { metric, tags }: MetricSelector,
  faults: readonly string[],
  reportError: (message: string, hint: string) => void,
): MetricDeclaration | null {
  const hostMetric = HOST_METRICS.find(({ name }) => name === metric);
  if (hostMetric !== undefined) {
    if (tags.group !== undefined) reportError(`${metric} has no tag group`, "select by a scout's labels: {role:media}, {host:NAME}");
    return hostMetric;
  }
  const faultMetric = FAULT_METRICS.find(({ name }) => name === metric);
  if (faultMetric === undefined) return null;
  const { fault, ...others } = tags;
  for (const tag of Object.keys(others)) reportError(`${metric} has no tag ${tag}`, suggestion(tag, ['fault']));
  if (fault !== undefined && !faults.includes(fault)) reportError(`there is no fault ${fault}`, suggestion(fault, faults));
  return faultMetric;
}

/** Returns null if neither a group's type nor the metric lists the tag's values. */
function valuesOf(tag: string, declaration: MetricDeclaration, emitters: readonly GroupMetrics[]): readonly string[] | null {
  const lists = emitters.map(({ tagValues }) => tagValues[`${declaration.name}.${tag}`] ?? tagValues[tag] ?? declaration.tagValues?.[tag]);
  return lists.length === 0 || lists.includes(undefined) ? null : [...new Set(lists.flatMap((list) => list ?? []))];
}

const STATUS_CAUSE = /(^|-)status-[1-9](\d\d|xx)$/;
/** The causes that any group can have. */
const WORKER_CAUSES = ['contract-broken', 'data-exhausted', 'overstayed', 'worker-died', 'other'];
/** Long enough that no other cause differs from one of them by a single edit. */
const COMMON_CAUSES = [...NETWORK_CAUSES, ...WORKER_CAUSES, UNANSWERED].filter((cause) => cause.length >= 7);

/** Returns a hint if no error can have this cause. `listed` is null for types that take causes from the peer, so only slips are found. */
function causeHint(cause: string, listed: readonly string[] | null): string | null {
  if (STATUS_CAUSE.test(cause)) return null;
  const status = /^(?:(?:status|http|sip)[-_: ]?)?([1-6](?:\d\d|xx))$/i.exec(cause)?.[1];
  if (status !== undefined) return `did you mean status-${status.toLowerCase()}?`;
  const known = listed === null ? null : [...listed, ...WORKER_CAUSES];
  const isPossible =
    known === null
      ? !COMMON_CAUSES.some((each) => editDistance(cause, each) === 1)
      : known.some((each) => matchesTags({ cause: each }, { cause })) || (UNNAMED_CAUSE.test(cause) && !isNamedCode(cause));
  return isPossible ? null : suggestion(cause, known ?? COMMON_CAUSES);
}

/** A system error code that has a cause of its own, such as econnrefused, never appears under its code. */
const isNamedCode = (cause: string): boolean => networkCause({ code: cause.toUpperCase().replaceAll('-', '_') }).cause !== cause;

const HTTP_STATUS = /^(0|[1-5](\d\d|xx))$/i;

function checkTags(
  { metric, tags }: MetricSelector,
  declaration: MetricDeclaration,
  groups: readonly GroupMetrics[],
  reportError: (message: string, hint: string) => void,
): void {
  const emitters = DERIVED_METRICS.has(metric) ? [] : groups;
  for (const [tag, value] of Object.entries(tags)) {
    if (tag === 'group') continue;
    if (declaration.tags?.includes(tag)) {
      if (tag === 'status' && metric.startsWith('http_req') && !HTTP_STATUS.test(value))
        reportError(`${value} is not a valid status`, 'use status:503, status:5xx, or status:0 for no response');
      const possible = valuesOf(tag, declaration, groups);
      // An external program chooses its own causes.
      const isCause = tag === 'cause' && !groups.some(({ type }) => type === 'exec');
      const hint = isCause
        ? causeHint(value, possible)
        : possible === null || possible.includes(value)
          ? null
          : suggestion(value, possible);
      if (hint !== null) reportError(`no sample can have the ${tag} ${value}`, hint);
      continue;
    }
    const values = new Set(emitters.flatMap((emitter) => (Object.hasOwn(emitter.tags, tag) ? [emitter.tags[tag]!] : [])));
    if (tag === NETWORK_TAG && declaration.kind !== 'gauge')
      for (const network of emitters.flatMap(({ networks = [] }) => networks)) values.add(network);
    if (values.has(value)) continue;
    const known = ['group', ...(declaration.tags ?? []), ...new Set(emitters.flatMap((emitter) => Object.keys(emitter.tags)))];
    if (values.size === 0) reportError(`${metric} has no tag ${tag}`, suggestion(tag, known));
    else reportError(`no group has the tag ${tag}:${value}`, suggestion(value, [...values]));
  }
}
