// Tests what a launch adds to its load instances before anything is created: the committee and its cost, the disks, and the
// minimum number of instances.

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { cloudType as aws } from '../../../../bootstrap/clouds/aws/index.ts';
import { parseLaunchRequests } from '../../../../bootstrap/launch-request.ts';
import { capacityShortfall, tooSmallProblem } from '../../../../node/app/launch/capacity.ts';
import { committeeRequests } from '../../../../node/app/launch/committee.ts';
import { costLines, costOfLaunch } from '../../../../node/app/launch/cost.ts';
import type { LaunchedPlan } from '../../../../node/app/launch/demand.ts';
import { committeeOf, type LayoutFlags, layoutLines, planLayout } from '../../../../node/app/launch/layout.ts';
import { plannedMembersOf } from '../../../../node/app/launch/utilization.ts';
import { placeWithMinNodes } from '../../../../node/app/plan/placed-plan.ts';
import { readScenario } from '../../../../node/app/plan/read-scenario.ts';
import type { Result } from '../../../../node/base/errors.ts';
import { DEFAULT_TIMING } from '../../../../node/core/config.ts';
import { makePlan } from '../../../../node/plan/plan.ts';

function unwrap<Value>(result: Result<Value>): Value {
  if (!result.ok) throw new Error(JSON.stringify(result.problems));
  return result.value;
}

/** The plan's shards are replaced by one for each entry of `needs`, and its group declares no lower cost. */
async function planFor(hold: string, needs: readonly { cores: number; region?: string }[] = [{ cores: 1 }]): Promise<LaunchedPlan> {
  const text = `name: layout
targets: { api: 'http://127.0.0.1:1' }
groups:
  visitors:
    type: http
    load: { endpoints: 10, shape: [{ ramp: 100%, over: 1s }, { hold: ${hold} }] }
    behavior: { baseUrl: '\${targets.api}', think: 1s, requests: [{ name: front, url: / }] }
`;
  const { scenario } = unwrap(await readScenario({ text, file: 'layout.yaml', folder: '.', variables: {} }));
  const plan = makePlan(scenario);
  const shards = needs.map(({ cores, region }, id) => {
    const constraints: Record<string, string> = region === undefined ? {} : { region };
    return { ...plan.shards[0]!, id, costMillicores: cores * 1000, constraints };
  });
  const groups = scenario.groups.map((group) => ({ ...group, costMillicores: Number.POSITIVE_INFINITY }));
  return { scenario: { ...scenario, groups }, plan: { ...plan, shards } };
}

const short = await planFor('1m');
const requestsOf = (on: string) => unwrap(parseLaunchRequests(on.split(' ')));
const layoutOf = (on: string, flags: LayoutFlags = {}, planned = short) => planLayout(planned, requestsOf(on), flags);
const committeeFor = (on: string, flags?: LayoutFlags): string[] =>
  committeeOf(unwrap(layoutOf(on, flags)).requests).map((each) => `${each.count} ${each.region} ${each.machineTypes} ${each.markets}`);
const rejection = (code: string, text: string) => ({ ok: false, problems: [{ code, message: expect.stringContaining(text) }] });

