// Supervises one SIPp process: starts it in a dedicated folder, sets its call limit through the control port, reads its
// output, and stops or kills it. process-pool.ts assigns the endpoints and decides when the process ends.

import type { Socket } from 'node:dgram';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { type GroupContext, PRIVATE_FILE_PREFIX } from '../../api/endpoint.ts';
import { findFreePort } from '../../base/programs/free-port.ts';
import { type Program, startProgram } from '../../base/programs/program.ts';
import { openRedactedLog } from '../../base/programs/redacted-log.ts';
import { normalizeSippXml } from '../../base/programs/sipp-scenario.ts';
import {
  buildSippCommand,
  CONTROL_HOST,
  callRateOf,
  controlCommands,
  ERRORS_BYTES_MAX,
  type SippDestination,
  type SippLaunch,
  STATISTICS_FILE,
} from './command.ts';
import { readInjection, renderInjectionPartition } from './injection.ts';
import { MESSAGES_FILE, SippMessageLog } from './message-log.ts';
import { isRelativeFilePath, type SippOptions } from './options.ts';
import { classifySippExit, findFirstError, type SippExitError, startFailure } from './outcome.ts';
import { withPassword, withSecrets } from './secret-keywords.ts';
import { SippStatistics } from './statistics.ts';
import { createFileTail } from './tail.ts';

export interface InjectionPartition {
  readonly index: number;
  readonly count: number;
  /** Calls made by earlier processes with this partition. */
  readonly used: number;
}

export interface SippProcessInit {
  readonly group: GroupContext<SippOptions>;
  readonly destination: SippDestination;
  readonly number: number;
  /** The process's partition of the injection rows. */
  readonly partition: InjectionPartition;
  readonly control: Socket;
  /** Returns the current limit of concurrent calls. */
  readonly slots: () => number;
  /** `response` is the target's last unexpected response, such as `503 Service Unavailable`. `callId` is that of the last call that SIPp logged with this cause. */
  readonly onFailedCall: (cause: string, response: string | null, callId: string | undefined) => void;
}

const UNEXPECTED_RESPONSE = /received 'SIP\/2\.0 (\d{3} ?[^'\r]*)/;
const ABORTED_CALLS = {
  'unexpected-message': /Aborting call on unexpected message for Call-Id '([^']+)'/,
  timeout: /UDP retransmission timeout for Call-ID '([^']+)'/,
  'receive-timeout': /Call-Id: (\S+), receive timeout on message \S.* without label/,
} as const;
const ERRORS_FILE = 'errors.log';
const STDERR_BYTES_MAX = 1_000_000;

export class SippProcess {
  readonly statistics: SippStatistics;
  /** Resolves after the process has exited and its output is read, with the error if any. Never rejects. */
  readonly ended: Promise<SippExitError | null>;
  readonly #init: SippProcessInit;
  /** What has to be closed or removed when the process has ended. */
  readonly #cleanups: (() => void)[] = [];
  /** Each reads what SIPp has added to one of its files. */
  readonly #readers: (() => void)[] = [];
  /** What the error log says about the latest failed calls. */
  #unexpectedResponse: string | null = null;
  readonly #failedCallIds = new Map<string, string | undefined>();
  #program: Program | null = null;
  #controlPort = 0;
  #isKilled = false;
  #isFinishing = false;
  #isQuitSent = false;
  #sentSlots = 0;

