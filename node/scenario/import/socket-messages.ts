// Converts the messages of a recorded socket to scenario keys. It separates the handshakes and keep-alives of Socket.IO,
// GraphQL and STOMP from the application's own conversation (socket-conversation.ts).

import { formatDuration } from '../../base/duration.ts';
import { PACKET, parsePacket } from '../../protocols/websocket/codec/socket-io.ts';
import { bodyKeys } from './body.ts';
import type { RecordedMessage } from './recording.ts';
import { conversationSteps } from './socket-conversation.ts';
import { type ImportedStep, splitSteps, waitsForServer } from './steps.ts';
import type { ValueCorrelator } from './value-correlator.ts';

const STOMP_CONNECT = /^(CONNECT|STOMP)\n.*\0$/s;
/** The endpoint type's limit on `onOpen`. */
const OPENING_MESSAGES_MAX = 20;

const listKey = (key: string, items: readonly unknown[]): ImportedStep => (items.length === 0 ? {} : { [key]: items });
const payloadOf = (text: string, values: ValueCorrelator) => bodyKeys({ text }, 'application/json', values);

export function messageKeys(messages: readonly RecordedMessage[], protocol: string | undefined, values: ValueCorrelator): ImportedStep {
  if (protocol === 'socket.io') return socketIoKeys(messages, values);
  const first = messages.find(({ isSent }) => isSent);
  const later = messages.filter((message) => message !== first);
  if (first !== undefined && STOMP_CONNECT.test(first.text)) return stompKeys(first.text, later, values);
  const write = ({ text, isBinary }: RecordedMessage): ImportedStep =>
    isBinary ? { base64: values.literal(text) } : payloadOf(text, values);
  if (protocol !== 'graphql-ws' || first === undefined) return conversationKeys([], conversationSteps(messages, values, write));
  const operations = later.filter(({ text }) => !/^\{\s*"type":\s*"(connection_ack|ping|pong)"/.test(text));
  return conversationKeys([write(first)], conversationSteps(operations, values, write));
}

/** The first messages need no steps if nothing in the conversation waits for the server. */
function conversationKeys(handshake: readonly ImportedStep[], steps: readonly ImportedStep[]): ImportedStep {
  const waits = steps.some(waitsForServer);
  const firstPause = steps.findIndex((step) => 'think' in step);
  const count = waits ? 0 : Math.min(firstPause < 0 ? steps.length : firstPause, OPENING_MESSAGES_MAX - handshake.length);
  return { ...listKey('onOpen', [...handshake, ...steps.slice(0, count)]), ...listKey('steps', splitSteps(steps.slice(count), 'steps')) };
}

/** Only connect packets, text events and their acknowledgments belong to the application. */
function socketIoKeys(messages: readonly RecordedMessage[], values: ValueCorrelator): ImportedStep {
  const packets = messages
    .filter(({ text, isBinary }) => !isBinary && /^4[023]/.test(text))
    .map((message) => ({ ...message, ...parsePacket(message.text)! }));
  const connects = packets.filter(({ type, isSent }) => isSent && type === PACKET.connect).slice(0, OPENING_MESSAGES_MAX);
  const isDefaultConnect = connects.every(({ text }) => text === '40');
  const onOpen = isDefaultConnect ? [] : connects.map(({ text }) => ({ text: values.writeText(text) }));
  const firstNamespace = connects[0]?.namespace ?? '';
  const acks = new Map(
    packets.filter(({ type, isSent }) => !isSent && type === PACKET.ack).map((ack) => [`${ack.namespace},${ack.id}`, ack.json]),
  );
  const events = packets
    .filter(({ type }) => type === PACKET.event)
    .map((event) => ({ ...event, text: event.json, acknowledgment: acks.get(`${event.namespace},${event.id}`) }));
  const steps = conversationSteps(events, values, ({ namespace, id, json }) => {
    const payload = payloadOf(json, values);
    const prefix = namespace === '' ? '42' : `42${values.literal(namespace)},`;
    const message = 'json' in payload && namespace === firstNamespace ? payload : { text: prefix + values.writeText(json) };
    return id === '' ? message : { name: /^\["([\w :./-]{1,80})"/.exec(json)?.[1] ?? 'event', ...message, ack: true };
  });
  return conversationKeys(onOpen, steps);
}

function stompKeys(connect: string, later: readonly RecordedMessage[], values: ValueCorrelator): ImportedStep {
  const heartbeatMs = Number(/^heart-beat:(\d{1,8}),/m.exec(connect)?.[1] ?? 0);
  const heartbeats = heartbeatMs === 0 ? [] : [{ text: '\n', think: formatDuration(heartbeatMs), repeat: 'until leave' }];
  // An acknowledgment names a message that will not come again.
  const frames = later.filter(({ isSent, isBinary, text }) =>
    isSent ? !isBinary && !/^(N?ACK|DISCONNECT)?\n/.test(text) : text.startsWith('RECEIPT'),
  );
  const steps = conversationSteps(frames, values, ({ text }) => stompPayloadOf(text, values));
  // The broker gets no heart-beats until the last frame, so a long pause would end the connection.
  const paced = heartbeatMs === 0 ? steps : steps.filter((step) => !('think' in step));
  return {
    onOpen: [stompPayloadOf(connect, values)],
    joinedWhen: { startsWith: 'CONNECTED' },
    failWhen: { startsWith: 'ERROR' },
    ...listKey('steps', splitSteps([...paced, ...heartbeats], 'steps')),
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
