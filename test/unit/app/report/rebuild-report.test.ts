import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { rebuildReport } from '../../../../node/app/report/rebuild-report.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { type SummaryFacts, savedFacts } from '../../../../node/results/measure/summary-facts.ts';
import { renderComparison } from '../../../../node/results/present/terminal/comparison.ts';
import { displayWidth } from '../../../../node/results/present/terminal/text.ts';
import { planWarning } from '../../../../node/results/present/view/run-pairs.ts';
import type { Summary } from '../../../../node/results/schemas/summary-types.ts';
import { summarize } from '../../../../node/results/summarize.ts';
import { openRunFolder, RUN_FILES } from '../../../../node/runtime/run-folder.ts';
import { encodeWindow } from '../../../../node/stats/window-codec.ts';
import { sampleFacts } from '../../../support/results/sample-run.ts';
import { makeWindow } from '../../../support/results/windows.ts';
import { unwrap } from '../../../support/unwrap.ts';

const folder = mkdtempSync(join(tmpdir(), 'quilt-report-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const load = (claims: readonly string[]) => [{ owned: 5, active: 5, started: 1, claims }];
const WINDOWS = [
  { node: 'node-1', window: makeWindow({ number: 1, durations: { viewers: [10, 20] }, load: load(['0.0']) }) },
  { node: 'node-2', window: makeWindow({ number: 1, durations: { viewers: [900] }, load: load(['1.0']) }) },
  { node: 'node-1', window: makeWindow({ number: 2, durations: { viewers: [30] }, load: load(['0.0']), tainted: ['worker stalled'] }) },
  { node: 'node-1', window: makeWindow({ number: 1, durations: { viewers: [10, 20] }, load: load(['0.0']) }) },
];

/** Returns the aggregate and facts that the coordinator would have written. The claim of node-2 lost. */
function coordinatorResult() {
  const aggregate = createAggregate({ isWinner: (claimId) => claimId !== '1.0' });
  for (const { node, window } of WINDOWS) addWindowToAggregate(aggregate, node, window);
  return { aggregate, facts: sampleFacts({ t0SwarmMs: 1000, endSwarmMs: 3000, missing: [] }) };
}

function writeRun(path: string, hasFacts: boolean): void {
  const run = openRunFolder(path);
  for (const { node, window } of WINDOWS) run.appendWindows(node, [{ number: window.number, payload: encodeWindow(window) }]);
  run.appendWindows('node-3', [{ number: 1, payload: new Uint8Array([1, 2, 3]) }]);
  const { aggregate, facts } = coordinatorResult();
  if (hasFacts) run.writeJson('facts', savedFacts(facts, aggregate));
  run.close();
}

describe('report', () => {
  it("rebuilds the coordinator's summary from the stored windows, without losing claims", async () => {
    const path = join(folder, 'whole');
    writeRun(path, true);
    const rebuilt = await rebuildReport(path);
    const { aggregate, facts } = coordinatorResult();
    expect(rebuilt.ok && JSON.parse(JSON.stringify(rebuilt.value.summary))).toEqual(
      JSON.parse(JSON.stringify(summarize(aggregate, facts))),
    );
    expect(rebuilt.ok && rebuilt.value.flaws.unreadable).toBe(1);
    expect(rebuilt.ok && rebuilt.value.summary.integrity.discardedWindows).toBe(1);
  });

  it('reports from the windows alone if the run has no verdict, and never as a pass', async () => {
    const path = join(folder, 'partial');
    writeRun(path, false);
    const rebuilt = await rebuildReport(path);
    expect(rebuilt.ok && rebuilt.value.factsFlaw).toContain('from its windows alone');
    expect(rebuilt.ok && rebuilt.value.summary.verdict.exit).toBe('quorumLost');
    expect(rebuilt.ok && rebuilt.value.summary.load.total.started).toBe(3);
  });

  it('uses the time with load as the duration of a run without a verdict', async () => {
    const path = join(folder, 'killed');
    const run = openRunFolder(path);
    for (let number = 1; number <= 22; number++) {
      const isLoaded = number > 15;
      const window = makeWindow({ number, ...(isLoaded ? { counters: { bytes: 40 }, load: load(['0.0']) } : {}) });
      run.appendWindows('node-1', [{ number, payload: encodeWindow(window) }]);
    }
    run.close();
    const durationOf = async (): Promise<number | null> => {
      const rebuilt = await rebuildReport(path);
      return rebuilt.ok ? rebuilt.value.summary.run.durationMs : null;
    };
    expect(await durationOf()).toBe(7000);
    const running = { kind: 'phase', body: { phase: 'running', atSwarmMs: 16_400 } };
    writeFileSync(join(path, RUN_FILES.entries), `${JSON.stringify(running)}\n{"kind":"pha`);
    expect(await durationOf()).toBe(6600);
  });

  it('names the nodes that a coordinator had declared lost in a run without a verdict', async () => {
    const path = join(folder, 'lost');
    const nodes = ['lost', 'left', 'returned', 'wrongly-accused', 'healthy'];
    const run = openRunFolder(path);
    for (const node of nodes)
      for (let number = 1; number <= (node === 'lost' ? 2 : 20); number++)
        run.appendWindows(node, [{ number, payload: encodeWindow(makeWindow({ number, load: load([`${nodes.indexOf(node)}.0`]) })) }]);
    run.close();
    const member = (node: string) => ({ node, capabilities: { labels: { name: `${node}-host` } } });
    const first = (seq: number) => ({ author: 'first', seq });
    const down = (...silent: [string, number][]) => silent.map(([node, silentMs]) => ({ node, silentMs }));
    const entries = [
      ...nodes.map((author) => ({ author, seq: 1, kind: 'hello', body: {} })),
      { ...first(1), kind: 'roster', body: { term: 1, previous: null, add: nodes.map(member) } },
      { ...first(2), kind: 'down', body: { term: 1, previous: first(1), nodes: down(['lost', 9000], ['left', -1], ['returned', 9000]) } },
      { author: 'second', seq: 1, kind: 'roster', body: { term: 2, previous: first(2), add: [member('returned')] } },
      // The successor never received this decision, so it is void.
      { ...first(3), kind: 'down', body: { term: 1, previous: first(2), nodes: down(['wrongly-accused', 9000]) } },
    ];
    writeFileSync(join(path, RUN_FILES.entries), `${entries.map((entry) => JSON.stringify(entry)).join('\n')}\n{"kind":"down","bo`);
    const { summary } = unwrap(await rebuildReport(path));
    expect(Object.fromEntries(summary.nodes.map(({ name, state }) => [name, state]))).toEqual({
      'lost-host': 'lost',
      'left-host': 'left',
      'returned-host': 'finished',
      'wrongly-accused-host': 'finished',
      'healthy-host': 'finished',
    });
    expect(summary.verdict.reasons.find(({ code }) => code === 'nodes-lost')?.message).toMatch(/^1 of 5 nodes was lost/);
    expect(summary.verdict.reasons.filter(({ level }) => level !== 'note').map(({ code }) => code)).toEqual(['coordinator-lost']);
  });

  it('limits the planned peak to the part of the plan before an early end', () => {
    const facts = sampleFacts({ seconds: 3, end: 'aborted-by-threshold' });
    const groups = [{ group: 'viewers', type: 'http', sessionsDue: 14, activePeakPlanned: 14 }];
    const plannedCurve = { stepMs: 1000, total: [4, 8, 12, 16, 20, 30, 30] };
    const peakOf = (changes: Partial<SummaryFacts>): number =>
      summarize(createAggregate({ isWinner: () => true }), { ...facts, groups, plannedCurve, ...changes }).load.total.activePeakPlanned;
    expect(peakOf({ endSwarmMs: (facts.t0SwarmMs ?? 0) + 2500 })).toBe(14);
    expect(peakOf({ endSwarmMs: (facts.t0SwarmMs ?? 0) + 7000 }), 'peak of the whole plan').toBe(30);
  });

  it('rejects a folder without windows', async () => {
    const rebuilt = await rebuildReport(folder);
    expect(rebuilt.ok).toBe(false);
    expect(!rebuilt.ok && rebuilt.problems[0]).toMatchObject({ code: 'QUILT_NO_WINDOWS' });
  });

  it('reads windows up to a truncated record', async () => {
    const path = join(folder, 'cut');
    writeRun(path, true);
    const { truncateSync, statSync, mkdirSync } = await import('node:fs');
    const cut = join(folder, 'cut-copy');
    mkdirSync(cut);
    for (const name of [RUN_FILES.windows, RUN_FILES.facts]) copyFileSync(join(path, name), join(cut, name));
    truncateSync(join(cut, RUN_FILES.windows), statSync(join(cut, RUN_FILES.windows)).size - 5);
    const rebuilt = await rebuildReport(cut);
    expect(rebuilt.ok && rebuilt.value.summary.integrity.windows).toBe(3);
  });
});

describe('compare', () => {
  const { aggregate, facts } = coordinatorResult();
  const first = summarize(aggregate, facts);
  const slower = createAggregate({ isWinner: () => true });
  for (const { node, window } of WINDOWS) addWindowToAggregate(slower, node, window);
  const { total, ...curve } = facts.plannedCurve;
  const second = summarize(slower, { ...facts, plannedCurve: { ...curve, total: total.map((level) => level * 2) } });
  const lines = renderComparison(first, second, { color: false, columns: 100 });

  it('shows what changed, by how much, and that the plans differ', () => {
    expect(lines.some((line) => /p95 +30\.0 ms +900 ms +\+2,900 %/.test(line))).toBe(true);
    expect(lines.some((line) => line.includes('the plans differ'))).toBe(true);
    expect(renderComparison(first, first, { color: false, columns: 100 }).some((line) => line.includes('%') && /[+-]\d/.test(line))).toBe(
      false,
    );
  });

  it('recognizes the same load by its curve and groups, not by thresholds or descriptions', () => {
    expect(planWarning(first, { ...first, run: { ...first.run, planHash: 'another' } })).toBeNull();
    const [group, ...others] = first.load.groups;
    const groups = [{ ...group!, livesDue: group!.livesDue + 1 }, ...others];
    expect(planWarning(first, { ...first, load: { ...first.load, groups } })).toMatch('the plans differ');
  });

  it('does not take a hash of another version for another plan', () => {
    const load = { ...first.load, curve: { ...first.load.curve, planned: [] } };
    const withHash = (planHash: string): Summary => ({ ...first, load, run: { ...first.run, planHash } });
    expect(planWarning(withHash('0f'), withHash('v2-1a'))).toBeNull();
    expect(planWarning(withHash('v2-0f'), withHash('v2-1a'))).toMatch('the plans differ');
    expect(renderComparison(withHash('0f'), withHash('v2-1a'), { color: false, columns: 100 }).join()).not.toContain('v2-1a');
  });

  it('compares errors per second if one run was stopped early, and reports that', () => {
    const summaryWith = (durationMs: number, targetTotal: number): Summary => ({
      ...first,
      run: { ...first.run, durationMs, end: durationMs < 16_000 ? 'stopped' : 'completed' },
      errors: { ...first.errors, targetTotal },
    });
    const text = renderComparison(summaryWith(16_000, 160), summaryWith(6000, 63), { color: false, columns: 140 }).join('\n');
    expect(text).toMatch(/errors +target +160 +63 +\+5\.0 %/);
    expect(text).toContain('the load lasted 16 s in one run and 6 s in the other');
  });

  it('fits the terminal', () => {
    for (const columns of [64, 80, 120]) {
      for (const line of renderComparison(first, second, { color: true, columns })) expect(displayWidth(line)).toBeLessThanOrEqual(columns);
    }
  });
});
