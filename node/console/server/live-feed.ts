// Polls the swarm once per second for its state and new timeline points, and broadcasts them to all open pages. An
// unreachable swarm is reported immediately and polled again; the last known data stays available, also to pages that
// connect later. Polling stops while no page is open, except for a remote swarm, whose report would otherwise be missed
// because its nodes exit half a second after the end. Near the end of a run, the report is polled several times per
// second.

import type { Result } from '../../base/errors.ts';
import type { LogTail, StatusView } from '../../runtime/control-handler.ts';
import type { LiveTimeline, RunReport, TimelineResponse } from '../../runtime/statistics/collector.ts';
import type { LiveMessage, StartedProcessView } from '../protocol.ts';
import { type Broadcaster, createBroadcaster } from './broadcaster.ts';
import type { Watcher } from './event-feed.ts';
import { createEventFeed, type EventFeed } from './event-feed.ts';
import { createRunCache, type RunCache } from './run-cache.ts';
import { createStartedFeed } from './started-feed.ts';
import { t0SwarmMsOf } from './state.ts';

/** A timeline read from a finished run has no notes; they are in its report. */
export type FeedTimeline = LiveTimeline & Partial<TimelineResponse>;

/** The watched swarm, reached through any of its nodes. */
export interface FeedSource {
  /** A change of this ID resets the feed. */
  readonly id: string;
  /** Its run folder or data folder on this machine, if it has one. */
  readonly folder?: string | null;
  /** Whether the swarm stores no data on this machine, so that data not polled in time is lost. */
  readonly isRemote: boolean;
  /** Whether all nodes are processes of one `quilt-swarm run`. */
  readonly isOneMachine: boolean;
  status(): Promise<Result<StatusView>>;
  /** Returns the points after `fromMs` (relative to T0). With undefined, returns all points, from storage if the nodes have exited. */
  timeline(fromMs: number | undefined): Promise<Result<FeedTimeline>>;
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
  readonly started: () => StartedProcessView | null;
  readonly wallNowMs: () => number;
  /** Calls `callback` once after about `ms`, and returns a function that cancels it. */
  readonly after: (ms: number, callback: () => void) => () => void;
}

export interface LiveFeed {
  /** Sends the watcher all known data and then updates. Returns a function that unsubscribes. */
  watch(watcher: Watcher): () => void;
  /** The last known data, for clients that poll. */
  readonly known: Pick<RunCache, 'swarmId' | 'timeline' | 'report'>;
  /** Resets the feed for another swarm. */
  restart(): void;
  /** Polls and broadcasts one last time, before the node that serves the console exits. */
  finish(): Promise<void>;
  close(): void;
}

const POLL_MS = 1000;
/** Windows can arrive this late, so the last points may still change and are sent again. */
const LATE_MS = 5000;
/** A node exits 0.4 to 1.3 s after the run is sealed (core/exit-conditions.ts), so the report must be fetched within that time. */
const END_POLL_MS = 100;
/** Near the end, only every nth poll fetches the full state, which keeps that interval at one second. */
const END_POLLS_PER_FULL_POLL = POLL_MS / END_POLL_MS;
/** After this time a poll is reported as unanswered, because pages would interpret silence as a lost connection. */
const SLOW_MS = 3000;
/** Maximum time that the last poll may delay the exit of the node. */
const FINISH_MS_MAX = 2000;
/** Poll interval for a remote swarm that has ended or failed too many polls. Each poll dials all of its seeds. */
const SLOW_POLL_MS = 10_000;
const FAILED_POLLS_MAX = 60;
/**
 * A new coordinator needs time to receive the windows of the whole run, so the full timeline is fetched again this many
 * polls after its first response.
 */
const FULL_RELOAD_POLLS: ReadonlySet<number> = new Set([5, 15, 30]);

