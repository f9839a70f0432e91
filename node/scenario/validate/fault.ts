// Validates one fault: its type, the type's options, its hosts and its duration. Scenarios, `quilt-swarm break` and the
// console all use this code, so they accept the same input and report the same errors. The start time is validated in
// fault-schedule.ts.

import type { DerivedFiles } from '../../api/user-code.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { nearest } from '../../base/suggest.ts';
import { keyText } from '../../base/yaml/problems.ts';
import type { FaultRegistry, FaultType } from '../../faults/fault.ts';
import { uninspectedFaultType } from '../../faults/fault-plugin.ts';
import { affectedGroups, type FaultableGroup } from '../../plan/client-fault.ts';
import type { Fault, FaultActor, HostPick } from '../../plan/fault-types.ts';
import { faultFields } from '../schema.ts';
import { askPlugin, namesPlugin, type PluginAnswers } from './plugins.ts';
import { addProblems, checkInput, checkValue, type KeyPath, keyFinding, type Mapping, type ValidationContext } from './schema.ts';

export interface FaultCheckContext {
  readonly types: FaultRegistry;
  /** If omitted, a fault cannot name a plug-in. */
  readonly derived?: DerivedFiles;
  /** The scenario's groups, or null if some are unknown. */
  readonly groups: readonly FaultableGroup[] | null;
}

/** The options are sent in a log entry, and nodes reject entries that are deeper or larger. */
const OPTIONS_DEPTH_MAX = 5;
const OPTIONS_BYTES_MAX = 4096;

const PICK_ONE: HostPick = { count: 1 };
const PICK_ALL: HostPick = { share: 1 };

const ACTOR_DEFAULTS: Readonly<Record<FaultType['actor'], { readonly actor: FaultActor; readonly pick: HostPick }>> = {
  scout: { actor: 'scout', pick: PICK_ONE },
  callers: { actor: 'load', pick: PICK_ALL },
  node: { actor: 'load', pick: PICK_ONE },
  coordinator: { actor: 'coordinator', pick: PICK_ONE },
};

/** Hints for the key names that other tools use. */
const FOREIGN_KEY_HINTS: ReadonlyMap<string, string> = new Map([
  ['duration', 'use for instead'],
  ['selector', 'use where instead'],
  ['mode', 'use pick instead'],
  ['type', 'use the fault type as the key: dependency: redis'],
]);

export function reportFaultError({ findings }: ValidationContext, path: KeyPath, message: string, hint: string): null {
  findings.push(keyFinding(path, 'QUILT_FAULT', message, hint));
  return null;
}

/** Returns the fault, or null after adding findings. */
export function checkFault(
  validation: ValidationContext,
  name: string,
  raw: Mapping,
  path: KeyPath,
  context: FaultCheckContext,
): Fault | null {
  const findingCount = validation.findings.length;
  const forMs = checkValue(validation, faultFields.for, raw.for, [...path, 'for']);
  const where = checkValue(validation, faultFields.where, raw.where, [...path, 'where']);
  const pick = checkValue(validation, faultFields.pick, raw.pick, [...path, 'pick']);
  const plugins = pluginTypesOf(validation, raw, path, context);
  const type = plugins && typeOf(validation, raw, path, new Map([...context.types, ...plugins]));
  const options = type && optionsOf(validation, type, raw[type.type], [...path, type.type], context.groups);
  if (type === null || options === null) return null;
  const plugin = plugins?.get(type.type)?.plugin;
  const isInstantaneous = type.isInstantaneous?.(options.output) === true;
  if (isInstantaneous && raw.for !== undefined)
    reportFaultError(validation, [...path, 'for'], `${type.type} is instantaneous and has no duration`, 'remove it');
  if (!isInstantaneous && raw.for === undefined)
    reportFaultError(validation, [...path, 'for'], `is missing: ${type.type} needs a duration`, 'e.g. 30s');
  const ownSelectors = type.actor === 'scout' ? type.where?.(options.output) : undefined;
  if (ownSelectors !== undefined || type.actor === 'coordinator') {
    for (const key of ['where', 'pick'])
      if (raw[key] !== undefined) reportFaultError(validation, [...path, key], `${type.type} selects its own targets`, 'remove it');
  }
  if (validation.findings.length > findingCount) return null;
  const defaults = ACTOR_DEFAULTS[type.actor];
  return {
    name,
    type: plugin?.type ?? type.type,
    options: plugin === undefined ? options.input : plugin.input,
    text: type.describe(options.output),
    actor: defaults.actor,
    where: ownSelectors ?? [where ?? {}].flat(),
    pick: ownSelectors === undefined ? (pick ?? defaults.pick) : PICK_ALL,
    forMs: forMs ?? 0,
  };
}

