// Polls the swarm once per second for its state and new timeline points, and broadcasts them to all open pages. An
// unreachable swarm is reported immediately and polled again; the last known data stays available, also to pages that
// connect later. Polling stops while no page is open, except for a remote swarm, whose report would otherwise be missed
// because its nodes exit half a second after the end. Near the end of a run, the report is polled several times per
// second.

import type { Result } from '../../../node/base/errors.ts';
import type { LiveTimeline, RunReport, TimelineAnswer } from '../../../node/runtime/collector.ts';
import type { LogTail, StatusView } from '../../../node/runtime/node-status.ts';
import type { LiveMessage, StartedView } from '../protocol.ts';
import { type Audience, createAudience } from './audience.ts';
import type { Watcher } from './event-feed.ts';
import { createEventFeed, type EventFeed } from './event-feed.ts';
import { createKnownRun, type KnownRun } from './known-run.ts';
import { createStartedFeed } from './started-feed.ts';
import { t0SwarmMsOf } from './state.ts';

/** A timeline read from a finished run has no notes; they are in its report. */
export type Told = LiveTimeline & Partial<TimelineAnswer>;

/** The watched swarm, reached through any of its nodes. */
export interface FeedSource {
  /** A change of this ID resets the feed. */
  readonly id: string;
  /** Its run folder or data folder on this machine, if it has one. */
  readonly folder?: string | null;
  /** Whether the swarm stores no data on this machine, so that data not polled in time is lost. */
  readonly isFar: boolean;
  /** Whether all nodes are processes of one `quilt-swarm run`. */
  readonly isOneMachine: boolean;
  status(): Promise<Result<StatusView>>;
  /** Returns the points after `fromMs` (relative to T0). With undefined, returns all points, from storage if the nodes have exited. */
  timeline(fromMs: number | undefined): Promise<Result<Told>>;
  /** Returns the report, from storage if the nodes have exited. */
  report(): Promise<Result<RunReport>>;
  log(node: string): Promise<Result<LogTail>>;
}

export interface FeedInit {
  /** Returns null if there is nothing to watch. */
  readonly source: () => FeedSource | null;
  /** Returns the reason why there is nothing to watch. */
  readonly waiting: () => string;
  /** Returns the most recently started process, or null if there is none to show. */
  readonly started: () => StartedView | null;
  readonly wallNowMs: () => number;
  /** Calls `callback` once after about `ms`, and returns a function that cancels it. */
  readonly after: (ms: number, callback: () => void) => () => void;
}

export interface LiveFeed {
  /** Sends the watcher all known data and then updates. Returns a function that unsubscribes. */
  watch(watcher: Watcher): () => void;
  /** The last known data, for clients that poll. */
  readonly known: Pick<KnownRun, 'swarmId' | 'timeline' | 'report'>;
  /** Resets the feed for another swarm. */
  restart(): void;
  /** Polls and broadcasts one last time, before the node that serves the console exits. */
  finish(): Promise<void>;
  close(): void;
}

const ASK_MS = 1000;
/** Windows can arrive this late, so the last points may still change and are sent again. */
const LATE_MS = 5000;
/** A node exits 0.4 to 1.3 s after the run is sealed (core/guards.ts), so the report must be fetched within that time. */
const END_ASK_MS = 100;
/** Near the end, only every nth poll fetches the full state, which keeps that interval at one second. */
const END_LOOKS_EACH = ASK_MS / END_ASK_MS;
/** After this time a poll is reported as unanswered, because pages would interpret silence as a lost connection. */
const SLOW_MS = 3000;
/** Maximum time that the last poll may delay the exit of the node. */
const FINISH_MS_MAX = 2000;
/** Poll interval for a remote swarm that has ended or failed too many polls. Each poll dials all of its seeds. */
const RARE_ASK_MS = 10_000;
const AWAY_LOOKS_MAX = 60;
/**
 * A new coordinator needs time to receive the windows of the whole run, so the full timeline is fetched again this many
 * polls after its first response.
 */
const WHOLE_AGAIN_LOOKS: ReadonlySet<number> = new Set([5, 15, 30]);

