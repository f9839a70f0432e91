// Queries one source for the time range of one run, within its timeout. It never fails: errors become gaps next to the
// data received so far. Swarm time is mapped to wall-clock time at T0, using the coordinator's clock. The source's
// clock offset is either configured or measured now against this machine.

import { ZodError } from 'zod';
import { formatDuration } from '../../../../base/duration.ts';
import { fail, ok, type Result } from '../../../../base/errors.ts';
import type { MetricSourceData } from '../../../schemas/analysis-types.ts';
import type { TimeSpan } from '../../signals/deviations.ts';
import type { PulledSource, SourceContext, SourceSettings } from '../metric.ts';
import { beginReading, gapOf, NO_DATA_MESSAGE, safeText } from './reading-builder.ts';
import { requestSource } from './source-request.ts';

/** Uncertainty of a Date header: it has whole seconds, and servers cache it for one more. */
const CLOCK_UNCERTAINTY_MS = 1500;

export interface ChosenSource {
  readonly source: PulledSource;
  readonly settings: SourceSettings;
  readonly timeoutMs: number;
  /** Null to measure the offset. */
  readonly clockAheadMs: number | null;
}

export interface PullComponents {
  readonly env: (name: string) => string | undefined;
  readonly wallNowMs: () => number;
  /** Starts a timer and returns a function that cancels it. */
  readonly after: (ms: number, callback: () => void) => () => void;
}

export const sourceTitleOf = ({ source, settings }: ChosenSource): string => `${source.name} ${settings.from}`;

export const formatClockOffset = (aheadMs: number): string =>
  `its clock is ${formatDuration(Math.round(Math.abs(aheadMs) / 1000) * 1000)} ${aheadMs > 0 ? 'ahead of' : 'behind'} this machine's`;

interface Session {
  readonly context: SourceContext;
  readonly secrets: readonly string[];
  reasonOf(error: unknown): string;
}

async function withSession<T>(chosen: ChosenSource, { env, after }: PullComponents, work: (session: Session) => Promise<T>): Promise<T> {
  const deadline = new AbortController();
  const { signal } = deadline;
  const timedOut = new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
  const timers = [after(chosen.timeoutMs, () => deadline.abort())];
  const wait = (ms: number): Promise<void> => Promise.race([timedOut, new Promise<void>((resolve) => timers.push(after(ms, resolve)))]);
  const secrets = chosen.source.secrets.flatMap((name) => env(name) ?? []);
  const reasonOf = (error: unknown): string => {
    if (signal.aborted) return `too slow: did not finish within ${formatDuration(chosen.timeoutMs)} (timeout)`;
    return error instanceof ZodError
      ? `the response is not a valid ${chosen.source.name} response`
      : safeText((error as Error).message, secrets);
  };
  try {
    return await work({
      context: { settings: chosen.settings, env, signal, request: (sourceRequest) => requestSource(sourceRequest, { signal, wait }) },
      secrets,
      reasonOf,
    });
  } finally {
    for (const cancel of timers) cancel();
  }
}

async function probe(source: PulledSource, { context, reasonOf }: Session, wallNowMs: () => number): Promise<Result<number>> {
  try {
    const sentMs = wallNowMs();
    const sourceMs = await source.check(context);
    const halfTripMs = (wallNowMs() - sentMs) / 2;
    const aheadMs = Math.round(sourceMs - sentMs - halfTripMs);
    return ok(Math.abs(aheadMs) > CLOCK_UNCERTAINTY_MS + halfTripMs ? aheadMs : 0);
  } catch (error) {
    return fail({ code: 'QUILT_SOURCE', message: reasonOf(error) });
  }
}

/** Returns how far the source's clock is ahead (0 if within the measurement error), or why the source does not work. */
export const checkSource = (chosen: ChosenSource, components: PullComponents): Promise<Result<number>> =>
  withSession(chosen, components, (session) => probe(chosen.source, session, components.wallNowMs));

/** `run` is in Unix time, by the coordinator's clock. */
export function pullSource(chosen: ChosenSource, run: TimeSpan, components: PullComponents): Promise<MetricSourceData> {
  return withSession(chosen, components, async (session) => {
    const { context, secrets, reasonOf } = session;
    const probed = await probe(chosen.source, session, components.wallNowMs);
    if (!probed.ok)
      return { source: sourceTitleOf(chosen), series: [], markers: [], missing: probed.problems.map(({ message }) => gapOf(message)) };
    const aheadMs = chosen.clockAheadMs ?? probed.value;
    const span = { fromMs: Math.round(run.fromMs + aheadMs), toMs: Math.round(run.toMs + aheadMs) };
    const findings = beginReading(sourceTitleOf(chosen), span, secrets);
    if (chosen.clockAheadMs === null && aheadMs !== 0)
      findings.reportGap(`${formatClockOffset(aheadMs)}: its timestamps were corrected by that offset (clockAhead)`);
    const failures = new Map<string, string[]>();
    const runStep = (name: string, work: () => Promise<void>): Promise<void> =>
      work().catch((error) => {
        const reason = reasonOf(error);
        failures.set(reason, [...(failures.get(reason) ?? []), name]);
      });
    await runStep('the remaining data', () => chosen.source.pull({ ...context, span, findings, runStep }));
    for (const [reason, names] of failures) {
      const nameList = names.join(', ');
      findings.reportGap(reason === NO_DATA_MESSAGE ? `no samples of ${nameList} during the run` : `${reason}; missing: ${nameList}`);
    }
    const reading = findings.end();
    if (failures.size > 0 || reading.series.length + reading.markers.length > 0) return reading;
    return { ...reading, missing: [gapOf(NO_DATA_MESSAGE), ...reading.missing] };
  });
}