/** Stands for a plug-in under its path or package name. The plug-in has already validated and described the options. */
const describedType = (specifier: string, plugin: PluginAnswers['faultType']) =>
  ({
    ...uninspectedFaultType(specifier),
    describe: () => plugin.text,
    plugin,
  }) as const;

/** Returns the types of the plug-ins that the fault's keys name, or null after adding findings. */
function pluginTypesOf(validation: ValidationContext, raw: Mapping, path: KeyPath, { types, derived }: FaultCheckContext) {
  const plugins = new Map<string, ReturnType<typeof describedType>>();
  const keys = Object.keys(raw).filter((key) => !Object.hasOwn(faultFields, key));
  // Next to a built-in type, any other key is a mistake, even if a package has that name.
  if (derived === undefined || keys.some((key) => types.has(key))) return plugins;
  for (const key of keys.filter((each) => namesPlugin(each, derived))) {
    const answer = askPlugin(derived, key, 'faultType', raw[key] ?? {});
    if (!answer.ok) {
      addProblems(answer.problems, [...path, key], validation.findings);
      return null;
    }
    plugins.set(key, describedType(key, answer.value));
  }
  return plugins;
}

const typesHint = (types: FaultRegistry): string => `the types are ${[...types.keys()].join(', ')}`;

/** Every key other than the common fault fields must be the fault's single type. */
function typeOf(validation: ValidationContext, raw: Mapping, path: KeyPath, types: FaultRegistry): FaultType | null {
  const fields = Object.keys(faultFields);
  const others = Object.keys(raw).filter((key) => !fields.includes(key));
  const [type = null, second] = others.flatMap((key) => types.get(key) ?? []);
  for (const key of others.filter((other) => !types.has(other))) {
    const closest = nearest(key, type === null ? [...fields, ...types.keys()] : fields);
    const fallbackHint =
      type === null ? typesHint(types) : `nest the options of ${type.type} under it; the keys allowed next to it are ${fields.join(', ')}`;
    const hint = FOREIGN_KEY_HINTS.get(key) ?? (closest === null ? fallbackHint : `did you mean ${closest}?`);
    reportFaultError(
      validation,
      [...path, key],
      type === null ? 'is neither a fault type nor a key of a fault' : 'is an unknown key',
      hint,
    );
  }
  if (others.length === 0) return reportFaultError(validation, path, 'has no fault type', typesHint(types));
  if (type === null || second === undefined) return type;
  return reportFaultError(
    validation,
    [...path, second.type],
    `this fault already has the type ${type.type}`,
    'define two faults with the same start time',
  );
}

const depthOf = (value: unknown): number =>
  typeof value === 'object' && value !== null ? 1 + Math.max(0, ...Object.values(value).map(depthOf)) : 0;

function optionsOf(validation: ValidationContext, type: FaultType, raw: unknown, path: KeyPath, groups: FaultCheckContext['groups']) {
  const input = raw ?? [{}, true].find((emptyValue) => type.options.safeParse(emptyValue).success);
  if (input === undefined) return reportFaultError(validation, path, 'needs a value', `e.g. ${JSON.stringify(type.example)}`);
  const options = checkInput(validation, type.options, input, path);
  if (options === null) return null;
  if (Buffer.byteLength(JSON.stringify(input)) > OPTIONS_BYTES_MAX)
    return reportFaultError(validation, path, `is larger than ${OPTIONS_BYTES_MAX} bytes`, 'split it into several faults');
  if (depthOf(input) > OPTIONS_DEPTH_MAX)
    return reportFaultError(validation, path, `is nested more than ${OPTIONS_DEPTH_MAX} levels deep`, 'use less nesting');
  const affected = type.actor === 'callers' && groups !== null ? affectedGroups(type.toClientFault(options.output), groups) : null;
  if (affected?.ok === false) validation.findings.push(...affected.problems.map((problem) => ({ ...problem, path, part: 'key' as const })));
  return options;
}

/** A manually injected fault, with the same values that a scenario has under these keys. */
export interface ManualFault {
  readonly type: string;
  readonly options?: unknown;
  readonly for?: unknown;
  readonly where?: unknown;
  readonly pick?: unknown;
}

export function parseManualFault(name: string, input: ManualFault, context: FaultCheckContext): Result<Fault> {
  const validation: ValidationContext = { findings: [], warnings: [], isFromVariable: () => true };
  const raw = { for: input.for, where: input.where, pick: input.pick, [input.type]: input.options };
  const fault = checkFault(validation, name, raw, [], context);
  if (fault !== null) return ok(fault);
  return fail(...validation.findings.map(({ path, part: _, ...problem }) => ({ ...problem, key: keyText(path) })));
}
