// Tests the terminal output for 1,000 nodes after the loss of a region. It must stay short and show the committee.

import { expect, it } from 'vitest';
import { statusNodeLines } from '../../../../../node/app/control/status-nodes.ts';
import { findNodes, roleText, sortNodes } from '../../../../../node/console/page/src/report/node-rows.ts';
import { renderDashboard } from '../../../../../node/results/present/terminal/live/dashboard.ts';
import { createProgress } from '../../../../../node/results/present/terminal/live/progress.ts';
import { createStyle } from '../../../../../node/results/present/terminal/style.ts';
import { renderSummary } from '../../../../../node/results/present/terminal/summary.ts';
import type { NodeSummary } from '../../../../../node/results/schemas/summary-types.ts';
import { type StatusNode, withSilenceWarning } from '../../../../../node/runtime/control-handler.ts';
import { createDemoFeed } from '../../../../support/console-demo/feed.ts';

const style = createStyle(false);
const feed = createDemoFeed({ seed: 1, nodes: 1000, groups: 3, totalS: 600 });
const REGIONS = ['us-east-1', 'us-west-2', 'eu-west-1', 'ap-south-1', 'sa-east-1', 'eu-north-1'];

const members = Array.from({ length: 1005 }, (_, index) => ({
  node: `id-${index}`,
  name: index < 5 ? `seed-${index + 1}` : `node-${index - 4}`,
  role: index < 5 ? ('witness' as const) : ('load' as const),
  labels: { vendor: 'aws', region: REGIONS[index % 6]! },
  isLost: index % 6 === 5,
  isTainted: index % 100 === 50,
}));

const statusNodes = members.map(({ isLost, isTainted, ...member }): StatusNode => {
  const load = member.role === 'load';
  const health = isTainted ? ({ tainted: ['worker stalled'] } as unknown as StatusNode['health']) : null;
  return { ...member, load, voter: !load, state: isLost ? 'lost' : 'live', shards: load && !isLost ? 5 : 0, cores: 4, health };
});

it('status summarizes a large swarm by location', () => {
  expect(statusNodeLines({ nodes: statusNodes, coordinator: 'id-2' }, 80, style).join('\n')).toMatchInlineSnapshot(`
    " nodes           live  lost  tainted  shards
     aws eu-west-1    168              4     835
     aws us-east-1    168              3     835
     aws us-west-2    168                    835
     aws ap-south-1   167                    830
     aws eu-north-1         167                0
     aws sa-east-1    167              3     830

     seed-3    live  witness   coordinator           aws eu-west-1
     seed-1    live  witness   voter                 aws us-east-1
     seed-2    live  witness   voter                 aws us-west-2
     seed-4    live  witness   voter                 aws ap-south-1
     seed-5    live  witness   voter                 aws sa-east-1
     node-1    lost  0 shards                        aws eu-north-1
     node-7    lost  0 shards                        aws eu-north-1
     node-13   lost  0 shards                        aws eu-north-1
     node-19   lost  0 shards                        aws eu-north-1
     node-46   live  5 shards               tainted  aws eu-west-1
     node-146  live  5 shards               tainted  aws us-east-1
     node-246  live  5 shards               tainted  aws sa-east-1
     node-346  live  5 shards               tainted  aws eu-west-1
     992 more nodes; --json lists all"
  `);
});

it('status lists a small swarm in full', () => {
  expect(statusNodeLines({ nodes: statusNodes.slice(4, 7), coordinator: 'id-4' }, 80, style).join('\n')).toMatchInlineSnapshot(`
    " seed-5  live  witness   coordinator  aws sa-east-1
     node-1  lost  0 shards               aws eu-north-1
     node-2  live  5 shards               aws us-east-1"
  `);
});

it('the live view warns that its metrics may be stale while no coordinator is reachable', () => {
  const { board } = feed.state(300, 0, 1);
  const silent = withSilenceWarning(board, 41_600);
  const warning = '! no coordinator with a majority is reachable; these metrics may be out of date';
  expect(renderDashboard(silent, { columns: 80, rows: 24 }, style)).toContain(` ${warning}`);
  expect(createProgress()({ ...silent, phase: 'running' }).join('\n')).toContain(warning);
  expect(withSilenceWarning(board, 0)).toBe(board);
});

