// Types of the summary, the timeline and the live dashboard. They are inferred from the schemas in schemas/, which
// document every field. The imports are type-only, so the schemas are not loaded at run time.

import type { Infer } from './builders.ts';
import type { dashboardViewSchema } from './dashboard.ts';
import type { summarySchema } from './summary.ts';
import type { timelineReportSchema } from './timeline.ts';

export const SUMMARY_VERSION = 1;

/** The contents of summary.json. */
export type Summary = Infer<typeof summarySchema>;
export type RunSummary = Summary['run'];
export type Verdict = Summary['verdict'];
export type VerdictReason = Verdict['reasons'][number];
export type CommandSummary = NonNullable<Summary['command']>;
export type GateBudget = NonNullable<CommandSummary['gate']>['budgets'][number];
export type ThresholdResult = Summary['thresholds'][number];
export type DefaultThresholdResult = NonNullable<Summary['defaultThresholds']>[number];
export type LoadSummary = Summary['load'];
export type GroupSummary = LoadSummary['total'];
export type GroupJourneys = NonNullable<Summary['journeys']>[number];
export type ToleratedFailure = NonNullable<Summary['toleratedFailures']>[number];
export type RequestsSummary = NonNullable<Summary['requests']>;
export type RequestSummary = RequestsSummary['rows'][number];
export type StreamDelivery = NonNullable<Summary['delivery']>[number];
export type ConversationSummary = NonNullable<Summary['conversation']>;
export type GroupPictures = NonNullable<Summary['pictures']>[number];
export type BackendSummary = NonNullable<Summary['backends']>[number];
export type TlsSummary = NonNullable<Summary['tls']>[number];
export type WebrtcSummary = NonNullable<Summary['webrtc']>;
export type BrowserComparison = WebrtcSummary['besideBrowsers'][number];
export type CategorySummary = Summary['categories'][number];
export type MetricSummary = CategorySummary['metrics'][number];
export type MetricValues = MetricSummary['values'];
export type ErrorsSummary = Summary['errors'];
export type NodeSummary = Summary['nodes'][number];
export type LocationSummary = Summary['places'][number];
export type EventSummary = Summary['events'][number];
export type IntegritySummary = Summary['integrity'];
export type FileSummary = Summary['files'][number];
export type ServerLogSummary = NonNullable<Summary['serverLogs']>[number];
export type ArtifactsSummary = NonNullable<Summary['artifacts']>;

/** The contents of timeline.json. */
export type TimelineReport = Infer<typeof timelineReportSchema>;
export type TimelineMetric = TimelineReport['metrics'][number];

/** Number of seconds that the rates and percentiles of the live dashboard cover. */
export const RECENT_S = 10;

/** The data of the live dashboard. */
export type DashboardView = Infer<typeof dashboardViewSchema>;
export type DashboardGroup = DashboardView['groups'][number];
export type DashboardAlert = DashboardView['troubles'][number];
export type TypeQuality = NonNullable<DashboardView['quality']>[number];
export type QualityValue = TypeQuality['values'][number];