  constructor(init: SippProcessInit) {
    this.#init = init;
    this.statistics = new SippStatistics(init.group.recorder, (cause) =>
      init.onFailedCall(cause, cause === 'unexpected-message' ? this.#unexpectedResponse : null, this.#failedCallIds.get(cause)),
    );
    this.ended = this.#run()
      .catch(({ message }: Error) => startFailure(message))
      .finally(() => {
        this.statistics.close();
        for (const cleanUp of this.#cleanups.toReversed()) cleanUp();
      });
  }

  /** Reads new output and sends pending commands. Call it a few times per second. */
  poll(): void {
    this.#read();
    if (this.statistics.rows === 0 || this.#isQuitSent) return;
    if (this.#isFinishing) {
      // Sent only once, because a second `q` would abort the calls. The control port is open by then, and loopback does
      // not lose a single datagram.
      this.#isQuitSent = true;
      return this.#sendCommand('q');
    }
    const slots = this.#init.slots();
    if (slots === this.#sentSlots) return;
    this.#sentSlots = slots;
    for (const command of controlCommands(this.#init.group.options, slots)) this.#sendCommand(command);
  }

  /** Lets the calls in progress finish, then exits. */
  finish(): void {
    this.#isFinishing = true;
  }

  kill(): void {
    this.#isKilled = true;
    this.#program?.kill();
  }

  #sendCommand(command: string): void {
    // A lost command is detected in the next statistics row and sent again.
    this.#init.control.send(command, this.#controlPort, CONTROL_HOST, () => {});
  }

  #read(): void {
    const { statistics } = this;
    const earlierRows = statistics.rows;
    for (const read of this.#readers) read();
    // SIPp reports its current number of users, or its rate, as the target.
    const slots = this.#init.slots();
    if (statistics.rows > earlierRows && statistics.target !== (callRateOf(this.#init.group.options, slots) ?? slots)) this.#sentSlots = 0;
  }

  async #run(): Promise<SippExitError | null> {
    const { group, destination } = this.#init;
    const { options, redactor, trace } = group;
    const launch = await prepareLaunch(this.#init, (path) => this.#removeAtEnd(path));
    if (this.#isKilled) return null;
    const { folder } = launch;
    this.#controlPort = launch.controlPort;
    this.#sentSlots = Math.max(1, this.#init.slots());
    const command = buildSippCommand(options, { ...launch, destination, slots: this.#sentSlots });
    if (trace !== undefined) {
      const messages = new SippMessageLog(trace);
      this.#follow(join(folder, MESSAGES_FILE), (line) => messages.readLine(line));
      // SIPp flushes the file after each message, so the last one is complete.
      this.#readers.push(() => messages.report());
      command.splice(-1, 0, '-trace_msg', '-message_file', MESSAGES_FILE);
    }
    this.#followErrors(launch);
    this.#follow(join(folder, STATISTICS_FILE), (line) => this.statistics.parseRow(line));
    this.#followResponseTimes(folder);
    const logPath = join(folder, 'stderr.log');
    this.#program = startProgram({ command, folder, logPath, logBytesMax: STDERR_BYTES_MAX, redactor });
    this.#program.stdout.resume();
    const end = await this.#program.ended;
    this.#read();
    if (this.#isKilled) return null;
    const error = findFirstError(existsSync(logPath) ? readFileSync(logPath, 'latin1') : '');
    return classifySippExit(end, { isQuitRequested: this.#isFinishing, failedCalls: this.statistics.failed, error });
  }

  #removeAtEnd(path: string): void {
    this.#cleanups.push(() => rmSync(path, { recursive: true, force: true }));
  }

  #follow(path: string, onLine: (line: string) => void): void {
    const tail = createFileTail(path);
    this.#readers.push(() => tail.read(onLine));
    this.#cleanups.push(tail.close);
  }

  #followErrors({ folder, errorsPath }: PreparedLaunch): void {
    const copy = openRedactedLog(join(folder, ERRORS_FILE), ERRORS_BYTES_MAX, this.#init.group.redactor);
    this.#cleanups.push(copy.close);
    this.#follow(errorsPath, (line) => {
      this.#unexpectedResponse = UNEXPECTED_RESPONSE.exec(line)?.[1] ?? this.#unexpectedResponse;
      for (const [cause, pattern] of Object.entries(ABORTED_CALLS))
        this.#failedCallIds.set(cause, pattern.exec(line)?.[1] ?? this.#failedCallIds.get(cause));
      copy.write(`${Buffer.from(line, 'latin1')}\n`);
    });
  }

  /** SIPp names this file after the scenario and its PID, so it is followed once it exists. */
  #followResponseTimes(folder: string): void {
    let name: string | undefined;
    this.#readers.push(() => {
      if (name !== undefined) return;
      name = readdirSync(folder).find((each) => each.endsWith('_rtt.csv'));
      if (name === undefined) return;
      // The file has one line per call, and all of them will have been recorded.
      this.#removeAtEnd(join(folder, name));
      this.#follow(join(folder, name), (line) => this.statistics.parseResponseTime(line));
    });
  }
}

type PreparedLaunch = Omit<SippLaunch, 'destination' | 'slots'> & { readonly folder: string };

/** Passes the paths that it creates for credentials to `onPrivatePath`. They are outside the work folder, whose files are artifacts. */
async function prepareLaunch(
  { group, number, partition, destination }: SippProcessInit,
  onPrivatePath: (path: string) => void,
): Promise<PreparedLaunch> {
  const { transport, localIp, scenario, inject } = group.options;
  const [controlPort, localPort] = await Promise.all([
    findFreePort('udp', CONTROL_HOST),
    findFreePort(transport.startsWith('u') ? 'udp' : 'tcp', localIp),
  ]);
  // SIPp runs in this folder and resolves paths against it.
  const folder = resolve(mkdtempSync(join(group.workFolder, `sipp-${group.group}-${number}-`)));
  const privateName = PRIVATE_FILE_PREFIX + basename(folder);
  const privateFolder = resolve(group.scenarioFolder, privateName);
  onPrivatePath(privateFolder);
  mkdirSync(privateFolder, { recursive: true, mode: 0o700 });
  const partitionPaths = inject.map((path, index) => {
    const read = readInjection(readFileSync(join(group.scenarioFolder, path)));
    if (!read.ok) throw new Error(`${path} ${read.problems[0]?.message}`);
    const rows = renderInjectionPartition(read.value, partition.index, partition.count, partition.used);
    const partitionPath = join(privateFolder, `inject-${index}.csv`);
    writeFileSync(partitionPath, withPassword(rows, destination.secrets.password));
    return partitionPath;
  });
  const launch = { folder, inject: partitionPaths, errorsPath: join(privateFolder, ERRORS_FILE), controlPort, localPort };
  if (!isRelativeFilePath(scenario)) return { ...launch, scenarioPath: null };
  const originalPath = resolve(group.scenarioFolder, scenario);
  // The copy is beside the original, because SIPp resolves media files relative to it.
  const scenarioPath = join(dirname(originalPath), `${privateName}-${basename(originalPath)}`);
  onPrivatePath(scenarioPath);
  const original = readFileSync(originalPath);
  const xml = Buffer.from(normalizeSippXml(original) ?? original).toString('latin1');
  writeFileSync(scenarioPath, withSecrets(xml, destination.secrets), { encoding: 'latin1', mode: 0o600 });
  return { ...launch, scenarioPath };
}
