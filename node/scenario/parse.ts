// Parses scenario text to a ValidScenario, or returns all problems of the file together. The order is YAML, variables,
// targets, data and references, then each section and group against its schema, and then the checks across sections. An
// invalid section does not stop the others from being validated, and problems that only follow from another, such as a
// variable without a value, are omitted. The function is pure: all file access goes through `files`.

import type { ZodType, z } from 'zod';
import type { DerivedFiles } from '../api/user-code.ts';
import { fail, ok, type Problem, type Result } from '../base/errors.ts';
import { nearest } from '../base/suggest.ts';
import { keyText } from '../base/yaml/problems.ts';
import { hintForKey, keysAt, type ScenarioFinding, withOriginalSpelling } from '../base/yaml/schema-problems.ts';
import { parseYamlSource, type YamlSource } from '../base/yaml/source-map.ts';
import type { FaultRegistry } from '../faults/fault.ts';
import { withUnimpairedRemainder } from '../plan/impairment.ts';
import { stagesOfGroups } from '../plan/named-stages.ts';
import { collectSettings, scenarioSettingFields } from '../plan/run-settings.ts';
import type { ValidGroup, ValidPolicies, ValidScenario } from '../plan/scenario-types.ts';
import { BodyTemplates } from './body-templates.ts';
import { selectedTableNames, selectedTables } from './data/group-tables.ts';
import { derivedFilesOf } from './derived-files.ts';
import { type EndpointKind, NO_FILES, type ParsedBehavior, type ScenarioFiles } from './endpoint-kind.ts';
import { withMeetingTotal } from './meeting-total.ts';
import { groupSchema, scalarSections, scenarioSchema } from './schema.ts';
import { type FoundSecrets, findSecrets, redactProblems, withSecrets } from './secrets.ts';
import { checkName, checkTargets, type LoadedTables, loadTables } from './sections.ts';
import { withTotal } from './total.ts';
import { checkDefaultThresholds } from './validate/default-thresholds.ts';
import { withDynamicNames } from './validate/dynamic-names.ts';
import { checkFaultSchedule, readRawFaults } from './validate/fault-schedule.ts';
import {
  checkBehavior,
  checkGroup,
  checkMeetingCalls,
  clientFaultsOf,
  type GroupCheckContext,
  kindOfGroup,
  metricsOfBehavior,
  type RawGroup,
  withArrivalRepeat,
} from './validate/groups.ts';
import { checkHook } from './validate/hooks.ts';
import { checkNamedValues } from './validate/named-values.ts';
import { namesAt } from './validate/names-at.ts';
import { checkOwnTotal, ownThresholds, withOwnLoad } from './validate/own-test.ts';
import { metricConflictsOf } from './validate/plugins.ts';
import { checkRun, checkWarmUp } from './validate/run.ts';
import { addProblems, checkValue, isMapping, keyFinding, type Mapping, mappingOf, type ValidationContext } from './validate/schema.ts';
import { withoutUnusedTcpLinks } from './validate/tcp-links.ts';
import { checkThresholds, type GroupMetrics, type ScenarioMetrics } from './validate/thresholds.ts';
import { commandLineWarnings, traceContextWarnings } from './validate/type-warnings.ts';
import { withVerificationCost } from './validate/verification-cost.ts';
import {
  checkUnverifiedThresholds,
  checkVerifiedMeetings,
  validMeetingsOf,
  withoutMeetingThresholds,
} from './validate/verified-meetings.ts';
import { pathKey, type ResolvedVariables, resolveTargets, resolveVariables, type SubstitutedTree, substituteTree } from './variables.ts';

export interface ParseOptions {
  /** Variables passed with -e. */
  readonly variables?: Readonly<Record<string, string>>;
  readonly endpointTypes: readonly EndpointKind[];
  /** If omitted, the fault schedule is skipped, because a worker does not need it. */
  readonly faultTypes?: FaultRegistry;
  /** Access to the scenario's folder. If omitted, every file is missing. */
  readonly files?: ScenarioFiles;
  /** If omitted, derived files are read from `files`, as in an unpacked bundle. */
  readonly derived?: DerivedFiles;
}

/** State shared by all steps: the tree after substitution, and the findings. */
interface ParseState extends ValidationContext {
  readonly tree: Mapping;
  readonly substituted: SubstitutedTree;
}

