// Scenarios and runs of the folder that the console was started in (Catapult).

import { z } from 'zod';
import { DURATION_MS_MAX } from '../../../node/base/duration.ts';
import { count, flag, ms, named, nullable, numbers, numeric, text, texts, wallMs } from '../../../node/report/schemas/builders.ts';
import { exitCodeSchema } from '../../../node/report/schemas/summary.ts';
import { FILE_BYTES_MAX, NODES_MAX } from '../bounds.ts';
import { agreedUsd, costView, machinesPlan, machinesRequest } from './machines.ts';
import { problemView } from './problems.ts';
import { request } from './request.ts';

/** Of a scenario's text, in characters. */
export const SCENARIO_LENGTH_MAX = 256 * 1024;
const PATH_LENGTH_MAX = 1024;
const VALUE_LENGTH_MAX = 10_000;
const ADDRESS_LENGTH_MAX = 2000;

const base64Length = (bytes: number): number => 4 * Math.ceil(bytes / 3);

export const scenarioPath = z
  .string()
  .min(1)
  .max(PATH_LENGTH_MAX)
  .describe('relative to the folder of the console, in which it must lie; ends in .yaml or .yml');
const scenarioText = z.string().max(SCENARIO_LENGTH_MAX).describe('YAML');
const variables = z.record(z.string().max(PATH_LENGTH_MAX), z.string().max(VALUE_LENGTH_MAX)).default({}).describe('as -e NAME=VALUE');
const machines = machinesRequest.optional().describe('rented ones, instead of nodes on this computer');
const nodes = z.int().min(1).max(NODES_MAX).default(2).describe('local nodes that carry the load');

const endpoints = z.int().min(1).max(10_000_000);
const forMs = z.int().min(1).max(DURATION_MS_MAX);
export const totalRequest = z
  .strictObject({
    endpoints: endpoints.optional().describe('at once, over all groups, as --users'),
    rate: z.number().positive().max(1_000_000).optional().describe('arrivals a second, over all groups, as --rate'),
    forMs: forMs.optional().describe('length of the load, as --for; milliseconds'),
  })
  .optional()
  .describe('the load as a whole; what is left out is as the scenario has it');

const version = z
  .string()
  .min(1)
  .max(100)
  .optional()
  .describe('the etag that came with the text, or with the answer when it was saved: refused when the file has another text by now');

export const saveRequest = request(
  'SaveRequest',
  'A scenario to be written.',
  z.strictObject({ path: scenarioPath, text: scenarioText, version }),
  { path: 'my-service.yaml', text: 'name: my-service\n' },
);

export const planRequest = request(
  'PlanRequest',
  'A scenario to be looked at; its text need not be saved.',
  z.strictObject({ path: scenarioPath, text: scenarioText, variables, nodes, machines, total: totalRequest }),
  { path: 'my-service.yaml', text: 'name: my-service\n', variables: {}, nodes: 2 },
);

export const startRequest = request(
  'StartRequest',
  'A scenario to be run with a swarm on this computer, or on rented machines.',
  z.strictObject({ path: scenarioPath, version, variables, nodes, machines, total: totalRequest, agreedUsd }),
  { path: 'my-service.yaml', variables: { callers: '200' }, nodes: 2 },
);

export const newRequest = request(
  'NewRequest',
  'A scenario to be made for an address.',
  z.strictObject({
    path: scenarioPath,
    address: z
      .string()
      .min(1)
      .max(ADDRESS_LENGTH_MAX)
      .describe('of the service; http, https, ws, wss, sip, sips or h323 decides what people do there'),
    endpoints: endpoints.default(10).describe('people at once'),
    forMs: forMs.default(60_000).describe('length of the load; milliseconds'),
  }),
  { path: 'my-service.yaml', address: 'https://my-service.example/', endpoints: 50, forMs: 120_000 },
);

export const fileRequest = request(
  'FileRequest',
  "A file to be taken into the folder: a scenario, a table (CSV, .xlsx), or what another tool wrote, which becomes a scenario: a browser's HAR, a curl command, SIPp's XML.",
  z.strictObject({
    name: z
      .string()
      .min(1)
      .max(255)
      .optional()
      .describe('of the file, without a folder; left out = it has none, as a command that was pasted'),
    base64: z
      .string()
      .min(1)
      .max(base64Length(FILE_BYTES_MAX))
      .describe(`what is in it, in Base64; at most ${FILE_BYTES_MAX / 1024 ** 2} MiB before that`),
    path: scenarioPath.optional().describe('where the scenario goes; left out = named as the file, with a number where that is taken'),
    total: totalRequest,
  }),
  { name: 'visit.har', base64: 'eyJsb2ciOnt9fQ==' },
);

