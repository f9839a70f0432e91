// Runs the calls and players that one user starts from its group's clients. Each is an endpoint session of its own, with
// its own connection state and expected streams, but it is not counted as a user: its join and its errors are those of
// the user that started it.

import type { EndpointContext, LeaveReason } from '../../api/endpoint.ts';
import { ImpairedLink } from '../../api/impaired-link.ts';
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { hashInts } from '../../base/rng.ts';
import { PARAMS_PREFIX } from '../../protocols/clients/params.ts';
import type { ClientEndpoint, ClientError, ClientSession, ClientStart } from '../../protocols/clients/types.ts';
import type { GroupPart, WorkerGroup } from './group.ts';

/** The part of a session's scope in which a client session differs from its user. */
interface ClientScope {
  readonly group: WorkerGroup;
  readonly seed: number;
  readonly valuesOf: () => Readonly<Record<string, string>>;
  readonly sharedLink: () => ImpairedLink;
  readonly userAddresses: Record<string, string> | undefined;
}

interface Running {
  leave(reason: LeaveReason, graceMs: number): void;
  leaveAt(atMs: number): void;
  replace(): void;
}

export interface ClientSessionsInit<Session> {
  readonly scope: Pick<ClientScope, 'group' | 'seed'> & { readonly timers: Clock };
  /** It only counts the errors of a client session, which is the one to become their example. */
  readonly user: EndpointContext & {
    countTargetError: WorkerGroup['reportTargetError'];
    countGeneratorError: WorkerGroup['reportGeneratorError'];
  };
  readonly startSession: (scope: ClientScope, dueMs: number, onEnd: () => void) => Session;
}

/** What one client session has reported. */
interface Observed {
  readonly load: WorkerGroup['load'];
  error: ClientError | null;
  isLost: boolean;
}

export class ClientSessions<Session extends Running> {
  readonly #init: ClientSessionsInit<Session>;
  readonly #running = new Map<Session, Promise<unknown>>();
  /** By client, the sessions that have ended since its latest start. */
  readonly #ended = new Map<string, { readonly session: Session; readonly hasFailed: boolean }[]>();
  readonly #graceEnd = Promise.withResolvers<unknown>();
  #link: ImpairedLink | null = null;
  #serial = 0;

  constructor(init: ClientSessionsInit<Session>) {
    this.#init = init;
  }

  get running(): Iterable<Session> {
    return this.#running.keys();
  }

  /** Whether a session failed to join or was disconnected, and the user has not started its client again. */
  get hasFailed(): boolean {
    return [...this.#ended.values()].flat().some(({ hasFailed }) => hasFailed);
  }

  /** `leaveAtMs` is the user's planned end, including an operator's changes. */
  start(name: string, { params, cookies, dueMs }: ClientStart, leaveAtMs: number): ClientSession {
    const { scope, user, startSession } = this.#init;
    const userPart = scope.group.partOf(user.endpointIndex);
    const factory = userPart.clients.get(name);
    assert(factory !== undefined && user.leaving === null, 'a user starts only declared clients, and only until it leaves');
    for (const { session } of this.#ended.get(name) ?? []) session.replace();
    this.#ended.delete(name);

    const serial = this.#serial++;
    const joined = Promise.withResolvers<boolean>();
    const ended = Promise.withResolvers<ClientError | null>();
    const observed: Observed = { load: { active: 0, activePeak: 0, started: 0, finished: 0, failed: 0 }, error: null, isLost: false };
    let endpoint: ClientEndpoint | undefined;
    const onJoined = (durationMs: number): void => {
      user.joinedAt?.(dueMs + durationMs);
      joined.resolve(true);
    };
    const part: GroupPart = {
      ...userPart,
      factory: { ...factory, create: (context) => (endpoint = factory.createClient(context, { cookies, serial })) },
      joinDuration: { record: onJoined },
      startLateness: { record: () => {} },
    };
    const values = { ...user.values, ...Object.fromEntries(Object.entries(params).map(([key, value]) => [PARAMS_PREFIX + key, value])) };
    const clientScope: ClientScope = {
      group: this.#observedGroup(part, observed),
      // Two calls of one user must not draw the same SSRC.
      seed: hashInts(scope.seed, serial),
      valuesOf: () => values,
      sharedLink: () => (this.#link ??= user.tcpLink ?? new ImpairedLink(scope.timers, user.rng.uint32())),
      userAddresses: user.serverAddresses,
    };
    const session = startSession(clientScope, dueMs, () => {
      const hasFailed = observed.load.failed > 0;
      this.#running.delete(session);
      this.#ended.set(name, [...(this.#ended.get(name) ?? []), { session, hasFailed }]);
      joined.resolve(false);
      ended.resolve(hasFailed || observed.isLost ? observed.error : null);
    });
    session.leaveAt(leaveAtMs);
    this.#running.set(session, ended.promise);
    return {
      controls: endpoint?.controls,
      joined: joined.promise,
      ended: ended.promise,
      latestError: () => observed.error,
      leave: () => session.leave('leave', user.graceMs),
    };
  }

  #observedGroup(part: GroupPart, observed: Observed): WorkerGroup {
    const { scope, user } = this.#init;
    const { sessions } = scope.group;
    return {
      ...scope.group,
      partOf: () => part,
      load: observed.load,
      workerLevels: { active: 0, activePeak: 0 },
      sessions: {
        ...sessions,
        step(state, event, nowMs) {
          if (event !== 'over') observed.isLost = event === 'lost';
          return sessions.step(state, event, nowMs);
        },
      },
      reportTargetError(cause, example, fields) {
        observed.error = { side: 'target', cause, example };
        user.countTargetError(cause, example, fields);
      },
      reportGeneratorError(cause, example) {
        observed.error = { side: 'generator', cause, example };
        user.countGeneratorError(cause, example);
      },
    };
  }

  leave(reason: LeaveReason, graceMs: number): void {
    const { timers } = this.#init.scope;
    if (this.#running.size === 0) return;
    for (const session of this.running) session.leave(reason, graceMs);
    // A session that was hung up earlier may have a longer grace period than its user has now.
    const timer = timers.at(timers.nowMs() + graceMs, () => this.#graceEnd.resolve(null));
    void Promise.all(this.#running.values()).then(() => timers.cancel(timer));
  }

  /** Ends the sessions that the user has left open, and waits for them. */
  async close(): Promise<void> {
    this.leave('leave', this.#init.user.graceMs);
    await Promise.race([Promise.all(this.#running.values()), this.#graceEnd.promise]);
  }
}
