// Runs endpoints in one process of an external program, and enforces the line protocol. A program that violates the protocol
// is killed immediately with all its child processes, because its later output could not be trusted. Spawning, logging and
// killing are delegated to the shared process runner.

import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { EndpointContext, GroupContext } from '../../api/endpoint.ts';
import { type Program, startProgram } from '../../base/programs/program.ts';
import { withIdentifiers } from '../../base/trace/session-history.ts';
import { ExecEndpointAccount } from './endpoint-account.ts';
import { createLineSplitter } from './line-splitter.ts';
import type { ExecOptions } from './options.ts';
import { type FromProgram, parseProgramLine, type ToProgram } from './protocol.ts';
import { createSampleSink, type SampleSink } from './samples.ts';

interface HostedEndpoint {
  readonly context: EndpointContext;
  readonly account: ExecEndpointAccount;
  readonly done: () => void;
}

/** How often the start timeout, the heartbeat and the idle time are checked. */
const CHECK_INTERVAL_MS = 250;
/** Fraction of the grace period that the program may use before it is killed. */
const GRACE_FRACTION = 0.9;
/**
 * Time that a program gets to stop an endpoint immediately. It is shorter than the worker's own timeout, which is
 * shorter than the lease's stop time.
 */
const IMMEDIATE_STOP_MS = 400;
/** Time allowed for exiting after `exit` was sent and stdin was closed. */
const SHUTDOWN_MS = 1_000;
/** Idle time after which an empty multi-endpoint process is shut down. */
const IDLE_MS_MAX = 2_000;
/** A process is replaced after this many sessions, so that its leaks do not accumulate over the run. */
const SESSIONS_PER_PROCESS_MAX = 1_000_000;
/** Of the values that a program marks as secret, only the latest are kept, so that memory does not grow during a run. */
const SECRETS_PER_ENDPOINT = 100;

export class ExecProcess {
  readonly #group: GroupContext<ExecOptions>;
  readonly #onEnd: () => void;
  readonly #program: Program;
  readonly #sink: SampleSink;
  /** By the ID of the endpoint within this process. IDs are never reused. */
  readonly #slots = new Map<number, HostedEndpoint>();
  readonly #secrets: string[] = [];
  readonly #checkTimer: NodeJS.Timeout;
  readonly #startedMs: number;
  #lastOutputMs: number;
  /** The lines of the current second. */
  #window: { readonly startMs: number; lineCount: number };
  #sessionCount = 0;
  #isReady = false;
  #isShuttingDown = false;
  #isEnded = false;

