// An HTTP/2 client connection without I/O (RFC 9113). It turns requests into frames, and incoming frames into stream
// events. Flow-control windows are as large as a browser's, so that a load test measures the target and not its own
// window. Server push is disabled, and invalid frames are reported as error messages.

import { ERROR, FLAG, FRAME, FRAME_BYTES, FrameReader, frame, frameHead, SETTING, settingsPayload, uint32, unpadded } from './frames.ts';
import { type AnswerHead, AnswerHeads, type RequestHead, RequestHeads, readAnswer } from './heads.ts';
import type { Field } from './hpack.ts';

export interface Request extends RequestHead {
  readonly body: readonly Buffer[];
}

/** Receives the events of one request. Buffers are valid only during the callback. */
export interface StreamSink {
  readonly onHead: (status: number, fields: readonly Field[]) => void;
  readonly onData: (bytes: Buffer) => void;
  readonly onEnd: () => void;
  /** `isUnprocessed` means that the server did not process the request, so it may be retried. */
  readonly onReset: (why: string, isUntouched: boolean) => void;
  /** The server requires HTTP/1.1 for this request. */
  readonly onHttp1: () => void;
}

interface Stream {
  readonly id: number;
  readonly sink: StreamSink;
  /** The unsent part of the request body. */
  body: Buffer[];
  sendWindow: number;
  /** Bytes received and not yet returned in a WINDOW_UPDATE. */
  taken: number;
  hasHead: boolean;
  readonly isBodiless: boolean;
  /** Remaining response body bytes according to content-length, or NaN if unknown. */
  missing: number;
}

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1');
const WINDOW_DEFAULT = 65_535;
const WINDOW_MAX = 2 ** 31 - 1;
/** The same as in Chromium. */
const STREAM_WINDOW = 6 * 1024 * 1024;
const CONNECTION_WINDOW = 15 * 1024 * 1024;
/** Stream limit assumed until the server's settings arrive. */
const STREAMS_UNTOLD = 100;
/** About 2 MB of acknowledgments. A server that probes bandwidth with pings stays far below this while an upload is blocked. */
const ECHOES_MAX = 10_000;
const ERROR_NAMES = new Map<number, string>(Object.entries(ERROR).map(([name, code]) => [code, name]));

export class Http2Client {
  readonly #write: (bytes: Buffer) => void;
  readonly #isStuck: () => boolean;
  readonly #reader = new FrameReader((type, flags, stream, payload) => this.#take(type, flags, stream, payload));
  readonly #requests = new RequestHeads();
  readonly #answers = new AnswerHeads((id, fields, isLast) => this.#hear(id, fields, isLast));
  readonly #streams = new Map<number, Stream>();
  #nextId = 1;
  #streamsMax = STREAMS_UNTOLD;
  #streamWindow = WINDOW_DEFAULT;
  #sendWindow = WINDOW_DEFAULT;
  #taken = 0;
  /** PING and SETTINGS acknowledgments sent since the server last read. */
  #echoes = 0;
  #isGoing = false;
  #hasSettings = false;
  /** The last parsed response headers. The decoder returns the same list for the same bytes. */
  #answer: AnswerHead = readAnswer([]);

  /** `write` sends bytes in order. `isStuck` returns whether they are queuing because the server is not reading. */
  constructor(write: (bytes: Buffer) => void, isStuck: () => boolean) {
    this.#write = write;
    this.#isStuck = isStuck;
    const settings = settingsPayload([
      [SETTING.enablePush, 0],
      [SETTING.initialWindow, STREAM_WINDOW],
    ]);
    const credit = frame(FRAME.window, 0, 0, uint32(CONNECTION_WINDOW - WINDOW_DEFAULT));
    write(Buffer.concat([PREFACE, frame(FRAME.settings, 0, 0, settings), credit]));
  }

  /** Number of further requests that may be sent now. */
  get room(): number {
    return this.#isGoing || this.#nextId > WINDOW_MAX ? 0 : Math.max(0, this.#streamsMax - this.#streams.size);
  }
  /** The server accepts no more requests, or the stream IDs are exhausted. */
  get isSpent(): boolean {
    return this.#isGoing || this.#nextId > WINDOW_MAX;
  }
  get busy(): number {
    return this.#streams.size;
  }

