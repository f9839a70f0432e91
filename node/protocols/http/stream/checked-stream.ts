// Applies the `stream` options of a request to its events: which of them count, when the stream ends, and the checks
// and captures. Only the outcomes are kept, so that the session can report them like those of any other response.

import { formatDuration } from '../../../base/duration.ts';
import type { SecretKeeper } from '../../../base/redactor.ts';
import type { Trace } from '../../../base/trace/trace.ts';
import type { EventCondition, StreamOptions } from '../../../plan/stream-schema.ts';
import type { TemplateValues } from '../../../plan/template.ts';
import type { Recorder } from '../../../stats/stats-types.ts';
import { noteCandidates } from '../capture-candidates.ts';
import { type CheckedResponse, compileCapture, compileCheck, lazyJson, type ResponseCapture, type ResponseCheck } from '../checks.ts';
import type { StreamEvent } from '../codec/event-stream.ts';
import { compileCondition } from '../message-condition.ts';
import { RecentMaxLatency } from '../recent-max-latency.ts';
import type { HttpResponse } from '../types.ts';
import { createStreamSeries } from './metrics.ts';
import { type StreamListener, StreamReader, type StreamSettings } from './reader.ts';

type EventMatcher = (type: string, event: CheckedResponse, values: TemplateValues, captured: TemplateValues) => boolean;

export type CompiledStream = Readonly<ReturnType<typeof compileStream>>;

/** After the status 200, an event is the only way left for a server to report a failure. */
const ERROR_EVENT = { event: 'error' };

/** The start of an object, or of an array of objects, arrays or strings. */
const JSON_START = /^\s*(?:\{\s*"|\[\s*[{["])/;

/** Servers mix JSON events with text such as `ping` or `[DONE]`, and a chunk can end anywhere. */
function mayEventLackJson(format: StreamSettings['format'], data: string): boolean {
  return format === 'chunks' || !JSON_START.test(data);
}

/** A text of up to this length is found even if it is split between chunks. */
const CHUNK_OVERLAP_LENGTH = 1024;

function compileEventCondition(condition: EventCondition | undefined): EventMatcher | null {
  if (condition === undefined) return null;
  const matches = compileCondition(condition);
  return (type, event, values, captured) => (condition.event ?? type) === type && matches(event, values, captured);
}

export function compileStream(
  { format = 'sse', when, until, failWhen, count, duration, checks = [], captures = {} }: StreamOptions,
  request: { readonly name: string; readonly timeoutMs: number; readonly overdueAfterMs: number | undefined },
  recorder: Recorder,
) {
  const ends = [until && 'the event of `until`', count && `event ${count}`, duration && `its duration of ${formatDuration(duration)}`];
  const isErrorExpected = when?.event === ERROR_EVENT.event || until?.event === ERROR_EVENT.event;
  return {
    settings: {
      format,
      series: createStreamSeries(recorder, { name: request.name }),
      timeoutMs: request.timeoutMs,
      isFeed: duration !== undefined,
      durationMs: duration,
      awaited: ends.filter(Boolean).join(' or ') || undefined,
      longestWait: new RecentMaxLatency(request.overdueAfterMs),
    } satisfies StreamSettings,
    when: compileEventCondition(when),
    until: compileEventCondition(until),
    failWhen: compileEventCondition(failWhen ?? (isErrorExpected ? undefined : ERROR_EVENT)),
    countMax: count ?? Number.POSITIVE_INFINITY,
    checks: checks.map((check) => compileCheck(check, recorder)),
    captures: Object.entries(captures).map(([name, capture]) => compileCapture(name, capture)),
  };
}

export interface CheckedStreamInit {
  readonly values: TemplateValues;
  readonly captured: TemplateValues;
  readonly random: () => number;
  readonly trace: Trace | undefined;
  readonly secrets: SecretKeeper;
  readonly onOpen?: StreamListener['onOpen'];
  /** Returns the start of an event's data, without secrets. */
  readonly excerpt: (data: string) => string;
}

export class CheckedStream implements StreamListener {
  readonly reader: StreamReader;
  /** For each check, the first event that failed it, or else the last that passed. */
  readonly checked = new Map<ResponseCheck, { readonly passed: boolean; readonly event: CheckedResponse }>();
  /** For each capture, its value in the last event that had one. */
  readonly found = new Map<ResponseCapture, string>();
  readonly #compiled: CompiledStream;
  readonly #init: CheckedStreamInit;
  /** The event that `selects` saw last, which is parsed only once. */
  #view: CheckedResponse | null = null;
  #isSelected = false;
  #isFailure = false;

  constructor(compiled: CompiledStream, init: CheckedStreamInit) {
    this.#compiled = compiled;
    this.#init = init;
    this.reader = new StreamReader({ ...compiled.settings, trace: init.trace }, this);
  }

  onOpen(response: HttpResponse): void {
    this.#init.onOpen?.(response);
  }

  selects({ type, data, id }: StreamEvent): boolean {
    const { values, captured, random } = this.#init;
    const { settings, checks } = this.#compiled;
    const previous = settings.format === 'chunks' && checks.some((check) => check.needsWholeBody) ? this.#view : null;
    this.#view = {
      status: 0,
      headers: () => ({ event: type, id: id || undefined }),
      text: data,
      precedingText: previous === null ? '' : `${previous.precedingText}${previous.text}`.slice(-CHUNK_OVERLAP_LENGTH),
      json: lazyJson(data),
      mayLackJson: mayEventLackJson(settings.format, data),
      durationMs: 0,
      random,
      render: (template) => template.constant ?? template.render(values, captured),
    };
    const { when, failWhen } = this.#compiled;
    this.#isFailure = failWhen?.(type, this.#view, values, captured) ?? false;
    this.#isSelected = !this.#isFailure && (when?.(type, this.#view, values, captured) ?? true);
    return this.#isSelected;
  }

  onEvent({ type, data }: StreamEvent): void {
    const { until, countMax, checks, captures } = this.#compiled;
    const event = this.#view as CheckedResponse;
    if (this.#isFailure) {
      noteCandidates(captures, event, this.#init.secrets);
      return this.reader.fail('stream-error', `the stream sent an error: ${this.#init.excerpt(data)}`);
    }
    for (const capture of captures) {
      const value = capture.extract(event);
      if (value === undefined) continue;
      this.found.set(capture, value);
      // The capture takes its value only when the stream has ended, and the event may be quoted before that.
      this.#init.secrets.noteValue?.(capture.key, value, true);
    }
    const isFinal = until?.(type, event, this.#init.values, this.#init.captured) ?? false;
    if (isFinal && (this.reader.count === 0 || (checks.length > 0 && this.checked.size === 0)))
      return this.reader.fail('stream-truncated', 'the event of `until` arrived before any counted event');
    // A final event such as [DONE] has another form than the events that the checks describe.
    if (this.#isSelected && !isFinal)
      for (const check of checks)
        if (this.checked.get(check)?.passed !== false) this.checked.set(check, { passed: check.passes(event), event });
    if (isFinal) this.reader.stop(true);
    else if (this.reader.count >= countMax) this.reader.stopAtEvent();
  }
}
