// Reports a participant's errors. Each is counted in the endpoint type's series and added to the error table with its
// cause and an example.

import type { EndpointContext } from '../../api/endpoint.ts';
import { missingNames, type Template } from '../../plan/template.ts';
import type { CallSeries } from './metrics.ts';
import type { CallError } from './types.ts';

/**
 * A participant that leaves after waiting longer than this without any response reports a failure. A response normally
 * takes milliseconds.
 */
export const UNANSWERED_MS = 2_000;

export const goodbyeLost = (detail: string): CallError => ({ cause: 'goodbye-lost', detail, side: 'target' });

export function reportCallError({ cause, detail, fields, side }: CallError, series: CallSeries, context: EndpointContext): void {
  series.failure(cause);
  if (side === 'generator') context.reportGeneratorError(cause, detail);
  else context.fail(cause, detail, fields);
}

/** Renders a template. If a variable has no value, reports the error and returns null. */
export function renderOrReport(template: Template, context: EndpointContext): string | null {
  const text = template.render(context.values);
  if (text !== undefined) return text;
  context.reportGeneratorError('cannot-render', `no value for ${missingNames(template, context.values).join(', ')} in ${template.source}`);
  return null;
}

/** Describes a media timeout. `hint` may explain it, for example packets from an unexpected address. */
export const describeSilence = (ms: number, hint: string | null): string => `no packet within ${ms} ms${hint === null ? '' : `; ${hint}`}`;
