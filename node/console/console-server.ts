// Assembles the web console from its data source (any node of a swarm, through a run folder or a ticket), its sessions
// and its server. `quilt-swarm console` and the --console flag use it. The console is a client of the swarm, not a
// member, so closing it does not affect the swarm.

import { spawnSync } from 'node:child_process';
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { monotonicNowMs, wallNowMs } from '../adapters/clock.ts';
import { childEnvironment } from '../adapters/environment.ts';
import { createPersistedText } from '../adapters/persisted-text.ts';
import { err } from '../adapters/terminal.ts';
import { type ControlTarget, queryNode } from '../app/control/control-client.ts';
import { runIdOf, sendOperatorCommand, sendOperatorCommandTo, unknownGroupProblem } from '../app/control/send-command.ts';
import { entryPaths } from '../app/entry-paths.ts';
import { buildBreakCommand, buildHealCommand, makeCommandId } from '../app/faults/fault-commands.ts';
import { programVersion } from '../app/program-version.ts';
import { reportOf, timelineOf } from '../app/report/run-results.ts';
import { readStartRecord } from '../app/report/start-record.ts';
import { examplesOf } from '../app/report/stored-run.ts';
import { fail, ok, type Problem, type Result } from '../base/errors.ts';
import { shellJoin } from '../base/shell-quote.ts';
import type { OperatorCommand } from '../core/messages.ts';
import { breakArgv } from '../plan/fault-format.ts';
import type { NodeLogTail, StatusView } from '../runtime/control-handler.ts';
import { loadFaultTypes } from '../runtime/registry/fault-registry.ts';
import { createRuntimeClock } from '../runtime/runtime-clock.ts';
import type { RunReport, TimelineResponse } from '../runtime/statistics/collector.ts';
import type { StoredExamples } from '../stats/examples/example-file.ts';
import type { ActionResponse, CommandRequest, StartedProcessView } from './protocol.ts';
import { createConsole } from './server/app.ts';
import type { CatapultService } from './server/catapult.ts';
import { createLiveFeed, type FeedSource, type LiveFeed } from './server/live-feed.ts';
import { type ConsoleRole, createSessions } from './server/sessions.ts';
import { loopbackWarning } from './server/share-route.ts';

export interface ConsoleOptions {
  readonly host: string;
  readonly port: number;
  readonly tls: { readonly cert: string; readonly key: string } | null;
  /** Additional host names that browsers use. */
  readonly hosts: readonly string[];
  /** Returns the swarm that is currently watched. */
  readonly target: () => ControlTarget | null;
  /** Returns the run folder or ticket as commands take it, or null for the latest run. */
  readonly runLocation: () => string | null;
  readonly keyPath: string | undefined;
  readonly canSteer: boolean;
  readonly catapult: CatapultService | null;
  /** File for the hashed sessions, so that open pages survive a restart. If null, sessions end with this process. */
  readonly sessionsPath: string | null;
  /** A sentence that explains how to get a new link after one is used. By default it suggests starting another console. */
  readonly newLinkHint?: string;
  /** Revokes the stored sessions, links and tokens. */
  readonly revokeSessions?: boolean;
}

/** A node that serves the console uses its terminal's keys for other functions. */
const NEW_LINK_HINT = 'For a new link, start a separate console: quilt-swarm console with the run folder or the ticket.';

export interface RunningConsole {
  /** Returns a single-use link with operator access. */
  link(): string;
  /** Returns a reusable, read-only link. */
  shareLink(): string;
  /** Says that other computers cannot open the links. Null if they can. */
  readonly shareWarning: string | null;
  /** Returns an API token for the Authorization: Bearer header. */
  token(role: ConsoleRole): string;
  /** Sends the final state to all viewers. */
  finish(): Promise<void>;
  close(): Promise<void>;
}

/**
 * Returns the folder of the web page: next to the built program, or in dist/ when running from the sources, where it is
 * built on demand.
 */
function pageFolder(): string {
  const { node } = entryPaths();
  const isSource = existsSync(join(dirname(node), 'main.ts'));
  const folder = join(dirname(node), ...(isSource ? ['..', 'dist'] : []), 'console');
  if (isSource && !existsSync(join(folder, 'index.html'))) {
    err('building the console page (first use only)');
    const build = spawnSync(process.execPath, [join(dirname(node), '..', 'tools', 'build-page.ts'), folder], {
      encoding: 'utf8',
      env: childEnvironment(),
    });
    if (build.status !== 0) err(`the page could not be built: ${build.stderr.trim()}`);
  }
  return folder;
}

