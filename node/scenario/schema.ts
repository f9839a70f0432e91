// The schema of a scenario file: every key with its type and description. Objects are strict, so a misspelled key is an
// error. Checks that span several keys (a threshold's metric, unique rows, the length of the run) are in validate/, and
// each endpoint type defines the schema of its `behavior:`. The JSON Schema for editors is generated from this file.

import { z } from 'zod';
import { isEncoding } from '../base/decode-text.ts';
import type { HostPick } from '../plan/fault-types.ts';
import { absoluteUrlSchema, callFields, linkFields, methodSchema, validateCall } from '../plan/http-call-schema.ts';
import { impairmentMixSchema } from '../plan/impairment.ts';
import { namedValueSchema } from '../plan/named-values.ts';
import {
  type DurationDistribution,
  durationSchema,
  headersSchema,
  secretSchema,
  statusesSchema,
  thinkSchema,
} from '../plan/option-schemas.ts';
import { STREAM_POLICIES } from '../stats/delivery-account.ts';

/** Names are used as tag values, template names and file names. */
const nameSchema = z
  .string()
  .regex(/^[A-Za-z_][\w-]{0,62}$/, 'must be a name: letters, digits, _ and -, not starting with a digit, at most 63 characters');
const labelsSchema = z.record(nameSchema, z.union([z.string(), z.number(), z.boolean()]).transform(String));

/** A positive duration. */
const positiveDurationSchema = durationSchema.refine((ms) => ms > 0, { message: 'must be longer than 0s' });

const scalarSchema = z.union([z.string(), z.number(), z.boolean()]);

export const variableSchema = z.union([
  scalarSchema.describe('Short for {default: ...}.'),
  z.strictObject({
    default: scalarSchema.optional(),
    description: z.string().nullish(),
    required: z.boolean().optional().describe('The value must be passed, e.g. with -e NAME=VALUE or --env-file.'),
    secret: secretSchema,
    type: z.enum(['string', 'number', 'boolean']).optional().describe('Type of a variable that has no default. Defaults to string.'),
  }),
]);

export const targetSchema = z
  .string()
  .min(1)
  .describe('Base URL or host:port, available as ${targets.NAME}. Load is sent only to the listed targets.');

export const dataSchema = z.strictObject({
  file: z.string().min(1).describe('A CSV file with a header line, or an .xlsx workbook. The path is relative to the scenario.'),
  unique: z
    .boolean()
    .default(false)
    .describe('Gives every endpoint slot or iteration its own row; too few rows are an error. By default, rows are reused.'),
  per: z
    .enum(['endpoint', 'iteration'])
    .optional()
    .describe('Whether an endpoint keeps its row (default), or each iteration takes a new one.'),
  order: z
    .enum(['sequential', 'random'])
    .optional()
    .describe('With per: iteration, the order in which rows are taken. Default: sequential.'),
  delimiter: z.string().length(1).optional().describe('Field separator of a CSV file. By default, it is detected from the file.'),
  encoding: z
    .string()
    .refine(isEncoding, { message: 'is not a known encoding' })
    .optional()
    .describe('Encoding of a CSV file that is not Unicode, e.g. windows-1251.'),
  sheet: z.string().optional().describe('Sheet of a workbook. Defaults to the first visible sheet.'),
  secret: z
    .union([z.array(z.string()), z.record(z.string(), z.boolean())])
    .optional()
    .describe('Columns whose values are redacted: [badge], or {badge: true, key: false}. Other columns are judged by their name and use.'),
});

const meetingCallFields = {
  ...callFields,
  ...linkFields,
  url: absoluteUrlSchema,
  timeout: positiveDurationSchema.default(10_000),
  rate: z.number().positive().max(10_000).default(50).describe('Requests per second per worker.'),
};

export const provisionSchema = z
  .strictObject({
    ...meetingCallFields,
    method: methodSchema.default('POST'),
    expect: statusesSchema.default([[200, 299]]),
  })
  .superRefine(validateCall);

export const teardownSchema = z
  .strictObject({
    ...meetingCallFields,
    method: methodSchema.default('DELETE'),
    expect: statusesSchema.default([
      [200, 299],
      [404, 404],
      [410, 410],
    ]),
  })
  .superRefine(validateCall);

const CALLS_MAX = 20;
const oneOrMore = <T extends z.ZodType>(call: T) => z.union([call, z.array(call).min(1).max(CALLS_MAX)]);

