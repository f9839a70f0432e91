// Tests when an observer accepts the report of a surviving voter as the end of the run.

import { expect, it } from 'vitest';
import type { ControlResponse } from '../../../node/runtime/control.ts';
import { findSurvivingReport, type SurvivorSearch } from '../../../node/runtime/surviving-report.ts';
import { createManualRuntimeClock } from '../../support/manual-runtime-clock.ts';

const reportOf = (windows: number): ControlResponse => ({ ok: true, value: { summary: { nodes: [{ windows }] } } });
const NO_REPORT: ControlResponse = { ok: false, code: 'QUILT_NO_REPORT', message: 'there is no report yet' };

/** Starts a search among the voters a, b and c. Those without a response are unreachable. */
function startSearch(responses: Record<string, ControlResponse | null>, orphanMs: number) {
  const clock = createManualRuntimeClock();
  const chain = { phase: 'running', voters: new Set(['a', 'b', 'c']) };
  const state = { chain, config: { self: 'observer', timing: { graceMs: 16_000 } }, nowMs: orphanMs, orphanSinceMs: 0 };
  const results: (string | null)[] = [];
  void findSurvivingReport({
    state: state as unknown as SurvivorSearch['state'],
    clock,
    requestReport: async (voter) => responses[voter] ?? null,
    isCancelled: () => false,
  }).then((found) => results.push(found?.voter ?? null));
  return { clock, chain, results };
}

it('takes the most complete report once every reachable voter has one', async () => {
  const responses: Record<string, ControlResponse> = { a: reportOf(5), b: NO_REPORT };
  const { clock, results } = startSearch(responses, 20_000);
  await clock.advance(60_000);
  expect(results).toEqual([]);
  responses.b = reportOf(7);
  await clock.advance(2000);
  expect(results).toEqual(['b']);
});

it('retries unreachable voters, because the network may have recovered only in time for the voter that gave up', async () => {
  let requestCount = 0;
  const responses = {
    a: reportOf(5),
    get b() {
      return requestCount++ === 0 ? null : NO_REPORT;
    },
  };
  const { clock, results } = startSearch(responses, 60_000);
  await clock.advance(60_000);
  expect(results).toEqual([]);
});

it('ignores a voter that gave up while the run has a coordinator', async () => {
  const { clock, chain, results } = startSearch({ a: reportOf(5) }, 1000);
  await clock.advance(60_000);
  chain.phase = 'sealed';
  await clock.advance(2000);
  expect(results).toEqual([null]);
});
