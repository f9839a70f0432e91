// Finds what the captures of a request would take from a response, and reports it so that secret values are masked.
// Errors, tags, examples and `run --once` also show responses whose captures run only later or never, such as a redirect.

import type { SecretKeeper } from '../../base/redactor.ts';
import type { CheckedResponse, ResponseCapture } from './checks.ts';

/** No more of a body is ever shown. */
const SEARCHED_LENGTH_MAX = 32_768;
const FIELD_VALUE = /^\s*:\s*(?:"((?:[^"\\]|\\.)+)|(-?\d+))/;

/** Finds a field without parsing, because the JSON may have been cut off. */
function valueOfField(text: string, fieldName: string | undefined): string | undefined {
  if (fieldName === undefined) return undefined;
  const searched = text.slice(0, SEARCHED_LENGTH_MAX);
  const quotedName = JSON.stringify(fieldName);
  const start = searched.indexOf(quotedName);
  const match = start < 0 ? null : FIELD_VALUE.exec(searched.slice(start + quotedName.length));
  return match?.[1] ?? match?.[2];
}

export function noteCandidates(captures: readonly ResponseCapture[], response: CheckedResponse, keeper: SecretKeeper): void {
  // Drawing from the endpoint's generator would change its later choices.
  const withoutDraws = { ...response, random: () => 0 };
  for (const { key, extract, fieldName } of captures) {
    const value = extract(withoutDraws) ?? valueOfField(response.text, fieldName);
    if (value !== undefined) keeper.noteValue?.(key, value, true);
  }
}