/** Queries the swarm, and falls back to the run folder when no node responds. */
const sourceOf = (target: ControlTarget): FeedSource => ({
  // The link `latest` can move to another run.
  id: target.folder !== null && existsSync(target.folder) ? realpathSync(target.folder) : (target.folder ?? 'a ticket'),
  folder: target.folder,
  isRemote: target.folder === null,
  isOneMachine: target.folder !== null && readStartRecord(target.folder)?.verb === 'run',
  status: () => queryNode<StatusView>(target, { ask: 'status' }),
  timeline: async (fromMs) => {
    const response = await queryNode<TimelineResponse>(target, fromMs === undefined ? { ask: 'timeline' } : { ask: 'timeline', fromMs });
    if (response.ok || fromMs !== undefined || target.folder === null) return response;
    const stored = await timelineOf(target.folder);
    return stored.ok ? stored : response;
  },
  report: async () => {
    const response = await queryNode<RunReport>(target, { ask: 'report' });
    const stored = response.ok || target.folder === null ? null : await reportOf(target.folder);
    return stored === null ? response : ok(stored);
  },
  examples: async () => {
    const response = await queryNode<StoredExamples>(target, { ask: 'examples' });
    if (response.ok) return response;
    const flaw = 'the swarm does not respond; its examples are in the run folder and the artifact store';
    return ok(target.folder === null ? { examples: [], flaw } : examplesOf(target.folder));
  },
  log: (node) => queryNode<NodeLogTail>(target, { ask: 'log', node }),
});

/** Falls back to the last cached data when the swarm is gone. */
const withCachedFallback = (feedSource: FeedSource, { cache }: Pick<LiveFeed, 'cache'>): FeedSource => ({
  ...feedSource,
  async timeline(fromMs) {
    const response = await feedSource.timeline(fromMs);
    return response.ok || cache.timeline === null ? response : ok(cache.timeline);
  },
  async report() {
    const response = await feedSource.report();
    return response.ok || cache.report === null ? response : ok(cache.report);
  },
});

/** Fails with QUILT_CONSOLE_PORT. */
export async function startConsole(options: ConsoleOptions): Promise<Result<RunningConsole>> {
  const clock = createRuntimeClock(monotonicNowMs, wallNowMs);
  const { sessionsPath } = options;
  const storeOption =
    sessionsPath === null
      ? {}
      : { store: createPersistedText(sessionsPath, (reason) => err(`users will have to log in again after a restart: ${reason}`)) };
  const sessions = createSessions({ wallNowMs, ...storeOption });
  if (options.revokeSessions === true) sessions.revokeAll();
  const source = (): FeedSource | null => {
    const target = options.target();
    return target === null ? null : sourceOf(target);
  };
  const cachedSource = (): FeedSource | null => {
    const feedSource = source();
    return feedSource === null ? null : withCachedFallback(feedSource, feed);
  };
  const started = (): StartedProcessView | null => options.catapult?.started() ?? null;
  const waitingMessage = (): string => {
    const view = started();
    if (view?.isRunning === true) return view.verb === 'launch' ? 'instances are being launched' : 'the swarm is forming';
    return view?.hasFailed === true ? 'the command exited before a run started' : 'no run is active';
  };
  const feed = createLiveFeed({ source, waitingMessage, started, wallNowMs, after: clock.after });
  const { catapult, canSteer, tls, hosts } = options;
  const { app, close } = await createConsole({
    version: programVersion(),
    pageFolder: pageFolder(),
    sessions,
    feed,
    canSteer,
    hosts,
    tls,
    mode: () => (catapult === null ? 'watch' : 'catapult'),
    swarmId: () => feed.cache.swarmId,
    after: clock.after,
    sendCommand: (request) => executeCommand(options, request),
    wallNowMs,
    source: cachedSource,
    catapult,
    onStarted: () => feed.restart(),
    newLinkHint: options.newLinkHint ?? NEW_LINK_HINT,
    watchedArgs: () => (catapult === null ? runArguments(options) : []),
  });
  try {
    await app.listen({ host: options.host, port: options.port });
  } catch (error) {
    await close();
    const message = `the console cannot listen on ${options.host} port ${options.port}: ${(error as Error).message}`;
    return fail({ code: 'QUILT_CONSOLE_PORT', message, hint: 'choose another address with --listen, or port 0 for any free port' });
  }
  const address = app.server.address();
  const port = typeof address === 'object' && address !== null ? address.port : options.port;
  const displayHost = hosts[0] ?? (options.host === '0.0.0.0' ? '127.0.0.1' : options.host);
  const origin = `${tls === null ? 'http' : 'https'}://${displayHost.includes(':') ? `[${displayHost}]` : displayHost}:${port}`;
  return ok({
    link: () => `${origin}/login#${sessions.code('operator')}`,
    shareLink: () => `${origin}/login#${sessions.code('reader')}`,
    shareWarning: loopbackWarning(origin),
    token: (role) => sessions.token(role),
    finish: () => feed.finish(),
    async close() {
      feed.close();
      await close();
    },
  });
}

