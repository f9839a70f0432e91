// Makes an event of `run --once` safe to print. Both the text and the JSON output pass through here.

import type { Redactor } from '../../base/redactor.ts';
import type { TraceMessage } from '../../base/trace/trace.ts';
import { maskLine, sanitizeTrace } from '../../runtime/worker/examples/sanitize-trace.ts';
import type { OnceEvent, PrintedMessage } from './events.ts';

export function sanitize(event: OnceEvent, redactor: Redactor): PrintedMessage | Exclude<OnceEvent, TraceMessage> {
  const line = (text: string): string => maskLine(text, redactor);
  switch (event.kind) {
    case 'error':
      return { ...event, cause: line(event.cause), text: line(event.text), request: event.request && line(event.request) };
    case 'request-end':
      return { ...event, name: line(event.name), url: line(event.url) };
    case 'result':
      return { ...event, reason: event.reason && line(event.reason) };
    case 'endpoint':
      return event;
    case 'note':
    case 'verdict':
      return { ...event, text: line(event.text) };
    default:
      return sanitizeTrace(event, redactor);
  }
}
