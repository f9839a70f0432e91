// Compiles checks and captures. A check is an assertion about a response, and a capture extracts a value from it.
// Neither throws, whatever the target sends; a body that is not JSON has no value at any path, and fails every `json`
// check if it should be JSON. The body is parsed at most once per response.

import { formatDuration } from '../../base/duration.ts';
import { tryOr } from '../../base/errors.ts';
import { findAtJsonPath, isJsonText } from '../../base/json-index.ts';
import { getAtJsonPath, type JsonPath, jsonText, parseJson, parseJsonPath } from '../../base/json-path.ts';
import { type ComparisonRules, compileComparison } from '../../plan/comparison.ts';
import type { CaptureOptions, CheckOptions } from '../../plan/http-call-schema.ts';
import { isStatusIn } from '../../plan/option-schemas.ts';
import { compileTemplate, REFERENCE, type Template } from '../../plan/template.ts';
import type { Recorder } from '../../stats/stats-types.ts';
import type { HttpResponse, SplitUrl } from './types.ts';

/** The view of a response that checks and captures use. */
export interface CheckedResponse {
  readonly status: number;
  /** The final URL. A message or an event has none. */
  readonly url?: SplitUrl;
  /** Parsed on first use. */
  readonly headers: () => Readonly<Record<string, string | string[] | undefined>>;
  /** Empty unless a check or capture of the request needs it. */
  readonly text: string;
  /** For a chunk of a stream, the end of the earlier chunks, in which a text may have begun. */
  readonly precedingText?: string;
  /** The body as JSON, parsed on first use. */
  readonly json: () => unknown;
  /** Set if `json` parses exactly `text`, so that one value can be found without it. A message may have a prefix. */
  readonly isPlainJson?: boolean;
  /** Set if a healthy target may send something other than JSON here. Every value is then absent. */
  readonly mayLackJson?: boolean;
  readonly durationMs: number;
  /** Renders a template with the endpoint's values. Returns undefined if a variable has no value. */
  readonly render: (template: Template) => string | undefined;
  /** Returns a number in [0, 1) from the endpoint's seeded generator. */
  readonly random: () => number;
}

export function checkedResponseOf(
  response: HttpResponse,
  text: string,
  isExpected: boolean,
  random: CheckedResponse['random'],
  render: CheckedResponse['render'],
): CheckedResponse {
  return {
    status: response.status,
    url: response.request,
    headers: () => response.headers,
    text,
    json: lazyJson(text),
    isPlainJson: true,
    mayLackJson: mayLackJson(response, text, isExpected),
    durationMs: response.latencyMs,
    random,
    render,
  };
}

export interface ResponseCheck {
  readonly name: string;
  readonly needsBody: boolean;
  /** It asserts that a text is absent, which a part of the body cannot show. */
  readonly needsWholeBody: boolean;
  /** It judges the response's duration, not its content. */
  readonly isTiming: boolean;
  /** Its failure does not make an HTTP response wrong. */
  readonly isInformational: boolean;
  readonly passes: (response: CheckedResponse) => boolean;
  /** Whether it fails because the body should be JSON and is not. */
  readonly lacksJson: (response: CheckedResponse) => boolean;
  /** The part of the response that the check examines, and its value. Only traces use them. */
  readonly source: string;
  readonly find: (response: CheckedResponse) => string | undefined;
  /** Undefined if check results are not recorded. */
  readonly series: ReturnType<Recorder['rate']> | undefined;
}

export interface ResponseCapture {
  readonly name: string;
  /** The name of the JSON field that holds the value. */
  readonly fieldName: string | undefined;
  /** The template name: captured.NAME. */
  readonly key: string;
  /** Description of where the value is taken from, for messages. */
  readonly description: string;
  readonly needsBody: boolean;
  readonly extract: (response: CheckedResponse) => string | undefined;
  /** True if a missing value is not an error. */
  readonly isOptional: boolean;
}

/** The value of a placeholder is text that may have been a number, so it has no JSON type unless a filter gives it one. */
function isTyped(operand: unknown): boolean {
  if (typeof operand !== 'string') return true;
  const [[reference, , name, filter] = []] = operand.matchAll(REFERENCE);
  return reference !== operand || name === undefined || filter === 'json' || filter === 'string';
}

export const URL_SOURCE = 'URL';
const urlText = ({ url }: CheckedResponse): string | undefined => url && url.origin + url.path;
const statusText = ({ status }: CheckedResponse): string => String(status);
const bodyText = ({ text }: CheckedResponse): string => text;

const CHECK_RULES: ComparisonRules<CheckedResponse> = { isTyped, render: (template, response) => response.render(template) };

const valueAt = (response: CheckedResponse, path: JsonPath): unknown =>
  response.isPlainJson ? findAtJsonPath(response.text, path, response.json, parseJson) : getAtJsonPath(response.json(), path);

