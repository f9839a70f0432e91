// The sections of the live dashboard below the charts. After the run has ended, they appear in a collapsed section
// below the report. Shard ownership is omitted for a run on one machine.

import { useState } from 'preact/hooks';
import type { EventRow, LiveState, NodeRow } from '../../protocol.ts';
import { Breakdown } from './breakdown.tsx';
import { Events } from './lists.tsx';
import { NodeTable } from './node-table.tsx';
import { Groups, Overview } from './overview.tsx';
import { ShardMapCard } from './shard-map.tsx';
import { formatClock } from './text.ts';
import { Thresholds } from './thresholds.tsx';

export const Load = ({ live }: { live: LiveState }) => (
  <div class="columns">
    <Groups board={live.board} />
    <Thresholds thresholds={live.thresholds} isForming={live.board.phase === 'forming'} />
  </div>
);

export const Nodes = ({ live, onLog }: { live: LiveState; onLog: (node: NodeRow) => void }) => (
  <NodeTable nodes={live.nodes} hasShards={!live.isOneMachine} onLog={onLog} />
);

export const Places = ({ live, events }: { live: LiveState; events: readonly EventRow[] }) => (
  <>
    <Breakdown live={live} />
    {live.isOneMachine ? (
      <Events events={events} />
    ) : (
      <div class="columns plain">
        <ShardMapCard live={live} />
        <Events events={events} />
      </div>
    )}
  </>
);

/** The last live state of a finished run, rendered only when expanded. */
export function LastSeen(props: { live: LiveState; events: readonly EventRow[]; onLog: (node: NodeRow) => void }) {
  const { live, events, onLog } = props;
  const [isOpen, setOpen] = useState(false);
  return (
    <details class="last-seen" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>Last live view, at {formatClock(live.sinceT0Ms ?? live.board.elapsedMs)} into the run</summary>
      {isOpen && (
        <>
          <Overview live={live} isOver />
          <Load live={live} />
          <Nodes live={live} onLog={onLog} />
          <Places live={live} events={events} />
        </>
      )}
    </details>
  );
}
