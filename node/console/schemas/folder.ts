// Schemas of the scenarios and runs in the console's working folder (Catapult).

import * as z from 'zod';
import { DURATION_MS_MAX } from '../../base/duration.ts';
import { count, flag, labels, ms, named, nullable, numbers, numeric, text, texts, wallMs } from '../../results/schemas/builders.ts';
import { exitCodeSchema } from '../../results/schemas/summary.ts';
import { CONSOLE_NODES_MAX, FILE_BYTES_MAX } from '../limits.ts';
import { agreedUsdSchema, costViewSchema, instancesPlanSchema, instancesRequestSchema } from './instances.ts';
import { problemViewSchema } from './problems.ts';
import { namedRequest } from './request.ts';

/** Maximum length of a scenario, in characters. */
export const SCENARIO_LENGTH_MAX = 256 * 1024;
const PATH_LENGTH_MAX = 1024;
const VALUE_LENGTH_MAX = 10_000;
const ADDRESS_LENGTH_MAX = 2000;

const base64Length = (bytes: number): number => 4 * Math.ceil(bytes / 3);

export const scenarioPathSchema = z
  .string()
  .min(1)
  .max(PATH_LENGTH_MAX)
  .describe("Path of a .yaml or .yml file inside the console's folder, relative to that folder.");
const scenarioText = z.string().max(SCENARIO_LENGTH_MAX).describe('The scenario, as YAML.');
const variables = z
  .record(z.string().max(PATH_LENGTH_MAX), z.string().max(VALUE_LENGTH_MAX))
  .default({})
  .describe('Variables, as with -e NAME=VALUE.');
const tags = z
  .record(z.string().regex(/^[^=\0]{1,1024}$/), z.string().regex(/^[^\0]{0,10000}$/))
  .optional()
  .describe('Tags that label the run, as with --tag NAME=VALUE. A name cannot contain "=".');
const machines = instancesRequestSchema.optional().describe('Cloud instances to use instead of local nodes.');
const nodes = z.int().min(1).max(CONSOLE_NODES_MAX).default(2).describe('Number of local load nodes.');

const endpoints = z.int().min(1).max(10_000_000);
const forMs = z.int().min(1).max(DURATION_MS_MAX);
export const totalLoadRequestSchema = z
  .strictObject({
    endpoints: endpoints.optional().describe('Concurrent endpoints (virtual users) across all groups, as with --users.'),
    meetings: z.int().min(1).max(1_000_000).optional().describe('Number of meetings, which keep their members, as with --meetings.'),
    rate: z.number().positive().max(1_000_000).optional().describe('Arrivals per second across all groups, as with --rate.'),
    forMs: forMs.optional().describe('Duration of the load in milliseconds, as with --for.'),
  })
  .optional()
  .describe('Overrides of the total load. Omitted fields keep the values of the scenario.');

const version = z
  .string()
  .min(1)
  .max(100)
  .optional()
  .describe('The ETag from the last read or save of the scenario. The request is rejected if the file has changed since.');

export const saveRequestSchema = namedRequest(
  'SaveRequest',
  'Saves a scenario.',
  z.strictObject({ path: scenarioPathSchema, text: scenarioText, version }),
  { path: 'my-service.yaml', text: 'name: my-service\n' },
);

export const planRequestSchema = namedRequest(
  'PlanRequest',
  'Plans a scenario, which does not have to be saved.',
  z.strictObject({ path: scenarioPathSchema, text: scenarioText, variables, nodes, machines, total: totalLoadRequestSchema, tags }),
  { path: 'my-service.yaml', text: 'name: my-service\n', variables: {}, nodes: 2 },
);

export const startRequestSchema = namedRequest(
  'StartRequest',
  'Runs a scenario on local nodes or on cloud instances.',
  z.strictObject({
    path: scenarioPathSchema,
    version,
    variables,
    nodes,
    machines,
    total: totalLoadRequestSchema,
    tags,
    agreedUsd: agreedUsdSchema,
  }),
  { path: 'my-service.yaml', variables: { callers: '200' }, nodes: 2 },
);

export const newScenarioRequestSchema = namedRequest(
  'NewRequest',
  'Creates a scenario for a URL.',
  z.strictObject({
    path: scenarioPathSchema,
    address: z
      .string()
      .min(1)
      .max(ADDRESS_LENGTH_MAX)
      .describe('URL of the target. Its scheme (http, https, ws, wss, sip, sips or h323) determines the endpoint type.'),
    endpoints: endpoints.default(10).describe('Concurrent endpoints (virtual users).'),
    forMs: forMs.default(60_000).describe('Duration of the load, in milliseconds.'),
  }),
  { path: 'my-service.yaml', address: 'https://my-service.example/', endpoints: 50, forMs: 120_000 },
);

