// Runs ChromeDriver for one WebDriver session. What it starts as its browser is only a relay, which connects its DevTools
// pipe to the standard input and output of the program. The worker starts the real browser.

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { Agent, type IncomingMessage, request } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { createInterface, type Interface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { type Program, startProgram } from '../../../base/programs/program.ts';
import { errorResponse, type WebDriverCommand, type WebDriverResponse } from './webdriver-server.ts';

const LAUNCHER = `[ -p "$TMPDIR/events" ] || mkfifo "$TMPDIR/commands" "$TMPDIR/events" || exit
exec 3<&0 </dev/null
cat <&3 >"$TMPDIR/events" &
cat "$TMPDIR/commands" &
echo "pid $$" >&2
exec "$0" "$@" >&2 3<&-`;

const RELAY = `#!/bin/sh
exec <"$TMPDIR/events" >"$TMPDIR/commands"
rm "$TMPDIR/events" "$TMPDIR/commands"
cat <&3 &
exec cat >&4
`;

const ACCEPT_ERROR_MS_MAX = 10_000;

export interface ChromeDriverInit {
  readonly executable: string;
  readonly port: number;
  readonly scenarioFolder: string;
  /** A private folder for the relay and for uploaded files. */
  readonly folder: string;
}

export class ChromeDriver {
  readonly program: Program;
  /** The value for the option `binary`. */
  readonly relayPath: string;
  /** Rejects with a user-facing message if ChromeDriver exits first. */
  readonly listening: Promise<void>;
  readonly #port: number;
  readonly #basePath = `/${randomBytes(16).toString('hex')}`;
  /** One connection is enough, because ChromeDriver executes the commands of a session one at a time. */
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 1 });
  readonly #log: Interface;
  #pid: string | undefined;

  constructor({ executable, port, scenarioFolder, folder }: ChromeDriverInit) {
    this.#port = port;
    this.relayPath = join(folder, 'relay');
    writeFileSync(this.relayPath, RELAY, { mode: 0o700 });
    this.program = startProgram({
      command: ['/bin/sh', '-c', LAUNCHER, executable, `--port=${port}`, `--url-base=${this.#basePath}`],
      environment: { TMPDIR: folder },
      folder: scenarioFolder,
      logPath: join(folder, 'chromedriver.log'),
      logBytesMax: 0,
    });
    this.#log = createInterface({ input: this.program.stderr });
    this.listening = new Promise((resolve, reject) => {
      let lastLine = '';
      this.#log.on('line', (line) => {
        if (this.#pid !== undefined) lastLine = line;
        this.#pid ??= /^pid (\d+)$/.exec(line)?.[1];
        if (line.includes('started successfully')) resolve();
      });
      void this.program.ended.then(({ description }) => reject(new Error(`ChromeDriver did not start (${description}): ${lastLine}`)));
    });
  }

  /** Rejects if ChromeDriver has exited. */
  async send({ method, path, parameters }: WebDriverCommand): Promise<WebDriverResponse> {
    const response = await new Promise<IncomingMessage>((resolve, reject) =>
      request({ host: '127.0.0.1', port: this.#port, agent: this.#agent, method, path: this.#basePath + path }, resolve)
        .on('error', reject)
        .end(method === 'POST' ? JSON.stringify(parameters ?? {}) : undefined),
    );
    const { statusCode: status = 500, headers } = response;
    const body = await text(response);
    return headers['content-type']?.includes('json')
      ? { status, value: JSON.parse(body).value }
      : errorResponse(status, 'unknown error', body);
  }

  /**
   * Makes the worker's connection the last one that ChromeDriver accepts. Rejects if the system does not permit that.
   *
   * Its base path is little protection, because the process list shows it and WebSocket requests do not need it. It has no
   * option to stop listening, but it stops for good when accept() fails, which a momentary limit of zero open files causes.
   */
  async stopAccepting(): Promise<void> {
    await this.send({ method: 'GET', path: '/status' });
    const prlimit = (...args: string[]) => promisify(execFile)('prlimit', [`--pid=${this.#pid}`, ...args]);
    const { stdout: filesMax } = await prlimit('--nofile', '--output=SOFT', '--noheadings');
    await prlimit('--nofile=0:');
    try {
      for (const host of ['127.0.0.1', '::1']) await this.#causeAcceptError(host);
    } finally {
      await prlimit(`--nofile=${filesMax.trim()}:`);
    }
  }

  async #causeAcceptError(host: string): Promise<void> {
    const socket = connect(this.#port, host);
    const logged = once(this.#log, 'line', { signal: AbortSignal.timeout(ACCEPT_ERROR_MS_MAX) });
    // The connection fails on a machine without IPv6.
    await Promise.race([logged, once(socket, 'error')]).finally(() => socket.destroy());
  }
}
