// Supervises one k6 process. It starts paused, with the archive on its standard input, and is controlled through its REST API
// on the loopback interface. Samples arrive on its standard output, and its log on standard error.

import { readFileSync } from 'node:fs';
import { request } from 'node:http';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import type { GroupContext } from '../../api/endpoint.ts';
import { derivedPath } from '../../api/user-code.ts';
import { findFreePort } from '../../base/programs/free-port.ts';
import { type Program, type ProgramEnd, startProgram } from '../../base/programs/program.ts';
import { metadataOf, withOneIteration, withOptions, withValues, withVariables } from './archive.ts';
import { rangesOutside } from './blacklist.ts';
import {
  INHERITED_VARIABLES,
  k6Environment,
  k6Program,
  LOG_FLAGS,
  noSummaryFlag,
  overridingFlags,
  processVariables,
  SENT_K6,
  type Share,
} from './command.ts';
import { withVuInEachSegment } from './executors.ts';
import { archiveName } from './inspect.ts';
import { describeException, type LogEntry, parseLogLine, traceEventOf } from './log.ts';
import type { K6Options } from './options.ts';
import { createSampleParser, type SampleHandlers } from './sample-lines.ts';
import { withUniqueVuNumbers } from './vu-numbers.ts';

export interface K6ProcessInit {
  readonly group: GroupContext<K6Options>;
  /** Part of the log's file name. */
  readonly name: string;
  readonly flags: readonly string[];
  /** The part of the script's request rate that the process gets. The default is all of it. */
  readonly share?: Share;
  readonly samples: SampleHandlers;
  readonly onException: (message: string) => void;
}

const API_HOST = '127.0.0.1';
const LOG_BYTES_MAX = 1_000_000;
const POLL_MS = 25;
/** The `status` of a k6 that has initialized its virtual users and waits to be resumed. */
const STATUS_PAUSED_BEFORE_RUN = 4;

function archiveOf({ options, scenarioFolder, trace }: GroupContext<K6Options>, share: Share): Buffer {
  const archive = withOptions(readFileSync(join(scenarioFolder, derivedPath(archiveName(options)))), (stored) => {
    const evaluated = withValues(stored, options.environment);
    const blacklistIPs = [...(evaluated.blacklistIPs ?? []), ...rangesOutside(options.targets)];
    if (trace !== undefined) return { ...withOneIteration(evaluated), blacklistIPs };
    const scenarios = Object.entries(evaluated.scenarios ?? {}).map(([name, scenario]) => [
      name,
      withVuInEachSegment(scenario, share.stripes),
    ]);
    return { ...evaluated, ...(evaluated.scenarios && { scenarios: Object.fromEntries(scenarios) }), blacklistIPs };
  });
  return withVariables(withUniqueVuNumbers(archive, share), options.environment);
}

/** k6 responded to a call with an error, such as an exception of the script. */
export class K6ApiError extends Error {}

export class K6Process {
  /** Resolves when k6 is ready to be resumed. Rejects with the reason if it ends before that. */
  readonly paused: Promise<void>;
  /** Resolves after k6 has ended and its output has been read. Never rejects. */
  readonly ended: Promise<ProgramEnd>;
  /** The last error that k6 logged about itself or the whole test. */
  lastError = '';
  readonly #init: K6ProcessInit;
  #program: Program | null = null;
  #port = 0;
  #isKilled = false;
  #end: ProgramEnd | null = null;

  constructor(init: K6ProcessInit) {
    this.#init = init;
    this.ended = this.#run()
      .catch(({ message }: Error): ProgramEnd => ({ isStarted: false, code: null, description: message }))
      .then((end) => (this.#end = end));
    this.paused = this.#waitUntilPaused();
    this.paused.catch(() => {});
  }

  kill(): void {
    this.#isKilled = true;
    this.#program?.kill();
  }

  describeEnd({ description }: ProgramEnd): string {
    return `k6 ended with ${description}${this.lastError === '' ? '' : `: ${this.lastError}`}`;
  }

  /** Resolves to the attributes of the response. Rejects with k6's explanation. */
  call(method: string, path: string, body?: unknown): Promise<Record<string, unknown>> {
    return this.#request(method, `/v1/${path}`, body).then((json) => {
      const { data, errors } = json === '' ? { data: null, errors: undefined } : JSON.parse(json);
      if (errors !== undefined) throw new K6ApiError(describeException(String(errors[0]?.detail)));
      return data?.attributes ?? {};
    });
  }

