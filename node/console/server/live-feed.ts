// Polls the swarm once per second for its state and new timeline points, and broadcasts them to all open pages. An
// unreachable swarm is reported immediately and polled again; the last known data stays available, also to pages that
// connect later. Polling stops while no page is open, except for a remote swarm, whose report would otherwise be missed
// because its nodes exit at most 1.3 s after the run is sealed. Near the end of a run, the report is polled several times per
// second.

import type { Result } from '../../base/errors.ts';
import type { NodeLogTail, StatusView } from '../../runtime/control-handler.ts';
import { within } from '../../runtime/runtime-clock.ts';
import type { LiveTimeline, RunReport, TimelineResponse } from '../../runtime/statistics/collector.ts';
import type { StoredExamples } from '../../stats/examples/example-file.ts';
import type { LiveMessage, StartedProcessView } from '../protocol.ts';
import { type Broadcaster, createBroadcaster } from './broadcaster.ts';
import type { EventFeedClient } from './event-feed.ts';
import { createEventFeed, type EventFeed } from './event-feed.ts';
import { RunCache } from './run-cache.ts';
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
  /** Returns the example sessions, from storage if the nodes have exited. */
  examples(): Promise<Result<StoredExamples>>;
  log(node: string): Promise<Result<NodeLogTail>>;
}

export interface FeedInit {
  /** Returns null if there is nothing to watch. */
  readonly source: () => FeedSource | null;
  /** Returns the reason why there is nothing to watch. */
  readonly waitingMessage: () => string;
  /** Returns the most recently started process, or null if there is none to show. */
  readonly started: () => StartedProcessView | null;
  readonly wallNowMs: () => number;
  /** Calls `callback` once after about `ms`, and returns a function that cancels it. */
  readonly after: (ms: number, callback: () => void) => () => void;
}

export type LiveFeed = ReturnType<typeof createLiveFeed>;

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

export function createLiveFeed(init: FeedInit) {
  const { source, after } = init;
  const cache = new RunCache();
  const poller = createPoller(init, cache);
  const { broadcaster } = poller;
  /** The latest message about the started process. */
  let startedText: string | null = null;
  let cancel: () => void = () => {};
  let polling: Promise<void> | null = null;
  let isClosed = false;

  /** Returns the delay until the next poll, or null if polling should stop. */
  const nextDelayMs = (): number | null => {
    const isRemote = source()?.isRemote === true;
    const isOver = poller.unreachableReason() !== null && cache.report !== null;
    if (broadcaster.size() === 0 && (!isRemote || isOver)) return null;
    if (poller.isNearEnd()) return END_POLL_MS;
    return isRemote && (isOver || poller.failedPolls() > FAILED_POLLS_MAX) ? SLOW_POLL_MS : POLL_MS;
  };

  const sendStartedIfChanged = (): void => {
    const started = init.started();
    const previousText = startedText;
    startedText = started && JSON.stringify({ type: 'started', started } satisfies LiveMessage);
    if (startedText !== null && startedText !== previousText) broadcaster.sendToOperators(startedText);
  };

  const pollNext = (): void => {
    if (polling !== null || isClosed || nextDelayMs() === null) return;
    sendStartedIfChanged();
    const cancelSlow = after(SLOW_MS, () => poller.reportUnreachable('the swarm is slow to respond'));
    polling = poller.pollOnce().finally(() => {
      polling = null;
      cancelSlow();
      const ms = isClosed ? null : nextDelayMs();
      if (ms !== null) cancel = after(ms, pollNext);
    });
  };

  pollNext();
  return {
    /** The last known data of the watched run, for clients that poll. */
    get cache() {
      // Polling stops while no page is open, so the cache may still hold an earlier run.
      poller.followNewest();
      return cache;
    },
    /** Returns the ID of the run to which the messages belong, or null if there is none yet. */
    runId: (): string | null => (cache.state === null ? (cache.report?.summary.run.runId ?? null) : cache.state.runId),
    /** Sends the watcher all known data and then updates. Returns a function that unsubscribes. */
    watch(watcher: EventFeedClient): () => void {
      poller.followNewest();
      const stop = broadcaster.add(watcher);
      if (init.started() !== null && watcher.isOperator && startedText !== null) watcher.send(startedText);
      cancel();
      pollNext();
      return stop;
    },
    /** Resets the feed for another swarm. */
    restart(): void {
      poller.restart();
      // Notify pages immediately, or they would show the previous run until the new one responds.
      if (source() === null) poller.reportUnreachable(init.waitingMessage());
    },
    /** Polls and broadcasts one last time, before the node that serves the console exits. */
    async finish(): Promise<void> {
      isClosed = true;
      cancel();
      if (broadcaster.size() === 0) return;
      const last = (polling ?? Promise.resolve()).then(() => poller.pollOnce(true));
      await within(init, FINISH_MS_MAX, last);
    },
    close(): void {
      isClosed = true;
      cancel();
    },
  };
}

