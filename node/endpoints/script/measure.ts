// Implements `user.measure`, which times an operation of a client that the script brings, such as gRPC or MQTT. The target
// allowlist, the backlog and the delivery account apply as they do to a request. Such a client has no kernel timestamps, so
// a stall of the worker stays in the latency and is recorded as its uncertainty.

import type { TimerEntry } from '../../base/clock.ts';
import { hostPortOf } from '../../base/host-port.ts';
import { networkCause, networkFields } from '../../base/network-cause.ts';
import type { PathPoint, TimedWait } from '../../protocols/clients/critical-path.ts';
import { OVERDUE_MS_MIN, RecentMaxLatency } from '../../protocols/http/recent-max-latency.ts';
import { UNANSWERED } from '../../stats/metrics/builtin-metrics.ts';
import { createDelaySeries } from '../../stats/metrics/generator-delay.ts';
import { createOperationSeries } from '../../stats/metrics/operation-metrics.ts';
import type { Recorder } from '../../stats/stats-types.ts';
import type { ScriptGroup } from './group.ts';
import { type MeasureOptions, TargetError } from './public.ts';
import { Routes } from './routes.ts';
import { durationMs, isCounted, type Resource, type ScriptSession, userLeft } from './session.ts';

const createRoute = (recorder: Recorder, name: string) => ({
  name,
  ...createOperationSeries(recorder, { name }),
  delays: createDelaySeries(recorder, 'operation_duration', name),
  recentMaxLatency: new RecentMaxLatency(),
});
type OperationRoute = ReturnType<typeof createRoute>;

const createRoutes = (group: ScriptGroup): Routes<OperationRoute> => new Routes(group, createRoute);

/** A loop over operations that complete at once lets other users run after this many. */
const OPERATIONS_PER_YIELD = 64;

/** These come from mistakes in code. The TypeError with which Node's own fetch reports a network failure has a cause. */
const isMistake = (error: unknown): boolean =>
  error instanceof ReferenceError || ((error instanceof TypeError || error instanceof RangeError) && error.cause === undefined);

class Operation<Result> implements Resource {
  readonly settled = Promise.withResolvers<Result>();
  readonly #session: ScriptSession;
  readonly #route: OperationRoute;
  readonly #address: string;
  readonly #start: PathPoint;
  readonly #timeoutMs: number;
  #timeoutAtMs: number;
  #controller: AbortController | null = null;
  /** Null once the operation has ended. */
  #deadline: TimerEntry | null;

  constructor(session: ScriptSession, route: OperationRoute, address: string, timeoutMs: number) {
    this.#session = session;
    this.#route = route;
    this.#address = address;
    this.#start = session.path.point();
    this.#timeoutMs = timeoutMs;
    const certainBacklogMs = this.#start.backlogMs - session.uncertainBacklogMsOf(this.#start);
    this.#timeoutAtMs = this.#start.atMs - certainBacklogMs + timeoutMs;
    this.#deadline = this.#atDeadline(() => this.#extend());
  }

