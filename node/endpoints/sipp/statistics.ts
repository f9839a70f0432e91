// Converts SIPp's statistics to metrics. The statistics file has a header and one row per second; columns ending in (C)
// are cumulative, so a late row loses nothing. The response time file has one row per measurement. Malformed rows are
// skipped, because a file may end mid-row.

import type { Recorder } from '../../stats/stats-types.ts';
import type { SippTotals } from './call-outcomes.ts';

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

export class SippStatistics implements SippTotals {
  /** The number of rows that have been read, one per second. */
  rows = 0;
  active = 0;
  /** SIPp's number of users, or its rate. */
  target = 0;
  /** The longest mean length in a row whose calls all succeeded, or null. */
  callMsMax: number | null = null;
  readonly #recorder: Recorder;
  readonly #onFailed: (cause: string) => void;
  readonly #totals = new Map<string, number>();
  /** The series and the number of measurements of each response timer. */
  readonly #timers = new Map<string, { readonly trend: ReturnType<Recorder['trend']>; count: number }>();
  #header: readonly string[] | null = null;

  constructor(recorder: Recorder, onFailed: (cause: string) => void) {
    this.#recorder = recorder;
    this.#onFailed = onFailed;
  }

  /** The number of calls that recorded a response time or completed. */
  get answered(): number {
    return Math.max(this.#totals.get('SuccessfulCall(C)') ?? 0, ...this.#timers.values().map(({ count }) => count));
  }

  get started(): number {
    return this.#totals.get('TotalCallCreated') ?? 0;
  }

  get failed(): number {
    return this.#totals.get('FailedCall(C)') ?? 0;
  }

  /** Reads a line of the statistics file. Returns true if it was a data row. */
  parseRow(line: string): boolean {
    const cells = line.split(';');
    const header = this.#header;
    this.#header ??= cells;
    if (header === null || cells.length < header.length - 1) return false;
    this.rows++;
    this.#record((name) => cells[header.lastIndexOf(name)] ?? '');
    return true;
  }

  /** Reads a `Date_ms;response_time_ms;rtd_no` line of the response time file. */
  parseResponseTime(line: string): void {
    const [, time = '', name = ''] = line.split(';');
    const ms = Number(time);
    if (time === '' || name === '' || !Number.isFinite(ms) || ms < 0) return;
    const key = this.#timers.has(name) || this.#timers.size < TIMERS_MAX ? name.slice(0, 32) : 'other';
    const timer = this.#timers.getOrInsertComputed(key, () => ({
      trend: this.#recorder.trend('sipp_response_time', { timer: key }),
      count: 0,
    }));
    timer.trend.record(ms);
    timer.count++;
  }

  /** Called when the process has exited. Calls still in progress count as cut. */
  close(): void {
    if (this.active > 0) this.#recorder.counter('sipp_calls_cut').add(this.active);
    this.#setActive(0);
  }

  #setActive(count: number): void {
    this.#recorder.gauge('sipp_calls_active').add(count - this.active);
    this.active = count;
  }

  #record(cell: (column: string) => string): void {
    const recorder = this.#recorder;
    const delta = (column: string): number => {
      const total = Number(cell(column)) || 0;
      const increase = Math.max(0, total - (this.#totals.get(column) ?? 0));
      this.#totals.set(column, total);
      return increase;
    };
    recorder.counter('sipp_calls').add(delta('TotalCallCreated'));
    const succeededCount = delta('SuccessfulCall(C)');
    recorder.counter('sipp_calls_succeeded').add(succeededCount);
    recorder.counter('sipp_retransmissions').add(delta('Retransmissions(C)'));
    const failedCount = delta('FailedCall(C)');
    // An unexpected message that ends its call counts as both a message and a failed call. Each column is read only
    // once, because `delta` is stateful.
    let attributedCount = 0;
    for (const name of new Set([...UNEXPECTED, ...Object.keys(CAUSES)])) {
      const count = delta(`${name}(C)`);
      if (UNEXPECTED.includes(name)) recorder.counter('sipp_unexpected').add(count);
      const cause = CAUSES[name];
      if (cause === undefined) continue;
      attributedCount += count;
      this.#fail(cause, count);
    }
    this.#fail('other', failedCount - attributedCount);
    const meanMs = parseSippDurationMs(cell('CallLength(P)'));
    const lengths = recorder.trend('sipp_call_length');
    if (meanMs !== null) for (let index = 0; index < succeededCount + failedCount; index++) lengths.record(meanMs);
    if (meanMs !== null && succeededCount > 0 && failedCount === 0) this.callMsMax = Math.max(this.callMsMax ?? 0, meanMs);
    this.#setActive(Number(cell('CurrentCall')) || 0);
    this.target = Number(cell('TargetRate')) || 0;
  }

  #fail(cause: string, count: number): void {
    if (count <= 0) return;
    this.#recorder.counter('sipp_calls_failed', { cause }).add(count);
    for (let index = 0; index < count; index++) this.#onFailed(cause);
  }
}

/** Converts 'hh:mm:ss:uuuuuu' to milliseconds. */
export function parseSippDurationMs(text: string): number | null {
  const match = /^(\d+):(\d\d):(\d\d):(\d{6})$/.exec(text);
  if (match === null) return null;
  const [, hours, minutes, seconds, micros] = match.map(Number);
  return (((hours ?? 0) * 60 + (minutes ?? 0)) * 60 + (seconds ?? 0)) * 1000 + (micros ?? 0) / 1000;
}
