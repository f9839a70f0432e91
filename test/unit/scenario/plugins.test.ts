// Validates scenarios whose groups and faults name plug-ins.

import { describe, expect, it } from 'vitest';
import { schema } from '../../../node/api/plugin.ts';
import { placeOnNodes } from '../../../node/app/plan/placed-plan.ts';
import { renderProblem } from '../../../node/base/yaml/problems.ts';
import { makePlan } from '../../../node/plan/plan.ts';
import { loadFaultTypes } from '../../../node/runtime/registry/fault-registry.ts';
import { parseScenario } from '../../../node/scenario/parse.ts';
import { faultType } from '../../../scenarios/plugins/maintenance.ts';
import { endpointType } from '../../../scenarios/plugins/tcp-connect.ts';
import { derivedFromModules } from '../../support/plugin-modules.ts';
import { mockEndpointKinds } from '../../support/scenarios.ts';

const faultTypes = await loadFaultTypes();
const groupText = (name: string, type: string, behavior = '{ target: a:1 }'): string =>
  `  ${name}: { type: ${type}, load: { endpoints: 1, shape: [{ step: 100%, for: 1m }] }, behavior: ${behavior} }\n`;
const HEAD = `name: a\ngroups:\n${groupText('g', './a.ts')}`;
const faultText = (options: string): string => `${HEAD}faults: { f: { at: 10s, for: 5s, ./f.ts: ${options} } }`;

function parse(text: string, changes: object = {}, faultChanges: object = {}) {
  const derived = derivedFromModules({
    './a.ts': { endpointType: { ...endpointType, ...changes } },
    './b.ts': { endpointType },
    './f.ts': { faultType: { ...faultType, ...faultChanges } },
  });
  const result = parseScenario(text, 's.yaml', { endpointTypes: mockEndpointKinds, faultTypes, derived });
  return { scenario: result.ok ? result.value : null, problems: result.ok ? [] : result.problems.map((each) => renderProblem(each)) };
}

const metricNamed = (name: string) => ({ metrics: [{ name, kind: 'counter', unit: 'count', help: 'a count' }] });

describe('an endpoint plug-in', () => {
  it('gives its group the targets and the cost, and any node can run its shards', () => {
    const { scenario } = parse(HEAD);
    expect(scenario?.groups).toMatchObject([{ type: './a.ts', targets: ['a:1'], costMillicores: 0.02 + 0.1 }]);
    const plan = makePlan(scenario!);
    expect(plan.shards.map(({ type }) => type)).toEqual(['plugin']);
    expect(placeOnNodes({ scenario: scenario!, plan }, { nodes: 1, cores: 1 }).unplaceable).toEqual([]);
  });

  it('takes a number from a variable', () => {
    const text = `name: a\nvariables: { n: '7' }\ngroups:\n${groupText('g', './a.ts', "{ n: '${vars.n}' }")}`;
    const changes = { options: schema.object({ n: schema.integer() }), targets: () => [], costMillicores: ({ n }: { n: number }) => n };
    expect(parse(text, changes).scenario?.groups[0]?.costMillicores).toBe(7);
  });

  it.each<[object, string]>([
    [{ apiVersion: 2 }, './a.ts: endpointType.apiVersion is 2, but this release supports 1  (upgrade quilt-swarm)'],
    [{ apiVersion: '1' }, 'apiVersion is "1", but this release supports 1'],
    [{ metrics: endpointType.metrics.slice(0, 1) }, 'requests.failed must name a rate'],
    [{ prepare: undefined }, 'endpointType.prepare: must be a function'],
    [{ options: {} }, 'endpointType.options: must be created with `schema`'],
    [{ type: 'sip' }, 'the name sip is already in use'],
    [metricNamed('http_reqs'), 'the metric http_reqs is built in  (begin its name with tcp_connect_)'],
    [metricNamed('Bad name'), 'endpointType.metrics.0.name: must have'],
    [{ targets: () => 'a:1' }, 'endpointType.targets(): '],
    [{ costMillicores: () => Number.NaN }, 'endpointType.costMillicores(): '],
  ])('is rejected with %j', (changes, message) => expect(parse(HEAD, changes).problems).toEqual([expect.stringContaining(message)]));

  it.each([
    [groupText('h', './b.ts', '{ target: a:1, evry: 1s }'), /^s\.yaml:4:.*groups\.h\.behavior\.evry .*did you mean every/],
    [groupText('h', './f.ts'), /does not export endpointType/],
    [groupText('h', 'b.ts'), /for a plug-in, write \.\/b\.ts/],
    [groupText('h', 'htpp'), /unknown endpoint type htpp.*did you mean http/],
    [groupText('h', 'quilt-redis'), /if it is the package of a plug-in, install it/],
    ['thresholds: { tcp_connect_duraton: p(95)<1 }', /did you mean tcp_connect_duration/],
    ['faults: { f: { at: 10s, cut: 5% } }', /no group supports a cut/],
  ])('reports the problem in %s', (text, message) => expect(parse(HEAD + text).problems).toEqual([expect.stringMatching(message)]));

  it('supports the client faults that it declares', () =>
    expect(parse(`${HEAD}faults: { f: { at: 10s, cut: 5% } }`, { clientFaults: ['cut'] }).problems).toEqual([]));

  it('may not declare a metric differently from another group', () =>
    expect(parse(HEAD + groupText('h', './b.ts'), metricNamed('tcp_connect_duration')).problems[0]).toContain(
      'group h declares it differently',
    ));
});

describe('a fault plug-in', () => {
  it('is signed as its name and its options, without its path or code', () =>
    expect(parse(faultText('{ folder: /srv }')).scenario?.faultSchedule?.faults).toMatchObject([
      { type: 'maintenance', options: { folder: '/srv' }, text: '/srv is in maintenance mode', actor: 'scout' },
    ]));

  it.each([
    ['{ folder: srv }', {}, 'expected an absolute path'],
    ['{ folder: /srv }', { type: 'kill' }, 'the name kill is already in use'],
  ])('is rejected with %s and %j', (options, changes, message) =>
    expect(parse(faultText(options), {}, changes).problems).toEqual([expect.stringContaining(message)]),
  );
});
