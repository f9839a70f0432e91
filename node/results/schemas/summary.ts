// Schema of summary.json, the result of a run. The summary holds everything that the terminal prints at the end, so
// `report` and `compare` need no other source. Adding a field keeps the version; removing a field or changing its meaning
// requires a new version.

import * as z from 'zod';
import { EXIT, type ExitCode, type ExitName } from '../../base/errors.ts';
import { END_REASONS } from '../../core/messages.ts';
import { count, labels, ms, named, nullable, numbers, rows, text, texts, wallMs } from './builders.ts';
import { faultsSummarySchema, hostSummarySchema } from './impact.ts';
import { findingSchema, incidentSchema, rampSchema } from './incidents.ts';
import { metricSummarySchema, spendingSchema, thresholdResultSchema } from './metrics.ts';
import { noteFields } from './notes.ts';
import { stagesSummarySchema } from './stages.ts';
import { capacitySummarySchema, gateSummarySchema } from './summary-command.ts';
import { conversationSummarySchema, picturesSummarySchema } from './summary-media.ts';
import {
  artifactsSummarySchema,
  backendsSummarySchema,
  deliverySummarySchema,
  errorsSummarySchema,
  fileSummarySchema,
  integritySummarySchema,
  locationSummarySchema,
  nodeSummarySchema,
  requestsSummarySchema,
  serverLogsSchema,
  tlsSummarySchema,
  webrtcSummarySchema,
} from './summary-sections.ts';
import { TAINT_CAUSE_NAMES } from './taint-causes.ts';

const endReasonSchema = named('EndReason', 'The reason why a run ended.', z.enum(END_REASONS));

const stopConditionSchema = named(
  'StopCondition',
  'The stop condition that was breached, which healed all faults and ended the load.',
  thresholdResultSchema.pick({ selector: true, expression: true, unit: true, observed: true, limit: true, isUncertain: true }).extend({
    why: text('If there were no samples, the reason why that counts as a breach.').optional(),
    windowMs: ms('Length of the window over which the value was measured.'),
    atMs: ms('The end of that window, from T0.'),
  }),
);

const runSummarySchema = named(
  'RunSummary',
  'Identity and timing of a run.',
  z.strictObject({
    runId: text('Run ID.'),
    scenario: text('Scenario name.'),
    targets: texts('host:port of each target, with secrets masked. Absent in runs of earlier releases.').optional(),
    source: z
      .enum(['url', 'script'])
      .describe('What the scenario was generated from. Absent for a YAML scenario, and in runs of earlier releases.')
      .optional(),
    version: text('Version of quilt-swarm.'),
    revision: count('Revision of the meaning of the metrics. Absent up to release 0.3.0.').optional(),
    planHash: text('Hash of the plan. Equal plans have equal hashes if the version prefix, such as v3-, is the same.'),
    tags: labels('Tags given with --tag.'),
    startedWallMs: nullable(wallMs('T0, the start of the load. Null if the run never started.')),
    durationMs: ms('Time from T0 to the end of the load, or 0 if the run never started.'),
    plannedDurationMs: ms('Duration according to the scenario.'),
    end: endReasonSchema,
    endMessage: text('The end reason as a sentence.'),
    stopCondition: stopConditionSchema.optional(),
    madeAloneBy: text('Set if no coordinator was left to report: the node whose local measurements the summary contains.').optional(),
  }),
);

export const exitCodeSchema = z.literal(Object.values(EXIT) as ExitCode[]).describe('Exit code of quilt-swarm run; 0 means passed.');

const declarationFields = {
  under: text('Where the line belongs: a key such as thresholds, groups.NAME or options.thresholds, or a description of a request.'),
  line: text('One line of YAML, or of JavaScript for a script. It replaces a line with the same key.'),
};

