// Renders the output of `quilt-swarm plan`: the groups with their sizes and times, a chart of active endpoints, each
// node's allocation, and the thresholds. It does no I/O, and a golden test checks the exact text.

import { placeText } from '../../../bootstrap/host-list.ts';
import { formatDuration } from '../../base/duration.ts';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import { curvePeak, wantedSlots } from '../../plan/load-profile.ts';
import { overloadWarning } from '../../plan/overload.ts';
import { occupiedMeetings } from '../../plan/plan.ts';
import type { Hook, Plan } from '../../plan/plan-types.ts';
import { plannedCurve } from '../../plan/planned-load.ts';
import type { ValidScenario } from '../../plan/scenario-types.ts';
import { meetingsText } from '../../results/present/view/load-text.ts';
import { type DefaultThreshold, defaultThresholdsOf } from '../../stats/default-thresholds.ts';
import { CONVERSATION_STREAMS, SPEAKERS_STREAM } from '../../stats/metrics/meeting-metrics.ts';
import { sum } from '../../stats/numbers.ts';
import { formatCores, plural } from '../../stats/units.ts';
import { section } from '../section.ts';

export interface NodeAllocation {
  readonly node: string;
  readonly shards: number;
  readonly endpointsMax: number;
  readonly millicores: number;
  readonly capacityMillicores: number;
}

export interface TerminalPlanView {
  readonly scenario: ValidScenario;
  readonly plan: Plan;
  readonly nodes: readonly NodeAllocation[];
  /** The reasons why shards cannot be placed, each with its shard count. */
  readonly unplaceable: readonly { readonly reason: string; readonly shards: number }[];
  readonly targets: readonly string[];
  readonly columns: number;
}

