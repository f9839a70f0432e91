// An HTTP/2 client connection without I/O (RFC 9113). It turns requests into frames, and incoming frames into stream
// events. Flow-control windows are as large as a browser's, so that a load test measures the target and not its own
// window. Server push is disabled, and invalid frames are reported as error messages.

import {
  ERROR,
  FLAG,
  FRAME,
  FRAME_PAYLOAD_BYTES_MAX,
  FrameReader,
  frame,
  frameHeader,
  SETTING,
  settingsPayload,
  stripPadding,
  uint32,
} from './frames.ts';
import {
  type Http2RequestHead,
  type Http2ResponseHead,
  parseResponseHead,
  RequestHeaderEncoder,
  ResponseHeaderDecoder,
} from './headers.ts';
import type { HeaderField } from './hpack.ts';
import { StreamTable } from './stream-table.ts';

export interface Http2Request extends Http2RequestHead {
  readonly body: readonly Buffer[];
}

/** Receives the events of one request. Buffers are valid only during the callback. */
export interface Http2StreamSink {
  readonly onHead: (status: number, fields: readonly HeaderField[]) => void;
  readonly onData: (bytes: Buffer) => void;
  readonly onEnd: () => void;
  /** `isUnprocessed` means that the server did not process the request, so it may be retried. */
  readonly onReset: (reason: string, isUnprocessed: boolean) => void;
  /** The server requires HTTP/1.1 for this request. */
  readonly onHttp1Required: () => void;
}

interface Stream {
  readonly id: number;
  readonly sink: Http2StreamSink;
  /** The unsent part of the request body. */
  body: Buffer[];
  sendWindow: number;
  /** Bytes received and not yet returned in a WINDOW_UPDATE. */
  unacknowledgedBytes: number;
  hasHead: boolean;
  readonly isBodiless: boolean;
  /** Remaining response body bytes according to content-length, or NaN if unknown. */
  remainingBodyBytes: number;
}

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1');
const WINDOW_DEFAULT = 65_535;
const WINDOW_MAX = 2 ** 31 - 1;
/** The same as in Chromium. */
const STREAM_WINDOW = 6 * 1024 * 1024;
const CONNECTION_WINDOW = 15 * 1024 * 1024;
/** Stream limit assumed until the server's settings arrive. */
const INITIAL_STREAMS_MAX = 100;
/** About 2 MB of acknowledgments. A server that probes bandwidth with pings stays far below this while an upload is blocked. */
const UNREAD_ACKS_MAX = 10_000;
const ERROR_NAMES = new Map<number, string>(Object.entries(ERROR).map(([name, code]) => [code, name]));

export class Http2Client {
  readonly #write: (bytes: Buffer | string) => void;
  readonly #isWriteBlocked: () => boolean;
  readonly #reader = new FrameReader((type, flags, stream, payload) => this.#onFrame(type, flags, stream, payload));
  readonly #requestEncoder = new RequestHeaderEncoder();
  readonly #responseDecoder = new ResponseHeaderDecoder((id, fields, isLast) => this.#onHeaders(id, fields, isLast));
  readonly #streams = new StreamTable<Stream>();
  #nextId = 1;
  #streamsMax = INITIAL_STREAMS_MAX;
  #streamWindow = WINDOW_DEFAULT;
  #sendWindow = WINDOW_DEFAULT;
  #unacknowledgedBytes = 0;
  /** PING and SETTINGS acknowledgments sent since the server last read. */
  #unreadAcks = 0;
  #isGoingAway = false;
  #hasSettings = false;
  /** The server has sent GOAWAY after it accepted at least one request. */
  isRetired = false;
  /** The last parsed response headers. The decoder usually returns the same list for the same fields. */
  #lastResponse: Http2ResponseHead = parseResponseHead([]);

  /**
   * `write` sends bytes in order, and a string has one character for each. `isWriteBlocked` returns whether they are queuing
   * because the server is not reading.
   */
  constructor(write: (bytes: Buffer | string) => void, isWriteBlocked: () => boolean) {
    this.#write = write;
    this.#isWriteBlocked = isWriteBlocked;
    const settings = settingsPayload([
      [SETTING.enablePush, 0],
      [SETTING.initialWindow, STREAM_WINDOW],
    ]);
    const windowUpdate = frame(FRAME.windowUpdate, 0, 0, uint32(CONNECTION_WINDOW - WINDOW_DEFAULT));
    write(Buffer.concat([PREFACE, frame(FRAME.settings, 0, 0, settings), windowUpdate]));
  }

