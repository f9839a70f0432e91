// Runs one endpoint session: the endpoint is created when due, aborted at its planned leave or at a drain, and finished
// when run() resolves. The events that it reports (joined, failed, broken) are counted under its group. An endpoint
// that throws or exceeds its grace period has violated its contract, which is attributed to the generator and never to
// the target.

import type { Endpoint, EndpointContext, EndpointPartition, LeaveReason, SessionEvent } from '../../api/endpoint.ts';
import { ImpairedLink } from '../../api/impaired-link.ts';
import { startAfterTimerMs, type TimerEntry } from '../../base/clock.ts';
import type { ErrorFields } from '../../base/error-fields.ts';
import type { Redactor, SecretHolder } from '../../base/redactor.ts';
import { hashInts, keyedRng, type Rng } from '../../base/rng.ts';
import { isOrdinaryValue } from '../../base/secrets.ts';
import { type Culprit, callIdentifierOf, type HistorySource, type Identifier } from '../../base/trace/session-history.ts';
import { directionsOf, hasMildDelay, hasMildLoss, type Impairment } from '../../plan/impairment.ts';
import type { PlannedSession } from '../../plan/plan-types.ts';
import { type TemplateValues, VALUE_SOURCE } from '../../plan/template.ts';
import type { ClientHost, ClientSession, ClientStart } from '../../protocols/clients/types.ts';
import type { MediaHistory, MediaHistoryHost } from '../../protocols/media/history/media-history.ts';
import type { MeetingHost, MeetingMember } from '../../protocols/meetings/member.ts';
import type { MeetingCall } from '../../protocols/meetings/types.ts';
import type { WorkerMeetings } from '../../protocols/meetings/worker-meetings.ts';
import type { AttemptResponse, AttemptRoute, AttemptUnit } from '../../stats/attempt-rows.ts';
import type {
  AbandonedStay,
  Expectation,
  ExpectationOptions,
  ExpectationOwner,
  OpenExpectation,
  StreamPolicy,
} from '../../stats/delivery-account.ts';
import type { ScoredMedia } from '../../stats/session-rows.ts';
import { ClientSessions } from './client-sessions.ts';
import type { SampledSession } from './examples/draft.ts';
import type { GroupPart, WorkerGroup } from './group.ts';
import { SessionValueSource, type ShardIterations } from './iterations.ts';
import type { SessionState } from './session-counters.ts';
import { SessionSecrets } from './session-secrets.ts';
import type { Timers } from './timers.ts';

export interface RunningSession {
  readonly planned: PlannedSession;
  /** Asks the endpoint to leave. Only the first call has an effect. */
  readonly leave: (reason: LeaveReason, graceMs: number) => void;
  /** Asks the endpoint to leave once its work in flight is done, and in time to be gone within `graceMs`. */
  readonly handOver: (graceMs: number) => void;
  /** Reschedules the planned leave. */
  readonly leaveAt: (atMs: number) => void;
  /** Returns false if the endpoint is already leaving. */
  readonly cut: () => boolean;
  /** Reapplies the impairments after one has begun or ended. */
  readonly reimpair: () => void;
  /** Another session takes the place of this ended one, so the rest of its planned stay no longer counts as undelivered. */
  readonly replace: () => void;
}

/** State shared by all sessions of a claim. */
export interface SessionScope {
  readonly group: WorkerGroup;
  readonly timers: Timers;
  readonly partition: EndpointPartition;
  readonly iterations: ShardIterations;
  readonly seed: number;
  readonly runStartMs: number;
  readonly meetings?: WorkerMeetings | undefined;
  /** Returns the impairments that faults currently apply to a session. */
  readonly impairmentsOf: (planned: PlannedSession) => readonly Impairment[];
  /** Returns a new object, which the session then owns. */
  readonly valuesOf: (planned: PlannedSession) => TemplateValues;
  /** The user that started a client session. */
  readonly user?: SampledSession;
  /** The link that the client sessions of one user share. */
  readonly sharedLink?: () => ImpairedLink;
  /** The servers of the user that started a client session. */
  readonly userAddresses?: Record<string, string> | undefined;
  /** Receives each value that the session captures from an HTTP response with an expected status. */
  readonly onCapture?: ((name: string, value: string) => void) | undefined;
  /** Receives the name and the last URL of each HTTP request that has ended. */
  readonly onRequestEnd?: (name: string, url: string) => void;
}

