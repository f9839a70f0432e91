// Parses scenario text to a ValidScenario, or returns all problems of the file together. The order is YAML, variables,
// targets, data and references, then each section and group against its schema, and then the checks across sections. An
// invalid section does not stop the others from being validated, and problems that only follow from another, such as a
// variable without a value, are omitted. The function is pure: all file access goes through `files`.

import type { ZodType, z } from 'zod';
import { fail, ok, type Problem, type Result } from '../node/base/errors.ts';
import type { FaultRegistry } from '../node/faults/fault.ts';
import { withCleanRest } from '../node/plan/impairment.ts';
import type { ValidGroup, ValidPolicies, ValidScenario } from '../node/plan/scenario-types.ts';
import {
  type Behavior,
  checkBehavior,
  checkGroup,
  checkMeetingCall,
  type GroupFacts,
  kindOfGroup,
  metricsOfBehavior,
  remarkOnBehavior,
  type WrittenGroup,
} from './check-groups.ts';
import { checkRun } from './check-run.ts';
import { type Checking, check, type Mapping, mappingOf } from './check-shape.ts';
import { checkThresholds, type Emitting, type EmittingFacts } from './check-thresholds.ts';
import { checkTimetable, writtenFaults } from './check-timetable.ts';
import { type EndpointKind, NO_FILES, type ScenarioFiles } from './endpoint-kind.ts';
import { pathAsWritten, withSchemaKeys } from './key-aliases.ts';
import { namesAt } from './names-at.ts';
import { keyText } from './problems.ts';
import { groupShape, isName, scalarSections, scenarioShape } from './schema.ts';
import { checkTargets, type Loaded, loadTables } from './sections.ts';
import { asSpelled, type Finding, hintForKey, keysAt } from './shape-problems.ts';
import { readSource, type Source } from './source-map.ts';
import { withTotal } from './total.ts';
import { pathKey, type Resolved, resolveTargets, resolveVariables, type Substituted, substituteTree } from './variables.ts';

export interface ParseOptions {
  /** Variables passed with -e. */
  readonly variables?: Readonly<Record<string, string>>;
  readonly endpointTypes: readonly EndpointKind[];
  /** If omitted, the fault schedule is skipped, because a worker does not need it. */
  readonly faultTypes?: FaultRegistry;
  /** Access to the scenario's folder. If omitted, every file is missing. */
  readonly files?: ScenarioFiles;
}

/** State shared by all steps: the tree after substitution, and the findings. */
interface Work extends Checking {
  readonly tree: Mapping;
  readonly substituted: Substituted;
}

export function parseScenario(text: string, fileName: string, options: ParseOptions): Result<ValidScenario> {
  const source = readSource(text, fileName);
  if (!source.ok) return source;
  const root = source.value.value;
  if (typeof root !== 'object' || root === null || Array.isArray(root)) {
    const hint = 'start with name: and groups:; quilt-swarm new creates a starter scenario';
    return fail({ code: 'QUILT_SCENARIO_TYPE', file: fileName, line: 1, column: 1, message: 'a scenario must be a map of keys', hint });
  }
  const usedFiles = new Set<string>();
  const files = watched(options.files ?? NO_FILES, usedFiles);
  const resolved = resolveVariables(mappingOf(root).variables, options.variables ?? {}, source.value.spellingOf);
  const targets = resolveTargets(resolved, mappingOf(root).targets);
  const loaded = loadTables(mappingOf(root).data, resolved, files);
  const substituted = substituteTree(root, resolved, namesAt(mappingOf(root), loaded.tables, options.endpointTypes));
  const findings = [...resolved.findings, ...loaded.findings];
  const work: Work = {
    tree: mappingOf(withSchemaKeys(scenarioShape, substituted.value, [], findings)),
    substituted,
    findings,
    remarks: [],
    isFromVariable: (path) => substituted.replaced.has(pathKey(pathAsWritten(root, path))),
  };
  checkTopLevel(work);
  checkTargets(mappingOf(root).targets, targets, resolved, work.findings);
  const scenario = assemble(work, { resolved, targets, loaded, files, kinds: options.endpointTypes, faultTypes: options.faultTypes });
  const problems = [...source.value.problems, ...placed(work, work.findings, source.value, fileName)];
  if (problems.length > 0 || scenario === null) return fail(...problems);
  return ok({
    ...scenario,
    files: [...usedFiles].sort(),
    notes: [...source.value.notes, ...scenario.notes, ...placed(work, work.remarks, source.value, fileName)],
  });
}

