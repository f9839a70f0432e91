// The banner shown when the connection to the console is lost or the swarm is unreachable. The last known data stays
// visible below it. A finished run gets no banner; see end-note.tsx.

import { clockOf } from './end-note.tsx';
import type { Model } from './model.ts';
import { Text } from './parts.tsx';
import { retryNow } from './socket.ts';
import { isServedByNode } from './stand.ts';

function Lost({ retryMs }: { retryMs: number }) {
  return (
    <div class="banner bad" role="alert">
      <span>
        The connection to the console was lost. Showing the last known data; retrying in{' '}
        {/* Changes with each attempt, and must not be announced each time. */}
        <span aria-live="off">{Math.max(1, Math.round(retryMs / 1000))} s</span>.
      </span>
      <button type="button" onClick={retryNow}>
        Retry now
      </button>
    </div>
  );
}

function Away({ message, heardWallMs }: { message: string; heardWallMs: number | null }) {
  const since = heardWallMs === null ? '' : ` since ${clockOf(heardWallMs)}; showing the last known data`;
  return (
    <div class="banner warn" role="alert">
      <span>
        The swarm has not responded{since}. Retrying: <Text text={message} max={160} />
      </span>
    </div>
  );
}

export function Banner(model: Model) {
  const { line, live, session } = model;
  if (line.is === 'lost') return isServedByNode(model) ? null : <Lost retryMs={line.retryMs} />;
  // Before the first run, Catapult has no swarm that could be unreachable.
  const hasRun = live !== null || session?.mode === 'watch';
  return line.is === 'away' && !line.isOver && hasRun ? <Away {...line} /> : null;
}
