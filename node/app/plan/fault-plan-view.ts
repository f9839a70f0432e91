// Renders the fault schedule for `validate` and `plan`: each fault by its earliest time, with its hosts, the resources
// that it affects, and whether the known hosts allow it.

import { formatDuration } from '../../base/duration.ts';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import type { FaultScope } from '../../faults/fault.ts';
import { conditionText, labelsText, scheduledFaultText, searchText, stopConditionTexts, whereText } from '../../plan/fault-format.ts';
import type { Fault, FaultSchedule, Labels } from '../../plan/fault-types.ts';
import { isMapping } from '../../scenario/validate/schema.ts';
import { section } from '../section.ts';
import type { FaultPlan, FaultPlanRow, HostFaultVerdict } from './fault-plan.ts';

/** A port range can have thousands of entries. */
const AFFECTED_SHOWN = 8;

function affectedText(singular: string, pluralForm: string, touched: readonly (string | number | Labels)[] | 'all' = []): string[] {
  if (touched === 'all') return [`all ${pluralForm}`];
  if (touched.length === 0) return [];
  const shown = touched.slice(0, AFFECTED_SHOWN).map((each) => (typeof each === 'object' ? `{${labelsText(each)}}` : each));
  const more = touched.length > shown.length ? ` (${touched.length - shown.length} more)` : '';
  return [`${touched.length === 1 ? singular : pluralForm} ${shown.join(', ')}${more}`];
}

function scopeText({ processes, ports, peers, paths, commands, proxies }: FaultScope): string {
  const parts = [
    ...affectedText('process', 'processes', processes),
    ...affectedText('port', 'ports', ports),
    ...affectedText('peer', 'peers', peers),
    ...affectedText('path', 'paths', paths),
    ...affectedText('command', 'commands', commands),
    ...affectedText('proxy', 'proxies', proxies),
  ];
  return parts.join(' and ') || 'the whole host';
}

function hostVerdictText({ file, refusal, doubt }: HostFaultVerdict): string {
  if (refusal !== null) return `${file} REFUSES: ${refusal}`;
  return doubt === null ? `${file} allows it` : `${file} may refuse: ${doubt}`;
}

function faultLines(row: FaultPlanRow): string[] {
  const { name, when, earliestMs, reach, search, hosts } = row;
  const details = [
    `on ${whereText(row)}${reach === null ? '' : `; affects ${scopeText(reach)}`}`,
    ...(search === null ? [] : [`search: ${searchText(search)}`]),
    ...hosts.map(hostVerdictText),
  ];
  const time = `${when.kind === 'at' ? ' ' : '≥'} ${formatDuration(earliestMs)}`;
  return section(time, [`${name}, ${scheduledFaultText(row)}`, ...details.map((line) => `  ${line}`)]);
}

function scoutLines({ faults, scoutsExpected }: FaultPlan): string[] {
  const scoutFaults = faults.filter(({ actor }) => actor === 'scout');
  const awaited = [
    ...(scoutsExpected > 0 ? [`${scoutsExpected} ${scoutsExpected === 1 ? 'has' : 'have'} joined`] : []),
    ...(scoutFaults.length > 0 ? ['every fault has a matching scout'] : []),
  ];
  const lines = awaited.length === 0 ? [] : [`the load starts when ${awaited.join(' and ')}`];
  if (scoutFaults.some(({ reach }) => (reach?.ports ?? reach?.peers) !== undefined))
    lines.push("the scouts' own connections to the swarm stay open");
  if (scoutFaults.some(({ hosts }) => hosts.length === 0)) lines.push('to see what a host allows, add --scout with its scout.yaml');
  return lines;
}

export function renderFaultPlan(plan: FaultPlan): string[] {
  const { faults, steady, steadyWindowMs } = plan;
  const conditions = steady.map((threshold) => `${conditionText(threshold)}  over ${formatDuration(steadyWindowMs)}`);
  return [
    ...(faults.length === 0 ? [] : ['faults']),
    ...faults.toSorted((a, b) => a.earliestMs - b.earliestMs).flatMap(faultLines),
    ...section('steady', conditions),
    ...section('stop', stopConditionTexts(plan.stop)),
    ...section('scouts', scoutLines(plan)),
  ].map(sanitizeLine);
}

/** The fault types whose option `percentage` is printed as `share`. */
const TYPES_WITH_SHARE = ['cut', 'impairment', 'loss', 'proxy'];

function faultJson(fault: Fault): Fault {
  if (!TYPES_WITH_SHARE.includes(fault.type) || !isMapping(fault.options)) return fault;
  const { percentage, ...others } = fault.options;
  return { ...fault, options: { share: percentage, ...others } };
}

/** Gives a fault plan the field names that `plan --json` has had since its release. */
export function faultPlanJson({ faults, steadyWindowMs, ...others }: FaultSchedule): { faults: Fault[]; steadyOverMs: number } {
  return { faults: faults.map(faultJson), ...others, steadyOverMs: steadyWindowMs };
}
