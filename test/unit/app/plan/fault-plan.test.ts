// Tests fault configuration before anything is injected: parsing and validating the fault schedule, planning it against
// scout files, and building commands for manual faults.

import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { buildBreakCommand, buildHealCommand, exampleText } from '../../../../node/app/faults/fault-commands.ts';
import { type KnownHost, planFaults } from '../../../../node/app/plan/fault-plan.ts';
import { renderFaultPlan } from '../../../../node/app/plan/fault-plan-view.ts';
import type { Result } from '../../../../node/base/errors.ts';
import { renderProblem, renderProblems } from '../../../../node/base/yaml/problems.ts';
import { typeRowOf } from '../../../../node/console/server/fault-rows.ts';
import { isFaultCommand } from '../../../../node/faults/scheduler/log-messages.ts';
import { parseScoutFile } from '../../../../node/faults/scout/scout-file.ts';
import type { BreakRequest } from '../../../../node/plan/fault-format.ts';
import type { StatusView } from '../../../../node/runtime/control-handler.ts';
import { loadFaultTypes } from '../../../../node/runtime/registry/fault-registry.ts';
import { parseScenario } from '../../../../node/scenario/parse.ts';
import { mockEndpointKinds } from '../../../support/scenarios.ts';

const faultTypes = await loadFaultTypes();
const HEAD = `name: t
groups: { web: { type: http, load: { endpoints: 1, shape: [{ step: 100%, for: 10m }] }, behavior: { url: 'http://127.0.0.1:1' } } }
`;
const STEADY = 'steady: { http_req_failed: rate<0.01 }\n';

const parse = (text: string) => parseScenario(HEAD + text, 's.yaml', { endpointTypes: mockEndpointKinds, faultTypes });
const problemsOf = (result: Result<unknown>): string[] => (result.ok ? [] : result.problems.map((problem) => renderProblem(problem)));

function unwrap<T>(result: Result<T>): T {
  if (!result.ok) throw new Error(renderProblems(result.problems));
  return result.value;
}

