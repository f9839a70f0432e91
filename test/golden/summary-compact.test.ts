// The default summary: its layout, its line limits, and what it must never leave out. demo-run.json is the summary of a
// real run of scenarios/demo.yaml that lost a node and was tainted, without its events and per-group metrics.

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { renderCompactSummary, renderSummary } from '../../node/results/present/terminal/summary.ts';
import { displayWidth } from '../../node/results/present/terminal/text.ts';
import type { RequestSummary, Summary, ThresholdResult } from '../../node/results/schemas/summary-types.ts';
import { summarize } from '../../node/results/summarize.ts';
import { injectionOf, summaryOf } from '../support/faults/fault-run.ts';
import { sampleAggregate, sampleFacts } from '../support/results/sample-run.ts';

const demo = JSON.parse(readFileSync(new URL('summary/demo-run.json', import.meta.url), 'utf8')) as Summary;
const render = (summary: Summary, columns = 80): string[] => renderCompactSummary(summary, { color: false, columns });
const text = (summary: Summary): string => `${render(summary).join('\n')}\n`;
const generate = <Item>(count: number, make: (index: number) => Item): Item[] => Array.from({ length: count }, (_, index) => make(index));

/** The HTTP group of the sample run on one node. It has errors, failed checks, and a threshold with this limit. */
function oneHttpGroup(limitMs: number): Summary {
  const facts = sampleFacts({ limitMs });
  const nodes = facts.nodes.filter(({ node }) => node === 'seed' || node === 'node-1');
  const overrides = { groups: facts.groups.slice(0, 1), types: facts.types.slice(0, 1), thresholds: facts.thresholds.slice(0, 2) };
  const summary = summarize(sampleAggregate(), { ...facts, ...overrides, nodes, missing: [] });
  return { ...summary, categories: summary.categories.filter(({ category }) => category !== 'other') };
}

describe('the compact summary at 80 columns', () => {
  it.each([
    ['compact-http-pass.txt', oneHttpGroup(60), 16],
    ['compact-http-fail.txt', oneHttpGroup(30), 18],
    ['compact-demo.txt', demo, 40],
  ])('%s', async (file, summary, linesMax) => {
    await expect(text(summary)).toMatchFileSnapshot(`summary/${file}`);
    expect(render(summary).length).toBeLessThanOrEqual(linesMax);
    expect(render(summary).slice(-20).join('\n')).toMatch(/^ {2}(PASS|FAIL|TAINTED) /m);
  });

  it.each([
    [['lost-on-purpose'], false],
    [['lost-on-purpose', 'nodes-lost'], true],
    [['lost-on-purpose', 'node-trouble'], true],
    [[], true],
  ])('with the notes %j, shows the consequences of a loss: %s', (codes, isShown) => {
    const notes = [...codes, 'seconds-lost'].map((code) => ({ ...demo.verdict.reasons[0]!, level: 'note', code, message: code }));
    const summary = { ...demo, verdict: { ...demo.verdict, reasons: [demo.verdict.reasons[0], ...notes] } } as Summary;
    expect(text(summary).includes('seconds-lost')).toBe(isShown);
    expect(renderSummary(summary, { color: false, columns: 80 }).join('\n')).toContain('seconds-lost');
  });

  it('fits any terminal, with or without color', () => {
    for (const columns of [64, 80, 140])
      for (const line of [demo, oneHttpGroup(30)].flatMap((summary) => renderCompactSummary(summary, { color: true, columns })))
        expect(displayWidth(line), line).toBeLessThanOrEqual(columns);
  });

  it('mentions nothing of the swarm in a run on one node, and the full summary does not count the seed', () => {
    expect(text(oneHttpGroup(30))).not.toMatch(/node|election|coordinator|shard|window|endpoint|stream/i);
    expect(renderSummary(oneHttpGroup(60), { color: false, columns: 80 }).join('\n')).toMatch(/NODES +1 load node /);
  });

  it('has the measured value beside the verdict, and the exit code of a failure', () => {
    expect(render(oneHttpGroup(30), 140)).toContainEqual(expect.stringMatching(/^ {2}FAIL .* p95 is 53\.6 ms \(limit 30 ms\)/));
    expect(text(oneHttpGroup(30))).toMatch(/exit\s+99$/m);
  });

  it("shows the metrics of the user's own program", () => {
    const values = { kind: 'counter', sum: 7, ratePerS: 1 } as const;
    const metrics = generate(
      9,
      (index) => ({ metric: `jobs_${index}`, tags: {}, kind: 'counter', unit: 'count', help: '', values, groups: [] }) as const,
    );
    expect(text({ ...demo, categories: [{ category: 'exec', metrics }] })).toMatch(/METRICS\n +jobs_0 +7 .*3 more metrics/s);
  });
});

