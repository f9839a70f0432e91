// The schema of a scenario file: every key with its type and description. Objects are strict, so a misspelled key is an
// error. Checks that span several keys (a threshold's metric, unique rows, the length of the run) are in validate/, and
// each endpoint type defines the schema of its `behavior:`. The JSON Schema for editors is generated from this file.

import * as z from 'zod';
import { isEncoding } from '../base/decode-text.ts';
import { assumptionsSchema } from '../plan/assumptions.ts';
import type { HostPick } from '../plan/fault-types.ts';
import { absoluteUrlSchema, callFields, linkFields, methodSchema, validateCall } from '../plan/http-call-schema.ts';
import { impairmentMixSchema } from '../plan/impairment.ts';
import { namedValueSchema } from '../plan/named-values.ts';
import {
  type DurationDistribution,
  durationSchema,
  headersSchema,
  positiveDurationSchema,
  secretSchema,
  statusesSchema,
  thinkSchema,
} from '../plan/option-schemas.ts';
import { scenarioSettingFields } from '../plan/run-settings.ts';
import { verifySchema } from '../plan/verify-schema.ts';
import { STREAM_POLICIES } from '../stats/delivery-account.ts';

/** Names are used as tag values, template names and file names. */
const nameSchema = z
  .string()
  .regex(/^[A-Za-z_][\w-]{0,62}$/, 'must be a name: letters, digits, _ and -, not starting with a digit, at most 63 characters');
const scalarSchema = z.union([z.string(), z.number(), z.boolean()]);
const labelsSchema = z.record(nameSchema, z.union([z.string(), z.number(), z.boolean()]).transform(String));

export const variableSchema = z.union([
  scalarSchema.describe('Short for {default: ...}.'),
  z.strictObject({
    default: scalarSchema.optional().describe('Default value, which also determines the type. It cannot contain `${...}`.'),
    description: z.string().nullish().describe('Free text for readers of the scenario.'),
    required: z.boolean().optional().describe('The variable must be passed, even if it has a default.'),
    secret: secretSchema,
    type: z
      .enum(['string', 'number', 'boolean'])
      .optional()
      .describe('Type of a variable that has no default. If omitted, the variable is a string.'),
  }),
]);

export const targetSchema = z
  .string()
  .min(1)
  .describe('Base URL or host:port, available as ${targets.NAME}. Load is sent only to the listed targets.');

export const dataSchema = z.strictObject({
  file: z
    .string()
    .min(1)
    .describe(
      'CSV or `.xlsx` file, relative to the scenario. It is distributed to all nodes with the ' +
        'scenario. It may have 2,000,000 rows, 16,384 columns and 48 MiB, or 256 MiB if it is sent ' +
        'with `--with`. A worksheet may have 64 MiB when decompressed.',
    ),
  unique: z
    .boolean()
    .default(false)
    .describe(
      'Gives every endpoint or iteration a different row, across all nodes and groups. Too few rows are ' +
        'an error before the run starts. Without it, rows are reused in rotation.',
    ),
  per: z
    .enum(['endpoint', 'iteration'])
    .optional()
    .describe('With `iteration`, each iteration takes a new row. By default, an endpoint keeps its row.'),
  order: z.enum(['sequential', 'random']).optional().describe('The order of the rows with `per: iteration`. The default is `sequential`.'),
  delimiter: z.string().length(1).optional().describe('Field separator of a CSV file. It is detected if omitted.'),
  encoding: z
    .string()
    .refine(isEncoding, { message: 'is not a known encoding; save the file as "CSV UTF-8", or name one such as windows-1252' })
    .optional()
    .describe('Character encoding of a CSV file that is not UTF-8 and has no byte order mark, such as `windows-1252` or `macintosh`.'),
  sheet: z.string().optional().describe('Worksheet to read. The default is the first sheet that is not hidden.'),
  secret: z
    .union([z.array(z.string()), z.record(z.string(), z.boolean())])
    .optional()
    .describe(
      'Columns whose values are redacted: `[badge]`, or `{ badge: true, key: false }`. For other columns, the name and the use decide.',
    ),
});

const meetingCallFields = {
  ...callFields,
  ...linkFields,
  url: absoluteUrlSchema.describe('Absolute URL of the request.'),
  timeout: positiveDurationSchema.default(10_000).describe('Time limit for the request.'),
  rate: z
    .number()
    .positive()
    .max(10_000)
    .default(50)
    .describe('Requests per second for each worker, which has at most 20 of them in flight.'),
};

