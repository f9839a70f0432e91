// Validates a group: its type, its behavior against the type's schema, its load, its meetings and its data. Each group
// is validated separately, so that one invalid group does not hide the errors of the next. Checks that span groups,
// such as unique rows and the run's length, are in run.ts.

import type { z } from 'zod';
import type { ValidationEnvironment } from '../../api/endpoint.ts';
import type { DerivedFiles } from '../../api/user-code.ts';
import { nearest, suggestion } from '../../base/suggest.ts';
import type { ScenarioFinding } from '../../base/yaml/schema-problems.ts';
import { NETWORK_TAG } from '../../plan/impairment.ts';
import type { DurationDistribution } from '../../plan/option-schemas.ts';
import {
  type ClientFaultKind,
  type DataTable,
  type MeetingCall,
  meetingCalls,
  type PluginBehavior,
  type ValidGroup,
} from '../../plan/scenario-types.ts';
import { connectionSettingsProblems } from '../../protocols/http/transport/connection-settings.ts';
import { BUILTIN_METRICS, METRIC } from '../../stats/metrics/builtin-metrics.ts';
import type { MetricDeclaration } from '../../stats/stats-types.ts';
import { selectedTables } from '../data/group-tables.ts';
import type { EndpointKind, ParsedBehavior } from '../endpoint-kind.ts';
import type { groupSchema } from '../schema.ts';
import { demandOf } from './demand.ts';
import { checkLoad } from './load.ts';
import { namesPlugin, pluginKindOf } from './plugins.ts';
import { checkRequestFiles, type RequestFileContext, uploadsOf } from './request-files.ts';
import {
  addProblems,
  type Findings,
  isMapping,
  type KeyPath,
  keyFinding,
  type Mapping,
  mappingOf,
  type ValidationContext,
  valueFinding,
} from './schema.ts';
import { userCertificateProblems } from './user-certificates.ts';

export const UNKNOWN_TYPE = 'QUILT_ENDPOINT_TYPE';

export type RawGroup = z.output<typeof groupSchema>;

export interface GroupCheckContext extends RequestFileContext {
  readonly kinds: readonly EndpointKind[];
  /** meetings.count: 0 without meetings, or null if the section is invalid. */
  readonly meetingCount: number | null;
  readonly areMeetingsVerified: boolean;
  readonly tables: ReadonlyMap<string, DataTable>;
  /** The names under `data:`, including tables that could not be read. */
  readonly tableNames: readonly string[];
  /** By group, the names of the secret columns and captures. */
  readonly secretReferences: Readonly<Record<string, readonly string[]>>;
  readonly derived: DerivedFiles;
  readonly gracefulStopMs: number;
  readonly deadlineMs: number | null;
  readonly tags: Readonly<Record<string, string>>;
}

export function kindOfGroup(
  type: unknown,
  path: KeyPath,
  { kinds, derived }: Pick<GroupCheckContext, 'kinds' | 'derived'>,
  findings: ScenarioFinding[],
): EndpointKind | null {
  if (typeof type !== 'string') return null;
  const kind = kinds.find((known) => known.type === type);
  if (kind !== undefined) return kind;
  if (namesPlugin(type, derived)) return pluginKindOf(type);
  const known = kinds.map((candidate) => candidate.type);
  findings.push(valueFinding([...path, 'type'], UNKNOWN_TYPE, `unknown endpoint type ${type}`, unknownTypeHint(type, known)));
  return null;
}

function unknownTypeHint(type: string, known: readonly string[]): string {
  if (/\.[cm]?[jt]s$/.test(type)) return `for a plug-in, write ./${type}`;
  return `${suggestion(type, known)}${nearest(type, known) === null ? '; if it is the package of a plug-in, install it' : ''}`;
}

/** Runs the type's own validation, and collects its warnings. `options` is the behavior before the type has resolved it. */
export function checkBehavior(
  { kind, options: resolved }: ParsedBehavior,
  { raw, options, path }: { readonly raw: unknown; readonly options: unknown; readonly path: KeyPath },
  context: RequestFileContext,
  state: ValidationContext,
): void {
  addProblems(kind.check?.(resolved, context.machine) ?? [], path, state.findings);
  if (!kind.isPlugin) checkRequestFiles(options, path, context, state);
  addProblems(kind.warnings?.(resolved, raw, context.machine) ?? [], path, state.warnings);
  warnOfForeignPlaceholders(raw, path, state.warnings);
}

