// Creates and removes meetings through the target's API, with a rate limit and a few attempts per call. A meeting that
// this worker has already created is never created again. If a meeting cannot be created, the request fails with an
// actionable message (exit 100). If one cannot be removed, the failure is counted and the others are still removed.

import { type RunValues, withValueSource } from '../../api/value-source.ts';
import { exponentialBackoffMs } from '../../base/backoff.ts';
import type { Clock } from '../../base/clock.ts';
import type { ErrorFields } from '../../base/error-fields.ts';
import type { FileReader } from '../../base/file-reader.ts';
import type { Redactor } from '../../base/redactor.ts';
import { createRng } from '../../base/rng.ts';
import type { Trace } from '../../base/trace/trace.ts';
import type { MeetingFacts } from '../../plan/plan-types.ts';
import type { RunSettings } from '../../plan/run-settings.ts';
import type { MeetingCall } from '../../plan/scenario-types.ts';
import { isCookieName, type TemplateValues } from '../../plan/template.ts';
import { type CompiledRequest, compileRequest } from '../../protocols/http/compile-request.ts';
import { type CookieJar, createCookieJar } from '../../protocols/http/cookies.ts';
import { DESTINATION_CAUSES } from '../../protocols/http/destination.ts';
import { HttpSession } from '../../protocols/http/http-session.ts';
import { ResponseDescriptions } from '../../protocols/http/request-error.ts';
import { loadConnectionSettings } from '../../protocols/http/transport/connection-settings.ts';
import { createHttpTransport, type HttpTransport } from '../../protocols/http/transport/transport.ts';
import { SessionSecrets } from './session-secrets.ts';

export interface ProvisionInit {
  /** The calls for one meeting, in order. */
  readonly calls: readonly MeetingCall[];
  readonly clock: Clock;
  readonly admitTarget: (url: string) => void;
  /** Returns the template values for one meeting's calls. */
  readonly valuesOf: (meeting: number) => TemplateValues;
  readonly runValues: RunValues;
  readonly redactor: Redactor;
  /** Names of the values of a meeting that are secret. */
  readonly secretCaptures: readonly string[];
  readonly signal: AbortSignal;
  readonly readFile: FileReader;
  readonly trace?: Trace | undefined;
  readonly settings: RunSettings;
  /** A request was sent but not answered, so the target may have carried it out. */
  readonly onUnanswered?: ((meeting: number, problem: string) => void) | undefined;
}

/** Maximum concurrent calls, so that requests do not pile up at a slow API. */
const CONCURRENT_MAX = 20;
const ATTEMPTS_MAX = 4;
const RETRY_MS_FIRST = 250;

type CallOutcome =
  | { readonly facts: MeetingFacts }
  | { readonly problem: string; readonly isFinal: boolean; readonly retryAfterMs: number; readonly accepted?: MeetingFacts };

/** The state that the calls for one meeting share. */
interface Sequence {
  readonly meeting: number;
  readonly captured: Record<string, string>;
  readonly cookies: CookieJar;
}

/** As the first problem of a call, these mean that its status was as expected. Another attempt would create another meeting. */
const CONTENT_CAUSES = /^(check-failed:|capture-failed:|body-unreadable$)/;

const FINAL_CAUSES = ['cannot-render', 'missing-cookie', 'target-refused', 'redirect-refused', 'redirect-limit', ...DESTINATION_CAUSES];
const UNANSWERED_CAUSES: readonly string[] = ['timeout', 'reset', 'status-502', 'status-504'];
/** These methods create nothing (RFC 9110, section 9.2.1). */
const SAFE_METHODS: readonly string[] = ['GET', 'HEAD'];

const STOPPED = { problem: 'stopped', isFinal: true, retryAfterMs: 0 };

/** `stopsAtFailure` is set for provisioning, which ends at the first failure. Teardown continues. */
export function createProvisioner(init: ProvisionInit, stopsAtFailure: boolean) {
  const callers = init.calls.map((call) => createCaller(init, call));
  const created = new Map<number, MeetingFacts>();

  const callOne = async (meeting: number): Promise<CallOutcome> => {
    const existing = created.get(meeting);
    if (existing !== undefined) return { facts: existing };
    // Meetings belong to different users, so no state carries over from the previous meeting.
    const sequence: Sequence = { meeting, captured: {}, cookies: createCookieJar() };
    const facts = { meeting, values: sequence.captured };
    let failure: CallOutcome | null = null;
    for (const [index, { perform }] of callers.entries()) {
      const outcome = await perform(sequence);
      Object.assign(sequence.captured, ('facts' in outcome ? outcome.facts : outcome.accepted)?.values);
      if ('facts' in outcome) continue;
      if (stopsAtFailure) return index > 0 ? { ...outcome, accepted: facts } : outcome;
      failure ??= outcome;
    }
    if (stopsAtFailure) created.set(meeting, facts);
    return failure ?? { facts };
  };

  return {
    /**
     * Makes the calls for every meeting, and calls `onDone` after each success. No call starts while `isHalted` returns true.
     * Resolves to the number of failures and the first one's message.
     */
    async callAll(meetings: readonly number[], onDone: (facts: MeetingFacts) => void, isHalted = (): boolean => false) {
      /** Failed calls that the target accepted, with the values that could be captured. */
      const accepted: MeetingFacts[] = [];
      const queue = [...meetings];
      let failures = 0;
      let message = null as string | null;
      const work = async (): Promise<void> => {
        for (let meeting = queue.shift(); meeting !== undefined && !isHalted(); meeting = queue.shift()) {
          const outcome = await callOne(meeting);
          if ('facts' in outcome) onDone(outcome.facts);
          else {
            failures++;
            if (outcome.accepted !== undefined) accepted.push(outcome.accepted);
            message ??= `meeting ${meeting}: ${outcome.problem}`;
            if (stopsAtFailure) queue.length = 0;
          }
        }
      };
      await Promise.all(Array.from({ length: Math.min(CONCURRENT_MAX, queue.length) }, work));
      return { failures, message, accepted };
    },
    close: async () => void (await Promise.all(callers.map(({ close }) => close()))),
  };
}

