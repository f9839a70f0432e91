// Types of the fault and host sections of the summary, inferred from ./impact.ts, which documents every field.

import type { Infer } from './builders.ts';
import type { faultsSummarySchema, hostColumnSchema, hostSummarySchema } from './impact.ts';

export type FaultsSummary = Infer<typeof faultsSummarySchema>;
export type InjectionSummary = FaultsSummary['plays'][number];
export type Impact = NonNullable<InjectionSummary['impact']>;
export type SessionImpact = Impact['sessions'];
/** Affected and unaffected names. Those without load at the time are in neither list. */
export type AffectedSet = Impact['groups'];
export type EndpointDeviation = Impact['damages'][number];
export type CascadeStep = Impact['cascade'][number];
/** A statistic outside its normal range. */
export type Deviation = Omit<EndpointDeviation, 'group' | 'kind'>;
export type SearchFinding = FaultsSummary['searches'][number];
export type SearchRound = NonNullable<SearchFinding['survived']>;

export type HostSummary = Infer<typeof hostSummarySchema>;
export type HostColumn = Infer<typeof hostColumnSchema>;
/** Identifies one metric of a host. */
export type HostMetricInfo = Omit<HostColumn, 'values'>;
