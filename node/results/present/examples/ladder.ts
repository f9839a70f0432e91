// Draws the messages of a session as a ladder diagram, with one lifeline for the endpoint and one for each peer. A message
// expands to its full text.

import { hostOf } from '../../../base/host-port.ts';
import type { Example } from '../../../stats/examples/example-types.ts';
import { formatBytes, formatMs } from '../../../stats/units.ts';
import { element, percent, type ViewElement } from './element.ts';
import { eventRow, messageText, type TimedMessage, timeCell, toneOf } from './events.ts';

/** More lifelines leave no room for labels, so further peers share the last one. */
const PEERS_MAX = 3;
const LABEL_LENGTH_MAX = 120;

/** Returns the host and port that a message names. */
function peerOf({ peer, summary }: TimedMessage): string | undefined {
  return /^(?:\w+ )?(?:http|ws)s?:\/\/([^/?\s]+)/.exec(peer ?? summary)?.[1] ?? peer;
}

/** Returns why an H.323 call was released, or a RAS request rejected. */
function h323ReasonOf(fields: unknown): string | undefined {
  const { cause, rejectReason } = (fields ?? {}) as { cause?: { value?: number }; rejectReason?: object };
  return cause?.value === undefined ? Object.keys(rejectReason ?? {})[0] : `cause ${cause.value}`;
}

function labelOf({ protocol, summary, fields, body = '', bodyBytes = 0, retransmission }: TimedMessage): string {
  // The messages of a socket have no names.
  if (summary === 'message') return body.slice(0, LABEL_LENGTH_MAX).toWellFormed() || `message (${formatBytes(bodyBytes)})`;
  const name = protocol === 'sip' ? summary.replace(/^SIP\/2\.0 | \S+ SIP\/2\.0$/, '') : summary.replace(/ \w+:\/\/[^/\s]+/, ' ');
  const prefix = protocol === 'h245' ? 'H.245 ' : protocol === 'ras' ? 'RAS ' : '';
  const detail = body.startsWith('v=0') ? 'SDP' : h323ReasonOf(fields);
  return `${prefix}${name}${detail === undefined ? '' : ` (${detail})`}${retransmission ? ', retransmitted' : ''}`;
}

/** A message that names no peer, such as a WebSocket frame, continues the conversation of its protocol. */
function peersByMessage(messages: readonly TimedMessage[], defaultPeer: string): Map<TimedMessage, string> {
  const latest = new Map<string, string>();
  const peers = new Map<TimedMessage, string>();
  let previous = messages.map(peerOf).find(Boolean) ?? defaultPeer;
  for (const message of messages) {
    // A separate H.245 connection shares the lifeline of its call, which leaves room for the labels.
    const callPeer = latest.get('q931') ?? '';
    const isWithCall = message.protocol === 'h245' && hostOf(message.peer ?? callPeer) === hostOf(callPeer);
    previous = isWithCall ? callPeer : (peerOf(message) ?? latest.get(message.protocol) ?? previous);
    latest.set(message.protocol, previous);
    peers.set(message, previous);
  }
  return peers;
}

export function ladder({ events, addresses }: Example): ViewElement {
  const address = addresses.find(({ role }) => role !== 'media');
  const messages = events.filter((event) => event.kind === 'message');
  const peerByMessage = peersByMessage(messages, address?.remote ?? 'target');
  const peers = [...new Set(peerByMessage.values())];
  const lanes = peers.length > PEERS_MAX ? [...peers.slice(0, PEERS_MAX - 1), 'other peers'] : peers;
  const rows = events.map((event, index) => {
    if (event.kind !== 'message') return eventRow(event);
    const lane = Math.min(lanes.length, peers.indexOf(peerByMessage.get(event) ?? '') + 1);
    const previous = events[index - 1];
    const arrow = element(
      'span',
      {
        class: `ex-arrow ex-${event.direction} ${event.retransmission ? 'ex-warn' : toneOf(event)}`,
        style: `width:${percent(lane / lanes.length)}`,
      },
      element('span', 'ex-spoken', `${event.direction} `),
      element('span', 'ex-clip', labelOf(event)),
    );
    const gap = element('span', 'ex-time ex-wide', previous && `+${formatMs(event.atMs - previous.atMs)}`);
    return element(
      'details',
      '',
      element('summary', 'ex-row', timeCell(event.atMs), element('span', 'ex-lanes', arrow), gap),
      messageText(event),
    );
  });
  const names = [address?.local ?? 'endpoint', ...lanes].map((name) => element('strong', '', name));
  const head = element('div', 'ex-row ex-head', element('span', 'ex-time', 'time'), element('span', 'ex-peers', names));
  return element('div', { class: 'ex-ladder', style: `--lanes:${Math.max(1, lanes.length)}` }, head, rows);
}
