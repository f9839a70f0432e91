// Passes the events of a signaling WebSocket to `run --once` and to the history of the visit.

import { bufferOf } from '../../base/byte-source.ts';
import type { Trace, TraceDirection, TraceMessage } from '../../base/trace/trace.ts';
import type { WebrtcHistory } from '../../protocols/webrtc/history.ts';

export interface SignalingTraceOptions {
  /** The protocol traces its messages itself, so that only the handshake and control frames remain. */
  readonly tracesMessages?: boolean;
  /** Converts a binary message to text for the trace, in which credentials are found by their names. Must not throw. */
  readonly decode?: (data: Uint8Array, direction: TraceDirection) => string;
}

/** A history keeps this much of each message. Longer ones are mostly session descriptions, which it has anyway. */
const KEPT_BYTES = 1_024;
const NAMING_FIELD = /"(?:janus|request|type|method|event|action)":\s*"([a-z_.-]{1,24})"/gi;
const FIRST_KEY = /^\{"([a-z]{1,32})":/i;

function decodedMessage(message: TraceMessage, decode: SignalingTraceOptions['decode']): TraceMessage {
  const { body, direction, bodyBytes = body?.length } = message;
  return decode !== undefined && body instanceof Uint8Array ? { ...message, body: decode(body, direction), bodyBytes } : message;
}

/** An example has no bodies by default, so the summary says what kind of message it was. */
function namedMessage(message: TraceMessage): TraceMessage {
  const text = String(message.body);
  const names = Array.from(text.matchAll(NAMING_FIELD), ([, name]) => name).slice(0, 2);
  return { ...message, summary: names.join(' ') || FIRST_KEY.exec(text)?.[1] || message.summary };
}

function keptMessage({ body = '', ...head }: TraceMessage, decode: SignalingTraceOptions['decode']): () => TraceMessage {
  const bytes = typeof body === 'string' ? Buffer.from(body) : bufferOf(body);
  const start = bytes.toString('latin1', 0, KEPT_BYTES);
  const bodyBytes = bytes.length;
  return () => {
    const message = { ...head, body: Buffer.from(start, 'latin1'), bodyBytes };
    if (head.summary !== 'message') return message;
    const isUndecodable = decode !== undefined && bodyBytes > KEPT_BYTES;
    return isUndecodable ? { ...head, bodyBytes } : namedMessage(decodedMessage(message, decode));
  };
}

export function signalingTraceOf(
  options: SignalingTraceOptions,
  trace: Trace | undefined,
  history: WebrtcHistory | undefined,
): Trace | undefined {
  if (trace === undefined && history === undefined) return undefined;
  return (event) => {
    const isData = event.kind === 'message' && event.summary === 'message';
    if (isData && options.tracesMessages === true) return;
    trace?.(isData ? decodedMessage(event, options.decode) : event);
    history?.add(event.kind === 'message' ? keptMessage(event, options.decode) : event);
  };
}