  /** Number of further requests that may be sent now. */
  get availableStreams(): number {
    return this.isExhausted ? 0 : Math.max(0, this.#streamsMax - this.#streams.size);
  }
  /** The server accepts no more requests, or the stream IDs are exhausted. */
  get isExhausted(): boolean {
    return this.#isGoingAway || this.#nextId > WINDOW_MAX;
  }
  get activeStreams(): number {
    return this.#streams.size;
  }

  /** Sends a request and returns its stream ID. Requires a free stream. */
  request(request: Http2Request, sink: Http2StreamSink): number {
    const id = this.#nextId;
    this.#nextId += 2;
    const body = [...request.body];
    const hasBody = body.length > 0;
    const block = this.#requestEncoder.encode(request, hasBody ? body.reduce((sum, { length }) => sum + length, 0) : null);
    this.#writeHeaders(id, block, hasBody ? 0 : FLAG.endStream);
    const isBodiless = request.method === 'HEAD';
    const sendWindow = this.#streamWindow;
    const stream: Stream = {
      id,
      sink,
      body,
      sendWindow,
      unacknowledgedBytes: 0,
      hasHead: false,
      isBodiless,
      remainingBodyBytes: Number.NaN,
    };
    this.#streams.add(stream);
    if (hasBody) this.#sendBody(stream);
    return id;
  }

  /** Abandons a request, and resets its stream so that the server can stop too. */
  cancel(id: number): void {
    if (this.#streams.delete(id)) this.#write(frame(FRAME.rstStream, 0, id, uint32(ERROR.cancel)));
  }

  /** Processes incoming bytes. Returns null, or an error message after which the connection is unusable. */
  feed(chunk: Buffer): string | null {
    return this.#reader.feed(chunk);
  }

  /** Fails all open requests, because the connection has ended. */
  close(reason: string): void {
    this.#isGoingAway = true;
    const open = this.#streams.values();
    this.#streams.clear();
    for (const { sink } of open) sink.onReset(reason, false);
  }

  /** Frames for a finished request may still be in flight. */
  #wasOpened(id: number): boolean {
    return id % 2 === 1 && id < this.#nextId;
  }

  #writeHeaders(id: number, block: string, endStream: number): void {
    let type: number = FRAME.headers;
    let flags = endStream;
    let rest = block;
    for (; rest.length > FRAME_PAYLOAD_BYTES_MAX; rest = rest.slice(FRAME_PAYLOAD_BYTES_MAX)) {
      this.#write(frameHeader(type, flags, id, FRAME_PAYLOAD_BYTES_MAX) + rest.slice(0, FRAME_PAYLOAD_BYTES_MAX));
      type = FRAME.continuation;
      flags = 0;
    }
    this.#write(frameHeader(type, flags | FLAG.endHeaders, id, rest.length) + rest);
  }

  /** Sends as much of the body as both flow-control windows allow. */
  #sendBody(stream: Stream): void {
    while (stream.body.length > 0) {
      const sendableBytes = Math.min(FRAME_PAYLOAD_BYTES_MAX, this.#sendWindow, stream.sendWindow);
      const [first] = stream.body as [Buffer];
      if (sendableBytes <= 0 && first.length > 0) return;
      const chunk = first.subarray(0, sendableBytes);
      if (chunk.length === first.length) stream.body.shift();
      else stream.body[0] = first.subarray(sendableBytes);
      this.#sendWindow -= chunk.length;
      stream.sendWindow -= chunk.length;
      this.#write(frameHeader(FRAME.data, stream.body.length === 0 ? FLAG.endStream : 0, stream.id, chunk.length));
      if (chunk.length > 0) this.#write(chunk);
    }
  }

  #onFrame(type: number, flags: number, id: number, payload: Buffer): string | null {
    if (!this.#hasSettings && type !== FRAME.settings) return 'the first frame is not SETTINGS; is this HTTP/2?';
    if (this.#responseDecoder.isInterruptedBy(type, id)) return 'a header block was interrupted by another frame';
    switch (type) {
      case FRAME.data:
        return this.#onData(flags, id, payload);
      case FRAME.headers:
        return this.#responseDecoder.begin(flags, id, payload);
      case FRAME.continuation:
        return this.#responseDecoder.appendFragment(flags, payload);
      case FRAME.settings:
        return this.#onSettings(flags, payload);
      case FRAME.rstStream:
        return payload.length === 4 ? this.#onReset(id, payload.readUInt32BE(0)) : 'a RST_STREAM frame has an invalid length';
      case FRAME.windowUpdate:
        return payload.length === 4
          ? this.#onWindowUpdate(id, payload.readUInt32BE(0) & WINDOW_MAX)
          : 'a WINDOW_UPDATE frame has an invalid length';
      case FRAME.ping:
        if (payload.length !== 8) return 'a PING frame has an invalid length';
        return (flags & FLAG.ack) === 0 ? this.#sendAck(frame(FRAME.ping, FLAG.ack, 0, payload)) : null;
      case FRAME.goaway:
        return this.#onGoaway(payload);
      case FRAME.pushPromise:
        return 'received PUSH_PROMISE although push is disabled';
      default:
        return null;
    }
  }

  #onData(flags: number, id: number, payload: Buffer): string | null {
    this.#unacknowledgedBytes += payload.length;
    if (this.#unacknowledgedBytes > CONNECTION_WINDOW / 2) {
      this.#write(frame(FRAME.windowUpdate, 0, 0, uint32(this.#unacknowledgedBytes)));
      this.#unacknowledgedBytes = 0;
    }
    const stream = this.#streams.get(id);
    // The request may have been canceled.
    if (stream === undefined) return this.#wasOpened(id) ? null : 'received DATA for a stream that was never opened';
    if (!stream.hasHead) return 'received DATA before the response headers';
    const data = stripPadding(flags, payload, 0);
    if (data === null) return 'the padding of a DATA frame exceeds its length';
    stream.remainingBodyBytes -= data.length;
    if (data.length > 0) stream.sink.onData(data);
    if ((flags & FLAG.endStream) !== 0) this.#end(stream);
    else {
      stream.unacknowledgedBytes += payload.length;
      if (stream.unacknowledgedBytes <= STREAM_WINDOW / 2) return null;
      this.#write(frame(FRAME.windowUpdate, 0, id, uint32(stream.unacknowledgedBytes)));
      stream.unacknowledgedBytes = 0;
    }
    return null;
  }

