// Validates one fault: its type, the type's options, its hosts and its duration. Scenarios, `quilt-swarm break` and the
// console all use this code, so they accept the same input and report the same errors. The start time is validated in
// fault-schedule.ts.

import { fail, ok, type Result } from '../../base/errors.ts';
import { nearest } from '../../base/suggest.ts';
import { pathAsWritten, withStandardKeys } from '../../base/yaml/key-aliases.ts';
import { keyText } from '../../base/yaml/problems.ts';
import type { FaultRegistry, FaultType } from '../../faults/fault.ts';
import { affectedGroups } from '../../plan/client-fault.ts';
import type { Fault, FaultActor, HostPick } from '../../plan/fault-types.ts';
import { faultFields } from '../schema.ts';
import { checkInput, checkValue, type KeyPath, type Mapping, type ValidationContext } from './schema.ts';

export interface FaultCheckContext {
  readonly types: FaultRegistry;
  /** The scenario's groups, or null if some are unknown. */
  readonly groups: readonly { readonly name: string; readonly type: string }[] | null;
}

/** The options are sent in a log entry, and nodes reject entries that are deeper or larger. */
const OPTIONS_DEPTH_MAX = 5;
const OPTIONS_BYTES_MAX = 4096;

const ONE: HostPick = { count: 1 };
const ALL: HostPick = { share: 1 };

const ACTOR_DEFAULTS: Readonly<Record<FaultType['actor'], { readonly actor: FaultActor; readonly pick: HostPick }>> = {
  scout: { actor: 'scout', pick: ONE },
  callers: { actor: 'load', pick: ALL },
  node: { actor: 'load', pick: ONE },
  coordinator: { actor: 'coordinator', pick: ONE },
};

/** Hints for the key names that other tools use. */
const FOREIGN_KEY_HINTS: ReadonlyMap<string, string> = new Map([
  ['duration', 'use for instead'],
  ['selector', 'use where instead'],
  ['mode', 'use pick instead'],
  ['type', 'use the fault type as the key: dependency: redis'],
]);

export function reportFaultError({ findings }: ValidationContext, path: KeyPath, message: string, hint: string): null {
  findings.push({ path, part: 'key', code: 'QUILT_FAULT', message, hint });
  return null;
}

/** Returns the fault, or null after adding findings. */
export function checkFault(
  checking: ValidationContext,
  name: string,
  written: Mapping,
  path: KeyPath,
  facts: FaultCheckContext,
): Fault | null {
  const before = checking.findings.length;
  const forMs = checkValue(checking, faultFields.for, written.for, [...path, 'for']);
  const where = checkValue(checking, faultFields.where, written.where, [...path, 'where']);
  const pick = checkValue(checking, faultFields.pick, written.pick, [...path, 'pick']);
  const type = typeOf(checking, written, path, facts.types);
  const options = type && optionsOf(checking, type, written[type.type], [...path, type.type], facts.groups);
  if (type === null || options === null) return null;
  const isInstantaneous = type.isInstantaneous?.(options.output) === true;
  if (isInstantaneous && written.for !== undefined)
    reportFaultError(checking, [...path, 'for'], `${type.type} is instantaneous and has no duration`, 'remove it');
  if (!isInstantaneous && written.for === undefined)
    reportFaultError(checking, [...path, 'for'], `is missing: ${type.type} needs a duration`, 'e.g. 30s');
  const concerned = type.actor === 'scout' ? type.where?.(options.output) : undefined;
  if (concerned !== undefined || type.actor === 'coordinator') {
    for (const key of ['where', 'pick'])
      if (written[key] !== undefined) reportFaultError(checking, [...path, key], `${type.type} selects its own targets`, 'remove it');
  }
  if (checking.findings.length > before) return null;
  const defaults = ACTOR_DEFAULTS[type.actor];
  return {
    name,
    type: type.type,
    options: options.input,
    text: type.describe(options.output),
    actor: defaults.actor,
    where: concerned ?? [where ?? {}].flat(),
    pick: concerned === undefined ? (pick ?? defaults.pick) : ALL,
    forMs: forMs ?? 0,
  };
}

const listOf = (types: FaultRegistry): string => `the types are ${[...types.keys()].join(', ')}`;

/** Every key other than the common fault fields must be the fault's single type. */
function typeOf(checking: ValidationContext, written: Mapping, path: KeyPath, types: FaultRegistry): FaultType | null {
  const fields = Object.keys(faultFields);
  const others = Object.keys(written).filter((key) => !fields.includes(key));
  const [type = null, second] = others.flatMap((key) => types.get(key) ?? []);
  for (const key of others.filter((other) => !types.has(other))) {
    const near = nearest(key, type === null ? [...fields, ...types.keys()] : fields);
    const otherwise =
      type === null ? listOf(types) : `nest the options of ${type.type} under it; the keys allowed next to it are ${fields.join(', ')}`;
    const hint = FOREIGN_KEY_HINTS.get(key) ?? (near === null ? otherwise : `did you mean ${near}?`);
    reportFaultError(checking, [...path, key], type === null ? 'is neither a fault type nor a key of a fault' : 'is an unknown key', hint);
  }
  if (others.length === 0) return reportFaultError(checking, path, 'has no fault type', listOf(types));
  if (type === null || second === undefined) return type;
  return reportFaultError(
    checking,
    [...path, second.type],
    `this fault already has the type ${type.type}`,
    'define two faults with the same start time',
  );
}

const depthOf = (value: unknown): number =>
  typeof value === 'object' && value !== null ? 1 + Math.max(0, ...Object.values(value).map(depthOf)) : 0;

function optionsOf(checking: ValidationContext, type: FaultType, written: unknown, path: KeyPath, groups: FaultCheckContext['groups']) {
  const given = written ?? [{}, true].find((nothing) => type.options.safeParse(nothing).success);
  if (given === undefined)
    return reportFaultError(checking, path, 'needs a value', `e.g. ${JSON.stringify(withStandardKeys(type.example))}`);
  const options = checkInput(checking, type.options, given, path);
  if (options === null) return null;
  if (Buffer.byteLength(JSON.stringify(given)) > OPTIONS_BYTES_MAX)
    return reportFaultError(checking, path, `is larger than ${OPTIONS_BYTES_MAX} bytes`, 'split it into several faults');
  if (depthOf(given) > OPTIONS_DEPTH_MAX)
    return reportFaultError(checking, path, `is nested more than ${OPTIONS_DEPTH_MAX} levels deep`, 'use less nesting');
  const touched = type.actor === 'callers' && groups !== null ? affectedGroups(type.toClientFault(options.output), groups) : null;
  if (touched?.ok === false) checking.findings.push(...touched.problems.map((problem) => ({ ...problem, path, part: 'key' as const })));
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

export function parseManualFault(name: string, given: ManualFault, facts: FaultCheckContext): Result<Fault> {
  const checking: ValidationContext = { findings: [], warnings: [], isFromVariable: () => true };
  const written = { for: given.for, where: given.where, pick: given.pick, [given.type]: given.options };
  const fault = checkFault(checking, name, written, [], facts);
  if (fault !== null) return ok(fault);
  return fail(...checking.findings.map(({ path, part: _, ...problem }) => ({ ...problem, key: keyText(pathAsWritten(written, path)) })));
}
