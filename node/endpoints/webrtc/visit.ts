// One attempt to attend a meeting, from the first request to the teardown. A visit owns the peer connections that its
// signaling opens, decides when the participant has joined and whether it stayed to the end, and closes everything. The
// first failure ends it, and the participant decides whether to reconnect.

import type { TimerEntry } from '../../base/clock.ts';
import { hostOf, hostPortOf } from '../../base/host-port.ts';
import { CUT } from '../../base/network-cause.ts';
import type { Rng } from '../../base/rng.ts';
import type { CookieJar } from '../../http/cookies.ts';
import type { Values } from '../../plan/template.ts';
import { UNANSWERED } from '../../report/builtin-metrics.ts';
import type { IceServer } from '../../webrtc/link/types.ts';
import { PROFILES } from '../../webrtc/profiles.ts';
import type { Peer } from '../../webrtc/types.ts';
import type { EndpointContext } from '../endpoint.ts';
import { Dialogue } from './dialogue.ts';
import { type Failure, Fault, targetFault } from './fault.ts';
import type { Group } from './group.ts';
import { Messages } from './messages.ts';
import { iceTargetOf } from './targets.ts';
import { Turns } from './turns.ts';
import type { PeerWish, Session, Stage } from './types.ts';

export interface VisitInit {
  readonly context: EndpointContext;
  readonly captured: Values;
  readonly cookies: CookieJar;
  readonly dueMs: number;
}

export interface VisitEnd {
  readonly wasIn: boolean;
  /** Null if the participant left voluntarily. */
  readonly failure: Failure | null;
}

/** Fraction of the grace period that the teardown may use. */
export const GOODBYE_SHARE = 0.5;
/** Anything outstanding for this long when the participant leaves counts as a server failure. */
const OWED_MS = 2_000;
/** Delay between the leave request and closing the peer connections, after which the server may forget the session. */
const HEAD_START_MS = 100;
const ICE_SERVERS_MAX = 4;

const isClosing = ({ cause }: Failure): boolean => cause.startsWith('closed-');
/** Causes that mean the server no longer has the session or handle. */
const GONE = ['status-404', 'status-410', 'janus-458', 'janus-459'];
const isRefusal = ({ cause }: Failure): boolean => /^(restart-refused|status-|janus-)/.test(cause) && !GONE.includes(cause);

export class Visit implements Stage {
  readonly name: string;
  readonly rng: Rng;
  readonly dialogue: Dialogue;
  readonly turns: Turns | null;
  readonly #group: Group;
  readonly #init: VisitInit;
  readonly #messages: Messages | null;
  readonly #session: Session;
  readonly #peers: Peer[] = [];
  readonly #ended = Promise.withResolvers<VisitEnd>();
  #state: 'staying' | 'leaving' | 'over' = 'staying';
  #hangUp: TimerEntry | null = null;
  #isIn = false;
  #hasMedia = false;
  /** When the server first promised media. */
  #promisedMs = Number.POSITIVE_INFINITY;
  /** A failure that occurred before the teardown. */
  #failure: Failure | null = null;

