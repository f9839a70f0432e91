// The sections of the live dashboard below the charts. After the run has ended, they appear in a collapsed section
// below the report. Shard ownership is omitted for a run on one machine.

import type { EventRow, LiveState, NodeRow } from '../../../protocol.ts';
import { LazyDetails } from '../components/data-table.tsx';
import { Thresholds } from '../report/thresholds.tsx';
import { displayOffset } from '../state/text.ts';
import { LocationBreakdown } from './breakdown.tsx';
import { EventList } from './event-list.tsx';
import { NodeTable } from './node-table.tsx';
import { GroupTable, Overview } from './overview.tsx';
import { ShardMapCard } from './shard-map.tsx';

export const LoadSection = ({ live }: { live: LiveState }) => (
  <div class="columns">
    <GroupTable board={live.board} />
    <Thresholds thresholds={live.thresholds} isForming={live.board.phase === 'forming'} />
  </div>
);

export const NodesSection = ({ live, onLog }: { live: LiveState; onLog: (node: NodeRow) => void }) => (
  <NodeTable nodes={live.nodes} hasShards={!live.isOneMachine} onLog={onLog} />
);

export const LocationsSection = ({ live, events }: { live: LiveState; events: readonly EventRow[] }) => (
  <>
    <LocationBreakdown live={live} />
    {live.isOneMachine ? (
      <EventList events={events} />
    ) : (
      <div class="columns plain">
        <ShardMapCard live={live} />
        <EventList events={events} />
      </div>
    )}
  </>
);

/** The last live state of a finished run, rendered only when expanded. The report has the final thresholds. */
export function LastLiveView(props: { live: LiveState; events: readonly EventRow[]; onLog: (node: NodeRow) => void }) {
  const { live, events, onLog } = props;
  return (
    <LazyDetails class="last-seen" summary={`Last live view, at ${displayOffset(live.sinceT0Ms ?? live.board.elapsedMs)} into the run`}>
      <Overview live={live} isOver />
      <GroupTable board={live.board} />
      <NodesSection live={live} onLog={onLog} />
      <LocationsSection live={live} events={events} />
    </LazyDetails>
  );
}