const BLOCKS = [' ', '▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
const CHART_ROWS = 8;
const NODE_ROWS_MAX = 30;
const NODE_ROWS_EACH_END = 5;

/** Strips control characters, because names, targets and thresholds are untrusted text. */
export const renderPlan = (view: TerminalPlanView): string[] => linesOf(view).map(sanitizeLine);

function plannedMeetingsText(scenario: ValidScenario): string {
  const members = scenario.groups.filter(({ meetings }) => meetings !== null);
  if (members.length === 0 || members.some(({ load }) => load.unit === 'rate')) return plural(scenario.meetings?.count ?? 0, 'meeting');
  const peaks = members.map(({ load }) => wantedSlots(curvePeak(load.segments)));
  return meetingsText(Math.max(...members.map((group, at) => occupiedMeetings(scenario, group, peaks[at]!))), sum(peaks));
}

function linesOf(view: TerminalPlanView): string[] {
  const { scenario, plan } = view;
  const counts = [
    `${plan.endpointCount} endpoint sessions`,
    `at most ${plan.activeMax} concurrent`,
    ...(scenario.meetings === null ? [] : [plannedMeetingsText(scenario)]),
    plural(plan.shards.length, 'shard'),
  ];
  return [
    [scenario.name, scenario.description].filter((part) => part !== '').join(': '),
    `${formatDuration(plan.durationMs)} planned, ${counts.join(', ')}`,
    `plan ${plan.hash}`,
    '',
    ...groupTable(view),
    '',
    ...chart(view),
    '',
    ...nodeTable(view),
    ...section('setup', hookLines(scenario, 'setup')),
    ...section('teardown', hookLines(scenario, 'teardown')),
    ...section('targets', view.targets),
    ...section('thresholds', scenario.thresholds.map(thresholdText)),
    ...section('defaults', defaultThresholdsOfScenario(scenario).map(defaultThresholdText)),
    ...section('policies', [
      `onNodeLoss ${scenario.policies.onNodeLoss.kind}${scenario.policies.onNodeLoss.kind === 'tolerate' ? ` ${scenario.policies.onNodeLoss.percent}%` : ''}`,
      `onCoordinatorLoss ${scenario.policies.onCoordinatorLoss}`,
      `deadline ${formatDuration(scenario.deadlineMs)}`,
    ]),
  ];
}

/** Lists the parts of the setup or teardown, in the order in which they run. */
export function hookLines(scenario: ValidScenario, hook: Hook): string[] {
  const calls = scenario[hook];
  const names = hook === 'setup' ? calls?.captures.map((name) => `\${setup.${name}}`) : [];
  const lines = [
    ...(calls === undefined ? [] : [`HTTP requests, once for the swarm${names?.length ? `; they capture ${names.join(', ')}` : ''}`]),
    ...scenario.groups.flatMap(({ name, type, hasSetupOrTeardown }) =>
      hasSetupOrTeardown ? `group ${name} (${type}), once for the swarm` : [],
    ),
  ];
  return hook === 'setup' ? lines : lines.toReversed();
}

function thresholdText({ selectorText, expressionText, abortOnFail, delayAbortEvalMs }: ValidScenario['thresholds'][number]): string {
  const abort = abortOnFail ? `  aborts the run${delayAbortEvalMs > 0 ? ` from ${formatDuration(delayAbortEvalMs)} on` : ''}` : '';
  return `${selectorText}  ${expressionText}${abort}`;
}

export function defaultThresholdsOfScenario({ defaultThresholds, meetings }: ValidScenario): DefaultThreshold[] {
  const verifiedStreams = meetings?.verify?.video ? CONVERSATION_STREAMS : [SPEAKERS_STREAM];
  return defaultThresholdsOf(defaultThresholds, meetings?.verify === undefined ? [] : verifiedStreams);
}

const defaultThresholdText = ({ selectorText, expressionText, isReplaced }: DefaultThreshold): string =>
  `${selectorText}  ${expressionText}${isReplaced ? '  set by the scenario' : ''}`;

function groupTable({ scenario, plan }: TerminalPlanView): string[] {
  const rows = scenario.groups.map((group) => {
    const shards = plan.shards.filter((shard) => shard.groupIndex === group.index);
    return [
      group.name,
      group.type,
      String(sum(shards.map(({ count }) => count))),
      String(sum(shards.map(({ activeMax }) => activeMax))),
      formatDuration(Math.min(...shards.map(({ startMs }) => startMs))),
      formatDuration(Math.max(...shards.map(({ stopMs }) => stopMs))),
      formatCores(sum(shards.map(({ costMillicores }) => costMillicores))),
    ];
  });
  return planTable(['group', 'type', 'sessions', 'peak', 'from', 'to', 'cores'], rows);
}

function nodeTable({ nodes, plan, unplaceable }: TerminalPlanView): string[] {
  const neededMillicores = plan.shards.reduce((sum, shard) => sum + shard.costMillicores, 0);
  const capacityMillicores = nodes.reduce((sum, node) => sum + node.capacityMillicores, 0);
  // A truncated table shows the busiest and the least busy nodes.
  const byLoad = nodes.toSorted((a, b) => b.millicores / b.capacityMillicores - a.millicores / a.capacityMillicores);
  const shown = nodes.length <= NODE_ROWS_MAX ? nodes : [...byLoad.slice(0, NODE_ROWS_EACH_END), ...byLoad.slice(-NODE_ROWS_EACH_END)];
  const rows = shown.map((node) => [
    placeText(node.node),
    String(node.shards),
    String(node.endpointsMax),
    `${formatCores(node.millicores)} of ${formatCores(node.capacityMillicores)}`,
  ]);
  const lines = planTable(['node', 'shards', 'peak', 'cores'], rows);
  if (shown.length < nodes.length) lines.splice(1 + NODE_ROWS_EACH_END, 0, `(${nodes.length - shown.length} more nodes; --json lists all)`);
  const idle = nodes.filter(({ endpointsMax }) => endpointsMax === 0).length;
  const idleText = `${idle} of ${nodes.length} nodes get no load: use fewer nodes, or check constraints and shards.endpoints`;
  const overload = overloadWarning(nodes);
  const shortageNote = unplaceable.length === 0 ? '' : ': NOT ENOUGH, the run would end with exit 113';
  return [
    ...lines,
    '',
    ...section('capacity', [
      `${formatCores(neededMillicores)} cores needed at the peak, ${formatCores(capacityMillicores)} available${shortageNote}`,
    ]),
    ...section('warning', overload !== null && unplaceable.length === 0 ? [overload] : []),
    ...section('idle', idle > 0 && unplaceable.length === 0 ? [idleText] : []),
    ...section(
      'unplaceable',
      unplaceable.map(({ reason, shards }) => `${plural(shards, 'shard')}: ${reason}`),
    ),
  ];
}

/** Formats a table with text aligned left and numbers aligned right. */
export function planTable(header: readonly string[], rows: readonly (readonly string[])[]): string[] {
  const widths = header.map((title, column) => Math.max(title.length, ...rows.map((row) => row[column]?.length ?? 0)));
  const isText = header.map((_, column) => rows.every((row) => !/^[\d.-]/.test(row[column] ?? '')));
  const line = (cells: readonly string[]): string =>
    cells
      .map((cell, column) => (isText[column] ? cell.padEnd(widths[column] ?? 0) : cell.padStart(widths[column] ?? 0)))
      .join('  ')
      .trimEnd();
  return [line(header), ...rows.map(line)];
}

/** Charts active endpoints over time. Each column shows the maximum of its interval, so that spikes stay visible. */
function chart({ scenario, plan, columns }: TerminalPlanView): string[] {
  const labelWidth = String(plan.activeMax).length;
  const width = Math.max(20, Math.min(columns, 100) - labelWidth - 3);
  const samplesPerColumn = 4;
  const { total } = plannedCurve(scenario, plan.durationMs, width * samplesPerColumn);
  const levels = Array.from({ length: width }, (_, column) =>
    Math.max(...total.slice(column * samplesPerColumn, (column + 1) * samplesPerColumn)),
  );
  const top = Math.max(1, plan.activeMax);
  const lines: string[] = [];
  for (let row = CHART_ROWS - 1; row >= 0; row--) {
    const label = row === CHART_ROWS - 1 ? String(top) : '';
    const cells = levels.map((level) => {
      const eighths = Math.round((level / top) * CHART_ROWS * 8) - row * 8;
      // Never draw a nonzero value as empty.
      const shown = row === 0 && level > 0 ? Math.max(1, eighths) : eighths;
      return BLOCKS[Math.min(8, Math.max(0, shown))];
    });
    lines.push(`${label.padStart(labelWidth)} ┤${cells.join('')}`.trimEnd());
  }
  const end = formatDuration(plan.durationMs);
  lines.push(`${'0'.padStart(labelWidth)} └${'─'.repeat(width)}`);
  lines.push(`${' '.repeat(labelWidth + 2)}0s${end.padStart(width - 2)}`);
  return lines;
}
