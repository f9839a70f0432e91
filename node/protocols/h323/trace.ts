// Decodes Q.931, H.245 and RAS messages into trace events. Tunneled H.245 messages are reported after the Q.931 message
// that carries them.

import type { Trace, TraceDirection, TraceMessage } from '../../base/trace/trace.ts';
import { H323UserInformation } from './codec/h225.ts';
import { MultimediaSystemControlMessage } from './codec/h245.ts';
import { OpenLogicalChannel } from './codec/h245-channels.ts';
import { decodePer, type PerResult } from './codec/per/codec.ts';
import type { AsnType } from './codec/per/schema.ts';
import { decodeQ931, Q931_TYPE } from './codec/q931.ts';
import { RasMessage } from './codec/ras.ts';
import { maskedPer, maskedQ931 } from './masked-wire.ts';

type Content = Pick<TraceMessage, 'summary' | 'fields' | 'body'>;

const malformed = (detail: string, body: Uint8Array): Content => ({ summary: `malformed message (${detail})`, body });

/** The selected alternative of an ASN.1 CHOICE. */
function alternativeOf(choice: unknown): Content {
  const [summary = 'unknown', fields] = Object.entries(choice ?? {}).find(([, value]) => value !== undefined) ?? [];
  return { summary, fields };
}

const wireOf = (type: AsnType, decoded: PerResult<unknown>): TraceMessage['maskedWire'] =>
  decoded.ok ? (isSecret) => maskedPer(type, decoded.value, isSecret) : undefined;

export function traceRas(trace: Trace, direction: TraceDirection, bytes: Uint8Array, peer: string): void {
  const decoded = decodePer(RasMessage, bytes);
  const content = decoded.ok ? alternativeOf(decoded.value) : malformed(decoded.failure.detail, bytes);
  trace({ kind: 'message', protocol: 'ras', direction, peer, ...content, maskedWire: wireOf(RasMessage, decoded) });
}

/** One packet can hold several messages. */
export function traceH245(trace: Trace, direction: TraceDirection, bytes: Uint8Array, peer: string | undefined, isTunneled = false): void {
  for (let rest = bytes; rest.length > 0;) {
    const decoded = decodePer(MultimediaSystemControlMessage, rest);
    const content = decoded.ok ? alternativeOf(alternativeOf(decoded.value).fields) : malformed(decoded.failure.detail, rest);
    const maskedWire = isTunneled ? undefined : wireOf(MultimediaSystemControlMessage, decoded);
    trace({ kind: 'message', protocol: 'h245', direction, peer, ...content, maskedWire });
    rest = rest.subarray(decoded.ok ? Math.max(1, decoded.byteLength) : rest.length);
  }
}

export function traceQ931(trace: Trace, direction: TraceDirection, bytes: Uint8Array, peer: string | undefined): void {
  const decoded = decodeQ931(bytes);
  const maskedWire: TraceMessage['maskedWire'] = decoded.ok ? (isSecret) => maskedQ931(decoded.value, isSecret) : undefined;
  const report = (content: Content): void => trace({ kind: 'message', protocol: 'q931', direction, peer, ...content, maskedWire });
  if (!decoded.ok) return report(malformed(decoded.failure.detail, bytes));
  const { type, userUser, isFromCallee: _, ...elements } = decoded.value;
  const summary = Object.entries(Q931_TYPE).find(([, code]) => code === type)?.[0] ?? `message type ${type}`;
  const information = userUser && decodePer(H323UserInformation, userUser);
  if (!information?.ok) return report({ summary, fields: { ...elements, malformedUserUser: information?.failure.detail } });
  const { h323MessageBody, h245Control = [], ...pdu } = information.value.h323UuPdu;
  const { fastStart, parallelH245Control = [], ...body } = (alternativeOf(h323MessageBody).fields ?? {}) as EmbeddedMessages;
  report({ summary, fields: { ...elements, ...pdu, ...body, fastStart: fastStart?.map(decodeChannel) } });
  for (const message of [...parallelH245Control, ...h245Control]) traceH245(trace, direction, message, peer, true);
}

interface EmbeddedMessages {
  readonly fastStart?: readonly Uint8Array[];
  readonly parallelH245Control?: readonly Uint8Array[];
}

function decodeChannel(bytes: Uint8Array): unknown {
  const decoded = decodePer(OpenLogicalChannel, bytes);
  return decoded.ok ? decoded.value : bytes;
}