/** These media types hold several JSON documents, so the whole body is none. */
const SEQUENCE_TYPE = /^(multipart\/mixed|text\/event-stream|application\/(x-ndjson|jsonl|json-seq))\b/i;

function lacksJson(response: CheckedResponse): boolean {
  const { mayLackJson, isPlainJson, text, json } = response;
  if (mayLackJson || (isPlainJson ? isJsonText(text, json) : json() !== undefined)) return false;
  return !SEQUENCE_TYPE.test(headerText(response, 'content-type') ?? '');
}

/** Whether a response is healthy without JSON. An empty body with the status 200 is not, because that status promises content. */
export function mayLackJson({ status, request }: HttpResponse, text: string, isExpected: boolean): boolean {
  const isExpectedRedirectOrError = isExpected && status >= 300;
  const isEmptySuccess = text === '' && status > 200 && status < 300;
  return request.method === 'HEAD' || isExpectedRedirectOrError || isEmptySuccess;
}

type Predicate = Pick<ResponseCheck, 'passes' | 'source' | 'find' | 'needsBody'> & { readonly description: string };

/** A text of the response that a check can examine. */
type CheckedText = Pick<ResponseCheck, 'source' | 'find' | 'needsBody'>;

const CHECKED_STATUS: CheckedText = { source: 'status', find: statusText, needsBody: false };
const CHECKED_URL: CheckedText = { source: URL_SOURCE, find: urlText, needsBody: false };
const CHECKED_BODY: CheckedText = { source: 'body', find: bodyText, needsBody: true };

export function compileCheck(options: CheckOptions, recorder: Recorder | undefined): ResponseCheck {
  const { description, passes, source, find, needsBody } = predicateOf(options);
  const name = options.name ?? description;
  const isTiming = options.durationBelow !== undefined;
  const isInformational = options.informational ?? (isTiming || options.header !== undefined);
  const series = recorder?.rate('checks', { check: name });
  const lacksNeededJson = options.json === undefined ? () => false : lacksJson;
  const needsWholeBody = options.bodyNotContains !== undefined;
  return { name, passes, lacksJson: lacksNeededJson, needsBody, needsWholeBody, isTiming, isInformational, source, find, series };
}

/** Returns a predicate that compares one text of the response. */
function textPredicate({ source, find, needsBody }: CheckedText, operands: Parameters<typeof compileComparison>[0]): Predicate {
  const { description, holds } = compileComparison(operands, CHECK_RULES);
  return { description: `${source} ${description}`, source, find, needsBody, passes: (response) => holds(find(response), response) };
}

function predicateOf(options: CheckOptions): Predicate {
  const { status, header, json, bodyContains, bodyNotContains, bodyMatches, urlContains, urlMatches, durationBelow = 0 } = options;
  if (status !== undefined) {
    const description = `status is ${status.map(([from, to]) => (from === to ? from : `${from}-${to}`)).join(' or ')}`;
    return { ...CHECKED_STATUS, description, passes: (response) => isStatusIn(response.status, status) };
  }
  if (header !== undefined) {
    const name = header.toLowerCase();
    return textPredicate({ source: `header ${header}`, find: (response) => headerText(response, name), needsBody: false }, options);
  }
  if (json !== undefined) {
    const compare = compileComparison(options, CHECK_RULES);
    const path = parseJsonPath(json) as JsonPath;
    return {
      description: `${json} ${compare.description}`,
      source: json,
      needsBody: true,
      find: (response) => (lacksJson(response) ? 'text that is not JSON' : JSON.stringify(valueAt(response, path))),
      passes: (response) => compare.holds(valueAt(response, path), response) && !lacksJson(response),
    };
  }
  if ((bodyContains ?? bodyMatches) !== undefined) return textPredicate(CHECKED_BODY, { contains: bodyContains, matches: bodyMatches });
  if ((urlContains ?? urlMatches) !== undefined) return textPredicate(CHECKED_URL, { contains: urlContains, matches: urlMatches });
  if (bodyNotContains !== undefined) {
    const unwanted = compileTemplate(bodyNotContains);
    const passes = ({ text, precedingText = '', render }: CheckedResponse): boolean => {
      const rendered = render(unwanted);
      return rendered !== undefined && !(precedingText + text).includes(rendered);
    };
    return { ...CHECKED_BODY, description: `body does not contain ${bodyNotContains}`, passes };
  }
  return {
    description: `duration below ${formatDuration(durationBelow)}`,
    source: 'duration',
    needsBody: false,
    find: (response) => `${response.durationMs.toFixed(1)} ms`,
    passes: (response) => response.durationMs < durationBelow,
  };
}

function headerText(response: CheckedResponse, name: string): string | undefined {
  const value = response.headers()[name];
  return Array.isArray(value) ? value.join(', ') : value;
}