export const provisionSchema = z
  .strictObject({
    ...meetingCallFields,
    method: methodSchema.default('POST').describe('HTTP method.'),
    expect: statusesSchema.default([[200, 299]]).describe('Statuses that count as success.'),
  })
  .superRefine(validateCall);

export const teardownSchema = z
  .strictObject({
    ...meetingCallFields,
    method: methodSchema.default('DELETE').describe('HTTP method.'),
    expect: statusesSchema
      .default([
        [200, 299],
        [404, 404],
        [410, 410],
      ])
      .describe('Statuses that count as success.'),
  })
  .superRefine(validateCall);

const CALLS_MAX = 20;
const oneOrMore = <T extends z.ZodType>(call: T) => z.union([call, z.array(call).min(1).max(CALLS_MAX)]);

/** The type `http` validates the steps. */
const hookStepsSchema = z.array(z.unknown()).min(1);
const hookSchema = z.union([
  hookStepsSchema,
  z.strictObject({
    requests: hookStepsSchema.describe('The steps, as in `requests` of the type `http`.'),
    baseUrl: z.string().optional().describe('Prefix for URLs that start with /.'),
    headers: headersSchema.optional().describe('Headers sent with every request.'),
    timeout: positiveDurationSchema.optional().describe('Time limit for each request. Default: 30s.'),
    ...linkFields,
  }),
]);

const switchableVerifySchema = verifySchema.extend({
  enabled: z
    .boolean()
    .optional()
    .describe('`false` switches verification off, together with the thresholds on `meeting_` metrics. Set it from a variable.'),
});

export const meetingsSchema = z.strictObject({
  count: z.int().min(1).max(1_000_000).describe('Number of meetings. They are numbered from 0.'),
  verify: z
    .union([z.boolean(), switchableVerifySchema])
    .transform((value) => {
      if (typeof value === 'boolean') return value && verifySchema.parse({});
      const { enabled = true, ...options } = value;
      // Unlike `false`, null also switches off the thresholds that need verification.
      return enabled ? options : null;
    })
    .optional()
    .describe(
      'Verifies who hears whom, and how late. The `sip`, `h323` and `webrtc` members of each meeting ' +
        'take turns to send a short tone sequence, the speaker mark, which the others must hear.',
    ),
  provision: oneOrMore(provisionSchema)
    .optional()
    .describe(
      'HTTP requests that create one meeting. Omit it if the meetings already exist. Their captures are ' +
        'available as `${meeting.NAME}`. A request that gets no response, 5xx, 429 or 408 is tried up to ' +
        'four times. A failure ends the run before any load (exit 100).',
    ),
  teardown: oneOrMore(teardownSchema)
    .optional()
    .describe(
      'HTTP requests that delete one meeting when the run ends, even if the run was ' +
        'aborted. A failure is reported at the end (exit 101).',
    ),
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
    step: levelSchema
      .optional()
      .describe(
        'Level to jump to. Each worker starts about 100 endpoints immediately and the rest at about ' +
          '1,300 per second, or faster if needed to finish within one second.',
      ),
    spike: levelSchema
      .optional()
      .describe('Rises to this level during `over`, keeps it for the duration `for`, and returns during `over`.'),
    sawtooth: levelSchema
      .optional()
      .describe('Rises from `low` to this level during each `period` and then drops back to `low`. `times` is the number of periods.'),
    over: positiveDurationSchema.optional().describe('Duration of a `ramp`, or of each edge of a `spike`.'),
    for: durationSchema.optional().describe('Duration of a `step`, or of the peak of a `spike`.'),
    low: levelSchema.optional().describe('Lowest level of a `sawtooth`. The default is the previous level.'),
    period: positiveDurationSchema.optional().describe('Duration of one tooth.'),
    times: z.int().min(1).max(1000).optional().describe('Number of teeth.'),
    name: z
      .string()
      .regex(/^[A-Za-z0-9][\w-]{0,39}$/, 'must be up to 40 letters, digits, hyphens and underscores')
      .optional()
      .describe('Names the stage in the results, and for thresholds such as `http_req_duration{stage:NAME}`. The default is its kind.'),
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
    .describe(
      'Arrivals per second (open model) at 100% of the shape. Each session lasts for `stay`. Without it, `http` and `script` run their journey once.',
    ),
  arrivals: z
    .enum(['even', 'poisson'])
    .default('even')
    .describe('Whether the arrivals of a `rate` are evenly spaced or follow a Poisson process.'),
  start: levelSchema.default(0).describe('Level before the first stage.'),
  shape: z
    .array(stageSchema)
    .min(1)
    .max(200)
    .describe(
      'Stages that run in sequence. Each has exactly one of `ramp`, `hold`, `step`, `spike` and `sawtooth`. ' +
        "A level is a number, or a percentage of the group's size that may exceed 100%.",
    ),
});

