// The table of what the TLS handshakes of each group negotiated.

import { formatCount } from '../../../stats/units.ts';
import type { Summary, TlsSummary } from '../../schemas/summary-types.ts';
import { buildTable, type TableCell, type TableSection } from './table.ts';

const nodesCell = ({ nodes, nodesTotal, absentFrom }: TlsSummary): TableCell =>
  nodes === nodesTotal ? { text: 'all' } : { text: `${formatCount(nodes)} of ${formatCount(nodesTotal)}`, tone: absentFrom && 'warn' };

export const tlsTable = ({ tls = [] }: Pick<Summary, 'tls'>): TableSection => ({
  title: 'TLS handshakes',
  ...buildTable(tls, [
    { title: 'group', kind: 'text', tone: 'name', widthMax: 24, cell: ({ group }) => group },
    { title: 'version', kind: 'text', cell: ({ version }) => version },
    { title: 'cipher', kind: 'text', isFlexible: true, cell: ({ cipher }) => ({ text: cipher, short: cipher.replace(/^TLS_/, '') }) },
    { title: 'key exchange', kind: 'text', cell: ({ keyExchange }) => keyExchange },
    { title: 'ALPN', kind: 'text', optional: 1, cell: ({ alpn }) => alpn },
    { title: 'full', cell: ({ full }) => formatCount(full) },
    { title: 'resumed', cell: ({ resumed }) => formatCount(resumed) },
    { title: 'nodes', optional: 2, cell: nodesCell },
  ]),
});
