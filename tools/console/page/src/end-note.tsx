// The run is over: what it came to in one line, and of which moment the rest of the page is true. Where the report could
// not be had in time that is said, and where it is.

import { outcomeOf } from '../../../../node/report/view/outcome.ts';
import type { Model } from './model.ts';
import { Text } from './parts.tsx';
import { outcomeTone } from './report.tsx';
import { isServedByNode } from './stand.ts';

export const clockOf = (wallMs: number): string => new Date(wallMs).toLocaleTimeString();

function Why(model: Model) {
  const { line, live } = model;
  if (isServedByNode(model))
    return (
      <span class="dim">
        The node that served this page has left. The page keeps what it has; <code>quilt-swarm console FOLDER</code> where the run was
        coordinated shows it again.
      </span>
    );
  const heardWallMs = line.is === 'away' ? line.heardWallMs : null;
  if (heardWallMs === null || live === null) return null;
  return <span class="dim">Its nodes are gone; below the report is what was known at {clockOf(heardWallMs)}.</span>;
}

export function EndNote(model: Model) {
  const { report, live } = model;
  if (report === null) {
    return (
      <p class="notice warn" role="alert">
        The run is over, and its nodes were gone before their report could be had. What is shown is what was known
        {live === null ? '' : ` at ${clockOf(live.atWallMs)}`}. The report is where the run was coordinated:{' '}
        <code>quilt-swarm report FOLDER</code>
      </p>
    );
  }
  const { verdict, run } = report;
  const outcome = outcomeOf(verdict);
  return (
    <section class="end" aria-label="The end">
      <p>
        The run is over: <strong class={outcomeTone[outcome]}>{outcome}</strong>
        {run.madeAloneBy !== undefined && (
          <>
            , as <Text text={run.madeAloneBy} max={40} /> alone saw it
          </>
        )}
        . <Why {...model} />
      </p>
    </section>
  );
}
