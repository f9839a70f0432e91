// Formats the sanitized events of `run --once` as text. As in `curl -v`, > marks what was sent, < what was received and
// * everything else.

import type { TraceProtocol } from '../../base/trace/trace.ts';
import type { Style } from '../../results/present/terminal/style.ts';
import { plural } from '../../stats/units.ts';
import type { GroupResult, PrintedEvent, PrintedMessage } from './events.ts';

/** The start lines of the other protocols are self-explanatory. */
const PREFIXES: Partial<Record<TraceProtocol, string>> = {
  websocket: 'WebSocket ',
  sockjs: 'SockJS ',
  'socket.io': 'Socket.IO ',
  webdriver: 'WebDriver ',
  q931: 'Q.931 ',
  h245: 'H.245 ',
  ras: 'RAS ',
};
const INDENT = ' '.repeat(10);
/** A value of a decoded message stays on one line up to this length. */
const INLINE_CHARACTERS_MAX = 110;

const isNested = (value: unknown): value is object => typeof value === 'object' && value !== null;

function inline(value: unknown): string {
  if (!isNested(value)) return String(value);
  if (Array.isArray(value)) return `[${value.map(inline).join(', ')}]`;
  const items = Object.entries(value).map(([name, item]) => (item === null ? name : `${name}: ${inline(item)}`));
  return items.length === 1 && Object.values(value)[0] === null ? `${items[0]}` : `{${items.join(', ')}}`;
}

function fieldLines(fields: unknown): string[] {
  if (!isNested(fields)) return fields === undefined || fields === null ? [] : [String(fields)];
  return Object.entries(fields).flatMap(([name, value]) => {
    const label = Array.isArray(fields) ? '-' : `${name}:`;
    const line = value === null ? name : `${label} ${inline(value)}`;
    return line.length <= INLINE_CHARACTERS_MAX || !isNested(value) ? [line] : [label, ...fieldLines(value).map((each) => `  ${each}`)];
  });
}

function bodyLines({ body, bodyBytes = 0, bodyHex, bodyTruncated }: PrintedMessage): string[] {
  if (bodyHex !== undefined) return [`[binary, ${plural(bodyBytes, 'byte')}, starts with ${bodyHex}]`];
  if (body === undefined) return [];
  return [...body.split('\n'), ...(bodyTruncated ? [`[truncated, ${plural(bodyBytes, 'byte')} in total]`] : [])];
}

function messageLines(message: PrintedMessage, style: Style): string[] {
  const { protocol, direction, summary, peer, headers = [], fields, timingsMs = {} } = message;
  const arrow = direction === 'sent' ? '>' : '<';
  const timings = Object.entries(timingsMs).map(([phase, ms]) => `${phase} ${ms} ms`);
  const details = [...(peer === undefined ? [] : [`${direction === 'sent' ? 'to' : 'from'} ${peer}`]), ...timings];
  if (message.retransmission) details.push('retransmitted');
  const start = `${arrow} ${style.bold(`${PREFIXES[protocol] ?? ''}${summary}`)}${details.length > 0 ? style.dim(`  (${details.join(', ')})`) : ''}`;
  const body = bodyLines(message);
  if (headers.length === 0 && body.length === 1) return [`${start}  ${body[0]}`];
  const separator = headers.length > 0 && body.length > 0 ? [''] : [];
  const rest = [...headers.map(([name, value]) => `${name}: ${value}`), ...fieldLines(fields), ...separator, ...body];
  return [start, ...rest.map((line) => `${style.dim(arrow)} ${line}`.trimEnd())];
}

function resultLine(group: string, result: GroupResult, style: Style): string {
  const { type, outcome, reason, sent, received, checksPassed, checksFailed, errors } = result;
  const counts = [
    ...(sent + received > 0 ? [`${sent} sent, ${received} received`] : []),
    ...(checksPassed + checksFailed > 0 ? [`${checksPassed} of ${plural(checksPassed + checksFailed, 'check')} passed`] : []),
    ...(errors > 0 ? [plural(errors, 'error')] : []),
  ];
  const sign = outcome === 'passed' ? style.good('✓') : style.bad('✗');
  return `${sign} ${group}  ${type}: ${outcome}${counts.length > 0 ? ` (${counts.join(', ')})` : ''}${reason === null ? '' : `: ${reason}`}`;
}

export function eventLines(event: PrintedEvent, style: Style): string[] {
  switch (event.kind) {
    case 'message':
      return messageLines(event, style);
    case 'check': {
      const outcome = event.passed ? style.good('✓ check passed:') : style.bad('✗ check failed:');
      return [`${outcome} ${event.name}  (${event.source} ${event.found === null ? 'is absent' : `= ${event.found}`})`];
    }
    case 'capture':
      if (event.found === null) return [`${style.warn(`* capture ${event.name}:`)} nothing found at ${event.source}`];
      return [`* capture ${event.name} = ${event.found}  ${style.dim(`(${event.source})`)}`];
    case 'error':
      return [`${style.bad(`✗ ${event.side === 'generator' ? 'generator ' : ''}error ${event.cause}:`)} ${event.text}`];
    case 'endpoint':
      return [style.dim(`* endpoint ${event.state}`)];
    case 'result':
      return [resultLine(event.group ?? '', event, style)];
    default:
      return [`* ${event.text}`];
  }
}

/** Returns a function that renders the lines of each event. Group names are padded to `groupWidth`. */
export function createRenderer(style: Style, groupWidth: number): (event: PrintedEvent) => string[] {
  let hasResults = false;
  return (event) => {
    const group = style.name((event.group ?? '').padEnd(groupWidth));
    if (event.kind === 'verdict')
      return ['', `${event.passed ? style.good('PASS') : style.bad('FAIL')}  ${event.text} (exit code ${event.exitCode})`];
    if (event.kind === 'result') {
      const separator = hasResults ? [] : [''];
      hasResults = true;
      return [...separator, resultLine(group, event, style)];
    }
    if (event.kind === 'note' && event.group === null) return [event.text];
    const [first, ...rest] = eventLines(event, style);
    const time = style.dim(`${(event.atMs / 1000).toFixed(3)}s`.padStart(INDENT.length - 2));
    return [`${time}  ${group} ${first}`, ...rest.map((line) => `${INDENT}${' '.repeat(groupWidth)} ${line}`)];
  };
}