describe('the committee', () => {
  it('has five members above 50 load instances, and none otherwise', () => {
    expect(committeeFor('aws:us-east-1:c7i.large=50')).toEqual([]);
    expect(committeeFor('aws:us-east-1:c7i.4xlarge=51@spot')).toEqual(['5 us-east-1 c7i.xlarge on-demand']);
    expect(committeeFor('aws:us-east-1:c7i.large=51', { committee: 0 })).toEqual([]);
    expect(committeeFor('aws:us-east-1:c7i.large=51', { host: 'h' })).toEqual([]);
    expect(committeeFor('aws:us-east-1:c7i.4xlarge=2', { committee: 3 })).toEqual(['3 us-east-1 c7i.large on-demand']);
  });

  it.each([
    ['t3.large', 't3.medium'],
    ['t3.small', 't3.small'],
    ['c7g.4xlarge', 'c7g.large'],
  ])('of %s instances runs on %s', (loadType, memberType) => {
    expect(committeeFor(`aws:us-east-1:${loadType}=1`, { committee: 1 })).toEqual([`1 us-east-1 ${memberType} on-demand`]);
  });

  it.each([
    ['aws:us-east-1:c7i.large=90 gce:us-east1:e2-standard-4=9 openstack:one:m1=1', [2, 2, 1], null],
    [
      'aws:us-east-1:c7i.large=30 aws:us-west-2:c7i.large=30 aws:eu-west-1:c7i.large=30 gce:us-east1:e2-standard-4=2 openstack:one:m1=1',
      [1, 1, 2, 1],
      null,
    ],
    [
      'gce:us-east1:e2-standard-4=90 aws:us-west-2:c7i.large=3 aws:eu-west-1:c7i.large=2',
      [2, 2, 1],
      'aws holds 3 of the 5 members: the run ends if that provider fails',
    ],
    [
      'aws:us-east-1:c7i.large=40 aws:us-west-2:c7i.large=30',
      [3, 2],
      'aws us-east-1 holds 3 of the 5 members: the run ends if that region fails',
    ],
  ])('is spread over %s', (on, memberCounts, warning) => {
    const layout = unwrap(layoutOf(on));
    expect(committeeOf(layout.requests).map(({ count }) => count)).toEqual(memberCounts);
    expect(layoutLines(layout).slice(1)).toEqual(warning === null ? [] : [expect.stringContaining(warning)]);
  });

  it('is placed by --seed-on, except where --seed-on already works as redundant seeds', () => {
    const seedOn = ['gce:us-east1:e2-medium=3'];
    expect(committeeFor('aws:us-east-1:c7i.large=60', { seedOn })).toEqual(['3 us-east1 e2-medium on-demand']);
    expect(committeeFor('aws:us-east-1:c7i.large=60', { seedOn, host: 'h' })).toEqual([]);
    expect(committeeFor('aws:us-east-1:c7i.large=2', { seedOn })).toHaveLength(1);
    expect(unwrap(layoutOf('aws:us-east-1:c7i.large=2', { seedOn, host: 'h' })).requests[1]).toEqual({
      ...requestsOf(seedOn[0]!)[0],
      isSeed: true,
    });
    expect(committeeFor('aws:us-east-1:c7i.large=60', { seedOn: ['gce:us-east1:e2-medium=2'], host: 'h' })).toEqual([]);
  });

  it.each([
    ['https://keystone.api.sjc3.rackspacecloud.com/v3/', 'reserved'],
    ['https://keystone.example.com/v3', undefined],
  ])('on openstack at %s gets the address %s', (url, address) => {
    vi.stubEnv('OS_AUTH_URL', url);
    onTestFinished(() => void vi.unstubAllEnvs());
    const { requests } = unwrap(layoutOf('openstack:SJC3:m1=2', { committee: 1 }));
    expect(requests.map(({ settings }) => settings?.address)).toEqual([undefined, address]);
  });

  it.each([
    [0, 'aws:a:t=9', null],
    [0, 'aws:a:t=9 gce:a:t=2', null],
    [0, 'aws:a:t=2 gce:a:t=1', null],
    [0, 'aws:a:t=9 gce:a:t=1', '3 of 5'],
    [0, 'aws:a:t=9 gce:a:t=9@spot', '4 of 5'],
    [0, 'aws:a:t=2 aws:b:t=2 aws:c:t=2 gce:a:t=9', '3 of 5'],
    [1, 'aws:a:t=9 gce:a:t=1 rackspace:a:t=1', '3 of 5'],
    [1, 'aws:a:t=9 gce:a:t=2 rackspace:a:t=2', null],
  ])('of %i with %s leaves one provider a majority of the voters: %s', (committee, on, share) => {
    const warnings = layoutLines(unwrap(layoutOf(on, { committee }))).filter((line) => line.startsWith('voters'));
    expect(warnings).toEqual(share === null ? [] : [expect.stringContaining(`aws is expected to hold ${share}`)]);
  });

  it('is omitted from a large launch on ssh hosts, with a warning', () => {
    expect(layoutLines(unwrap(layoutOf('ssh:lab:host=60')))).toEqual([expect.stringContaining('must stay online')]);
  });

  it.each([
    ['ssh:lab:host=4', [], 'no provider that creates instances'],
    ['aws:us-east-1:c7i.large=4', ['aws:us-east-1:c7i.large=2'], '--committee is 3, but --seed-on names 2 instances'],
    ['aws:us-east-1:c7i.large=4', ['aws:us-east-1:c7i.large=3@spot+'], 'spot instances'],
    ['aws:us-east-1:c7i.large=4', ['local:eu:c1=3'], 'cannot reach a local one'],
    ['aws:us-east-1:c7i.large=4093', [], 'at most 4096 nodes'],
  ])('is rejected for %s with seeds %s', (on, seedOn, text) => {
    expect(layoutOf(on, { committee: 3, seedOn })).toMatchObject(rejection('QUILT_COMMITTEE', text));
  });

  it('is priced without traffic, and at worst with its early start and its wait for the launcher', () => {
    const { requests } = unwrap(layoutOf('aws:us-east-1:c7i.large=3', { committee: 3 }));
    const cost = costOfLaunch(short, requests, { joinWithin: 60_000 });
    const [load, committee] = cost.estimate.lines;
    expect(cost.committeeExtraMs).toBe(60_000 + DEFAULT_TIMING.observerWaitMs);
    expect(committee).toMatchObject({ isCommittee: true, count: 3, egressUsd: 0 });
    expect(committee!.worstUsd - (load!.worstUsd - load!.egressUsd)).toBeGreaterThan((3 * 0.089 * cost.committeeExtraMs) / 3_600_000);
    expect(costLines(cost).join('\n')).toMatch(/can run 11 m 00 s longer.*3 x aws us-east-1 c7i\.large \(committee\)/s);
    const maxCostUsd = (cost.estimate.lateUsd + cost.estimate.worstUsd!) / 2;
    expect(costOfLaunch(short, requests, { joinWithin: 60_000, maxCost: maxCostUsd }).estimate.worstUsd).toBeLessThanOrEqual(maxCostUsd);
  });
});

