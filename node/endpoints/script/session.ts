// What the clients of one scripted user share: its schedule, its cookies, the things that it holds open, and the record
// of the target's failures. A script never sees this object; user.ts is its public face.

import type { EndpointContext } from '../../api/endpoint.ts';
import { durationErrorMessage, parseDuration } from '../../base/duration.ts';
import type { ErrorFields } from '../../base/error-fields.ts';
import { type CookieJar, createCookieJar } from '../../protocols/http/cookies.ts';
import type { ScriptGroup } from './group.ts';
import { type Duration, TargetError } from './public.ts';

/** Something that a user holds open, such as a socket, a call or a timer. */
export interface Resource {
  /** The user is asked to leave. Reject pending waits with `userLeft()`. An exchange in flight may continue until `byMs`. */
  leave?(byMs: number): void;
  /** Injects the fault `cut`. */
  cut?(): void;
  /** The script has ended. Close gracefully until `byMs`, which has already passed if the user must stop at once. */
  close(byMs: number): unknown;
}

const USER_LEFT = Object.freeze(Object.assign(new Error('the user has left'), { name: 'AbortError', stack: '' }));
/** The rejection that unwinds a script whose user leaves. It is not counted as an error. */
export const userLeft = (): Error => USER_LEFT;

/** A loop that catches every error would spin forever after its user has left, so later calls never settle. */
const REFUSALS_MAX = 100;

/** Converts an argument of the script. An invalid one is an error of the script. */
export function durationMs(duration: Duration): number {
  const ms = typeof duration === 'string' ? parseDuration(duration) : duration;
  if (typeof ms === 'number' && ms >= 0 && Number.isFinite(ms)) return ms;
  throw new TypeError(`invalid duration ${String(duration)}: ${durationErrorMessage(String(duration))}`);
}

export class ScriptSession {
  readonly group: ScriptGroup;
  readonly context: EndpointContext;
  /** False while the script unwinds and after its end. Operations must then return `refuse()`. */
  isActive = true;
  /** The time by which an operation must end. It is finite once the user is leaving. */
  leaveByMs = Number.POSITIVE_INFINITY;
  /** The number of the target's failures so far. An exception that follows one is taken to be its consequence. */
  failures = 0;
  /** How far the script is behind its schedule. */
  #lateMs = 0;
  #isJoined = false;
  #refusals = 0;
  #cookies: CookieJar | null = null;
  #resources: Resource[] = [];

  constructor(group: ScriptGroup, context: EndpointContext) {
    this.group = group;
    this.context = context;
  }

  /** Null if the group keeps no cookies. */
  get cookies(): CookieJar | null {
    if (this.#cookies === null && this.group.context.options.cookies) this.#cookies = createCookieJar();
    return this.#cookies;
  }

  get resources(): readonly Resource[] {
    return this.#resources;
  }

  /**
   * Returns the scheduled start of an operation that begins now, from which its latency is measured. It includes the
   * delay of the iteration or sleep before it, but not the time that the script itself took.
   */
  dueMs(): number {
    return this.group.context.clock.nowMs() - this.#lateMs;
  }

  /** Call it before a wait of the script resolves. `lateMs` is the time by which that wait exceeded its schedule. */
  resume(lateMs = 0): void {
    this.#lateMs = lateMs;
  }

  /** Reports that the target has served this user. */
  join(): void {
    if (this.#isJoined) return;
    this.#isJoined = true;
    this.context.joined();
  }

  get isJoined(): boolean {
    return this.#isJoined;
  }

  /** Counts a failure of the target, and returns the error with which to reject the script's call. */
  fail(cause: string, example: string, fields?: ErrorFields): TargetError {
    this.context.fail(cause, example, fields);
    return this.failed(cause, example);
  }

  /** Like `fail`, for a failure that a shared client has already reported to the context. */
  failed(cause: string, example: string): TargetError {
    this.failures++;
    return new TargetError(cause, example);
  }

  /** Returns the result of an operation that the script starts while it is not active. */
  refuse(): Promise<never> {
    return ++this.#refusals > REFUSALS_MAX ? new Promise(() => {}) : Promise.reject(USER_LEFT);
  }

  hold(resource: Resource): void {
    this.#resources.push(resource);
  }

  /** Call it when a resource has ended by itself or the script has closed it. */
  release(resource: Resource): void {
    const at = this.#resources.lastIndexOf(resource);
    if (at >= 0) this.#resources.splice(at, 1);
  }
}
