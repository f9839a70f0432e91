// Converts the file that SIPp writes with -trace_msg into trace events.

import type { Trace, TraceDirection } from '../../base/trace/trace.ts';
import { traceSipText } from '../../protocols/sip/trace.ts';
import { createFileTail, type FileTail } from './tail.ts';

export const MESSAGES_FILE = 'messages.log';

const SEPARATOR = /^-{20,}/;
const HEADING = /^\w+ message (sent|received)/;

export interface MessageLog extends Pick<FileTail, 'close'> {
  /** Reports the messages that SIPp has written since the previous call. */
  readonly read: () => void;
}

export function openMessageLog(path: string, trace: Trace): MessageLog {
  const tail = createFileTail(path);
  let direction: TraceDirection | null = null;
  let lines: string[] = [];
  const report = (): void => {
    if (direction !== null) traceSipText(trace, direction, lines.join('\r\n').trim());
    direction = null;
    lines = [];
  };
  const readLine = (line: string): void => {
    if (SEPARATOR.test(line)) report();
    else if (direction !== null) lines.push(line);
    else direction = (HEADING.exec(line)?.[1] as TraceDirection | undefined) ?? null;
  };
  return {
    read() {
      tail.read(readLine);
      // SIPp flushes the file after each message, so the last one is complete.
      report();
    },
    close: tail.close,
  };
}
