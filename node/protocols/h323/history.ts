// Remembers the messages of one terminal for its example: those of its latest call, and its last RAS messages. They are
// decoded only on request.

import { bufferOf } from '../../base/byte-source.ts';
import { addressText } from '../../base/host-port.ts';
import { MessageLog } from '../../base/trace/message-log.ts';
import type { ExampleWriter, HistorySource, SessionAddress } from '../../base/trace/session-history.ts';
import type { TraceDirection } from '../../base/trace/trace.ts';
import { type H323Address, hexOf } from './addresses.ts';
import { traceH245, traceQ931, traceRas } from './trace.ts';

const CONVERTERS = { q931: traceQ931, h245: traceH245, ras: traceRas };
/** A call keeps this many of its first packets, and as many of its last. */
const CALL_PACKETS = 14;
/** Discovery, registration, admission and disengagement. */
const RAS_MESSAGES = 8;

export interface H323Path {
  readonly protocol: keyof typeof CONVERTERS;
  readonly local?: H323Address | undefined;
  readonly remote: H323Address;
}

const sessionAddressOf = ({ protocol, local, remote }: H323Path): SessionAddress => ({
  role: 'signaling',
  transport: protocol === 'ras' ? 'udp' : 'tcp',
  remote: addressText(remote),
  ...(local && { local: addressText(local) }),
});

export class H323History implements HistorySource {
  /** The identity of the latest call. Forwarding changes its ID. */
  call: { readonly callId: Uint8Array } | null = null;
  dialed: H323Address | null = null;
  #callLog = new MessageLog<H323Path>(CALL_PACKETS, CALL_PACKETS);
  readonly #rasLog = new MessageLog<H323Path>(0, RAS_MESSAGES);

  /** Forgets the previous call. */
  beginCall(): void {
    this.call = null;
    this.dialed = null;
    this.#callLog = new MessageLog(CALL_PACKETS, CALL_PACKETS);
  }

  add(atMs: number, direction: TraceDirection, bytes: Uint8Array, path: H323Path): void {
    const log = path.protocol === 'ras' ? this.#rasLog : this.#callLog;
    log.add(atMs, direction, bufferOf(bytes).toString('latin1'), path);
  }

  writeHistory(writer: ExampleWriter): void {
    if (this.call !== null) writer.identify('h323CallId', hexOf(this.call.callId));
    if (this.dialed !== null && this.#callLog.messages.length === 0)
      writer.address(sessionAddressOf({ protocol: 'q931', remote: this.dialed }));
    for (const log of [this.#callLog, this.#rasLog])
      log.write(writer, sessionAddressOf, (trace, { direction, text, path }) =>
        CONVERTERS[path.protocol](trace, direction, Buffer.from(text, 'latin1'), addressText(path.remote)),
      );
  }
}
