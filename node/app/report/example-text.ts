// Formats example sessions for the terminal. Their messages look as in `run --once`.

import { sanitizeLine } from '../../base/sanitize-text.ts';
import { createPage } from '../../results/present/terminal/page.ts';
import { tableLines } from '../../results/present/terminal/sections.ts';
import { createStyle } from '../../results/present/terminal/style.ts';
import { IDENTIFIER_LABELS, identifierText, meetingText, searchText } from '../../results/present/view/identifiers.ts';
import { logTimeText, serverLogRemarks } from '../../results/present/view/server-logs.ts';
import { buildTable } from '../../results/present/view/table.ts';
import { identifiedCulpritOf } from '../../stats/examples/cause-examples.ts';
import type { Example } from '../../stats/examples/example-types.ts';
import { formatMs, plural } from '../../stats/units.ts';
import { createRenderer } from '../once/render.ts';
import { exampleMediaLines } from './example-media-text.ts';

const LABEL_COLUMNS = 14;

const utcTimeOf = ({ startedAtUnixMs, atMs }: Example): string => new Date(startedAtUnixMs + atMs).toISOString();

function reasonText({ reason }: Example): string {
  if (reason.kind === 'error') return `${reason.side === 'generator' ? 'generator ' : ''}error ${reason.cause}`;
  if (reason.kind === 'slow') return `slowest ${reason.request}, ${formatMs(reason.durationMs)}`;
  if (reason.kind === 'quality' && reason.isSilent) return 'silent audio';
  return reason.kind === 'quality' ? `lowest ${reason.media} score, ${reason.score.toFixed(2)}` : 'healthy session';
}

/** A file may come from anywhere, so no key or value may control the terminal. Only a body keeps its lines. */
function printable(value: unknown, key = ''): unknown {
  if (typeof value === 'string') return key === 'body' ? value.split(/\r?\n/).map(sanitizeLine).join('\n') : sanitizeLine(value);
  if (Array.isArray(value)) return value.map((item) => printable(item));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [sanitizeLine(name), printable(item, name)]));
}

/** Lines are not truncated, because a part of an identifier is useless. */
export function exampleListLines(examples: readonly Example[], color: boolean): string[] {
  const table = buildTable(printable(examples) as Example[], [
    { title: 'ID', kind: 'text', isBold: true, cell: ({ id }) => id },
    { title: 'time', kind: 'text', tone: 'dim', cell: utcTimeOf },
    { title: 'group', kind: 'text', tone: 'name', cell: ({ group }) => group },
    { title: 'reason', kind: 'text', cell: reasonText },
    { title: 'identifier', kind: 'text', cell: (example) => searchText(example.identifiers[0], identifiedCulpritOf(example)) },
  ]);
  return tableLines(table, createPage({ color, columns: 0, isUnlimitedWidth: true }, 0));
}

export function exampleLines(stored: Example, color: boolean): string[] {
  const example = printable(stored) as Example;
  const { id, group, endpointIndex, type, node, region, meeting, identifiers, addresses, links = [], events, omittedEvents } = example;
  const { serverLog, culprits = [] } = example;
  const style = createStyle(color);
  const render = createRenderer(style, 0);
  const fact = (label: string, text = ''): string[] => (text === '' ? [] : [`${style.dim(label.padEnd(LABEL_COLUMNS))} ${text}`]);
  return [
    style.bold(`Example ${id}: ${reasonText(example)}`),
    ...fact('Time', utcTimeOf(example)),
    ...fact('Endpoint', `${group} #${endpointIndex} (${type}) on ${node}${region === undefined ? '' : ` in ${region}`}`),
    ...fact('Meeting', meeting && meetingText(meeting)),
    ...identifiers.flatMap(({ kind, value }) => fact(IDENTIFIER_LABELS[kind], value)),
    ...addresses.flatMap(({ role, transport, local, remote }) =>
      fact('Address', `${local ? `${local} -> ` : ''}${remote} (${role}, ${transport})`),
    ),
    ...culprits.flatMap(({ name, identifier }) => fact('Sender', identifier ? `${name}, ${identifierText(identifier)}` : name)),
    ...links.flatMap(({ name, url }) => fact(name, url)),
    ...fact('In the report', (['audio', 'picture'] as const).filter((part) => part in example).join(', ')),
    ...(example.mediaNotes ?? []).flatMap((note) => fact('Note', note)),
    ...fact('Not kept', omittedEvents > 0 ? plural(omittedEvents, 'event') : ''),
    ...exampleMediaLines(example, createPage({ color, columns: 0, isUnlimitedWidth: true }, 0)),
    '',
    ...events.flatMap((event) => render({ ...event, group: null })),
    ...(serverLog === undefined
      ? []
      : [
          '',
          style.bold('Server logs'),
          ...serverLog.lines.map(({ unixMs, source, text }) => `${style.dim(`${logTimeText(unixMs)} ${source}`)} ${text}`),
          ...serverLogRemarks(serverLog).map(style.dim),
        ]),
  ];
}