/**
 * `completed` and `gave-up`: it ended by itself. `left`: its planned time was up. `drained`: the run ended gracefully.
 * `stopped`: its claim was handed over, or stopped at once.
 */
export type SessionEnd = 'completed' | 'gave-up' | 'left' | 'drained' | 'stopped';

/** Called once per session, when its endpoint has finished or been abandoned. */
export type OnSessionEnd = (planned: PlannedSession, end: SessionEnd) => void;

/** The part of a handover's grace period in which work may finish. The rest is for logging out and hanging up. */
const HANDOVER_WORK_FRACTION = 0.7;

/** Time beyond its grace period after which an endpoint is abandoned. Below Timing.stopMs, by which an owner must have stopped all load. */
const OVERSTAY_MS = 600;

/** Each history source stays in memory, although its call or socket may have ended. */
const EARLIER_SOURCES_MAX = 3;
/** A long journey is offered as healthy after this many requests, because hardly any gets to its end without an error. */
const HEALTHY_REQUESTS = 8;
/** A call with a lower score in any interval is no healthy example. */
const HEALTHY_SCORE_MIN = 3.5;
const OUTAGE_SCORE = 1;

/** The stream that every type with `session` events expects. */
const CONNECTION_STREAM = 'connection';

/**
 * A worker holds tens of thousands of these, so a session allocates only what its endpoint uses. Values, the random
 * generator and the signal are created lazily, and callbacks are created on each access instead of being stored.
 */
class EndpointSession implements RunningSession, ClientHost, MeetingHost, MediaHistoryHost, ExpectationOwner, SampledSession {
  readonly planned: PlannedSession;
  readonly dueMs: number;
  leaving: LeaveReason | null = null;
  leftAtMs = Number.POSITIVE_INFINITY;
  mediaHistory: MediaHistory | undefined;
  readonly #scope: SessionScope;
  readonly #onEnd: OnSessionEnd;
  #endpoint: Endpoint | null = null;
  #values: TemplateValues | null = null;
  #iterations: SessionValueSource | null = null;
  #secrets: SessionSecrets | null = null;
  #rng: Rng | null = null;
  #link: ImpairedLink | null = null;
  #serverAddresses: Record<string, string> | null = null;
  #controller: AbortController | null = null;
  /** Timer for the planned leave and, after that, for the end of the grace period. */
  #leaveTimer: TimerEntry;
  #graceMs: number;
  #handover: { readonly byMs: number; timer: TimerEntry | null } | null = null;
  #session: SessionState = 'none';
  #expectations: OpenExpectation | null = null;
  #connection: Expectation | null = null;
  #abandoned: readonly AbandonedStay[] | null = null;
  #clients: ClientSessions<RunningSession> | null = null;
  #latestSource: HistorySource | null = null;
  #earlierSources: HistorySource[] | null = null;
  #requestCount = 0;
  #isDegraded = false;
  #room: string | undefined;
  #isJoined = false;
  #hasFailed = false;
  #hasEnded = false;

  constructor(scope: SessionScope, planned: PlannedSession, dueMs: number, onEnd: OnSessionEnd) {
    this.#scope = scope;
    this.planned = planned;
    const nowMs = scope.timers.nowMs();
    this.dueMs = startAfterTimerMs(dueMs, nowMs);
    this.#part.startLateness.record(nowMs - dueMs);
    this.#onEnd = onEnd;
    this.#graceMs = scope.group.gracefulStopMs;
    this.#leaveTimer = this.#planLeave(this.stopAtMs);
  }

