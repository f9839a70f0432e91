// Faults while the run lasts, and the types that can be ordered. What they did to people is part of the summary.

import { z } from 'zod';
import { count, flag, ms, named, nullable, text, texts } from '../../../node/report/schemas/builders.ts';

const HOST_STATES = ['cued', 'applied', 'healed', 'refused', 'stuck', 'unconfirmed'] as const;

export const faultRow = named(
  'FaultRow',
  'One time that a fault was due, or a fault of the scenario that is still to come.',
  z.strictObject({
    id: text('once in a run; of a fault by hand, what its order was answered'),
    name: text('of the fault'),
    type: text('its fault type'),
    text: text('what it does, in words'),
    isByHand: flag('somebody ordered it'),
    round: nullable(count('of a search, from 1')),
    when: text('as the scenario has it, in words'),
    where: text('which hosts it asks for, in words'),
    atMs: nullable(ms('when it was due, from T0; null = not yet')),
    forMs: ms('its length; 0 = it happens once'),
    state: z
      .enum(['waiting', 'skipped', 'done', ...HOST_STATES])
      .describe('that of its most urgent host; skipped: no host was told to; done: it happened once'),
    isSteady: nullable(flag('the steady state came back afterwards; null = not known')),
    why: text('it was skipped, or the steady state did not come back; else empty'),
    hosts: z
      .array(
        z.strictObject({
          name: text('of the node'),
          state: z.enum(HOST_STATES).describe('stuck: it could not be healed; unconfirmed: the node was lost before it had said so'),
          text: text('what it did, in words'),
          commands: texts('that heal what is stuck: for a shell on that host, as root'),
        }),
      )
      .describe('the most urgent first'),
    hostsLeftOut: count('hosts beyond these'),
  }),
);

export const faultTypeList = named(
  'FaultTypeList',
  'What can be broken.',
  z.array(
    z.strictObject({
      type: text('its key in a scenario'),
      summary: text('what it does'),
      example: text('options that it takes, as YAML'),
      isMoment: flag('with these it happens once, and has no length'),
      isPlaced: flag('it says itself who is concerned, and takes no where or pick'),
      needsScout: flag('scouts carry it out'),
    }),
  ),
);
