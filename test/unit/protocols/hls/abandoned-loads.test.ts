// Tests which requests that a player abandons without a response still have a latency.

import { expect, it } from 'vitest';
import { CriticalPath } from '../../../../node/protocols/clients/critical-path.ts';
import { HttpLoader } from '../../../../node/protocols/hls/http-loader.ts';
import { createHlsSeries } from '../../../../node/protocols/hls/metrics.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

it.each([
  ['segment', 6000, 6000],
  ['segment', 4000, undefined],
  ['playlist', 6000, undefined],
])('a %s that is abandoned after %i ms has the latency %s, and no outcome', async (name, waitedMs, latencyMs) => {
  const clock = new ManualClock(0);
  const samples = new Map<string, unknown>();
  const seriesOf = (metric: string) => {
    const add = (value: unknown) => samples.set(metric, value);
    return { add, record: add };
  };
  const series = createHlsSeries({ trend: seriesOf, rate: seriesOf, counter: seriesOf, gauge: seriesOf } as never);
  const connections = { dispatcherOf: () => ({ dispatch() {} }), discard() {} };
  const transport = { clock, link: {}, connections, isAdmitted: () => true, pendingLookupError() {}, sweeper: { add() {}, remove() {} } };
  const loader = new HttpLoader({
    transport,
    series,
    cookies: null,
    fields: [],
    streamOrigin: {},
    delayMs: 0,
    path: new CriticalPath(clock),
  } as never);
  const load = loader.get({ name, url: { origin: 'http://cdn.test', path: '/' }, range: null, dueMs: 0, timeoutMs: 20_000 } as never);
  await clock.advance(waitedMs);
  loader.abort();
  await load;
  expect([samples.get('hls_req_duration'), samples.has('hls_req_failed')]).toEqual([latencyMs, false]);
});
