// A run that is over, from what is written of it: its charts, and its report. For the run that is watched when its
// nodes were gone before anybody looked, and for runs of the list.

import type { ComponentChildren } from 'preact';
import type { Summary } from '../../../../node/report/summary-types.ts';
import { type ChartedRun, chartRun } from './charted-run.ts';
import { Charts } from './charts.tsx';
import { ReportView } from './report.tsx';

export function EndedRun({ summary, run, download }: { summary: Summary; run: ChartedRun | null; download: ComponentChildren }) {
  if (run !== null) chartRun(run);
  return (
    <ReportView summary={summary} download={download}>
      {run !== null && run.history.length > 0 ? (
        <Charts thresholds={summary.thresholds} />
      ) : (
        <p class="dim">No charts: this console cannot read the per-second metrics of this run.</p>
      )}
    </ReportView>
  );
}