describe('disks', () => {
  it('keep their default size for a small run', () => {
    expect(unwrap(layoutOf('aws:us-east-1:c7i.large=10')).requests).toEqual([expect.not.objectContaining({ dataGB: expect.anything() })]);
  });

  it.each([
    [20, '1m', [undefined, undefined]],
    [20, '1h', [undefined, 2]],
    [1, '15h', [1, 2]],
  ])('of %i pods and their committee are sized for %s', async (count, hold, sizes) => {
    const { requests } = unwrap(layoutOf(`k8s:lab/load:c1=${count}`, {}, await planFor(hold)));
    expect(requests.map(({ dataGB }) => dataGB)).toEqual(sizes);
  });

  it('hold no history on the load instances of a search, which never vote', async () => {
    const { requests } = unwrap(layoutOf('aws:us-east-1:c7i.large=600', { committee: 0, isLedBySeed: true }, await planFor('3h')));
    expect(requests.map(({ count, dataGB = 0 }) => [count, dataGB > 20])).toEqual([[600, false]]);
  });

  it("hold a long run's history on the instances that may vote, and are priced", async () => {
    const long = await planFor('3h');
    const { requests } = unwrap(layoutOf('aws:us-east-1:c7i.large=600 aws:us-west-2:c7i.large=100@spot', {}, long));
    expect(requests.map(({ count, isSpare = false, dataGB = 0 }) => [count, isSpare, dataGB > 20])).toEqual([
      [597, true, false],
      [3, false, true],
      [100, false, false],
      [3, false, true],
      [2, false, true],
    ]);
    const [small, large] = costOfLaunch(long, requests).estimate.lines.map(({ disksUsd, count }) => disksUsd / count);
    expect(large! / small!).toBeCloseTo((requests[1]!.dataGB! + 4) / 8, 2);
  });

  it('do not split the lines of the cost estimate', async () => {
    const long = await planFor('3h');
    const { requests } = unwrap(layoutOf('aws:us-east-1:c7i.large=600 aws:ap-southeast-1:c7i.large=100', {}, long));
    const lines = costLines(costOfLaunch(long, requests));
    expect(lines).toContainEqual(expect.stringContaining('600 x aws us-east-1 c7i.large:'));
    expect(lines).toEqual([...new Set(lines)]);
  });
});

