// Tests the cost estimate of `launch` and `plan`: expected and worst-case cost, what is excluded, and that an unknown
// cost is never shown as zero.

import { describe, expect, it } from 'vitest';
import { parseLaunchRequests } from '../../../../bootstrap/launch-request.ts';
import { checkCostLimit } from '../../../../bootstrap/prices.ts';
import { type CostFlags, costLines, costOfLaunch, priceFlags } from '../../../../node/app/launch/cost.ts';
import { readScenario } from '../../../../node/app/plan/read-scenario.ts';
import { makePlan } from '../../../../node/plan/plan.ts';
import { spendingSeries } from '../../../../node/results/measure/spending.ts';
import { unwrap } from '../../../support/unwrap.ts';

const text = `
name: priced
deadline: 30m
groups:
  callers:
    type: http
    load: { endpoints: 1000, shape: [{ step: 100%, for: 10m }] }
    behavior: { requests: [{ url: 'http://127.0.0.1:8099/' }] }
`;
const read = await readScenario({ text, file: 'priced.yaml', folder: '.', variables: {}, extrasFolder: null });
if (!read.ok) throw new Error(JSON.stringify(read.problems));
const { scenario } = read.value;

function costOf(on: readonly string[], limits: CostFlags = {}, uplinkBps: number | null = 100_000, targets = ['https://shop.example/']) {
  const requests = parseLaunchRequests(on);
  if (!requests.ok) throw new Error(JSON.stringify(requests.problems));
  const traffic = uplinkBps === null ? { isPlugin: true as const } : { assume: { sent: uplinkBps, received: 1000 } };
  const sending = { ...scenario, groups: scenario.groups.map((group) => ({ ...group, ...traffic, targets })) };
  return costOfLaunch({ scenario: sending, plan: makePlan(sending) }, requests.value, limits);
}
const EIGHT = ['aws:eu-central-1:c7i.xlarge=8'];