export const addedView = named(
  'AddedView',
  'What was added to the folder. Nothing was written over.',
  z.strictObject({
    path: nullable(text('of the scenario; null = it is none, but a table')),
    files: texts('all that were written, or were there already just so'),
    notes: texts('what was left out, guessed or must still be filled in; may hold hostile text'),
    command: nullable(
      text('the command that makes the same of that file in a terminal, where flags that notes speak of belong; null = none'),
    ),
  }),
  {
    path: 'visit.yaml',
    files: ['visit.yaml'],
    notes: ['left out: requests to ads.example; --keep HOST for one that is yours'],
    command: 'quilt-swarm new visit.yaml --from visit.har',
  },
);

export const scenarioRows = named(
  'ScenarioRows',
  'Scenarios in the folder of the console and in scenarios/ below it.',
  z.array(
    named(
      'ScenarioRow',
      'One of them.',
      z.strictObject({
        path: text('relative to the folder of the console'),
        name: text('as it names itself'),
        description: text('as it describes itself; empty = it does not'),
        isValid: flag('it has groups; whether it can run, a plan tells'),
      }),
    ),
  ),
);

const planGroup = z.strictObject({
  name: text('of the endpoint group'),
  type: text('endpoint type'),
  peak: count('most endpoints at one time'),
  cores: numeric('processor cores that they need'),
});

const planNode = z.strictObject({
  name: text('of the node'),
  shards: count('that it would own'),
  peak: count('most endpoints at one time'),
  cores: numeric('processor cores that they need'),
  capacityCores: numeric('that it has'),
});

export const planView = named(
  'PlanView',
  'What a scenario would do, or everything that is wrong with it.',
  z.discriminatedUnion('ok', [
    z.strictObject({
      ok: z.literal(false),
      problems: z.array(problemView),
      command: text('the command that says the same in a terminal'),
    }),
    z.strictObject({
      ok: z.literal(true),
      command: text('the command that says the same in a terminal'),
      start: text('the command that starts it'),
      variables: z.record(z.string(), z.string()).describe('values that the scenario declares, as it has them'),
      descriptions: z.record(z.string(), z.string()).describe('what the scenario says of them, where it does'),
      durationMs: ms('from T0 to the end of the load'),
      endpointCount: count('endpoint lives'),
      activeMax: count('most endpoints at one time'),
      meetingCount: count('meetings'),
      shardCount: count('shards'),
      total: z
        .strictObject({
          endpoints: nullable(numeric('at once, at the highest point of the shapes; null = all groups have a rate')),
          rate: nullable(numeric('arrivals a second, likewise; null = no group has a rate')),
          forMs: ms('length of the load'),
        })
        .describe('the load as a whole: what `total` of a request changes'),
      groups: z.array(planGroup),
      curve: z.strictObject({ stepMs: ms('between two points'), total: numbers('active endpoints') }).describe('the load over time'),
      nodesDefault: count('number of local nodes that quilt-swarm run starts for this plan without --nodes'),
      nodes: z.array(planNode).describe('who would carry what'),
      thresholds: texts('as they are written'),
      faults: texts('the timetable, a sentence for each fault; left out where there is none').optional(),
      targets: texts('hosts and ports that the load may go to'),
      unplaceable: texts('why some of the load has no place; empty = it fits'),
      machines: nullable(machinesPlan).describe('null where nothing is rented'),
    }),
  ]),
);

export const runId = z.strictObject({ id: z.string().min(1).max(255).describe('name of its folder, or latest') });

export const runRow = named(
  'RunRow',
  'One run in the folder of the console.',
  z.strictObject({
    id: text('name of its folder'),
    scenario: text('its name'),
    startedWallMs: nullable(wallMs('T0, or where there was none (yet), when it was started; null = not known')),
    durationMs: ms('of the load; 0 = not known yet'),
    verdict: z.enum(['pass', 'fail', 'tainted', 'running', 'unknown']).describe('unknown: there is no report, and nobody is at work on it'),
    exitCode: nullable(exitCodeSchema),
    reason: text('the first reason of the verdict; empty = none'),
    isKept: flag('it is known how it was started, so that it can be started again'),
  }),
  {
    id: '2026-11-28T10-00-00-my-service',
    scenario: 'my-service',
    startedWallMs: 1795860000000,
    durationMs: 60000,
    verdict: 'fail',
    exitCode: 99,
    reason: 'http_req_failed: rate<0.01 was not met: 3.1 %',
    isKept: true,
  },
);

export const runRows = named('RunRows', 'Runs in the folder of the console, newest first.', z.array(runRow));

export const startedRun = named(
  'StartedRun',
  'The run that this console started last: what a script asks until isRunning is false.',
  z.strictObject({
    isRunning: flag('its process lives'),
    run: nullable(runRow),
    complaint: nullable(text('what it said when it ended without a report, for operators; null = it did not')),
  }),
);

export const againView = named(
  'AgainView',
  'How a run was started.',
  z.strictObject({
    command: text('its whole command'),
    request: startRequest.describe("as Catapult's form has it"),
    more: texts('words of the command that the form has no field for; starting again keeps them'),
    isChanged: flag("the scenario's file is another than that run had, or gone"),
    cost: nullable(costView).describe('null where nothing is rented, or cannot be reckoned now'),
    problems: z.array(problemView).describe('why it would be refused now'),
  }),
);