export function parseScenario(text: string, fileName: string, options: ParseOptions): Result<ValidScenario> {
  const source = parseYamlSource(text, fileName);
  if (!source.ok) return source;
  const written = source.value.value;
  if (!isMapping(written)) {
    const hint = 'start with name: and groups:; quilt-swarm new creates a starter scenario';
    return fail({ code: 'QUILT_SCENARIO_TYPE', file: fileName, line: 1, column: 1, message: 'a scenario must be a map of keys', hint });
  }
  const usedFiles = new Set<string>();
  const files = recordingFileUse(options.files ?? NO_FILES, usedFiles);
  const resolved = resolveVariables(written.variables, options.variables ?? {}, source.value.spellingOf);
  const targets = resolveTargets(resolved, written.targets);
  const templates = new BodyTemplates(fileName, files, resolved.known);
  const root = templates.inlineInto(written, options.endpointTypes);
  const loaded = loadTables(root, resolved, files);
  const stateOf = (variables: ResolvedVariables): ParseState => {
    const declaredNamesAt = namesAt(root, loaded, options.endpointTypes);
    const substituted = substituteTree(root, variables, withDynamicNames(declaredNamesAt, root, options.endpointTypes));
    return {
      tree: mappingOf(substituted.value),
      substituted,
      findings: [...variables.findings, ...loaded.findings, ...templates.findings],
      warnings: [],
      isFromVariable: (path) => substituted.replaced.has(pathKey(path)),
    };
  };
  const stateWith = (changes: Readonly<Record<string, string>>): ParseState => {
    const changed = resolveVariables(root.variables, { ...options.variables, ...changes }, source.value.spellingOf);
    resolveTargets(changed, root.targets);
    return stateOf(changed);
  };
  const state = stateOf(resolved);
  checkTopLevel(state);
  checkTargets(root.targets, targets, resolved, state.findings);
  const secrets = findSecrets(root, options.variables, loaded.tables);
  const { endpointTypes: kinds, faultTypes, derived = derivedFilesOf(options.files ?? NO_FILES) } = options;
  const scenario = assemble(state, { resolved, targets, loaded, files, derived, secrets, kinds, faultTypes, stateWith });
  const locate = (findings: readonly ScenarioFinding[]): Problem[] =>
    locateFindings(
      state,
      findings.map((finding) => templates.locate(finding)),
      source.value,
      fileName,
    );
  const problems = [...source.value.problems, ...locate(state.findings)];
  if (problems.length > 0 || scenario === null) return fail(...redactProblems(problems, secrets.values));
  const notes = [...source.value.notes, ...scenario.notes, ...locate(state.warnings)];
  return ok({ ...scenario, files: [...usedFiles].sort(), notes: redactProblems(notes, secrets.values) });
}

/** Reports unknown top-level keys. */
function checkTopLevel({ tree, findings }: ParseState): void {
  const known = keysAt(scenarioSchema, []);
  for (const key of Object.keys(tree)) {
    if (known.includes(key)) continue;
    findings.push(keyFinding([key], 'QUILT_SCENARIO_UNKNOWN_KEY', 'is an unknown key', hintForKey(key, known)));
  }
}

interface ParseInputs {
  readonly resolved: ResolvedVariables;
  readonly targets: Record<string, string>;
  readonly loaded: LoadedTables;
  readonly files: ScenarioFiles;
  readonly derived: DerivedFiles;
  readonly secrets: FoundSecrets;
  /** Substitutes again, with other values for some variables. */
  readonly stateWith: (changes: Readonly<Record<string, string>>) => ParseState;
  readonly kinds: readonly EndpointKind[];
  readonly faultTypes: FaultRegistry | undefined;
}

function criteriaOf(
  state: ParseState,
  groups: ValidScenario['groups'],
  metrics: ScenarioMetrics,
  kinds: readonly EndpointKind[],
): Pick<ValidScenario, 'defaultThresholds'> & { thresholds: ValidScenario['thresholds'] } {
  const thresholds = [...ownThresholds(groups, kinds), ...checkThresholds(state, state.tree.thresholds, ['thresholds'], metrics)];
  const defaultThresholds = checkDefaultThresholds(state, state.tree.defaultThresholds, { metrics, groups, thresholds });
  return { thresholds, ...(defaultThresholds.length > 0 && { defaultThresholds }) };
}

