// What the ladder diagram and the waterfall share: the full text of a message, and the line for any other event.

import type { ExampleEvent, ExampleMessage } from '../../../stats/examples/example-types.ts';
import { formatBytes } from '../../../stats/units.ts';
import { element, type ViewElement } from './element.ts';

export type TimedMessage = ExampleMessage & { readonly atMs: number };

export const timeCell = (atMs: number): ViewElement => element('span', 'ex-time', `${(atMs / 1000).toFixed(3)} s`);

/** Returns the status code of a SIP or HTTP response. */
export const statusOf = ({ summary }: ExampleMessage): string | undefined => /^(?:SIP|HTTP)\S* (\d{3})\b/.exec(summary)?.[1];

export function toneOf(message: ExampleMessage): string {
  const status = statusOf(message);
  if (status === undefined) return /Reject$/.test(message.summary) ? 'ex-bad' : 'ex-request';
  const isChallenge = message.protocol === 'sip' && (status === '401' || status === '407');
  if (status >= '400' && !isChallenge) return 'ex-bad';
  return status.startsWith('2') ? 'ex-good' : 'ex-dim';
}

export function messageText({ summary, headers = [], fields, body, bodyHex, bodyBytes, bodyTruncated }: ExampleMessage): ViewElement {
  const content = body || bodyHex || (fields === undefined ? '' : JSON.stringify(fields, null, 2));
  const lines = content.trimEnd().replaceAll('\t', '  ').split(/\r?\n/);
  return element(
    'div',
    'ex-message',
    element('strong', '', summary),
    headers.map(([name, value]) => element('div', '', element('span', 'ex-dim', `${name}: `), value)),
    content !== '' &&
      element(
        'div',
        'ex-body',
        lines.map((line) => element('div', '', line || ' ')),
      ),
    bodyTruncated && element('div', 'ex-dim', 'The rest of the body was not kept.'),
    content === '' && Boolean(bodyBytes) && element('div', 'ex-body ex-dim', `The body of ${formatBytes(bodyBytes ?? 0)} was not kept.`),
  );
}

function describeEvent(event: Exclude<ExampleEvent, ExampleMessage>): readonly [tone: string, text: string] {
  if (event.kind === 'error') return ['ex-failure', `✗ ${event.cause}: ${event.text}`];
  if (event.kind === 'state') return ['ex-dim', event.text];
  const finding = `${event.source}: ${event.found ?? 'absent'}`;
  if (event.kind === 'capture') return ['ex-dim', `capture ${event.name} (${finding})`];
  return event.passed ? ['ex-good', `✓ check ${event.name}`] : ['ex-failure', `✗ check ${event.name} (${finding})`];
}

export function eventRow(event: Exclude<ExampleEvent, ExampleMessage>): ViewElement {
  const [tone, text] = describeEvent(event);
  return element('div', 'ex-row', timeCell(event.atMs), element('span', 'ex-event', element('span', tone, text)));
}
