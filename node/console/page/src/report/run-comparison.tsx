// The comparison of two runs, with the older run first: what is worse, the significant differences, the requests, the runs'
// outcomes, the load and all metrics. The server decides what is better or worse, as `compare` does.

import type { RunComparisonResult } from '../../../../results/compare/runs.ts';
import { metricComparison, requestComparison, runComparison } from '../../../../results/render/view/comparison.ts';
import { comparisonHeadline, differenceTable, leadingDifferences, verdictCounts } from '../../../../results/render/view/differences.ts';
import { planWarning, type StoredSummary } from '../../../../results/render/view/run-pairs.ts';
import { filterColumns } from '../../../../results/render/view/table.ts';
import { withoutWarmUp } from '../../../../results/summary/warm-up.ts';
import { TableCard } from '../components/grid.tsx';
import { displayText } from '../state/text.ts';

const TEXT_LENGTH_MAX = 400;
const TONE_LABELS = { good: 'better', bad: 'worse' } as const;

const RunLink = ({ id }: { id: string }) => <a href={`#/runs/${encodeURIComponent(id)}`}>{displayText(id)}</a>;

interface Props {
  readonly runs: readonly [StoredSummary, StoredSummary];
  readonly comparison: RunComparisonResult;
}

export function RunComparison({ runs: [older, newer], comparison }: Props) {
  const [first, second] = [withoutWarmUp(older.summary), withoutWarmUp(newer.summary)];
  const warning = planWarning(first, second);
  const headers = { first: <RunLink id={older.id} />, second: <RunLink id={newer.id} /> };
  const options = { toneLabels: TONE_LABELS, initialRows: Number.POSITIVE_INFINITY, numberLengthMax: 120 };
  const metrics = metricComparison(first, second, comparison, true).map((section, index) =>
    index === 0 ? section : { ...section, title: `Metrics: ${section.title}` },
  );
  const sections = [runComparison(first, second), ...metrics];
  const differences = {
    title: 'Differences',
    note: verdictCounts(comparison),
    ...differenceTable(leadingDifferences(comparison), ['older', 'newer']),
  };
  return (
    <>
      <h2 id="compared-headline">{displayText(comparisonHeadline(comparison), TEXT_LENGTH_MAX)}</h2>
      {warning !== null && <p class="notice warn">{warning}</p>}
      {comparison.notes.map((note) => (
        <p key={note} class="notice warn">
          {displayText(note, TEXT_LENGTH_MAX)}
        </p>
      ))}
      <TableCard section={filterColumns(differences, ({ only }) => only !== 'document')} id="compared-differences" />
      <TableCard section={{ ...requestComparison(first, second, comparison), note: 'older → newer' }} id="compared-requests" {...options} />
      {sections.map((section, index) => (
        <TableCard key={section.title} section={section} id={`compared-${index}`} class="compared" headers={headers} {...options} />
      ))}
    </>
  );
}
