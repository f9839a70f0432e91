// The table of backends: requests, failures and latency by the value of the response header that names the server.

import { formatCount, formatPercent } from '../../../stats/units.ts';
import type { BackendSummary, Summary } from '../../schemas/summary-types.ts';
import { latencyText } from './requests.ts';
import { buildTable, type TableCell, type TableSection } from './table.ts';

const REST_LABELS = { overflow: '(other backends)', unnamed: '(no header)' } as const;

const nameCell = ({ backend, rest }: BackendSummary): TableCell =>
  rest === undefined ? { text: backend } : { text: REST_LABELS[rest], tone: 'dim' };

const failureCell = ({ failures, hasMostFailures }: BackendSummary, text: string): TableCell => ({
  text,
  tone: hasMostFailures ? 'bad' : failures > 0 ? 'warn' : 'dim',
});

const remarkOf = ({ hasMostFailures, slow }: BackendSummary): string =>
  [hasMostFailures && 'most failures', slow && 'slow'].filter(Boolean).join(', ');

const remarkCell = (row: BackendSummary): TableCell => ({ text: remarkOf(row), tone: remarkOf(row) === '' ? undefined : 'bad' });

/** Returns the rows of the groups in which a backend stands out. */
export function differingBackends({ backends = [] }: Pick<Summary, 'backends'>): BackendSummary[] {
  const groups = new Set(backends.filter((row) => remarkOf(row) !== '').map(({ group }) => group));
  return backends.filter(({ group }) => groups.has(group));
}

export const backendTable = (backends: readonly BackendSummary[] = []): TableSection => ({
  title: 'Backends',
  note: 'by response header; latency of successful requests',
  ...buildTable(backends, [
    { title: 'group', kind: 'text', tone: 'name', widthMax: 24, cell: ({ group }) => group },
    { title: 'backend', kind: 'text', isFlexible: true, cell: nameCell },
    { title: 'requests', cell: ({ requests }) => formatCount(requests) },
    { title: 'failed', cell: (row) => failureCell(row, formatCount(row.failures)) },
    { title: 'failure rate', isNote: true, optional: 1, cell: (row) => failureCell(row, formatPercent(row.failures / row.requests)) },
    { title: 'p50', cell: ({ p50 }) => latencyText(p50) },
    { title: 'p95', isBold: true, cell: ({ p95 }) => latencyText(p95) },
    { title: 'remark', short: '', kind: 'text', optional: 2, cell: remarkCell },
  ]),
});
