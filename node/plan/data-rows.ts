// Assigns the rows of a group's data tables to its endpoints. Rows for single iterations are chosen by the workers.

import type { PlannedSession } from './plan-types.ts';
import type { TableShare, ValidGroup } from './scenario-types.ts';

/** Returns all tables of a group, with the leading one first. */
export function tableSharesOf({ data, dataRowFirst, otherTables = [] }: ValidGroup): TableShare[] {
  return data === null ? [] : [{ data, dataRowFirst }, ...otherTables];
}

/** Returns -1 if there is no table, each iteration takes its own row, or a `scale` command has exhausted the unique rows. */
export function dataRowOf({ data, dataRowFirst }: Pick<ValidGroup, keyof TableShare>, slot: number, meeting = 0): number {
  if (data === null || data.rows.length === 0 || data.perIteration !== undefined) return -1;
  if (!data.unique) return (data.isRoomList ? meeting : slot) % data.rows.length;
  const row = dataRowFirst + slot;
  return row < data.rows.length ? row : -1;
}

/** Adds the rows of the group's other tables to a session. */
export function withOtherRows({ otherTables }: ValidGroup, session: PlannedSession): PlannedSession {
  if (otherTables === undefined) return session;
  return { ...session, otherRows: otherTables.map((share) => dataRowOf(share, session.endpointIndex, session.meetingIndex)) };
}
