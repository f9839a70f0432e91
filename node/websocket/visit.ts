// A participant's stay on one connection, from dialling to goodbye: it ends when the connection is refused or lost, or
// when the participant leaves. Nothing that the target does is an exception: a refused upgrade, a reset, a close that
// nobody asked for are counted with their cause. Whether to come back is the endpoint type's decision.

import type { TimerEntry } from '../base/clock.ts';
import type { ErrorFields } from '../base/error-fields.ts';
import { CUT } from '../base/network-cause.ts';
import { type CookieFields, type CookieJar, withCookies } from '../http/cookies.ts';
import { renderFields } from '../http/render.ts';
import type { Place } from '../http/types.ts';
import { splitUrl } from '../http/url.ts';
import { UNANSWERED } from '../report/builtin-metrics.ts';
import { type Closed, type Connect, type Connection, type ConnectionListener, pendingText, type Refusal } from './connection.ts';
import type { ConnectionOptions, SessionOptions } from './options.ts';
import { Session, type SessionGroup, type SessionInit } from './session.ts';

export interface VisitGroup extends SessionGroup {
  readonly options: ConnectionOptions & SessionOptions;
  readonly connect: Connect;
  /** Throws for what the manifest does not list. */
  readonly admitTarget: (url: string) => void;
}

export interface VisitInit extends SessionInit {
  /** What HTTP calls before have got goes along with the upgrade, as in a browser. */
  readonly cookies: CookieJar | null;
}

/** `over`: the target has ended it, and that is as it should be. */
export type VisitEnd = 'left' | 'over' | 'lost' | 'refused';

export interface VisitHost {
  /** For what the answer to the upgrade sets; null when nothing would ever send it back. */
  readonly cookieJar: () => CookieJar | null;
  /** Once, and never within begin(). */
  readonly visitEnded: (end: VisitEnd) => void;
}

/** Of the grace, what saying goodbye may take; the rest is for what an endpoint does afterwards. */
export const CLOSE_SHARE = 0.5;

/** A target that has not let an endpoint in for so long owed it an answer. */
const HANDSHAKE_MS_ENOUGH = 2_000;

/** Cookies know hosts and no schemes: those of http://host go to ws://host. */
const placeOf = (url: string): Place => splitUrl(url.replace(/^ws/i, 'http')) ?? { origin: url, path: '/' };

/** A class without promises: tens of thousands of these wait for something to happen. */
export class Visit implements ConnectionListener {
  readonly #group: VisitGroup;
  readonly #init: VisitInit;
  readonly #host: VisitHost;
  #connection: Connection | null = null;
  #session: Session | null = null;
  /** The latest moment to join by, and after that to have said goodbye. */
  #limit: TimerEntry | null = null;
  /** Until the connection is open. */
  #url = '';
  /** With `silenceMax`: when something came last, and the next look at that. */
  #silence: { heardMs: number; look: TimerEntry } | null = null;
  #hasFailed = false;
  #isOver = false;
  /** After `refused`: the least to wait before another visit, as the target asked. */
  retryAfterMs = 0;

  constructor(group: VisitGroup, init: VisitInit, host: VisitHost) {
    this.#group = group;
    this.#init = init;
    this.#host = host;
  }

