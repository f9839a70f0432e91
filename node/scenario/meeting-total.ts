// Sets the number of meetings, from `total.meetings` or --meetings. Each meeting keeps its members, so the groups that
// join meetings grow with their number, and the other groups keep their load.

import type { ScenarioFinding } from '../base/yaml/schema-problems.ts';
import { tableSharesOf } from '../plan/data-rows.ts';
import type { DataTable, ValidGroup } from '../plan/scenario-types.ts';
import { plural } from '../stats/units.ts';
import { type LoadTotal, scaledGroup } from './total.ts';
import { mappingOf } from './validate/schema.ts';

export const NO_MEETINGS = {
  code: 'QUILT_TOTAL',
  message: 'the load cannot be counted in meetings, because no group joins one',
  hint: 'count it in users, or use a scenario with meetings: {count: 10} and perMeeting on a group',
} as const;

/** The code of these types can read the meeting's index, which the scenario does not show. */
const TYPES_WITH_CODE: readonly string[] = ['script', 'exec', 'browser'];

/** The options that say where a call goes. Others, such as the caller's account, do not give it a room. */
const ADDRESS_KEYS: readonly string[] = ['call', 'room', 'server', 'url'];
const ROOM_TYPES: readonly string[] = ['sip', 'h323', 'webrtc'];

function addressesIn(options: unknown): unknown[] {
  return Object.entries(mappingOf(options)).flatMap(([key, value]) => (ADDRESS_KEYS.includes(key) ? [value] : addressesIn(value)));
}

/** Returns the part of the scenario that can select a group's room. A captured or computed value can depend on any option. */
function roomTextOf({ name, type }: ValidGroup, tree: Readonly<Record<string, unknown>>): string {
  const group = mappingOf(mappingOf(tree.groups)[name]);
  const addresses = JSON.stringify(addressesIn(group.behavior));
  const isPlain = ROOM_TYPES.includes(type) && !/\b(captured|values)\./.test(addresses) && mappingOf(group.behavior).custom === undefined;
  return isPlain ? addresses : JSON.stringify([tree.values, group]);
}

/** Whether each further meeting gets its own room, because it is provisioned or because its members use its index. */
function hasRoomPerMeeting(members: readonly ValidGroup[], tree: Readonly<Record<string, unknown>>): boolean {
  if (mappingOf(tree.meetings).provision !== undefined) return true;
  if (members.some(({ type, isPlugin }) => isPlugin || TYPES_WITH_CODE.includes(type))) return true;
  return members.some((group) => /\$\{[^}]*\bmeeting\./.test(roomTextOf(group, tree)));
}

/** A list of rooms has fewer rows than any table with a row for each member. */
function roomListOf(group: ValidGroup): DataTable | undefined {
  const tables = tableSharesOf(group).map(({ data }) => data);
  return tables.filter(({ unique, perIteration }) => !unique && !perIteration).sort((a, b) => a.rows.length - b.rows.length)[0];
}

function withRoomList(group: ValidGroup): ValidGroup {
  const list = roomListOf(group);
  if (list === undefined || group.data === null) return group;
  const marked = (table: DataTable): DataTable => (table === list ? { ...table, isRoomList: true } : table);
  const otherTables = group.otherTables?.map((share) => ({ ...share, data: marked(share.data) }));
  return { ...group, data: marked(group.data), ...(otherTables && { otherTables }) };
}

function fixedRoomsProblem(members: readonly ValidGroup[], written: number, wanted: number): { message: string; hint: string } | null {
  const otherWays = 'use ${meeting.index} in the address, or create the rooms with meetings.provision';
  const [list] = members.flatMap((group) => roomListOf(group) ?? []).sort((a, b) => a.rows.length - b.rows.length);
  if (list === undefined) {
    const message = `cannot be ${wanted}, because the scenario has fixed rooms for ${plural(written, 'meeting')}`;
    return wanted === written ? null : { message, hint: otherWays };
  }
  const message = `${wanted} meetings need ${wanted} rooms, but ${list.file} lists ${list.rows.length}`;
  return wanted <= list.rows.length ? null : { message, hint: `add rooms to it, ask for fewer meetings, ${otherWays}` };
}

/** `written` is `meetings.count`, for which the groups were sized. `tree` is the scenario before validation. */
export function withMeetingTotal(
  groups: readonly ValidGroup[],
  { meetings: wanted, endpoints }: LoadTotal,
  { written, tree }: { readonly written: number; readonly tree: Readonly<Record<string, unknown>> },
  findings: ScenarioFinding[],
): readonly ValidGroup[] {
  // An invalid group is missing here, and may be the one that joins the meetings.
  if (wanted === undefined || findings.length > 0) return groups;
  const refuse = (problem: { readonly message: string; readonly hint: string }): readonly ValidGroup[] => {
    findings.push({ path: ['total', 'meetings'], part: 'key', code: 'QUILT_TOTAL', ...problem });
    return groups;
  };
  const members = groups.filter(({ meetings }) => meetings !== null);
  if (members.length === 0) return refuse(NO_MEETINGS);
  if (endpoints !== undefined)
    return refuse({ message: 'cannot be combined with endpoints (--users), which would resize the meetings', hint: 'remove one of them' });
  const hasFixedRooms = !hasRoomPerMeeting(members, tree);
  const listReaders = hasFixedRooms ? members.filter((group) => /\$\{[^}]*\bdata\./.test(roomTextOf(group, tree))) : [];
  const problem = hasFixedRooms ? fixedRoomsProblem(listReaders, written, wanted) : null;
  if (problem !== null) return refuse(problem);
  return groups.map((group) =>
    members.includes(group) ? scaledGroup(listReaders.includes(group) ? withRoomList(group) : group, wanted / written) : group,
  );
}