export function compileCapture(name: string, options: CaptureOptions): ResponseCapture {
  const source = typeof options === 'string' ? { json: options } : options;
  const path = source.json === undefined ? [] : [source.json, source.value ?? '$'].flatMap((part) => parseJsonPath(part) ?? []);
  const fieldName = path.findLast((step) => typeof step === 'string');
  return { name, key: `captured.${name}`, isOptional: source.optional === true, fieldName, ...extractorOf(source) };
}

type Extractor = Pick<ResponseCapture, 'description' | 'needsBody' | 'extract'>;

const textOrUndefined = (value: unknown): string | undefined => (value === undefined || value === null ? undefined : jsonText(value));

const BODY: Extractor = { description: 'the body', needsBody: true, extract: bodyText };

function extractorOf(options: Exclude<CaptureOptions, string>): Extractor {
  const { json, regex, pick = 'first' } = options;
  const source = sourceExtractorOf(options);
  if (regex === undefined) return source;
  // For the first match, the rest of a long page need not be scanned. With `json`, `pick` has already chosen an item.
  const isFirst = pick === 'first' || json !== undefined;
  const patternFor = compilePattern(regex, isFirst ? '' : 'g');
  const extract = (response: CheckedResponse): string | undefined => {
    const pattern = patternFor(response);
    if (pattern === undefined) return undefined;
    const text = source.extract(response) ?? '';
    const match = isFirst ? pattern.exec(text) : pickItem([...text.matchAll(pattern)], pick, response);
    return match?.[1] ?? match?.[0];
  };
  return { description: source === BODY ? regex : `${regex} in ${source.description}`, needsBody: source.needsBody, extract };
}

const escapePattern = (text: string): string => text.replace(/[\\^$.*+?()[\]{}|-]/g, '\\$&');

/** The result is undefined if a placeholder has no value, or makes the pattern invalid. */
function compilePattern(regex: string, flags: string): (response: CheckedResponse) => RegExp | undefined {
  const template = compileTemplate(regex, () => escapePattern);
  if (template.constant !== undefined) {
    const pattern = new RegExp(regex, flags);
    return () => pattern;
  }
  return (response) => {
    const rendered = response.render(template);
    return rendered === undefined ? undefined : tryOr(undefined, () => new RegExp(rendered, flags));
  };
}

function sourceExtractorOf(options: Exclude<CaptureOptions, string>): Extractor {
  const { json, header, pick, where, value } = options;
  if (options.url) return { description: 'the final URL', needsBody: false, extract: urlText };
  if (options.status) return { description: 'the status', needsBody: false, extract: statusText };
  if (json !== undefined) {
    if (pick !== undefined || where !== undefined || value !== undefined) return itemExtractorOf(json, options);
    const path = parseJsonPath(json) as JsonPath;
    return { description: json, needsBody: true, extract: (response) => textOrUndefined(valueAt(response, path)) };
  }
  if (header === undefined) return BODY;
  const headerName = header.toLowerCase();
  return { description: `header ${header}`, needsBody: false, extract: (response) => headerText(response, headerName) };
}

/** Captures a value from one item of a JSON array, or from one value of an object. */
function itemExtractorOf(json: string, { where = {}, pick, value = '$' }: Exclude<CaptureOptions, string>): Extractor {
  const path = parseJsonPath(json) as JsonPath;
  const expected = Object.entries(where).map(([at, is]) => ({
    path: parseJsonPath(at) as JsonPath,
    is: is === null ? null : compileTemplate(String(is)),
  }));
  const valuePath = parseJsonPath(value) as JsonPath;
  const extract = (response: CheckedResponse): string | undefined => {
    const list = getAtJsonPath(response.json(), path);
    if (typeof list !== 'object' || list === null) return undefined;
    const texts = expected.map(({ is }) => (is === null ? null : response.render(is)));
    const matchesConditions = (item: unknown): boolean =>
      expected.every(({ path: at }, index) => {
        const found = getAtJsonPath(item, at) ?? null;
        return found === null ? texts[index] === null : jsonText(found) === texts[index];
      });
    return textOrUndefined(getAtJsonPath(pickItem(Object.values(list).filter(matchesConditions), pick, response), valuePath));
  };
  const conditions = Object.entries(where).map(([at, is]) => `${at} is ${is}`);
  return { description: `${json}${conditions.length === 0 ? '' : ` where ${conditions.join(' and ')}`}`, needsBody: true, extract };
}

function pickItem<Item>(
  items: readonly Item[],
  pick: 'first' | 'last' | 'random' = 'first',
  { random }: CheckedResponse,
): Item | undefined {
  return pick === 'random' ? items[Math.floor(random() * items.length)] : items.at(pick === 'first' ? 0 : -1);
}

/** Returns a function that parses the body as JSON on first use. */
export function lazyJson(text: string, parse = parseJson): () => unknown {
  let value: unknown;
  let isParsed = false;
  return () => {
    if (!isParsed) value = parse(text);
    isParsed = true;
    return value;
  };
}