export const spreadSchema = z
  .union([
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
      }),
  ])
  .describe(
    'A duration or distribution, or `{ lognormal: { median: 20m, sigma: 0.5, max: 1h } }`, which is ' +
      'typical of real sessions. Its default `max` is the median times e^(3 × sigma).',
  );

export const groupSchema = z.strictObject({
  type: z.string().min(1).describe('The endpoint type, such as `http` or `sip`, or the path or package of a plug-in.'),
  description: z.string().default('').describe('Free text for readers of the scenario.'),
  perMeeting: z.int().min(1).max(100_000).optional().describe("Endpoints per meeting. The number of meetings then sets the group's size."),
  meetings: z
    .enum(['round-robin', 'fill', 'none'])
    .optional()
    .describe(
      'How endpoints are assigned to meetings. `round-robin` assigns one to each meeting in turn. `fill` fills one meeting before ' +
        'the next and requires `perMeeting`. The default is `round-robin` with `perMeeting` and `none` without it.',
    ),
  load: loadSchema.describe('The load profile, as a total for the whole swarm, with at most 5,000,000 sessions. A `k6` group has none.'),
  behavior: z.unknown().optional().describe('What each endpoint does. The keys depend on the endpoint type.'),
  stay: spreadSchema.optional().describe('Duration of one session. With load.endpoints, an endpoint then leaves and rejoins (churn).'),
  pause: spreadSchema.optional().describe('Time between two sessions of an endpoint. It cannot be combined with `load.rate`.'),
  constraints: labelsSchema
    .default({})
    .describe(
      'Labels that a node must have to run this group, such as `{ region: eu }`. If no node matches, the run does not start (exit 113).',
    ),
  tags: labelsSchema.default({}).describe('Tags added to every sample of the group, in addition to `group`.'),
  impairment: impairmentMixSchema.optional(),
  data: z
    .union([z.string(), z.array(z.string()).min(1).max(16)])
    .optional()
    .describe(
      'Name of a table under data:, or a list of names. The columns are available as ${data.COLUMN}. ' +
        '${data.TABLE.COLUMN} works too, and is required for a column that several of the tables have.',
    ),
  gracefulStop: durationSchema.optional().describe("Overrides the scenario's `gracefulStop`."),
  assume: assumptionsSchema.optional().describe('Sizes and rates for planning the instances. They do not change the load.'),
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
    threshold: z.string().describe('An aggregation, an operator and a number. The operators are `<`, `<=`, `>`, `>=`, `==` and `!=`.'),
    abortOnFail: z
      .boolean()
      .default(false)
      .describe(
        'Aborts the run (exit 99) as soon as the threshold fails. It is evaluated once per second, over ' +
          'the whole run so far. To react to the last seconds, use a stop condition.',
      ),
    delayAbortEval: durationSchema.default(0).describe('Time after the start of the load during which the threshold cannot abort the run.'),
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
  at: durationSchema.optional().describe('Injection time, measured from the start of the load.'),
  after: z
    .union([z.string(), conditionsSchema])
    .optional()
    .describe(
      'With a fault name, waits until that fault has been healed, and then until the steady state has returned and held ' +
        'for 10 s, or its `recoverWithin` expires. With thresholds, injects when they first hold.',
    ),
  during: z.string().optional().describe('Injects while that fault is in effect, without checking the steady state.'),
  wait: durationSchema
    .optional()
    .describe('Additional delay after the `after` trigger, or the offset from the start of the `during` fault.'),
  for: positiveDurationSchema.optional().describe('Duration, after which the fault is healed. Not allowed for instantaneous faults.'),
  where: z
    .union([hostLabelsSchema, z.array(hostLabelsSchema).min(1).max(32)])
    .optional()
    .describe('Labels that a host must have. By default, every host is eligible. Every scout has the label `host`.'),
  pick: pickSchema
    .optional()
    .describe(
      "How many of the eligible hosts are affected. The choice depends on the run's seed and the host names, and a " +
        'percentage is rounded up. The default is `one`, or `all` for client network faults.',
    ),
  recoverWithin: positiveDurationSchema
    .optional()
    .describe(
      'Time after healing within which the steady state must return, and in which the default thresholds still excuse failures. The default is one minute.',
    ),
  search: z
    .strictObject({
      for: positiveDurationSchema.optional().describe('The longest duration to try.'),
      pick: pickSchema.optional().describe('The largest number or percentage of hosts to try.'),
    })
    .optional()
    .describe(
      'Repeats the fault with increasing severity until the service fails to recover. Each round ' +
        'doubles the duration up to `search.for`, or adds one host up to `search.pick`.',
    ),
};

export const faultScheduleSections = {
  scouts: z.int().min(0).max(1000).optional().describe('Number of scouts that must join before the load starts.'),
  steady: conditionsSchema.optional().describe('The steady state: thresholds that must be met before each fault, and again after it.'),
  steadyWindow: durationSchema
    .refine((ms) => ms >= 1000 && ms <= 60_000, 'must be from 1s to 1m')
    .prefault('5s')
    .describe('Length of the sliding window over which `steady` is evaluated, from 1s to 1m.'),
  stopConditions: conditionsSchema
    .optional()
    .describe('Thresholds that must hold over the last seconds. The first that fails heals all faults and stops the load (exit code 99).'),
  stopWindow: durationSchema
    .refine((ms) => ms >= 2000 && ms <= 60_000 && ms % 1000 === 0, 'must be whole seconds from 2s to 1m')
    .optional()
    .describe(
      'Length of the sliding window over which `stopConditions` is evaluated, in whole seconds from 2s to 1m. ' +
        'The default is 5s, which is also the minimum for a condition on the media of calls.',
    ),
};

/** `typeFields` holds the options schema of each fault type, by name. */
export function faultsSchemaOf(typeFields: Readonly<Record<string, z.ZodType>>): z.ZodType {
  const fault = z.strictObject({ ...faultFields, ...typeFields });
  return z
    .union([z.record(nameSchema, fault), z.array(fault.extend({ name: nameSchema.describe('Name of the fault, if `faults` is a list.') }))])
    .optional()
    .describe('Faults to inject while the load runs.');
}

export const policiesSchema = z.strictObject({
  onNodeLoss: z
    .union([
      z.enum(['reassign', 'fail']),
      z.strictObject({
        tolerate: z
          .string()
          .regex(/^\s*\d+(\.\d+)?\s*%\s*$/, 'must be a percentage such as 10%')
          .describe(
            'The endpoints are not restarted. The run ends (exit 97) if more than this percentage of the planned sessions is lost.',
          ),
      }),
    ])
    .default('reassign')
    .describe(
      'What happens to the endpoints of a lost node. With `reassign`, the other nodes restart them, at no more ' +
        'than the highest start rate of the load profile. `fail` ends the run (exit 97).',
    ),
  onCoordinatorLoss: z
    .enum(['terminate', 'reelect'])
    .default('terminate')
    .describe(
      'What happens when the coordinator is lost. With `terminate`, the load stops and a successor ' +
        'writes the verdict (exit 112). With `reelect`, the run continues under the successor. A ' +
        'coordinator that is lost before the load starts is always replaced.',
    ),
});

/** Sections that have a single schema. They are parsed separately, so that an error in one does not hide those of the others. */
export const scalarSections = {
  name: z.string().min(1).max(100).describe('Name of the run and of its folder, up to 100 characters.'),
  description: z.string().default('').describe('Free text for readers of the scenario.'),
  deadline: positiveDurationSchema
    .optional()
    .describe(
      'Time limit for the whole run (exit 115), which each machine enforces. The default is the sum of `setupTimeout`, the planned ' +
        'load, the longest `gracefulStop` and 2 minutes, with `setupTimeout` once more if there is a teardown. ' +
        'Commands that wait for machines add `--join-within` to the default.',
    ),
  setupTimeout: positiveDurationSchema
    .default(60_000)
    .describe(
      'Time limit for the setup, provisioning meetings and starting external ' +
        'programs (exit 100), and again for the teardown (exit 101).',
    ),
  warmUp: durationSchema
    .optional()
    .describe(
      'Time at the start of the run that thresholds and comparisons leave out. It must leave at least 2 s of load. ' +
        'The default thresholds excuse it like a fault. Tables and charts still cover the whole run, and `size` ignores it.',
    ),
  gracefulStop: durationSchema.default(10_000).describe('Time that endpoints are given to shut down gracefully.'),
  seed: z
    .int()
    .min(0)
    .max(0xffffffff)
    .default(1)
    .describe('Random seed. The same seed and file produce the same arrivals, session lengths, pauses, think times and random values.'),
  policies: policiesSchema.prefault({}).describe('How the run reacts when a node fails.'),
  tags: labelsSchema.default({}).describe('Tags added to every sample of the run and to its summary.'),
  ...scenarioSettingFields,
  shards: z
    .strictObject({
      endpoints: z
        .int()
        .min(1)
        .max(10_000)
        .optional()
        .describe(
          'Endpoints per shard. By default, a shard has at most 50 endpoints and needs at most half a core, and ' +
            'each group is split so that every expected node receives about four of its shards.',
        ),
      meetings: z.int().min(1).max(10_000).optional().describe('Meetings per shard. The default is at most 25.'),
    })
    .prefault({})
    .describe(
      'Advanced: endpoints and meetings per shard, the unit that is reassigned when a node is ' +
        'lost. Shards are made larger if there would be more than 4,096.',
    ),
  setup: hookSchema
    .optional()
    .describe(
      'Steps of an `http` journey that run once in the swarm before the load, and are not measured. Their captures ' +
        'are available as `${setup.NAME}`, up to 1 MiB in total. A failure ends the run (exit 100).',
    ),
  teardown: hookSchema
    .optional()
    .describe(
      'Steps of an `http` journey that run once after the load, even if the run is aborted. The statuses 404 and ' +
        '410 count as success. If their node is lost, another one runs them from the start.',
    ),
  meetings: meetingsSchema.optional().describe('Conferences or other resources that endpoints share.'),
  total: z
    .strictObject({
      endpoints: z.int().min(1).max(10_000_000).optional().describe('Peak number of concurrent endpoints across all groups (--users).'),
      meetings: meetingsSchema.shape.count.optional().describe('Replaces `meetings.count`. Each meeting keeps its members (--meetings).'),
      rate: z.number().positive().max(1_000_000).optional().describe('Peak arrivals per second across all groups (--rate).'),
      for: positiveDurationSchema.optional().describe('Duration of the load (--for).'),
    })
    .prefault({})
    .describe('Scales the load as a whole. Groups keep their proportions and shapes.'),
};

export const defaultThresholdsSchema = z
  .record(z.string(), z.union([z.string(), z.literal(false)]))
  .optional()
  .describe(
    'Replaces the default thresholds `lost_sessions`, `failed_requests`, `downtime` and `broken_requests`, such as ' +
      '`downtime{group:viewers}: rate<50%`. The value `off` switches one off.',
  );

export const scenarioSchema = z.strictObject({
  ...scalarSections,
  variables: z
    .record(nameSchema, variableSchema)
    .optional()
    .describe('Values that can change between runs, available as `${vars.NAME}`. A plain value is short for `{ default: VALUE }`.'),
  targets: z
    .record(nameSchema, targetSchema)
    .optional()
    .describe(
      'The URLs or `host:port` addresses that may receive load, available as `${targets.NAME}`. `HOST:*` allows every ' +
        'port. Nodes refuse any host that the scenario does not name, and compare hosts as strings.',
    ),
  data: z.record(nameSchema, dataSchema).optional().describe('Tables of test data, which groups select with their key `data`.'),
  values: z
    .record(nameSchema, namedValueSchema)
    .optional()
    .describe('Generated values, tokens and signatures, available as `${values.NAME}`.'),
  groups: z
    .record(nameSchema, groupSchema)
    .describe(
      'One or more groups of endpoints with the same type, behavior and load profile. Exactly one of ' +
        '`load.endpoints`, `load.rate` and `perMeeting` sets the size of a group.',
    ),
  thresholds: z
    .record(z.string(), thresholdListSchema)
    .optional()
    .describe(
      'Pass and fail criteria by metric and optional tags, such as `http_req_duration{name:login}: ' +
        'p(95)<300`. Each is an expression, a map, or a list of these. A failed threshold fails the run ' +
        '(exit 99), and so does one on a trend, rate or gauge without samples.',
    ),
  defaultThresholds: defaultThresholdsSchema,
  faults: faultsSchemaOf({}),
  ...faultScheduleSections,
});

export const NOT_A_NAME = 'must be a name: letters, digits, _ and -, at most 63 characters';
export const isName = (text: string): boolean => nameSchema.safeParse(text).success;
