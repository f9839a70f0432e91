// Compiles checks and captures. A check is an assertion about a response, and a capture extracts a value from it.
// Neither throws, whatever the target sends; a body that is not JSON has no value at any path. The body is parsed at
// most once per response.

import { formatDuration } from '../base/duration.ts';
import { type JsonPath, jsonText, lookUp, parseJson, parseJsonPath } from '../base/json-path.ts';
import type { CaptureOptions, CheckOptions } from '../plan/call-shape.ts';
import { isStatusIn } from '../plan/option-shapes.ts';
import { compileJsonTemplate, compileTemplate, type Template } from '../plan/template.ts';
import type { Recorder } from '../report/stats-types.ts';

/** The view of a response that checks and captures use. */
export interface Answer {
  readonly status: number;
  /** Parsed on first use. */
  readonly headers: () => Readonly<Record<string, string | string[] | undefined>>;
  /** Empty unless a check or capture of the request needs it. */
  readonly text: string;
  /** The body as JSON, parsed on first use. */
  readonly json: () => unknown;
  readonly durationMs: number;
  /** Renders a template with the endpoint's values. Returns undefined if a variable has no value. */
  readonly fill: (template: Template) => string | undefined;
  /** Returns a number in [0, 1) from the endpoint's seeded generator. */
  readonly random: () => number;
}

export interface Check {
  readonly name: string;
  readonly needsBody: boolean;
  readonly holds: (answer: Answer) => boolean;
  /** The part of the response that the check examines, and its value. Only traces use them. */
  readonly source: string;
  readonly find: (answer: Answer) => string | undefined;
  /** Undefined if check results are not recorded. */
  readonly series: ReturnType<Recorder['rate']> | undefined;
}

export interface Capture {
  readonly name: string;
  /** The template name: captured.NAME. */
  readonly key: string;
  /** Description of where the value is taken from, for messages. */
  readonly says: string;
  readonly needsBody: boolean;
  readonly take: (answer: Answer) => string | undefined;
  /** True if a missing value is not an error. */
  readonly isOptional: boolean;
}

type Question = Pick<Check, 'holds' | 'needsBody'> & { readonly says: string };

export function compileCheck(options: CheckOptions, recorder: Recorder | undefined): Check {
  const { says, holds, needsBody } = questionOf(options);
  const name = options.name ?? says;
  return { name, holds, needsBody, ...sourceOf(options), series: recorder?.rate('checks', { check: name }) };
}

function sourceOf({ status, header, json, durationBelow }: CheckOptions): Pick<Check, 'source' | 'find'> {
  if (status !== undefined) return { source: 'status', find: (answer) => String(answer.status) };
  if (header !== undefined) return { source: `header ${header}`, find: (answer) => headerText(answer, header.toLowerCase()) };
  if (json !== undefined) return { source: json, find: (answer) => JSON.stringify(lookUp(answer.json(), parseJsonPath(json) as JsonPath)) };
  if (durationBelow !== undefined) return { source: 'duration', find: (answer) => `${answer.durationMs.toFixed(1)} ms` };
  return { source: 'body', find: (answer) => answer.text };
}

function questionOf(options: CheckOptions): Question {
  const { status, header, json, bodyContains, bodyMatches, durationBelow } = options;
  if (status !== undefined) {
    const says = `status is ${status.map(([from, to]) => (from === to ? from : `${from}-${to}`)).join(' or ')}`;
    return { says, needsBody: false, holds: (answer) => isStatusIn(answer.status, status) };
  }
  if (header !== undefined) {
    const compare = comparisonOf(options);
    const name = header.toLowerCase();
    return {
      says: `header ${header} ${compare.says}`,
      needsBody: false,
      holds: (answer) => compare.holds(headerText(answer, name), answer),
    };
  }
  if (json !== undefined) {
    const compare = comparisonOf(options);
    const path = parseJsonPath(json) as JsonPath;
    return { says: `${json} ${compare.says}`, needsBody: true, holds: (answer) => compare.holds(lookUp(answer.json(), path), answer) };
  }
  if (bodyContains !== undefined) {
    const wanted = compileTemplate(bodyContains);
    const holds = (answer: Answer): boolean => answer.text.includes(answer.fill(wanted) ?? UNKNOWN);
    return { says: `body contains ${bodyContains}`, needsBody: true, holds };
  }
  if (bodyMatches !== undefined) {
    const patternOf = compilePattern(bodyMatches);
    return { says: `body matches ${bodyMatches}`, needsBody: true, holds: (answer) => patternOf(answer)?.test(answer.text) ?? false };
  }
  const limitMs = durationBelow ?? 0;
  return { says: `duration below ${formatDuration(limitMs)}`, needsBody: false, holds: (answer) => answer.durationMs < limitMs };
}

interface Comparison {
  readonly says: string;
  readonly holds: (value: unknown, answer: Answer) => boolean;
}

/** Replaces a template that has no value, so that the comparison fails. */
const UNKNOWN = '\u0000';