/** The type `http` validates the steps. */
const hookStepsSchema = z.array(z.unknown()).min(1);
const hookSchema = z.union([
  hookStepsSchema,
  z.strictObject({
    requests: hookStepsSchema,
    baseUrl: z.string().optional().describe('Prefix for URLs that start with /.'),
    headers: headersSchema.optional().describe('Sent with every request.'),
    timeout: positiveDurationSchema.optional().describe('Time limit for each request. Default: 30s.'),
    ...linkFields,
  }),
]);

export const meetingsSchema = z.strictObject({
  count: z.int().min(1).max(1_000_000),
  provision: oneOrMore(provisionSchema)
    .optional()
    .describe('The HTTP request, or list of requests, that creates one meeting. Omit it if the meetings already exist or need no setup.'),
  teardown: oneOrMore(teardownSchema)
    .optional()
    .describe('The HTTP request, or list of requests, that deletes one meeting at the end of the run.'),
});

/** `200`, or `50%` of the group's endpoints or rate. */
const levelSchema = z.union([
  z.number().min(0).max(10_000_000),
  z.string().regex(/^\s*\d+(\.\d+)?\s*%\s*$/, 'must be a number or a percentage such as 50%'),
]);

/** For each stage, its other allowed keys. True means that the key is required. */
export const STAGES = {
  ramp: { over: true },
  hold: {},
  step: { for: false },
  spike: { over: true, for: false },
  sawtooth: { low: false, period: true, times: true },
} as const satisfies Readonly<Record<string, Readonly<Record<string, boolean>>>>;
export type StageName = keyof typeof STAGES;
export const STAGE_NAMES = Object.keys(STAGES) as StageName[];

export const stageSchema = z
  .strictObject({
    ramp: levelSchema.optional().describe('Changes the load linearly to this level during `over`.'),
    hold: positiveDurationSchema.optional().describe('Keeps the current level for this duration.'),
    step: levelSchema.optional().describe('Jumps to this level and keeps it for the duration `for`.'),
    spike: levelSchema
      .optional()
      .describe('Rises to this level during `over`, keeps it for the duration `for`, and returns during `over`.'),
    sawtooth: levelSchema
      .optional()
      .describe('Rises from `low` to this level during each `period` and then drops back to `low`. `times` is the number of periods.'),
    over: positiveDurationSchema.optional(),
    for: durationSchema.optional(),
    low: levelSchema.optional(),
    period: positiveDurationSchema.optional(),
    times: z.int().min(1).max(1000).optional(),
  })
  .superRefine((stage, context) => {
    const presentNames = STAGE_NAMES.filter((name) => stage[name] !== undefined);
    const name = presentNames[0];
    if (name === undefined || presentNames.length > 1) {
      const message = name === undefined ? 'is not a valid stage' : `combines ${presentNames.join(' and ')} in one stage`;
      context.addIssue({ code: 'custom', message, params: { hint: `each stage is one of ${STAGE_NAMES.join(', ')}` } });
      return;
    }
    if (typeof stage.sawtooth === 'number' && typeof stage.low === 'number' && stage.low > stage.sawtooth) {
      const message = `${stage.low} is above the sawtooth's peak of ${stage.sawtooth}`;
      context.addIssue({ code: 'custom', path: ['low'], message, params: { hint: 'low is the level at which each tooth begins' } });
    }
    const allowedKeys: Readonly<Record<string, boolean>> = STAGES[name];
    for (const key of ['over', 'for', 'low', 'period', 'times'] as const) {
      if (stage[key] !== undefined && !(key in allowedKeys)) {
        const hint =
          Object.keys(allowedKeys).length === 0 ? `${name} takes no other keys` : `${name} takes ${Object.keys(allowedKeys).join(', ')}`;
        context.addIssue({ code: 'custom', path: [key], message: `is not part of ${name}`, params: { hint } });
      }
      if (stage[key] === undefined && allowedKeys[key] === true) {
        const example = key === 'times' ? 'times: 3' : `${key}: 10s`;
        context.addIssue({ code: 'custom', path: [key], message: `is missing: ${name} needs it`, params: { hint: `e.g. ${example}` } });
      }
    }
  });

export const loadSchema = z.strictObject({
  endpoints: z.number().min(0).max(1_000_000).optional().describe('Number of concurrent endpoints (virtual users) at 100% of the shape.'),
  rate: z
    .number()
    .min(0)
    .max(100_000)
    .optional()
    .describe('Arrivals per second (open model) at 100% of the shape. Each session lasts for `stay`.'),
  arrivals: z.enum(['even', 'poisson']).default('even').describe('Distribution of the arrivals of a `rate`.'),
  start: levelSchema.default(0).describe('Load level at the start of the run.'),
  shape: z.array(stageSchema).min(1).max(200),
});

