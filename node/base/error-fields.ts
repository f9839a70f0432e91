// The structured part of an error sample. Reports choose their diagnosis from the cause and these fields, so the text
// of an example can be reworded freely.

/**
 * What the client was waiting for. `body` is the rest of a response that was still arriving, `ras` H.323's exchange with
 * the gatekeeper, `signaling` a WebRTC HTTP request, and `sip-wss` the first response to SIP requests whose Via says WSS.
 */
export const ERROR_STAGES = ['connect', 'upgrade', 'response', 'body', 'signaling', 'ras', 'sip-wss'] as const;
export type ErrorStage = (typeof ERROR_STAGES)[number];

export interface ErrorFields {
  readonly stage?: ErrorStage;
  /** HOST or HOST:PORT of the peer. */
  readonly address?: string;
  /** The name of the request, as in the table of requests. */
  readonly request?: string;
  /** The error code of the system or the TLS library, such as ECONNREFUSED. */
  readonly code?: string;
  /** The TLS library's explanation of a failed handshake. */
  readonly tlsError?: string;
  /** The W3C `traceparent` header of the request. */
  readonly traceparent?: string;
}

/** The `code` of a handshake that failed at a path which may be meant as a Socket.IO namespace. */
export const SOCKET_IO_PATH = 'SOCKET_IO_PATH';

/** Counts an error under a short stable cause, with one example for the report. */
export type ReportError = (cause: string, example: string, fields?: ErrorFields) => void;

const OWN_TEXT = Symbol('own text');
type ReportedFields = ErrorFields & { [OWN_TEXT]?: () => string };

/** Marks the fields of an error that, to save time, is reported with the text of an earlier one. `describe` is valid only during the report. */
export function withOwnText(fields: ReportedFields, describe: () => string): ErrorFields {
  fields[OWN_TEXT] = describe;
  return fields;
}

/** Returns the text to keep for a reported error, which is about the same response as its fields. */
export const exampleText = (text: string, fields: ReportedFields | undefined): string => fields?.[OWN_TEXT]?.() ?? text;

/** Keeps the fields that occur together within the 512 characters that a window allows for one text. */
const FIELD_LENGTH_MAX = { address: 120, request: 120, code: 50, tlsError: 120, traceparent: 55 } as const;

/** Returns the known fields of an untrusted object, truncated. Unknown fields and stages, which a later release may add, are dropped. */
export function boundedFields(fields: Readonly<Partial<Record<keyof ErrorFields, unknown>>>): ErrorFields {
  const stage = ERROR_STAGES.find((known) => known === fields.stage);
  const texts = Object.entries(FIELD_LENGTH_MAX).flatMap(([name, lengthMax]) => {
    const value = fields[name as keyof ErrorFields];
    return typeof value === 'string' ? [[name, value.slice(0, lengthMax)] as const] : [];
  });
  return { ...(stage && { stage }), ...Object.fromEntries(texts) };
}

/** Returns undefined without a valid `traceparent`. A user's own header can be any text. */
export const traceIdOf = (fields: ErrorFields | undefined): string | undefined =>
  fields?.traceparent?.match(/^[\da-f]{2}-([\da-f]{32})-[\da-f]{16}-[\da-f]{2}$/)?.[1];

/** Whether the request asked the target to record its trace, which is the lowest bit of the flags. */
export const hasSampledTrace = (fields: ErrorFields | undefined): boolean =>
  fields?.traceparent !== undefined && Number.parseInt(fields.traceparent.slice(-2), 16) % 2 === 1;
