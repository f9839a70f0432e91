// What the verdict line and the request table disclose about a run that passes.

import { describe, expect, it } from 'vitest';
import { markdownText } from '../../../../node/results/present/outputs/markdown.ts';
import { isAllFailed } from '../../../../node/results/present/view/errors.ts';
import { requestPairs } from '../../../../node/results/present/view/run-pairs.ts';
import { summarySchema } from '../../../../node/results/schemas/summary.ts';
import type { Summary } from '../../../../node/results/schemas/summary-types.ts';
import { type SimulatedGroup, type SimulatedRun, simulateUsers } from '../../../support/results/simulated-users.ts';
import { storyText } from '../../../support/results/story-text.ts';

const shop = (notFoundPercent: number, changes: Partial<SimulatedGroup> = {}): SimulatedGroup => ({
  name: 'shop',
  users: 10,
  everyMs: 250,
  requests: ['home', 'cart'],
  outcomeOf: ({ index }) => ((index * 37) % 100 < notFoundPercent ? 404 : 200),
  ...changes,
});
const summaryOf = (groups: SimulatedGroup[], changes: Partial<SimulatedRun> = {}) => simulateUsers({ seconds: 10, groups, ...changes });
const lineOf = (summary: Summary): string => storyText(summary).text;
const SHOP_FACTS = { group: 'shop', type: 'http', sessionsDue: 10, activePeakPlanned: 10 };

describe('frequent failures in a pass', () => {
  it.each<[string, SimulatedGroup[], string[], string]>([
    ['requests', [shop(30)], [], 'http_req_failed: rate<10%'],
    ['checks', [shop(30, { checked: ['home', 'cart'] })], ['http_req_failed: rate<50%'], 'checks: rate>90%'],
    ['a request that no threshold selects', [shop(30)], ['http_req_failed{name:home}: rate<=100%'], 'http_req_failed: rate<10%'],
    ['a small group', [shop(30), shop(0, { name: 'crowd', users: 30 })], [], 'http_req_failed{group:shop}: rate<10%'],
  ])('of %s come with a threshold that fails the run', (_, groups, thresholds, advice) => {
    const summary = summaryOf(groups, { thresholds });
    expect(summarySchema.parse(summary).verdict.verdict).toBe('pass');
    expect(lineOf(summary)).toContain('failed, but no threshold limits that');
    expect(storyText(summary).hint).toBe(`to fail such a run, add under thresholds: ${advice}`);
    expect(summaryOf(groups, { thresholds: [...thresholds, advice] }).verdict.verdict).toBe('fail');
  });

  it('get no advice if a threshold allows them', () => {
    const line = lineOf(summaryOf([shop(30)], { thresholds: ['http_req_failed: rate<50%'] }));
    expect(line).toMatch(/^http_req_failed is 30\.0 % \(limit 50 %\); 30\.0 % of the requests failed, which the thresholds allow/);
  });

  it.each([
    ['script', '"http_req_failed": ["rate<10%"],'],
    ['k6', '"http_req_failed": ["rate<0.1"],'],
  ])('get advice in the syntax of a %s file', (type, line) => {
    const { toleratedFailures } = summaryOf([shop(30, { type })], { facts: { isScript: true } });
    expect(toleratedFailures?.[0]?.advice).toEqual({ under: 'options.thresholds', line });
  });

  it('begin above 10 %', () => {
    expect(summaryOf([shop(10)]).toleratedFailures).toBeUndefined();
    expect(summaryOf([shop(11)]).toleratedFailures).toHaveLength(1);
  });
});