  #atDeadline(callback: () => void): TimerEntry {
    const { group, leaveByMs } = this.#session;
    const { clock } = group.context;
    return leaveByMs < this.#timeoutAtMs ? clock.at(leaveByMs, () => this.#expire()) : clock.at(this.#timeoutAtMs, callback, 'timeout');
  }

  /** The client makes no progress while the worker is stalled, so it gets that time once more. */
  #extend(): void {
    const { uncertaintyMs } = this.#waitSoFar();
    if (uncertaintyMs === 0) return this.#expire();
    this.#timeoutAtMs += uncertaintyMs;
    this.#deadline = this.#atDeadline(() => this.#expire());
  }

  #waitSoFar(): TimedWait {
    return this.#session.path.waitSince(this.#start);
  }

  async start(operation: (signal: AbortSignal) => Result | PromiseLike<Result>): Promise<void> {
    // A signal costs more than the rest of an operation, so only a function that declares the parameter gets one.
    if (operation.length > 0) this.#controller = new AbortController();
    this.#session.group.operationsInFlight++;
    let result: Result;
    try {
      result = await operation(this.#controller?.signal as AbortSignal);
    } catch (error) {
      return this.#end() ? this.settled.reject(this.#errorOf(error)) : undefined;
    }
    if (!this.#end()) return;
    this.#record(true, true);
    this.settled.resolve(result);
  }

  /** Returns false if the operation has already ended. */
  #end(): boolean {
    if (this.#deadline === null) return false;
    this.#session.group.context.clock.cancel(this.#deadline);
    this.#deadline = null;
    this.#session.group.operationsInFlight--;
    this.#session.release(this);
    this.#session.resume(this.#start);
    return true;
  }

  #record(isOk: boolean, hasDuration: boolean, outcome = 'succeeded'): void {
    const { trace } = this.#session.group.context;
    const { name, duration, delays, count, failed, recentMaxLatency } = this.#route;
    const { endMs, latencyMs, uncertaintyMs } = this.#waitSoFar();
    count.add(1, latencyMs);
    failed.add(!isOk, 1, latencyMs);
    if (hasDuration) {
      duration.record(latencyMs);
      delays.record(endMs - latencyMs - this.#start.dueMs, uncertaintyMs, latencyMs);
    }
    if (isOk) recentMaxLatency.record(endMs - this.#start.atMs, endMs);
    trace?.({
      kind: 'state',
      protocol: 'script',
      text: `${name} at ${this.#address}: ${outcome} after ${Math.round(latencyMs)} ms`,
    });
    this.#session.account(isOk, this.#route);
  }

  #fail(cause: string, detail: string, fields = {}): TargetError {
    const { name } = this.#route;
    // A refused connection fails fast and would distort the latency.
    this.#record(false, cause !== 'connect-refused', 'failed');
    return this.#session.fail(cause, `${name} at ${this.#address}: ${detail}`, { ...fields, address: this.#address, request: name });
  }

  #errorOf(thrown: unknown): unknown {
    if (thrown instanceof TargetError) this.#record(false, true, 'failed');
    if (isCounted(thrown) || isMistake(thrown)) return thrown;
    const outer: NodeJS.ErrnoException = thrown instanceof Error ? thrown : new Error(String(thrown));
    const error = outer.code === undefined && outer.cause instanceof Error ? (outer.cause as NodeJS.ErrnoException) : outer;
    const { side, cause } = networkCause(error);
    if (side === 'generator') return this.#session.generatorFailed(cause, `${this.#route.name}: ${error.message}`);
    const failure = this.#fail(typeof error.code === 'number' ? `code-${error.code}` : cause, error.message, networkFields(error));
    return Object.assign(failure, { cause: thrown });
  }

  #expire(): void {
    if (!this.#end()) return;
    const { endMs, latencyMs, uncertaintyMs } = this.#waitSoFar();
    const waited = `${Math.round(latencyMs)} ms`;
    const certainMs = endMs - this.#start.atMs - uncertaintyMs;
    const isTimeout = endMs >= this.#timeoutAtMs;
    if (!isTimeout && this.#route.recentMaxLatency.recordInterruption(certainMs, this.#session.context.leaving) === 'unanswered')
      this.#fail(UNANSWERED, `no response in ${waited}, then the endpoint stopped`);
    else if (!isTimeout) this.#route.interrupted.add(1, latencyMs);
    const error = isTimeout ? this.#fail('timeout', `no response within ${waited}`) : userLeft();
    this.settled.reject(error);
    this.#controller?.abort(error);
  }

  get firstWait(): Resource['firstWait'] {
    return this.#route.recentMaxLatency.ms === 0 ? { route: this.#route, timeoutMs: this.#timeoutMs } : null;
  }

  isOverdue(nowMs: number): boolean {
    return nowMs - this.#start.atMs > this.#route.recentMaxLatency.overdueAfterMs(OVERDUE_MS_MIN);
  }

  leave(byMs: number): void {
    const { clock } = this.#session.group.context;
    if (byMs <= clock.nowMs()) return this.#expire();
    if (this.#deadline === null || this.#deadline.atMs <= byMs) return;
    clock.cancel(this.#deadline);
    this.#deadline = clock.at(byMs, () => this.#expire());
  }

  close(byMs: number): Promise<unknown> {
    this.leave(byMs);
    return Promise.allSettled([this.settled.promise]);
  }
}

export async function measure<Result>(
  session: ScriptSession,
  name: string,
  options: MeasureOptions,
  operation: (signal: AbortSignal) => Result | PromiseLike<Result>,
): Promise<Result> {
  if (typeof options?.target !== 'string' || typeof operation !== 'function')
    throw new TypeError("measure needs a name, a target and a function: user.measure('name', { target: 'host:port' }, () => ...)");
  if (++session.operationCount % OPERATIONS_PER_YIELD === 0) await session.waitUntil(session.dueMs());
  if (!session.isActive) return session.refuse();
  const { target, tags, timeout } = options;
  session.admit(target);
  const route = session.group.service(createRoutes).get(name, 'given', '', tags);
  const timeoutMs = timeout === undefined ? session.group.context.options.timeout : durationMs(timeout);
  const pending = new Operation<Result>(session, route, hostPortOf(target) ?? target, timeoutMs);
  session.hold(pending);
  session.expectResponse(pending.firstWait?.timeoutMs ?? route.recentMaxLatency.overdueAfterMs(OVERDUE_MS_MIN));
  void pending.start(operation);
  return pending.settled.promise;
}