  constructor(group: Group, init: VisitInit) {
    const { context, captured, cookies } = init;
    const { options, clock, series } = group;
    this.#group = group;
    this.#init = init;
    this.name = context.values['endpoint.id'] ?? String(context.endpointIndex);
    this.rng = context.rng;
    this.dialogue = new Dialogue(group, { context, captured, cookies, onError: (error) => this.#caught(error) });
    const parts = { name: this.name, dialogue: this.dialogue, context, clock, series };
    this.turns = options.turns === undefined ? null : new Turns(options.turns, parts);
    this.#messages = options.data === undefined ? null : new Messages(options.data, parts);
    this.#session = group.begin(this);
  }

  run(): Promise<VisitEnd> {
    const { joinTimeout } = this.#group.options;
    this.dialogue.at(this.#init.dueMs + joinTimeout, () => {
      if (!this.#isIn) throw targetFault('join-timeout', `${this.#missing()} within ${joinTimeout} ms`);
    });
    void this.dialogue.attempt(() => this.#session.join());
    return this.#ended.promise;
  }

  leave(): void {
    const { leaving, graceMs } = this.#init.context;
    if (leaving === 'now' || this.#state !== 'staying') return this.#end(null);
    this.#failure = this.#owedAt(this.#group.clock.nowMs());
    this.#sayGoodbye(Math.min(graceMs * GOODBYE_SHARE, this.#group.timeoutMs));
  }

  cut(): void {
    this.#end(CUT);
  }

  expectMedia(): void {
    this.#promisedMs = Math.min(this.#promisedMs, this.#group.clock.nowMs());
  }

  expectOffer(missing: () => readonly string[]): void {
    const { clock, timeoutMs } = this.#group;
    this.dialogue.at(clock.nowMs() + timeoutMs, () => {
      for (const stream of missing()) this.#init.context.fail('no-media', `subscribed, but no offer of ${stream} within ${timeoutMs} ms`);
    });
  }

  openPeer(wish: PeerWish): Peer {
    if (this.#state !== 'staying') throw new Fault(null);
    const { peers, options, sends, series, clock, timeoutMs } = this.#group;
    const { isSending, onCandidate } = wish;
    // A channel is opened even if nothing is sent, because Janus forwards messages only to peers that have one.
    const { channels = options.data === undefined ? null : [options.data.label] } = wish;
    const peer = peers.open({
      name: this.name,
      rng: this.rng,
      mile: this.#init.context.mile,
      dueMs: wish.isLate ? clock.nowMs() : this.#init.dueMs,
      sends: isSending ? sends : PROFILES.viewer,
      receives: wish.receives ?? { audio: 0, video: 0 },
      toward: hostOf(hostPortOf(wish.url) ?? ''),
      iceServers: this.#iceServers(wish.iceServers ?? []),
      isRelayOnly: options.ice.relayOnly,
      ports: options.ice.ports,
      channels,
      timeoutMs,
      ...(onCandidate && { onCandidate }),
      onConnected: () => {
        if (!isSending) return;
        this.turns?.begin(peer);
        this.#reached('connection');
      },
      onScore: (kind, score) => this.#init.context.scored?.(kind, score),
      onMedia: () => {
        if (!this.#hasMedia) this.#group.transport.trace?.({ kind: 'state', protocol: 'webrtc', text: 'first media packet received' });
        this.#hasMedia = true;
        this.#reached('media');
      },
      onChannel: (channel) => {
        this.#group.transport.trace?.({ kind: 'state', protocol: 'webrtc', text: `data channel ${channel.label} open` });
        this.#messages?.take(channel, isSending && channel.label === channels?.[0], wish.envelope);
        this.#reached('data channel');
      },
      onTrouble: (cause, detail) => {
        if (this.#state !== 'staying') return;
        if (cause === 'no-media') this.#promisedMs = this.#init.dueMs;
        this.#init.context.fail(cause, detail);
      },
      onFailed: ({ side, cause, detail }) => {
        // Servers close the connection of a participant that is leaving.
        if (this.#state === 'staying') this.#giveUp({ side, cause, example: detail });
      },
    });
    this.#peers.push(peer);
    series.connections.add(1);
    series.fallback?.add(1);
    return peer;
  }

  /**
   * Uses the behavior's ICE servers if there are any. Otherwise uses the advertised ones that are allowed targets,
   * because many servers advertise public ones.
   */
  #iceServers(named: readonly IceServer[]): IceServer[] {
    const { iceServers } = this.#group;
    const { dialogue } = this;
    if (iceServers.length === 0) return named.filter(({ url }) => dialogue.isTarget(iceTargetOf(url))).slice(0, ICE_SERVERS_MAX);
    return iceServers.map(({ url, username, credential }) => ({
      url: dialogue.render(url),
      username: dialogue.render(username),
      credential: dialogue.render(credential),
    }));
  }

  #reached(what: Group['joinedWhen']): void {
    const { joinedWhen, series, options } = this.#group;
    if (what !== joinedWhen || this.#isIn || this.#state !== 'staying') return;
    this.#isIn = true;
    this.#group.hasAnybodyJoined = true;
    series.joinFailed.add(false);
    this.#init.context.joined();
    this.#init.context.session?.('up');
    if (options.ice.restartEvery !== undefined) this.#restartIceAfter(options.ice.restartEvery);
  }

  /** A rejected restart leaves the old path intact (RFC 9725, 4.3). The participant keeps using it and stops restarting. */
  #restartIceAfter(pauseMs: number): void {
    this.dialogue.at(this.#group.clock.nowMs() + pauseMs, async () => {
      try {
        await this.#session.restartIce?.();
        this.#restartIceAfter(pauseMs);
      } catch (error) {
        if (!(error instanceof Fault) || error.failure === null || !isRefusal(error.failure)) throw error;
        if (this.#state === 'staying') this.#tell({ ...error.failure, cause: 'restart-refused' });
      }
    });
  }

  #missing(): string {
    const { unanswered } = this.dialogue;
    return unanswered === undefined ? `no ${this.#group.joinedWhen}` : `no response to ${unanswered}`;
  }

  /**
   * Returns the failure for anything overdue when the participant leaves. A participant that only just started is
   * excused, unless no participant of the group has joined.
   */
  #owedAt(nowMs: number): Failure | null {
    const owed = (cause: string, missing: string, sinceMs: number): Failure => ({
      side: 'target',
      cause,
      example: `${missing} for ${Math.round(nowMs - sinceMs)} ms, then the participant left`,
    });
    const { dueMs } = this.#init;
    if (!this.#isIn) return nowMs - dueMs >= OWED_MS || !this.#group.hasAnybodyJoined ? owed('not-joined', this.#missing(), dueMs) : null;
    if (!this.#hasMedia && nowMs - this.#promisedMs >= OWED_MS) return owed('no-media', 'no media at all', this.#promisedMs);
    return this.#messages?.isOpen === false && nowMs - dueMs >= 2 * OWED_MS ? owed('data-refused', 'no data channel', dueMs) : null;
  }

  #caught(error: unknown): void {
    if (!(error instanceof Fault)) {
      this.#ended.reject(error);
      return this.#end(null);
    }
    const { failure } = error;
    if (failure === null) return;
    if (this.#state === 'staying') return this.#giveUp(failure);
    // A refused connection during teardown means that the server was already gone. Other teardown errors do not fail
    // the visit.
    if (failure.cause === 'connect-refused' || !this.#isIn) return this.#end(isClosing(failure) ? null : failure);
    if (this.#state === 'leaving' && !isClosing(failure)) this.#tell(failure);
    this.#end(null);
  }

  #giveUp(failure: Failure): void {
    if (this.#session.outlivesConnections !== true) return this.#end(failure);
    this.#failure = failure;
    this.#sayGoodbye(OWED_MS);
  }

  #sayGoodbye(limitMs: number): void {
    const { dialogue } = this;
    this.#state = 'leaving';
    const { clock } = this.#group;
    // Media stops on time, however slowly the server responds.
    this.#hangUp = clock.at(clock.nowMs() + HEAD_START_MS, () => this.#closePeers());
    dialogue.lastAt(clock.nowMs() + limitMs, () => {
      const { unanswered } = dialogue;
      if (limitMs >= OWED_MS && unanswered !== undefined)
        this.#init.context.fail(UNANSWERED, `${unanswered}: no response for ${limitMs} ms`);
      this.#end(null);
    });
    void dialogue.attempt(async () => {
      await this.#session.leave();
      if (dialogue.isConnected) dialogue.disconnect();
      else this.#end(null);
    });
  }

  #tell({ side, cause, example, fields }: Failure): void {
    const { context } = this.#init;
    if (side === 'target') context.fail(cause, example, fields);
    else context.broken(cause, example);
  }

  #closePeers(): void {
    if (this.#hangUp !== null) this.#group.clock.cancel(this.#hangUp);
    for (const peer of this.#peers.splice(0)) peer.close();
  }

  #end(latest: Failure | null): void {
    if (this.#state === 'over') return;
    this.#state = 'over';
    const { series } = this.#group;
    const failure = this.#failure ?? latest;
    this.dialogue.close();
    this.#closePeers();
    if (failure !== null) this.#tell(failure);
    if (this.#isIn) series.dropped.add(failure !== null);
    else if (failure !== null) series.joinFailed.add(true);
    this.#ended.resolve({ wasIn: this.#isIn, failure });
  }
}
