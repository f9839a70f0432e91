// Splits a byte stream into SIP messages by Content-Length (RFC 3261, 18.3). An invalid message with a known end is
// reported and skipped. A missing or invalid length, garbage or an oversized message is fatal, because the next message
// cannot be located; the caller should then respond if possible and close the connection. Memory is limited by
// `bytesMax`, and an idle stream uses none.

import { PendingBytes } from '../../../base/binary/pending-bytes.ts';
import { readSipHead, recordHeadProblem, SIP_HEAD_BYTES_MAX, type SipHead } from './head.ts';
import type { SipMessage, SipParseFailure } from './message.ts';
import { finishMessage, HEAD_END } from './parse.ts';
import { NO_BODY } from './parsed.ts';

export interface SipFramerInit {
  /** The body is valid only during the callback. */
  readonly onMessage: (message: SipMessage, endsChunk: boolean) => void;
  /** `isFatal` means that no more messages follow and the connection must be closed. */
  readonly onFailure: (failure: SipParseFailure, isFatal: boolean) => void;
  /** A double CRLF between messages is a keep-alive, to which the peer expects one CRLF (RFC 5626, 4.4.1). */
  readonly onPing?: () => void;
  /** Maximum message size, including head and body. It limits the memory that a peer can occupy. */
  readonly bytesMax?: number;
}

export interface SipFramer {
  /** Bytes are discarded after a fatal failure. They may be overwritten after the call. */
  readonly push: (bytes: Uint8Array) => void;
  /** Bytes of the incomplete message received so far. */
  readonly pendingBytes: () => number;
}

const CR = 0x0d;
const LF = 0x0a;

export function createSipFramer({ onMessage, onFailure, onPing, bytesMax = 256 * 1024 }: SipFramerInit): SipFramer {
  const headBytesMax = Math.min(SIP_HEAD_BYTES_MAX, bytesMax);
  const pending = new PendingBytes();
  /**
   * State of the incomplete message: the bytes searched for the end of its head, and then the head, the head's length
   * and the total length.
   */
  let searchedBytes = 0;
  let pendingHead: SipHead | null = null;
  let headBytes = 0;
  let messageBytes = 0;
  let lineEnds = 0;
  let isFatal = false;

  function skipLineEnds(chunk: Buffer, from: number): number {
    let at = from;
    for (; at < chunk.length && (chunk[at] === CR || chunk[at] === LF); at++) {
      if (chunk[at] === CR || ++lineEnds < 2) continue;
      lineEnds = 0;
      onPing?.();
    }
    if (at < chunk.length) lineEnds = 0;
    return at;
  }

  /** The head is too long and incomplete, so no response can be sent. */
  function failTooLarge(): void {
    isFatal = true;
    onFailure({ kind: 'too-large', detail: `the headers exceed ${headBytesMax} bytes`, responseStatus: null, partial: null }, true);
  }

  /** Reads the head at `at`. Returns null while it is incomplete, and after a fatal failure. */
  function tryReadHead(chunk: Buffer, at: number): SipHead | null {
    const found = chunk.indexOf(HEAD_END, at + searchedBytes);
    searchedBytes = Math.max(chunk.length - at - HEAD_END.length + 1, 0);
    if ((found < 0 ? chunk.length : found) - at > headBytesMax) failTooLarge();
    if (found < 0 || isFatal) return null;
    searchedBytes = 0;
    const head = readSipHead(chunk.toString('utf8', at, found));
    headBytes = found + HEAD_END.length - at;
    messageBytes = headBytes + (head.contentLength ?? 0);
    if (head.contentLength === -1) recordHeadProblem(head, 'content-length', 'required on a stream transport, but missing');
    else if (messageBytes > bytesMax) recordHeadProblem(head, 'too-large', `more than ${bytesMax} bytes`, 413);
    isFatal = head.contentLength === null || head.contentLength < 0 || messageBytes > bytesMax || head.problem?.kind === 'garbage';
    if (!isFatal) return head;
    deliver(head, NO_BODY);
    return null;
  }

  function deliver(completeHead: SipHead, body: Uint8Array, endsChunk = false): void {
    const result = finishMessage(completeHead, body);
    if (result.ok) onMessage(result.message, endsChunk);
    else onFailure(result.failure, isFatal);
  }

  /** Delivers every complete message, and returns the offset of the incomplete one. */
  function consume(chunk: Buffer): number {
    let at = 0;
    while (!isFatal) {
      if (pendingHead === null) at = skipLineEnds(chunk, at);
      const head = pendingHead ?? tryReadHead(chunk, at);
      pendingHead = head;
      const end = at + messageBytes;
      if (head === null || end > chunk.length) break;
      pendingHead = null;
      const body = chunk.subarray(at + headBytes, end);
      at = end;
      deliver(head, body, end === chunk.length);
    }
    return at;
  }

  function push(bytes: Uint8Array): void {
    if (isFatal) return;
    const chunk = pending.join(bytes);
    const consumedBytes = consume(chunk);
    pending.keep(chunk, isFatal ? chunk.length : consumedBytes);
  }

  return { push, pendingBytes: () => pending.length };
}