  #onHeaders(id: number, fields: readonly HeaderField[], isLast: boolean): string | null {
    const stream = this.#streams.get(id);
    if (stream === undefined) return this.#wasOpened(id) ? null : 'received a response for a stream that was never opened';
    if (!stream.hasHead) {
      if (this.#lastResponse.fields !== fields) this.#lastResponse = parseResponseHead(fields);
      const { status, bodyBytes } = this.#lastResponse;
      if (!(status >= 100 && status <= 999)) return 'the response has no valid status';
      if (status < 200) return isLast ? 'an informational response ended the stream' : null;
      stream.hasHead = true;
      stream.remainingBodyBytes = stream.isBodiless ? 0 : bodyBytes;
      stream.sink.onHead(status, fields);
    } else if (!isLast) return 'a second header block does not end the stream';
    // Trailers are ignored.
    if (isLast) this.#end(stream);
    return null;
  }

  #end(stream: Stream): void {
    // A callback may have canceled the request.
    if (!this.#streams.delete(stream.id)) return;
    // The response completed before the request body was sent, so the rest is not needed.
    if (stream.body.length > 0) this.#write(frame(FRAME.rstStream, 0, stream.id, uint32(ERROR.none)));
    const { remainingBodyBytes } = stream;
    if (remainingBodyBytes > 0 || remainingBodyBytes < 0)
      stream.sink.onReset(
        `the response is ${Math.abs(remainingBodyBytes)} bytes ${remainingBodyBytes > 0 ? 'shorter' : 'longer'} than its content-length`,
        false,
      );
    else stream.sink.onEnd();
  }

  #onSettings(flags: number, payload: Buffer): string | null {
    if ((flags & FLAG.ack) !== 0) return null;
    if (payload.length % 6 !== 0) return 'a SETTINGS frame has an invalid length';
    this.#hasSettings = true;
    for (let at = 0; at < payload.length; at += 6) {
      const id = payload.readUInt16BE(at);
      const value = payload.readUInt32BE(at + 2);
      if (id === SETTING.concurrentStreams) this.#streamsMax = value;
      else if (id === SETTING.tableSize) this.#requestEncoder.setTableSizeLimit(value);
      else if (id === SETTING.initialWindow) {
        if (value > WINDOW_MAX) return 'the initial window size is too large';
        for (const stream of this.#streams.values()) stream.sendWindow += value - this.#streamWindow;
        this.#streamWindow = value;
      }
    }
    const problem = this.#sendAck(frame(FRAME.settings, FLAG.ack, 0, Buffer.alloc(0)));
    this.#sendBodies();
    return problem;
  }

  #sendAck(ack: Buffer): string | null {
    this.#unreadAcks = this.#isWriteBlocked() ? this.#unreadAcks + 1 : 0;
    this.#write(ack);
    return this.#unreadAcks > UNREAD_ACKS_MAX ? 'the server floods PING or SETTINGS frames without reading the acknowledgments' : null;
  }

  #onReset(id: number, code: number): string | null {
    const stream = this.#streams.get(id);
    this.#streams.delete(id);
    if (code === ERROR.http1Required) stream?.sink.onHttp1Required();
    else stream?.sink.onReset(`the target canceled the request (${ERROR_NAMES.get(code) ?? code})`, code === ERROR.refused);
    return null;
  }

  #onWindowUpdate(id: number, bytes: number): string | null {
    if (id === 0) {
      this.#sendWindow += bytes;
      this.#sendBodies();
      return this.#sendWindow > WINDOW_MAX ? 'the flow-control window exceeds its maximum' : null;
    }
    const stream = this.#streams.get(id);
    if (stream === undefined) return null;
    stream.sendWindow += bytes;
    this.#sendBody(stream);
    return null;
  }

  #sendBodies(): void {
    for (const stream of this.#streams.values()) if (stream.body.length > 0) this.#sendBody(stream);
  }

  #onGoaway(payload: Buffer): string | null {
    if (payload.length < 8) return 'a GOAWAY frame is truncated';
    const lastStreamId = payload.readUInt32BE(0) & WINDOW_MAX;
    this.isRetired = lastStreamId > 0 && lastStreamId < this.#nextId;
    this.#isGoingAway = true;
    for (const stream of this.#streams.values()) {
      if (stream.id <= lastStreamId) continue;
      this.#streams.delete(stream.id);
      stream.sink.onReset('the target accepts no more requests on this connection', true);
    }
    return null;
  }
}
