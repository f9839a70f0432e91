// Helpers for scenario and plan tests: endpoint types that only declare their options and metrics, shortcuts for valid
// scenarios, and random load shapes.

import { z } from 'zod';
import { ok } from '../../node/base/errors.ts';
import { renderProblems } from '../../node/base/yaml/problems.ts';
import { type LoadStage, segmentsOf } from '../../node/plan/load-profile.ts';
import type { ValidGroup, ValidScenario } from '../../node/plan/scenario-types.ts';
import type { EndpointKind } from '../../node/scenario/endpoint-kind.ts';
import { NO_FILES, type ScenarioFiles } from '../../node/scenario/endpoint-kind.ts';
import { parseScenario } from '../../node/scenario/parse.ts';
import { fc } from './fast-check.ts';

/** Mock `http` and `exec` types with the minimum that validation needs. */
export const mockEndpointKinds: readonly EndpointKind[] = [
  {
    type: 'http',
    options: z.strictObject({ url: z.string(), wait: z.number().optional(), captures: z.record(z.string(), z.string()).optional() }),
    metrics: [
      { name: 'http_req_duration', kind: 'trend', unit: 'ms', help: '', tags: ['name'] },
      { name: 'http_req_failed', kind: 'rate', unit: 'percent', help: '' },
      { name: 'http_reqs', kind: 'counter', unit: 'count', help: '' },
    ],
    targets: (options: { url: string }) => [options.url],
    clientFaults: ['cut'],
    costMillicores: () => 2,
  },
  {
    type: 'exec',
    options: z.strictObject({ program: z.string() }),
    check: ({ program }: { program: string }, environment) =>
      environment.fileExists(program)
        ? []
        : [{ code: 'QUILT_EXEC', message: `there is no ${program}`, hint: 'paths are relative', key: 'program' }],
    metrics: [{ name: 'calls', kind: 'gauge', unit: 'count', help: '' }],
    targets: () => [],
    costMillicores: () => 0.5,
  },
];

/** Returns an in-memory scenario folder with the given files. */
export const filesOf = (files: Readonly<Record<string, string | Uint8Array>>): ScenarioFiles => ({
  ...NO_FILES,
  read: (path) => (files[path] === undefined ? NO_FILES.read(path) : ok(Buffer.from(files[path]))),
  fileExists: (path) => files[path] !== undefined,
});

export function parsed(text: string, variables: Readonly<Record<string, string>> = {}, files: ScenarioFiles = NO_FILES): ValidScenario {
  const result = parseScenario(text, 'scenario.yaml', { endpointTypes: mockEndpointKinds, variables, files });
  if (!result.ok) throw new Error(renderProblems(result.problems));
  return result.value;
}

/** Returns the problem lines that a user would see, or an empty array if the scenario is valid. */
export function problemLines(text: string, variables: Readonly<Record<string, string>> = {}, files: ScenarioFiles = NO_FILES): string[] {
  const result = parseScenario(text, 'scenario.yaml', { endpointTypes: mockEndpointKinds, variables, files });
  return result.ok ? [] : renderProblems(result.problems).split('\n').slice(0, -1);
}

/** Builds a single-group scenario directly, without parsing text. */
export function scenarioOf(group: Partial<ValidGroup> & Pick<ValidGroup, 'load'>, overrides: Partial<ValidScenario> = {}): ValidScenario {
  const fullGroup: ValidGroup = {
    name: 'viewers',
    index: 0,
    type: 'http',
    description: '',
    behavior: {},
    perMeeting: 0,
    meetings: null,
    stay: null,
    pause: null,
    constraints: {},
    tags: {},
    data: null,
    dataRowFirst: 0,
    clientFaults: [],
    gracefulStopMs: 0,
    costMillicores: 1,
    connections: null,
    targets: [],
    ...group,
  };
  return {
    name: 'test',
    description: '',
    seed: 7,
    variables: {},
    targets: {},
    meetings: null,
    groups: [fullGroup],
    thresholds: [],
    policies: { onNodeLoss: { kind: 'reassign' }, onCoordinatorLoss: 'terminate' },
    deadlineMs: 1_000_000,
    setupMsMax: 1000,
    gracefulStopMs: 0,
    shardEndpoints: 50,
    shardMeetings: 25,
    tags: {},
    files: [],
    notes: [],
    secrets: { values: [], variables: [], meeting: [], references: {}, ambiguous: [], marked: {}, tagValues: [], unredacted: {} },
    ...overrides,
  };
}

/** Generates multiples of 0.01 from 0 to `max`. */
export function hundredths(max: number): fc.Arbitrary<number> {
  return fc.integer({ min: 0, max: max * 100 }).map((count) => count / 100);
}

/** Integer and fractional levels, but none within rounding error of an integer, where the curve and its slots may legitimately disagree. */
const level = fc.oneof(fc.integer({ min: 0, max: 60 }), hundredths(60));
const lengthMs = fc.integer({ min: 1, max: 20_000 });

export const anyStage: fc.Arbitrary<LoadStage> = fc.oneof(
  fc.record({ kind: fc.constant('ramp' as const), to: level, overMs: lengthMs }),
  fc.record({ kind: fc.constant('hold' as const), forMs: lengthMs }),
  fc.record({ kind: fc.constant('step' as const), to: level, forMs: fc.integer({ min: 0, max: 20_000 }) }),
  fc.record({ kind: fc.constant('spike' as const), to: level, overMs: lengthMs, forMs: fc.integer({ min: 0, max: 5000 }) }),
  fc.record({ kind: fc.constant('sawtooth' as const), low: level, high: level, periodMs: lengthMs, times: fc.integer({ min: 1, max: 4 }) }),
);

/** Curves of one to six stages. */
export const anySegments = fc.array(anyStage, { minLength: 1, maxLength: 6 }).map((stages) => segmentsOf(stages));
