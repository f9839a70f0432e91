// How what goes wrong in a participant's life is told: counted in the type's own series, and with its cause and an
// example in the error table.

import type { EndpointContext } from '../endpoints/endpoint.ts';
import { missingNames, type Template } from '../plan/template.ts';
import type { CallSeries } from './metrics.ts';
import type { Trouble } from './types.ts';

/** An answer takes milliseconds: who leaves within this time has not been kept waiting. */
export const UNANSWERED_MS = 2_000;

export function tell({ cause, detail, fields, side }: Trouble, series: CallSeries, context: EndpointContext): void {
  series.failure(cause);
  if (side === 'generator') context.broken(cause, detail);
  else context.fail(cause, detail, fields);
}

/** The template's text; null, and told, when a name in it has no value. */
export function textOf(template: Template, context: EndpointContext): string | null {
  const text = template.render(context.values);
  if (text !== undefined) return text;
  context.broken('cannot-render', `no value for ${missingNames(template, context.values).join(', ')} in ${template.source}`);
  return null;
}

/** What silence is told as: somebody may have sent from where nobody expected it. */
export const silenceOf = (ms: number, stranger: string | null): string =>
  `no packet within ${ms} ms${stranger === null ? '' : `; ${stranger}`}`;
