// Tests that the time to compute a named value, such as a signed token, is not charged to the target.

import { expect, it } from 'vitest';
import { VALUE_SOURCE } from '../../../../node/plan/template.ts';
import { compileRequest } from '../../../../node/protocols/http/compile-request.ts';
import type { HttpExchange } from '../../../../node/protocols/http/exchange.ts';
import { HttpSession } from '../../../../node/protocols/http/http-session.ts';
import type { HttpResponse } from '../../../../node/protocols/http/types.ts';

it('counts the backlog of a request and its response time, but not its signing', async () => {
  const [backlogMs, signingMs, responseMs] = [3, 40, 5];
  let nowMs = backlogMs;
  const durations: number[] = [];
  const dispatch = (_: unknown, exchange: HttpExchange): void => {
    nowMs += responseMs;
    exchange.begin(200, () => ({}));
    exchange.end();
  };
  const transport = {
    clock: { nowMs: () => nowMs },
    link: {},
    isAdmitted: () => true,
    sweeper: { add: () => {}, remove: () => {} },
    connections: { dispatcherOf: () => ({ dispatch }) },
  };
  const named = (): string => {
    nowMs += signingMs;
    return 'token';
  };
  const metricsOf = () => ({ add: ({ endMs, latencyStartMs }: HttpResponse) => durations.push(endMs - latencyStartMs) });
  const compiled = compileRequest(
    { url: 'http://127.0.0.1/${values.token}', headers: {}, captures: {} } as never,
    { method: 'GET', expect: [], timeoutMs: 1000, metricsOf } as never,
  );
  const context = { values: { [VALUE_SOURCE]: { named } }, rng: {}, fail: () => {} };
  await new HttpSession(transport as never, context as never, null).perform(compiled, 0, backlogMs);
  expect(durations).toEqual([backlogMs + responseMs]);
});