/** Polls the timeline incrementally, and fetches it in full when older points may have changed. */
function createTimelinePoller(dependencies: { cache: RunCache; events: EventFeed; broadcaster: Broadcaster }) {
  const { cache, events, broadcaster } = dependencies;
  let respondingNode: string | undefined;
  /** Number of polls since the responding node changed. */
  let polls = Number.POSITIVE_INFINITY;
  let hasLoadedStored = false;
  return {
    reset(): void {
      hasLoadedStored = false;
      respondingNode = undefined;
      polls = Number.POSITIVE_INFINITY;
    },
    /** Fetches the stored timeline after the nodes have exited, until it succeeds once. */
    async loadStored(feedSource: FeedSource): Promise<void> {
      // A remote swarm has no stored timeline on this machine.
      if (hasLoadedStored || (feedSource.isRemote && cache.timeline !== null)) return;
      const stored = await feedSource.timeline(undefined);
      if (!stored.ok) return;
      hasLoadedStored = true;
      const { timeline, heat } = stored.value;
      cache.add({ timeline, heat }, true);
      broadcaster.broadcastTimeline({ timeline, heat }, true);
    },
    async poll(feedSource: FeedSource): Promise<void> {
      const cached = cache.timeline?.timeline;
      const toMs = cached?.atMs.at(-1);
      polls += 1;
      const atRequest = toMs === undefined || FULL_RELOAD_POLLS.has(polls) ? undefined : toMs - LATE_MS;
      const reply = await feedSource.timeline(atRequest);
      if (!reply.ok) return;
      if (respondingNode !== undefined && reply.value.node !== respondingNode) polls = 0;
      respondingNode = reply.value.node;
      // A change of the step size invalidates all points.
      const hasStepChanged = cached !== undefined && reply.value.timeline.stepMs !== cached.stepMs;
      const response = atRequest !== undefined && hasStepChanged ? await feedSource.timeline(undefined) : reply;
      if (!response.ok) return;
      const { timeline, heat, node, notes = [] } = response.value;
      if (node !== undefined) events.add({ node, notes });
      const isWhole = atRequest === undefined || hasStepChanged;
      cache.add({ timeline, heat }, isWhole);
      broadcaster.broadcastTimeline({ timeline, heat }, isWhole);
    },
  };
}

/** Thrown when a response arrives after the feed has switched to another run. */
class StaleResponseError extends Error {}

/** Wraps a source so that a response throws unless `isCurrent` still holds when it arrives. */
function whileCurrent(feedSource: FeedSource, isCurrent: () => boolean): FeedSource {
  const guard = async <T>(reply: Promise<T>): Promise<T> => {
    const value = await reply;
    if (!isCurrent()) throw new StaleResponseError();
    return value;
  };
  return {
    ...feedSource,
    status: () => guard(feedSource.status()),
    timeline: (fromMs) => guard(feedSource.timeline(fromMs)),
    report: () => guard(feedSource.report()),
  };
}