  async setStatus(attributes: { readonly paused: false } | { readonly stopped: true }): Promise<void> {
    await this.call('PATCH', 'status', { data: { type: 'status', id: 'default', attributes } });
  }

  async sendSetupData(): Promise<void> {
    const data = this.#init.group.setupData?.();
    if (data !== undefined) await this.call('PUT', 'setup', data);
  }

  /** k6 reports a request only when it ends. Until then, it shows only in the stacks of k6's goroutines. */
  async countPendingRequests(): Promise<number> {
    const profile = await this.#request('GET', '/debug/pprof/goroutine?debug=1');
    const stacks = profile.split(/^(?=\d+ @)/m).filter((stack) => stack.includes('/httpext.MakeRequest+'));
    return stacks.reduce((sum, stack) => sum + Number.parseInt(stack, 10), 0);
  }

  #request(method: string, path: string, body?: unknown): Promise<string> {
    return new Promise((onBody, onError) => {
      request({ host: API_HOST, port: this.#port, method, path, agent: false }, (response) => onBody(text(response)))
        .on('error', onError)
        .end(body === undefined ? undefined : JSON.stringify(body));
    });
  }

  async #run(): Promise<ProgramEnd> {
    const { group, name, flags, samples, share = { stripe: 0, stripes: 1 } } = this.#init;
    const archive = archiveOf(group, share);
    const { options, k6version } = metadataOf(archive);
    this.#port = await findFreePort('tcp', API_HOST);
    if (this.#isKilled) throw new Error('a request to stop');
    const control = ['--paused', `--address=${API_HOST}:${this.#port}`, '--profiling-enabled', '--no-setup', '--no-teardown'];
    const output = ['--out=json=-', '--no-thresholds', noSummaryFlag(k6version), ...LOG_FLAGS, ...overridingFlags(options, share)];
    const program = startProgram({
      command: [k6Program(resolve(group.scenarioFolder, SENT_K6)), 'run', ...control, ...output, ...flags, '-'],
      environment: k6Environment(processVariables(group.options.environment)),
      inherited: INHERITED_VARIABLES,
      folder: group.workFolder,
      logPath: join(group.workFolder, `k6-${group.group}-${name}.log`),
      // The log of `run --once` holds whole requests.
      logBytesMax: group.trace === undefined ? LOG_BYTES_MAX : 0,
      redactor: group.redactor,
    });
    this.#program = program;
    program.stdin.end(archive);
    program.stdout.setEncoding('latin1').on('data', createSampleParser(samples));
    createInterface({ input: program.stderr }).on('line', (line) => this.#onLog(parseLogLine(line)));
    return program.ended;
  }

  #onLog(entry: LogEntry): void {
    const { group, onException } = this.#init;
    const event = group.trace && traceEventOf(entry);
    if (event) group.trace?.(event);
    if (entry.level !== 'error' || entry.source === 'console') return;
    if (entry.source === 'stacktrace' || entry.msg.startsWith('Uncaught (in promise)')) onException(entry.msg);
    // The first line of a crash names its cause, and a stack trace follows.
    else if (!/^(panic|fatal error):/.test(this.lastError)) this.lastError = describeException(entry.msg);
  }

  async #waitUntilPaused(): Promise<void> {
    const { clock } = this.#init.group;
    while (this.#end === null) {
      const answer = this.#program === null ? null : await this.call('GET', 'status').catch(() => null);
      if (answer?.status === STATUS_PAUSED_BEFORE_RUN) return;
      await Promise.race([clock.until(clock.nowMs() + POLL_MS), this.ended]);
    }
    throw new Error(this.describeEnd(this.#end));
  }
}
