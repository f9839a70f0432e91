// The one connection that this process has to a host. It logs in at a pace that a default sshd accepts, and keeps its port
// forwards open across logins.
//
// A session that falls silent is only suspect. A second login begins, and whichever of the two responds first is kept. A busy
// host or a short outage delays both alike, whereas after a change of address only the new one can succeed.

import { limitConcurrency } from '../../../node/base/concurrency-limit.ts';
import { wait, within } from '../../../node/runtime/runtime-clock.ts';
import type { CloudError, PortForward } from '../../cloud.ts';
import { type ReadOutput, readLines } from './host-call.ts';
import { isDroppedLogin } from './host-errors.ts';
import { endSessionScript, SESSION_IDENTITY_SCRIPT } from './host-scripts.ts';
import { type ConnectionInit, HostSession, type Outcome } from './host-session.ts';
import type { Host } from './inventory.ts';

/** By default, sshd begins to drop connections when ten are unauthenticated (MaxStartups in sshd_config(5)). */
export const CONCURRENT_LOGINS_MAX = 8;
/** Other users of a jump host can still fill its places. */
const DROPPED_LOGIN_PAUSES_MS = [250, 500, 1000, 2000, 4000];
const CONNECT_S = 10;
/**
 * A login that began with the old address can only time out. While a swarm still waits for its coordinator, a login therefore
 * gets only twice the time of the last one, and at least CONNECT_S_MIN.
 */
const URGENT_MS = 15_000;
const CONNECT_S_MIN = 3;
const RECOVERY_PAUSE_MS = 1_000;
/** An empty script that takes longer is waiting behind a transfer. */
const CONGESTION_MS = 2_000;
/** An unused connection is closed after this time, so that the spare hosts of a large pool hold no processes. */
const IDLE_MS_MAX = 300_000;

/** Any hosts may share a jump host, so the limit and the connections belong to the process, and not to one provider object. */
const inLoginTurn = limitConcurrency(CONCURRENT_LOGINS_MAX);
const connections = new Map<string, HostConnection>();

export function connectionTo(host: Host, init: ConnectionInit): HostConnection {
  const key = JSON.stringify([init.configPath, host.name, host.user, host.port]);
  return connections.getOrInsertComputed(key, () => new HostConnection(host, init));
}

interface Login {
  readonly session: HostSession;
  /** Identifies the session's sshd process. */
  readonly identity: string;
  readonly durationMs: number;
}

export class HostConnection {
  readonly #host: Host;
  readonly #init: ConnectionInit;
  /** The wanted forwards, by the name of their user. */
  readonly #forwards = new Map<string, readonly PortForward[]>();
  readonly #inForwardingTurn = limitConcurrency(1);
  #current: Login | null = null;
  #pendingLogin: Promise<CloudError | null> | null = null;
  #candidate: HostSession | null = null;
  /** The last login that asked for ports. If its client has vanished, its sshd holds them until TCP times out. */
  #portHolder: Login | null = null;
  #forwarding: Login | null = null;
  #requests = 0;
  #isRecovering = false;
  #cancelIdleTimer = (): void => {};

  constructor(host: Host, init: ConnectionInit) {
    this.#host = host;
    this.#init = init;
  }

  /** Resolves to null if the script succeeded. It must be idempotent, because it is repeated if the connection breaks. */
  run(script: string, read: ReadOutput): Promise<CloudError | null> {
    return this.#request(({ session }) => session.run(script, read));
  }

  /** Resolves to null when the ports are open. They stay so until `closeForwards` selects this user. */
  async openForwards(user: string, ports: readonly PortForward[]): Promise<CloudError | null> {
    this.#forwards.set(user, ports);
    const error = await this.#request((login) => this.#applyForwards(login));
    if (error !== null) await this.closeForwards((each) => each === user);
    return error;
  }