  /** `onEnd` is called once, after a protocol violation or when the process has exited. */
  constructor(group: GroupContext<ExecOptions>, number: number, onEnd: () => void) {
    const { options, clock, recorder, scenarioFolder, workFolder, redactor, trace } = group;
    const { command, environment, settings, logBytesMax, lineBytesMax } = options;
    const logPath = join(workFolder, `exec-${group.group}-${number}.log`);
    this.#group = group;
    this.#onEnd = onEnd;
    this.#sink = createSampleSink(options.metrics, recorder);
    this.#program = startProgram({ command, environment, folder: scenarioFolder, logPath, logBytesMax, redactor });
    this.#startedMs = clock.nowMs();
    this.#lastOutputMs = this.#startedMs;
    this.#window = { startMs: this.#startedMs, lineCount: 0 };
    this.#checkTimer = setInterval(() => this.#checkSilence(), CHECK_INTERVAL_MS);
    const { stdout, stderr, ended } = this.#program;
    if (trace !== undefined) createInterface({ input: stderr }).on('line', (line) => this.#trace('stderr', line));
    const onTooLong = (): void => this.#end('simulator-garbage', `a line longer than ${lineBytesMax} bytes`);
    stdout.on('data', createLineSplitter(lineBytesMax, this.#onLine.bind(this), onTooLong));
    void ended.then(({ isStarted, description }) => {
      if (!isStarted) this.#end('simulator-not-started', description);
      else if (this.#isShuttingDown) this.#end(null, description);
      else this.#end('simulator-crashed', `the program exited unexpectedly: ${description}`);
    });
    this.#send({ type: 'setup', group: group.group, settings, workFolder, endpointsMax: options.endpointsPerProcess });
  }

  get hasFreeSlot(): boolean {
    const isInUse = !this.#isShuttingDown && this.#sessionCount < SESSIONS_PER_PROCESS_MAX;
    return isInUse && this.#slots.size < this.#group.options.endpointsPerProcess;
  }

  /** Resolves when the endpoint has finished or the process has exited. */
  runSession(context: EndpointContext): Promise<void> {
    const { signal, values, dueMs, stopAtMs, rng } = context;
    const { options, clock } = this.#group;
    const number = this.#sessionCount++;
    const stopInMs = Math.max(0, stopAtMs - clock.nowMs());
    const stop = (): void => void this.#stop(number, context);
    this.#send({ type: 'start', endpoint: number, values, dueAtMs: dueMs, stopAtMs, stopInMs, seed: rng.uint32() });
    signal.addEventListener('abort', stop, { once: true });
    return new Promise((resolve) => {
      const done = (): void => {
        this.#slots.delete(number);
        signal.removeEventListener('abort', stop);
        if (options.endpointsPerProcess === 1) this.#shutDown();
        resolve();
      };
      this.#slots.set(number, { context, account: new ExecEndpointAccount(context), done });
    });
  }

  #checkSilence(): void {
    const nowMs = this.#group.clock.nowMs();
    const { startTimeout, heartbeat } = this.#group.options;
    const silentMs = nowMs - this.#lastOutputMs;
    if (!this.#isReady && nowMs - this.#startedMs > startTimeout) {
      this.#end('simulator-silent', `not ready ${startTimeout} ms after it was started`);
    } else if (this.#isReady && this.#slots.size > 0 && silentMs > heartbeat) {
      this.#end('simulator-silent', `no output for ${Math.round(silentMs)} ms`);
    } else if (this.#slots.size === 0 && silentMs > IDLE_MS_MAX) this.#shutDown();
  }

  /** Kills the whole process group, and resolves when the process has exited. */
  async kill(): Promise<void> {
    this.#program.kill();
    await this.#program.ended;
  }

  async #stop(number: number, { signal, graceMs: wholeGraceMs }: EndpointContext): Promise<void> {
    const { clock } = this.#group;
    const graceMs = signal.reason === 'now' ? IMMEDIATE_STOP_MS : wholeGraceMs * GRACE_FRACTION;
    this.#send({ type: 'stop', endpoint: number, graceMs });
    await clock.until(clock.nowMs() + graceMs);
    if (!this.#slots.has(number)) return;
    if (signal.reason === 'now') this.#end('killed-with-neighbour', 'another endpoint in the same process failed to stop immediately');
    else this.#end('simulator-overstayed', `endpoint ${number} had not finished ${Math.round(graceMs)} ms after stop`);
  }

  /** Sends `exit`, closes stdin, and kills the process if it is still running after a short delay. */
  #shutDown(): void {
    if (this.#isShuttingDown) return;
    this.#isShuttingDown = true;
    this.#send({ type: 'exit' });
    const { stdin, kill, ended } = this.#program;
    stdin.end();
    const timer = setTimeout(kill, SHUTDOWN_MS);
    void ended.then(() => clearTimeout(timer));
  }

  /** `cause` is that of a protocol violation, a crash or a failed start. It is null if the process exited after `#shutDown`. */
  #end(cause: string | null, example: string): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    clearInterval(this.#checkTimer);
    if (cause !== null) this.#program.kill();
    for (const { context, account, done } of this.#slots.values()) {
      account.generatorFailed();
      // With the reason 'now', the process is killed deliberately.
      if (cause !== null && context.signal.reason !== 'now') context.reportGeneratorError(cause, example);
      done();
    }
    for (const value of this.#secrets.splice(0)) this.#group.redactor?.release(value);
    this.#sink.close();
    this.#onEnd();
  }

  #send(message: ToProgram): void {
    const { stdin } = this.#program;
    if (this.#isEnded || !stdin.writable) return;
    const line = JSON.stringify(message);
    this.#trace('stdin', line);
    stdin.write(`${line}\n`);
  }

  #trace(pipe: 'stdin' | 'stdout' | 'stderr', body: string): void {
    this.#group.trace?.({ kind: 'message', protocol: 'exec', direction: pipe === 'stdin' ? 'sent' : 'received', summary: pipe, body });
  }

  /** Checks the rate and the syntax of lines. */
  #onLine(line: string): void {
    const { linesPerSecondMax } = this.#group.options;
    const nowMs = this.#group.clock.nowMs();
    this.#lastOutputMs = nowMs;
    if (this.#isEnded || line === '') return;
    if (nowMs - this.#window.startMs >= 1000) this.#window = { startMs: nowMs, lineCount: 0 };
    if (++this.#window.lineCount > linesPerSecondMax)
      return this.#end('simulator-flood', `more than ${linesPerSecondMax} lines in one second`);
    this.#trace('stdout', line);
    const message = parseProgramLine(line);
    if (typeof message === 'string') this.#end('simulator-garbage', message);
    else this.#onMessage(message, nowMs);
  }

  #holdSecret(value: string): void {
    const { options, redactor } = this.#group;
    redactor?.hold(value);
    if (this.#secrets.push(value) > SECRETS_PER_ENDPOINT * options.endpointsPerProcess) redactor?.release(this.#secrets.shift() as string);
  }

  /** Dispatches a message from the program to the endpoint that it concerns. */
  #onMessage(message: FromProgram, nowMs: number): void {
    switch (message.type) {
      case 'ready':
        this.#isReady = true;
        break;
      case 'alive':
        break;
      case 'secret':
        this.#holdSecret(message.value);
        break;
      case 'joined':
        this.#slots.get(message.endpoint)?.context.joined();
        this.#slots.get(message.endpoint)?.account.joined();
        break;
      case 'expect':
      case 'delivered':
      case 'suspend':
      case 'close': {
        const error = this.#slots.get(message.endpoint)?.account.report(message) ?? null;
        if (error !== null) this.#end('simulator-garbage', error);
        break;
      }
      case 'done':
        this.#slots.get(message.endpoint)?.account.done(nowMs);
        this.#slots.get(message.endpoint)?.done();
        break;
      case 'sample': {
        const error = this.#sink.record(message);
        if (error !== null) this.#end('simulator-unknown-metric', error);
        break;
      }
      case 'error': {
        // An error without an endpoint concerns all of them and is counted once.
        const endpoint = message.endpoint === undefined ? this.#slots.values().next().value : this.#slots.get(message.endpoint);
        if (endpoint === undefined) break;
        const { context } = endpoint;
        const report = message.side === 'target' ? context.fail : context.reportGeneratorError;
        withIdentifiers(context, message.identifiers ?? {}, () => report(message.cause, message.example));
        if (message.side === 'target' && message.endpoint !== undefined) endpoint.account.targetFailed(nowMs);
        break;
      }
    }
  }
}