  begin(): void {
    const { clock } = this.#group;
    this.#connection = this.#dial();
    if (this.#connection === null) clock.at(clock.nowMs(), () => this.#end('refused'));
  }

  get hasOpened(): boolean {
    return this.#session !== null;
  }

  /** To be called when the endpoint is asked to leave. */
  leave(): void {
    const { options, compiled, clock } = this.#group;
    const { leaving, graceMs } = this.#init.context;
    const connection = this.#connection;
    if (this.#isOver || connection === null) return;
    // There is nobody to say goodbye to in a handshake, and a target that hangs there would keep the participant beyond
    // its grace.
    if (connection.isConnecting) return this.#leftWaiting(connection);
    if (leaving === 'now' || !connection.isOpen) return this.#end('left');
    for (const message of compiled.goodbye) this.#session?.say(message);
    connection.close(options.closeCode);
    this.#limitAt(clock.nowMs() + graceMs * CLOSE_SHARE, () => this.#end('left'));
  }

  cut(): void {
    if (this.#isOver || this.#connection === null) return;
    if (!this.hasOpened) return this.onRefused(CUT);
    this.#fail(CUT.cause, CUT.example);
    this.#end('lost');
  }

  #leftWaiting({ pending }: Connection): void {
    const waitedMs = this.#group.clock.nowMs() - this.#init.dueMs;
    // Who leaves may have come only just now.
    if (waitedMs >= HANDSHAKE_MS_ENOUGH) {
      this.#group.series.connectFailed.add(true);
      this.#fail(UNANSWERED, `${pendingText(pending)} in ${Math.round(waitedMs)} ms, then the endpoint stopped`, pending);
    }
    this.#end('refused');
  }

  onRefused({ cause, example, fields, side, retryAfterMs = 0 }: Refusal): void {
    this.retryAfterMs = retryAfterMs;
    this.#group.series.connectFailed.add(true);
    this.#fail(cause, example, fields, side);
    this.#end('refused');
  }

  onOpen(atMs: number, answer: CookieFields): void {
    const { series, compiled, options, clock } = this.#group;
    series.connectFailed.add(false);
    if (answer['set-cookie'] !== undefined) this.#host.cookieJar()?.take(placeOf(this.#url), answer, atMs);
    this.#url = '';
    if (options.silenceMax !== undefined) this.#watchSilence(atMs, options.silenceMax);
    this.#session = new Session(this.#group, this.#init, this.#connection as Connection, atMs);
    if (compiled.joinedWhen !== null) this.#limitAt(clock.nowMs() + options.joinTimeout, () => this.#joinedByNow());
    this.#session.begin();
  }

  onMessage(data: Buffer, atMs: number): void {
    if (this.#silence !== null) this.#silence.heardMs = atMs;
    this.#session?.receive(data, atMs);
    const { dismissal } = this.#group.compiled;
    if (data.length === dismissal?.length && data.toString() === dismissal) {
      this.#connection?.close(this.#group.options.closeCode);
      return this.onClosed({ code: 1000, example: `the target ended the session (${dismissal})` });
    }
    if (this.#limit !== null && this.#session?.isJoined && this.#init.context.leaving === null) this.#limitAt(null);
  }

  onPong(data: Buffer, atMs: number): void {
    if (this.#silence !== null) this.#silence.heardMs = atMs;
    this.#session?.pong(data, atMs);
  }

  #watchSilence(heardMs: number, silenceMsMax: number): void {
    const look = this.#group.clock.at(heardMs + silenceMsMax, () => {
      if (this.#silence === null || this.#init.context.leaving !== null) return;
      if (this.#silence.heardMs > heardMs) return this.#watchSilence(this.#silence.heardMs, silenceMsMax);
      this.#fail('silent', `closed by the endpoint: no message or pong for ${silenceMsMax} ms`);
      this.#end('lost');
    });
    this.#silence = { heardMs, look };
  }

  onClosed({ code, example, fields, isOutOfRoom }: Closed): void {
    const { options, compiled } = this.#group;
    if (this.#init.context.leaving !== null) return this.#end('left');
    const isIn = this.#session?.isJoined || compiled.joinedWhen === null;
    if (isIn && options.peerClose === 'ok' && (code === 1000 || code === 1001)) return this.#end('over');
    if (isOutOfRoom) this.#fail('memory-exhausted', example, fields, 'generator');
    if (!this.#hasFailed) this.#fail(`closed-${code}`, isIn ? example : `before joining: ${example}`, fields);
    this.#end('lost');
  }

  #joinedByNow(): void {
    if (this.#session?.isJoined) return;
    const received = this.#session?.describeReceived();
    this.#fail('join-timeout', `not joined within ${this.#group.options.joinTimeout} ms; ${received}`);
    this.#end('lost');
  }

  #limitAt(atMs: number | null, callback: () => void = () => {}): void {
    const { clock } = this.#group;
    if (this.#limit !== null) clock.cancel(this.#limit);
    this.#limit = atMs === null ? null : clock.at(atMs, callback);
  }

  #end(end: VisitEnd): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#limitAt(null);
    if (this.#silence !== null) this.#group.clock.cancel(this.#silence.look);
    this.#connection?.destroy();
    this.#session?.close(end === 'left');
    this.#host.visitEnded(end);
  }

  #dial(): Connection | null {
    const { compiled, admitTarget, connect } = this.#group;
    const { context, captured, cookies } = this.#init;
    const url = compiled.url.constant ?? compiled.url.render(context.values, captured);
    const fields = compiled.headers.length === 0 ? [] : renderFields(compiled.headers, context.values, captured);
    if (url === undefined || fields === undefined) {
      context.broken('cannot-render', `a variable has no value in ${url === undefined ? compiled.url.source : 'the headers'}`);
      return null;
    }
    try {
      admitTarget(url);
      this.#url = url;
      const headers = cookies === null ? fields : withCookies(fields, placeOf(url), cookies, this.#group.clock.nowMs());
      return connect({ url, headers }, this);
    } catch (error) {
      context.broken((error as Error).name === 'TargetRefused' ? 'target-refused' : 'invalid-request', (error as Error).message);
      return null;
    }
  }

  #fail(cause: string, example: string, fields?: ErrorFields, side: 'target' | 'generator' = 'target'): void {
    this.#hasFailed = true;
    this.#group.series.error(cause);
    if (side === 'target') this.#init.context.fail(cause, example, fields);
    else this.#init.context.broken(cause, example);
  }
}