describe('the fault schedule', () => {
  it('is omitted, and so does not affect the plan hash, when no faults are configured', () => {
    expect(unwrap(parse('faults:\nthresholds: { "host_cpu{any:label}": max<0.8 }'))).not.toHaveProperty('faultSchedule');
  });

  it('contains the times, hosts, searches and unmodified options', () => {
    const { faultSchedule } = unwrap(
      parse(`${STEADY}scouts: 2
faults:
  store: { at: 1m, for: 30s, dependency: redis, where: { rack: 7 }, recoverWithin: 10s, search: { pick: 50% } }
  zones: { after: store, wait: 20s, for: 5s, blip: { between: [a, b] }, search: { for: 1m } }
  busy: { after: { 'host_cpu{role:media}': avg>0.7 }, cut: 30% }
  node: { at: 2m, lose-node: }
thresholds: { 'fault_recovery{fault:store}': max<120s }`),
    );
    expect(faultSchedule).toMatchObject({ scoutsExpected: 2, steadyWindowMs: 5000, steady: [{ metric: 'http_req_failed' }] });
    expect(faultSchedule?.faults).toMatchObject([
      { actor: 'scout', where: [{ rack: '7' }], pick: { count: 1 }, recoverMsMax: 10_000, search: { pickMax: { share: 0.5 } } },
      { when: { fault: 'store', waitMs: 20_000 }, where: [{ zone: 'a' }, { zone: 'b' }], pick: { share: 1 }, search: { forMsMax: 60_000 } },
      { when: { thresholds: [{ metric: 'host_cpu' }] }, actor: 'load', options: '30%', pick: { share: 1 }, forMs: 0 },
      { when: { atMs: 120_000 }, actor: 'load', options: true, pick: { count: 1 } },
    ]);
    expect(JSON.parse(JSON.stringify(faultSchedule))).toStrictEqual(faultSchedule);
  });

  it('has stop conditions only if the scenario does, and shows them', async () => {
    expect(unwrap(parse(STEADY)).faultSchedule).not.toHaveProperty('stop');
    const { faultSchedule } = unwrap(parse('stopConditions: { http_req_failed: rate<25% }\nstopWindow: 10s'));
    const { plan } = await planFaults(faultSchedule!, [], { text: HEAD, file: 's.yaml' });
    expect(renderFaultPlan(plan)).toEqual(['stop        the run stops unless http_req_failed rate<25% holds over the last 10s']);
  });

  it('is the same for a list as for a map', () => {
    expect(unwrap(parse('faults: [{ name: a, at: 1m, cut: 1% }]'))).toEqual(unwrap(parse('faults: { a: { at: 1m, cut: 1% } }')));
  });

  it.each([
    ['at: 1m, dependancy: redis', 'did you mean dependency?'],
    ['at: 1m', 'has no fault type'],
    ['at: 1m, cut: 1%, dns: silent', 'this fault already has the type cut'],
    ['at: 1m, cut: 1%, duration: 1s', 'use for instead'],
    ['at: 1m, cut: 1%, for: 1s', 'cut is instantaneous'],
    ['at: 1m, dependency: redis', 'dependency needs a duration'],
    ['at: 1m, for: 1s, dependency: ', 'needs a value'],
    ['at: 1m, cut: { groups: webb }', "unknown group 'webb'"],
    ['at: 1m, cut: 1%, pick: 0%', 'more than 0%'],
    ['at: 1m, for: 1s, blip: { between: [a, b] }, pick: one', 'selects its own targets'],
    ['at: 1m, cut: 30', 'as a percentage'],
    ['cut: 1%', 'has no start time'],
    ['at: 1m, after: first, cut: 1%', 'contradicts at'],
    ['after: first, during: first, cut: 1%', 'contradicts after'],
    ['during: frist, cut: 1%', 'did you mean first?'],
    ['during: { host_cpu: avg>0.7 }, cut: 1%', 'must be the name of a fault'],
    ['during: first, wait: 1m, cut: 1%', 'is too long: first lasts 1m'],
    ['during: first, wait: 30s, for: 5m, dns: silent', 'ends at 10m30s or later'],
    ['during: first, for: 1s, dns: silent, search: { for: 2s }', 'cannot be combined with a search'],
    ['after: frist, cut: 1%', 'did you mean first?'],
    ['after: 5m, cut: 1%', 'for a time, use at: 5m'],
    ['at: 10m, cut: 1%', 'begins at 10m, but the load ends at 10m'],
    ['after: first, wait: 1m, for: 4m, dns: silent', 'ends at 11m or later'],
    ['at: 4m, for: 1m, dns: silent, search: { for: 4m }', 'its last round ends at 11m'],
    ['at: 1m, for: 1m, dns: silent, search: { for: 1m }', 'must be longer than 1m'],
    ['at: 1m, cut: 1%, search: { pick: all }', "larger than the fault's initial pick"],
    ['at: 1m, for: 20s, lose-coordinator: true', 'onCoordinatorLoss: reelect'],
  ])('rejects { %s }', (fault, expected) => {
    const lines = problemsOf(parse(`${STEADY}faults:\n  first: { at: 5m, for: 1m, dns: silent }\n  it: { ${fault} }`));
    expect(lines).toEqual([expect.stringContaining(expected)]);
    expect(lines[0]).toMatch(/^s\.yaml:6:/);
  });

  it.each([
    [
      'faults: { a: { after: b, cut: 1% }, b: { after: a, cut: 1% }, c: { after: a, cut: 1% } }',
      ['a after b after a', 'b after a after b'],
    ],
    ['faults: { a: { after: b, for: 9s, dns: silent }, b: { during: a, cut: 1% } }', ['a after b during a', 'b during a after b']],
    ['faults: { a: { at: 1m, cut: 1% }, b: { during: a, cut: 1% } }', ['a is instantaneous']],
    ['faults: { a: { at: 1m, for: 2s, dns: silent }, b: { during: a, cut: 1% } }', ['needs 3s to begin, but a lasts 2s']],
    ['stopConditions: { fault_errors: count<1, http_req_faild: rate<1% }', ['only at the end of the run', 'did you mean http_req_failed?']],
    ['stopConditions: { http_req_failed: rate<1% }\nstopWindow: 2500ms', ['must be whole seconds from 2s to 1m']],
    ['stopWindow: 10s', ['add stopConditions:']],
    ['faults: [{ name: a, at: 1m, cut: 1% }, { name: a, at: 1m, cut: 1% }, 7]', ['two faults are named a', 'must be a map']],
    ['faults: { a: { at: 1m, for: 1s, dns: silent, search: { for: 9s } } }', ['add steady:']],
    ["faults: { gone: { cut: 1% } }\nthresholds: { 'fault_recovery{fault:gnoe}': max<1s }", ['did you mean gone?', 'has no start time']],
    ['steady: { fault_recovery: max<1s, host_cpus: max<1 }', ['only at the end of the run', 'did you mean host_cpu?']],
    ['thresholds: { fault_errors: { threshold: count<1, abortOnFail: true } }', ['remove abortOnFail']],
  ])('reports all problems in %s', (text, expected) => {
    expect(problemsOf(parse(text))).toEqual(expected.map((part) => expect.stringContaining(part)));
  });
});

