// What every output leads with: whether the run passed and by which measured value, why, and what to do next. A verdict has
// a reason for each rule that one failure breaks, and findings and errors describe it again. The story states it once. The
// section of all reasons has what it leaves out.

import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { plural } from '../../../stats/units.ts';
import { rampTexts } from '../../explain/texts.ts';
import { isStreamDegraded } from '../../judge/delivery.ts';
import type { Finding } from '../../schemas/incidents.ts';
import type { Summary, VerdictReason } from '../../schemas/summary-types.ts';
import { adviceOf } from './advice.ts';
import { type Block, textBlocks } from './blocks.ts';
import { disclosuresOf } from './disclosures.ts';
import { errorTexts, failedCheckTexts, isAllFailed } from './errors.ts';
import { unhealedFaults } from './fault-texts.ts';
import { hasOnlyPlannedLosses } from './load-text.ts';
import { isMet } from './run.ts';
import { measuresFailures, metThresholdsText, tagsOf, thresholdText, unmetThresholdsOf } from './threshold-texts.ts';

export interface Story {
  /** Faults that are still active, with the commands that heal them. They precede everything else. */
  readonly alerts: readonly Block[];
  /** The statement that decides the verdict. */
  readonly result: string;
  /** The other statements that decide it, the findings, the errors, and then the notes that affect how it is read. */
  readonly causes: readonly string[];
  readonly advice: readonly Block[];
}

/** Notes that state what a command was run to find out. Such a note is the first reason of a run that passed. */
const RESULT_NOTES: readonly string[] = ['capacity', 'budget-met', 'budget-inconclusive'];
/** The default thresholds that a failure rate of 100 % implies. */
const FAILURE_COUNTS: readonly string[] = ['not-in', 'request-lost', 'requests-failed', 'stream-lost'];
/** The reasons that say when requests began to fail. */
const OUTAGES: readonly string[] = ['stopped-answering', 'request-stopped'];
/** These notes are covered by the result or a table, or describe what is normal. */
const QUIET_NOTES: readonly string[] = ['no-thresholds', 'lost-on-purpose', 'some-tainted'];
/** Notes that follow from any loss of a node. */
const LOSS_CONSEQUENCES: readonly string[] = ['restart-work', 'seconds-lost'];
/** An incident that begins this early was there from the start. */
const START_MS = 3000;
/** A reason has one statement for each group. */
const NEXT_GROUP = /; (?=group [\w-]+: )/;
/** The mentions of a group that a sentence can do without. */
const GROUP_MENTION = /(?: of| in|(?<=serving|outage:)) group ([\w-]+)| \(([\w-]+)\)/g;
const RESPONSE_STREAM = 'response';
const UNCOVERED_CHECKS = /(; )?[\d.]+ % of the checks failed, but no threshold covers them \([^)]*\)/g;

const isLeading = ({ level, code }: VerdictReason, index: number): boolean =>
  level !== 'note' || (index === 0 && RESULT_NOTES.includes(code));

/** A threshold on all failures of the only group with errors states the rate that a default threshold would repeat. */
function decidingReasons(summary: Summary): VerdictReason[] {
  const { verdict, errors } = summary;
  const leading = verdict.reasons.filter(isLeading);
  const isOneGroup = new Set(errors.causes.map(({ group }) => group)).size === 1;
  const missed = unmetThresholdsOf(summary).filter(
    (threshold) => measuresFailures(threshold) && Object.keys(tagsOf(threshold)).every((tag) => tag === 'group'),
  );
  if (!isOneGroup || missed.length === 0) return leading;
  const isTotal = isAllFailed(summary) || missed.some(({ observed, unit }) => unit === 'percent' && observed === 1);
  const repeatedCodes = isTotal ? [...FAILURE_COUNTS, ...OUTAGES] : ['requests-failed'];
  return leading.filter(({ code }) => !repeatedCodes.includes(code));
}

/** If nothing worked, the other thresholds have measured only errors, or nothing. */
function unmetTexts(summary: Summary): string[] {
  const unmet = unmetThresholdsOf(summary);
  const isTotalFailure = isAllFailed(summary) && unmet.some(measuresFailures);
  const shown = isTotalFailure ? unmet.filter(({ state, unit }) => state === 'fail' && unit !== 'ms') : unmet;
  const texts = shown.map((threshold) => thresholdText(threshold, summary));
  const metCount = isTotalFailure ? 0 : summary.thresholds.filter(isMet).length;
  const others = metCount === 0 ? '' : `; ${plural(metCount, 'other threshold')} ${metCount === 1 ? 'is' : 'are'} met`;
  return texts.map((text, index) => (index === texts.length - 1 ? text + others : text));
}

