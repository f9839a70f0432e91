// Supervises one SIPp process: starts it in a dedicated folder, sets its call limit through the control port, reads its
// output, and stops or kills it. process-pool.ts assigns the endpoints and decides when the process ends.

import type { Socket } from 'node:dgram';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { type GroupContext, PRIVATE_FILE_PREFIX } from '../../api/endpoint.ts';
import { findFreePort } from '../../base/programs/free-port.ts';
import { type ProgramEnd, startProgram } from '../../base/programs/program.ts';
import { openRedactedLog, type RedactedLog } from '../../base/programs/redacted-log.ts';
import { normalizeSippXml } from '../../base/programs/sipp-scenario.ts';
import type { Redactor } from '../../base/redactor.ts';
import type { SippTotals } from './call-outcomes.ts';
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
import { MESSAGES_FILE, type MessageLog, openMessageLog } from './message-log.ts';
import { isRelativeFilePath, type SippOptions } from './options.ts';
import { classifySippExit, findFirstError, type SippExitError } from './outcome.ts';
import { withPassword, withSecrets } from './secret-keywords.ts';
import { createSippStatistics } from './statistics.ts';
import { createFileTail, type FileTail } from './tail.ts';

export interface SippProcess {
  /** Reads new output and sends pending commands. Call it a few times per second. */
  readonly poll: () => void;
  /** Lets the calls in progress finish, then exits. */
  readonly finish: () => void;
  readonly kill: () => void;
  /** Number of statistics rows read, one per second. */
  readonly rows: () => number;
  readonly totals: () => SippTotals;
  /** Number of calls started. */
  readonly started: () => number;
  readonly active: () => number;
  /** Resolves after the process has exited and its output is read, with the error if any. Never rejects. */
  readonly ended: Promise<SippExitError | null>;
}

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

/** What the error log says about the latest failed calls. */
class FailedCalls {
  #response: string | null = null;
  readonly #callIds = new Map<string, string | undefined>();

  read(line: string): void {
    this.#response = UNEXPECTED_RESPONSE.exec(line)?.[1] ?? this.#response;
    for (const [cause, pattern] of Object.entries(ABORTED_CALLS))
      this.#callIds.set(cause, pattern.exec(line)?.[1] ?? this.#callIds.get(cause));
  }

