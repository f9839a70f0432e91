// Schema of `behavior:` for a group with `type: exec`: the program, its settings, its metrics and its limits. The stdio
// protocol is defined in protocol.ts.

import { z } from 'zod';
import { durationSchema, jsonSchema } from '../../plan/option-schemas.ts';

const metricSchema = z.strictObject({
  kind: z.enum(['trend', 'counter', 'rate', 'gauge']),
  unit: z.enum(['ms', 'bytes', 'count', 'percent', 'bps', 'mos']).default('count'),
  help: z.string().max(200).default(''),
  tags: z
    .array(z.string().regex(/^[a-z_]\w{0,31}$/i, 'expected a name of at most 32 letters, digits and _'))
    .max(8)
    .default([]),
});

export const optionsSchema = z.strictObject({
  command: z
    .array(z.string().min(1))
    .min(1)
    .max(100)
    .describe('Program and arguments, run without a shell. Paths are relative to the scenario folder.'),
  environment: z.record(z.string().regex(/^[A-Za-z_]\w*$/), z.string()).default({}),
  settings: z.record(z.string(), jsonSchema).default({}).describe('Passed to the program unchanged in the `setup` message.'),
  targets: z.array(z.string().min(1)).min(1).describe('host:port or URLs that the program sends load to.'),
  metrics: z
    .record(z.string().regex(/^[a-z][a-z0-9_]{1,63}$/, 'expected snake_case of 2 to 64 characters'), metricSchema)
    .default({})
    .describe('Metrics that the program reports. A sample of any other metric is a protocol violation.'),
  endpointsPerProcess: z.int().min(1).max(100_000).default(1),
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
    .default(16 * 1024),
  logBytesMax: z
    .int()
    .min(0)
    .max(100 * 1024 * 1024)
    .default(1024 * 1024)
    .describe('Maximum stderr bytes logged per process. The rest is dropped.'),
  costMillicores: z.number().positive().max(64_000).default(50).describe('CPU that one active endpoint needs, in millicores.'),
});

export type ExecOptions = z.output<typeof optionsSchema>;
