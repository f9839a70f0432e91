// Schemas of what a command adds to the summary after its run has ended: the result of the regression gate, or the
// capacity that a search found.

import * as z from 'zod';
import { count, flag, named, nullable, numeric, rows, text } from './builders.ts';
import { metricUnitSchema } from './metrics.ts';

export const gateSummarySchema = named(
  'GateSummary',
  'The budgets of --max-worse and --budget, evaluated against a baseline.',
  z.strictObject({
    baseline: text('Name of the baseline.'),
    budgets: rows('The worst result comes first.', {
      what: text('A selector, or the name of a request or stream with its statistic.'),
      budget: text('The allowed change, such as <+10%.'),
      unit: metricUnitSchema,
      first: nullable(numeric('The value of the baseline, in `unit`. Null if there are no samples.')),
      second: nullable(numeric('The value of this run, in `unit`. Null if there are no samples.')),
      limit: nullable(numeric('The value that this run was allowed to reach, in `unit`.')),
      state: z.enum(['met', 'failed', 'undecided']).describe('failed: the budget is exceeded, or its metric has no samples.'),
      message: text('Why the budget failed or is undecided. Absent if it is met.').optional(),
    }),
  }),
);

export const capacitySummarySchema = named(
  'CapacitySummary',
  'The result of a capacity search. size.json has its steps.',
  z.strictObject({
    unit: z.enum(['endpoints', 'rate']).describe('Whether a load counts concurrent endpoints or arrivals per second.'),
    load: nullable(numeric('The highest load that held. Null if none did.')),
    meetings: count('For a search by meetings: the number of meetings at that load.').optional(),
    isConfirmed: flag('Whether that load held for the full confirmation time, with enough samples.'),
  }),
);