const verdictSchema = named(
  'Verdict',
  'The outcome of a run.',
  z.strictObject({
    verdict: z
      .enum(['pass', 'fail', 'tainted'])
      .describe('tainted: the run ended as planned, but its results are not a valid measurement of the target.'),
    exit: z.enum(Object.keys(EXIT) as [ExitName, ...ExitName[]]).describe('Name of the exit code.'),
    exitCode: exitCodeSchema,
    reasons: rows('All reasons that apply. The first one determines the exit code. Empty for a pass without notes.', {
      code: text('Stable, machine-readable code.'),
      message: text('Human-readable message.'),
      level: z.enum(['fail', 'taint', 'note']).describe('note: informational, with no effect on the verdict.'),
      cause: z
        .enum(['capacity', 'constraints', ...TAINT_CAUSE_NAMES])
        .describe(
          'For unplaceable: the nodes were too small (capacity), or none had the required endpoint type and labels (constraints). For tainted, load-short and load-missing: the measured cause, if any.',
        )
        .optional(),
    }),
    isPartial: z
      .literal(true)
      .describe('Set if the report ends where its node left or was lost. It is then not the verdict of the run.')
      .optional(),
    isInconclusive: z
      .literal(true)
      .describe('Set if the run passed, but cannot decide a regression budget. The exit code is 0, or 117 with --fail-inconclusive.')
      .optional(),
    declarations: rows(
      'The lines that together declare as intended what failed the default thresholds. Absent if none failed.',
      declarationFields,
    ).optional(),
  }),
);

const commandSummarySchema = named(
  'CommandSummary',
  "What the command found after its run had ended. The summary's `verdict` includes it.",
  z.strictObject({
    runVerdict: verdictSchema,
    runThresholds: z
      .array(thresholdResultSchema)
      .describe("For a capacity search: the thresholds over all steps. The summary's `thresholds` are those of the step that decided.")
      .optional(),
    gate: gateSummarySchema.optional(),
    capacity: capacitySummarySchema.optional(),
  }),
);

const groupSummarySchema = named(
  'GroupSummary',
  'Planned, claimed and actual load of an endpoint group.',
  z.strictObject({
    group: text('Group name.'),
    type: text('Endpoint type.'),
    livesDue: count('Endpoint sessions that were scheduled to start before the run ended.'),
    started: count('Sessions that started.'),
    finished: count('Sessions that ended as planned.'),
    failed: count('Sessions that failed.'),
    activePeakPlanned: count('Planned peak of concurrent endpoints.'),
    ownedPeak: count('Peak of endpoints claimed by nodes.'),
    activePeak: count('Actual peak of concurrent endpoints. In the second in which a shard moves, it can count on both nodes.'),
    meetings: count('The meetings that the planned peak occupies. Omitted in the total, and if the group joins none.').optional(),
    pacing: z
      .strictObject({
        thinkMs: ms('Mean think time after a request, according to the scenario.'),
        everyMs: ms('The fixed interval at which an endpoint starts its iterations, if there is one.').optional(),
        iterations: count('The total number of iterations at which the group ends, if there is one.').optional(),
      })
      .optional()
      .describe('The pauses between the requests of an http group. Omitted in the total, and in runs of earlier releases.'),
    restartWork: z
      .strictObject({
        unit: z.enum(['iteration', 'session']).describe('What the three bounds count. A type without iterations has sessions.'),
        repeatedMax: count('Upper bound on the work that ran more than once.'),
        skippedMax: count('Upper bound on the work that never ran.'),
        interruptedMax: count('Upper bound on the other work that was cut off. A session starts again, and an iteration does not.'),
        rowsDiscardedMax: count('Upper bound on the unique rows that a crash left unused, other than those of skipped work.'),
        sessionsNotResumed: count('Upper bound on the unfinished sessions of lost shards that no node took over.'),
        moves: z
          .strictObject({
            count: count('Moves of single shards.'),
            pauseMsMax: count('Longest time in which a moving shard started nothing, in milliseconds.'),
          })
          .optional()
          .describe('The shards that moved to nodes that joined during the load. Omitted if none did.'),
      })
      .optional()
      .describe('The work that handovers and crashes affected. Omitted if there was none, and in the total.'),
  }),
);

const loadSummarySchema = named(
  'LoadSummary',
  'Planned and delivered load of the whole swarm.',
  z.strictObject({
    groups: z.array(groupSummarySchema),
    total: groupSummarySchema,
    curve: z
      .strictObject({
        stepMs: ms('Interval between points.'),
        planned: numbers('Planned active endpoints.'),
        active: numbers('Actual active endpoints.'),
      })
      .describe('Active endpoints at evenly spaced times, for a small chart.'),
    meetingsPlanned: count('Meetings in the plan.'),
    meetingsProvisioned: count('Meetings that were created.'),
  }),
);

const categoriesSchema = rows('Metrics by category.', {
  category: text('An endpoint type such as http or websocket, or one of endpoints, checks and other.'),
  metrics: z.array(metricSummarySchema),
});

