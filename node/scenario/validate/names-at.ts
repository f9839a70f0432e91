// Determines which ${...} names are in scope at each position of a scenario. Provisioning has the meeting's index, and
// teardown also has the values that provisioning captured. A behavior has its endpoint, its meeting, its data row and
// the names of its endpoint type. This works on the file as written, before validation.

import type { DataTable } from '../../plan/scenario-types.ts';
import { PARAMS_PREFIX } from '../../protocols/clients/params.ts';
import type { EndpointKind } from '../endpoint-kind.ts';
import type { NamesAt } from '../variables.ts';
import { forEachSteps } from './dynamic-names.ts';
import { type Mapping, mappingOf } from './schema.ts';

export function namesAt(root: Mapping, tables: ReadonlyMap<string, DataTable>, kinds: readonly EndpointKind[]): NamesAt {
  const meetings = mappingOf(root.meetings);
  const meetingNames = captureNames(meetings.provision, 'meeting.');
  const setupNames = setupCaptures(root.setup).map((name) => `setup.${name}`);
  const namesByGroup = new Map<string, GroupNames>();
  for (const [name, group] of Object.entries(mappingOf(root.groups)))
    namesByGroup.set(name, namesOfGroup(mappingOf(group), meetingNames, tables, kinds));
  return ([first, second, third, ...subpath]) => {
    if (first === 'setup' || first === 'teardown') return [...(first === 'teardown' ? setupNames : []), ...captureNames(root[first])];
    if (first === 'meetings' && (second === 'provision' || second === 'teardown')) {
      const calls = meetings[second];
      const earlier = Array.isArray(calls) ? captureNames(calls.slice(0, Number(third))) : [];
      return ['meeting.index', ...(second === 'teardown' ? meetingNames : []), ...earlier, ...setupNames];
    }
    const group = first === 'groups' && (third === 'behavior' || third === 'behaviour') ? namesByGroup.get(String(second)) : undefined;
    if (group === undefined) return [];
    if (subpath[0] !== 'clients') return [...group.general, ...setupNames, ...behaviorNames(group.behavior, subpath, group.typeNames)];
    const client = mappingOf(mappingOf(group.behavior.clients)[String(subpath[1])]);
    const typeNames = kinds.find(({ type }) => type === client.type)?.names ?? [];
    return [...group.general, ...setupNames, PARAMS_PREFIX, ...behaviorNames(client, subpath.slice(2), typeNames)];
  };
}

const behaviorNames = (behavior: Mapping, path: readonly PropertyKey[], typeNames: readonly string[]): string[] =>
  capturedBefore(behavior, path) ?? [...captureNames(behavior), ...typeNames];

interface GroupNames {
  readonly behavior: Mapping;
  /** Names available everywhere in the behavior. */
  readonly general: readonly string[];
  /** Names that the endpoint type defines. */
  readonly typeNames: readonly string[];
}

function namesOfGroup(
  group: Mapping,
  meetingNames: readonly string[],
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
      ...(hasMeetings ? ['meeting.index', ...meetingNames] : []),
      ...columns,
      'endpoint.index',
      'endpoint.id',
      'endpoint.session',
      'group.name',
    ],
    // If the type is unknown or does not list its names, any message.* name is accepted.
    typeNames: kind?.names ?? ['message.'],
  };
}

/**
 * Returns the names in scope in a `before` or `after` request: the captures of earlier requests, but no message names.
 * Returns null for any other position.
 */
function capturedBefore(behavior: Mapping, [list, index, key]: readonly PropertyKey[]): string[] | null {
  const calls = list === 'before' || list === 'after' ? behavior[list] : null;
  if (!Array.isArray(calls) || typeof index !== 'number') return null;
  const request: unknown = calls[index];
  // A request's own captures are in scope for its later captures, and when it is repeated.
  const hasOwnCaptures = key === 'captures' || key === 'save' || mappingOf(request).repeat !== undefined;
  const { after: _, ...earlier } = behavior;
  return [
    ...(list === 'after' ? captureNames(earlier) : []),
    ...captureNames(calls.slice(0, index)),
    ...(hasOwnCaptures ? captureNames(request) : []),
  ];
}

/** Returns the names of the values that a `setup:` section captures or collects. */
export const setupCaptures = (raw: unknown): string[] => [
  ...new Set([...captureNames(raw, ''), ...forEachSteps(raw).flatMap(({ collect }) => Object.keys(mappingOf(collect)))]),
];

/** Other names are rejected and cannot be referenced. */
const isCaptureName = (name: string): boolean => /^[A-Za-z_][\w.-]*$/.test(name);

/** Returns the names under every `captures:` or `save:` of a behavior, at any depth. */
function captureNames(raw: unknown, prefix = 'captured.'): string[] {
  if (Array.isArray(raw)) return raw.flatMap((item) => captureNames(item, prefix));
  return Object.entries(mappingOf(raw)).flatMap(([key, value]) =>
    key === 'captures' || key === 'save'
      ? Object.keys(mappingOf(value))
          .filter(isCaptureName)
          .map((name) => prefix + name)
      : captureNames(value, prefix),
  );
}