function assemble(state: ParseState, inputs: ParseInputs): ValidScenario | null {
  /** A key without a value, such as `description:`, has its default. */
  const section = <T>(name: string, schema: ZodType<T>): T | undefined => checkValue(state, schema, state.tree[name] ?? undefined, [name]);
  const name = section('name', scalarSections.name);
  const description = section('description', scalarSections.description);
  const deadline = section('deadline', scalarSections.deadline);
  const setupMsMax = section('setupTimeout', scalarSections.setupTimeout);
  const gracefulStopMs = section('gracefulStop', scalarSections.gracefulStop);
  const warmUpMs = section('warmUp', scalarSections.warmUp);
  const seed = section('seed', scalarSections.seed);
  const policies = policiesOf(section('policies', scalarSections.policies));
  const tags = section('tags', scalarSections.tags);
  const shards = section('shards', scalarSections.shards);
  const named = checkNamedValues(state, state.tree.values, inputs.files);
  const total = section('total', scalarSections.total);
  const findingCount = state.findings.length;
  const rawSection = section('meetings', scalarSections.meetings);
  for (const name of ['provision', 'teardown'] as const)
    if (rawSection?.[name] !== undefined) checkMeetingCalls(rawSection[name], ['meetings', name], inputs.files, state);
  const context: GroupCheckContext = {
    kinds: inputs.kinds,
    meetingCount: state.findings.length > findingCount ? null : (rawSection?.count ?? 0),
    areMeetingsVerified: Boolean(rawSection?.verify),
    tables: inputs.loaded.tables,
    tableNames: inputs.loaded.names,
    machine: inputs.files,
    secretReferences: inputs.secrets.references,
    derived: inputs.derived,
    gracefulStopMs: gracefulStopMs ?? 0,
    deadlineMs: deadline ?? null,
    tags: tags ?? {},
  };
  const [setup, teardown] = (['setup', 'teardown'] as const).map((hook) => checkHook(state, hook, state.tree[hook], context));
  const { groups, emitted } = groupsOf(state, context);
  state.warnings.push(...commandLineWarnings(groups, inputs.kinds, inputs.secrets));
  const settings = collectSettings(scenarioSettingFields, section);
  if (settings.traceContext && state.findings.length === 0) state.warnings.push(...traceContextWarnings(groups, inputs.kinds));
  const faults = readRawFaults(state, state.tree.faults);
  const metrics: ScenarioMetrics = { ...emitted, faults: faults.map((fault) => fault.name) };
  const criteria = criteriaOf(state, groups, metrics, inputs.kinds);
  if (rawSection?.verify === null) criteria.thresholds = withoutMeetingThresholds(criteria.thresholds, state);
  if (state.findings.length === 0 && rawSection?.verify) checkVerifiedMeetings(rawSection.verify, criteria.thresholds, groups, state);
  else if (state.findings.length === 0) checkUnverifiedThresholds(criteria.thresholds, groups, state);
  checkOwnTotal(groups, total ?? {}, state.findings);
  const iteratingTypes = context.kinds.flatMap(({ type, iterates }) => (iterates ? type : []));
  const resized = withMeetingTotal(groups, total ?? {}, rawSection?.count ?? 0, state);
  const run = checkRun(
    withTotal(withVerificationCost(resized, (rawSection?.verify || undefined)?.sample), total ?? {}, state),
    { deadlineMs: deadline ?? null, setupMsMax: setupMsMax ?? 0, gracefulStopMs: gracefulStopMs ?? 0, teardown, iteratingTypes },
    state.findings,
  );
  const loadMs = groups.length > 0 && groups.length === emitted.groups.length ? run.endMs : null;
  if (loadMs !== null && warmUpMs) checkWarmUp(warmUpMs, loadMs, state.findings);
  const faultSchedule =
    inputs.faultTypes &&
    checkFaultSchedule(state, state.tree, faults, { types: inputs.faultTypes, derived: inputs.derived, metrics, loadMs, policies });
  if (state.findings.length > 0) return null;
  const scenario = {
    name: name ?? '',
    description: description ?? '',
    seed: seed ?? 0,
    variables: inputs.resolved.variables,
    targets: inputs.targets,
    ...(Object.keys(named.values).length > 0 && { values: named.values }),
    meetings: rawSection === undefined ? null : validMeetingsOf({ ...rawSection, count: total?.meetings ?? rawSection.count }),
    ...(setup && { setup }),
    ...(teardown && { teardown }),
    groups: withoutUnusedTcpLinks(run.groups, faults),
    ...criteria,
    ...(warmUpMs ? { warmUpMs } : {}),
    ...settings,
    ...(faultSchedule ? { faultSchedule } : {}),
    policies,
    deadlineMs: run.deadlineMs,
    hasDefaultDeadline: deadline === undefined,
    setupMsMax: setupMsMax ?? 0,
    gracefulStopMs: gracefulStopMs ?? 0,
    shardEndpoints: shards?.endpoints ?? null,
    shardMeetings: shards?.meetings ?? null,
    tags: tags ?? {},
    files: [],
    notes: inputs.loaded.notes,
  };
  const secrets = { ...inputs.secrets, values: [...inputs.secrets.values, ...named.secrets] };
  return withSecrets(scenario, secrets, emitted.groupMetrics, (changes) => emittedIn(inputs.stateWith(changes), context));
}

