// The pool of external processes for one group in one worker. Each process has up to `endpointsPerProcess` slots. A new
// process starts when no slot is free, and an idle process is shut down. One timer checks the heartbeats of all
// processes.

import type { EndpointContext, GroupContext } from '../../api/endpoint.ts';
import { withIdentifiers } from '../../base/trace/session-history.ts';
import { ExecEndpointAccount } from './endpoint-account.ts';
import type { ExecOptions } from './options.ts';
import { type ExecProcess, execLogPath, startExecProcess } from './program.ts';
import type { FromProgram } from './protocol.ts';
import { createSampleSink, type SampleSink } from './samples.ts';

/** The slot of one endpoint in a process. */
export interface ProcessSlot {
  readonly program: ExecProcess;
  /** ID of the endpoint within its process. IDs are never reused. */
  readonly number: number;
  /** Resolves when the endpoint has finished or its process has exited. */
  readonly finished: Promise<void>;
}

export interface ExecProcessPool {
  readonly acquireSlot: (context: EndpointContext) => ProcessSlot;
  readonly close: () => Promise<void>;
}

interface HostedEndpoint {
  readonly context: EndpointContext;
  readonly account: ExecEndpointAccount;
  readonly done: () => void;
}

interface PooledProcess {
  readonly program: ExecProcess;
  readonly slots: Map<number, HostedEndpoint>;
  readonly sink: SampleSink;
  readonly startedMs: number;
  isReady: boolean;
  isEnded: boolean;
  sessionCount: number;
}

const CHECK_INTERVAL_MS = 250;
/** Idle time after which an empty multi-endpoint process is shut down. */
const IDLE_MS_MAX = 2_000;

export function createExecProcessPool(group: GroupContext<ExecOptions>): ExecProcessPool {
  const { options, clock } = group;
  const processes = new Set<PooledProcess>();
  let startedCount = 0;
  let timer: NodeJS.Timeout | null = null;

  const checkProcesses = (): void => {
    const nowMs = clock.nowMs();
    for (const pooled of processes) {
      const silentMs = nowMs - pooled.program.lastOutputMs();
      if (!pooled.isReady && nowMs - pooled.startedMs > options.startTimeout) {
        pooled.program.failProtocol('simulator-silent', `not ready ${options.startTimeout} ms after it was started`);
      } else if (pooled.isReady && pooled.slots.size > 0 && silentMs > options.heartbeat) {
        pooled.program.failProtocol('simulator-silent', `no output for ${Math.round(silentMs)} ms`);
      } else if (pooled.slots.size === 0 && silentMs > IDLE_MS_MAX) pooled.program.shutDown();
    }
  };
  const spawn = (): PooledProcess => {
    timer ??= setInterval(checkProcesses, CHECK_INTERVAL_MS);
    const pooled: PooledProcess = createPooledProcess(group, startedCount++, () => {
      processes.delete(pooled);
      if (processes.size > 0 || timer === null) return;
      clearInterval(timer);
      timer = null;
    });
    processes.add(pooled);
    return pooled;
  };
  return {
    acquireSlot(context) {
      const free = [...processes].find(
        (pooled) =>
          !pooled.isEnded &&
          !pooled.program.isShuttingDown() &&
          pooled.slots.size < options.endpointsPerProcess &&
          pooled.sessionCount < SESSIONS_PER_PROCESS_MAX,
      );
      return assignSlot(free ?? spawn(), context, options);
    },
    async close() {
      const all = [...processes];
      for (const { program } of all) program.kill();
      await Promise.all(all.map(({ program }) => program.exited));
      if (timer !== null) clearInterval(timer);
    },
  };
}

/** A process is replaced after this many sessions, so that its leaks do not accumulate over the run. */
const SESSIONS_PER_PROCESS_MAX = 1_000_000;

/** Of the values that a program marks as secret, only the latest are kept, so that memory does not grow during a run. */
const SECRETS_PER_ENDPOINT = 100;