export const spreadSchema = z.union([
  thinkSchema,
  z
    .strictObject({
      lognormal: z.strictObject({
        median: positiveDurationSchema,
        sigma: z.number().positive().max(3),
        max: positiveDurationSchema.optional(),
      }),
    })
    .transform(({ lognormal: { median, sigma, max } }): DurationDistribution => {
      return { distribution: 'lognormal', medianMs: median, sigma, minMs: 0, maxMs: max ?? median * Math.exp(3 * sigma) };
    })
    .meta({ description: '{lognormal: {median, sigma}}: a log-normal distribution, typical of real session durations.' }),
]);

export const groupSchema = z.strictObject({
  type: z.string().min(1).describe('Endpoint type: http, websocket, exec, ...'),
  description: z.string().default(''),
  perMeeting: z
    .int()
    .min(1)
    .max(100_000)
    .optional()
    .describe("Endpoints per meeting. The group's size is this number times meetings.count."),
  meetings: z
    .enum(['round-robin', 'fill', 'none'])
    .optional()
    .describe('How endpoints are assigned to meetings. Defaults to round-robin with perMeeting.'),
  load: loadSchema,
  behavior: z.unknown().optional().describe('Options of the endpoint type.'),
  stay: spreadSchema.optional().describe('Duration of one session. With load.endpoints, an endpoint then leaves and rejoins (churn).'),
  pause: spreadSchema.optional().describe('Wait between leaving and rejoining.'),
  constraints: labelsSchema.default({}).describe('Labels that a node must have to run this group: {region: eu}.'),
  tags: labelsSchema.default({}),
  impairment: impairmentMixSchema.optional(),
  data: z.string().optional().describe('Name of a table under data:. Its columns are available as ${data.COLUMN}.'),
  gracefulStop: durationSchema.optional().describe('Time that endpoints get to finish when they are asked to leave.'),
  streams: z
    .record(z.string(), z.enum(STREAM_POLICIES))
    .optional()
    .describe(
      'Declares intended silence by stream, as in {audio-in: optional}. An optional stream may be absent at any time, and one with may-end must begin but need not last.',
    ),
});

export const thresholdSchema = z.union([
  z.string(),
  z.strictObject({
    threshold: z.string(),
    abortOnFail: z.boolean().default(false),
    delayAbortEval: durationSchema.default(0),
  }),
]);
export const thresholdListSchema = z.union([thresholdSchema, z.array(thresholdSchema).min(1)]);

/** Thresholds that are evaluated over the last seconds. They take no options. */
export const conditionListSchema = z.union([z.string(), z.array(z.string()).min(1)]);
const conditionsSchema = z.record(z.string(), conditionListSchema);

const hostLabelsSchema = labelsSchema.refine(
  (labels) => JSON.stringify(labels).length <= 400,
  'has more or longer labels than a host can have',
);

const pickSchema = z
  .union([
    z.enum(['one', 'all']),
    z.int().min(1).max(10_000),
    z.string().regex(/^\s*\d+(\.\d+)?\s*%\s*$/, 'must be one, all, a number, or a percentage such as 50%'),
  ])
  .transform((pick): HostPick => {
    if (pick === 'one') return { count: 1 };
    if (pick === 'all') return { share: 1 };
    return typeof pick === 'number' ? { count: pick } : { share: Number.parseFloat(pick) / 100 };
  })
  .refine((pick) => 'count' in pick || (pick.share > 0 && pick.share <= 1), 'must be more than 0%, and at most 100%');

/** The keys that all faults share. A fault also has one key for its type, whose schema that type defines. */
export const faultFields = {
  at: durationSchema.optional().describe('Start time, measured from the start of the load.'),
  after: z
    .union([z.string(), conditionsSchema])
    .optional()
    .describe('Starts when the fault with this name has ended, or when these thresholds are first met.'),
  during: z.string().optional().describe('Starts while the fault with this name is in effect, without a check of the steady state.'),
  wait: durationSchema.optional().describe('Delay from the `after` condition, or from the start of the `during` fault, to this fault.'),
  for: positiveDurationSchema.optional().describe('Duration, after which the fault is healed. Not allowed for instantaneous faults.'),
  where: z
    .union([hostLabelsSchema, z.array(hostLabelsSchema).min(1).max(32)])
    .optional()
    .describe('Labels that a host must have: {role: media}. With a list, any one entry must match.'),
  pick: pickSchema.optional().describe("Number of matching hosts to affect: one, all, 2, 50%. The run's seed selects them."),
  recoverWithin: positiveDurationSchema.optional().describe('Time after healing within which the steady state must return. Default: 1m.'),
  search: z
    .strictObject({ for: positiveDurationSchema.optional(), pick: pickSchema.optional() })
    .optional()
    .describe(
      'Repeats the fault with increasing severity until the service does not recover: doubles the duration up to `for`, or adds one host up to `pick`.',
    ),
};