const emittedIn = (state: ParseState, context: GroupCheckContext): readonly GroupMetrics[] =>
  groupsOf(state, { ...context, tags: scalarSections.tags.safeParse(state.tree.tags ?? undefined).data ?? {} }).emitted.groupMetrics;

function groupsOf(state: ParseState, context: GroupCheckContext): { groups: ValidGroup[]; emitted: Omit<ScenarioMetrics, 'faults'> } {
  const rawSection = state.tree.groups;
  const names = Object.keys(mappingOf(rawSection));
  if (names.length === 0) {
    const hint = 'groups: {visitors: {type: http, load: ..., behavior: ...}}';
    state.findings.push(keyFinding(['groups'], 'QUILT_SCENARIO_MISSING', 'must be a map with at least one group', hint));
  }
  const groups: ValidGroup[] = [];
  const groupMetrics: GroupMetrics[] = [];
  let isIncomplete = false;
  for (const [index, name] of names.entries()) {
    const path = ['groups', name];
    state.findings.push(...checkName(name, path));
    const written = mappingOf(rawSection)[name];
    const raw = mappingOf(written);
    const kind = kindOfGroup(raw.type, path, context, state.findings);
    const hasMeetings = raw.meetings === undefined ? raw.perMeeting !== undefined : raw.meetings !== 'none';
    const machine = { ...context.machine, isInVerifiedMeeting: hasMeetings && context.areMeetingsVerified };
    const hasTables = raw.data !== undefined && selectedTableNames(raw.data).every((table) => context.tables.has(table));
    const groupTables = hasTables ? selectedTables(raw.data, context.tables) : undefined;
    const groupContext = { ...context, machine, groupTables, secretNames: context.secretReferences[name] };
    // The behavior of a group that misspells the key is not missing.
    const isMisspelled = raw.behavior === undefined && nearest('behavior', Object.keys(raw)) !== null;
    const behavior = kind === null || isMisspelled ? null : behaviorOfGroup(state, kind, raw, path, groupContext);
    isIncomplete ||= kind === null || (behavior === null && kind.metricsOf !== undefined);
    const whole = kind?.ownTest ? withOwnLoad(raw, kind, behavior?.options, path, state.findings) : written;
    const group = checkValue<RawGroup>(state, groupSchema, whole, path);
    const tags = { ...context.tags, ...group?.tags };
    if (kind !== null)
      groupMetrics.push({
        group: name,
        type: kind.type,
        metrics: behavior === null ? kind.metrics : metricsOfBehavior(behavior),
        tags,
        clientFaults: behavior === null ? (kind.clientFaults ?? []) : clientFaultsOf(behavior),
        networks: group?.impairment === undefined ? [] : withUnimpairedRemainder(group.impairment).map((part) => part.name),
        tagValues: behavior === null ? {} : (kind.tagValues?.(behavior.options) ?? {}),
      });
    const valid = group === undefined ? null : checkGroup(name, index, group, behavior, context, state);
    if (valid !== null) groups.push(valid);
  }
  for (const each of groupMetrics)
    if (groups.some(({ name, isPlugin }) => isPlugin && name === each.group)) state.findings.push(...metricConflictsOf(each, groupMetrics));
  const stages = groups.length === names.length ? stagesOfGroups(groups) : undefined;
  return { groups, emitted: { groups: names, groupMetrics, isIncomplete, stages } };
}

