// Determines which ${...} names are in scope at each position of a scenario. Provisioning has the meeting's index, and
// teardown also has the values that provisioning captured. A behavior has its endpoint, its meeting, its data row and
// the names of its endpoint type. This works on the file as written, before validation.

import type { DataTable } from '../../plan/scenario-types.ts';
import type { EndpointKind } from '../endpoint-kind.ts';
import type { NamesAt } from '../variables.ts';
import { type Mapping, mappingOf } from './schema.ts';

export function namesAt(root: Mapping, tables: ReadonlyMap<string, DataTable>, kinds: readonly EndpointKind[]): NamesAt {
  const provision = mappingOf(mappingOf(root.meetings).provision);
  const saved = Object.keys(mappingOf(provision.captures ?? provision.save)).map((name) => `meeting.${name}`);
  const ofGroups = new Map<string, GroupNames>();
  for (const [name, group] of Object.entries(mappingOf(root.groups)))
    ofGroups.set(name, namesOfGroup(mappingOf(group), saved, tables, kinds));
  return ([first, second, third, ...below]) => {
    if (first === 'meetings' && second === 'provision') return ['meeting.index'];
    if (first === 'meetings' && second === 'teardown') return ['meeting.index', ...saved];
    const group = first === 'groups' && (third === 'behavior' || third === 'behaviour') ? ofGroups.get(String(second)) : undefined;
    if (group === undefined) return [];
    return [...group.general, ...(capturedBefore(group.behavior, below) ?? [...captures(group.behavior), ...group.own])];
  };
}

interface GroupNames {
  readonly behavior: Mapping;
  /** Names available everywhere in the behavior. */
  readonly general: readonly string[];
  /** Names that the endpoint type defines. */
  readonly own: readonly string[];
}

function namesOfGroup(
  group: Mapping,
  saved: readonly string[],
  tables: ReadonlyMap<string, DataTable>,
  kinds: readonly EndpointKind[],
): GroupNames {
  const kind = kinds.find(({ type }) => type === group.type);
  const hasMeetings = group.perMeeting !== undefined || (group.meetings !== undefined && group.meetings !== 'none');
  const table = tables.get(String(group.data));
  // The columns of an unreadable table are unknown, so any name is accepted.
  const columns = table === undefined && group.data !== undefined ? ['data.'] : (table?.columns ?? []).map((column) => `data.${column}`);
  return {
    behavior: mappingOf(group.behavior ?? group.behaviour),
    general: [
      ...(hasMeetings ? ['meeting.index', ...saved] : []),
      ...columns,
      'endpoint.index',
      'endpoint.id',
      'endpoint.session',
      'group.name',
    ],
    // If the type is unknown or does not list its names, any message.* name is accepted.
    own: kind?.names ?? ['message.'],
  };
}

/**
 * Returns the names in scope in a `before` or `after` request: the captures of earlier requests, but no message names.
 * Returns null for any other position.
 */
function capturedBefore(behavior: Mapping, [list, index, key]: readonly PropertyKey[]): string[] | null {
  const calls = list === 'before' || list === 'after' ? behavior[list] : null;
  if (!Array.isArray(calls) || typeof index !== 'number') return null;
  const own: unknown = calls[index];
  // A request's own captures are in scope for its later captures, and when it is repeated.
  const hasOwnCaptures = key === 'captures' || key === 'save' || mappingOf(own).repeat !== undefined;
  const { after: _, ...earlier } = behavior;
  return [...(list === 'after' ? captures(earlier) : []), ...captures(calls.slice(0, index)), ...(hasOwnCaptures ? captures(own) : [])];
}

/** Other names are rejected and cannot be referenced. */
const isNameOfCapture = (name: string): boolean => /^[A-Za-z_][\w.-]*$/.test(name);

/** Returns the names under every `captures:` or `save:` of a behavior, at any depth. */
function captures(written: unknown): string[] {
  if (Array.isArray(written)) return written.flatMap(captures);
  return Object.entries(mappingOf(written)).flatMap(([key, value]) =>
    key === 'captures' || key === 'save'
      ? Object.keys(mappingOf(value))
          .filter(isNameOfCapture)
          .map((name) => `captured.${name}`)
      : captures(value),
  );
}