  lastOf(cause: string): [response: string | null, callId: string | undefined] {
    return [cause === 'unexpected-message' ? this.#response : null, this.#callIds.get(cause)];
  }
}

const startFailure = (error: Error): SippExitError =>
  classifySippExit(notStarted(error), { isQuitRequested: false, failedCalls: 0, error: '' }) as SippExitError;

export function startSipp(init: SippProcessInit): SippProcess {
  const { options, recorder, redactor, trace } = init.group;
  const failures = new FailedCalls();
  const statistics = createSippStatistics(recorder, (cause) => init.onFailedCall(cause, ...failures.lastOf(cause)));
  let files: SippOutputFiles | null = null;
  let messages: MessageLog | null = null;
  let controlPort = 0;
  let killProgram: (() => void) | null = null;
  let isKilled = false;
  let isFinishing = false;
  let isQuitSent = false;
  let rows = 0;
  let sentSlots = 0;
  const privatePaths: string[] = [];

  const sendCommand = (command: string): void => {
    // A lost command is detected in the next statistics row and sent again.
    init.control.send(command, controlPort, CONTROL_HOST, () => {});
  };
  const read = (): void => {
    let hasNewRow = false;
    messages?.read();
    files?.errors.read((line) => {
      failures.read(line);
      files?.errorsCopy.write(`${Buffer.from(line, 'latin1')}\n`);
    });
    files?.statistics.read((line) => {
      if (!statistics.parseRow(line)) return;
      hasNewRow = true;
      rows++;
    });
    files?.responseTimes()?.read(statistics.parseResponseTime);
    // SIPp reports its current number of users, or its rate, as the target.
    const slots = init.slots();
    if (hasNewRow && !isFinishing && statistics.target() !== (callRateOf(options, slots) ?? slots)) sentSlots = 0;
  };
  const syncLimits = (): void => {
    if (rows === 0 || isQuitSent) return;
    if (isFinishing) {
      // Sent only once, because a second `q` would abort the calls. The control port is open by then, and loopback does
      // not lose a single datagram.
      isQuitSent = true;
      sendCommand('q');
      return;
    }
    const slots = init.slots();
    if (slots === sentSlots) return;
    sentSlots = slots;
    for (const command of controlCommands(options, slots)) sendCommand(command);
  };
  const runProcess = async (): Promise<SippExitError | null> => {
    const launch = await prepareLaunch(init, privatePaths);
    if (isKilled) return null;
    controlPort = launch.controlPort;
    files = openFiles(launch, redactor);
    const slots = Math.max(1, init.slots());
    sentSlots = slots;
    const command = buildSippCommand(options, { ...launch, destination: init.destination, slots });
    if (trace !== undefined) {
      messages = openMessageLog(join(launch.folder, MESSAGES_FILE), trace);
      command.splice(-1, 0, '-trace_msg', '-message_file', MESSAGES_FILE);
    }
    const program = startProgram({ command, folder: launch.folder, logPath: files.stderrPath, logBytesMax: STDERR_BYTES_MAX, redactor });
    program.stdout.resume();
    killProgram = program.kill;
    const end = await program.ended;
    read();
    const error = findFirstError(files.stderr());
    const failedCalls = statistics.failed();
    return isKilled ? null : classifySippExit(end, { isQuitRequested: isFinishing, failedCalls, error });
  };
  const ended = runProcess()
    .catch(startFailure)
    .finally(() => {
      statistics.close();
      files?.close();
      messages?.close();
      for (const path of privatePaths) rmSync(path, { recursive: true, force: true });
    });
  return {
    poll() {
      read();
      syncLimits();
    },
    finish() {
      isFinishing = true;
    },
    kill() {
      isKilled = true;
      killProgram?.();
    },
    rows: () => rows,
    totals: () => ({ answered: statistics.answered(), failed: statistics.failed(), callMsMax: statistics.callMsMax() }),
    started: statistics.started,
    active: statistics.active,
    ended,
  };
}

const notStarted = ({ message }: Error): ProgramEnd => ({ isStarted: false, code: null, description: message });

type PreparedLaunch = Omit<SippLaunch, 'destination' | 'slots'> & { readonly folder: string };

/** Adds the paths that it creates for credentials to `privatePaths`. They are outside the work folder, whose files are artifacts. */
async function prepareLaunch({ group, number, partition, destination }: SippProcessInit, privatePaths: string[]): Promise<PreparedLaunch> {
  const { transport, localIp, scenario, inject } = group.options;
  const [controlPort, localPort] = await Promise.all([
    findFreePort('udp', CONTROL_HOST),
    findFreePort(transport.startsWith('u') ? 'udp' : 'tcp', localIp),
  ]);
  // SIPp runs in this folder and resolves paths against it.
  const folder = resolve(mkdtempSync(join(group.workFolder, `sipp-${group.group}-${number}-`)));
  const privateName = PRIVATE_FILE_PREFIX + basename(folder);
  const privateFolder = resolve(group.scenarioFolder, privateName);
  privatePaths.push(privateFolder);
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
  privatePaths.push(scenarioPath);
  const original = readFileSync(originalPath);
  const xml = Buffer.from(normalizeSippXml(original) ?? original).toString('latin1');
  writeFileSync(scenarioPath, withSecrets(xml, destination.secrets), { encoding: 'latin1', mode: 0o600 });
  return { ...launch, scenarioPath };
}

interface SippOutputFiles {
  readonly statistics: FileTail;
  readonly errors: FileTail;
  readonly errorsCopy: RedactedLog;
  /** SIPp names this file after the scenario and its PID. Returns null until it exists. */
  readonly responseTimes: () => FileTail | null;
  readonly stderrPath: string;
  readonly stderr: () => string;
  readonly close: () => void;
}

function openFiles({ folder, errorsPath }: PreparedLaunch, redactor: Redactor | undefined): SippOutputFiles {
  const statistics = createFileTail(join(folder, STATISTICS_FILE));
  const errors = createFileTail(errorsPath);
  const errorsCopy = openRedactedLog(join(folder, ERRORS_FILE), ERRORS_BYTES_MAX, redactor);
  const stderrPath = join(folder, 'stderr.log');
  let responsePath: string | null = null;
  let responseTimes: FileTail | null = null;
  return {
    statistics,
    errors,
    errorsCopy,
    stderrPath,
    responseTimes() {
      if (responseTimes !== null) return responseTimes;
      const found = readdirSync(folder).find((name) => name.endsWith('_rtt.csv'));
      if (found === undefined) return null;
      responsePath = join(folder, found);
      responseTimes = createFileTail(responsePath);
      return responseTimes;
    },
    stderr: () => (readdirSync(folder).includes('stderr.log') ? readFileSync(stderrPath, 'latin1') : ''),
    close() {
      statistics.close();
      errors.close();
      errorsCopy.close();
      responseTimes?.close();
      // The file has one line per call, and all of them have been recorded.
      if (responsePath !== null) rmSync(responsePath, { force: true });
    },
  };
}