const warmUpSchema = named(
  'WarmUpSummary',
  'The start of a run that thresholds and comparisons leave out. All other results include it.',
  z.strictObject({
    durationMs: ms("The scenario's warmUp."),
    after: z
      .strictObject({
        durationMs: ms('Time that these results cover.'),
        groups: z.array(groupSummarySchema),
        total: groupSummarySchema,
        targetErrors: count('Errors of the target.'),
        generatorErrors: count('Errors of the generator.'),
        categories: categoriesSchema,
        requests: requestsSummarySchema.optional(),
        delivery: deliverySummarySchema.optional(),
      })
      .describe('The results after the warm-up. Absent if the run ended before.')
      .optional(),
  }),
);

const journeysSchema = rows('The journeys of scripts, and of HTTP groups with several requests. Absent in runs of earlier releases.', {
  group: text('Group name.'),
  completed: count('Journeys that reached their end.'),
  total: count('Journeys that were meant to reach their end. Absent for k6, which does not report them.').optional(),
});

const toleratedFailuresSchema = rows('The failure rates above 10 % of a run that passed, after any warm-up. Absent if there are none.', {
  group: text('Group name.'),
  metric: text('The rate that counts the failures, such as http_req_failed or checks.'),
  failed: count('Failed requests or checks.'),
  total: count('All requests or checks.'),
  advice: z
    .strictObject(declarationFields)
    .describe('A threshold that would fail the run. Absent if thresholds select these failures.')
    .optional(),
});

const defaultThresholdsSchema = rows('The default thresholds. Absent if the run ended early, or if an earlier release stored it.', {
  selector: text('The name of the default threshold, with the tags that it selects.'),
  expression: text('Its limit, or off.'),
  unit: z.enum(['percent', 'count']).describe('The unit of observed. A percentage is a fraction from 0 to 1.'),
  observed: z.number().describe("The worst fraction that neither a fault, an impairment nor the author's thresholds cover, or a count."),
  state: z.enum(['pass', 'fail', 'note', 'off']).describe('note: it is not met, or was not judged everywhere, but does not fail the run.'),
  subject: z.record(z.string(), z.string()).describe('The group, and the stream or request, with the worst value.').optional(),
  why: text('Why a value beyond the limit does not fail the run, or what was not judged.').optional(),
  isReplaced: z.literal(true).describe('Set if the scenario has set this threshold.').optional(),
});

export const summarySchema = named(
  'Summary',
  'The result of a run, stored as summary.json in the run folder. Times are relative to T0 unless the field name contains "Wall".',
  z.strictObject({
    summaryVersion: z.literal(1),
    run: runSummarySchema,
    verdict: verdictSchema,
    thresholds: z.array(thresholdResultSchema),
    defaultThresholds: defaultThresholdsSchema.optional(),
    toleratedFailures: toleratedFailuresSchema.optional(),
    journeys: journeysSchema.optional(),
    load: loadSummarySchema,
    categories: categoriesSchema,
    errors: errorsSummarySchema,
    nodes: z.array(nodeSummarySchema),
    places: z.array(locationSummarySchema).describe('Results by provider and by region, if the nodes differ in these labels.'),
    events: z.array(named('EventSummary', 'An event in the swarm.', z.strictObject(noteFields))),
    integrity: integritySummarySchema,
    spending: nullable(spendingSchema),
    files: z.array(fileSummarySchema),
    artifacts: artifactsSummarySchema.optional(),
    serverLogs: serverLogsSchema.optional(),
    requests: requestsSummarySchema.optional(),
    delivery: deliverySummarySchema.optional(),
    warmUp: warmUpSchema.optional(),
    webrtc: webrtcSummarySchema.optional(),
    conversation: conversationSummarySchema.optional(),
    pictures: picturesSummarySchema.optional(),
    backends: backendsSummarySchema.optional(),
    stages: stagesSummarySchema.optional().describe('Results by stage of the load shapes. Absent in runs of earlier releases.'),
    tls: tlsSummarySchema.optional(),
    findings: z.array(findingSchema).optional().describe('At most three, the most important first. Absent if nothing stands out.'),
    incidents: z.array(incidentSchema).optional().describe('In time order. Absent if there were none.'),
    ramps: z.array(rampSchema).optional().describe('The groups whose load rose for long enough to show a knee. Absent if there are none.'),
    faults: faultsSummarySchema.optional(),
    hosts: z.array(hostSummarySchema).optional().describe('Absent in runs without scouts.'),
    command: commandSummarySchema.optional(),
  }),
);
