// The notice after a run has ended: its outcome, and the time of the data on the rest of the page. If the report could
// not be fetched in time, the notice explains where to find it.

import { outcomeOf } from '../../../../results/present/view/outcome.ts';
import { UntrustedText } from '../components/components.tsx';
import { outcomeTone } from '../report/report.tsx';
import type { PageModel } from '../state/model.ts';
import { isServedByNode } from '../state/run-status.ts';

export const formatWallTime = (wallMs: number): string => new Date(wallMs).toLocaleTimeString();

function EndExplanation(model: PageModel) {
  const { connection, live } = model;
  if (isServedByNode(model))
    return (
      <span class="dim">
        The node that served this page has exited. The page keeps its data; to open it again, run <code>quilt-swarm console FOLDER</code> on
        the machine that coordinated the run.
      </span>
    );
  const heardWallMs = connection.is === 'away' ? connection.heardWallMs : null;
  if (heardWallMs === null || live === null) return null;
  return <span class="dim">Its nodes have exited; the data below the report is from {formatWallTime(heardWallMs)}.</span>;
}

export function EndNote(model: PageModel) {
  const { report, live } = model;
  if (report === null) {
    return (
      <p class="notice warn" role="alert">
        The run is over, and its nodes exited before the report could be fetched. The page shows the last known state
        {live === null ? '' : ` at ${formatWallTime(live.atWallMs)}`}. The report is on the machine that coordinated the run:{' '}
        <code>quilt-swarm report FOLDER</code>
      </p>
    );
  }
  const { verdict, run } = report;
  const outcome = outcomeOf(verdict);
  return (
    <section class="end" aria-label="End of the run">
      <p>
        The run is over: <strong class={outcomeTone[outcome]}>{outcome}</strong>
        {run.madeAloneBy !== undefined && (
          <>
            , measured by <UntrustedText text={run.madeAloneBy} max={40} /> only
          </>
        )}
        . <EndExplanation {...model} />
      </p>
    </section>
  );
}
