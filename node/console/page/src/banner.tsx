// The banner shown when the connection to the console is lost or the swarm is unreachable. The last known data stays
// visible below it. A finished run gets no banner; see console/page/src/scoreboard/end-note.tsx.

import { UntrustedText } from './components/components.tsx';
import { formatWallTime } from './scoreboard/end-note.tsx';
import type { PageModel } from './state/model.ts';
import { isServedByNode } from './state/run-status.ts';
import { retryNow } from './state/socket.ts';

function ConnectionLost({ retryMs }: { retryMs: number }) {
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

function SwarmUnreachable({ message, heardWallMs }: { message: string; heardWallMs: number | null }) {
  const since = heardWallMs === null ? '' : ` since ${formatWallTime(heardWallMs)}; showing the last known data`;
  return (
    <div class="banner warn" role="alert">
      <span>
        The swarm has not responded{since}. Retrying: <UntrustedText text={message} max={160} />
      </span>
    </div>
  );
}

export function Banner(model: PageModel) {
  const { connection, live, session } = model;
  if (connection.is === 'lost') return isServedByNode(model) ? null : <ConnectionLost retryMs={connection.retryMs} />;
  // Before the first run, Catapult has no swarm that could be unreachable.
  const hasRun = live !== null || session?.mode === 'watch';
  return connection.is === 'away' && !connection.isOver && hasRun ? <SwarmUnreachable {...connection} /> : null;
}
