import { describe, expect, it } from 'vitest';
import { sanitizeLine } from '../../../../../../node/base/sanitize-text.ts';
import { dashboardView } from '../../../../../../node/results/present/live/dashboard-view.ts';
import { renderDashboard } from '../../../../../../node/results/present/terminal/live/dashboard.ts';
import { actionsOf, createLoadControl } from '../../../../../../node/results/present/terminal/live/keys.ts';
import { createScoreboard } from '../../../../../../node/results/present/terminal/live/live.ts';
import { createProgress } from '../../../../../../node/results/present/terminal/live/progress.ts';
import { loadSparkline } from '../../../../../../node/results/present/terminal/load-curve.ts';
import { createStyle } from '../../../../../../node/results/present/terminal/style.ts';
import { renderSummary } from '../../../../../../node/results/present/terminal/summary.ts';
import { displayWidth, truncate, wrap } from '../../../../../../node/results/present/terminal/text.ts';
import type { DashboardView } from '../../../../../../node/results/schemas/summary-types.ts';
import { summarize } from '../../../../../../node/results/summarize.ts';
import { sampleAggregate, sampleDashboardFacts, sampleFacts } from '../../../../../support/results/sample-run.ts';
import { createTinyTerminal } from '../../../../../support/tiny-terminal.ts';

const VIEW = dashboardView(sampleAggregate(22), sampleDashboardFacts({ elapsedMs: 22_000, nodesLive: 3, nodesLost: ['node-3'] }));
const manyGroups = (count: number): DashboardView => ({
  ...VIEW,
  groups: Array.from({ length: count }, (_, index) => ({
    ...VIEW.groups[0]!,
    group: `a group with a very long name ${index}`,
    active: 10 ** (index % 7),
  })),
});
const draw = (view: DashboardView): string[] => renderDashboard(view, { columns: 100, rows: 24 }, createStyle(false));
const HOSTILE = 'x\u001b[2J\u001b]0;owned\u0007\r\nsecond\u202eline 会議室 🎉'.repeat(3);

