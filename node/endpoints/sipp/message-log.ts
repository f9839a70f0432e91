// Converts the file that SIPp writes with -trace_msg into trace events.

import type { Trace, TraceDirection } from '../../base/trace/trace.ts';
import { traceSipText } from '../../protocols/sip/trace.ts';

export const MESSAGES_FILE = 'messages.log';

const SEPARATOR = /^-{20,}/;
const HEADING = /^\w+ message (sent|received)/;

export class SippMessageLog {
  readonly #trace: Trace;
  #direction: TraceDirection | null = null;
  readonly #lines: string[] = [];

  constructor(trace: Trace) {
    this.#trace = trace;
  }

  readLine(line: string): void {
    if (SEPARATOR.test(line)) this.report();
    else if (this.#direction !== null) this.#lines.push(line);
    else this.#direction = (HEADING.exec(line)?.[1] as TraceDirection | undefined) ?? null;
  }

  /** Reports the message that has been read since the previous one. */
  report(): void {
    if (this.#direction !== null) traceSipText(this.#trace, this.#direction, this.#lines.splice(0).join('\r\n').trim());
    this.#direction = null;
  }
}