/** `{{ name }}` is the placeholder of Artillery and Postman. Here it is plain text, which the target would receive as written. */
function warnOfForeignPlaceholders(value: unknown, path: KeyPath, warnings: ScenarioFinding[]): void {
  if (typeof value === 'object' && value !== null) {
    for (const [key, inner] of Object.entries(value))
      warnOfForeignPlaceholders(inner, [...path, Array.isArray(value) ? Number(key) : key], warnings);
  }
  const [text = '', name] = (typeof value === 'string' && /\{\{ *\$?([a-z_][\w.-]*)(?:\([^(){}]*\))? *\}\}/i.exec(value)) || [];
  if (name === undefined) return;
  const hint = `write \${captured.${name}} for a capture, \${data.${name}} for a column, or \${vars.${name}} for a variable`;
  const message = `${text} is not a placeholder, and is sent as written`;
  warnings.push({ ...valueFinding(path, 'QUILT_ODD_VALUE', message, hint), reference: text });
}

/** Validates the files that the requests for provisioning or tearing down a meeting refer to. */
export function checkMeetingCalls(
  calls: MeetingCall | readonly MeetingCall[],
  path: KeyPath,
  machine: ValidationEnvironment,
  state: Findings,
): void {
  checkRequestFiles(calls, path, { machine }, state);
  for (const [index, call] of meetingCalls(calls).entries())
    addProblems(connectionSettingsProblems(call, machine), Array.isArray(calls) ? [...path, index] : path, state.findings);
}

export const metricsOfBehavior = ({ kind, options, clients = [] }: ParsedBehavior): readonly MetricDeclaration[] => [
  ...kind.metrics,
  ...(kind.metricsOf?.(options) ?? []),
  ...clients.flatMap(metricsOfBehavior),
];

export const clientFaultsOf = ({ kind, options, clients = [] }: ParsedBehavior): readonly ClientFaultKind[] => {
  const kinds = new Set([...((kind.isPlugin ? (options as PluginBehavior) : kind).clientFaults ?? []), ...clients.flatMap(clientFaultsOf)]);
  // The connections of a script with calls may carry their signaling, which is not impaired.
  if (kinds.has('impairment')) kinds.delete('tcp-impairment');
  return [...kinds];
};

/** An arrival without a `stay` runs its journey once, unless the behavior says how often. Both arguments are as written. */
export function withArrivalRepeat(behavior: unknown, { load, stay }: Mapping, kind: EndpointKind): unknown {
  const isOpenEnded = kind.iterates === true && mappingOf(load).rate !== undefined && stay === undefined;
  return isOpenEnded && isMapping(behavior) && behavior.iterations === undefined ? { repeat: 1, ...behavior } : behavior;
}

/** The plan needs an end for every session, so arrivals that end by themselves get a time limit from their type. */
function arrivalStayOf({ load }: RawGroup, behavior: ParsedBehavior | null): DurationDistribution | null {
  if (load.rate === undefined) return null;
  // Whether an invalid behavior needs a `stay` is unknown, and its group is discarded anyway.
  const ms = behavior === null ? 1 : behavior.kind.arrivalStayMs?.(behavior.options);
  return ms === undefined ? null : { distribution: 'fixed', ms };
}

/** Returns the group, or null after adding findings. The caller allocates the data rows, which depend on the other groups. */
export function checkGroup(
  name: string,
  index: number,
  raw: RawGroup,
  behavior: ParsedBehavior | null,
  context: GroupCheckContext,
  { findings }: Findings,
): ValidGroup | null {
  const findingCount = findings.length;
  const path = ['groups', name];
  const meetings = meetingsOf(raw, path, context, findings);
  const tables = tablesOf(raw, path, context, findings);
  const endpointsFromMeetings = raw.perMeeting === undefined ? null : raw.perMeeting * Math.max(1, context.meetingCount ?? 1);
  const stay = raw.stay ?? arrivalStayOf(raw, behavior);
  const pause = raw.pause ?? null;
  const load = checkLoad(raw.load, { endpointsFromMeetings, stay, pause, path }, context.deadlineMs, findings);
  const gracefulStopMs = raw.gracefulStop ?? context.gracefulStopMs;
  if (behavior !== null) checkImpairment(raw, clientFaultsOf(behavior), path, context, findings);
  if (behavior !== null) checkStreams(raw, behavior, path, findings);
  if (behavior !== null && !behavior.kind.isPlugin)
    addProblems(userCertificateProblems(raw.type, behavior.options, tables, context.machine), [...path, 'behavior'], findings);
  if (load === null || behavior === null || findings.length > findingCount) return null;
  const allOptions = [behavior, ...(behavior.clients ?? [])].map(({ options }) => options);
  const uploads = uploadsOf(allOptions, tables, context.machine);
  return {
    name,
    index,
    type: raw.type,
    ...(behavior.kind.isPlugin && { isPlugin: true }),
    description: raw.description,
    behavior: behavior.options,
    ...(behavior.clients && { clients: behavior.clients.map(({ name, kind, options }) => ({ name, type: kind.type, behavior: options })) }),
    perMeeting: raw.perMeeting ?? 0,
    meetings,
    load,
    ...(behavior.kind.ownTest && { isSegmented: true }),
    stay,
    pause,
    constraints: raw.constraints,
    tags: { ...context.tags, ...raw.tags },
    ...(raw.impairment && { impairment: raw.impairment }),
    clientFaults: clientFaultsOf(behavior),
    ...(behavior.kind.harmlessWaitMs && { harmlessWaitMs: behavior.kind.harmlessWaitMs(behavior.options) }),
    ...(behavior.kind.pacing && { pacing: behavior.kind.pacing(behavior.options) }),
    ...(raw.type === 'http' && { requestNames: [...new Set(behavior.kind.tagValues?.(behavior.options).name)] }),
    data: tables[0] ?? null,
    dataRowFirst: 0,
    ...(tables.length > 1 && { otherTables: tables.slice(1).map((data) => ({ data, dataRowFirst: 0 })) }),
    ...(uploads.length > 0 && { uploads }),
    ...(raw.assume && { assume: raw.assume }),
    ...(raw.streams && { streams: raw.streams }),
    gracefulStopMs,
    ...demandOf(behavior, load.unit === 'rate'),
    ...(behavior.kind.hasSetupOrTeardown?.(behavior.options) && { hasSetupOrTeardown: true }),
  };
}

