// Tests the cost estimate of `launch` and `plan`: expected and worst-case cost, what is excluded, and that an unknown
// cost is never shown as zero.

import { describe, expect, it } from 'vitest';
import { parseLaunchRequests } from '../../../../bootstrap/launch-request.ts';
import { checkCostLimit } from '../../../../bootstrap/prices.ts';
import { costLines, costOfLaunch, type LaunchLimits } from '../../../../node/app/launch/cost.ts';
import { readScenario } from '../../../../node/app/plan/read-scenario.ts';
import { makePlan } from '../../../../node/plan/plan.ts';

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

function costOf(on: readonly string[], limits: LaunchLimits = {}, uplinkBps: number | null = 100_000, targets = ['https://shop.example/']) {
  const requests = parseLaunchRequests(on);
  if (!requests.ok) throw new Error(JSON.stringify(requests.problems));
  const sending = { ...scenario, groups: scenario.groups.map((group) => ({ ...group, uplinkBps, targets })) };
  return costOfLaunch({ scenario: sending, plan: makePlan(sending) }, requests.value, false, limits);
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
    const mixed = costLines(costOf([...EIGHT, 'rackspace:dfw:general1-8=1'])).join('\n');
    expect(mixed).toMatch(/^cost {8}unknown\n {2}no price table for rackspace\n {2}the others: about \d\.\d\d USD/);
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
    const limited = costOf(EIGHT, { maxCostUsd: limit });
    expect(checkCostLimit(limited.estimate, limit)).toEqual([]);
    expect(limited.estimate.worstUsd).toBeLessThanOrEqual(limit);
    expect(limited.estimate.worstUsd).toBeGreaterThan(limit * 0.98);
    expect(limited.lifeMs).toBeLessThan(unlimited.lifeMs);
    expect(checkCostLimit(limited.estimate, unlimited.estimate.totalUsd)).toMatchObject([{ code: 'QUILT_COST_OVER' }]);
  });

  it('decreases with shorter run and join time limits', () => {
    const [unlimited, short] = [costOf(EIGHT), costOf(EIGHT, { joinWithinMs: 60_000, wallMsMax: 120_000 })];
    expect(short.estimate.totalUsd).toBeLessThan(unlimited.estimate.totalUsd);
    expect(short.lifeMs).toBe(60_000 + 120_000 + 10 * 60_000);
  });
});