export function createLiveFeed(init: FeedInit): LiveFeed {
  const { source, after } = init;
  const known = createKnownRun();
  const look = createLook(init, known);
  const { audience } = look;
  const begun = createStartedFeed(init.started);
  let cancel: () => void = () => {};
  let asking: Promise<void> | null = null;
  let isClosed = false;

  /** Returns the delay until the next poll, or null if polling should stop. */
  const pauseMs = (): number | null => {
    const isFar = source()?.isFar === true;
    const isOver = look.away() !== null && known.report !== null;
    if (audience.size() === 0 && (!isFar || isOver)) return null;
    if (look.isNearEnd()) return END_ASK_MS;
    return isFar && (isOver || look.awayLooks() > AWAY_LOOKS_MAX) ? RARE_ASK_MS : ASK_MS;
  };

  const turn = (): void => {
    if (asking !== null || isClosed || pauseMs() === null) return;
    const news = begun.next();
    if (news !== null) audience.tellOperators(news);
    const cancelSlow = after(SLOW_MS, () => look.sayAway('the swarm is slow to respond'));
    asking = look.ask().finally(() => {
      asking = null;
      cancelSlow();
      const ms = isClosed ? null : pauseMs();
      if (ms !== null) cancel = after(ms, turn);
    });
  };

  turn();
  return {
    known,
    watch(watcher) {
      look.turnToNewest();
      const stop = audience.add(watcher);
      const begunBefore = begun.last();
      if (watcher.isOperator && begunBefore !== null) watcher.send(begunBefore);
      cancel();
      turn();
      return stop;
    },
    restart() {
      look.beginAnew();
      // Notify pages immediately, or they would show the previous run until the new one responds.
      if (source() === null) look.sayAway(init.waiting());
    },
    async finish() {
      isClosed = true;
      cancel();
      if (audience.size() === 0) return;
      const last = (asking ?? Promise.resolve()).then(() => look.ask(true));
      await new Promise<void>((done) => {
        const cancelWait = after(FINISH_MS_MAX, done);
        void last.then(() => {
          cancelWait();
          done();
        });
      });
    },
    close() {
      isClosed = true;
      cancel();
    },
  };
}

interface TimelineLook {
  ask(from: FeedSource): Promise<void>;
  /** Fetches the stored timeline after the nodes have exited, until it succeeds once. */
  askWritten(from: FeedSource): Promise<void>;
  beginAnew(): void;
}

/** Polls the timeline incrementally, and fetches it in full when older points may have changed. */
function createTimelineLook(to: { known: KnownRun; events: EventFeed; audience: Audience }): TimelineLook {
  const { known, events, audience } = to;
  let answeredBy: string | undefined;
  /** Number of polls since the responding node changed. */
  let looks = Number.POSITIVE_INFINITY;
  let hasWritten = false;
  return {
    beginAnew() {
      hasWritten = false;
      answeredBy = undefined;
      looks = Number.POSITIVE_INFINITY;
    },
    async askWritten(from) {
      // A remote swarm has no stored timeline on this machine.
      if (hasWritten || (from.isFar && known.timeline !== null)) return;
      const written = await from.timeline(undefined);
      if (!written.ok) return;
      hasWritten = true;
      const { timeline, heat } = written.value;
      known.add({ timeline, heat }, true);
      audience.tellTimeline({ timeline, heat }, true);
    },
    async ask(from) {
      const before = known.timeline?.timeline;
      const toMs = before?.atMs.at(-1);
      looks += 1;
      const asked = toMs === undefined || WHOLE_AGAIN_LOOKS.has(looks) ? undefined : toMs - LATE_MS;
      const answer = await from.timeline(asked);
      if (!answer.ok) return;
      if (answeredBy !== undefined && answer.value.node !== answeredBy) looks = 0;
      answeredBy = answer.value.node;
      // A change of the step size invalidates all points.
      const isOther = before !== undefined && answer.value.timeline.stepMs !== before.stepMs;
      const told = asked !== undefined && isOther ? await from.timeline(undefined) : answer;
      if (!told.ok) return;
      const { timeline, heat, node, notes = [] } = told.value;
      if (node !== undefined) events.take({ node, notes });
      const isWhole = asked === undefined || isOther;
      known.add({ timeline, heat }, isWhole);
      audience.tellTimeline({ timeline, heat }, isWhole);
    },
  };
}

