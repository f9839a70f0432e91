// Decides how far a request follows redirects, and whether it ended where the scenario expects. The status cannot tell:
// a login page and a rejected form both arrive with 200.

import { percentDecode } from '../../base/percent-decode.ts';
import type { HttpCallOptions } from '../../plan/http-call-schema.ts';
import { isStatusIn, type StatusRange } from '../../plan/option-schemas.ts';
import { compileTemplate, type Template, type TemplateValues } from '../../plan/template.ts';
import { REDIRECT_STATUSES, redirectedRequest } from './redirect.ts';
import type { HttpResponse, SplitUrl } from './types.ts';
import { isSameOrigin, splitUrl } from './url.ts';

export const DESTINATION_CAUSES = ['wrong-destination', 'not-redirected', 'unexpected-redirect'] as const;

export interface Destination {
  readonly endsAt: Template | undefined;
  readonly isRedirected: boolean | undefined;
}

export interface Departure {
  readonly cause: (typeof DESTINATION_CAUSES)[number];
  /** Follows the name of the request. */
  readonly text: string;
}

const REDIRECTS_DEFAULT = 10;

export const includesRedirect = (statuses: readonly StatusRange[] = []): boolean =>
  [...REDIRECT_STATUSES].some((status) => isStatusIn(status, statuses));

function examinesDestination({ endsAt, redirected, checks = [], captures = {} }: HttpCallOptions): boolean {
  const checksUrl = checks.some(({ urlContains, urlMatches }) => (urlContains ?? urlMatches) !== undefined);
  const capturesUrl = Object.values(captures).some((capture) => typeof capture !== 'string' && capture.url === true);
  return (endsAt ?? redirected) !== undefined || checksUrl || capturesUrl;
}

/**
 * Returns the limit of a request without its own `redirects`. One that expects a redirect receives it, unless it also
 * accepts another status and its group has a limit. Without such a limit, a request follows redirects only if it submits
 * a form or examines where it ends, because an API that redirects to a login page has not served it.
 */
export function defaultRedirectsMax(request: HttpCallOptions, expect: readonly StatusRange[], groupMax: number | undefined): number {
  const isNavigation = request.form !== undefined || examinesDestination(request);
  if (!includesRedirect(expect)) return groupMax ?? (isNavigation ? REDIRECTS_DEFAULT : 0);
  const acceptsOthers = expect.some(([from, to]) => from < 300 || to > 399) || expect.some(([from]) => from === 304);
  return acceptsOthers ? (groupMax ?? 0) : 0;
}

/** An asterisk in the value of a placeholder is not a wildcard. */
const escapeWildcards = (value: string): string => value.replaceAll('*', '%2A');

/** Returns null if the request may end anywhere. */
export function compileDestination({ endsAt, redirected }: HttpCallOptions, redirectedDefault: boolean | undefined): Destination | null {
  if (endsAt !== undefined) return { endsAt: compileTemplate(endsAt, () => escapeWildcards), isRedirected: redirected };
  const isRedirected = redirected ?? redirectedDefault;
  return isRedirected === undefined ? null : { endsAt: undefined, isRedirected };
}

/** Returns how a final response differs from the destination, or null. A redirect that was not followed ends at its Location. */
export function departureOf(
  { endsAt, isRedirected }: Destination,
  response: HttpResponse,
  hasFollowed: boolean,
  values: TemplateValues,
  captured: TemplateValues,
): Departure | null {
  const location = redirectedRequest(response.request, response);
  const end = location ?? response.request;
  const wasRedirected = hasFollowed || location !== undefined;
  if (isRedirected === false && wasRedirected)
    return { cause: 'unexpected-redirect', text: `was redirected to ${placeOf(end)}, but no redirect is expected` };
  const pattern = endsAt?.render(values, captured);
  if (isRedirected === true && !wasRedirected) {
    const expected = pattern === undefined ? 'a redirect' : `a redirect to ${pattern}`;
    return { cause: 'not-redirected', text: `returned ${response.status} at ${placeOf(end)} instead of ${expected}` };
  }
  if (endsAt === undefined || (pattern !== undefined && matchesPlace(pattern, end))) return null;
  const expected = pattern ?? `${endsAt.source}, in which a placeholder has no value`;
  return { cause: 'wrong-destination', text: `ended at ${placeOf(end)} instead of ${expected}` };
}

/** Removes the query, and the session ID that a servlet container appends until it has seen its cookie. */
const barePath = (path: string): string => path.replace(/(?:[?#]|;jsessionid=).*/is, '');

const placeOf = ({ origin, path }: SplitUrl): string => origin + barePath(path);

export function matchesPlace(pattern: string, { origin, path }: SplitUrl): boolean {
  const expected = pattern.startsWith('/') ? { origin, path: pattern } : splitUrl(pattern);
  if (expected === undefined || !isSameOrigin(expected.origin, origin)) return false;
  const patterns = barePath(expected.path).split('/');
  const segments = barePath(path).split('/');
  return patterns.length === segments.length && patterns.every((each, index) => matchesSegment(each, segments[index] as string));
}

/** A wildcard needs at least one character, so that the list `/orders/` is not taken for one order. The search never backtracks. */
function matchesSegment(pattern: string, segment: string): boolean {
  const text = percentDecode(segment);
  const [first = '', ...middle] = pattern.split('*').map(percentDecode);
  const last = middle.pop();
  if (last === undefined) return text === first;
  let matchedTo = first.length;
  for (const part of middle) {
    const at = text.indexOf(part, matchedTo + 1);
    if (at < 0) return false;
    matchedTo = at + part.length;
  }
  return text.startsWith(first) && text.endsWith(last) && matchedTo < text.length - last.length;
}