describe('the compact summary of a large run', () => {
  const request = (name: string, changes: Partial<RequestSummary>): RequestSummary => ({ ...demo.requests!.rows[0]!, name, ...changes });
  const threshold = (selector: string, state: ThresholdResult['state']): ThresholdResult => ({ ...demo.thresholds[0]!, selector, state });

  it('lists the failing and unreached requests, the busiest ones and the slowest one, and counts the others', () => {
    const rows = [
      ...generate(48, (index) => request(`request-${index}`, { count: 100 + index, p95: 5 })),
      request('slowest', { count: 1, p95: 900 }),
      request('unreached', { count: 0, p95: null }),
      request('broken', { count: 2, p95: 1, failed: 2 }),
      request('350 others', { type: '' }),
    ];
    const names = render({ ...demo, requests: { ...demo.requests!, rows, leftOut: 350 } }).map((line) => line.trim().split('  ')[0]);
    const busiest = generate(5, (index) => `request-${47 - index}`);
    expect(names.slice(names.indexOf('broken')).slice(0, 9)).toEqual(['broken', 'unreached', ...busiest, 'slowest', '393 others']);
  });

  it('adds up the errors of hundreds of groups by cause', () => {
    const groups = generate(300, (index) => ({ ...demo.load.groups[0]!, group: `g${index}` }));
    const causes = generate(100, (index) => ({
      side: 'target' as const,
      group: `g${index}`,
      cause: `status-50${index % 10}`,
      count: 2,
      example: 'the response had a long body '.repeat(20),
    }));
    const lines = render({ ...demo, load: { ...demo.load, groups }, errors: { targetTotal: 600, generatorTotal: 0, causes } });
    expect(lines).toContainEqual(expect.stringContaining('• 20 errors in g0, g10, g20 and 7 more groups (status 500), such as: the'));
    expect(lines).toContain('  • 540 errors with other causes');
    expect(lines.length - render(demo).length).toBeLessThan(16);
  });

  it('lists every threshold that is not met, with its whole selector', () => {
    const long = `http_req_duration{name:"${'long name '.repeat(9)}END"}`;
    const unmet = [...generate(12, (index) => threshold(`failed_${index}_`, 'fail')), threshold('silent', 'no-samples')];
    const shown = text({
      ...demo,
      verdict: { ...demo.verdict, reasons: [{ code: 'threshold-failed', level: 'fail', message: '' }] },
      thresholds: [...generate(200, (index) => threshold(`met_${index}`, 'pass')), ...unmet, threshold(long, 'fail')],
    });
    for (const { selector } of unmet) expect(shown).toContain(selector);
    expect(shown).toContain('END"}');
    expect(shown).toMatch(/200\s+other\s+thresholds\s+are\s+met/);
  });

  it('prints every reason once', () => {
    const reasons = generate(12, (index) => ({ code: `code-${index}`, level: 'fail' as const, message: `reason ${index}.` }));
    const shown = text({ ...demo, verdict: { ...demo.verdict, reasons } });
    for (const { message } of reasons) expect(shown.split(message)).toHaveLength(2);
  });

  it('says what became of the service of a healed fault', () => {
    const injections = [injectionOf('full', 10, 12, {}, { why: 'db exited during the fault and is not back' })];
    expect(text(summaryOf([], { injections }))).toMatch(/full on \S+: db exited during the fault and is not back/);
  });

  it('keeps every fault that was not healed, with its command', () => {
    const stuck = { state: 'stuck', healedSwarmMs: null, why: 'busy', commands: ['nft flush ruleset'] } as const;
    const injections = [
      ...generate(20, (index) => injectionOf(`ok-${index}`, 10, 12)),
      ...generate(8, (index) => injectionOf(`bad-${index}`, 30, 40, {}, stuck)),
    ];
    const shown = text(summaryOf([], { injections }));
    expect(shown.match(/^ {4}bad-\d +00:30/gm)).toHaveLength(8);
    expect(shown.match(/STILL BROKEN.*\n.*nft flush ruleset/g)).toHaveLength(8);
    expect(shown).toContain('… 20 more faults');
  });
});
