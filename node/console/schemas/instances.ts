// Schemas of the cloud instances of a launch and of their cost.

import * as z from 'zod';
import { count, flag, ms, named, nullable, numeric, text, texts } from '../../results/schemas/builders.ts';
import { PLACEMENTS_MAX } from '../limits.ts';
import { problemViewSchema } from './problems.ts';
import { namedRequest } from './request.ts';

/** Enough for a list of about a hundred ssh hosts. */
const ARGUMENT_LENGTH_MAX = 4096;
const HOST = /^[A-Za-z0-9][A-Za-z0-9.:-]{0,252}$/;
const MAX_COST_USD = 1e9;

/** A command-line argument. It must not start with a dash, so that it cannot be parsed as a flag. */
const placement = z.string().min(1).max(ARGUMENT_LENGTH_MAX).regex(/^[^-]/);

export const instancesRequestSchema = namedRequest(
  'MachinesRequest',
  'The cloud instances to launch, in the syntax of `launch`.',
  z.strictObject({
    on: z.array(placement).max(PLACEMENTS_MAX).describe('CLOUD:REGION:TYPE=N or ssh:HOST,HOST, as with --on.'),
    mix: z.array(placement).max(PLACEMENTS_MAX).describe('CLOUD:REGION, as with --mix. An alternative to `on`.'),
    spotSharePercent: z.int().min(0).max(100).default(0).describe('Maximum percentage of spot capacity in a mix, as with --spot-percent.'),
    host: z
      .string()
      .regex(HOST)
      .nullable()
      .default(null)
      .describe('The address at which the instances reach this computer, as with --host. Null if they run on this computer.'),
    maxCostUsd: z
      .number()
      .positive()
      .max(MAX_COST_USD)
      .nullable()
      .default(null)
      .describe('Cost limit in US dollars, as with --max-cost. Null for no limit.'),
  }),
  { on: ['aws:eu-central-1:c7i.xlarge=4'], mix: [], spotSharePercent: 0, host: 'load.example.com', maxCostUsd: 5 },
);

export const agreedUsdSchema = z
  .number()
  .min(0)
  .optional()
  .describe('The cost that the user accepted, in US dollars. A more expensive launch is rejected.');

export const cloudListSchema = named(
  'CloudRows',
  'The available cloud providers.',
  z.array(
    named(
      'CloudRow',
      'A cloud provider.',
      z.strictObject({
        name: text('Provider name, as used in --on.'),
        summary: text('Description of the provider.'),
        hasSpot: flag('Whether the provider offers spot instances.'),
        regions: z
          .array(z.strictObject({ region: text('Region name.'), machineTypes: texts('Instance types with a known price.') }))
          .describe('Regions with known prices. Other regions are accepted, but their cost cannot be estimated.'),
        problem: nullable(problemViewSchema).describe(
          'The reason why the provider cannot be used, such as missing credentials. Null if it can.',
        ),
      }),
    ),
  ),
);

export const costViewSchema = named(
  'CostView',
  'The estimated cost, as computed by `plan --on`.',
  z.strictObject({
    vendors: z.array(
      named(
        'VendorCost',
        'The cost at one provider, in US dollars.',
        z.strictObject({
          cloud: text('Provider name.'),
          machines: count('Number of instances.'),
          machinesUsd: numeric('Cost of the instances and their disks.'),
          addressesUsd: numeric('Cost of public addresses.'),
          trafficUsd: numeric('Cost of traffic.'),
          totalUsd: numeric('Total cost.'),
        }),
      ),
    ),
    totalUsd: numeric('Total over all providers, in US dollars.'),
    worstUsd: nullable(numeric('The total if every instance runs for its maximum lifetime. Null if a price is missing.')),
    usdPerHour: numeric('Hourly cost, in US dollars.'),
    runMs: ms('Expected billed time of each instance.'),
    missing: texts('Items without a known price, which the total excludes.'),
    notes: texts('Further notes.'),
    lines: texts('The estimate as the terminal prints it.'),
  }),
);

export const instancesPlanSchema = named(
  'MachinesPlan',
  'The instances that a launch would provision.',
  z.strictObject({
    on: texts('The requested instances, or those chosen for the mix, as --on arguments.'),
    cost: nullable(costViewSchema).describe('Null if the arguments are invalid.'),
    problems: z.array(problemViewSchema).describe('Reasons why the launch would be rejected.'),
  }),
);

export const rerunRequestSchema = namedRequest('AgainRequest', 'Repeats a run.', z.strictObject({ agreedUsd: agreedUsdSchema }), {});