describe('journeys', () => {
  const passed = summaryOf([shop(0)], { thresholds: ['http_req_failed: rate<1%'] });
  const buyers = { group: 'buyers', completed: 0, total: 30 };

  it.each<[Summary['journeys'], string]>([
    [[buyers], '0 of 30 journeys completed'],
    [[{ group: 'crowd', completed: 900, total: 900 }, buyers], '900 of 930 journeys completed (0 of 30 journeys in group buyers)'],
    [[{ group: 'k6', completed: 12 }], '12 journeys completed'],
    [[{ group: 'slow', completed: 0, total: 0 }], '0 journeys completed'],
  ])('are counted in the verdict line: %j', (journeys, text) => {
    expect(lineOf({ ...passed, journeys })).toBe(`http_req_failed is 0 % (limit 1 %); ${text}`);
  });

  it('are left out for a single request, as in a URL run', () => {
    const facts = { groups: [{ ...SHOP_FACTS, requestNames: ['home'] }] };
    expect(summaryOf([shop(0, { requests: ['home'] })], { facts }).journeys).toBeUndefined();
  });
});

describe('a request that was never reached', () => {
  const facts = { groups: [{ ...SHOP_FACTS, requestNames: ['home', 'cart', 'pay'] }] };
  const summary = summaryOf([shop(0)], { facts });

  it('has a row with the count 0', () => {
    expect(summary.requests?.rows.at(-1)).toMatchObject({ name: 'pay', type: 'http', count: 0, failed: 0, p95: null });
    expect(markdownText(summary)).toMatch(/\| pay \| http \| 0 \|/);
  });

  it('is compared like one that the run does not have', () => {
    const reached = summaryOf([shop(0, { requests: ['home', 'cart', 'pay'] })], { facts });
    expect(requestPairs(reached, summary).at(-1)).toEqual([expect.objectContaining({ name: 'pay' }), undefined]);
  });

  it('does not hide that every other request failed', () => {
    const refused = summaryOf([shop(0, { outcomeOf: () => 500 })], { facts });
    expect(isAllFailed(refused)).toBe(true);
  });
});

describe('a run with calls', () => {
  const base = summaryOf([shop(0)]);
  const withType = (summary: Summary, type: string): Summary => ({
    ...summary,
    load: { ...summary.load, groups: summary.load.groups.map((group) => ({ ...group, type })) },
  });
  const withAudio = (type: string, changes: Partial<Summary> = {}): Summary => ({
    ...withType(base, type),
    delivery: base.delivery?.map((row) => ({ ...row, stream: 'audio-in' })),
    ...changes,
  });

  it.each<[string, Summary, boolean]>([
    ['sip callers', withAudio('sip'), true],
    ['h323 callers', withAudio('h323'), true],
    ['webrtc participants', withAudio('webrtc'), true],
    ['verified callers', withAudio('sip', { conversation: { clockUncertaintyMs: null, groups: [] } }), false],
    ['phones that receive no audio', withType(base, 'sip'), false],
    ['the viewers of a WHEP URL', withAudio('webrtc', { run: { ...base.run, source: 'url' } }), false],
  ])('says of %s whether nobody checked what they heard', (_, summary, isDisclosed) => {
    expect(lineOf(summary).includes('nobody checked')).toBe(isDisclosed);
  });

  it('names the media address that the targets lack', () => {
    const causes = [{ side: 'generator', group: 'shop', cause: 'ice-not-admitted', count: 4, example: 'add "10.0.0.7:*"' } as const];
    const reasons = [{ code: 'generator-errors', level: 'taint', message: '4 errors' } as const];
    const verdict = { ...base.verdict, verdict: 'tainted', reasons } as const;
    expect(storyText({ ...base, verdict, errors: { ...base.errors, causes } }).hint).toContain('10.0.0.7:*');
  });

  it.each([
    ['10.0.0.5:8188', 'new --type webrtc ws://10.0.0.5:8188'],
    ['10.0.0.5:443', 'wss://; otherwise'],
  ])('explains why %s closes every WebSocket during the handshake', (address, advice) => {
    const failed = withType(summaryOf([shop(100)], { thresholds: ['http_req_failed: rate<1%'] }), 'websocket');
    const causes = [{ side: 'target', group: 'shop', cause: 'reset', count: 10, example: '', fields: {} } as const];
    const summary = { ...failed, run: { ...failed.run, targets: [address] }, errors: { ...failed.errors, causes } };
    expect(storyText(summary).hint).toContain(advice);
  });
});
