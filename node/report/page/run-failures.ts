// Who had errors, when and why: by cause, endpoint type, region and node, and meeting by meeting. The target's errors
// and the generator's own are never added up.

import type { FailureRow, MeetingRow } from '../analysis/types.ts';
import { listOf } from '../impact/words.ts';
import { formatCount, formatDuration, plural } from '../units.ts';
import { type Content, html } from './html.ts';
import { facts, fold, grid, longTable, note, prose, table, titled } from './parts.ts';
import { during, type RunView, sumOf, timeChart } from './run-view.ts';

function breakdown(what: string, all: readonly FailureRow[]): Content {
  const rows = all.map(({ name, target, generator }) => [name, formatCount(target), formatCount(generator)]);
  return rows.length > 0 && html`<div>${titled(`By ${what}`, longTable([what, '>of the target', '>of the generator'], rows, 8))}</div>`;
}

export function failuresSection(view: RunView): Content {
  const { errors, run } = view.summary;
  if (errors.targetTotal + errors.generatorTotal === 0) return run.durationMs > 0 && note('No errors of the target or of the generator.');
  const { byCause, byType, byRegion, byNode } = view.failures;
  const causes = Map.groupBy(view.timeline.causes ?? [], ({ side, cause }) => (side === 'target' ? cause : `${cause} (generator)`));
  const lines = [...causes].map(([name, columns]) => view.line(name, sumOf(columns.map(({ perS }) => perS))));
  const examples = errors.causes.map(({ cause, side, group, count, example }) => [cause, side, group, formatCount(count), prose(example)]);
  return [
    timeChart(view, 'Errors a second', 'count', lines),
    grid([breakdown('cause', byCause), breakdown('endpoint type', byType), breakdown('region', byRegion), breakdown('node', byNode)]),
    titled('An example of each', longTable(['cause', 'side', 'group', '>count', 'example'], examples, 8)),
  ];
}

function meetingFold({ meeting, heldMs, troubledMs, groups, nodes, troubles }: MeetingRow): Content {
  const rows = troubles.map(({ fromMs, toMs, causes }) => [during(fromMs, toMs), causes.join(', ')]);
  return fold(`Meeting ${meeting}: errors in ${formatDuration(troubledMs)} of ${formatDuration(heldMs)}`, [
    facts([
      ['Groups with errors', listOf(groups)],
      ['On nodes', listOf(nodes)],
    ]),
    table(['when', 'causes in these groups at that time, in any meeting'], rows),
  ]);
}

export function meetingsSection({ meetings: { held, troubled, worst } }: RunView): Content {
  if (held === 0) return null;
  return [
    html`<p>${plural(held, 'meeting')} held, ${troubled === 0 ? 'none' : formatCount(troubled)} with errors.</p>`,
    titled('Troubled longest', worst.map(meetingFold)),
  ];
}