describe('--min-nodes', () => {
  const on = 'aws:us-east-1:c7i.xlarge=10 aws:us-west-2:c7i.large=10';

  it('is rejected below the number of instances that the load needs', async () => {
    const planned = await planFor('1m', [{ cores: 88 }]);
    expect(layoutOf(on, { minNodes: { percent: 60 } }, planned)).toMatchObject({ ok: true, value: { minNodes: 12 } });
    expect(layoutOf(on, { minNodes: { count: 11 } }, planned)).toMatchObject(rejection('QUILT_MIN_NODES', 'at least 12 are required'));
    expect(layoutOf(on, { minNodes: { count: 21 } }, planned)).toMatchObject(rejection('QUILT_MIN_NODES', 'expects only 20'));
  });

  it('can be overridden even if the instances lack a label', async () => {
    const planned = await planFor('1m', [{ cores: 1, region: 'elsewhere' }]);
    expect(layoutOf(on, { minNodes: { count: 1 } }, planned)).toMatchObject(rejection('QUILT_MIN_NODES', 'not even all'));
    expect(layoutOf(on, { minNodes: { count: 1 }, allowOverload: true }, planned).ok).toBe(true);
  });

  it('checks region-constrained load against the instances in that region', async () => {
    const planned = await planFor('1m', [{ cores: 8 }, { cores: 32, region: 'us-west-2' }]);
    expect(layoutOf(on, { minNodes: { count: 9 } }, planned).ok).toBe(true);
    expect(layoutOf(on, { minNodes: { count: 8 } }, planned)).toMatchObject(
      rejection('QUILT_MIN_NODES', '32.00 cores on instances with region=us-west-2'),
    );
    expect(capacityShortfall(planned, requestsOf('aws:us-east-1:c7i.xlarge=10 aws:us-west-2:c7i.large=7'), {})).toContain(
      'region=us-west-2',
    );
  });

  it('warns instead of guessing the size of an unknown instance type', async () => {
    const layout = unwrap(layoutOf('openstack:one:m1=10', { minNodes: { count: 1 } }, await planFor('1m', [{ cores: 500 }])));
    expect(layoutLines(layout).at(-1)).toContain('checked only when nodes join: the number of cores of openstack m1 is unknown');
  });

  it('knows the size of a type in a region without prices', async () => {
    const unpriced = 'aws:ap-southeast-1:c7i.xlarge=20';
    const planned = await planFor('1m', [{ cores: 88 }]);
    expect(layoutOf(unpriced, { minNodes: { count: 5 } }, planned)).toMatchObject(rejection('QUILT_MIN_NODES', 'at least 11 are required'));
    const members = plannedMembersOf(requestsOf(`${unpriced} local:eu:c3=1 openstack:one:m1=1`), [], 99);
    expect(members.slice(-3).map(({ capabilities }) => capabilities.cores)).toEqual([4, 3, 99]);
  });

  it('numbers the planned instances of a region across its machine types', () => {
    const members = plannedMembersOf(requestsOf('aws:us-east-1:c5.2xlarge=1 aws:us-east-1:c6i.4xlarge=2'), [], 1);
    expect(members.map(({ node }) => node)).toEqual(['aws us-east-1 1', 'aws us-east-1 2', 'aws us-east-1 3']);
  });

  it('is checked in a plan for identical nodes', async () => {
    const planned = await planFor('1m', [{ cores: 44 }]);
    const equal = { nodes: 1, cores: 4 };
    expect(placeWithMinNodes(planned, equal, { count: 2 })).toMatchObject(rejection('QUILT_MIN_NODES', 'expects only 1'));
  });
});