export const fileRequestSchema = namedRequest(
  'FileRequest',
  'Adds a file to the folder: a scenario, a data table (CSV, .xlsx), or a file to convert into a scenario (HAR, curl command, SIPp XML).',
  z.strictObject({
    name: z.string().min(1).max(255).optional().describe('File name without a folder. Omit it for pasted text.'),
    base64: z
      .string()
      .min(1)
      .max(base64Length(FILE_BYTES_MAX))
      .describe(`Contents in Base64. At most ${FILE_BYTES_MAX / 1024 ** 2} MiB before encoding.`),
    path: scenarioPathSchema
      .optional()
      .describe('Path of the new scenario. Defaults to the file name, with a number appended if that name is taken.'),
    total: totalLoadRequestSchema,
  }),
  { name: 'visit.har', base64: 'eyJsb2ciOnt9fQ==' },
);

export const addedFilesViewSchema = named(
  'AddedView',
  'The files added to the folder. Existing files are never overwritten.',
  z.strictObject({
    path: nullable(text('Path of the scenario. Null if the file is a data table.')),
    files: texts('Files that were written or already existed with the same contents.'),
    notes: texts('Notes on omitted, guessed or incomplete parts. May contain untrusted text.'),
    command: nullable(text('The equivalent command line, which accepts the flags that the notes mention. Null if there is none.')),
  }),
  {
    path: 'visit.yaml',
    files: ['visit.yaml'],
    notes: ['not imported: requests to ads.example; use --keep HOST for a host that is yours'],
    command: 'quilt-swarm new visit.yaml --from visit.har',
  },
);

export const scenarioRowsSchema = named(
  'ScenarioRows',
  "The scenarios in the console's folder and its scenarios/ subfolder.",
  z.array(
    named(
      'ScenarioRow',
      'A scenario file.',
      z.strictObject({
        path: text("Path relative to the console's folder."),
        name: text('Scenario name.'),
        description: text('Scenario description. May be empty.'),
        isValid: flag('Whether the file defines groups. Request a plan for full validation.'),
      }),
    ),
  ),
);

const metricKindSchema = z.enum(['counter', 'gauge', 'rate', 'trend']).describe('Determines the aggregations of a threshold.');

const planGroup = z.strictObject({
  name: text('Group name.'),
  type: text('Endpoint type.'),
  peak: count('Peak of concurrent endpoints.'),
  cores: numeric('CPU cores required.'),
});

const planNode = z.strictObject({
  name: text('Node name.'),
  shards: count('Number of shards that the node would own.'),
  peak: count('Peak of concurrent endpoints.'),
  cores: numeric('CPU cores required.'),
  capacityCores: numeric('CPU cores available.'),
});

export const planViewSchema = named(
  'PlanView',
  'The plan of a scenario, or all of its problems.',
  z.discriminatedUnion('ok', [
    z.strictObject({
      ok: z.literal(false),
      problems: z.array(problemViewSchema),
      command: text('The equivalent command line.'),
      variables: z.record(z.string(), z.string()).optional().describe('The variables that the scenario declares, with their defaults.'),
      descriptions: z.record(z.string(), z.string()).optional().describe('Descriptions of the variables that have one.'),
      secretVariables: z.array(z.string()).optional().describe('Names of the secret variables.'),
    }),
    z.strictObject({
      ok: z.literal(true),
      command: text('The equivalent command line.'),
      start: text('The command line that starts the run.'),
      variables: z
        .record(z.string(), z.string())
        .describe('The variables that the scenario declares, with their defaults. Secrets are masked.'),
      descriptions: z.record(z.string(), z.string()).describe('Descriptions of the variables that have one.'),
      secretVariables: z.array(z.string()).optional().describe('Names of the secret variables.'),
      durationMs: ms('Time from T0 to the end of the load.'),
      endpointCount: count('Number of endpoint sessions.'),
      activeMax: count('Peak of concurrent endpoints.'),
      meetingCount: count('Number of meetings.'),
      shardCount: count('Number of shards.'),
      setup: z.array(z.string()).optional().describe('Descriptions of the parts of the setup, in order.'),
      teardown: z.array(z.string()).optional().describe('Descriptions of the parts of the teardown, in order.'),
      total: z
        .strictObject({
          endpoints: nullable(numeric('Concurrent endpoints at the peak of the load shapes. Null if all groups use an arrival rate.')),
          meetings: count('Number of meetings. Omitted if no group joins one.').optional(),
          rate: nullable(numeric('Arrivals per second at the peak of the load shapes. Null if no group uses an arrival rate.')),
          forMs: ms('Duration of the load.'),
        })
        .describe('The total load, which `total` in a request overrides.'),
      groups: z.array(planGroup),
      curve: z
        .strictObject({ stepMs: ms('Interval between points.'), total: numbers('Active endpoints.') })
        .describe('The load over time.'),
      nodesDefault: count('Number of local nodes that quilt-swarm run starts for this plan without --nodes.'),
      nodes: z.array(planNode).describe('The distribution of the load over nodes.'),
      thresholds: texts('Thresholds as written.'),
      metrics: z
        .array(z.strictObject({ name: text('Metric name.'), kind: metricKindSchema }))
        .optional()
        .describe('The metrics that the groups record, on which a threshold can be set.'),
      faults: texts('The fault schedule, one sentence per fault. Absent if there are no faults.').optional(),
      stopConditions: texts('When the run stops, one line per stop condition. Absent if there are none.').optional(),
      targets: texts('Hosts and ports that may receive load.'),
      unplaceable: texts('Reasons why some load cannot be placed on a node. Empty if all load fits.'),
      machines: nullable(instancesPlanSchema).describe('Null for a local run.'),
    }),
  ]),
);