function createPooledProcess(group: GroupContext<ExecOptions>, number: number, onRemoved: () => void): PooledProcess {
  const { options, clock, recorder, scenarioFolder, workFolder, redactor, trace } = group;
  const sink = createSampleSink(options.metrics, recorder);
  const slots = new Map<number, HostedEndpoint>();
  const secrets: string[] = [];
  const onEnd = (cause: string | null, example: string): void => {
    pooled.isEnded = true;
    for (const { context, account, done } of slots.values()) {
      account.generatorFailed();
      // With the reason 'now', the process is killed deliberately.
      if (cause !== null && context.signal.reason !== 'now') context.reportGeneratorError(cause, example);
      done();
    }
    slots.clear();
    for (const value of secrets.splice(0)) redactor?.release(value);
    sink.close();
    onRemoved();
  };
  const logPath = execLogPath(workFolder, group.group, number);
  const program = startExecProcess({
    options,
    clock,
    scenarioFolder,
    logPath,
    redactor,
    trace,
    onMessage: (message) => {
      if (message.type !== 'secret') return handleMessage(pooled, message, clock.nowMs());
      redactor?.hold(message.value);
      if (secrets.push(message.value) > SECRETS_PER_ENDPOINT * options.endpointsPerProcess) redactor?.release(secrets.shift() as string);
    },
    onEnd,
  });
  const pooled: PooledProcess = { program, slots, sink, startedMs: clock.nowMs(), isReady: false, isEnded: false, sessionCount: 0 };
  program.send({ type: 'setup', group: group.group, settings: options.settings, workFolder, endpointsMax: options.endpointsPerProcess });
  return pooled;
}

function assignSlot(pooled: PooledProcess, context: EndpointContext, options: ExecOptions): ProcessSlot {
  const number = pooled.sessionCount++;
  const finished = new Promise<void>((resolve) => {
    const done = (): void => {
      pooled.slots.delete(number);
      if (pooled.slots.size === 0 && options.endpointsPerProcess === 1) pooled.program.shutDown();
      resolve();
    };
    // A process that failed to start has ended before any endpoint was assigned to it.
    if (pooled.isEnded) {
      context.reportGeneratorError('simulator-not-started', options.command.join(' '));
      resolve();
    } else pooled.slots.set(number, { context, account: new ExecEndpointAccount(context), done });
  });
  return { program: pooled.program, number, finished };
}

/** Dispatches a message from the program to the endpoint that it concerns. */
function handleMessage(pooled: PooledProcess, message: FromProgram, nowMs: number): void {
  const { program, slots, sink } = pooled;
  switch (message.type) {
    case 'ready':
      pooled.isReady = true;
      break;
    case 'alive':
      break;
    case 'joined':
      slots.get(message.endpoint)?.context.joined();
      slots.get(message.endpoint)?.account.joined();
      break;
    case 'expect':
    case 'delivered':
    case 'suspend':
    case 'close': {
      const error = slots.get(message.endpoint)?.account.report(message) ?? null;
      if (error !== null) program.failProtocol('simulator-garbage', error);
      break;
    }
    case 'done':
      slots.get(message.endpoint)?.account.done(nowMs);
      slots.get(message.endpoint)?.done();
      break;
    case 'sample': {
      const error = sink.record(message);
      if (error !== null) program.failProtocol('simulator-unknown-metric', error);
      break;
    }
    case 'error': {
      // An error without an endpoint concerns all of them and is counted once.
      const endpoint = message.endpoint === undefined ? slots.values().next().value : slots.get(message.endpoint);
      if (endpoint === undefined) break;
      const { context } = endpoint;
      const report = message.side === 'target' ? context.fail : context.reportGeneratorError;
      withIdentifiers(context, message.identifiers ?? {}, () => report(message.cause, message.example));
      if (message.side === 'target' && message.endpoint !== undefined) endpoint.account.targetFailed(nowMs);
      break;
    }
  }
}