  async closeForwards(isSelected: (user: string) => boolean): Promise<void> {
    const users = [...this.#forwards.keys()].filter(isSelected);
    for (const user of users) this.#forwards.delete(user);
    if (users.length > 0 && this.#isOpen()) await this.#request((login) => this.#applyForwards(login));
  }

  /** Gives up the forwards if their data delays scripts. ssh queues 2 MB for a jump host, which only a new login can bypass. */
  async abortTransfers(): Promise<void> {
    const session = this.#current?.session;
    if (session === undefined || this.#forwards.size === 0) return;
    const outcome = await within(this.#init.clock, CONGESTION_MS, session.run(':', readLines));
    if (outcome !== null) return;
    this.#forwards.clear();
    session.close();
  }

  #isOpen(): boolean {
    return this.#current !== null && this.#current.session.state !== 'ended';
  }

  #isResponsive(): boolean {
    return this.#current?.session.state === 'responsive';
  }

  async #request(send: (login: Login) => Promise<Outcome>): Promise<CloudError | null> {
    this.#requests += 1;
    this.#cancelIdleTimer();
    try {
      for (let isRepeat = false; ; isRepeat = true) {
        const loginError = this.#isOpen() ? null : await this.#logIn(CONNECT_S);
        if (loginError !== null || this.#current === null) return loginError;
        if (!this.#isResponsive()) void this.#recover();
        const { error, isLost } = await send(this.#current);
        if (!isLost || isRepeat) return error;
      }
    } finally {
      this.#requests -= 1;
      const isUnused = this.#requests === 0 && this.#forwards.size === 0;
      if (isUnused) this.#cancelIdleTimer = this.#init.clock.after(IDLE_MS_MAX, () => this.#current?.session.close());
    }
  }

  #applyForwards(login: Login): Promise<Outcome> {
    return this.#inForwardingTurn(async () => {
      const stale = this.#portHolder === login ? null : this.#portHolder;
      const freed = stale && (await login.session.run(endSessionScript(stale.identity), readLines));
      if (freed?.isLost) return freed;
      this.#portHolder = login;
      const outcome = await login.session.setForwards([...this.#forwards.values()].flat());
      if (outcome.error === null) this.#forwarding = login;
      return outcome;
    });
  }

  #needsRecovery(): boolean {
    if (this.#forwards.size > 0) return !this.#isResponsive() || this.#forwarding !== this.#current;
    return this.#requests > 0 && this.#current?.session.state === 'silent';
  }

  async #recover(): Promise<void> {
    if (this.#isRecovering) return;
    this.#isRecovering = true;
    const { clock } = this.#init;
    const urgentUntilMs = clock.nowMs() + URGENT_MS;
    while (this.#needsRecovery()) {
      const urgentS = Math.max(CONNECT_S_MIN, Math.ceil((2 * (this.#current?.durationMs ?? 0)) / 1000));
      if (!this.#isResponsive()) await this.#logIn(clock.nowMs() < urgentUntilMs ? Math.min(urgentS, CONNECT_S) : CONNECT_S);
      if (this.#current !== null && this.#isResponsive() && this.#needsRecovery()) await this.#applyForwards(this.#current);
      if (this.#needsRecovery()) await wait(clock, RECOVERY_PAUSE_MS);
    }
    this.#isRecovering = false;
  }

  readonly #onSessionChange = (): void => {
    if (this.#isResponsive()) this.#candidate?.close();
    else void this.#recover();
  };

  /** Resolves to null once a session responds, whether it is a new one or the current one. */
  #logIn(connectS: number): Promise<CloudError | null> {
    this.#pendingLogin ??= inLoginTurn(async () => {
      for (let attempt = 0; !this.#isResponsive(); attempt++) {
        const { error, isDropped } = await this.#openSession(connectS);
        if (this.#isResponsive()) break;
        const pauseMs = DROPPED_LOGIN_PAUSES_MS[attempt];
        if (!isDropped || pauseMs === undefined) return error;
        await wait(this.#init.clock, pauseMs);
      }
      return null;
    }).finally(() => {
      this.#pendingLogin = null;
    });
    return this.#pendingLogin;
  }

  async #openSession(connectS: number): Promise<{ error: CloudError | null; isDropped: boolean }> {
    const startedMs = this.#init.clock.nowMs();
    const session = new HostSession(this.#host, { ...this.#init, connectS, onChange: this.#onSessionChange });
    this.#candidate = session;
    let identity = '';
    const { error } = await session.run(SESSION_IDENTITY_SCRIPT, async (output) => {
      [identity = ''] = await readLines(output);
    });
    this.#candidate = null;
    if (error !== null) {
      session.close();
      return { error, isDropped: error.cause === 'unreachable' && isDroppedLogin(session.messages) };
    }
    const replaced = this.#current;
    this.#current = { session, identity, durationMs: this.#init.clock.nowMs() - startedMs };
    replaced?.session.close();
    return { error, isDropped: false };
  }
}