/** Reports unknown top-level keys. */
function checkTopLevel({ tree, findings }: Work): void {
  const known = keysAt(scenarioShape, []);
  for (const key of Object.keys(tree)) {
    if (known.includes(key)) continue;
    findings.push({
      path: [key],
      part: 'key',
      code: 'QUILT_SCENARIO_UNKNOWN_KEY',
      message: 'is not a known key here',
      hint: hintForKey(key, known),
    });
  }
}

interface Parts {
  readonly resolved: Resolved;
  readonly targets: Record<string, string>;
  readonly loaded: Loaded;
  readonly files: ScenarioFiles;
  readonly kinds: readonly EndpointKind[];
  readonly faultTypes: FaultRegistry | undefined;
}

function assemble(work: Work, parts: Parts): ValidScenario | null {
  const section = <T>(name: string, schema: ZodType<T>): T | undefined => check(work, schema, work.tree[name], [name]);
  const name = section('name', scalarSections.name);
  const description = section('description', scalarSections.description);
  const deadline = section('deadline', scalarSections.deadline);
  const setupMsMax = section('setupTimeout', scalarSections.setupTimeout);
  const gracefulStopMs = section('gracefulStop', scalarSections.gracefulStop);
  const seed = section('seed', scalarSections.seed);
  const policies = policiesOf(section('policies', scalarSections.policies));
  const tags = section('tags', scalarSections.tags);
  const shards = section('shards', scalarSections.shards);
  const total = section('total', scalarSections.total);
  const before = work.findings.length;
  const written = section('meetings', scalarSections.meetings);
  for (const name of ['provision', 'teardown'] as const)
    if (written?.[name] !== undefined) checkMeetingCall(written[name], ['meetings', name], parts.files, work.findings);
  const isMeetingsBroken = work.findings.length > before;
  const facts: GroupFacts = {
    kinds: parts.kinds,
    meetingCount: isMeetingsBroken ? null : (written?.count ?? 0),
    tables: parts.loaded.tables,
    tableNames: parts.loaded.names,
    machine: parts.files,
    gracefulStopMs: gracefulStopMs ?? 0,
    deadlineMs: deadline ?? null,
    tags: tags ?? {},
  };
  const { groups, emitted } = groupsOf(work, facts);
  const faults = writtenFaults(work, work.tree.faults);
  const metrics: EmittingFacts = { ...emitted, faults: faults.map((fault) => fault.name) };
  const thresholds = checkThresholds(work, work.tree.thresholds, metrics);
  const run = checkRun(
    withTotal(groups, total ?? {}, work.findings),
    { deadlineMs: deadline ?? null, setupMsMax: setupMsMax ?? 0, gracefulStopMs: gracefulStopMs ?? 0 },
    work.findings,
  );
  const loadMs = groups.length > 0 && groups.length === emitted.groups.length ? run.endMs : null;
  const timetable = parts.faultTypes && checkTimetable(work, work.tree, faults, { types: parts.faultTypes, metrics, loadMs, policies });
  if (work.findings.length > 0) return null;
  return {
    name: name ?? '',
    description: description ?? '',
    seed: seed ?? 0,
    variables: parts.resolved.variables,
    targets: parts.targets,
    meetings:
      written === undefined ? null : { count: written.count, provision: written.provision ?? null, teardown: written.teardown ?? null },
    groups: run.groups,
    thresholds,
    ...(timetable ? { timetable } : {}),
    policies,
    deadlineMs: run.deadlineMs,
    setupMsMax: setupMsMax ?? 0,
    gracefulStopMs: gracefulStopMs ?? 0,
    shardEndpoints: shards?.endpoints ?? null,
    shardMeetings: shards?.meetings ?? null,
    tags: tags ?? {},
    files: [],
    notes: parts.loaded.notes,
  };
}