/** Prepares one of the calls, with its own connections and rate limit. */
function createCaller(init: ProvisionInit, options: MeetingCall) {
  const { clock, admitTarget, signal, readFile } = init;
  const { method, timeout: timeoutMs, expect, rate, json } = options;
  // An empty `json:` means no body here.
  const call = compileRequest({ ...options, json: json ?? undefined }, { method, timeoutMs, expect, keepsBodyStart: true, readFile });
  const connectionsMax = CONCURRENT_MAX;
  const link = loadConnectionSettings(options, readFile, { settings: init.settings });
  const shared = { connections: 'shared', connectionsMax, keepAlive: true, link } as const;
  const transport = createHttpTransport({ ...shared, clock, admitTarget, timeoutMs, metrics: null, trace: init.trace });
  let nextAtMs = 0;

  const awaitRateSlot = async (): Promise<void> => {
    const atMs = Math.max(clock.nowMs(), nextAtMs);
    nextAtMs = atMs + 1000 / rate;
    await clock.until(atMs, signal);
  };
  const perform = async (sequence: Sequence): Promise<CallOutcome> => {
    let outcome: CallOutcome = STOPPED;
    for (let attempt = 0; attempt < ATTEMPTS_MAX && !signal.aborted; attempt++) {
      if (attempt > 0)
        await clock.until(clock.nowMs() + Math.max(outcome.retryAfterMs, exponentialBackoffMs(RETRY_MS_FIRST, attempt)), signal);
      await awaitRateSlot();
      if (signal.aborted) break;
      outcome = await callOnce(init, { call, options, transport }, sequence);
      if ('facts' in outcome || outcome.isFinal) break;
    }
    return outcome;
  };
  return { perform, close: transport.close };
}

async function callOnce(
  init: ProvisionInit,
  { call, options, transport }: { call: CompiledRequest; options: MeetingCall; transport: HttpTransport },
  { meeting, captured: earlier, cookies }: Sequence,
): Promise<CallOutcome> {
  const { clock, signal, redactor } = init;
  const known = { ...init.valuesOf(meeting) };
  for (const [name, value] of Object.entries(earlier)) known[`captured.${name}`] = value;
  const secrets = new SessionSecrets(redactor);
  const noteValue = (key: string, value: string, isCandidate?: boolean): void => {
    const isSecret = isCookieName(key) || init.secretCaptures.includes(key.replace(/^(?:captured|meeting)\./, ''));
    if (isSecret) secrets.set(key, value, isCandidate);
  };
  const problems: { readonly cause: string; readonly example: string }[] = [];
  const recordProblem = (cause: string, example: string, fields?: ErrorFields): void => {
    const masked = redactor.text(example);
    problems.push({ cause, example: masked });
    const isUnanswered = UNANSWERED_CAUSES.includes(cause) && fields?.stage !== 'connect';
    if (isUnanswered && !SAFE_METHODS.includes(call.method)) init.onUnanswered?.(meeting, masked);
  };
  const values = withValueSource({ ...known }, init.runValues, { noteValue, reportGeneratorError: recordProblem }, [meeting]);
  for (const [key, value] of Object.entries(values)) noteValue(key, value);
  const session = new HttpSession(
    transport,
    { values, redactor, noteValue, fail: recordProblem, reportGeneratorError: recordProblem, signal, rng: createRng(meeting) },
    cookies,
  );
  const abortCall = (): void => session.leaveBy(clock.nowMs());
  signal.addEventListener('abort', abortCall, { once: true });
  // Messages concern one meeting, so they name the actual URL.
  const name = options.name ?? `${call.method} ${call.url.render(known) ?? options.url}`;
  const outcome = await session.perform({ ...call, name, descriptions: new ResponseDescriptions() }, clock.nowMs());
  signal.removeEventListener('abort', abortCall);
  secrets.release();
  const [problem] = problems;
  // A call that was redirected may have created its meeting, even if the page after it fails.
  const mayHaveCreated = session.hasFollowedRedirect && !SAFE_METHODS.includes(call.method);
  if (problem !== undefined && (mayHaveCreated || CONTENT_CAUSES.test(problem.cause))) {
    const found = call.captures
      .filter(({ key }) => session.captured[key])
      .map(({ name: captureName, key }) => [captureName, session.captured[key]]);
    return { problem: problem.example, isFinal: true, retryAfterMs: 0, accepted: { meeting, values: Object.fromEntries(found) } };
  }
  if (problem !== undefined) return { problem: problem.example, isFinal: isFinal(problem.cause), retryAfterMs: session.retryAfterMs };
  if (outcome !== 'ok') return STOPPED;
  const captured = call.captures.map(({ name: captureName, key }) => [captureName, session.captured[key] ?? '']);
  return { facts: { meeting, values: Object.fromEntries(captured) } };
}

/** Returns whether a retry would fail the same way, because the scenario is wrong. */
function isFinal(cause: string): boolean {
  const status = /^status-(\d+)$/.exec(cause)?.[1];
  // Client errors are not retried, except 429 (too many requests) and 408 (request timeout).
  if (status !== undefined) return Number(status) < 500 && status !== '429' && status !== '408';
  return FINAL_CAUSES.includes(cause);
}