it('the live view names the voters and marks a lost one', () => {
  const { board } = feed.state(300, 0, 1);
  const voters = board.voters?.map((voter, index) => ({ ...voter, isLive: index !== 2 }));
  const lines = renderDashboard({ ...board, voters }, { columns: 80, rows: 24 }, style);
  expect(lines).toContain(' voters 4/5: node-1 (coordinator), node-4, node-54 (lost), node-104, node-154');
  expect(lines.length).toBeLessThanOrEqual(24);
});

it('the live view shows the whole redundancy warning instead of the voters', () => {
  const redundancyWarning = `the run would not survive the loss of seed: ${'and more '.repeat(12)}(10.0.0.2:4001)`;
  const text = renderDashboard({ ...feed.state(300, 0, 1).board, redundancyWarning }, { columns: 80, rows: 30 }, style).join(' ');
  expect(text.replaceAll(/ +/g, ' ')).toContain(`! ${redundancyWarning}`);
  expect(text).not.toContain('voters 5/5');
});

it('the summary shows the committee and tainted nodes although many nodes were lost', () => {
  const report = feed.report(600, 0);
  const nodes = members.map(
    ({ isLost, isTainted, ...member }, index): NodeSummary => ({
      ...report.nodes[1]!,
      ...member,
      ...(index < 5 ? { isVoter: true } : {}),
      isCoordinator: index === 2,
      state: isLost ? 'lost' : 'finished',
      windowsTainted: isTainted ? 14 : 0,
    }),
  );
  const lines = renderSummary({ ...report, nodes }, { columns: 80, color: false });
  const first = lines.findIndex((line) => line.includes('NODES'));
  expect(lines.slice(first, first + 15).join('\n')).toMatchInlineSnapshot(`
    "  NODES      1,000 load nodes · 167 lost · 10 tainted · start skew p99 3.80 ms
                                        started  lateness p99     tainted
        seed-1    voter, no load                      4.40 ms
        seed-2    voter, no load                      4.40 ms
        seed-3    coordinator, no load                4.40 ms
        seed-4    voter, no load                      4.40 ms
        seed-5    voter, no load                      4.40 ms
        node-1    lost                    2,400       4.40 ms
        node-7    lost                    2,400       4.40 ms
        node-13   lost                    2,400       4.40 ms
        node-19   lost                    2,400       4.40 ms
        node-46                           2,400       4.40 ms  14 windows
        node-146                          2,400       4.40 ms  14 windows
        node-246                          2,400       4.40 ms  14 windows
        … 993 more nodes in summary.json"
  `);
});

it('the console finds the voters and sorts them first', () => {
  const { nodes } = feed.state(300, 0, 1);
  const voters = findNodes(nodes, 'voter');
  expect(voters.map(roleText)).toEqual(['coordinator', ...Array.from({ length: 4 }, () => 'witness, voter')]);
  expect(sortNodes(nodes, 'role', false).slice(0, 5)).toEqual(voters);
});

it.each(['quilt-r64f86ba6c191-order-0-#-yTKPmb', 'load-generator-#.fra.example.com'])(
  'truncated names like %s stay distinct',
  (pattern) => {
    const report = feed.report(600, 0);
    const names = ['1', '2', '3'].map((number) => pattern.replace('#', number));
    const summary = renderSummary(
      { ...report, nodes: names.map((name) => ({ ...report.nodes[1]!, name })) },
      { columns: 80, color: false },
    );
    const status = statusNodeLines({ nodes: names.map((name) => ({ ...statusNodes[6]!, name })), coordinator: null }, 80, style);
    for (const lines of [summary, status]) expect(new Set(lines.join('\n').match(/(quilt|load)-\S*…\S*/g)).size).toBe(3);
  },
);
