// Which names ${...} may use where: provisioning knows the meeting's index, teardown also what provisioning saved, and
// a behaviour knows its endpoint, its meeting, its data row and the endpoint type's own names. Works on the file as
// written, before anything was judged.

import type { DataTable } from '../node/plan/scenario-types.ts';
import { type Mapping, mappingOf } from './check-shape.ts';
import type { EndpointKind } from './endpoint-kind.ts';
import type { NamesAt } from './variables.ts';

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
  /** Known everywhere in the behaviour. */
  readonly general: readonly string[];
  /** Of the endpoint type. */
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
  // Of a table that could not be read nobody knows the columns.
  const columns = table === undefined && group.data !== undefined ? ['data.'] : (table?.columns ?? []).map((column) => `data.${column}`);
  return {
    behavior: mappingOf(group.behavior ?? group.behaviour),
    general: [
      ...(hasMeetings ? ['meeting.index', ...saved] : []),
      ...columns,
      'endpoint.index',
      'endpoint.id',
      'endpoint.life',
      'group.name',
    ],
    // A type that does not say which names it has of its own, or that is unknown, is not second-guessed about messages.
    own: kind?.names ?? ['message.'],
  };
}

/**
 * What has a value in a call of `before` or `after`: what calls before it captured, and nothing that belongs to
 * messages. Null for every other place.
 */
function capturedBefore(behavior: Mapping, [list, index, key]: readonly PropertyKey[]): string[] | null {
  const calls = list === 'before' || list === 'after' ? behavior[list] : null;
  if (!Array.isArray(calls) || typeof index !== 'number') return null;
  const own: unknown = calls[index];
  // Captures are taken one after the other, and are there when a call is repeated.
  const knowsOwn = key === 'captures' || key === 'save' || mappingOf(own).repeat !== undefined;
  const { after: _, ...sooner } = behavior;
  return [...(list === 'after' ? captures(sooner) : []), ...captures(calls.slice(0, index)), ...(knowsOwn ? captures(own) : [])];
}

/** Others are refused, and nothing can refer to them. */
const isNameOfCapture = (name: string): boolean => /^[A-Za-z_][\w.-]*$/.test(name);

/** Names under every `captures:` or `save:` of a behaviour, wherever it stands. */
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
