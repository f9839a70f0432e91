// Builds the plan preview for the page, as `quilt-swarm plan` computes it for local nodes or cloud instances.

import { nodesFor } from '../../app/options/node-options.ts';
import { type PlacedPlan, placeOnNodes } from '../../app/plan/placed-plan.ts';
import { hookLines } from '../../app/plan/plan-view.ts';
import { parseYamlSource } from '../../base/yaml/source-map.ts';
import { targetsOf } from '../../plan/allowed-targets.ts';
import { scheduledFaultText, stopConditionTexts, whereText } from '../../plan/fault-format.ts';
import { curveEndMs, curvePeak as levelOf } from '../../plan/load-profile.ts';
import { makePlan } from '../../plan/plan.ts';
import type { Plan } from '../../plan/plan-types.ts';
import { plannedCurve } from '../../plan/planned-load.ts';
import type { ValidScenario } from '../../plan/scenario-types.ts';
import { mappingOf } from '../../scenario/validate/schema.ts';
import type { MetricDeclaration } from '../../stats/stats-types.ts';
import type { InstancesRequest, PlanView } from '../protocol.ts';
import { type InstancePlacement, planOnInstances } from './launches.ts';

const CURVE_SAMPLES = 121;

type ValidPlan = Extract<PlanView, { ok: true }>;

type DeclaredVariables = Pick<ValidPlan, 'variables' | 'descriptions' | 'secretVariables'>;

export interface PlanViewInput {
  readonly scenario: ValidScenario;
  /** The endpoint types of the scenario. */
  readonly types: readonly { readonly metrics: readonly MetricDeclaration[] }[];
  readonly declared: DeclaredVariables;
  readonly nodes: number;
  readonly machines: InstancesRequest | undefined;
  readonly command: string;
  readonly start: string;
}

export async function buildPlanView({ scenario, types, declared, nodes, machines, command, start }: PlanViewInput): Promise<ValidPlan> {
  const unsharded = { scenario, plan: makePlan(scenario) };
  const onInstances: InstancePlacement | null = machines === undefined ? null : await planOnInstances(unsharded, machines);
  const placed: PlacedPlan | null = onInstances === null ? placeOnNodes(unsharded, { nodes }) : onInstances.placed;
  const { plan } = placed ?? unsharded;
  const { stepMs, total } = plannedCurve(scenario, plan.durationMs, CURVE_SAMPLES);
  const faults = (scenario.faultSchedule?.faults ?? []).map(
    (fault) => `${fault.name}, ${scheduledFaultText(fault)}; on ${whereText(fault)}`,
  );
  return {
    ok: true,
    command,
    start,
    ...declared,
    durationMs: plan.durationMs,
    endpointCount: plan.endpointCount,
    activeMax: plan.activeMax,
    meetingCount: plan.meetingCount,
    shardCount: plan.shards.length,
    ...(plan.setup && { setup: hookLines(scenario, 'setup'), teardown: hookLines(scenario, 'teardown') }),
    total: {
      endpoints: peakLoadOf(scenario, 'endpoints'),
      ...(scenario.meetings && scenario.groups.some(({ meetings }) => meetings !== null) && { meetings: scenario.meetings.count }),
      rate: peakLoadOf(scenario, 'rate'),
      forMs: Math.max(0, ...scenario.groups.map(({ load }) => curveEndMs(load.segments))),
    },
    curve: { stepMs, total },
    groups: scenario.groups.map(({ name, type, index }) => {
      const groupShards = plan.shards.filter(({ groupIndex }) => groupIndex === index);
      return { name, type, peak: peakOf(groupShards), cores: coresOf(groupShards) };
    }),
    nodesDefault: nodesFor(unsharded.plan, scenario.faultSchedule),
    nodes: (placed?.nodes ?? []).map(({ node, shards, endpointsMax, millicores, capacityMillicores }) => ({
      name: node,
      shards,
      peak: endpointsMax,
      cores: millicores / 1000,
      capacityCores: capacityMillicores / 1000,
    })),
    thresholds: scenario.thresholds.map(({ selectorText, expressionText }) => `${selectorText} ${expressionText}`),
    metrics: metricsOf(types),
    ...(faults.length === 0 ? {} : { faults }),
    ...(scenario.faultSchedule?.stop === undefined ? {} : { stopConditions: stopConditionTexts(scenario.faultSchedule.stop) }),
    targets: targetsOf(scenario),
    unplaceable: (placed?.unplaceable ?? []).map(({ reason }) => reason),
    machines: onInstances?.machines ?? null,
  };
}

/** Sums the peaks of all groups whose load has this unit. Returns null if there are none. */
function peakLoadOf({ groups }: ValidScenario, unit: 'endpoints' | 'rate'): number | null {
  const level = groups.reduce((sum, { load }) => sum + (load.unit === unit ? levelOf(load.segments) : 0), 0);
  return level === 0 ? null : level;
}

function metricsOf(types: PlanViewInput['types']): NonNullable<ValidPlan['metrics']> {
  const kindByName = new Map(types.flatMap(({ metrics }) => metrics).map(({ name, kind }) => [name, kind]));
  return [...kindByName].map(([name, kind]) => ({ name, kind }));
}

const peakOf = (shards: Plan['shards']): number =>
  shards.reduce((sum, shard) => sum + (shard.kind === 'endpoints' ? shard.activeMax : 0), 0);
const coresOf = (shards: Plan['shards']): number => shards.reduce((sum, { costMillicores }) => sum + costMillicores, 0) / 1000;

/** Reads the defaults and descriptions under `variables:`. Each variable is a plain value or a mapping with `default:`. */
export function declaredVariables(text: string): DeclaredVariables {
  const source = parseYamlSource(text, '');
  const rows = Object.entries(mappingOf(mappingOf(source.ok ? source.value.value : null).variables)).map(([name, value]) => {
    const isMap = typeof value === 'object' && value !== null;
    const { default: defaultValue = '', description = '' } = (isMap ? value : { default: value }) as {
      default?: unknown;
      description?: unknown;
    };
    return { name, defaultValue: String(defaultValue), description: String(description ?? '') };
  });
  return {
    variables: Object.fromEntries(rows.map(({ name, defaultValue }) => [name, defaultValue])),
    descriptions: Object.fromEntries(rows.flatMap(({ name, description }) => (description === '' ? [] : [[name, description]]))),
  };
}