/** Compiles `equals`, `contains`, `matches` and `exists`. All given comparisons must pass. Without any, the value must exist. */
function comparisonOf(options: CheckOptions): Comparison {
  const { equals, contains, matches, exists } = options;
  const parts: Comparison[] = [];
  if (equals !== undefined) {
    const wanted = compileJsonTemplate(equals);
    parts.push({ says: `equals ${wanted.source}`, holds: (value, answer) => JSON.stringify(value) === answer.fill(wanted) });
  }
  if (contains !== undefined) {
    const wanted = compileTemplate(contains);
    const holds = (value: unknown, answer: Answer): boolean =>
      value !== undefined && jsonText(value).includes(answer.fill(wanted) ?? UNKNOWN);
    parts.push({ says: `contains ${contains}`, holds });
  }
  if (matches !== undefined) {
    const patternOf = compilePattern(matches);
    const holds = (value: unknown, answer: Answer): boolean => value !== undefined && (patternOf(answer)?.test(jsonText(value)) ?? false);
    parts.push({ says: `matches ${matches}`, holds });
  }
  if (exists === false) parts.push({ says: 'is absent', holds: (value) => value === undefined });
  else if (exists === true || parts.length === 0) parts.push({ says: 'exists', holds: (value) => value !== undefined });
  return { says: parts.map((part) => part.says).join(' and '), holds: (value, answer) => parts.every((part) => part.holds(value, answer)) };
}

/**
 * The returned function yields null if the rendered pattern is not a valid regular expression. A pattern with an
 * undefined variable does not match.
 */
function compilePattern(written: string): (answer: Answer) => RegExp | null {
  const template = compileTemplate(written);
  if (template.constant !== undefined) {
    const pattern = new RegExp(template.constant);
    return () => pattern;
  }
  return (answer) => {
    try {
      return new RegExp(answer.fill(template) ?? UNKNOWN);
    } catch {
      return null;
    }
  };
}

function headerText(answer: Answer, name: string): string | undefined {
  const value = answer.headers()[name];
  return Array.isArray(value) ? value.join(', ') : value;
}

export function compileCapture(name: string, options: CaptureOptions): Capture {
  const place = typeof options === 'string' ? { json: options } : options;
  return { name, key: `captured.${name}`, isOptional: place.optional === true, ...placeOf(place) };
}

type Place = Pick<Capture, 'says' | 'needsBody' | 'take'>;

const textOrNothing = (value: unknown): string | undefined => (value === undefined || value === null ? undefined : jsonText(value));

function placeOf(options: Exclude<CaptureOptions, string>): Place {
  const { json, header, regex, pick, where, value } = options;
  if (json !== undefined) {
    if (pick !== undefined || where !== undefined || value !== undefined) return itemOf(json, options);
    const path = parseJsonPath(json) as JsonPath;
    return { says: json, needsBody: true, take: (answer) => textOrNothing(lookUp(answer.json(), path)) };
  }
  const lower = header?.toLowerCase();
  const textIn = (answer: Answer): string | undefined => (lower === undefined ? answer.text : headerText(answer, lower));
  if (lower !== undefined && regex === undefined) return { says: `header ${header}`, needsBody: false, take: textIn };
  if (regex === undefined) return { says: 'the body', needsBody: true, take: (answer) => answer.text };
  // For the first match, the rest of a long page need not be scanned.
  const isFirst = pick === undefined || pick === 'first';
  const pattern = new RegExp(regex, isFirst ? '' : 'g');
  const take = (answer: Answer): string | undefined => {
    const text = textIn(answer) ?? '';
    const match = isFirst ? pattern.exec(text) : picked([...text.matchAll(pattern)], pick, answer);
    return match?.[1] ?? match?.[0];
  };
  return { says: lower === undefined ? regex : `${regex} in header ${header}`, needsBody: lower === undefined, take };
}

/** Captures a value from one item of a JSON array, or from one value of an object. */
function itemOf(json: string, { where = {}, pick, value = '$' }: Exclude<CaptureOptions, string>): Place {
  const path = parseJsonPath(json) as JsonPath;
  const wanted = Object.entries(where).map(([at, is]) => ({
    path: parseJsonPath(at) as JsonPath,
    is: is === null ? null : compileTemplate(String(is)),
  }));
  const kept = parseJsonPath(value) as JsonPath;
  const take = (answer: Answer): string | undefined => {
    const list = lookUp(answer.json(), path);
    if (typeof list !== 'object' || list === null) return undefined;
    const texts = wanted.map(({ is }) => (is === null ? null : answer.fill(is)));
    const fits = (item: unknown): boolean =>
      wanted.every(({ path: at }, index) => {
        const found = lookUp(item, at) ?? null;
        return found === null ? texts[index] === null : jsonText(found) === texts[index];
      });
    return textOrNothing(lookUp(picked(Object.values(list).filter(fits), pick, answer), kept));
  };
  const conditions = Object.entries(where).map(([at, is]) => `${at} is ${is}`);
  return { says: `${json}${conditions.length === 0 ? '' : ` where ${conditions.join(' and ')}`}`, needsBody: true, take };
}

function picked<Item>(items: readonly Item[], pick: 'first' | 'last' | 'random' = 'first', { random }: Answer): Item | undefined {
  return pick === 'random' ? items[Math.floor(random() * items.length)] : items.at(pick === 'first' ? 0 : -1);
}

/** Returns a function that parses the body as JSON on first use. */
export function lazyJson(text: string): () => unknown {
  let value: unknown;
  let isParsed = false;
  return () => {
    if (!isParsed) value = parseJson(text);
    isParsed = true;
    return value;
  };
}