  /** Sends a request and returns its stream ID. Requires a free stream. */
  request(request: Request, sink: StreamSink): number {
    const id = this.#nextId;
    this.#nextId += 2;
    const body = [...request.body];
    const hasBody = body.length > 0;
    const block = this.#requests.encode(request, hasBody ? body.reduce((sum, { length }) => sum + length, 0) : null);
    this.#writeHead(id, block, hasBody ? 0 : FLAG.endStream);
    const isBodiless = request.method === 'HEAD';
    const sendWindow = this.#streamWindow;
    const stream: Stream = { id, sink, body, sendWindow, taken: 0, hasHead: false, isBodiless, missing: Number.NaN };
    this.#streams.set(id, stream);
    if (hasBody) this.#sendBody(stream);
    return id;
  }

  /** Abandons a request, and resets its stream so that the server can stop too. */
  cancel(id: number): void {
    if (this.#streams.delete(id)) this.#write(frame(FRAME.reset, 0, id, uint32(ERROR.cancel)));
  }

  /** Processes incoming bytes. Returns null, or an error message after which the connection is unusable. */
  feed(chunk: Buffer): string | null {
    return this.#reader.feed(chunk);
  }

  /** Fails all open requests, because the connection has ended. */
  close(why: string): void {
    this.#isGoing = true;
    const open = [...this.#streams.values()];
    this.#streams.clear();
    for (const { sink } of open) sink.onReset(why, false);
  }

  /** Frames for a finished request may still be in flight. */
  #wasMade(id: number): boolean {
    return id % 2 === 1 && id < this.#nextId;
  }

  #writeHead(id: number, block: Buffer, endStream: number): void {
    if (block.length <= FRAME_BYTES) return this.#write(frame(FRAME.headers, FLAG.endHeaders | endStream, id, block));
    for (let at = 0; at < block.length; at += FRAME_BYTES) {
      const piece = block.subarray(at, at + FRAME_BYTES);
      const end = at + FRAME_BYTES >= block.length ? FLAG.endHeaders : 0;
      this.#write(frame(at === 0 ? FRAME.headers : FRAME.continuation, end | (at === 0 ? endStream : 0), id, piece));
    }
  }

  /** Sends as much of the body as both flow-control windows allow. */
  #sendBody(stream: Stream): void {
    while (stream.body.length > 0) {
      const room = Math.min(FRAME_BYTES, this.#sendWindow, stream.sendWindow);
      const [first] = stream.body as [Buffer];
      if (room <= 0 && first.length > 0) return;
      const piece = first.subarray(0, room);
      if (piece.length === first.length) stream.body.shift();
      else stream.body[0] = first.subarray(room);
      this.#sendWindow -= piece.length;
      stream.sendWindow -= piece.length;
      this.#write(frameHead(FRAME.data, stream.body.length === 0 ? FLAG.endStream : 0, stream.id, piece.length));
      if (piece.length > 0) this.#write(piece);
    }
  }

  #take(type: number, flags: number, id: number, payload: Buffer): string | null {
    if (!this.#hasSettings && type !== FRAME.settings) return 'the first frame is not SETTINGS; is this HTTP/2?';
    if (this.#answers.isCutBy(type, id)) return 'a header block was interrupted by another frame';
    switch (type) {
      case FRAME.data:
        return this.#takeData(flags, id, payload);
      case FRAME.headers:
        return this.#answers.begin(flags, id, payload);
      case FRAME.continuation:
        return this.#answers.goOn(flags, payload);
      case FRAME.settings:
        return this.#takeSettings(flags, payload);
      case FRAME.reset:
        return payload.length === 4 ? this.#takeReset(id, payload.readUInt32BE(0)) : 'a RST_STREAM frame has an invalid length';
      case FRAME.window:
        return payload.length === 4
          ? this.#takeCredit(id, payload.readUInt32BE(0) & WINDOW_MAX)
          : 'a WINDOW_UPDATE frame has an invalid length';
      case FRAME.ping:
        if (payload.length !== 8) return 'a PING frame has an invalid length';
        return (flags & FLAG.ack) === 0 ? this.#echo(frame(FRAME.ping, FLAG.ack, 0, payload)) : null;
      case FRAME.goaway:
        return this.#takeGoaway(payload);
      case FRAME.push:
        return 'received PUSH_PROMISE although push is disabled';
      default:
        return null;
    }
  }

  #takeData(flags: number, id: number, payload: Buffer): string | null {
    this.#taken += payload.length;
    if (this.#taken > CONNECTION_WINDOW / 2) {
      this.#write(frame(FRAME.window, 0, 0, uint32(this.#taken)));
      this.#taken = 0;
    }
    const stream = this.#streams.get(id);
    // The request may have been canceled.
    if (stream === undefined) return this.#wasMade(id) ? null : 'received DATA for a stream that was never opened';
    if (!stream.hasHead) return 'received DATA before the response headers';
    const data = unpadded(flags, payload, 0);
    if (data === null) return 'the padding of a DATA frame exceeds its length';
    stream.missing -= data.length;
    if (data.length > 0) stream.sink.onData(data);
    if ((flags & FLAG.endStream) !== 0) this.#end(stream);
    else {
      stream.taken += payload.length;
      if (stream.taken <= STREAM_WINDOW / 2) return null;
      this.#write(frame(FRAME.window, 0, id, uint32(stream.taken)));
      stream.taken = 0;
    }
    return null;
  }