function behaviorOfGroup(
  state: ParseState,
  kind: EndpointKind,
  raw: Mapping,
  path: readonly string[],
  context: GroupCheckContext,
): ParsedBehavior | null {
  const behaviorPath = [...path, 'behavior'];
  const behavior = behaviorOf(state, kind, withArrivalRepeat(raw.behavior, raw, kind), behaviorPath, context);
  const clientOnly = behavior && kind.clientOnlyKey?.(behavior.options);
  if (clientOnly) {
    const hint = 'declare this behavior under the clients of a script or a plug-in';
    const problem = { code: 'QUILT_CLIENT_ONLY', key: clientOnly, message: `${clientOnly} needs code that drives it`, hint } as const;
    addProblems([problem], behaviorPath, state.findings);
  }
  const declared = Object.entries((behavior && kind.clients?.(behavior.options)) ?? {});
  if (behavior === null || declared.length === 0) return behavior;
  const clients = declared.flatMap(([name, { type, ...options }]) => {
    const clientPath = [...behaviorPath, 'clients', name];
    const clientKind = kindOfGroup(type, clientPath, context, state.findings);
    const client = clientKind && behaviorOf(state, clientKind, options, clientPath, context);
    return client === null ? [] : { ...client, name };
  });
  return clients.length === declared.length ? { ...behavior, clients } : null;
}

function behaviorOf(
  state: ParseState,
  kind: EndpointKind,
  raw: unknown,
  path: readonly string[],
  context: GroupCheckContext,
): ParsedBehavior | null {
  const findingCount = state.findings.length;
  const options = checkValue(state, kind.options, raw ?? {}, path);
  if (state.findings.length > findingCount) return null;
  const resolved = kind.resolve?.(options, { ...context.machine, ...context.derived }) ?? ok(options);
  if (!resolved.ok) {
    addProblems(resolved.problems, path, state.findings);
    return null;
  }
  const behavior = { kind, options: resolved.value };
  checkBehavior(behavior, { raw, options, path }, context, state);
  return behavior;
}

/** Adds the file, line, column and key to findings. Findings caused by a variable without a value are omitted. */
function locateFindings({ substituted }: ParseState, findings: readonly ScenarioFinding[], source: YamlSource, file: string): Problem[] {
  const problems: Problem[] = [];
  const unknownKeys = new Set(findings.filter(({ code }) => code === 'QUILT_SCENARIO_UNKNOWN_KEY').map(({ path }) => pathKey(path)));
  for (const finding of findings) {
    const { path } = finding;
    // Below a group's unknown key, such as a misspelled behavior, no placeholder is in scope.
    if (path[0] === 'groups' && path.length > 3 && unknownKeys.has(pathKey(path.slice(0, 3)))) continue;
    const { part, code, message, hint } = withOriginalSpelling(finding, source.spellingOf(path));
    if (code !== 'QUILT_REFERENCE' && code !== 'QUILT_REFERENCE_UNKNOWN' && substituted.poisoned.has(pathKey(path))) continue;
    const problem = { code, message, ...(hint === undefined ? {} : { hint }) };
    const first = String(path[0] ?? '');
    if (finding.position !== undefined) problems.push({ ...problem, ...finding.position });
    else if (first.startsWith('-e ')) problems.push({ ...problem, key: first });
    else problems.push({ ...problem, file, ...source.positionOf(path, part), key: keyText(path) });
  }
  const seen = new Set<string>();
  return problems.filter(({ file: problemFile, line, column, key, message }) => {
    const id = `${problemFile}:${line}:${column}:${key}:${message}`;
    return seen.has(id) ? false : seen.add(id);
  });
}

/** Records which files a scenario uses, so that the bundle can include them. */
function recordingFileUse(files: ScenarioFiles, used: Set<string>): ScenarioFiles {
  const recordRead = <T>(path: string, bytes: Result<T>): Result<T> => {
    if (bytes.ok) used.add(path);
    return bytes;
  };
  return {
    read: (path) => recordRead(path, files.read(path)),
    open: (path) => recordRead(path, (files.open ?? files.read)(path)),
    fileExists(path) {
      const exists = files.fileExists(path);
      if (exists) used.add(path);
      return exists;
    },
    realPath: (path) => files.realPath?.(path),
    sizeOf: (path) => files.sizeOf?.(path),
    commandExists: (name) => files.commandExists(name),
  };
}

function policiesOf(rawSection: z.output<typeof scalarSections.policies> | undefined): ValidPolicies {
  const { onNodeLoss: loss = 'reassign', onCoordinatorLoss = 'terminate' } = rawSection ?? {};
  return {
    onNodeLoss: typeof loss === 'string' ? { kind: loss } : { kind: 'tolerate', percent: Number.parseFloat(loss.tolerate) },
    onCoordinatorLoss,
  };
}