export const faultScheduleSections = {
  scouts: z.int().min(0).max(1000).optional().describe('Number of scouts that must have joined before the load starts.'),
  steady: conditionsSchema.optional().describe('The steady state: thresholds that must be met before each fault, and again after it.'),
  steadyOver: durationSchema
    .refine((ms) => ms >= 1000 && ms <= 60_000, 'must be from 1s to 1m')
    .prefault('5s')
    .describe('Length of the recent interval over which the steady state is evaluated.'),
  stopConditions: conditionsSchema
    .optional()
    .describe('Thresholds that must hold over the last seconds. The first that fails heals all faults and stops the load (exit code 99).'),
  stopWindow: durationSchema
    .refine((ms) => ms >= 2000 && ms <= 60_000 && ms % 1000 === 0, 'must be whole seconds from 2s to 1m')
    .optional()
    .describe('Length of the recent interval over which the stop conditions are evaluated. Default: 5s.'),
};

/** `typeFields` holds the options schema of each fault type, by name. */
export function faultsSchemaOf(typeFields: Readonly<Record<string, z.ZodType>>): z.ZodType {
  const fault = z.strictObject({ ...faultFields, ...typeFields });
  return z
    .union([z.record(nameSchema, fault), z.array(fault.extend({ name: nameSchema }))])
    .optional()
    .describe('Faults to inject while the load runs.');
}

export const policiesSchema = z.strictObject({
  onNodeLoss: z
    .union([
      z.enum(['reassign', 'fail']),
      z.strictObject({ tolerate: z.string().regex(/^\s*\d+(\.\d+)?\s*%\s*$/, 'must be a percentage such as 10%') }),
    ])
    .default('reassign'),
  onCoordinatorLoss: z.enum(['terminate', 'reelect']).default('terminate'),
});

/** Sections that have a single schema. They are parsed separately, so that an error in one does not hide those of the others. */
export const scalarSections = {
  name: z.string().min(1).max(100),
  description: z.string().default(''),
  deadline: positiveDurationSchema.optional().describe('Hard time limit for the whole run (exit code 115).'),
  setupTimeout: positiveDurationSchema
    .default(60_000)
    .describe('Time limit for the setup and for preparing meetings and data (exit code 100), and again for the teardown (101).'),
  warmUp: durationSchema.optional().describe('Time at the start of the run that thresholds and comparisons leave out.'),
  gracefulStop: durationSchema.default(10_000).describe('Time that endpoints get to finish at the end of the run.'),
  seed: z.int().min(0).max(0xffffffff).default(1).describe('Seed for all randomness in the run.'),
  policies: policiesSchema.prefault({}),
  tags: labelsSchema.default({}),
  shards: z
    .strictObject({ endpoints: z.int().min(1).max(10_000).optional(), meetings: z.int().min(1).max(10_000).optional() })
    .prefault({})
    .describe('Advanced: endpoints and meetings per shard, the unit that is reassigned when a node is lost.'),
  setup: hookSchema.optional().describe('HTTP requests that run once before the load. Their captures are available as ${setup.NAME}.'),
  teardown: hookSchema.optional().describe('HTTP requests that run once after the load, also if the run is aborted.'),
  meetings: meetingsSchema.optional(),
  total: z
    .strictObject({
      endpoints: z.int().min(1).max(10_000_000).optional().describe('Peak number of concurrent endpoints across all groups (--users).'),
      rate: z.number().positive().max(1_000_000).optional().describe('Peak arrivals per second across all groups (--rate).'),
      for: positiveDurationSchema.optional().describe('Duration of the load (--for).'),
    })
    .prefault({})
    .describe('Scales the load as a whole. Groups keep their proportions and shapes.'),
};

export const scenarioSchema = z.strictObject({
  ...scalarSections,
  variables: z.record(nameSchema, variableSchema).optional(),
  targets: z.record(nameSchema, targetSchema).optional(),
  data: z.record(nameSchema, dataSchema).optional(),
  values: z.record(nameSchema, namedValueSchema).optional(),
  groups: z.record(nameSchema, groupSchema),
  thresholds: z.record(z.string(), thresholdListSchema).optional(),
  faults: faultsSchemaOf({}),
  ...faultScheduleSections,
});

export const isName = (text: string): boolean => nameSchema.safeParse(text).success;