describe('the cost of a launch', () => {
  it('shows the expected cost, the worst case and the exclusions', () => {
    const cost = costOf(EIGHT);
    const [first = '', second = '', ...rest] = costLines(cost);
    expect(first).toMatch(/^cost {8}about \d\.\d\d USD in total \(each instance runs for 1\d m \d\d s\); at worst \d\.\d\d USD$/);
    expect(second).toContain('the shutdown timers fire after 50 m');
    expect(rest.join('\n')).toMatch(/8 x aws eu-central-1 c7i\.xlarge: instances \d.*disks .*public IPs .*traffic \d\.\d\d USD/);
    expect(rest.join('\n')).toMatch(/not included: .*taxes/);
    expect(cost.estimate.worstUsd).toBeGreaterThan(cost.estimate.expectedUsd ?? Number.NaN);
  });

  it('is unknown rather than zero when there is no price', () => {
    const lines = costLines(costOf(['aws:mars-1:c7i.xlarge=8']));
    expect(lines.slice(0, 2)).toEqual(['cost        unknown', '  no price for aws mars-1 c7i.xlarge']);
    expect(lines.join('\n')).not.toContain('USD');
    const mixed = costLines(costOf([...EIGHT, 'rackspace:sjc3:ao.0.8.64_A30=1'])).join('\n');
    expect(mixed).toMatch(/^cost {8}unknown\n {2}no price for rackspace sjc3 ao\S+\n {2}the others: about \d\.\d\d USD/);
  });

  it('is none on self-hosted machines', () => {
    expect(costLines(costOf(['local:eu:c1=2']))).toEqual(['cost        none: these instances are free']);
  });

  it('includes predictable traffic, and names the groups whose traffic is unknown', () => {
    const [known, unknown] = [costOf(EIGHT), costOf(EIGHT, {}, null)];
    // 1,000 endpoints at 100 kbit/s for ten minutes send 7.5 GB, at 0.09 USD per GB.
    expect(known.estimate.lines[0]?.egressUsd).toBeCloseTo(0.675, 1);
    expect(known.estimate.excluded).toEqual([]);
    expect(unknown.estimate.lines[0]?.egressUsd).toBe(0);
    expect(unknown.estimate.excluded).toEqual([expect.stringMatching(/^traffic of callers, /)]);
  });

  it('shows the volume of the traffic that it prices', () => {
    expect(costLines(costOf(EIGHT))).toContainEqual(expect.stringMatching(/^ {2}traffic: about 7\.[45]\d* GB sent/));
  });

  it.each([
    [['http://127.0.0.1:8099/', 'localhost:*', 'ws://[::1]/'], false],
    [['http://127.0.0.1:8099/', 'https://shop.example/'], true],
    [[], true],
  ])('prices the traffic to %j: %s', (targets, isPriced) => {
    expect(costOf(EIGHT, {}, 100_000, targets).estimate.lines[0]!.egressUsd > 0).toBe(isPriced);
    expect(costOf(EIGHT, {}, null, targets).estimate.excluded).toHaveLength(isPriced ? 1 : 0);
  });

  it('never exceeds the cost limit, because the shutdown timers fire first', () => {
    const unlimited = costOf(EIGHT);
    const limit = ((unlimited.estimate.lateUsd ?? 0) + (unlimited.estimate.worstUsd ?? 0)) / 2;
    const limited = costOf(EIGHT, { maxCost: limit });
    expect(checkCostLimit(limited.estimate, limit)).toEqual([]);
    expect(limited.estimate.worstUsd).toBeLessThanOrEqual(limit);
    expect(limited.estimate.worstUsd).toBeGreaterThan(limit * 0.98);
    expect(limited.lifeMs).toBeLessThan(unlimited.lifeMs);
    expect(checkCostLimit(limited.estimate, unlimited.estimate.totalUsd)).toMatchObject([{ code: 'QUILT_COST_OVER' }]);
  });

  it('lets only certain traffic get a launch rejected, and warns of the rest', () => {
    // The instances cost about 0.75 USD, and the traffic 6.75.
    const [warned, rejected] = [5, 4].map((maxCostUsd) => costOf(EIGHT, { maxCost: maxCostUsd }, 1_000_000));
    expect([warned!.limitProblems, costLines(warned!).at(-1)]).toEqual([[], expect.stringContaining('the run is stopped early')]);
    expect(rejected!.limitProblems).toMatchObject([{ code: 'QUILT_COST_OVER' }]);
    expect(warned!.lifeMs).toBeLessThanOrEqual(costOf(EIGHT, { maxCost: 7.8 }, 1_000_000).lifeMs);
  });

  it('is no upper bound once both prices are stated', () => {
    expect(costLines(costOf(['gce:europe-west4:e2-standard-4=5,price=0.15,egress-price=0.12'])).join()).not.toContain('upper bound');
  });

  it('counts each started hour on the nodes of OpenStack', () => {
    const [request] = unwrap(parseLaunchRequests(['openstack:one:m1.small=1']));
    expect(priceFlags(request!, { maxCost: 25 }, 0).slice(-2)).toEqual(['--paid-period', '3600']);
    const price = { usdPerHour: 2, usdPerGB: 0, paidSinceWallMs: 0, billingPeriodS: 3600 };
    expect(spendingSeries(price, 300_000, { bytes: 0, recentBytes: 0, spanMs: 1000 })[0]!.data).toMatchObject({ last: 2 });
  });

  it.each([
    ['aws:us-east-2:c7i.large=2', 'prices --refresh aws:us-east-2'],
    ['aws:us-east-1:m7a.large=2', 'prices --refresh aws:us-east-1'],
    ['aws:us-gov-west-1:t3.xlarge=2', 'prices --refresh aws:us-gov-west-1'],
    ['aws:cn-north-1:c6i.large=2', 'for the exact price, append ,price='],
    ['gce:europe-west4:n2d-highcpu-8=2', 'for the exact price, append ,price='],
    ['rackspace:sjc3:gp.0.2.4=2', 'for the exact price, append ,price='],
    ['gce:europe-west4:e2-micro=2', 'counts as 2 vCPUs and 1 GiB'],
    ['aws:us-east-2:c7i.2xlarge=2,cores=1', 'counts as 8 vCPUs'],
    ['aws:us-east-2:g5.xlarge=2,price=1', 'exact price of traffic'],
    ['openstack:one:odd=2', 'counts as 32 vCPUs'],
  ])('of %s has an upper bound, which the timers and the nodes enforce', (on, hint) => {
    const cost = costOf([on], { maxCost: 25 });
    expect(cost).toMatchObject({ limitProblems: [], estimate: { lines: [{ isUpperBound: true }] } });
    expect(cost.estimate.worstUsd).toBeLessThanOrEqual(25);
    expect(costLines(cost)).toEqual(expect.arrayContaining([expect.stringMatching(/^cost .*upper bound/), expect.stringContaining(hint)]));
    expect(costOf([on], { maxCost: 0.05 }).limitProblems).toMatchObject([{ code: 'QUILT_COST_OVER' }]);
    const [request] = unwrap(parseLaunchRequests([on]));
    expect(Number(priceFlags(request!, { maxCost: 25 }, 0)[1])).toBeCloseTo(cost.usdPerHour / 2, 9);
    expect(priceFlags(request!, {}, 0)).toEqual([]);
  });

  it.each([
    'aws:us-east-1:p5.48xlarge=1',
    'aws:us-east-1:c7i.metal-24xl=1',
    'aws:us-east-1:x2idn.16xlarge=1',
    'gce:us-east1:a2-highgpu-1g=1',
    'gce:us-east1:c3-standard-4-lssd=1',
    'gce:us-east1:n2-custom-2-65536-ext=1',
    'openstack:one:gpu.large=1',
  ])('of %s has no bound, and needs a stated price', (on) => {
    expect(costOf([on], { maxCost: 25 }).limitProblems).toMatchObject([{ code: 'QUILT_PRICE_MISSING' }]);
    const { limitProblems, usdPerHour, estimate } = costOf([`${on},price=10,egress-price=0`], { maxCost: 25 });
    expect([limitProblems, Math.round(usdPerHour), estimate.lines[0]?.egressUsd]).toEqual([[], 10, 0]);
  });

  it('decreases with shorter run and join time limits', () => {
    const [unlimited, short] = [costOf(EIGHT), costOf(EIGHT, { joinWithin: 60_000, maxRunTime: 120_000 })];
    expect(short.estimate.totalUsd).toBeLessThan(unlimited.estimate.totalUsd);
    expect(short.lifeMs).toBe(60_000 + 120_000 + 10 * 60_000);
  });
});
