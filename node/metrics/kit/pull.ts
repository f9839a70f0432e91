// Queries one source for the time range of one run, within its timeout. It never fails: errors become gaps next to the
// data received so far. Swarm time is mapped to wall-clock time at T0, using the coordinator's clock. The source's
// clock offset is either configured or measured now against this machine.

import { ZodError } from 'zod';
import { formatDuration } from '../../base/duration.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import type { SourceReading } from '../../report/analysis/types.ts';
import type { PulledSource, SourceContext, SourceSettings, Span } from '../metric.ts';
import { ask } from './ask.ts';
import { beginReading, gapOf, NOTHING, safeText } from './reading.ts';

/** Uncertainty of a Date header: it has whole seconds, and servers cache it for one more. */
const CLOCK_DOUBT_MS = 1500;

export interface ChosenSource {
  readonly source: PulledSource;
  readonly settings: SourceSettings;
  readonly timeoutMs: number;
  /** Null to measure the offset. */
  readonly clockAheadMs: number | null;
}

export interface PullComponents {
  readonly variable: (name: string) => string | undefined;
  readonly wallNowMs: () => number;
  /** Starts a timer and returns a function that cancels it. */
  readonly after: (ms: number, callback: () => void) => () => void;
}

export const titleOf = ({ source, settings }: ChosenSource): string => `${source.name} ${settings.from}`;

export const clockWords = (aheadMs: number): string =>
  `its clock is ${formatDuration(Math.round(Math.abs(aheadMs) / 1000) * 1000)} ${aheadMs > 0 ? 'ahead of' : 'behind'} this machine's`;

interface Session {
  readonly context: SourceContext;
  readonly secrets: readonly string[];
  reasonOf(error: unknown): string;
}

async function inSession<T>(chosen: ChosenSource, { variable, after }: PullComponents, work: (session: Session) => Promise<T>): Promise<T> {
  const deadline = new AbortController();
  const { signal } = deadline;
  const timeUp = new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
  const timers = [after(chosen.timeoutMs, () => deadline.abort())];
  const wait = (ms: number): Promise<void> => Promise.race([timeUp, new Promise<void>((resolve) => timers.push(after(ms, resolve)))]);
  const secrets = chosen.source.secrets
    .flatMap((name) => variable(name) ?? [])
    .flatMap((text) => [text, Buffer.from(text).toString('base64')]);
  const reasonOf = (error: unknown): string => {
    if (signal.aborted) return `too slow: did not finish within ${formatDuration(chosen.timeoutMs)} (timeout)`;
    return error instanceof ZodError
      ? `the response is not a valid ${chosen.source.name} response`
      : safeText((error as Error).message, secrets);
  };
  try {
    return await work({
      context: { settings: chosen.settings, variable, signal, ask: (question) => ask(question, { signal, wait }) },
      secrets,
      reasonOf,
    });
  } finally {
    for (const cancel of timers) cancel();
  }
}

async function greet(source: PulledSource, { context, reasonOf }: Session, wallNowMs: () => number): Promise<Result<number>> {
  try {
    const askedMs = wallNowMs();
    const theirsMs = await source.check(context);
    const halfTripMs = (wallNowMs() - askedMs) / 2;
    const aheadMs = Math.round(theirsMs - askedMs - halfTripMs);
    return ok(Math.abs(aheadMs) > CLOCK_DOUBT_MS + halfTripMs ? aheadMs : 0);
  } catch (error) {
    return fail({ code: 'QUILT_SOURCE', message: reasonOf(error) });
  }
}

/** Returns how far the source's clock is ahead (0 if within the measurement error), or why the source does not work. */
export const checkSource = (chosen: ChosenSource, components: PullComponents): Promise<Result<number>> =>
  inSession(chosen, components, (session) => greet(chosen.source, session, components.wallNowMs));

/** `run` is in Unix time, by the coordinator's clock. */
export function pullSource(chosen: ChosenSource, run: Span, components: PullComponents): Promise<SourceReading> {
  return inSession(chosen, components, async (session) => {
    const { context, secrets, reasonOf } = session;
    const greeted = await greet(chosen.source, session, components.wallNowMs);
    if (!greeted.ok)
      return { source: titleOf(chosen), series: [], markers: [], missing: greeted.problems.map(({ message }) => gapOf(message)) };
    const aheadMs = chosen.clockAheadMs ?? greeted.value;
    const span = { fromMs: Math.round(run.fromMs + aheadMs), toMs: Math.round(run.toMs + aheadMs) };
    const findings = beginReading(titleOf(chosen), span, secrets);
    if (chosen.clockAheadMs === null && aheadMs !== 0)
      findings.lack(`${clockWords(aheadMs)}: its timestamps were corrected by that offset (clockAhead)`);
    const failures = new Map<string, string[]>();
    const part = (name: string, work: () => Promise<void>): Promise<void> =>
      work().catch((error) => {
        const reason = reasonOf(error);
        failures.set(reason, [...(failures.get(reason) ?? []), name]);
      });
    await part('the remaining data', () => chosen.source.pull({ ...context, span, findings, part }));
    for (const [reason, names] of failures) {
      const all = names.join(', ');
      findings.lack(reason === NOTHING ? `no samples of ${all} during the run` : `${reason}; missing: ${all}`);
    }
    const reading = findings.end();
    if (failures.size > 0 || reading.series.length + reading.markers.length > 0) return reading;
    return { ...reading, missing: [gapOf(NOTHING), ...reading.missing] };
  });
}