  get endpointIndex(): number {
    return this.planned.endpointIndex;
  }
  get sessionIndex(): number {
    return this.planned.sessionIndex;
  }
  get values(): Readonly<Record<string, string>> {
    if (this.#values === null) {
      const values = this.#scope.valuesOf(this.planned);
      // A client session gets the source of its user.
      this.#values = Object.assign(values, { [VALUE_SOURCE]: values[VALUE_SOURCE] ?? this.iterations });
      for (const name of this.#scope.group.secretNames) if (name in this.#values) this.noteValue(name, this.#values[name] as string);
    }
    return this.#values;
  }
  get iterations(): SessionValueSource {
    this.#iterations ??= new SessionValueSource(this.#scope.iterations, this);
    return this.#iterations;
  }
  get redactor(): Redactor {
    return this.#scope.group.redactor;
  }
  get rng(): Rng {
    const { groupIndex, endpointIndex, sessionIndex } = this.planned;
    this.#rng ??= keyedRng(this.#scope.seed, groupIndex, endpointIndex, sessionIndex);
    return this.#rng;
  }
  get impairedLink(): ImpairedLink {
    if (this.#link === null) {
      const { groupIndex, endpointIndex, sessionIndex } = this.planned;
      this.#link =
        this.#scope.sharedLink?.() ??
        new ImpairedLink(this.#scope.timers, hashInts(this.#scope.seed, groupIndex, endpointIndex, sessionIndex));
      this.reimpair();
    }
    return this.#link;
  }
  get tcpLink(): ImpairedLink | undefined {
    return this.#scope.group.hasTcpLinks ? this.impairedLink : undefined;
  }
  get serverAddresses(): Record<string, string> {
    this.#serverAddresses ??= this.#scope.userAddresses ?? {};
    return this.#serverAddresses;
  }
  get impairment(): ExpectationOwner['impairment'] {
    if (this.#link === null) return 'none';
    const directions = directionsOf(this.#impairments);
    if (directions.length === 0) return 'none';
    if (directions.some(({ loss }) => loss === 1)) return 'offline';
    return directions.every(hasMildLoss) && directions.every(hasMildDelay) ? 'mild' : 'degraded';
  }
  get #impairments(): Impairment[] {
    return [this.#part.impairment, ...this.#scope.impairmentsOf(this.planned)];
  }
  get #part(): GroupPart {
    return this.#scope.group.partOf(this.endpointIndex);
  }
  get partition(): EndpointPartition {
    return this.#scope.partition;
  }
  get stopAtMs(): number {
    return this.#scope.runStartMs + this.planned.stopMs;
  }
  get runStartMs(): number {
    return this.#scope.runStartMs;
  }
  get isHandingOver(): boolean {
    return this.#handover !== null;
  }
  get graceMs(): number {
    return this.#graceMs;
  }
  get signal(): AbortSignal {
    if (this.#controller === null) {
      this.#controller = new AbortController();
      if (this.leaving !== null) this.#controller.abort(this.leaving);
    }
    return this.#controller.signal;
  }
  get tags(): EndpointContext['tags'] {
    return this.#part.tags;
  }
  get keepsBodies(): boolean {
    return this.#scope.group.sampler?.context.options.bodies === true;
  }
  get addHistory(): EndpointContext['addHistory'] {
    return this.#scope.group.sampler && this.#addHistory;
  }
  get historySources(): HistorySource[] {
    return this.#latestSource === null ? [] : [this.#latestSource, ...(this.#earlierSources ?? [])];
  }
  get secrets(): SessionSecrets[] {
    return [this.#secrets ?? [], this.#scope.user?.secrets ?? []].flat();
  }
  get meetingName(): string | undefined {
    return this.#room ?? this.#values?.['meeting.id'] ?? this.#values?.['meeting.room'];
  }
  get isHealthy(): boolean {
    if (this.mediaHistory?.isDoubtful) return false;
    return this.#isJoined && !this.#hasFailed && !this.#isDegraded && !this.#abandoned?.length;
  }
  get fail(): EndpointContext['fail'] {
    return (cause, example, fields) => {
      this.countTargetError(cause, example, fields);
      this.#scope.group.sampler?.offerError(this, 'target', cause, example, fields);
    };
  }
  get reportGeneratorError(): EndpointContext['reportGeneratorError'] {
    return (cause, example) => {
      this.countGeneratorError(cause, example);
      this.#scope.group.sampler?.offerError(this, 'generator', cause, example);
    };
  }
  get joined(): EndpointContext['joined'] {
    return () => this.joinedAt(this.#scope.timers.nowMs());
  }
  get joinedAt(): (atMs: number) => void {
    return (atMs) => {
      if (this.#isJoined) return;
      this.#isJoined = true;
      this.#part.joinDuration.record(Math.max(0, atMs - this.dueMs));
    };
  }
  get disconnected(): EndpointContext['disconnected'] {
    return () => {
      this.#hasFailed = true;
      this.#isJoined = false;
    };
  }

  failWithCulprits(cause: string, example: string, culprits: () => readonly Culprit[]): void {
    this.countTargetError(cause, example);
    this.#scope.group.sampler?.offerError(this, 'target', cause, example, undefined, culprits);
  }

  /** It is sent to other nodes, so one that contains a secret is withheld. */
  callIdentifier(): Identifier | undefined {
    const identifier = callIdentifierOf(this.historySources);
    return identifier && this.redactor.name(identifier.value) === identifier.value ? identifier : undefined;
  }

  countTargetError(cause: string, example: string, fields?: ErrorFields): void {
    this.#hasFailed = true;
    this.#scope.group.sessions.hit(this.planned.meetingIndex);
    this.#scope.group.failingRows?.add(cause, this.planned.endpointIndex);
    this.#scope.group.reportTargetError(cause, example, fields);
  }

  countGeneratorError(cause: string, example: string): void {
    this.#hasFailed = true;
    this.#scope.group.reportGeneratorError(cause, example);
  }

  #addHistory(source: HistorySource): void {
    if (source === this.#latestSource) return;
    // Two sources often alternate, such as a socket and an HTTP client.
    if (this.#earlierSources?.[0] === source) this.#earlierSources[0] = this.#latestSource as HistorySource;
    else if (this.#latestSource !== null) {
      this.#earlierSources = this.historySources.filter((known) => known !== source);
      // The oldest source stays, because it is the login or the phone.
      if (this.#earlierSources.length > EARLIER_SOURCES_MAX) this.#earlierSources.splice(-2, 1);
    }
    this.#latestSource = source;
  }

  reportDegraded(): void {
    this.#isDegraded = true;
  }

  reportDuration(name: string, durationMs: number): void {
    const { sampler } = this.#scope.group;
    sampler?.offerDuration(this, name, durationMs);
    if (++this.#requestCount === HEALTHY_REQUESTS) sampler?.offerHealthy(this);
  }

  expect(stream: string, options?: ExpectationOptions): Expectation {
    const expectation = this.#part.account.expect(this, this.#expectations, stream, options);
    this.#expectations = expectation;
    // A client session may expect its connection before the first session event, which then reports on it.
    if (stream === CONNECTION_STREAM && this.#scope.user !== undefined) this.#connection ??= expectation;
    // A callback that runs after the end must not leave an expectation open forever.
    if (this.#hasEnded) expectation.finish();
    return expectation;
  }

  streamPolicy(stream: string): StreamPolicy | undefined {
    return this.#part.account.policies.get(stream);
  }

  session(event: SessionEvent): void {
    if (this.#hasEnded) return;
    const { group, timers } = this.#scope;
    const wasUp = this.#session === 'up';
    this.#session = group.sessions.step(this.#session, event, timers.nowMs());
    if (event === 'over') return this.#connection?.suspend();
    // An endpoint that is asked to leave in the middle of a handshake cancels it itself.
    if (event === 'lost' && this.leaving !== null && !this.#hasFailed) return;
    this.#connection ??= this.expect(CONNECTION_STREAM);
    if (event === 'lost' && wasUp) this.#connection.set(false);
    else this.#connection.attempt(event === 'up');
  }

  noteValue(name: string, value: string, isCandidate?: boolean): void {
    const { secretNames, ambiguousNames } = this.#scope.group;
    if (!secretNames.has(name) || (ambiguousNames.has(name) && isOrdinaryValue(name, value))) return;
    this.#ownSecrets.set(name, value, isCandidate);
    if (this.#hasEnded) this.#ownSecrets.release();
  }

  shareSecrets(holder: SecretHolder): void {
    this.#ownSecrets.holder = holder;
  }

  get #ownSecrets(): SessionSecrets {
    this.#secrets ??= new SessionSecrets(this.redactor, this.#scope.group.sampler && this.#scope.timers);
    return this.#secrets;
  }

  onCapture(name: string, value: string): void {
    this.#scope.onCapture?.(name, value);
  }

  countAttempt(unit: AttemptUnit, hasFailed: boolean, route?: AttemptRoute, response?: AttemptResponse, request = ''): void {
    if (response?.request !== undefined) this.#scope.onRequestEnd?.(request, response.request.origin + response.request.path);
    if (response !== undefined) this.#scope.group.backends.count(this.planned.endpointIndex, request, hasFailed, response);
    this.#scope.group.attempts.count(this.planned, unit, hasFailed, route, this.#iterations?.dataRow ?? this.planned.dataRow);
  }

  reportScore(media: ScoredMedia, score: number): void {
    this.#scope.group.sessions.scored(this.planned.meetingIndex, media, score);
    this.#offerScore(media, score);
  }

  openMediaHistory(History: typeof MediaHistory): MediaHistory | undefined {
    const { group, timers } = this.#scope;
    if (group.sampler === undefined || this.#hasEnded) return undefined;
    const { audio, pictures } = group.sampler.context.options;
    this.mediaHistory ??= new History({
      audio,
      pictures,
      nowMs: timers.nowMs,
      onUnusable: (media) => this.#offerScore(media, OUTAGE_SCORE),
    });
    return this.mediaHistory;
  }

  #offerScore(media: ScoredMedia, score: number): void {
    this.#isDegraded ||= score < HEALTHY_SCORE_MIN;
    this.#scope.group.sampler?.offerScore(this, media, score);
  }

  nameRoom(name: string): void {
    if (this.planned.meetingIndex >= 0) this.#room = name;
  }

  attendMeeting(call: MeetingCall): MeetingMember | null {
    return this.#scope.meetings?.attend(this.planned, this, this.#part.recorder, call) ?? null;
  }

  startClient(name: string, start: ClientStart): ClientSession {
    this.#clients ??= new ClientSessions({
      scope: this.#scope,
      user: this,
      startSession: (scope, dueMs, onEnd) => startSession({ ...this.#scope, ...scope, user: this }, this.planned, dueMs, onEnd),
    });
    return this.#clients.start(name, start, this.#leaveTimer.atMs);
  }

  replace(): void {
    if (this.#abandoned !== null) this.#part.account.shorten(this.#abandoned);
  }

  start(): void {
    const { group } = this.#scope;
    group.load.started++;
    group.sessions.attend(this.planned.meetingIndex, 1);
    for (const level of [group.load, group.workerLevels]) {
      level.active++;
      level.activePeak = Math.max(level.activePeak, level.active);
    }
    // A synchronous throw from create() or run() must behave like a rejection, because the owner has not registered
    // this session yet.
    this.#run().then(
      () => this.#end(),
      (error) => this.#onCrash(error),
    );
  }

  #run(): Promise<void> {
    try {
      if (this.#scope.group.takesRowPerSession && !this.iterations.next()) return Promise.resolve();
      this.#endpoint = this.#part.factory.create(this);
      const running = this.#endpoint.run();
      return this.#part.clients.size === 0 ? running : running.finally(() => this.#clients?.close());
    } catch (error) {
      return Promise.reject(error);
    }
  }

  handOver(graceMs: number): void {
    if (this.#hasEnded || this.leaving !== null || this.#handover !== null) return;
    const { timers } = this.#scope;
    const workEndMs = timers.nowMs() + graceMs * HANDOVER_WORK_FRACTION;
    this.#handover = { byMs: timers.nowMs() + graceMs, timer: null };
    if (this.#mayFinishWorkBy(workEndMs)) this.#handover.timer = timers.at(workEndMs, () => this.leave('drain', graceMs));
    else this.leave('drain', graceMs);
  }

  /** Waiting delays all shards of the node, so endpoints that only keep up a load leave at once. */
  #mayFinishWorkBy(atMs: number): boolean {
    const { iterations, mayEndItself, workCounters } = this.#scope.group;
    if (iterations.work.iterates) return iterations.isCounted && this.#iterations?.isInFlight === true;
    return mayEndItself || workCounters.hasCompleted || this.#leaveTimer.atMs <= atMs;
  }

  onIterationEnd(): void {
    if (this.#handover !== null) this.leave('drain', this.#graceMs);
  }

  leave(reason: LeaveReason, graceMsMax: number): void {
    if (this.#hasEnded || this.leaving !== null) return;
    const { timers } = this.#scope;
    const graceMs =
      this.#handover === null ? graceMsMax : Math.max(0, Math.min(graceMsMax, Math.round(this.#handover.byMs - timers.nowMs())));
    timers.cancel(this.#leaveTimer);
    this.#graceMs = graceMs;
    this.#leaveTimer = timers.at(timers.nowMs() + graceMs, () => this.#onGraceEnd());
    this.leaving = reason;
    this.leftAtMs = timers.nowMs();
    this.#clients?.leave(reason, graceMs);
    this.#controller?.abort(reason);
    this.#endpoint?.leave?.();
  }

  leaveAt(atMs: number): void {
    if (this.#hasEnded || this.leaving !== null || this.#leaveTimer.atMs === atMs) return;
    this.#scope.timers.cancel(this.#leaveTimer);
    this.#leaveTimer = this.#planLeave(atMs);
    for (const client of this.#clients?.running ?? []) client.leaveAt(atMs);
  }

  cut(): boolean {
    if (this.#hasEnded || this.leaving !== null) return false;
    const link = this.#link;
    if (link !== null) link.isCut = true;
    this.#endpoint?.cut?.();
    if (link !== null) link.isCut = false;
    for (const client of this.#clients?.running ?? []) client.cut();
    return true;
  }

  reimpair(): void {
    this.#link?.set(this.#impairments);
    for (const client of this.#clients?.running ?? []) client.reimpair();
  }

  #planLeave(atMs: number): TimerEntry {
    const { timers, group } = this.#scope;
    return timers.at(atMs, () => this.leave('leave', group.gracefulStopMs));
  }

  /** The margin counts from this call. After a stall of the worker, the endpoint's own timers are as late as this one. */
  #onGraceEnd(): void {
    const { timers } = this.#scope;
    this.#leaveTimer = timers.at(timers.nowMs() + OVERSTAY_MS, () => this.#onGraceExceeded());
  }

  #onGraceExceeded(): void {
    this.reportGeneratorError('overstayed', `endpoint ${this.endpointIndex} had not left ${this.#graceMs} ms after it was asked to`);
    this.#end();
  }

  #onCrash(error: unknown): void {
    this.#isJoined = false;
    this.reportGeneratorError('contract-broken', `endpoint ${this.endpointIndex}: ${describeError(error)}`);
    this.#end();
  }

  #endExpectations(): void {
    // Only an endpoint that was dropped and did not reconnect has given up its connection.
    if (typeof this.#session !== 'number') this.#connection?.close();
    // The leave timer holds the planned end, including an operator's changes.
    if (this.#expectations !== null)
      this.#abandoned = this.#part.account.end(this.#expectations, this.leaving === null ? this.#leaveTimer.atMs : 0);
  }

  #end(): void {
    if (this.#hasEnded) return;
    this.#endExpectations();
    this.session('over');
    this.#hasEnded = true;
    this.#secrets?.release();
    const { group, timers } = this.#scope;
    timers.cancel(this.#leaveTimer);
    group.sessions.attend(this.planned.meetingIndex, -1);
    group.sampler?.onEnd(this);
    this.#latestSource?.releaseHistory?.();
    if (this.#earlierSources !== null) for (const source of this.#earlierSources) source.releaseHistory?.();
    // A waiting example keeps the session in memory.
    this.#latestSource = this.#earlierSources = null;
    this.mediaHistory = undefined;
    group.load.active--;
    group.workerLevels.active--;
    // An endpoint that never joined or was disconnected has failed as a whole. Individual failures appear in the error
    // counts.
    const hasFailed = (this.#hasFailed && !this.#isJoined) || this.#clients?.hasFailed === true;
    if (hasFailed) group.load.failed++;
    else group.load.finished++;
    if (this.#handover?.timer) timers.cancel(this.#handover.timer);
    const end = this.#kindOfEnd(hasFailed);
    // An iteration that a stop cut off stays in flight, so that the shard's next owner reports it.
    if (end !== 'stopped' && end !== 'drained') this.#iterations?.end();
    this.#onEnd(this.planned, end);
  }

  #kindOfEnd(hasFailed: boolean): SessionEnd {
    if (this.leaving === 'drain' && this.#handover === null) return 'drained';
    if (this.leaving !== null) return this.leaving === 'leave' ? 'left' : 'stopped';
    return hasFailed || this.#abandoned?.length ? 'gave-up' : 'completed';
  }
}

export function startSession(scope: SessionScope, planned: PlannedSession, dueMs: number, onEnd: OnSessionEnd): RunningSession {
  const running = new EndpointSession(scope, planned, dueMs, onEnd);
  running.start();
  return running;
}

const describeError = (error: unknown): string => (error instanceof Error ? (error.stack ?? error.message) : String(error));
