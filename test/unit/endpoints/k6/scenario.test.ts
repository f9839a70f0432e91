// Tests what happens to a k6 group before it runs: its plan, its restrictions and the flags of k6.

import { BlockList } from 'node:net';
import { expect, it } from 'vitest';
import type { Cloud, CloudLaunchRequest } from '../../../../bootstrap/cloud.ts';
import { unmetNeeds } from '../../../../node/app/launch/unmet-needs.ts';
import { scenarioNeeds } from '../../../../node/app/needs/scenario-needs.ts';
import { k6Scenario } from '../../../../node/app/plan/script-scenario.ts';
import { ok } from '../../../../node/base/errors.ts';
import { withoutValues, withValues } from '../../../../node/endpoints/k6/archive.ts';
import { rangesOutside } from '../../../../node/endpoints/k6/blacklist.ts';
import { segmentFlags } from '../../../../node/endpoints/k6/command.ts';
import { endpointType } from '../../../../node/endpoints/k6/index.ts';
import { expandShard, makePlan } from '../../../../node/plan/plan.ts';
import { shardForNodes } from '../../../../node/plan/shard-for-nodes.ts';
import { parseScenario } from '../../../../node/scenario/parse.ts';

const described = { vusMax: 100, durationMs: 60_000, gracefulStopMs: 30_000, metrics: [], thresholds: [] };

/** Parses as a node does, from the description that the operator's k6 gave. */
function parse(text: string, hasK6 = true, details?: object) {
  const files = {
    read: () => ok(Buffer.from(JSON.stringify({ test: described, details }))),
    fileExists: () => false,
    commandExists: () => hasK6,
  };
  return parseScenario(text, 'a.yaml', { endpointTypes: [endpointType], files });
}
const scenarioText = (group = '', behavior = ''): string =>
  `name: a\ngroups:\n  a: { type: k6, behavior: { script: a.js, targets: ['h:1'], ${behavior} }, ${group} }\n`;
function scenarioOf(text: string) {
  const result = parse(text);
  if (!result.ok) throw new Error(JSON.stringify(result.problems));
  return result.value;
}

it('plans one segment per node, which scale commands do not change', () => {
  const scenario = scenarioOf(scenarioText());
  const { plan } = shardForNodes({ scenario, plan: makePlan(scenario) }, 3);
  expect(plan).toMatchObject({
    durationMs: 60_000,
    gracefulStopMs: 35_000,
    shards: [34, 33, 33].map((count) => ({ count, isSegment: true })),
  });
  const scaled = [...expandShard(scenario, plan.shards[0]!, [{ group: '*', factor: 0, atMs: 10 }])];
  expect(scaled.map(({ stopMs }) => stopMs)).toEqual(Array(34).fill(60_000));
  expect(segmentFlags(1, 3)).toEqual(['--execution-segment=1/3:2/3', '--execution-segment-sequence=0/3,1/3,2/3,3/3']);
});

it.each([
  ['QUILT_LOAD', scenarioText('load: { endpoints: 5, shape: [{ hold: 1s }] }'), true],
  ['QUILT_TOTAL', `${scenarioText()}total: { endpoints: 5 }`, true],
  ['QUILT_K6_MISSING', scenarioText(), false],
])('reports %s', (code, text, hasK6) => {
  expect(parse(text, hasK6)).toMatchObject({ ok: false, problems: [{ code }] });
});

it('refuses a launch whose instances would have no k6', async () => {
  const unmetOn = async (image: string | null, text: string) => {
    const part = { cloud: 'aws', request: { region: 'us-east-1', image } as CloudLaunchRequest };
    return unmetNeeds(await scenarioNeeds('a.yaml', { scenario: scenarioOf(text) }, null), { cloudOf: () => ({}) as Cloud }, [part]);
  };
  expect(await unmetOn(null, scenarioText())).toMatchObject({ refusals: [{ code: 'QUILT_K6_MISSING' }] });
  const preinstalled = scenarioText('', 'preinstalled: true');
  expect(await unmetOn(null, preinstalled)).toMatchObject({ refusals: [], warnings: [{ code: 'QUILT_PROGRAM_MISSING' }] });
  expect(await unmetOn('ami-1', preinstalled)).toEqual({ refusals: [], warnings: [] });
});

it('needs a valid --target, and keeps only its address', () => {
  const generate = (...targets: string[]) => k6Scenario({ path: 'tests/a.js', targets, variables: [] });
  for (const refused of [generate(), generate('example.com')])
    expect(refused).toMatchObject({ problems: [{ code: 'QUILT_SCRIPT_TARGET' }] });
  const text = generate('https://user:password@example.com/path');
  expect(text.ok && scenarioOf(text.value).groups[0]?.targets).toEqual(['example.com:443']);
});

it('blocks every address but the targets, unless one has a host name', () => {
  const list = new BlockList();
  for (const range of rangesOutside(['http://10.0.0.5', 'localhost:80'])) {
    const [address = '', bits] = range.split('/');
    if (!address.includes(':')) list.addSubnet(address, Number(bits));
  }
  const addresses = ['0.0.0.0', '10.0.0.4', '10.0.0.5', '10.0.0.6', '127.0.0.1', '255.255.255.255'];
  expect(addresses.filter((address) => !list.check(address))).toEqual(['10.0.0.5', '127.0.0.1']);
  expect(rangesOutside(['[::1]:80']).slice(0, 3)).toEqual(['0.0.0.0/0', '0:0:0:0:0:0:0:0/128', '0:0:0:0:0:0:0:2/127']);
  expect(rangesOutside(['http://10.0.0.5', 'https://example.com'])).toEqual([]);
});

it('restores the values that it removed from the options', () => {
  const variables = { SHORT: 'a.', LONG: 'a.(b', EMPTY: '' };
  const options = { tags: { one: 'xa.(by', two: 'a.ax' }, vus: 1 };
  const stored = withoutValues(options, variables);
  expect(stored).toEqual({ tags: { one: 'x\0LONG\0y', two: '\0SHORT\0ax' }, vus: 1 });
  expect(withValues(stored, variables)).toEqual(options);
});

it('plans the cost of the busy users, without a change to the plan hash', () => {
  const detailed = parse(scenarioText(), true, { selectors: [], warnings: [], busyVus: 5 });
  expect(detailed.ok && makePlan(detailed.value).shards).toMatchObject([{ costMillicores: 2.5 }]);
  expect(detailed.ok && makePlan(detailed.value).hash).toBe(makePlan(scenarioOf(scenarioText())).hash);
});

it.each([
  ['--vus=2', true],
  ['--no-thresholds', true],
  ['--vus', false],
  ['--archive-out=a.tar', false],
])('accepts %s in flags: %s', (flag, isAccepted) => {
  expect(parse(scenarioText('', `flags: ['${flag}']`)).ok).toBe(isAccepted);
});
