// Names the parts of a run that a node may be unable to do, and tells whether a member is excluded from one.

/** The shards of meetings have this in place of a group's index. */
export const MEETING_WORK = -1;
/** The setup and the teardown. */
export const HOOK_WORK = -2;

/** Everything, or a list of group indexes and of the two constants above. */
export type Work = 'all' | readonly number[];

export interface Trouble {
  /** What the node cannot do because of it. */
  readonly work: Work;
  /** Completes a sentence that begins with the names of one or more nodes, as in "cannot load the scenario: ...". */
  readonly message: string;
  /** If all nodes have such a trouble, the scenario is wrong rather than the machines. */
  readonly isUnresolvedTarget?: boolean;
}

/** The coordinator's confirmation of a member's preflight. */
export interface Exclusion {
  /** The sequence number of the member's `trouble` entry. */
  readonly seq: number;
  readonly work: Work;
  /** The member began the setup before a restart, so the setup must not move to another node. */
  readonly hasStartedSetup: boolean;
}

export const TROUBLE_LIMITS = {
  perEntryMax: 16,
  /** Work is a number below this. */
  groupsMax: 4096,
  messageLengthMax: 1000,
  /** Each changed result of a node's preflight costs a decision, so later ones are ignored. */
  preflightsMax: 32,
  /** Troubles of one node after its preflight. A worker that keeps dying must not fill the log. */
  incidentsMax: 3,
} as const;

export const includesWork = (work: Work, part: number): boolean => work === 'all' || work.includes(part);

export const isExcluded = (member: { readonly exclusion?: Exclusion | undefined } | undefined, part: number): boolean =>
  member?.exclusion !== undefined && includesWork(member.exclusion.work, part);

export function combinedWork(troubles: readonly Trouble[]): Work {
  const parts = new Set<number>();
  for (const { work } of troubles) {
    if (work === 'all') return work;
    for (const part of work) parts.add(part);
  }
  return [...parts];
}