describe('the dashboard', () => {
  it('never exceeds the terminal size, with or without color', () => {
    const views = [VIEW, manyGroups(0), manyGroups(3), manyGroups(60), { ...VIEW, scenario: HOSTILE, coordinator: HOSTILE, note: HOSTILE }];
    for (const view of views) {
      for (const columns of [20, 33, 47, 60, 79, 80, 81, 100, 132, 250]) {
        for (const rows of [2, 5, 24]) {
          for (const hasColor of [false, true]) {
            const lines = renderDashboard(view, { columns, rows }, createStyle(hasColor));
            expect(lines.length).toBeLessThanOrEqual(rows);
            for (const line of lines) expect(displayWidth(line), line).toBeLessThanOrEqual(columns);
          }
        }
      }
    }
  });

  it('shows the phase, time, endpoints, nodes and coordinator in its first line', () => {
    const [first] = renderDashboard({ ...VIEW, term: 3 }, { columns: 100, rows: 24 }, createStyle(false));
    expect(first).toMatch(/^ RUNNING +00:22\/00:30 +users 159\/160 +nodes 3\/4 +coordinator seed term 3/);
  });

  it('does not show more users than planned as a fraction', () => {
    expect(draw({ ...VIEW, endpointsActive: 4, endpointsPlanned: 3 })[0]).toContain('users 4 (3 planned)');
  });

  it('does not compare the last users with a plan that has ended', () => {
    const view = { ...VIEW, endpointsActive: 3, endpointsPlanned: 0 };
    expect(draw({ ...view, phase: 'draining' })[0]).toContain('users 3 finishing  ');
    expect(draw(view)[0]).toContain('users 3  ');
  });

  it('does not compare the users of an arrival rate with a plan of zero', () => {
    const groups = [{ ...VIEW.groups[0]!, active: 37, planned: 0 }];
    expect(renderDashboard({ ...VIEW, groups }, { columns: 100, rows: 24 }, createStyle(false)).join()).toContain(' 37 ');
  });

  it('shows no total duration before the load starts', () => {
    const forming: DashboardView = { ...VIEW, phase: 'forming' };
    expect(renderDashboard(forming, { columns: 100, rows: 24 }, createStyle(false))[0]).toMatch(/^ FORMING +00:22 +nodes/);
  });

  it.each(['forming', 'claiming', 'running', 'draining'] as const)('has no terms of a swarm while one node is %s', (phase) => {
    const groups = [{ group: 'phones', type: 'sip', planned: 500, plannedRecentMin: 500, peak: 500 }];
    const facts = sampleDashboardFacts({ phase, groups, elapsedMs: 22_000, nodesLive: 1, nodesExpected: 1, coordinator: null });
    const view = dashboardView(sampleAggregate(22), facts);
    const text = [...draw(view), ...createProgress()(view)].join('\n');
    expect(text).not.toMatch(/node|coordinator|forming|claiming|shard|window|endpoint/i);
    if (phase === 'running') expect(text).toMatch(/calls \d+\/500.* time +calls /s);
  });

  it('shows problem lines only while there are problems', () => {
    const quiet = renderDashboard({ ...VIEW, troubles: [] }, { columns: 80, rows: 24 }, createStyle(false));
    const problems = (lines: readonly string[]): string[] => lines.filter((line) => line.startsWith(' !'));
    expect(problems(quiet)).toEqual([]);
    expect(problems(renderDashboard(VIEW, { columns: 80, rows: 24 }, createStyle(false)))).toHaveLength(3);
    expect(VIEW.troubles.map(({ text }) => text)).toEqual([
      'nodes lost: node-3',
      '19 errors: status-503 (18), timeout (1)',
      'load generator overloaded, results tainted: node-2 (worker stalled)',
    ]);
  });

  it('shows problems even when the groups would fill the screen, and summarizes the hidden groups', () => {
    const lines = renderDashboard(manyGroups(60), { columns: 80, rows: 10 }, createStyle(false));
    expect(lines.filter((line) => line.startsWith(' !'))).toHaveLength(VIEW.troubles.length);
    expect(lines.some((line) => line.includes('more groups'))).toBe(true);
  });

  it('reports planned endpoints that no node owns', () => {
    const facts = sampleDashboardFacts({
      elapsedMs: 20_000,
      groups: [{ group: 'viewers', type: 'http', planned: 500, plannedRecentMin: 500, peak: 500 }],
    });
    expect(dashboardView(sampleAggregate(20), facts).troubles.some(({ text }) => /users are not running on any node/.test(text))).toBe(
      true,
    );
  });

  it('does not mistake a ramp between two windows for a shortfall', () => {
    const groups = [{ group: 'viewers', type: 'http', planned: 500, plannedRecentMin: 100, peak: 500 }];
    const { troubles } = dashboardView(sampleAggregate(20), sampleDashboardFacts({ elapsedMs: 20_000, groups }));
    expect(troubles.some(({ text }) => /not running on any node/.test(text))).toBe(false);
  });

  it('keeps the lines of a log short, without leaving out a problem', () => {
    const text = 'a long problem '.repeat(30).trim();
    const lines = createProgress()({ ...manyGroups(8), troubles: [{ level: 'error', text }] });
    expect(Math.max(...lines.map(displayWidth))).toBeLessThanOrEqual(80);
    expect(lines.map((line) => line.trim()).join(' ')).toContain(text);
  });

  it('strips control codes from untrusted text', () => {
    const view = {
      ...VIEW,
      troubles: [{ level: 'error' as const, text: HOSTILE }],
      groups: [{ ...VIEW.groups[0]!, group: HOSTILE, type: HOSTILE }],
    };
    for (const line of [
      ...renderDashboard(view, { columns: 300, rows: 24 }, createStyle(false)),
      ...createProgress()({ ...view, scenario: HOSTILE, load: HOSTILE }),
    ]) {
      expect(line).not.toMatch(/[\u0000-\u001f\u007f-\u009f\u202e]/);
    }
  });
});