function statementsOf(summary: Summary, reasons: readonly VerdictReason[]): string[] {
  const { thresholds, verdict } = summary;
  const unmet = unmetTexts(summary);
  const statements = reasons.flatMap(({ code, message }) =>
    code === 'threshold-failed' && unmet.length > 0 ? unmet : message.split(NEXT_GROUP),
  );
  if (verdict.verdict !== 'pass' && statements.length > 0) return statements;
  if (thresholds.length > 0 && thresholds.every(isMet)) return [...statements, metThresholdsText(summary)];
  return statements.length > 0
    ? statements
    : [verdict.reasons.find(({ code }) => code === 'no-thresholds')?.message ?? 'the run completed as planned'];
}

/** A finding that only counts failures adds nothing if they lasted for the whole run, or if a reason says when they began. */
function addsEvidence({ incident: index, hosts, resources }: Finding, summary: Summary, reasons: readonly VerdictReason[]): boolean {
  const incident = index === undefined ? undefined : summary.incidents?.[index];
  if (incident === undefined || incident.knee !== undefined || hosts.length + resources.length + incident.faults.length > 0) return true;
  const isOnlyFailures = incident.errors.length > 0 && incident.requests.every(({ failed }) => failed > 0);
  const isTimed = incident.atMs <= START_MS || reasons.some(({ code }) => OUTAGES.includes(code));
  return !(isOnlyFailures && incident.untilMs === null && isTimed);
}

/** Whether only responses fell short, in groups whose errors or incidents are shown. */
function isDegradationShown({ delivery = [], incidents = [], errors }: Summary): boolean {
  const shownGroups = new Set([...incidents.flatMap(({ requests }) => requests), ...errors.causes].map(({ group }) => group));
  return delivery.filter(isStreamDegraded).every(({ group, stream }) => stream === RESPONSE_STREAM && shownGroups.has(group));
}

function notesOf(summary: Summary, findings: readonly Finding[]): string[] {
  const { verdict, load, toleratedFailures = [] } = summary;
  const repeatedCodes = [
    ...QUIET_NOTES,
    ...(hasOnlyPlannedLosses(summary) ? LOSS_CONSEQUENCES : []),
    ...(load.groups.length === 1 && findings.some(({ incident }) => incident !== undefined) ? ['interrupted'] : []),
    ...(isDegradationShown(summary) ? ['stream-degraded'] : []),
  ];
  const areChecksStated = verdict.verdict !== 'pass' || toleratedFailures.some(({ metric }) => metric === METRIC.checks);
  const notes = verdict.reasons.filter((reason, index) => !isLeading(reason, index) && !repeatedCodes.includes(reason.code));
  // The remarks are one message, which may state the failed checks again.
  return notes.map(({ message }) => (areChecksStated ? message.replaceAll(UNCOVERED_CHECKS, '') : message)).filter((text) => text !== '');
}

/** Stored messages always name their group. In a run with one group, the name says nothing, and a URL run did not choose it. */
function withoutOnlyGroup(text: string, { load: { groups } }: Summary): string {
  if (groups.length !== 1) return text;
  const { group } = groups[0]!;
  // What follows such a prefix can quote the target.
  const prefix = `group ${group}: `;
  if (text.startsWith(prefix)) return text.slice(prefix.length).replaceAll(`; ${prefix}`, '; ');
  const withoutPrefixes = text.replaceAll(`; ${prefix}`, '; ');
  return withoutPrefixes.replace(GROUP_MENTION, (mention, named, bracketed) => ((named ?? bracketed) === group ? '' : mention));
}

export function storyOf(summary: Summary): Story {
  const reasons = decidingReasons(summary);
  const findings = (summary.findings ?? []).filter((finding) => addsEvidence(finding, summary, reasons));
  const [result = '', ...statements] = statementsOf(summary, reasons);
  const plain = (text: string): string => withoutOnlyGroup(text, summary);
  const explanations = [
    ...statements,
    ...findings.map(({ text }) => text),
    ...(summary.errors.targetTotal === 0 ? rampTexts(summary) : []),
  ];
  const causes = [
    ...explanations.map(plain),
    ...disclosuresOf(summary),
    ...errorTexts(summary, reasons),
    ...failedCheckTexts(summary),
    ...notesOf(summary, findings).map(plain),
  ];
  return {
    alerts: unhealedFaults(summary).flatMap(({ text, commands }) => [
      ...textBlocks([text], 'bad'),
      { kind: 'code', lines: commands.flatMap((command) => command.split('\n')) },
    ]),
    result: plain(result),
    causes,
    advice: adviceOf(summary, findings[0]),
  };
}