/** Lead time, so that every node receives a scale command before it takes effect. */
const SCALE_LEAD_MS = 1500;

async function executeCommand(
  { target, runLocation, keyPath, catapult }: ConsoleOptions,
  request: CommandRequest,
): Promise<Result<ActionResponse>> {
  if (request.order === 'interrupt') return interruptStarted(catapult) ?? fail(NOTHING_STARTED);
  const faultId = makeCommandId();
  const types = request.order === 'break' ? await loadFaultTypes() : new Map();
  const buildCommand = (status: StatusView): Result<OperatorCommand> => {
    const runId = runIdOf(status);
    if (!runId.ok) return runId;
    if (request.runId !== undefined && request.runId !== runId.value) return fail(otherRunProblem(request.runId, runId.value));
    if (request.order === 'stop') return ok({ order: 'stop', runId: runId.value, mode: request.mode, reason: 'from the console' });
    if (request.order === 'break') return buildBreakCommand(status, faultId, request, types);
    if (request.order === 'heal') return buildHealCommand(status, faultId, request.fault ?? null);
    if (status.sinceT0Ms === null || status.phase !== 'running')
      return fail({
        code: 'QUILT_NOT_RUNNING',
        message: `the run is ${status.phase}`,
        hint: 'load can be scaled only while the run is running',
      });
    const groupProblem = unknownGroupProblem(status, request.group);
    if (groupProblem !== null) return fail(groupProblem);
    const scale = { group: request.group, factor: request.factor, atMs: Math.max(0, status.sinceT0Ms) + SCALE_LEAD_MS };
    return ok({ order: 'scale', runId: runId.value, scale });
  };
  // The watched target knows the current members, which a ticket may not name.
  const watched = target();
  const result = await (watched === null
    ? sendOperatorCommandTo(undefined, keyPath, buildCommand)
    : sendOperatorCommand(watched, keyPath, buildCommand, { isUrgent: request.order === 'stop' }));
  // While instances are being launched there is no run to stop, so interrupt the launcher.
  const isStopWithoutRunId = request.order === 'stop' && request.runId === undefined && catapult?.started()?.isOfOthers !== true;
  if (!result.ok) return (isStopWithoutRunId ? interruptStarted(catapult) : null) ?? result;
  const runArgs = runArguments({ runLocation });
  const runFlags = runArgs.flatMap((arg) => ['--run', arg]);
  if (request.order === 'break') return ok({ command: shellJoin(...breakArgv(request), ...runFlags), faultId });
  if (request.order === 'heal')
    return ok({ command: shellJoin('quilt-swarm', 'heal', ...(request.fault === undefined ? [] : [request.fault]), ...runFlags) });
  if (request.order === 'stop')
    return ok({ command: shellJoin('quilt-swarm', 'stop', ...runArgs, ...(request.mode === 'now' ? ['--now'] : [])) });
  return ok({ command: shellJoin('quilt-swarm', 'scale', request.group, String(request.factor), ...runArgs) });
}

const NOTHING_STARTED: Problem = {
  code: 'QUILT_NO_RUN',
  message: 'nothing that this console started is still running',
  hint: 'use the stop command to end a run',
};

/** Another run was started after the page was last updated. */
const otherRunProblem = (requestedRunId: string, watchedRunId: string): Problem => ({
  code: 'QUILT_OTHER_RUN',
  message: `the command is for run ${requestedRunId}, but this console is now watching run ${watchedRunId}: nothing was changed`,
  hint: 'check which run is shown, and send the command again',
});

/** Interrupts the process that the console started. Returns null if none is running. */
function interruptStarted(catapult: CatapultService | null): Result<{ command: string }> | null {
  const result = catapult?.interrupt() ?? null;
  return result === null ? null : ok(result);
}

/** Returns the watched run as a command argument. A ticket is a secret, so a placeholder replaces it. */
function runArguments({ runLocation }: Pick<ConsoleOptions, 'runLocation'>): readonly string[] {
  const location = runLocation();
  if (location === null) return [];
  const relativePath = relative(process.cwd(), location);
  return [location.startsWith('quilt') ? 'TICKET' : relativePath.startsWith('..') || relativePath === '' ? location : relativePath];
}
