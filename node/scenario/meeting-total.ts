// Sets the number of meetings, from `total.meetings` or --meetings. Each meeting keeps its members, so the groups that
// join meetings grow with their number, and the other groups keep their load.

import type { ScenarioFinding } from '../base/yaml/schema-problems.ts';
import { tableSharesOf } from '../plan/data-rows.ts';
import type { DataTable, ValidGroup } from '../plan/scenario-types.ts';
import { plural } from '../stats/units.ts';
import { type LoadTotal, scaledGroup } from './total.ts';
import { type Findings, type Mapping, mappingOf, valueFinding } from './validate/schema.ts';

export const NO_MEETINGS = {
  code: 'QUILT_TOTAL',
  message: 'the load cannot be counted in meetings, because no group joins one',
  hint: 'count it in users, or use a scenario with meetings: {count: 10} and perMeeting on a group',
} as const;

/** The code of these types can read the meeting's index, which the scenario does not show. */
const TYPES_WITH_CODE: readonly string[] = ['script', 'exec', 'browser'];

/** The options that say where a call goes. Others, such as the caller's account, do not give it a room. */
const ADDRESS_KEYS: readonly string[] = ['call', 'room', 'server', 'url', 'pin', 'do', 'headers', 'token'];
const ROOM_TYPES: readonly string[] = ['sip', 'h323', 'webrtc'];

function addressesIn(options: unknown): unknown[] {
  return Object.entries(mappingOf(options)).flatMap(([key, value]) => (ADDRESS_KEYS.includes(key) ? [value] : addressesIn(value)));
}

/** Returns the part of the scenario that can select a group's room. A captured or computed value can depend on any option. */
function roomTextOf({ name, type }: ValidGroup, tree: Mapping): string {
  const group = mappingOf(mappingOf(tree.groups)[name]);
  const addresses = JSON.stringify(addressesIn(group.behavior));
  const isPlain = ROOM_TYPES.includes(type) && !/\b(captured|values)\./.test(addresses) && mappingOf(group.behavior).custom === undefined;
  return isPlain ? addresses : JSON.stringify([tree.values, group]);
}

/** Whether each further meeting gets its own room, because it is provisioned or because its members use its index. */
function hasRoomPerMeeting(members: readonly ValidGroup[], tree: Mapping): boolean {
  if (mappingOf(tree.meetings).provision !== undefined) return true;
  if (members.some(({ type, isPlugin }) => isPlugin || TYPES_WITH_CODE.includes(type))) return true;
  return members.some((group) => /\$\{[^}]*\bmeeting\./.test(roomTextOf(group, tree)));
}

/** Of the tables that a group's address reads, the list of rooms has fewer rows than any with a row for each member. */
function roomListOf(group: ValidGroup, tree: Mapping): DataTable | undefined {
  const placeholders =
    roomTextOf(group, tree)
      .match(/\$\{[^}]*\bdata\.[^}]*/g)
      ?.join(' ') ?? '';
  const isRead = ({ columns }: DataTable): boolean => columns.some((column) => placeholders.includes(`.${column}`));
  const tables = tableSharesOf(group).map(({ data }) => data);
  return tables.filter((table) => !table.unique && !table.perIteration && isRead(table)).sort((a, b) => a.rows.length - b.rows.length)[0];
}

function withRoomList(group: ValidGroup, list: DataTable | undefined): ValidGroup {
  if (list === undefined || group.data === null) return group;
  const marked = (table: DataTable): DataTable => (table === list ? { ...table, isRoomList: true } : table);
  const otherTables = group.otherTables?.map((share) => ({ ...share, data: marked(share.data) }));
  return { ...group, data: marked(group.data), ...(otherTables && { otherTables }) };
}

function fixedRoomsProblem(list: DataTable | undefined, written: number, wanted: number): { message: string; hint: string } | null {
  const otherWays = 'use ${meeting.index} in the address or room, or create the rooms with meetings.provision';
  if (list === undefined) {
    const message = `--meetings cannot be ${wanted}, because the scenario has fixed rooms for ${plural(written, 'meeting')}`;
    return wanted === written ? null : { message, hint: otherWays };
  }
  const message = `${wanted} meetings need ${wanted} rooms, but ${list.file} lists ${list.rows.length}`;
  return wanted <= list.rows.length ? null : { message, hint: `add rooms to it, ask for fewer meetings, ${otherWays}` };
}

/** Without a total, each endpoint takes the next row. That keeps a meeting together only if the rows fit `meetings.count`. */
function warnOfScatteredMembers({ file, rows }: DataTable, written: number, warnings: ScenarioFinding[]): void {
  if (rows.length === written) return;
  const message = `${file} has ${plural(rows.length, 'row')} for ${plural(written, 'meeting')}, so the members of a meeting get different rows`;
  const hint = 'if each row is a room, set meetings.count to the number of rows, and run fewer meetings with --meetings';
  warnings.push(valueFinding(['meetings', 'count'], 'QUILT_TOTAL', message, hint));
}

/** `written` is `meetings.count`, for which the groups were sized. `tree` is the scenario before validation. */
export function withMeetingTotal(
  groups: readonly ValidGroup[],
  { meetings: wanted, endpoints }: LoadTotal,
  written: number,
  { tree, findings, warnings }: Findings & { readonly tree: Mapping },
): readonly ValidGroup[] {
  // An invalid group is missing here, and may be the one that joins the meetings.
  if (findings.length > 0) return groups;
  const members = groups.filter(({ meetings }) => meetings !== null);
  const hasFixedRooms = !hasRoomPerMeeting(members, tree);
  const listOf = (group: ValidGroup): DataTable | undefined => (hasFixedRooms ? roomListOf(group, tree) : undefined);
  const [shortest] = members.flatMap((group) => listOf(group) ?? []).sort((a, b) => a.rows.length - b.rows.length);
  if (wanted === undefined) {
    if (shortest !== undefined && mappingOf(tree.meetings).verify) warnOfScatteredMembers(shortest, written, warnings);
    return groups;
  }
  const refuse = (problem: { readonly message: string; readonly hint: string }): readonly ValidGroup[] => {
    findings.push({ path: ['total', 'meetings'], part: 'key', code: 'QUILT_TOTAL', ...problem });
    return groups;
  };
  if (members.length === 0) return refuse(NO_MEETINGS);
  if (endpoints !== undefined)
    return refuse({ message: '--meetings cannot be combined with --users, which would resize the meetings', hint: 'remove one of them' });
  const problem = hasFixedRooms ? fixedRoomsProblem(shortest, written, wanted) : null;
  if (problem !== null) return refuse(problem);
  return groups.map((group) => (members.includes(group) ? scaledGroup(withRoomList(group, listOf(group)), wanted / written) : group));
}