describe('an estimate of 9 cores', () => {
  it.each([
    ['aws:us-east-1:c7i.large=2', {}, 'QUILT_TOO_SMALL'],
    ['aws:us-east-1:c7i.large=2', { allowOverload: true }, undefined],
    ['aws:us-east-1:c7i.large=2', { ignoreChecks: true }, undefined],
    ['aws:us-east-1:c7g.large=2', {}, undefined],
    ['aws:us-east-1:c7i.large=3', {}, undefined],
    ['local:eu:c1=1', {}, undefined],
    ['openstack:one:m1=1', {}, undefined],
  ])('on %s with %o has the problem %s', async (on, flags, code) => {
    expect(tooSmallProblem(await planFor('1m', [{ cores: 9 }]), requestsOf(on), flags)?.code).toBe(code);
  });
});

describe('a load that only its TLS handshakes make too large', () => {
  const text = `name: handshakes
groups:
  visitors:
    type: http
    load: { endpoints: 2000, shape: [{ ramp: 100%, over: 1s }, { hold: 1m }] }
    behavior: { baseUrl: 'https://127.0.0.1:1', think: 100ms, keepAlive: false, requests: [{ url: / }] }
`;

  it.each([
    ['aws:us-east-1:c7i.large=1', {}, 'the instances are too small'],
    ['aws:us-east-1:c7i.large=20', { minNodes: { count: 1 } }, '--min-nodes allows a start with 1 instance'],
  ])('gets a warning on %s with %o', async (on, flags, warning) => {
    const { scenario } = unwrap(await readScenario({ text, file: 'handshakes.yaml', folder: '.', variables: {} }));
    const planned = { scenario, plan: makePlan(scenario) };
    expect(tooSmallProblem(planned, requestsOf(on), {})).toBeNull();
    expect(layoutLines(unwrap(layoutOf(on, flags, planned))).at(-1)).toContain(`warning: ${warning}`);
  });
});

describe('pods', () => {
  it.each([
    ['k8s=2', '.', 'c2'],
    ['k8s:load=2', 'load', 'c2'],
    ['k8s:.:c8=2', '.', 'c8'],
    ['k8s:staging/=2', 'staging/', 'c2'],
    ['k8s:arn:aws:eks:eu-west-1:1:cluster/me@a=b/load:c4m3=2', 'arn:aws:eks:eu-west-1:1:cluster/me@a=b/load', 'c4m3'],
  ])('are requested with %s', (on, region, type) => {
    expect(requestsOf(on)).toMatchObject([{ cloud: 'k8s', region, machineTypes: [type], count: 2 }]);
  });

  it.each([
    ['k8s:a/Load=2', "'Load' is not a valid namespace"],
    ['k8s:a/b:large=2', "'large' is not a pod size"],
    ['k8s:a/b=2@spot', 'expected k8s:CONTEXT/NAMESPACE=COUNT'],
    ['k8s:a/b=0', 'cannot launch 0'],
  ])('are not requested with %s', (on, text) => {
    expect(parseLaunchRequests([on])).toMatchObject(rejection('QUILT_LAUNCH_REQUEST', text));
  });

  it('get a committee that every node can reach, unless they connect to --host', () => {
    expect(committeeFor('k8s:a/load=6 k8s:a/other=2')).toEqual(['1 a/load c2 on-demand']);
    expect(committeeFor('k8s:a/load=51')).toEqual(['5 a/load c2 on-demand']);
    expect(committeeFor('k8s:a/load=6 aws:us-east-1:c7i.large=1')).toEqual(['1 us-east-1 c7i.large on-demand']);
    expect(committeeFor('k8s:a/load=6 k8s:b/load=6', { host: 'here' })).toEqual([]);
    const unreachable = rejection('QUILT_COMMITTEE', 'outside their cluster');
    expect(layoutOf('k8s:a/load=6 k8s:b/load=6')).toMatchObject(unreachable);
    expect(layoutOf('aws:us-east-1:c7i.large=1', { seedOn: ['k8s=1'], committee: 1 })).toMatchObject(unreachable);
  });

  it('never vote, count with their cores, and are not called free', () => {
    const { requests } = unwrap(layoutOf('k8s:load:c4m3=2'));
    expect(requests[0]).toMatchObject({ isSpare: true });
    expect(plannedMembersOf(requests, [], 1)[0]?.capabilities.cores).toBe(4);
    expect(costLines(costOfLaunch(short, requests))).toEqual([expect.stringMatching(/unknown, and not limited by --max-cost/)]);
  });
});

