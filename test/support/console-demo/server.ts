// Runs the real console server on loopback with a simulated swarm and a mock Catapult backend, so that the page can be
// viewed, benchmarked and tested without a swarm. No login is needed.
// Usage: node test/support/console-demo/server.ts --port 4170 --nodes 700 --hours 3

import type { Duplex } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import { fail, ok } from '../../../node/base/errors.ts';
import { shellJoin } from '../../../node/base/shell-quote.ts';
import { factorsAfterCommand } from '../../../node/console/page/src/scoreboard/scaling.ts';
import type { CommandRequest, GroupFactor, LiveMessage, SessionView } from '../../../node/console/protocol.ts';
import { createConsole } from '../../../node/console/server/app.ts';
import type { EventFeedClient } from '../../../node/console/server/event-feed.ts';
import type { FeedSource } from '../../../node/console/server/live-feed.ts';
import { createSessions } from '../../../node/console/server/sessions.ts';
import { breakArgv } from '../../../node/plan/fault-format.ts';
import { createDemoCatapult, demoStarted } from './catapult.ts';
import { demoExamples } from './examples.ts';
import { createDemoFeed } from './feed.ts';

export interface DemoServerInit {
  readonly port?: number;
  readonly nodes?: number;
  readonly groups?: number;
  /** Elapsed time of the run when the server starts. */
  readonly hours?: number;
  /** Text that is appended to names and messages, to test escaping. */
  readonly hostile?: string;
  /** The real time between two simulated seconds. The page reconnects after 6 s without a message. */
  readonly tickMs?: number;
  /** If true, the run stays at its second and sends no new state, so the page shows the same data however slow a test is. */
  readonly isFrozen?: boolean;
  readonly mode?: SessionView['mode'];
  /** If false, every visitor has a read-only session. */
  readonly canSteer?: boolean;
  /** Simulates a cloud launch that this console started. */
  readonly started?: 'launching' | 'failed' | null;
  /** Folder of the built page. */
  readonly pageFolder?: string;
}

export interface DemoServer {
  readonly url: string;
  /** Drops all live sockets and rejects new ones until `accept` is called. */
  cut(): void;
  accept(): void;
  /** Ends the run and sends its report. */
  finish(): void;
  /** Stops the updates and sends this message instead. */
  send(message: LiveMessage): void;
  /** The operator commands received so far. */
  readonly orders: readonly CommandRequest[];
  close(): Promise<void>;
}

const DEFAULTS: Required<DemoServerInit> = {
  port: 0,
  nodes: 40,
  groups: 4,
  hours: 0.5,
  hostile: '',
  tickMs: 1000,
  isFrozen: false,
  mode: 'catapult',
  canSteer: true,
  started: null,
  pageFolder: fileURLToPath(new URL('../../../dist/console', import.meta.url)),
};
/** Windows can arrive this late, so the last seconds of the timeline are sent again. */
const LATE_S = 5;
/** A swarm keeps at most this many points (TIMELINE_LIMITS), so longer timelines are sent in several messages. */
const TIMELINE_MESSAGE_S_MAX = 3600;
const RETRY_MS = 50;

const LOG_LINES = [
  '{"time":"2026-11-28T08:00:01.250Z","level":"info","msg":"joined the swarm"}',
  '{"level":"warn","msg":"late by 30 ms","shard":4}',
];
const socketOnly = async () => fail({ code: 'QUILT_NO_RUN', message: 'the demo sends its state only on the live socket' });
const source: Omit<FeedSource, 'examples'> = {
  id: 'demo',
  isRemote: false,
  isOneMachine: false,
  status: socketOnly,
  timeline: socketOnly,
  report: socketOnly,
  log: async (node) => ok({ node, lines: LOG_LINES }),
};

