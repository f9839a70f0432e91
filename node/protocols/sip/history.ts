// Remembers the messages of one user agent for its example: those of its latest call, and the last few of its
// registration and keep-alives. It keeps the strings that the stack has built anyway, and parses them only on request.

import { bufferOf } from '../../base/byte-source.ts';
import { addressText } from '../../base/host-port.ts';
import { MESSAGE_LENGTH_MAX, MessageLog } from '../../base/trace/message-log.ts';
import type { ExampleWriter, HistorySource, Identifier, SessionAddress } from '../../base/trace/session-history.ts';
import type { TraceDirection } from '../../base/trace/trace.ts';
import type { SipMessage } from './codec/message.ts';
import type { SipPath } from './path.ts';
import { traceSipText } from './trace.ts';

/** A call keeps this many of its first messages, and as many of its last. */
const CALL_MESSAGES = 14;
/** One registration with its challenge. Every idle phone holds these. */
const REGISTRATION_MESSAGES = 4;
const CALL_ID = /^(?:call-id|i)[ \t]*:\s*(\S+)/im;

function signalingAddressOf({ transport, remote, port, local = port.local }: SipPath): SessionAddress {
  return { role: 'signaling', transport, remote: addressText(remote), ...(local.port !== 0 && { local: addressText(local) }) };
}

export const wireTextOf = (message: SipMessage): string => message.fields.headText + message.bodyText;

/** Keeps whole lines, because a part of a secret would not be masked. It copies them, because a slice holds the whole text. */
const firstLinesOf = (text: string): string =>
  text.length <= MESSAGE_LENGTH_MAX
    ? text
    : Buffer.from(text.slice(0, text.lastIndexOf('\n', MESSAGE_LENGTH_MAX) + 1).trimEnd()).toString();

/** A connection that the peer has opened knows no local address either, but it has delivered a message. */
const wasNeverConnected = (path: SipPath, { entries }: MessageLog<SipPath>): boolean =>
  (path.transport === 'tcp' || path.transport === 'tls') &&
  path.local === undefined &&
  !entries.some((entry) => entry.path === path && entry.direction === 'received');

/** The way into a log. Transactions linger for 32 s, so they hold this object, which lets go of a log that is obsolete. */
export class SipRecorder {
  log: MessageLog<SipPath> | null;

  constructor(log: MessageLog<SipPath>) {
    this.log = log;
  }

  sent(message: string | Uint8Array, path: SipPath, atMs: number): void {
    this.#add(atMs, 'sent', typeof message === 'string' ? message : bufferOf(message).toString(), path);
  }

  received(message: SipMessage, path: SipPath, atMs: number): void {
    this.#add(atMs, 'received', wireTextOf(message), path);
  }

  discarded(text: string, reason: string, path: SipPath, atMs: number): void {
    this.log?.push({ atMs, direction: 'received', text: firstLinesOf(text), path, remark: `the message was discarded: ${reason}` });
  }

  #add(atMs: number, direction: TraceDirection, text: string, path: SipPath): void {
    if (text.length <= MESSAGE_LENGTH_MAX) return this.log?.add(atMs, direction, text, path);
    const remark = `only the start of its ${text.length} characters was kept`;
    this.log?.push({ atMs, direction, text: firstLinesOf(text), path, remark });
  }
}

export class SipHistory implements HistorySource {
  call: SipRecorder | undefined;
  #registration: SipRecorder | undefined;
  #callLog: MessageLog<SipPath> | undefined;
  #registrationLog: MessageLog<SipPath> | undefined;

  get registration(): SipRecorder {
    this.#registrationLog ??= new MessageLog(0, REGISTRATION_MESSAGES);
    this.#registration ??= new SipRecorder(this.#registrationLog);
    return this.#registration;
  }

  /** Forgets the previous call. */
  beginCall(): void {
    if (this.call !== undefined) this.call.log = null;
    this.#callLog = new MessageLog(CALL_MESSAGES, CALL_MESSAGES);
    this.call = new SipRecorder(this.#callLog);
  }

  /** Stops recording. The history can still be written. */
  close(): void {
    for (const recorder of [this.call, this.#registration]) if (recorder !== undefined) recorder.log = null;
  }

  releaseHistory(): void {
    this.#callLog?.release();
  }

  callIdentifier(): Identifier | undefined {
    const value = CALL_ID.exec(this.#callLog?.entries[0]?.text ?? '')?.[1];
    return value === undefined ? undefined : { kind: 'callId', value };
  }

  writeHistory(writer: ExampleWriter): void {
    const logs = [this.#callLog, this.#registrationLog];
    const [lastOfCall, last] = logs.map((log) => log?.entries.at(-1));
    const isAccepted = last?.text.startsWith('SIP/2.0 2') && last.remark === undefined;
    const isRegistrationFailing = last !== undefined && !isAccepted && last.atMs > (lastOfCall?.atMs ?? 0);
    const callMessages = this.#callLog?.entries ?? [];
    const latestFirst = this.#registrationLog?.entries.toReversed() ?? [];
    const byRelevance = isRegistrationFailing ? [...latestFirst, ...callMessages] : [...callMessages, ...latestFirst];
    for (const callId of new Set(byRelevance.flatMap(({ text }) => CALL_ID.exec(text)?.[1] ?? []))) writer.identify('callId', callId);
    for (const log of logs)
      log?.write(writer, signalingAddressOf, (trace, { direction, text, path, remark }) => {
        traceSipText(trace, direction, text, path);
        if (wasNeverConnected(path, log))
          trace({ kind: 'state', protocol: 'sip', text: 'the message was not sent: there was no connection' });
        if (remark !== undefined) trace({ kind: 'state', protocol: 'sip', text: remark });
      });
  }
}