  #hear(id: number, fields: readonly Field[], isLast: boolean): string | null {
    const stream = this.#streams.get(id);
    if (stream === undefined) return this.#wasMade(id) ? null : 'received a response for a stream that was never opened';
    if (!stream.hasHead) {
      if (this.#answer.fields !== fields) this.#answer = readAnswer(fields);
      const { status, bodyBytes } = this.#answer;
      if (!(status >= 100 && status <= 999)) return 'the response has no valid status';
      if (status < 200) return isLast ? 'an informational response ended the stream' : null;
      stream.hasHead = true;
      stream.missing = stream.isBodiless ? 0 : bodyBytes;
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
    if (stream.body.length > 0) this.#write(frame(FRAME.reset, 0, stream.id, uint32(ERROR.none)));
    const { missing } = stream;
    if (missing > 0 || missing < 0)
      stream.sink.onReset(
        `the response is ${Math.abs(missing)} bytes ${missing > 0 ? 'shorter' : 'longer'} than its content-length`,
        false,
      );
    else stream.sink.onEnd();
  }

  #takeSettings(flags: number, payload: Buffer): string | null {
    if ((flags & FLAG.ack) !== 0) return null;
    if (payload.length % 6 !== 0) return 'a SETTINGS frame has an invalid length';
    this.#hasSettings = true;
    for (let at = 0; at < payload.length; at += 6) {
      const id = payload.readUInt16BE(at);
      const value = payload.readUInt32BE(at + 2);
      if (id === SETTING.concurrentStreams) this.#streamsMax = value;
      else if (id === SETTING.tableSize) this.#requests.limit(value);
      else if (id === SETTING.initialWindow) {
        if (value > WINDOW_MAX) return 'the initial window size is too large';
        for (const stream of this.#streams.values()) stream.sendWindow += value - this.#streamWindow;
        this.#streamWindow = value;
      }
    }
    const problem = this.#echo(frame(FRAME.settings, FLAG.ack, 0, Buffer.alloc(0)));
    this.#sendBodies();
    return problem;
  }

  #echo(answer: Buffer): string | null {
    this.#echoes = this.#isStuck() ? this.#echoes + 1 : 0;
    this.#write(answer);
    return this.#echoes > ECHOES_MAX ? 'the server floods PING or SETTINGS frames without reading the acknowledgments' : null;
  }

  #takeReset(id: number, code: number): string | null {
    const stream = this.#streams.get(id);
    this.#streams.delete(id);
    if (code === ERROR.http1Required) stream?.sink.onHttp1();
    else stream?.sink.onReset(`the target canceled the request (${ERROR_NAMES.get(code) ?? code})`, code === ERROR.refused);
    return null;
  }

  #takeCredit(id: number, bytes: number): string | null {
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

  #takeGoaway(payload: Buffer): string | null {
    if (payload.length < 8) return 'a GOAWAY frame is truncated';
    const last = payload.readUInt32BE(0) & WINDOW_MAX;
    this.#isGoing = true;
    for (const stream of [...this.#streams.values()]) {
      if (stream.id <= last) continue;
      this.#streams.delete(stream.id);
      stream.sink.onReset('the target accepts no more requests on this connection', true);
    }
    return null;
  }
}
