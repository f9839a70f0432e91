// Who looks and what they may do: login, session, orders to the swarm.

import { z } from 'zod';
import { flag, named, nullable, text } from '../../../node/report/schemas/builders.ts';
import { FACTOR_MAX } from '../bounds.ts';
import { request } from './request.ts';

export const loginRequest = request(
  'LoginRequest',
  'A code from the terminal, the part of the link behind the #.',
  z.strictObject({ code: z.string().min(1).max(200).describe("an operator's code is good once, a reader's until it expires") }),
  { code: 'q0V9yq3r4nS7mZ1bX8cLtK2d' },
);

export const nothing = request('Nothing', 'No fields: {}.', z.strictObject({}), {});

export const isDone = named(
  'IsDone',
  'It was done, and there is nothing to tell.',
  z.strictObject({ ok: z.literal(true).describe('always true') }),
  {
    ok: true,
  },
);

export const sessionView = named(
  'SessionView',
  'Who is looking, at what.',
  z.strictObject({
    protocol: z.literal(1).describe('version of this API'),
    version: text('version of the program'),
    mode: z
      .enum(['watch', 'catapult'])
      .describe('watch: a running swarm, with a ticket or inside a run. catapult: no swarm yet; scenarios can be planned and started here'),
    swarmId: nullable(text('null = not known')),
    canSteer: flag("the console holds the operator's key, and this session may use it"),
    canStart: flag('this session may edit and start scenarios on this machine'),
    canShare: flag('this session may make links that only read'),
    watchesBecause: z
      .enum(['link', 'key'])
      .nullable()
      .describe("why it cannot steer: the link or token only reads, or this console has no operator's key; null = it can"),
  }),
  { protocol: 1, version: '0.1.0', mode: 'catapult', swarmId: null, canSteer: true, canStart: true, canShare: true, watchesBecause: null },
);

export const done = named(
  'Done',
  'It was done.',
  z.strictObject({
    command: text('the command that does the same in a terminal'),
    faultId: text('of the order break: the `id` among `faults` of the state').optional(),
  }),
  {
    command: 'quilt-swarm run my-service.yaml -n 2',
  },
);

const forRun = z
  .string()
  .min(1)
  .max(200)
  .optional()
  .describe('the run that is meant: refused when the console watches another by now; left out = the one that it watches');

const word = z.string().min(1).max(200);

export const orderRequest = request(
  'OrderRequest',
  'An order to the running swarm, signed with the key that the console holds; or, before there is a run, to what makes it.',
  z.discriminatedUnion('order', [
    z.strictObject({
      order: z.literal('interrupt').describe('ends what this console started last, as Ctrl-C in its terminal: also before it has a run'),
    }),
    z.strictObject({
      order: z.literal('stop').describe('ends the run'),
      runId: forRun,
      mode: z.enum(['drain', 'now']).describe('drain: endpoints leave as they would; now: they are cut off'),
    }),
    z.strictObject({
      order: z.literal('scale').describe('changes the load while it runs'),
      runId: forRun,
      group: z.string().min(1).max(200).describe('name of an endpoint group; * = all'),
      factor: z.number().min(0).max(FACTOR_MAX).describe('of the planned load, of the whole swarm: 1 = as planned, 0.5 = half of it'),
    }),
    z.strictObject({
      order: z.literal('break').describe('applies a fault now, whatever the steady state is; what the hosts did is in the state'),
      runId: forRun,
      fault: word.describe('a fault of the scenario, which takes none of the other fields; or a fault type'),
      options: z.string().min(1).max(4096).optional().describe('what a scenario has under the key of the type, as YAML or JSON text'),
      for: word.optional().describe('then it is healed: 30s'),
      where: z.record(word, word).optional().describe('labels that a host must have'),
      pick: word.optional().describe('how many of those: one, all, 2, 50%'),
    }),
    z.strictObject({
      order: z.literal('heal').describe('ends faults now; the timetable goes on'),
      runId: forRun,
      fault: word.optional().describe('its name; left out = all'),
    }),
  ]),
  { order: 'stop', mode: 'drain' },
  { order: 'scale', group: '*', factor: 0.5 },
  { order: 'break', fault: 'dependency', options: 'redis', for: '30s', where: { role: 'api' } },
  { order: 'heal' },
);

export const watchRequest = request(
  'WatchRequest',
  'Which run is watched, by everybody who looks at this console, where two go on.',
  z.strictObject({
    run: z
      .enum(['own', 'newest'])
      .describe('own: the one that this console started last, until that is over and another begins; newest: whoever started it'),
  }),
  { run: 'own' },
);

export const shareView = named(
  'ShareView',
  'A link that only reads.',
  z.strictObject({
    link: text('for a browser; good as often as it is used, until it expires'),
    command: text('the command that makes one in a terminal'),
  }),
  { link: 'http://127.0.0.1:7717/login#q0V9yq3r4nS7mZ1bX8cLtK2d', command: 'quilt-swarm console --share' },
);
