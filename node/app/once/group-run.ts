// Runs the one endpoint of a group in `run --once`, and decides from what the endpoint reports whether it succeeded.

import type { EndpointType, OncePlan } from '../../api/endpoint.ts';
import type { ErrorFields } from '../../base/error-fields.ts';
import type { TraceEvent } from '../../base/trace/trace.ts';
import type { PlannedSession } from '../../plan/plan-types.ts';
import { type RunningSession, type SessionScope, startSession } from '../../runtime/worker/endpoint-session.ts';
import { claimError, type WorkerGroup } from '../../runtime/worker/group.ts';
import type { Series } from '../../stats/stats-types.ts';
import type { GroupResult, OnceEvent } from './events.ts';

export class GroupRun {
  readonly name: string;
  readonly plan: OncePlan<unknown>;
  /** The reason why the group cannot run on this machine. */
  prepareFailure: string | null = null;
  readonly #type: string;
  readonly #report: (event: OnceEvent) => void;
  readonly #settled = Promise.withResolvers<void>();
  readonly #ended = Promise.withResolvers<void>();
  /** Resolves when the endpoint has joined, reported an error or ended. */
  readonly settled = this.#settled.promise;
  readonly ended = this.#ended.promise;
  readonly #counts = { sent: 0, received: 0, checksPassed: 0, checksFailed: 0, errors: 0 };
  #group: WorkerGroup | null = null;
  /** Null before the start and after the end. */
  #running: RunningSession | null = null;
  #isLeaving = false;
  #hasJoined = false;
  #firstFailure: string | null = null;

  constructor(name: string, type: EndpointType, plan: OncePlan<unknown>, report: (event: OnceEvent) => void) {
    this.name = name;
    this.plan = plan;
    this.#type = type.type;
    this.#report = report;
  }

  get hasJoined(): boolean {
    return this.#hasJoined;
  }

  readonly trace = (event: TraceEvent): void => {
    if (event.kind === 'message') this.#counts[event.direction]++;
    if (event.kind === 'check') this.#counts[event.passed ? 'checksPassed' : 'checksFailed']++;
    if (event.kind === 'check' && !event.passed) this.#firstFailure ??= `check failed: ${event.name}`;
    this.#report(event);
  };

  start(scope: SessionScope, session: PlannedSession): void {
    this.#group = scope.group;
    this.#report({ kind: 'endpoint', state: 'started' });
    const onRequestEnd = (name: string, url: string): void => this.#report({ kind: 'request-end', name, url });
    this.#running = startSession({ ...scope, group: this.#observed(scope.group), onRequestEnd }, session, scope.timers.nowMs(), () => {
      this.#running = null;
      this.#report({ kind: 'endpoint', state: 'ended' });
      this.#settled.resolve();
      this.#ended.resolve();
    });
  }

  /** Resolves when the endpoint has ended. `failure` makes an endpoint that is still running fail with that reason. */
  async leave(failure: string | null, graceMs: number): Promise<void> {
    if (this.#running === null) return;
    if (!this.#isLeaving) {
      this.#isLeaving = true;
      this.#firstFailure ??= failure;
      this.#report({ kind: 'endpoint', state: 'leaving' });
      this.#running.leave('leave', graceMs);
    }
    await this.ended;
  }

  /** Returns true if an exception that nothing caught comes from this group's script. */
  claimError(error: unknown): boolean {
    return this.#group !== null && claimError([this.#observed(this.#group)], error);
  }

  /** `series` holds the metrics of the whole run. */
  result(series: readonly Series[]): GroupResult {
    const reason = this.#failure(series);
    return { kind: 'result', type: this.#type, outcome: reason === null ? 'passed' : 'failed', reason, ...this.#counts };
  }

  #failure(series: readonly Series[]): string | null {
    const { notJoined = 'the endpoint did not join', requires } = this.plan;
    if (this.prepareFailure !== null) return `it cannot be tried on this machine: ${this.prepareFailure}`;
    if (this.#group === null) return 'the endpoint was not started';
    if (this.#firstFailure !== null) return this.#firstFailure;
    if (!this.#hasJoined) return notJoined;
    if (this.#group.load.failed > 0) return 'the target disconnected the endpoint';
    if (requires === undefined) return null;
    const groupSeries = series.filter(({ metric, tags }) => metric === requires.metric && tags.group === this.name);
    return groupSeries.some(({ data }) => (data.kind === 'rate' ? data.pass > 0 : data.kind === 'trend' && data.count > 0))
      ? null
      : requires.problem;
  }

  /** The worker counts the errors and the join of an endpoint in its group. This copy reports them as events instead. */
  #observed(group: WorkerGroup): WorkerGroup {
    const onError =
      (side: 'target' | 'generator') =>
      (cause: string, text: string, { request }: ErrorFields = {}): void => {
        this.#counts.errors++;
        this.#firstFailure ??= `${cause}: ${text}`;
        this.#report({ kind: 'error', side, cause, text, request });
        this.#settled.resolve();
      };
    const onJoined = (): void => {
      this.#hasJoined = true;
      this.#report({ kind: 'endpoint', state: 'joined' });
      this.#settled.resolve();
    };
    // By its index, the endpoint could fall into a small part of the group that is offline.
    const largestPart = group.parts.reduce((largest, part) => (part.share > largest.share ? part : largest));
    return {
      ...group,
      reportTargetError: onError('target'),
      reportGeneratorError: onError('generator'),
      partOf: () => ({ ...largestPart, joinDuration: { record: onJoined } }),
    };
  }
}
