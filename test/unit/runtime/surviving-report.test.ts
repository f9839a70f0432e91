// Tests when an observer accepts the report of a surviving voter as the end of the run.

import { expect, it, vi } from 'vitest';
import { fail, ok } from '../../../node/base/errors.ts';
import type { ControlResponse } from '../../../node/runtime/control.ts';
import { ReportCopier } from '../../../node/runtime/members/report-copier.ts';
import { findSurvivingReport, type SurvivorSearch } from '../../../node/runtime/surviving-report.ts';
import { createManualRuntimeClock } from '../../../tools/sim/runtime/manual-runtime-clock.ts';

const reportOf = (windows: number): ControlResponse => ({
  ok: true,
  value: { summary: { nodes: [{ windows }], verdict: { exit: 'quorumLost' } } },
});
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

it('ends the run when a second voter gives up after the first has exited, even if the reports cannot be stored', async () => {
  const clock = createManualRuntimeClock();
  const voters = ['a', 'b', 'c'];
  const chain = { phase: 'running', voters: new Set(voters), committee: { voters, outgoing: [] } };
  const state = { chain, config: { self: 'observer', timing: { graceMs: 16_000 } }, nowMs: 20_000, orphanSinceMs: 0 };
  let responses: Record<string, ControlResponse> = { a: reportOf(5) };
  const mesh = { request: async (voter: string) => (voter in responses ? ok(Buffer.from(JSON.stringify(responses[voter]))) : fail()) };
  const statistics = { adopt: vi.fn(), hasWindowsOf: () => Promise.reject(new Error('ENOSPC')) };
  const parts = [{ clock, mesh, runFolder: {}, log: { error: () => {} } }, state, statistics];
  const onEnd = vi.fn();
  void new ReportCopier(...(parts as unknown as ConstructorParameters<typeof ReportCopier>)).copySurvivingReport(() => false).then(onEnd);
  await clock.advance(10_000);
  expect(onEnd).not.toHaveBeenCalled();
  responses = { b: reportOf(7) };
  await clock.advance(10_000);
  expect(onEnd).toHaveBeenCalledWith(expect.objectContaining({ exit: 'quorumLost' }));
  expect(statistics.adopt).toHaveBeenCalledTimes(2);
});