export const BUILTIN_STREAMS = BUILTIN_METRICS.find(({ name }) => name === METRIC.streams)?.tagValues?.stream ?? [];

const streamsOf = ({ kind, options, clients = [] }: ParsedBehavior): readonly string[] => [
  ...(kind.tagValues?.(options).stream ?? BUILTIN_STREAMS),
  ...clients.flatMap(streamsOf),
];

function checkStreams({ streams = {}, type }: RawGroup, behavior: ParsedBehavior, path: KeyPath, findings: ScenarioFinding[]): void {
  // A program or plug-in names its streams as it runs.
  if (type === 'exec' || behavior.kind.isPlugin) return;
  for (const stream of Object.keys(streams)) {
    const known = [...new Set(streamsOf(behavior))];
    if (known.includes(stream)) continue;
    const message = `the type ${type} has no stream ${stream}`;
    findings.push(keyFinding([...path, 'streams', stream], 'QUILT_SCENARIO_VALUE', message, suggestion(stream, known)));
  }
}

function meetingsOf(raw: RawGroup, path: KeyPath, context: GroupCheckContext, findings: ScenarioFinding[]): ValidGroup['meetings'] {
  const reportError = (key: string, message: string, hint: string): null => {
    findings.push(keyFinding([...path, key], 'QUILT_MEETINGS', message, hint));
    return null;
  };
  const assignment = raw.meetings ?? (raw.perMeeting === undefined ? 'none' : 'round-robin');
  if (context.meetingCount === 0 && raw.perMeeting !== undefined)
    return reportError('perMeeting', 'needs meetings, but the scenario has none', 'add meetings: {count: 10}, or set load.endpoints');
  if (context.meetingCount === 0 && assignment !== 'none')
    return reportError('meetings', 'needs meetings, but the scenario has none', 'add meetings: {count: 10}');
  if (assignment === 'fill' && raw.perMeeting === undefined) return reportError('meetings', 'fill needs a meeting size', 'add perMeeting:');
  if (assignment === 'none' && raw.perMeeting !== undefined)
    return reportError('meetings', 'none contradicts perMeeting', 'remove one of them');
  return assignment === 'none' ? null : assignment;
}

function checkImpairment(
  { impairment, type, tags }: RawGroup,
  clientFaults: readonly ClientFaultKind[],
  path: KeyPath,
  context: GroupCheckContext,
  findings: ScenarioFinding[],
): void {
  if (impairment === undefined) return;
  const reportError = (message: string, hint: string): void => {
    findings.push(keyFinding([...path, 'impairment'], 'QUILT_IMPAIRMENT', message, hint));
  };
  if (!clientFaults.includes('impairment') && !clientFaults.includes('tcp-impairment')) {
    const hint = 'use a scout to impair the server side with the faults loss, delay or bandwidth';
    reportError(`the type ${type} opens its own connections, which cannot be impaired`, hint);
  }
  if (NETWORK_TAG in { ...context.tags, ...tags })
    reportError(`sets the tag ${NETWORK_TAG}, which the group already has`, 'rename your own tag');
}

function tablesOf({ data = [] }: RawGroup, path: KeyPath, context: GroupCheckContext, findings: ScenarioFinding[]): DataTable[] {
  const names = [data].flat();
  for (const [index, name] of names.entries()) {
    const place = { path: [...path, 'data', ...(Array.isArray(data) ? [index] : [])], part: 'value', code: 'QUILT_DATA' } as const;
    if (!context.tableNames.includes(name))
      findings.push({ ...place, message: `there is no data named ${name}`, hint: suggestion(name, context.tableNames) });
    else if (names.indexOf(name) < index)
      findings.push({ ...place, message: `${name} is listed twice`, hint: 'to take two rows of a file, declare it under two names' });
  }
  return selectedTables(names, context.tables);
}
