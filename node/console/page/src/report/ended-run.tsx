// Shows the report and charts of a finished run: a stored run, or the watched run if its nodes exited before the page
// was opened.

import type { ComponentChildren } from 'preact';
import type { Summary } from '../../../../results/schemas/summary-types.ts';
import { type ChartedRun, chartRun } from '../state/charted-run.ts';
import { ReportView } from './report.tsx';

export function EndedRun({ summary, run, download }: { summary: Summary; run: ChartedRun | null; download: ComponentChildren }) {
  if (run !== null) chartRun(run);
  return <ReportView summary={summary} download={download} hasCharts={run !== null && run.history.length > 0} />;
}