describe('the summary', () => {
  it('never exceeds the page width or prints control codes, with or without color', () => {
    const hostile = sampleFacts({
      scenario: HOSTILE,
      endMessage: HOSTILE,
      end: 'internal-fault',
      events: [{ atSwarmMs: 0, level: 'error', text: HOSTILE }],
      files: [],
    });
    for (const facts of [sampleFacts({ files: [] }), hostile]) {
      const summary = summarize(sampleAggregate(), facts);
      for (const columns of [64, 80, 100, 140, 300]) {
        for (const color of [false, true]) {
          for (const line of renderSummary(summary, { color, columns })) {
            expect(displayWidth(line), line).toBeLessThanOrEqual(columns);
            expect(line.replace(/\u001b\[[0-9;]*m/g, '')).not.toMatch(/[\u0000-\u001f\u202e]/);
          }
        }
      }
    }
  });

  it('puts the verdict first and its reasons second', () => {
    const lines = renderSummary(summarize(sampleAggregate(), sampleFacts({ limitMs: 30 })), { color: false, columns: 100 }).filter(
      (line) => line !== '',
    );
    expect(lines[0]).toMatch(/^ {2}FAIL {2}demo .* exit 99/);
    expect(lines[3]).toContain('1 of 3 thresholds not met: http_req_duration{group:viewers} p(95)<30');
    expect(lines).toContainEqual(expect.stringMatching(/THRESHOLDS +2 of 3 met/));
  });
});

describe('the live driver', () => {
  const size = { columns: 80, rows: 24 };
  const start = () => {
    const terminal = createTinyTerminal();
    terminal.write('$ quilt-swarm run\n');
    const board = createScoreboard({ mode: 'live', color: true, write: terminal.write, size: () => size });
    return { terminal, board };
  };
  const plain = (view: DashboardView): string[] =>
    renderDashboard(view, { columns: 80, rows: 23 }, createStyle(false)).map((line) => line.trimEnd());
  const stripped = (lines: readonly string[]): string[] => lines.map((line) => line.replace(/ +/g, ' '));

  it('redraws in place, including when the dashboard grows or shrinks', () => {
    const { terminal, board } = start();
    for (const view of [VIEW, manyGroups(6), manyGroups(1), VIEW]) {
      board.show(view);
      expect(stripped(terminal.screen())).toEqual(['$ quilt-swarm run', ...stripped(plain(view))]);
      expect(terminal.isCursorHidden()).toBe(true);
    }
  });

  it('prints permanent lines above the dashboard, in order', () => {
    const { terminal, board } = start();
    board.print('first');
    board.show(VIEW);
    board.print('second');
    board.show(manyGroups(2));
    expect(stripped(terminal.screen())).toEqual(['$ quilt-swarm run', 'first', 'second', ...stripped(plain(manyGroups(2)))]);
  });

  it('clears the dashboard and restores the cursor once on close', () => {
    const { terminal, board } = start();
    board.show(VIEW);
    board.print('stays');
    board.close();
    board.close();
    board.show(VIEW);
    expect(terminal.screen()).toEqual(['$ quilt-swarm run', 'stays']);
    expect(terminal.isCursorHidden()).toBe(false);
  });

  it('redraws when the terminal is resized, and removes its listener on close', () => {
    const listeners = new Set<() => void>();
    const written: string[] = [];
    const current = { columns: 120, rows: 24 };
    const board = createScoreboard({
      mode: 'live',
      color: false,
      write: (text) => written.push(text),
      size: () => current,
      onResize: (callback) => {
        listeners.add(callback);
        return () => listeners.delete(callback);
      },
    });
    board.show(VIEW);
    current.columns = 40;
    for (const listener of listeners) listener();
    expect(written).toHaveLength(2);
    expect(written[1]).toContain(renderDashboard(VIEW, { columns: 40, rows: 23 }, createStyle(false))[2]);
    board.close();
    expect(listeners.size).toBe(0);
  });
});

describe('keys', () => {
  it.each([
    ['+', ['more']],
    ['=', ['more']],
    ['-', ['less']],
    ['p', ['pause']],
    ['q', ['drain']],
    ['Q', ['stop-now']],
    ['\u0003', ['interrupt']],
    ['++-', ['more', 'more', 'less']],
    ['x', []],
    ['constructor', []],
    ['\u001b[A', []],
    ['\u001b[1;5P', []],
    ['\u001bOQ', []],
    ['\u001bq', []],
    ['\u001b', []],
    ['\u001b[Aq', ['drain']],
    ['quit quit quit', []],
    ['\u001b[200~Q\u001b[201~+', ['more']],
  ])('%j: %j', (input, actions) => {
    expect(actionsOf(input)).toEqual(actions);
  });

  it('scale in steps of 10% of the planned load, and pause and resume at the same level', () => {
    const control = createLoadControl();
    expect(control.factorAfter('more')).toBe(1.1);
    expect(control.factorAfter('more')).toBe(1.2);
    expect(control.factorAfter('pause')).toBe(0);
    expect(control.isPaused()).toBe(true);
    expect(control.factorAfter('pause')).toBe(1.2);
    for (let press = 0; press < 2; press++) control.factorAfter('less');
    expect(control.factorAfter('less')).toBe(0.9);
    expect(control.factorAfter('drain')).toBeNull();
    for (let press = 0; press < 20; press++) control.factorAfter('less');
    expect(control.factorAfter('less')).toBeNull();
    expect(control.factorAfter('more')).toBe(0.1);
  });
});

describe('text', () => {
  it('is measured, truncated and wrapped by display width', () => {
    expect(displayWidth('\u001b[31mred\u001b[39m')).toBe(3);
    expect(displayWidth('会議')).toBe(4);
    expect(truncate('abcdef', 4)).toBe('abc…');
    expect(truncate('会議室', 4)).toBe('会…');
    expect(wrap('one two three', 7)).toEqual(['one two', 'three']);
    expect(sanitizeLine('a\u001b[2Jb\nc')).toBe('a\ufffd[2Jb c');
  });

  it.each([
    [[0, 1, 8], 8, 3, ' ▁█'],
    [[0.01], 100, 1, '▁'],
    [[1, 9, 2, 2], 9, 2, '█▂'],
    [[], 1, 5, ''],
  ])('sparkline %j of %i in %i columns', (values, max, width, expected) => {
    expect(loadSparkline(values, max, width)).toBe(expected);
  });
});
