// A sortable, searchable table of all nodes. It is virtualized: only visible rows are rendered, while the scroll bar
// and the ARIA row indexes cover all rows.

import { useMemo, useRef, useState } from 'preact/hooks';
import type { NodeRow } from '../../../protocol.ts';
import { Card, Chip, type Tone, UntrustedText } from '../components/components.tsx';
import { InputField } from '../components/fields.tsx';
import { findNodes, type NodeColumn, nodeCpuUsage, roleText, sortNodes } from '../report/node-rows.ts';
import { displayBytes, displayCount, displayMs, displayPercent, displayText, truncateText } from '../state/text.ts';

const ROW_PX = 32;
const VIEWPORT_PX = 420;
const OVERSCAN_ROWS = 6;

const columns: ReadonlyArray<readonly [id: NodeColumn, name: string, isNumber: boolean]> = [
  ['name', 'Node', false],
  ['role', 'Role', false],
  ['state', 'State', false],
  ['cpu', 'CPU', true],
  ['memoryMb', 'Memory', true],
  ['latenessMs', 'Lateness', true],
  ['loopDelayMs', 'Loop delay', true],
  ['shards', 'Shards', true],
  ['active', 'Active', true],
  ['failed', 'Failed', true],
  ['errors', 'Errors', true],
  ['tainted', 'Tainted', true],
  ['ageMs', 'Window age', true],
];

const stateTone: Readonly<Record<NodeRow['state'], Tone>> = { live: 'good', candidate: 'calm', lost: 'bad', left: 'calm' };
/** Above these limits, the load on the node begins to distort its measurements. */
const CPU_USAGE_HIGH = 0.8;
const LATENESS_HIGH_MS = 20;
const AGE_HIGH_MS = 5000;

const warnIfAbove = (value: number | null, limit: number): string => (value !== null && value > limit ? 'warn' : '');

interface RowProps {
  readonly row: NodeRow;
  readonly index: number;
  readonly hasShards: boolean;
  readonly onLog: (row: NodeRow) => void;
}

function Row({ row, index, hasShards, onLog }: RowProps) {
  const cpu = nodeCpuUsage(row);
  return (
    <tr aria-rowindex={index + 2}>
      <th scope="row">
        <button type="button" class="link" title={`Log of ${displayText(row.name)}`} onClick={() => onLog(row)}>
          {displayText(truncateText(row.name, 28) ?? row.name)}
        </button>
      </th>
      <td>{roleText(row)}</td>
      <td>
        <Chip tone={stateTone[row.state]}>{row.state}</Chip>
      </td>
      <td
        class={`number ${warnIfAbove(cpu, CPU_USAGE_HIGH)}`}
        title={row.cpuCores === null ? '' : `${row.cpuCores.toFixed(2)} of ${row.cores} cores`}
      >
        {displayPercent(cpu)}
      </td>
      <td class="number">{displayBytes(row.memoryMb === null ? null : row.memoryMb * 1e6)}</td>
      <td class={`number ${warnIfAbove(row.latenessMs, LATENESS_HIGH_MS)}`}>{displayMs(row.latenessMs)}</td>
      <td class={`number ${warnIfAbove(row.loopDelayMs, LATENESS_HIGH_MS)}`}>{displayMs(row.loopDelayMs)}</td>
      {hasShards && <td class="number">{displayCount(row.shards)}</td>}
      <td class="number">{displayCount(row.active)}</td>
      <td class={`number ${(row.failed ?? 0) > 0 ? 'bad' : ''}`}>{displayCount(row.failed)}</td>
      <td class={`number ${(row.errors ?? 0) > 0 ? 'bad' : ''}`}>{displayCount(row.errors)}</td>
      <td class={`number ${row.tainted.length > 0 ? 'warn' : ''}`}>
        {row.tainted.length === 0 ? '–' : <UntrustedText text={row.tainted.join(', ')} max={18} />}
      </td>
      <td class={`number ${row.state === 'live' ? warnIfAbove(row.ageMs, AGE_HIGH_MS) : ''}`}>{displayMs(row.ageMs)}</td>
    </tr>
  );
}

const Gap = ({ rows }: { rows: number }) =>
  rows <= 0 ? null : (
    <tr class="gap">
      <td colSpan={columns.length} style={{ height: `${rows * ROW_PX}px` }} />
    </tr>
  );

interface NodeTableProps {
  readonly nodes: readonly NodeRow[];
  /** False for a run on one machine, where shard ownership is irrelevant. */
  readonly hasShards: boolean;
  /** Opens the log of a node. */
  readonly onLog: (row: NodeRow) => void;
}

export function NodeTable({ nodes, hasShards, onLog }: NodeTableProps) {
  const shownColumns = hasShards ? columns : columns.filter(([id]) => id !== 'shards');
  const [sort, setSort] = useState<{ column: NodeColumn; isDescending: boolean }>({ column: 'state', isDescending: false });
  const [search, setSearch] = useState('');
  const [firstVisible, setFirstVisible] = useState(0);
  const container = useRef<HTMLDivElement>(null);
  const rows = useMemo(() => sortNodes(findNodes(nodes, search), sort.column, sort.isDescending), [nodes, search, sort]);
  const first = Math.max(0, Math.min(firstVisible, rows.length - 1) - OVERSCAN_ROWS);
  const last = Math.min(rows.length, firstVisible + Math.ceil(VIEWPORT_PX / ROW_PX) + OVERSCAN_ROWS);
  const onScroll = (): void => {
    const topRow = Math.floor((container.current?.scrollTop ?? 0) / ROW_PX);
    // Advance in steps of three rows, to avoid re-rendering on every scroll event.
    setFirstVisible(topRow - (topRow % 3));
  };
  const sortBy = (column: NodeColumn, isNumber: boolean): void =>
    setSort((previous) => ({ column, isDescending: previous.column === column ? !previous.isDescending : isNumber }));
  const aside = (
    <InputField class="choice" label="Find" type="search" value={search} placeholder="name, region, voter" onValue={setSearch} />
  );
  return (
    <Card
      title={`Nodes (${rows.length === nodes.length ? '' : `${rows.length} of `}${nodes.length})`}
      id="nodes"
      class="nodes"
      aside={aside}
    >
      <div class="scroll tall" ref={container} onScroll={onScroll} tabIndex={0} role="region" aria-label="All nodes">
        <table aria-label="Nodes" aria-rowcount={rows.length + 1}>
          <thead>
            <tr aria-rowindex={1}>
              {shownColumns.map(([id, name, isNumber]) => (
                <th
                  scope="col"
                  key={id}
                  class={isNumber ? 'number' : ''}
                  aria-sort={sort.column !== id ? 'none' : sort.isDescending ? 'descending' : 'ascending'}
                >
                  <button type="button" class="sort" onClick={() => sortBy(id, isNumber)}>
                    {name}
                    <span aria-hidden="true">{sort.column !== id ? '' : sort.isDescending ? ' ↓' : ' ↑'}</span>
                  </button>
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            <Gap rows={first} />
            {rows.slice(first, last).map((row, index) => (
              <Row key={row.node} row={row} index={first + index} hasShards={hasShards} onLog={onLog} />
            ))}
            <Gap rows={rows.length - last} />
          </tbody>
        </table>
      </div>
    </Card>
  );
}
