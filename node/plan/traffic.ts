// Converts what an endpoint transfers into the bit rates that its network interface counts, which include the headers from Ethernet
// upward and TCP's acknowledgments. The benchmark `bandwidth-plan` compares the results with interface counters.

import { sum } from '../stats/numbers.ts';
import type { AssumptionName } from './assumptions.ts';
import { BODY_KEYS, type HttpCallOptions } from './http-call-schema.ts';
import type { Upload } from './scenario-types.ts';
import { isSecureUrl } from './tls-cost.ts';

/** Means over the session of one endpoint. */
export interface Traffic {
  readonly sentBps: number;
  readonly receivedBps: number;
}

/** A group, and the mean number of its active endpoints at its peak. */
export interface PeakGroup {
  readonly type: string;
  readonly behavior: unknown;
  readonly endpoints: number;
}

export interface TrafficContext {
  /** The mean duration of a session, over which the traffic of joining is spread. */
  readonly sessionS: number;
  /** The number of sessions in the whole plan if the mean is estimated, or null if the peak is. */
  readonly sessions: number | null;
  /** The mean of the group's `stay`, as written or as its type has set it. */
  readonly stayMs: number | null;
  /** The active endpoints of this group at its peak. */
  readonly endpoints: number;
  /** All groups of the scenario, including this one. */
  readonly groups: readonly PeakGroup[];
  readonly uploads: readonly Upload[];
  /** True in the open model. */
  readonly isArrival: boolean;
  /** The number of endpoints of this group's type in its meeting, or null if it joins none. */
  readonly meetingSize: number | null;
  /** Returns the value that the user has stated, or else the default. The plan prints it. */
  readonly assume: (name: AssumptionName, defaultValue: number) => number;
}

export const ETHERNET_BYTES = 14;
/** Ethernet, IPv4, and TCP with timestamps (RFC 7323). */
const TCP_HEADER_BYTES = ETHERNET_BYTES + 20 + 32;
/** The payload of a segment on a path with an MTU of 1,500 bytes. */
const SEGMENT_BYTES = 1448;
/** The header, content type and tag of a TLS 1.3 record, and the most that it holds (RFC 8446, section 5). */
const TLS_RECORD = { overheadBytes: 22, payloadBytes: 16_384 };
/** A ClientHello and Finished, and a server's flight with two certificates and its session tickets. */
const TLS_HANDSHAKE = { sentBytes: 600, receivedBytes: 4000 };
/** The segments without payload that each side sends to open and close a connection. */
const CONNECTION_SEGMENTS = { sent: 4, received: 2 };
/** The request line without its target, and the header fields that a client adds by default. */
const REQUEST_HEAD_BYTES = 80;
const RESPONSE_BYTES_DEFAULT = 10_000;

export const NO_TRAFFIC: Traffic = { sentBps: 0, receivedBps: 0 };

export const totalTraffic = (...parts: readonly Traffic[]): Traffic => ({
  sentBps: sum(parts.map(({ sentBps }) => sentBps)),
  receivedBps: sum(parts.map(({ receivedBps }) => receivedBps)),
});

/** Returns the traffic of something that happens `perS` times per second, given its bytes on the wire. */
export const wireTraffic = (perS: number, sentBytes: number, receivedBytes: number): Traffic => ({
  sentBps: 8 * perS * sentBytes,
  receivedBps: 8 * perS * receivedBytes,
});

function segmentsOf(payloadBytes: number, isSecure: boolean): { count: number; bytes: number } {
  const records = isSecure ? Math.ceil(payloadBytes / TLS_RECORD.payloadBytes) : 0;
  const streamBytes = payloadBytes + records * TLS_RECORD.overheadBytes;
  const count = Math.ceil(streamBytes / SEGMENT_BYTES);
  return { count, bytes: streamBytes + count * TCP_HEADER_BYTES };
}

/**
 * Returns the traffic of a message and its response over TCP, either of which may be empty. A receiver acknowledges every second
 * segment and the last one (RFC 5681, section 4.2), unless its response carries the acknowledgment.
 */
export function tcpExchanges(perS: number, sentBytes: number, receivedBytes: number, url = ''): Traffic {
  const sent = segmentsOf(sentBytes, isSecureUrl(url));
  const received = segmentsOf(receivedBytes, isSecureUrl(url));
  const acksSent = Math.ceil(received.count / 2);
  const acksReceived = received.count === 0 ? Math.ceil(sent.count / 2) : Math.floor(sent.count / 2);
  return wireTraffic(perS, sent.bytes + acksSent * TCP_HEADER_BYTES, received.bytes + acksReceived * TCP_HEADER_BYTES);
}

/** Returns the traffic of opening and closing connections to this URL. */
export function tcpConnections(perS: number, url = ''): Traffic {
  const tcp = wireTraffic(perS, CONNECTION_SEGMENTS.sent * TCP_HEADER_BYTES, CONNECTION_SEGMENTS.received * TCP_HEADER_BYTES);
  return isSecureUrl(url) ? totalTraffic(tcp, tcpExchanges(perS, TLS_HANDSHAKE.sentBytes, TLS_HANDSHAKE.receivedBytes)) : tcp;
}

/** Takes a placeholder to be as long as its value. */
export const templateBytes = (value: unknown): number =>
  value === undefined ? 0 : Buffer.byteLength(typeof value === 'string' ? value : JSON.stringify(value));

type Request = Partial<Pick<HttpCallOptions, 'url' | 'query' | 'headers' | 'auth' | (typeof BODY_KEYS)[number]>>;

/** The Content-Type and Content-Length fields. */
const BODY_FIELDS_BYTES = 50;

export function requestBytes(request: Request, uploads: readonly Upload[] = []): number {
  const parts = [request, ...Object.values(request.multipart ?? {}).flat()];
  const paths = parts.flatMap((part) => (typeof part === 'object' && 'file' in part ? [part.file] : []));
  const fileBytes = sum(paths.map((path) => uploads.find(({ file }) => file === path)?.bytes ?? 0));
  const bodyBytes = fileBytes + sum(BODY_KEYS.map((key) => templateBytes(request[key])));
  const headBytes = REQUEST_HEAD_BYTES + sum([request.url, request.query, request.headers, request.auth].map(templateBytes));
  return headBytes + (bodyBytes === 0 ? 0 : BODY_FIELDS_BYTES + bodyBytes);
}

export const responseBytes = ({ assume }: TrafficContext): number => assume('response', RESPONSE_BYTES_DEFAULT);

/** Returns the traffic of requests that are made once in each session. */
export const sessionRequests = (requests: readonly Request[], context: TrafficContext): Traffic =>
  totalTraffic(
    ...requests.map((request) =>
      tcpExchanges(1 / context.sessionS, requestBytes(request, context.uploads), responseBytes(context), request.url),
    ),
  );
