// Schema of `behavior:` for a group with `type: exec`: the program, its settings, its metrics and its limits. The stdio
// protocol is defined in protocol.ts.

import * as z from 'zod';
import { commandSchema, environmentSchema } from '../../api/program-options.ts';
import { durationSchema, jsonSchema } from '../../plan/option-schemas.ts';

const metricSchema = z.strictObject({
  kind: z.enum(['trend', 'counter', 'rate', 'gauge']).describe('Metric kind, which determines the available aggregations.'),
  unit: z
    .enum(['ms', 'bytes', 'count', 'percent', 'bps', 'mos'])
    .default('count')
    .describe('Unit of the values. With `percent`, send a fraction: 0.75 means 75%.'),
  help: z.string().max(200).default('').describe('Description of the metric.'),
  tags: z
    .array(z.string().regex(/^[a-z_]\w{0,31}$/i, 'expected a name of at most 32 letters, digits and _'))
    .max(8)
    .default([])
    .describe('Names of the tags that samples may have.'),
});

export const optionsSchema = z.strictObject({
  command: commandSchema.describe(
    'The program and its arguments. No shell is used. Paths that start with `./` are ' +
      "distributed with the scenario. The program starts in the scenario's folder.",
  ),
  environment: environmentSchema.default({}).describe('Additional environment variables. Paths are handled as in `command`.'),
  settings: z
    .record(z.string(), jsonSchema)
    .default({})
    .describe('Arbitrary values that are passed in the `setup` message. Paths are handled as in `command`.'),
  targets: z
    .array(z.string().min(1))
    .min(1)
    .describe('The URLs or `host:port` addresses to which the program sends load. The program itself must keep to them.'),
  metrics: z
    .record(z.string().regex(/^[a-z][a-z0-9_]{1,63}$/, 'expected snake_case of 2 to 64 characters'), metricSchema)
    .default({})
    .describe('The metrics that the program reports, by name. A sample of any other metric is a protocol violation.'),
  endpointsPerProcess: z.int().min(1).max(100_000).default(1).describe('Maximum number of endpoints in one process.'),
  startTimeout: durationSchema.default(10_000).describe('Maximum time from process start to `ready`.'),
  heartbeat: durationSchema
    .default(10_000)
    .describe('Maximum time without output from a process. A longer silence is a protocol violation.'),
  linesPerSecondMax: z
    .int()
    .min(1)
    .max(100_000)
    .default(5000)
    .describe('Maximum lines per second over all endpoints of one process. More is a protocol violation.'),
  lineBytesMax: z
    .int()
    .min(256)
    .max(1024 * 1024)
    .default(16 * 1024)
    .describe('Maximum length of a line, in bytes.'),
  logBytesMax: z
    .int()
    .min(0)
    .max(100 * 1024 * 1024)
    .default(1024 * 1024)
    .describe('Maximum stderr bytes logged per process. The rest is dropped.'),
  costMillicores: z
    .number()
    .positive()
    .max(64_000)
    .default(50)
    .describe('CPU cost of one active endpoint, in thousandths of a core. It determines how many endpoints a node receives.'),
});

export type ExecOptions = z.output<typeof optionsSchema>;
