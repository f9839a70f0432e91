// Implements `user.check`. A failed check is an error of the target, as in the `http` type, but does not end the iteration.

import { inspect } from 'node:util';
import { withOwnText } from '../../base/error-fields.ts';
import { excerpt } from '../../protocols/http/excerpt.ts';
import { comparedStatusesIn } from '../../protocols/http/status-comparisons.ts';
import { FAILED_CHECKS, failedCheckTags } from '../../stats/metrics/excused-requests.ts';
import type { Recorder, Tags } from '../../stats/stats-types.ts';
import { ScriptResponse } from './http/response.ts';
import { cached, tagsKey } from './metrics.ts';
import { isCounted, type ScriptSession } from './session.ts';

type Conditions<Value> = Readonly<Record<string, boolean | ((value: Value) => unknown)>>;

interface CheckSeries {
  readonly rate: ReturnType<Recorder['rate']>;
  hasPassed: boolean;
  /** The latest example of a failure, which is reused for a second, because masking a body costs as much as a request. */
  example: string;
  exampleAtMs: number;
}

const NAME_LENGTH_MAX = 80;

const createChecks = (): Map<string, CheckSeries> => new Map();

function reportFailure(session: ScriptSession, cause: string, series: CheckSeries, value: unknown): void {
  const isResponse = value instanceof ScriptResponse;
  const describe = (): string =>
    isResponse ? ScriptResponse.describe(value) : `the value was ${excerpt(inspect(value), [], session.context.redactor)}`;
  const fields = isResponse ? ScriptResponse.selectForError(value) : {};
  const nowMs = session.group.context.clock.nowMs();
  if (nowMs - series.exampleAtMs < 1000) return session.countFailure(cause, series.example, withOwnText(fields, describe));
  series.exampleAtMs = nowMs;
  series.example = describe();
  session.countFailure(cause, series.example, fields);
}

/** A condition that has held before is sound, so its exception shows a wrong value, such as a body without the field. */
function evaluate<Value>(condition: Conditions<Value>[string] | undefined, value: Value, series: CheckSeries): unknown {
  try {
    return typeof condition === 'function' ? condition(value) : condition;
  } catch (error) {
    if (series.hasPassed && !isCounted(error) && !(error instanceof ReferenceError)) return false;
    throw error;
  }
}

function namesStatus<Value>(conditions: Conditions<Value>, status: number): boolean {
  return Object.values(conditions).some((condition) => comparedStatusesIn(String(condition)).includes(status));
}

export function check<Value>(session: ScriptSession, value: Value, conditions: Conditions<Value>, tags?: Tags): boolean {
  if (typeof conditions !== 'object' || conditions === null)
    throw new TypeError("check needs a value and named conditions: user.check(response, { 'is 200': (r) => r.status === 200 })");
  if (value instanceof Promise) throw new TypeError('check got a promise; await the request first');
  const { recorder, trace, options } = session.group.context;
  const keySuffix = tagsKey(tags, options.requestTags, 'the option requestTags');
  const checks = session.group.service(createChecks);
  const response = value instanceof ScriptResponse ? value : null;
  const route = response && ScriptResponse.routeOf(response);
  const ageMs = response === null ? undefined : ScriptResponse.ageMsOf(response);
  let isRight = true;
  for (const fullName in conditions) {
    const name = fullName.slice(0, NAME_LENGTH_MAX);
    const key = name + keySuffix;
    const series =
      checks.get(key) ??
      cached(checks, key, () => ({
        rate: recorder.rate('checks', { ...tags, check: name }),
        hasPassed: false,
        example: '',
        exampleAtMs: Number.NEGATIVE_INFINITY,
      }));
    const result = evaluate(conditions[fullName], value, series);
    if (result instanceof Promise)
      throw new TypeError(`the check ${fullName} is a promise, which would always pass; await the value first`);
    const passed = Boolean(result);
    series.hasPassed ||= passed;
    series.rate.add(passed, 1, ageMs);
    trace?.({ kind: 'check', name, passed, source: 'value', found: response ? `status ${response.status}` : inspect(value) });
    // The request of an unexpected status has been accounted for.
    if (response?.ok !== false) session.accountCheck(passed, route?.name ?? '', name);
    if (passed) continue;
    if (response !== null && route !== null) {
      // The content of a response counts once for each call, and its status only once.
      const isFirst = response.ok ? isRight : ScriptResponse.markFailedCheck(response);
      const failure = { check: name, status: response.status, isExpected: response.ok, isFirst };
      recorder.counter(FAILED_CHECKS.name, { ...tags, ...failedCheckTags(route.name, failure) }).add(1, ageMs);
    }
    isRight = false;
    reportFailure(session, `check-failed:${name}`, series, value);
  }
  if (response?.ok) route?.metrics.addContent?.(isRight, ageMs);
  else if (response !== null && isRight && namesStatus(conditions, response.status)) ScriptResponse.markIntended(response);
  return isRight;
}