function groupsOf(work: Work, facts: GroupFacts): { groups: ValidGroup[]; emitted: Omit<EmittingFacts, 'faults'> } {
  const written = work.tree.groups;
  const names = Object.keys(mappingOf(written));
  if (names.length === 0) {
    const hint = 'groups: {visitors: {type: http, load: ..., behavior: ...}}';
    work.findings.push({
      path: ['groups'],
      part: 'key',
      code: 'QUILT_SCENARIO_MISSING',
      message: 'must be a map with at least one group',
      hint,
    });
  }
  const groups: ValidGroup[] = [];
  const emitting: Emitting[] = [];
  let isIncomplete = false;
  for (const [index, name] of names.entries()) {
    const path = ['groups', name];
    if (!isName(name))
      work.findings.push({ path, part: 'key', code: 'QUILT_SCENARIO_NAME', message: 'must be a name: letters, digits, _ and -' });
    const raw = mappingOf(mappingOf(written)[name]);
    const kind = kindOfGroup(raw.type, path, facts.kinds, work.findings);
    const behavior = kind === null ? null : behaviorOf(work, kind, raw, path, facts);
    isIncomplete ||= kind === null || (behavior === null && kind.metricsOf !== undefined);
    const { behaviour: _, ...rest } = raw;
    const group = check<WrittenGroup>(work, groupShape, typeof raw.behaviour === 'object' ? rest : mappingOf(written)[name], path);
    const tags = { ...facts.tags, ...group?.tags };
    if (kind !== null)
      emitting.push({
        group: name,
        type: kind.type,
        metrics: behavior === null ? kind.metrics : metricsOfBehavior(behavior),
        tags,
        networks: group?.impairment === undefined ? [] : withCleanRest(group.impairment).map((part) => part.name),
        tagValues: behavior === null ? {} : (kind.tagValues?.(behavior.options) ?? {}),
      });
    const valid = group === undefined ? null : checkGroup(name, index, group, behavior, facts, work.findings);
    if (valid !== null) groups.push(valid);
  }
  return { groups, emitted: { groups: names, emitting, isIncomplete } };
}

function behaviorOf(work: Work, kind: EndpointKind, raw: Mapping, path: readonly string[], facts: GroupFacts): Behavior | null {
  const before = work.findings.length;
  // Accepts the British spelling.
  const key = raw.behavior === undefined && raw.behaviour !== undefined ? 'behaviour' : 'behavior';
  const options = check(work, kind.options, raw[key] ?? {}, [...path, key]);
  if (work.findings.length > before) return null;
  const behavior = { kind, options };
  checkBehavior(behavior, [...path, key], facts.machine, work.findings);
  remarkOnBehavior(behavior, raw[key], [...path, key], facts.machine, work.remarks);
  return behavior;
}

/** Adds the file, line, column and key to findings. Findings caused by a variable without a value are omitted. */
function placed({ substituted }: Work, findings: readonly Finding[], source: Source, file: string): Problem[] {
  const problems: Problem[] = [];
  for (const finding of findings) {
    const path = pathAsWritten(source.value, finding.path);
    const { part, code, message, hint } = asSpelled(finding, source.spellingOf(path));
    if (code !== 'QUILT_REFERENCE' && code !== 'QUILT_REFERENCE_UNKNOWN' && substituted.poisoned.has(pathKey(path))) continue;
    const shown = { code, message, ...(hint === undefined ? {} : { hint }) };
    const first = String(path[0] ?? '');
    if (first.startsWith('-e ')) problems.push({ ...shown, key: first });
    else problems.push({ ...shown, file, ...source.placeOf(path, part), key: keyText(path) });
  }
  const seen = new Set<string>();
  return problems.filter(({ line, column, key, message }) => {
    const mark = `${line}:${column}:${key}:${message}`;
    return seen.has(mark) ? false : seen.add(mark);
  });
}

/** Records which files a scenario uses, so that the bundle can include them. */
function watched(files: ScenarioFiles, used: Set<string>): ScenarioFiles {
  const note = (path: string, isThere: boolean): boolean => {
    if (isThere) used.add(path);
    return isThere;
  };
  return {
    read: (path) => {
      const bytes = files.read(path);
      note(path, bytes.ok);
      return bytes;
    },
    fileExists: (path) => note(path, files.fileExists(path)),
    commandExists: (name) => files.commandExists(name),
  };
}

function policiesOf(written: z.output<typeof scalarSections.policies> | undefined): ValidPolicies {
  const { onNodeLoss: loss = 'reassign', onCoordinatorLoss = 'terminate' } = written ?? {};
  return {
    onNodeLoss: typeof loss === 'string' ? { kind: loss } : { kind: 'tolerate', percent: Number.parseFloat(loss.tolerate) },
    onCoordinatorLoss,
  };
}