export function createLiveFeed(init: FeedInit): LiveFeed {
  const { source, after } = init;
  const known = createRunCache();
  const poller = createPoller(init, known);
  const { audience } = poller;
  const startedFeed = createStartedFeed(init.started);
  let cancel: () => void = () => {};
  let polling: Promise<void> | null = null;
  let isClosed = false;

  /** Returns the delay until the next poll, or null if polling should stop. */
  const pauseMs = (): number | null => {
    const isRemote = source()?.isRemote === true;
    const isOver = poller.away() !== null && known.report !== null;
    if (audience.size() === 0 && (!isRemote || isOver)) return null;
    if (poller.isNearEnd()) return END_POLL_MS;
    return isRemote && (isOver || poller.awayLooks() > FAILED_POLLS_MAX) ? SLOW_POLL_MS : POLL_MS;
  };

  const pollNext = (): void => {
    if (polling !== null || isClosed || pauseMs() === null) return;
    const news = startedFeed.next();
    if (news !== null) audience.sendToOperators(news);
    const cancelSlow = after(SLOW_MS, () => poller.reportUnavailable('the swarm is slow to respond'));
    polling = poller.ask().finally(() => {
      polling = null;
      cancelSlow();
      const ms = isClosed ? null : pauseMs();
      if (ms !== null) cancel = after(ms, pollNext);
    });
  };

  pollNext();
  return {
    known,
    watch(watcher) {
      poller.turnToNewest();
      const stop = audience.add(watcher);
      const lastStarted = startedFeed.last();
      if (watcher.isOperator && lastStarted !== null) watcher.send(lastStarted);
      cancel();
      pollNext();
      return stop;
    },
    restart() {
      poller.restart();
      // Notify pages immediately, or they would show the previous run until the new one responds.
      if (source() === null) poller.reportUnavailable(init.waiting());
    },
    async finish() {
      isClosed = true;
      cancel();
      if (audience.size() === 0) return;
      const last = (polling ?? Promise.resolve()).then(() => poller.ask(true));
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

interface TimelinePoller {
  poll(from: FeedSource): Promise<void>;
  /** Fetches the stored timeline after the nodes have exited, until it succeeds once. */
  loadStored(from: FeedSource): Promise<void>;
  reset(): void;
}

/** Polls the timeline incrementally, and fetches it in full when older points may have changed. */
function createTimelinePoller(to: { known: RunCache; events: EventFeed; audience: Broadcaster }): TimelinePoller {
  const { known, events, audience } = to;
  let answeredBy: string | undefined;
  /** Number of polls since the responding node changed. */
  let polls = Number.POSITIVE_INFINITY;
  let hasWritten = false;
  return {
    reset() {
      hasWritten = false;
      answeredBy = undefined;
      polls = Number.POSITIVE_INFINITY;
    },
    async loadStored(from) {
      // A remote swarm has no stored timeline on this machine.
      if (hasWritten || (from.isRemote && known.timeline !== null)) return;
      const written = await from.timeline(undefined);
      if (!written.ok) return;
      hasWritten = true;
      const { timeline, heat } = written.value;
      known.add({ timeline, heat }, true);
      audience.broadcastTimeline({ timeline, heat }, true);
    },
    async poll(from) {
      const before = known.timeline?.timeline;
      const toMs = before?.atMs.at(-1);
      polls += 1;
      const asked = toMs === undefined || FULL_RELOAD_POLLS.has(polls) ? undefined : toMs - LATE_MS;
      const answer = await from.timeline(asked);
      if (!answer.ok) return;
      if (answeredBy !== undefined && answer.value.node !== answeredBy) polls = 0;
      answeredBy = answer.value.node;
      // A change of the step size invalidates all points.
      const isOther = before !== undefined && answer.value.timeline.stepMs !== before.stepMs;
      const response = asked !== undefined && isOther ? await from.timeline(undefined) : answer;
      if (!response.ok) return;
      const { timeline, heat, node, notes = [] } = response.value;
      if (node !== undefined) events.add({ node, notes });
      const isWhole = asked === undefined || isOther;
      known.add({ timeline, heat }, isWhole);
      audience.broadcastTimeline({ timeline, heat }, isWhole);
    },
  };
}

/** Thrown when a response arrives after the feed has switched to another run. */
class StaleResponseError extends Error {}

/** Wraps a source so that a response throws unless `isCurrent` still holds when it arrives. */
function whileCurrent(from: FeedSource, isCurrent: () => boolean): FeedSource {
  const held = async <T>(answer: Promise<T>): Promise<T> => {
    const value = await answer;
    if (!isCurrent()) throw new StaleResponseError();
    return value;
  };
  return {
    id: from.id,
    isRemote: from.isRemote,
    isOneMachine: from.isOneMachine,
    status: () => held(from.status()),
    timeline: (fromMs) => held(from.timeline(fromMs)),
    report: () => held(from.report()),
    log: from.log,
  };
}

/** Creates the poller, which queries the swarm, caches the responses and broadcasts them. */
function createPoller({ source, waiting, started, wallNowMs }: FeedInit, known: RunCache) {
  let watched: string | null = null;
  /** The reason why the swarm is unreachable, or null if the last poll succeeded. */
  let away: string | null = null;
  let failedPolls = 0;
  let endPolls = 0;
  /** Incremented whenever the watched run changes. */
  let round = 0;
  const events = createEventFeed();
  const awayMessage = (why: string): LiveMessage => {
    const message = known.unreachableMessage(why, started()?.isRunning === true);
    // A swarm that is still forming is expected not to respond.
    return message.isForming ? { ...message, message: waiting() } : message;
  };
  const audience = createBroadcaster(known, events, () => (away === null ? null : awayMessage(away)));
  const timelinePoller = createTimelinePoller({ known, events, audience });

  const reset = (): void => {
    round += 1;
    known.clear();
    events.clear();
    timelinePoller.reset();
    watched = null;
    away = null;
    endPolls = 0;
    audience.reset();
  };

  const reportUnreachable = (why: string): void => {
    away = why;
    failedPolls += 1;
    audience.broadcast(awayMessage(why));
  };

  const pollReport = async (from: FeedSource): Promise<boolean> => {
    const report = await from.report();
    if (!report.ok || !known.setReport(report.value, from.isOneMachine)) return false;
    const message = known.reportMessage();
    if (message !== null) audience.broadcast(message);
    return true;
  };

  const pollAll = async (from: FeedSource): Promise<void> => {
    const status = await from.status();
    if (!status.ok) {
      // Nodes exit soon after the end, so the report may only be available now. If it replaces the local report of a
      // single node, the timeline must be reloaded too.
      if (known.needsReport() && (await pollReport(from))) timelinePoller.reset();
      if (known.report !== null) await timelinePoller.loadStored(from);
      return reportUnreachable(status.problems[0]?.message ?? 'the swarm does not respond');
    }
    away = null;
    failedPolls = 0;
    if (!known.setStatus(status.value, wallNowMs(), from.isOneMachine)) {
      events.clear();
      timelinePoller.reset();
      audience.reset();
    }
    if (known.state !== null) audience.broadcast({ type: 'state', state: known.state });
    events.add(status.value);
    await timelinePoller.poll(from);
    audience.broadcastEvents(t0SwarmMsOf(status.value));
    if (known.needsReport() && known.isEnding()) await pollReport(from);
  };

  const isNearEnd = (): boolean => away === null && known.report === null && known.isEnding();

  /** Discards the cached data if the source has switched to another run. */
  const followNewest = (): void => {
    const now = source();
    if (now !== null && watched !== null && watched !== now.id) reset();
  };

  const ask = async (isLast: boolean): Promise<void> => {
    const now = source();
    if (now === null) return reportUnreachable(waiting());
    followNewest();
    watched = now.id;
    const asked = round;
    const from = whileCurrent(now, () => round === asked);
    endPolls = isNearEnd() && !isLast ? endPolls + 1 : 0;
    if (endPolls % END_POLLS_PER_FULL_POLL === 0) return pollAll(from);
    // Fetch the final state along with the report, because the nodes may exit right afterwards.
    if (await pollReport(from)) await pollAll(from);
  };

  return {
    audience,
    restart: reset,
    turnToNewest: followNewest,
    reportUnavailable: reportUnreachable,
    isNearEnd,
    away: () => away,
    awayLooks: () => failedPolls,
    ask: (isLast = false): Promise<void> =>
      ask(isLast).catch((error: Error) => void (error instanceof StaleResponseError || reportUnreachable(error.message))),
  };
}
