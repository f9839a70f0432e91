// Validates WebSocket options and estimates their CPU and bandwidth cost, for every endpoint type that holds a socket.

import type { Problem } from '../../base/errors.ts';
import { drawThinkMs } from '../../plan/option-schemas.ts';
import { listSocketSteps, type WebSocketConnectionOptions, type WebSocketSessionOptions } from './options.ts';

/** Millicores per message per second, sent or received. Measured on one core of an AMD EPYC. */
const MILLICORES_PER_MESSAGE = 0.03;
/** Assumed number of receivers of each message: a room of ten. */
const LISTENERS_ASSUMED = 10;
/** For the traffic cost estimate: the assumed size of a message without `size`, and the TCP/IP, TLS and frame headers. */
const MESSAGE_BYTES = 500;
const HEADER_BYTES = 100;

/** Assumed rate of steps that repeat without think times. */
const STEPS_PER_S_UNPACED = 100;

/** Estimates the messages per second of repeated steps. */
function stepRate(steps: WebSocketSessionOptions['steps']): number {
  const repeated = listSocketSteps(listSocketSteps(steps).flatMap(({ step }) => (step.repeat === undefined ? [] : [step])));
  const thinkMs = repeated.reduce((sum, { step: { think } }) => sum + (think === undefined ? 0 : drawThinkMs(think, () => 0.5)), 0);
  return repeated.length === 0 ? 0 : Math.min(STEPS_PER_S_UNPACED, (repeated.length * 1000) / thinkMs);
}

export const sendingMillicores = ({ send, steps, delivery }: WebSocketSessionOptions): number =>
  ((send?.rate ?? 0) + stepRate(steps)) * MILLICORES_PER_MESSAGE * (delivery === undefined ? 2 : 1 + LISTENERS_ASSUMED);

export const sendingBps = ({ send, steps }: WebSocketSessionOptions): number =>
  ((send?.rate ?? 0) + stepRate(steps)) * ((send?.size ?? MESSAGE_BYTES) + HEADER_BYTES) * 8;

export function socketProblems({
  url,
  send,
  protocol,
  steps,
  replies = [],
}: WebSocketConnectionOptions & WebSocketSessionOptions): Problem[] {
  const problems: Problem[] = [];
  if (!url.includes('${') && !/^wss?:\/\//.test(url)) {
    problems.push({ code: 'QUILT_WEBSOCKET_URL', message: `not a ws:// or wss:// URL: ${url}`, key: 'url' });
  }
  if (send?.size !== undefined && !JSON.stringify(send.json ?? send.text ?? '').includes('${message.padding}')) {
    const hint = 'add ${message.padding} to the message, or remove size';
    problems.push({ code: 'QUILT_WEBSOCKET_SIZE', message: 'size needs a padding placeholder in the message', hint, key: 'send.size' });
  }
  const replyEntries = replies.map((step, index) => ({ step, key: `replies[${index}]` }));
  const refuseAck = (key: string, message: string, hint: string): void =>
    void problems.push({ code: 'QUILT_WEBSOCKET_ACK', message, hint, key: `${key}.ack` });
  for (const { step, key } of [...listSocketSteps(steps), ...replyEntries])
    if (step.ack && protocol !== 'socket.io')
      refuseAck(key, 'only Socket.IO has acknowledgments', 'add protocol: socket.io, or remove ack');
  for (const { step, key } of replyEntries)
    if (step.ack && !Array.isArray(step.json))
      refuseAck(key, 'an acknowledgment is a list of arguments', 'write json: [VALUE], or json: []');
  return problems;
}
