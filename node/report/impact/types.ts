// Types of the fault and host sections of the summary, inferred from ../schemas/impact.ts, which documents every field.

import type { Infer } from '../schemas/builders.ts';
import type { faultsSummarySchema, hostColumnSchema, hostSummarySchema } from '../schemas/impact.ts';

export type FaultsSummary = Infer<typeof faultsSummarySchema>;
export type PlaySummary = FaultsSummary['plays'][number];
export type Impact = NonNullable<PlaySummary['impact']>;
export type SessionImpact = Impact['sessions'];
/** Affected and unaffected names. Those without load at the time are in neither list. */
export type Felt = Impact['groups'];
export type Damage = Impact['damages'][number];
export type CascadeStep = Impact['cascade'][number];
/** A statistic outside its normal range. */
export type Departure = Omit<Damage, 'group' | 'kind'>;
export type SearchFinding = FaultsSummary['searches'][number];
export type SearchRound = NonNullable<SearchFinding['survived']>;

export type HostSummary = Infer<typeof hostSummarySchema>;
export type HostColumn = Infer<typeof hostColumnSchema>;
/** Identifies one metric of a host. */
export type HostFigure = Omit<HostColumn, 'values'>;
