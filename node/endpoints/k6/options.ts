// Schema of `behavior:` for groups with `type: k6`, and what k6 reports about the script. The script itself sets the
// load, the duration and its thresholds.

import * as z from 'zod';
import type { MetricDeclaration } from '../../stats/stats-types.ts';
import type { Threshold } from '../../stats/threshold-syntax.ts';
import { isK6Flag } from './flags.ts';

export const optionsSchema = z.strictObject({
  script: z.string().min(1).describe('The k6 script, relative to the scenario.'),
  targets: z.array(z.string().min(1)).min(1).describe('URLs or `host:port` addresses that the script sends load to.'),
  environment: z
    .record(z.string().regex(/^[A-Za-z_]\w*$/), z.string())
    .default({})
    .describe(
      'The variables that the script reads from `__ENV`. Of the rest of the environment, it sees only `PATH`, ' +
        "`TMPDIR`, `TZ`, `SSL_CERT_FILE`, `SSL_CERT_DIR` and Go's memory and CPU settings.",
    ),
  flags: z
    .array(z.string().refine(isK6Flag, 'must be a flag of k6 from quilt-swarm run --help, written as --name or --name=value'))
    .optional()
    .describe(
      'Flags of k6 run, such as --vus=10, which override the options of the script. The path of --config is relative to the script.',
    ),
  preinstalled: z.boolean().default(false).describe('Lets a launch proceed although its check finds no k6 on the instances.'),
  costMillicores: z
    .number()
    .positive()
    .max(64_000)
    .default(0.5)
    .describe('CPU cost of one busy virtual user in thousandths of a core, for planning the number of nodes.'),
});

/** The same on every machine, and part of the plan hash, so it holds no absolute path and no time. */
export interface K6Test {
  /** SHA-256 of the contents of the script and its files. */
  readonly hash: string;
  readonly vusMax: number;
  /** When the last scenario starts no more iterations. */
  readonly durationMs: number;
  /** How much longer iterations may take to finish. */
  readonly gracefulStopMs: number;
  readonly hasSetup: boolean;
  readonly hasTeardown: boolean;
  readonly hasHandleSummary: boolean;
  /** The script's own metrics. */
  readonly metrics: readonly MetricDeclaration[];
  readonly thresholds: readonly Threshold[];
}

/** What else is known about the script. It follows from the sources and the flags, so it is not part of the plan hash. */
export interface K6Details {
  /** The keys of `options.thresholds`. One without expressions only adds a metric to k6's summary. */
  readonly selectors: readonly string[];
  readonly trendStats: readonly string[];
  readonly timeUnit: string;
  /** The names that the script reads from `__ENV`. */
  readonly variables: readonly string[];
  /** The error statuses that the script's checks expect. */
  readonly checkedStatuses: readonly number[];
  readonly busyVus: number;
  /** Options that have no effect, or another one than in plain k6. */
  readonly warnings: readonly string[];
}

export interface K6Options extends z.output<typeof optionsSchema> {
  /** Set by `resolve`. */
  readonly test?: K6Test;
  readonly details?: K6Details;
}