/** Simulates a run that advances in real time and reacts to operator commands. */
function simulateRun({ nodes, groups, hours, hostile, started, tickMs, isFrozen }: Required<DemoServerInit>) {
  let second = Math.round(hours * 3600);
  const feed = createDemoFeed({ seed: 7, nodes, groups, totalS: Math.max(600, Math.round(second * 1.3)), hostile });
  const watchers = new Set<(message: LiveMessage) => void>();
  const factors = new Map<string, GroupFactor>();
  let factor = 1;
  const state = () => feed.state(second, wallNowMs(), factor, factors);
  const broadcast = (message: LiveMessage): void => {
    for (const send of watchers) send(message);
  };
  const ticker = setInterval(() => {
    // The run waits for a page, so that one which loads slowly misses no event.
    if (watchers.size === 0) return;
    // An empty message keeps the page connected. A state with very long names has megabytes, which would swamp a busy machine.
    if (isFrozen) return broadcast({ type: 'events', isWhole: false, events: [] });
    second += 1;
    broadcast({ type: 'state', state: state() });
    broadcast(feed.timeline(second - LATE_S, second + 1, false));
    const events = feed.events(second).slice(feed.events(second - 1).length);
    if (events.length > 0) broadcast({ type: 'events', isWhole: false, events });
  }, tickMs);
  const stop = (): void => clearInterval(ticker);
  const stopWith = (message: LiveMessage): void => {
    stop();
    broadcast(message);
  };
  const finish = (): void => stopWith({ type: 'report', summary: feed.report(second, wallNowMs() - second * 1000), isOneMachine: false });
  return {
    runId: () => state().runId,
    stop,
    stopWith,
    finish,
    watch(watcher: EventFeedClient): () => void {
      // The server drops messages for a page that lags behind, but tests depend on each one, so they are queued and retried.
      const queue: string[] = [];
      const flush = (): void => {
        while (queue[0] !== undefined && watcher.send(queue[0])) queue.shift();
      };
      const retry = setInterval(flush, RETRY_MS);
      const send = (message: LiveMessage): void => {
        queue.push(JSON.stringify(message));
        flush();
      };
      if (started) send(demoStarted(started, hostile));
      send({ type: 'state', state: state() });
      for (let from = 0; from <= second; from += TIMELINE_MESSAGE_S_MAX)
        send(feed.timeline(from, Math.min(second + 1, from + TIMELINE_MESSAGE_S_MAX), from === 0));
      send({ type: 'events', isWhole: true, events: feed.events(second) });
      watchers.add(send);
      return () => {
        clearInterval(retry);
        watchers.delete(send);
      };
    },
    /** Applies an operator command and returns the equivalent command line. */
    execute(order: CommandRequest): string {
      if (order.order === 'interrupt' || order.order === 'stop') finish();
      if (order.order === 'interrupt') return shellJoin('kill', '-INT', '4711');
      if (order.order === 'stop') return `quilt-swarm stop${order.mode === 'now' ? ' --now' : ''}`;
      if (order.order === 'break') return shellJoin(...breakArgv(order));
      if (order.order === 'heal') return 'quilt-swarm heal';
      for (const each of factorsAfterCommand(state().factors, order)) factors.set(each.group, each);
      if (order.group === '*') factor = order.factor;
      return shellJoin('quilt-swarm', 'scale', order.group, String(order.factor));
    },
  };
}

export async function startDemo(init: DemoServerInit = {}): Promise<DemoServer> {
  const options = { ...DEFAULTS, ...init };
  const { port, nodes, hostile, mode, canSteer, pageFolder } = options;
  const run = simulateRun(options);
  const orders: CommandRequest[] = [];
  const server = await createConsole({
    version: '0.1.0',
    pageFolder,
    hosts: [],
    tls: null,
    sessions: { ...createSessions({ wallNowMs }), roleOf: () => (canSteer ? 'operator' : 'reader') },
    newLinkHint: 'For a new link, press Enter in the terminal where the console is running.',
    canSteer,
    mode: () => mode,
    swarmId: () => 'b41c9e',
    feed: run,
    source: () => ({ ...source, examples: async () => ok({ examples: demoExamples(hostile), flaw: null }) }),
    catapult: createDemoCatapult(nodes, hostile),
    async sendCommand(order) {
      orders.push(order);
      return ok({ command: run.execute(order) });
    },
    onStarted() {},
    watchedArgs: () => [],
    wallNowMs,
    after(ms, callback) {
      const timer = setTimeout(callback, ms);
      return () => clearTimeout(timer);
    },
  });
  const sockets: Duplex[] = [];
  let isCut = false;
  server.app.server.prependListener('upgrade', (_request, socket) => (isCut ? socket.destroy() : sockets.push(socket)));
  const cut = (): void => {
    isCut = true;
    for (const socket of sockets.splice(0)) socket.destroy();
  };
  return {
    url: await server.app.listen({ port, host: '127.0.0.1' }),
    orders,
    finish: run.finish,
    send: run.stopWith,
    cut,
    accept() {
      isCut = false;
    },
    close() {
      run.stop();
      cut();
      return server.close();
    },
  };
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      port: { type: 'string', default: '4170' },
      nodes: { type: 'string', default: '40' },
      groups: { type: 'string', default: '4' },
      hours: { type: 'string', default: '0.5' },
      hostile: { type: 'string', default: '' },
      started: { type: 'string' },
      'page-folder': { type: 'string', default: DEFAULTS.pageFolder },
    },
  });
  const demo = await startDemo({
    port: Number(values.port),
    nodes: Number(values.nodes),
    groups: Number(values.groups),
    hours: Number(values.hours),
    hostile: values.hostile,
    pageFolder: values['page-folder'],
    started: values.started === 'launching' || values.started === 'failed' ? values.started : null,
  });
  out(`demo console: ${demo.url}`);
}
