// Converts the messages with which a recorded socket opened to scenario keys. Socket.IO and STOMP need more than sending
// them at once: an event may wait for its acknowledgment, and a broker takes frames only after it has accepted the login.

import { formatDuration } from '../../base/duration.ts';
import { PACKET, parsePacket } from '../../protocols/websocket/codec/socket-io.ts';
import { bodyKeys } from './body.ts';
import type { ImportedStep } from './steps.ts';
import type { ValueCorrelator } from './value-correlator.ts';

const STOMP_CONNECT = /^(CONNECT|STOMP)\n.*\0$/s;

const listKey = (key: string, items: readonly unknown[]): ImportedStep => (items.length === 0 ? {} : { [key]: items });
const payloadOf = (text: string, values: ValueCorrelator) => bodyKeys({ text }, 'application/json', values);

export function openingKeys(messages: readonly string[], protocol: string | undefined, values: ValueCorrelator): ImportedStep {
  if (protocol === 'socket.io') return socketIoKeys(messages, values);
  if (STOMP_CONNECT.test(messages[0] ?? '')) return stompKeys(messages, values);
  const payloads = messages.map((text) => payloadOf(text, values));
  return listKey('onOpen', payloads);
}

/** Only connect packets and text events belong to the application. */
function socketIoKeys(messages: readonly string[], values: ValueCorrelator): ImportedStep {
  const packets = messages.filter((text) => /^4[02]/.test(text)).map((text) => ({ text, ...parsePacket(text)! }));
  const connects = packets.filter(({ type }) => type === PACKET.connect);
  const isDefaultConnect = connects.every(({ text }) => text === '40');
  const onOpen = isDefaultConnect ? [] : connects.map(({ text }) => ({ text: values.writeText(text) }));
  const firstNamespace = connects[0]?.namespace ?? '';
  const events = packets
    .filter(({ type }) => type === PACKET.event)
    .map(({ namespace, id, json }) => {
      const payload = payloadOf(json, values);
      const prefix = namespace === '' ? '42' : `42${values.literal(namespace)},`;
      const message = 'json' in payload && namespace === firstNamespace ? payload : { text: prefix + values.writeText(json) };
      return id === '' ? message : { name: /^\["([\w :./-]{1,80})"/.exec(json)?.[1] ?? 'event', ...message, ack: true };
    });
  if (events.some((event) => 'ack' in event)) return { ...listKey('onOpen', onOpen), steps: events };
  return listKey('onOpen', [...onOpen, ...events]);
}

function stompKeys([connect = '', ...later]: readonly string[], values: ValueCorrelator): ImportedStep {
  const heartbeatMs = Number(/^heart-beat:(\d{1,8}),/m.exec(connect)?.[1] ?? 0);
  const heartbeats = heartbeatMs === 0 ? [] : [{ text: '\n', think: formatDuration(heartbeatMs), repeat: 'until leave' }];
  // An acknowledgment names a message that will not come again.
  const frames = later.filter((frame) => !/^(N?ACK|DISCONNECT)?\n/.test(frame));
  return {
    onOpen: [stompPayloadOf(connect, values)],
    joinedWhen: { startsWith: 'CONNECTED' },
    failWhen: { startsWith: 'ERROR' },
    ...listKey('steps', [...frames.map((frame) => stompPayloadOf(frame, values)), ...heartbeats]),
  };
}

function stompPayloadOf(frame: string, values: ValueCorrelator): ImportedStep {
  const [, command, head = '', body = ''] = /^([A-Z]+)\n((?:[^\n]+\n)*)\n(.*)\0$/s.exec(frame) ?? [];
  if (command === undefined) return { text: values.writeText(frame) };
  const bodyText = values.writeText(body);
  const writePath = (path: string): string =>
    path
      .split(/([/.])/)
      .map((part, index, parts) => values.write(part, { in: 'path', name: parts[index - 2] ?? '' }))
      .join('');
  const headers = [...head.matchAll(/([^:\n]*):(.*)\n/g)]
    // A captured value can have another length. Without this header, the body ends at the null byte.
    .filter(([, name]) => name !== 'content-length' || bodyText === body)
    .map(
      ([, name = '', value = '']) =>
        `${values.literal(name)}:${name === 'destination' ? writePath(value) : values.writeHeader(name, value)}\n`,
    );
  return { text: `${command}\n${headers.join('')}\n${bodyText}\0` };
}
