// Converts SIPp's statistics to metrics. The statistics file has a header and one row per second; columns ending in (C)
// are cumulative, so a late row loses nothing. The response time file has one row per measurement. Malformed rows are
// skipped, because a file may end mid-row.

import type { Recorder } from '../../stats/stats-types.ts';

/** Maps SIPp's failed-call columns to error causes. */
const CAUSES: Readonly<Record<string, string>> = {
  FailedCannotSendMessage: 'cannot-send',
  FailedMaxUDPRetrans: 'timeout',
  FailedTcpConnect: 'connect-refused',
  FailedTcpClosed: 'reset',
  FailedUnexpectedMessage: 'unexpected-message',
  FailedCallRejected: 'rejected',
  FailedCmdNotSent: 'command-not-sent',
  FailedRegexpDoesntMatch: 'check-failed',
  FailedRegexpShouldntMatch: 'check-failed',
  FailedRegexpHdrNotFound: 'check-failed',
  FailedOutboundCongestion: 'congestion',
  FailedTimeoutOnRecv: 'receive-timeout',
  FailedTimeoutOnSend: 'send-timeout',
  FailedTestDoesntMatch: 'check-failed',
  FailedTestShouldntMatch: 'check-failed',
  FailedStrcmpDoesntMatch: 'check-failed',
  FailedStrcmpShouldntMatch: 'check-failed',
};
const UNEXPECTED = ['OutOfCallMsgs', 'DeadCallMsgs', 'FailedUnexpectedMessage'];
/** Maximum number of response timers tagged by name. Any others are tagged 'other'. */
const TIMERS_MAX = 20;

export interface SippStatistics {
  /** Reads a line of the statistics file. Returns true if it was a data row. */
  readonly parseRow: (line: string) => boolean;
  /** Reads a line of the response time file. */
  readonly parseResponseTime: (line: string) => void;
  /** Number of answered calls: those that recorded a response time or completed. */
  readonly answered: () => number;
  readonly started: () => number;
  readonly failed: () => number;
  /** The longest mean length in a row whose calls all succeeded, or null. */
  readonly callMsMax: () => number | null;
  readonly active: () => number;
  /** SIPp's number of users, or its rate. */
  readonly target: () => number;
  /** Called when the process has exited. Calls still in progress count as cut. */
  readonly close: () => void;
}

export function createSippStatistics(recorder: Recorder, onFailed: (cause: string) => void): SippStatistics {
  const calls = recorder.counter('sipp_calls');
  const succeeded = recorder.counter('sipp_calls_succeeded');
  const retransmissions = recorder.counter('sipp_retransmissions');
  const unexpected = recorder.counter('sipp_unexpected');
  const active = recorder.gauge('sipp_calls_active');
  const lengths = recorder.trend('sipp_call_length');
  const responses = createResponseTimes(recorder);
  const totals = new Map<string, number>();
  let header: ReadonlyMap<string, number> | null = null;
  let activeCount = 0;
  let target = 0;
  let callMsMax: number | null = null;

  const fail = (cause: string, count: number): void => {
    if (count <= 0) return;
    recorder.counter('sipp_calls_failed', { cause }).add(count);
    for (let index = 0; index < count; index++) onFailed(cause);
  };
  const record = (cell: (column: string) => string): void => {
    const delta = (column: string): number => {
      const total = Number(cell(column)) || 0;
      const increase = Math.max(0, total - (totals.get(column) ?? 0));
      totals.set(column, total);
      return increase;
    };
    calls.add(delta('TotalCallCreated'));
    const succeededCount = delta('SuccessfulCall(C)');
    succeeded.add(succeededCount);
    retransmissions.add(delta('Retransmissions(C)'));
    const failedCount = delta('FailedCall(C)');
    // An unexpected message that ends its call counts as both a message and a failed call. Each column is read only
    // once, because `delta` is stateful.
    let unexpectedCount = 0;
    let attributedCount = 0;
    for (const name of new Set([...UNEXPECTED, ...Object.keys(CAUSES)])) {
      const count = delta(`${name}(C)`);
      if (UNEXPECTED.includes(name)) unexpectedCount += count;
      const cause = CAUSES[name];
      if (cause === undefined) continue;
      attributedCount += count;
      fail(cause, count);
    }
    unexpected.add(unexpectedCount);
    fail('other', failedCount - attributedCount);
    const meanMs = parseSippDurationMs(cell('CallLength(P)'));
    if (meanMs !== null) for (let index = 0; index < succeededCount + failedCount; index++) lengths.record(meanMs);
    if (meanMs !== null && succeededCount > 0 && failedCount === 0) callMsMax = Math.max(callMsMax ?? 0, meanMs);
    const activeNow = Number(cell('CurrentCall')) || 0;
    active.add(activeNow - activeCount);
    activeCount = activeNow;
    target = Number(cell('TargetRate')) || 0;
  };
  return {
    parseRow(line) {
      const cells = line.split(';');
      if (header === null) header = new Map(cells.map((name, index) => [name, index]));
      else if (cells.length < header.size - 1) return false;
      else {
        const columns = header;
        record((name) => cells[columns.get(name) ?? -1] ?? '');
        return true;
      }
      return false;
    },
    parseResponseTime: responses.line,
    answered: () => Math.max(totals.get('SuccessfulCall(C)') ?? 0, responses.countMax()),
    started: () => totals.get('TotalCallCreated') ?? 0,
    failed: () => totals.get('FailedCall(C)') ?? 0,
    callMsMax: () => callMsMax,
    active: () => activeCount,
    target: () => target,
    close() {
      active.add(-activeCount);
      if (activeCount > 0) recorder.counter('sipp_calls_cut').add(activeCount);
      activeCount = 0;
    },
  };
}

/** Parses the `Date_ms;response_time_ms;rtd_no` rows of the response time file. */
function createResponseTimes(recorder: Recorder): { line: (line: string) => void; countMax: () => number } {
  const timers = new Map<string, { trend: { record(value: number): void }; count: number }>();
  let countMax = 0;
  return {
    line(line) {
      const [, time = '', name = ''] = line.split(';');
      const ms = Number(time);
      if (time === '' || name === '' || !Number.isFinite(ms) || ms < 0) return;
      const key = timers.has(name) || timers.size < TIMERS_MAX ? name.slice(0, 32) : 'other';
      let timer = timers.get(key);
      if (timer === undefined) {
        timer = { trend: recorder.trend('sipp_response_time', { timer: key }), count: 0 };
        timers.set(key, timer);
      }
      timer.trend.record(ms);
      timer.count++;
      countMax = Math.max(countMax, timer.count);
    },
    countMax: () => countMax,
  };
}

/** Converts 'hh:mm:ss:uuuuuu' to milliseconds. */
export function parseSippDurationMs(text: string): number | null {
  const match = /^(\d+):(\d\d):(\d\d):(\d{6})$/.exec(text);
  if (match === null) return null;
  const [, hours, minutes, seconds, micros] = match.map(Number);
  return (((hours ?? 0) * 60 + (minutes ?? 0)) * 60 + (seconds ?? 0)) * 1000 + (micros ?? 0) / 1000;
}
