// Schema of `behavior:` for groups with `type: k6`, and what k6 reports about the script. The script itself sets the
// load, the duration and its thresholds.

import { z } from 'zod';
import type { MetricDeclaration } from '../../stats/stats-types.ts';
import type { Threshold } from '../../stats/threshold-syntax.ts';

export const optionsSchema = z.strictObject({
  script: z.string().min(1).describe('The k6 script, relative to the scenario.'),
  targets: z.array(z.string().min(1)).min(1).describe('URLs or host:port addresses that the script sends load to.'),
  environment: z
    .record(z.string().regex(/^[A-Za-z_]\w*$/), z.string())
    .default({})
    .describe('The variables that the script reads from __ENV. It sees no others.'),
  preinstalled: z.boolean().default(false).describe('The instances of a launch have k6 on their PATH, so --with need not send it.'),
  costMillicores: z.number().positive().max(64_000).default(0.5).describe('CPU that one virtual user needs, in millicores.'),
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

export interface K6Options extends z.output<typeof optionsSchema> {
  /** Set by `resolve`. */
  readonly test?: K6Test;
}
