// Defines the events that clients and endpoints report for `run --once`. A load run has no trace function, so a call site
// writes `trace?.({ ... })` and builds nothing. Events carry raw data: the receiver masks, shortens and escapes it.

export type TraceProtocol =
  | 'tls'
  | 'http'
  | 'websocket'
  | 'sockjs'
  | 'socket.io'
  | 'webdriver'
  | 'sip'
  | 'q931'
  | 'h245'
  | 'ras'
  | 'webrtc'
  | 'exec'
  | 'k6'
  | 'script'
  | 'browser';
export type TraceDirection = 'sent' | 'received';
export type TraceHeader = readonly [name: string, value: string];

/** One protocol message. */
export interface TraceMessage {
  readonly kind: 'message';
  readonly protocol: TraceProtocol;
  readonly direction: TraceDirection;
  /** The start line, or the name of the message. */
  readonly summary: string;
  /** The remote address, if the summary does not contain it. */
  readonly peer?: string;
  /** The local IP:PORT of a signaling message in an example. */
  readonly local?: string;
  readonly retransmission?: true;
  /** Encodes a binary message without its credentials, and without any text that `isSecret` accepts. Undefined if that is impossible. */
  readonly maskedWire?: (isSecret: (text: string) => boolean) => Uint8Array | undefined;
  readonly headers?: readonly TraceHeader[];
  /** Bytes need to stay valid only during the call. */
  readonly body?: string | Uint8Array;
  /** The size on the wire, if `body` is decoded or incomplete. */
  readonly bodyBytes?: number;
  /** The decoded ASN.1 value of a binary message. */
  readonly fields?: unknown;
  /** Durations in milliseconds, by phase. */
  readonly timingsMs?: Readonly<Record<string, number>>;
}

export type TraceEvent =
  | TraceMessage
  /** Something other than a message: an ICE phase, a closed connection, a request without a response. */
  | { readonly kind: 'state'; readonly protocol: TraceProtocol; readonly text: string }
  /** `source` is the part of the response that was examined; `found` is null if it was absent. */
  | { readonly kind: 'check'; readonly name: string; readonly passed: boolean; readonly source: string; readonly found: string | null }
  | { readonly kind: 'capture'; readonly name: string; readonly source: string; readonly found: string | null };

/** Receives the events of one group. It must not throw. */
export type Trace = (event: TraceEvent) => void;