describe('scout files', () => {
  const host = (path: string, text: string): KnownHost => ({ path, file: unwrap(parseScoutFile(text, path)) });
  const api = readFileSync(fileURLToPath(new URL('../../../../scenarios/scouts/api.yaml', import.meta.url)), 'utf8');
  const hosts = [host('api.yaml', api), host('watching.yaml', 'labels: { role: media, host: m1 }')];
  const planOf = (...faults: string[]) => {
    const text = `${STEADY}faults:\n${faults.map((fault, index) => `  f${index}: { at: 1m, for: 30s, dependency: redis, ${fault} }\n`).join('')}`;
    return planFaults(unwrap(parse(text)).faultSchedule!, hosts, { text: HEAD + text, file: 's.yaml' });
  };

  it('are listed with their decisions, and one that allows a single-host fault is enough', async () => {
    const { plan, problems } = await planOf('');
    expect(problems).toEqual([]);
    expect(renderFaultPlan(plan).join('\n')).toMatch(
      /f0, at 1m, for 30s: redis.*one scout; affects ports? 6379.*api.yaml allows it.*watching.yaml REFUSES/s,
    );
  });

  it('must allow both faults at once for a fault during another', async () => {
    const both = 'for: 30s, dependency: redis, where: { role: api }, pick: all';
    const text = `faults:\n  a: { after: { host_cpu: avg>0.7 }, ${both} }\n  b: { during: a, ${both} }`;
    const { problems } = await planFaults(unwrap(parse(text)).faultSchedule!, hosts, { text: HEAD + text, file: 's.yaml' });
    expect(problems).toMatchObject([
      { key: 'faults.b', message: expect.stringContaining('overlaps with a, and allow.maxConcurrent is 1') },
    ]);
  });

  it.each([
    [['pick: all'], 'watching.yaml: '],
    [['where: { zone: c }'], 'none of these scouts has zone=c'],
    [['where: { host: unnamed }, search: { for: 3m }'], '2m at most'],
    [['where: { role: api }', 'where: { role: api }, pick: all'], 'overlaps with f1, and allow.maxConcurrent is 1'],
  ])('cause a problem for %j', async (faults, expected) => {
    expect((await planOf(...faults)).problems).toMatchObject([{ line: 5, message: expect.stringContaining(expected) }]);
  });
});

describe('manual faults', () => {
  const status = {
    runId: 'r1',
    phase: 'running',
    groups: [{ name: 'callers', type: 'sip', clientFaults: ['cut', 'impairment'] }],
    nodes: ['scout', 'load'].map((role) => ({ role, state: 'live', labels: { zone: 'a' } })),
    plays: ['store-gone', 'cut'].map((name) => ({ name, type: 'cut', isByHand: false })),
  } as unknown as StatusView;
  const buildCommand = (request: BreakRequest, currentStatus = status) => buildBreakCommand(currentStatus, 'h1', request, faultTypes);

  it.each([...faultTypes.values()])('the listed example of $type is a valid command', (type) => {
    const command = unwrap(
      buildCommand({ fault: type.type, options: exampleText(type), for: typeRowOf(type).isMoment ? undefined : '30s' }),
    );
    expect(command).toMatchObject({ fault: { fault: { type: type.type, options: type.example } } });
    expect(command.order === 'fault' && isFaultCommand(command.fault)).toBe(true);
  });

  it('distinguishes a new fault from a scenario fault with the same name', () => {
    expect(unwrap(buildCommand({ fault: 'cut' }))).toMatchObject({ fault: { fault: 'cut' } });
    expect(unwrap(buildCommand({ fault: 'cut', pick: '2' }))).toMatchObject({
      fault: { fault: { name: 'cut-by-hand', pick: { count: 2 } } },
    });
  });

  it.each([
    [{ fault: 'store-gon' }, 'did you mean store-gone?'],
    [{ fault: 'store-gone', for: '1s' }, 'as the scenario defines it'],
    [{ fault: 'dependency', options: 'redis' }, '--for is missing'],
    [{ fault: 'dependency', options: '{ name: ', for: '1s' }, 'the options of dependency'],
    [{ fault: 'dependency', options: 'redis', for: '1s', where: { zone: 'b' } }, 'no scout with zone=b'],
  ])('rejects %j', (request, expected) => {
    expect(problemsOf(buildCommand(request))).toEqual([expect.stringContaining(expected)]);
  });

  it.each([{ phase: 'draining' as const }, { silentMs: 4000 }])('allows healing but not injecting with %j', (change) => {
    const currentStatus = { ...status, ...change };
    expect([
      buildCommand({ fault: 'cut' }, currentStatus).ok,
      buildHealCommand(currentStatus, 'h2', null).ok,
      buildHealCommand(currentStatus, 'h3', 'other').ok,
    ]).toEqual([false, true, false]);
  });
});