export const runIdParamsSchema = z.strictObject({ id: z.string().min(1).max(255).describe('Name of the run folder, or "latest".') });

export const runRowSchema = named(
  'RunRow',
  "A run in the console's folder.",
  z.strictObject({
    id: text('Name of the run folder.'),
    scenario: text('Scenario name.'),
    startedWallMs: nullable(wallMs('T0, or the start of the process if the run has no T0. Null if unknown.')),
    durationMs: ms('Duration of the load, or 0 if not yet known.'),
    verdict: z.enum(['pass', 'fail', 'tainted', 'running', 'unknown']).describe('unknown: the run has no report and is not in progress.'),
    isInconclusive: z.literal(true).describe('Set if the run passed, but cannot decide a regression budget.').optional(),
    exitCode: nullable(exitCodeSchema),
    reason: text('The first reason of the verdict. May be empty.'),
    isKept: flag('Whether the start arguments were recorded, so that the run can be repeated.'),
    runId: text('Run ID. This and the following fields are absent while they are unknown.').optional(),
    tags: labels('Tags given with --tag.').optional(),
    usersPeak: count('Peak of concurrent endpoints (virtual users).').optional(),
    p95Ms: nullable(ms('The p95 latency with which the report begins. Null if none was measured.')).optional(),
    baselines: texts('Names of the baselines that were saved from this run, in baselines/ next to its scenario.').optional(),
    capacity: z
      .strictObject({
        unit: z.enum(['endpoints', 'rate']).describe('Concurrent endpoints, or arrivals per second.'),
        load: nullable(numeric('The highest load that held. Null if none did.')),
        meetings: count('For a search by meetings: the number of meetings at that load.').optional(),
      })
      .optional()
      .describe('The result of a capacity search.'),
  }),
  {
    id: '2026-11-28T10-00-00-my-service',
    scenario: 'my-service',
    startedWallMs: 1795860000000,
    durationMs: 60000,
    verdict: 'fail',
    exitCode: 99,
    reason: 'http_req_failed: rate<0.01 was not met: 3.1 %',
    isKept: true,
  },
);

export const runRowsSchema = named('RunRows', "The runs in the console's folder, newest first.", z.array(runRowSchema));

export const startedRunSchema = named(
  'StartedRun',
  'The run that this console started last. Scripts poll it until isRunning is false.',
  z.strictObject({
    isRunning: flag('Whether the process is running.'),
    run: nullable(runRowSchema),
    complaint: nullable(text('For operators: the error output of a process that ended without a report. Otherwise null.')),
  }),
);

export const rerunViewSchema = named(
  'AgainView',
  'The arguments with which a run was started.',
  z.strictObject({
    command: text('The command line, with secrets masked.'),
    request: startRequestSchema.describe("The arguments as values of Catapult's form."),
    more: texts('Arguments that the form has no field for. Repeating the run keeps them.'),
    isChanged: flag('Whether the scenario file was changed or deleted since the run.'),
    cost: nullable(costViewSchema).describe('Null for a local run, or if the cost cannot be estimated.'),
    problems: z.array(problemViewSchema).describe('Reasons why the run would be rejected now.'),
  }),
);
