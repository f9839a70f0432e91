// Implements `user.check`. A failed check is an error of the target, as in the `http` type, but does not end the iteration.

import { inspect } from 'node:util';
import { excerpt } from '../../protocols/http/excerpt.ts';
import type { Recorder } from '../../stats/stats-types.ts';
import { ScriptResponse } from './http/response.ts';
import { cached } from './metrics.ts';
import type { ScriptSession } from './session.ts';

type Conditions<Value> = Readonly<Record<string, boolean | ((value: Value) => unknown)>>;

interface CheckSeries {
  readonly rate: ReturnType<Recorder['rate']>;
  /** The latest example of a failure, which is reused for a second, because masking a body costs as much as a request. */
  example: string;
  exampleAtMs: number;
}

const NAME_LENGTH_MAX = 80;

const createChecks = (): Map<string, CheckSeries> => new Map();

function exampleOf(session: ScriptSession, series: CheckSeries, value: unknown): string {
  const nowMs = session.group.context.clock.nowMs();
  if (nowMs - series.exampleAtMs >= 1000) {
    series.exampleAtMs = nowMs;
    series.example =
      value instanceof ScriptResponse
        ? ScriptResponse.describe(value)
        : `the value was ${excerpt(inspect(value), [], session.context.redactor)}`;
  }
  return series.example;
}

export function check<Value>(session: ScriptSession, value: Value, conditions: Conditions<Value>): boolean {
  if (typeof conditions !== 'object' || conditions === null)
    throw new TypeError("check needs a value and named conditions: user.check(response, { 'is 200': (r) => r.status === 200 })");
  const { recorder, trace } = session.group.context;
  const checks = session.group.service(createChecks);
  const response = value instanceof ScriptResponse ? value : null;
  const route = response && ScriptResponse.routeOf(response);
  let isRight = true;
  for (const fullName in conditions) {
    const condition = conditions[fullName];
    const result = typeof condition === 'function' ? condition(value) : condition;
    if (result instanceof Promise)
      throw new TypeError(`the check ${fullName} is a promise, which would always pass; await the value first`);
    const passed = Boolean(result);
    const name = fullName.slice(0, NAME_LENGTH_MAX);
    const series =
      checks.get(name) ??
      cached(checks, name, () => ({ rate: recorder.rate('checks', { check: name }), example: '', exampleAtMs: Number.NEGATIVE_INFINITY }));
    series.rate.add(passed);
    trace?.({ kind: 'check', name, passed, source: 'value', found: response ? `status ${response.status}` : inspect(value) });
    // The request of an unexpected status has been accounted for.
    if (response?.ok !== false) session.accountCheck(passed, route?.name ?? '', name);
    if (passed) continue;
    isRight = false;
    const example = exampleOf(session, series, value);
    if (route === null) session.context.fail(`check-failed:${name}`, example);
    else session.countFailure(`check-failed:${name}`, example, { request: route.name });
  }
  if (response?.ok) route?.metrics.addContent?.(isRight);
  return isRight;
}
