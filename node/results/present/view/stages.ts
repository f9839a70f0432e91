// The table of stages: the load, rate, failures and latency of each part of a load shape.

import { formatCount, formatOffset, formatPercent, formatRate, plural } from '../../../stats/units.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { latencyText } from './requests.ts';
import { buildTable, EMPTY_CELL, filterColumns, type TableCell, type TableSection } from './table.ts';

type Stage = NonNullable<Summary['stages']>['rows'][number];

/** The figures of the whole run already describe a shape that only ramps up, holds and perhaps ramps down. */
function isPlain(stages: readonly Stage[]): boolean {
  const kinds = stages.map(({ kind, name, toLevel }) => (name !== kind ? 'named' : kind === 'ramp' && toLevel === 0 ? 'down' : kind));
  return /^(ramp )?((hold|step) )?(down )?$/.test(`${kinds.join(' ')} `);
}

/** Returns the stages of the groups whose shape has more than a ramp and a hold, or a named stage. */
export const distinctStages = ({ stages }: Pick<Summary, 'stages'>): Stage[] =>
  [...Map.groupBy(stages?.rows ?? [], ({ group }) => group).values()].filter((rows) => !isPlain(rows)).flat();

function loadText({ unit, fromLevel, peakLevel, toLevel }: Stage): string {
  const levels = [fromLevel, peakLevel, toLevel].filter((level, index, all) => level !== all[index - 1]);
  const texts = levels.map((level) => (unit === 'rate' ? formatRate(level) : formatCount(Math.ceil(level))));
  return `${texts.join(' → ')}${unit === 'rate' ? '/s' : ''}`;
}

const failureCell = ({ count, failed }: Stage, text: string): TableCell =>
  count === 0 ? { text: '', tone: 'dim' } : { text, tone: failed > 0 ? 'bad' : 'dim' };

export function stageTable({ stages, load }: Pick<Summary, 'stages' | 'load'>, rows: readonly Stage[] = stages?.rows ?? []): TableSection {
  const table = buildTable(rows, [
    { title: 'group', short: '', kind: 'text', tone: 'name', isFlexible: true, cell: ({ group }) => group },
    { title: 'stage', short: '', kind: 'text', isFlexible: true, cell: ({ name }) => name },
    { title: 'from', optional: 1, tone: 'dim', cell: ({ fromMs }) => formatOffset(fromMs) },
    { title: 'to', only: 'document', tone: 'dim', cell: ({ toMs }) => formatOffset(toMs) },
    { title: 'planned load', short: 'load', cell: loadText },
    { title: 'mean active', short: 'active', optional: 4, cell: ({ activeMean }) => formatCount(Math.round(activeMean)) },
    { title: 'requests per second', short: 'per s', cell: ({ count, ratePerS }) => (count === 0 ? EMPTY_CELL : formatRate(ratePerS)) },
    { title: 'failed', cell: (stage) => failureCell(stage, formatCount(stage.failed)) },
    { title: 'failure rate', isNote: true, optional: 3, cell: (stage) => failureCell(stage, formatPercent(stage.failed / stage.count)) },
    { title: 'p50', optional: 2, cell: ({ p50 }) => latencyText(p50) },
    { title: 'p95', isBold: true, cell: ({ p95 }) => latencyText(p95) },
  ]);
  const note = stages?.leftOut ? `${plural(stages.leftOut, 'further stage')} not measured` : '';
  return { title: 'Stages', note, ...filterColumns(table, ({ title }) => title !== 'group' || load.groups.length > 1) };
}