/** Thrown when a response arrives after the feed has switched to another run. */
class Outdated extends Error {}

/** Wraps a source so that a response throws unless `isCurrent` still holds when it arrives. */
function whileCurrent(from: FeedSource, isCurrent: () => boolean): FeedSource {
  const held = async <T>(answer: Promise<T>): Promise<T> => {
    const value = await answer;
    if (!isCurrent()) throw new Outdated();
    return value;
  };
  return {
    id: from.id,
    isFar: from.isFar,
    isOneMachine: from.isOneMachine,
    status: () => held(from.status()),
    timeline: (fromMs) => held(from.timeline(fromMs)),
    report: () => held(from.report()),
    log: from.log,
  };
}

/** Creates the poller, which queries the swarm, caches the responses and broadcasts them. */
function createLook({ source, waiting, started, wallNowMs }: FeedInit, known: KnownRun) {
  let watched: string | null = null;
  /** The reason why the swarm is unreachable, or null if the last poll succeeded. */
  let away: string | null = null;
  let awayLooks = 0;
  let endLooks = 0;
  /** Incremented whenever the watched run changes. */
  let round = 0;
  const events = createEventFeed();
  const awayMessage = (why: string): LiveMessage => {
    const message = known.awayMessage(why, started()?.isRunning === true);
    // A swarm that is still forming is expected not to respond.
    return message.isForming ? { ...message, message: waiting() } : message;
  };
  const audience = createAudience(known, events, () => (away === null ? null : awayMessage(away)));
  const seconds = createTimelineLook({ known, events, audience });

  const beginAnew = (): void => {
    round += 1;
    known.forget();
    events.clear();
    seconds.beginAnew();
    watched = null;
    away = null;
    endLooks = 0;
    audience.beginAnew();
  };

  const sayAway = (why: string): void => {
    away = why;
    awayLooks += 1;
    audience.tell(awayMessage(why));
  };

  const askReport = async (from: FeedSource): Promise<boolean> => {
    const report = await from.report();
    if (!report.ok || !known.conclude(report.value, from.isOneMachine)) return false;
    const message = known.reportMessage();
    if (message !== null) audience.tell(message);
    return true;
  };

  const askAll = async (from: FeedSource): Promise<void> => {
    const status = await from.status();
    if (!status.ok) {
      // Nodes exit soon after the end, so the report may only be available now. If it replaces the local report of a
      // single node, the timeline must be reloaded too.
      if (known.isWanting() && (await askReport(from))) seconds.beginAnew();
      if (known.report !== null) await seconds.askWritten(from);
      return sayAway(status.problems[0]?.message ?? 'the swarm does not respond');
    }
    away = null;
    awayLooks = 0;
    if (!known.hear(status.value, wallNowMs(), from.isOneMachine)) {
      events.clear();
      seconds.beginAnew();
      audience.beginAnew();
    }
    if (known.state !== null) audience.tell({ type: 'state', state: known.state });
    events.take(status.value);
    await seconds.ask(from);
    audience.tellEvents(t0SwarmMsOf(status.value));
    if (known.isWanting() && known.isEnding()) await askReport(from);
  };

  const isNearEnd = (): boolean => away === null && known.report === null && known.isEnding();

  /** Discards the cached data if the source has switched to another run. */
  const turnToNewest = (): void => {
    const now = source();
    if (now !== null && watched !== null && watched !== now.id) beginAnew();
  };

  const ask = async (isLast: boolean): Promise<void> => {
    const now = source();
    if (now === null) return sayAway(waiting());
    turnToNewest();
    watched = now.id;
    const asked = round;
    const from = whileCurrent(now, () => round === asked);
    endLooks = isNearEnd() && !isLast ? endLooks + 1 : 0;
    if (endLooks % END_LOOKS_EACH === 0) return askAll(from);
    // Fetch the final state along with the report, because the nodes may exit right afterwards.
    if (await askReport(from)) await askAll(from);
  };

  return {
    audience,
    beginAnew,
    turnToNewest,
    sayAway,
    isNearEnd,
    away: () => away,
    awayLooks: () => awayLooks,
    ask: (isLast = false): Promise<void> => ask(isLast).catch((error: Error) => void (error instanceof Outdated || sayAway(error.message))),
  };
}