describe('addresses and source ranges', () => {
  it.each([
    ['aws:r:t=4 rackspace:sjc3:t=2', ['aws default', 'rackspace default', 'aws default', 'rackspace reserved']],
    ['rackspace:sjc3:t=2,address=none', ['rackspace none', 'rackspace none']],
    ['aws:r:t=4,address=none gce:r:t=2', ['aws none', 'gce default', 'gce default']],
  ])('gives %s a committee that all instances can reach', (on, expected) => {
    const { requests } = unwrap(layoutOf(on, { committee: 3 }));
    expect(requests.map(({ cloud, settings }) => `${cloud} ${settings?.address ?? 'default'}`)).toEqual(expected);
  });

  it('rejects ranges that conflict, or that would lock out the instances', () => {
    const restricted = 'aws:r:t=1,allow-from=10.0.0.0/8';
    expect(layoutOf(`${restricted} aws:r:u=1`)).toMatchObject(rejection('QUILT_LAUNCH_NETWORK', 'share a firewall'));
    expect(layoutOf(restricted, { committee: 1 })).toMatchObject(rejection('QUILT_LAUNCH_NETWORK', 'not known in advance'));
    expect(layoutOf(`${restricted},address=none`, { committee: 3 }).ok).toBe(true);
    expect(unwrap(layoutOf(restricted, { committee: 1, ignoreChecks: true })).warnings).toEqual([expect.stringContaining('allow-from')]);
  });
});

describe('existing addresses', () => {
  const addresses = [1, 2, 3, 4, 5].map((octet) => `192.0.2.${octet}`);
  const settingsOf = (list: readonly string[]): string => list.map((address) => `,address=${address}`).join('');

  it('stay with the load instances, one each, also if they are split by their disks', async () => {
    const on = `aws:us-east-1:c7i.large=5${settingsOf(addresses)}`;
    const { requests } = unwrap(layoutOf(on, { committee: 1 }, await planFor('100h')));
    expect(requests.map(({ count, settings }) => [count, settings?.address, settings?.existingAddresses])).toEqual([
      [2, 'reserved', addresses.slice(0, 2)],
      [3, 'reserved', addresses.slice(2)],
      [1, undefined, undefined],
    ]);
  });

  it('lead to a new floating IP for a committee on OpenStack', () => {
    const { requests } = unwrap(layoutOf('openstack:one:m1=1,address=192.0.2.1', { committee: 1 }));
    expect(committeeOf(requests).map(({ settings }) => settings)).toEqual([{ address: 'reserved' }]);
  });

  it('are distributed over the members of --seed-on', async () => {
    const { requests } = unwrap(layoutOf('aws:r:t=1', { seedOn: [`aws:r:t=3${settingsOf(addresses)}`] }));
    const context = {
      clouds: { typeOf: () => aws },
      runId: 'r1',
      flags: { meshPort: 4001 },
      lifeMs: 1000,
      sha256: '0'.repeat(64),
      extraJoinArgs: [],
    };
    const members = unwrap(await committeeRequests(context, committeeOf(requests), { waitMs: 1000 }));
    expect(members.map(({ request }) => request.existingAddresses)).toEqual(addresses.slice(0, 3).map((address) => [address]));
  });

  it('cannot be named twice', () => {
    const on = 'aws:r:t=1,address=192.0.2.1';
    expect(layoutOf(on, { seedOn: [on] })).toMatchObject(rejection('QUILT_LAUNCH_ADDRESS', '192.0.2.1 of aws r'));
  });

  it('let a public committee admit only the swarm', () => {
    const layoutFor = (range: string) => layoutOf('aws:r:t=1,address=192.0.2.1', { seedOn: [`aws:r:t=1,allow-from=${range}`] });
    expect(layoutFor('192.0.2.0/24').ok).toBe(true);
    expect(layoutFor('198.51.100.0/24')).toMatchObject(rejection('QUILT_LAUNCH_NETWORK', 'outside it'));
  });
});
