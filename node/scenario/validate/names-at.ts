// Determines which ${...} names are in scope at each position of a scenario. Provisioning has the meeting's index, and
// teardown also has the values that provisioning captured. A behavior has its endpoint, its meeting, its data row and
// the names of its endpoint type. This works on the file as written, before validation.

import type { DataTable } from '../../plan/scenario-types.ts';
import { PARAMS_PREFIX } from '../../protocols/clients/params.ts';
import { columnReferences, selectedTableNames, selectedTables } from '../data/group-tables.ts';
import type { EndpointKind } from '../endpoint-kind.ts';
import { capturesIn } from '../secrets.ts';
import type { LoadedTables } from '../sections.ts';
import type { NameSet, NamesAt } from '../variables.ts';
import { forEachSteps } from './dynamic-names.ts';
import { type Mapping, mappingOf } from './schema.ts';

type Tables = Pick<LoadedTables, 'tables' | 'quotable'>;

export function namesAt(root: Mapping, { tables, quotable }: Tables, kinds: readonly EndpointKind[]): NamesAt {
  const meetings = mappingOf(root.meetings);
  const meetingNames = new Set(['meeting.index', ...captureNames(meetings.provision, 'meeting.')]);
  const setupNames = new Set(setupCaptures(root.setup).map((name) => `setup.${name}`));
  const hookNames = { setup: [new Set(captureNames(root.setup))], teardown: [setupNames, new Set(captureNames(root.teardown))] };
  const meetingCaptures = { provision: earlierCaptures(meetings.provision), teardown: earlierCaptures(meetings.teardown) };
  const namesByGroup = new Map<string, NamesAt>();
  for (const [name, group] of Object.entries(mappingOf(root.groups)))
    namesByGroup.set(name, groupNamesAt(mappingOf(group), { meetingNames, setupNames, tables, quotable, kinds }));
  return ([first, second, third, ...subpath]) => {
    if (first === 'setup' || first === 'teardown') return hookNames[first];
    if (first === 'meetings' && (second === 'provision' || second === 'teardown'))
      return [second === 'teardown' ? meetingNames : PROVISION_NAMES, meetingCaptures[second](Number(third)), setupNames];
    const isBehavior = first === 'groups' && third === 'behavior';
    return isBehavior ? (namesByGroup.get(String(second))?.(subpath) ?? []) : [];
  };
}

const PROVISION_NAMES = new Set(['meeting.index']);
const ENDPOINT_NAMES = new Set(['endpoint.index', 'endpoint.id', 'endpoint.session', 'group.name']);
const CLIENT_NAMES = new Set([PARAMS_PREFIX]);

interface GroupSurroundings extends Tables {
  readonly meetingNames: NameSet;
  readonly setupNames: NameSet;
  readonly kinds: readonly EndpointKind[];
}

/** The paths are relative to the group's behavior. */
function groupNamesAt(group: Mapping, { meetingNames, setupNames, tables, quotable, kinds }: GroupSurroundings): NamesAt {
  const kindOf = (owner: Mapping): EndpointKind | undefined => kinds.find(({ type }) => type === owner.type);
  const kind = kindOf(group);
  const hasMeetings = group.perMeeting !== undefined || (group.meetings !== undefined && group.meetings !== 'none');
  // The columns of an unreadable table are unknown, so any name is accepted.
  const hasUnreadableTable = selectedTableNames(group.data).some((name) => !tables.has(name));
  const namesWith = (available: readonly DataTable[]): NameSet[] => {
    const columns = available.flatMap((table) => table.columns.flatMap((column) => columnReferences(table.name, column)));
    return [...(hasMeetings ? [meetingNames] : []), new Set(hasUnreadableTable ? ['data.'] : columns), ENDPOINT_NAMES, setupNames];
  };
  const selected = selectedTables(group.data, quotable, tables);
  const general = namesWith(selected);
  const beforeIterations = kind?.iterates ? namesWith(selected.filter(({ perIteration }) => perIteration === undefined)) : general;
  const behavior = mappingOf(group.behavior);
  // If the type is unknown or does not list its names, any message.* name is accepted.
  const ownNamesAt = behaviorNamesAt(behavior, kind?.names ?? ['message.']);
  const namesByClient = new Map<string, NamesAt>();
  for (const [name, client] of Object.entries(mappingOf(behavior.clients)))
    namesByClient.set(name, behaviorNamesAt(mappingOf(client), kindOf(mappingOf(client))?.names ?? []));
  return (path) => {
    if (path[0] === 'clients') return [...general, CLIENT_NAMES, ...(namesByClient.get(String(path[1]))?.(path.slice(2)) ?? [])];
    return [...(path[0] === 'before' ? beforeIterations : general), ...ownNamesAt(path)];
  };
}

/** A `before` or `after` request has the captures of earlier requests, but no names of the type, such as those of messages. */
function behaviorNamesAt(behavior: Mapping, typeNames: readonly string[]): NamesAt {
  const { after, ...untilAfter } = behavior;
  const all = new Set([...captureNames(behavior), ...typeNames]);
  const capturedUntilAfter = new Set(captureNames(untilAfter));
  const earlier = { before: earlierCaptures(behavior.before), after: earlierCaptures(after) };
  return ([list, index, key]) => {
    if ((list !== 'before' && list !== 'after') || typeof index !== 'number') return [all];
    const request = mappingOf((behavior[list] as readonly unknown[])[index]);
    // A request's own captures are in scope for its later captures, and when it is repeated.
    const hasOwnCaptures = key === 'captures' || request.repeat !== undefined;
    return [...(list === 'after' ? [capturedUntilAfter] : []), earlier[list](hasOwnCaptures ? index + 1 : index)];
  };
}

/** Returns a function that gives the captures of the first `count` requests of a list. */
function earlierCaptures(requests: unknown): (count: number) => NameSet {
  const firstIndexes = new Map<string, number>();
  for (const [index, request] of (Array.isArray(requests) ? requests : []).entries())
    for (const name of captureNames(request)) if (!firstIndexes.has(name)) firstIndexes.set(name, index);
  return (count) => {
    const has = (name: string): boolean => (firstIndexes.get(name) ?? count) < count;
    return { has, [Symbol.iterator]: () => firstIndexes.keys().filter(has) };
  };
}

/** Returns the names of the values that a `setup:` section captures or collects. */
export const setupCaptures = (raw: unknown): string[] => [
  ...new Set([...captureNames(raw, ''), ...forEachSteps(raw).flatMap(({ collect }) => Object.keys(mappingOf(collect)))]),
];

/** Other names are rejected and cannot be referenced. */
const isCaptureName = (name: string): boolean => /^[A-Za-z_][\w.-]*$/.test(name);

/** Returns the names under every `captures:` of a behavior, at any depth. */
const captureNames = (raw: unknown, prefix = 'captured.'): string[] =>
  capturesIn(raw).flatMap(({ name }) => (isCaptureName(name) ? prefix + name : []));
