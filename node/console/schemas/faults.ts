// Schemas of the live fault state and of the available fault types. The impact of faults is part of the summary.

import * as z from 'zod';
import { count, flag, ms, named, nullable, text, texts } from '../../results/schemas/builders.ts';

const HOST_STATES = ['cued', 'applied', 'healed', 'refused', 'stuck', 'unconfirmed'] as const;

export const faultRowSchema = named(
  'FaultRow',
  'One injection of a fault, or a scenario fault that is not yet due.',
  z.strictObject({
    id: text('Unique within the run. For a manual injection, the `faultId` that the command returned.'),
    name: text('Fault name.'),
    type: text('Fault type.'),
    text: text('Description of the fault.'),
    isByHand: flag('Whether an operator injected the fault manually.'),
    round: nullable(count('Round of a search, starting at 1. Null outside a search.')),
    when: text('Description of the schedule in the scenario.'),
    where: text('Description of the host selection.'),
    atMs: nullable(ms('Time when the fault became due, relative to T0. Null if it is not yet due.')),
    forMs: ms('Duration, or 0 for an instantaneous fault.'),
    state: z
      .enum(['waiting', 'skipped', 'done', ...HOST_STATES])
      .describe('The most urgent host state. skipped: the fault was not dispatched to any host; done: an instantaneous fault was applied.'),
    isSteady: nullable(flag('Whether the steady state was restored afterwards. Null if unknown.')),
    why: text('The reason why the fault was skipped or not applied, or the steady state was not restored. Otherwise empty.'),
    hosts: z
      .array(
        z.strictObject({
          name: text('Node name.'),
          state: z.enum(HOST_STATES).describe('stuck: healing failed; unconfirmed: the node was lost before it confirmed healing.'),
          text: text('Description of the action on this host.'),
          commands: texts('Commands to run on the host if the fault is stuck there, or if its scout did not confirm healing.'),
        }),
      )
      .describe('Hosts, most urgent first.'),
    hostsLeftOut: count('Number of hosts omitted from `hosts`.'),
  }),
);

export const faultTypeListSchema = named(
  'FaultTypeList',
  'The available fault types.',
  z.array(
    z.strictObject({
      type: text('The key of the type in a scenario.'),
      summary: text('Description of the type.'),
      example: text('Example options, as YAML.'),
      isMoment: flag('Whether the fault is instantaneous with the example options.'),
      isPlaced: flag('Whether the type selects its own targets and accepts neither `where` nor `pick`.'),
      needsScout: flag('Whether scouts apply the fault.'),
    }),
  ),
);
