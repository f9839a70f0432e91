// The comparison of two runs, with the older run first: a warning if their loads differ, then the requests, the runs'
// outcomes, the load and all metrics.

import { metricComparison, requestComparison, runComparison } from '../../../../results/render/view/comparison.ts';
import { planWarning, type StoredSummary } from '../../../../results/render/view/run-pairs.ts';
import { TableCard } from '../components/grid.tsx';
import { displayText } from '../state/text.ts';

const TONE_LABELS = { good: 'better', bad: 'worse' } as const;

const RunLink = ({ id }: { id: string }) => <a href={`#/runs/${encodeURIComponent(id)}`}>{displayText(id)}</a>;

export function RunComparison({ runs: [older, newer] }: { runs: readonly [StoredSummary, StoredSummary] }) {
  const [first, second] = [older.summary, newer.summary];
  const warning = planWarning(first, second);
  const headers = { first: <RunLink id={older.id} />, second: <RunLink id={newer.id} /> };
  const options = { toneLabels: TONE_LABELS, initialRows: Number.POSITIVE_INFINITY, numberLengthMax: 120 };
  const metrics = metricComparison(first, second, true).map((section, index) =>
    index === 0 ? section : { ...section, title: `Metrics: ${section.title}` },
  );
  const sections = [runComparison(first, second), ...metrics];
  return (
    <>
      {warning !== null && <p class="notice warn">{warning}</p>}
      <TableCard section={{ ...requestComparison(first, second), note: 'older → newer' }} id="compared-requests" {...options} />
      {sections.map((section, index) => (
        <TableCard key={section.title} section={section} id={`compared-${index}`} class="compared" headers={headers} {...options} />
      ))}
    </>
  );
}