/** Creates the poller, which queries the swarm, caches the responses and broadcasts them. */
function createPoller({ source, waitingMessage, started, wallNowMs }: FeedInit, cache: RunCache) {
  let watchedId: string | null = null;
  /** The reason why the swarm is unreachable, or null if the last poll succeeded. */
  let unreachableReason: string | null = null;
  let failedPolls = 0;
  let endPolls = 0;
  /** Incremented whenever the watched run changes. */
  let generation = 0;
  const events = createEventFeed();
  const unreachableMessageOf = (reason: string): LiveMessage => {
    const message = cache.unreachableMessage(reason, started()?.isRunning === true);
    // A swarm that is still forming is expected not to respond.
    return message.isForming ? { ...message, message: waitingMessage() } : message;
  };
  const broadcaster = createBroadcaster(cache, events, () => (unreachableReason === null ? null : unreachableMessageOf(unreachableReason)));
  const timelinePoller = createTimelinePoller({ cache, events, broadcaster });

  const reset = (): void => {
    generation += 1;
    cache.clear();
    events.clear();
    timelinePoller.reset();
    watchedId = null;
    unreachableReason = null;
    endPolls = 0;
    broadcaster.reset();
  };

  const reportUnreachable = (reason: string): void => {
    unreachableReason = reason;
    failedPolls += 1;
    broadcaster.broadcast(unreachableMessageOf(reason));
  };

  const pollReport = async (feedSource: FeedSource): Promise<boolean> => {
    const report = await feedSource.report();
    if (!report.ok || !cache.setReport(report.value, feedSource.isOneMachine)) return false;
    const message = cache.reportMessage();
    if (message !== null) broadcaster.broadcast(message);
    return true;
  };

  /** A command stores its own verdict in the run folder after the nodes have exited, and a comparison can take minutes. */
  const mayBeAmended = ({ isRemote }: FeedSource): boolean => !isRemote && cache.report?.summary.command === undefined;

  const pollAll = async (feedSource: FeedSource): Promise<void> => {
    const status = await feedSource.status();
    if (!status.ok) {
      // Nodes exit soon after the end, so the report may only be available now. If it replaces the local report of a
      // single node, the timeline must be reloaded too.
      if (cache.needsReport()) {
        if (await pollReport(feedSource)) timelinePoller.reset();
      } else if (mayBeAmended(feedSource)) await pollReport(feedSource);
      if (cache.report !== null) await timelinePoller.loadStored(feedSource);
      return reportUnreachable(status.problems[0]?.message ?? 'the swarm does not respond');
    }
    unreachableReason = null;
    failedPolls = 0;
    if (!cache.setStatus(status.value, wallNowMs(), feedSource.isOneMachine)) {
      events.clear();
      timelinePoller.reset();
      broadcaster.reset();
    }
    if (cache.state !== null) broadcaster.broadcast({ type: 'state', state: cache.state });
    events.add(status.value);
    await timelinePoller.poll(feedSource);
    broadcaster.broadcastEvents(t0SwarmMsOf(status.value));
    if (cache.needsReport() && cache.isEnding()) await pollReport(feedSource);
  };

  const isNearEnd = (): boolean => unreachableReason === null && cache.report === null && cache.isEnding();

  /** Discards the cached data if the source has switched to another run. */
  const followNewest = (): void => {
    const currentSource = source();
    if (currentSource !== null && watchedId !== null && watchedId !== currentSource.id) reset();
  };

  const pollOnce = async (isLast: boolean): Promise<void> => {
    const currentSource = source();
    if (currentSource === null) return reportUnreachable(waitingMessage());
    followNewest();
    watchedId = currentSource.id;
    const atRequest = generation;
    const feedSource = whileCurrent(currentSource, () => generation === atRequest);
    endPolls = isNearEnd() && !isLast ? endPolls + 1 : 0;
    if (endPolls % END_POLLS_PER_FULL_POLL === 0) return pollAll(feedSource);
    // Fetch the final state along with the report, because the nodes may exit right afterwards.
    if (await pollReport(feedSource)) await pollAll(feedSource);
  };

  return {
    broadcaster,
    restart: reset,
    followNewest,
    reportUnreachable,
    isNearEnd,
    unreachableReason: () => unreachableReason,
    failedPolls: () => failedPolls,
    pollOnce: (isLast = false): Promise<void> =>
      pollOnce(isLast).catch((error: Error) => void (error instanceof StaleResponseError || reportUnreachable(error.message))),
  };
}
