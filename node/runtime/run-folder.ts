// Writes the files of a run: manifest, scenario, plan, merged windows, summary, log entries and node logs. They are
// enough to rebuild the report from the folder alone (P6). windows.bin is a sequence of records, each a 4-byte length
// and DAG-CBOR [node, number, payload], which runtime/statistics/window-file.ts reads. It is flushed every second, so a killed coordinator
// loses at most the last second.

import {
  closeSync,
  existsSync,
  fsyncSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readlinkSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { encodeCbor } from '../base/binary/fast-cbor.ts';
import { isDiskFull } from '../base/errors.ts';
import type { Entry, NodeId, WindowFrame } from '../core/messages.ts';
import type { Plan } from '../plan/plan-types.ts';
import { SERVER_LOGS_FOLDER } from '../results/storage/logs/log-format.ts';
import { makeFolder, makeIgnoredFolder } from './make-folder.ts';
import { LENGTH_BYTES, readWindowFile, type StoredWindow } from './statistics/window-file.ts';

export const RUN_FILES = {
  manifest: 'manifest.json',
  scenario: 'scenario.yaml',
  plan: 'plan.json',
  windows: 'windows.bin',
  /** For a large run, the aggregated state of its windows (runtime/statistics/checkpoint-file.ts). */
  checkpoint: 'checkpoint.bin',
  /**
   * A checkpoint written during the run or by `report`. Its extension keeps it out of the artifact store, which would
   * retain every version.
   */
  localCheckpoint: 'checkpoint.local',
  /** The analysis that a coordinator computes for witnesses, as JSON. */
  servedAnalysis: 'analysis.local',
  /** A witness's copy of that analysis. It exists only while windows.bin lacks the run's windows. */
  fetchedAnalysis: 'analysis.fetched',
  summary: 'summary.json',
  summaryText: 'summary.txt',
  /** The summary's inputs other than the windows. `report` rebuilds the summary from both. */
  facts: 'facts.json',
  /** The fault injections so far, for reporting on a run that no node survived to evaluate. */
  injections: 'plays.json',
  timeline: 'timeline.json',
  /** Latency bands over time, one row per timeline point, for the console's heat maps. */
  heat: 'heat.json',
  examples: 'examples.json',
  /** A voter's examples until the report is written. Like the local checkpoint, they stay out of the artifact store. */
  localExamples: 'examples.local',
  entries: 'entries.jsonl',
  /** The lines that scouts have uploaded, as HOST/NAME.log. */
  serverLogs: SERVER_LOGS_FOLDER,
  /** What is missing from those logs, and the lines that belong to each example. */
  serverLogIndex: 'server-logs.json',
  /** The command that started the run. */
  started: 'started.json',
  ticket: 'ticket',
  /** The swarm's members, as JSON. Without an extension, it stays out of the artifact store. */
  members: 'members',
  operatorKey: 'operator.key',
  nodes: 'nodes',
} as const;

/** Not among the files of a run, because it is derived from them and may be overwritten. */
export const REPORT_PAGE = 'report.html';

/** The files of a run that give access to its swarm, in the syntax of .gitignore. */
const IGNORED_SECRETS = [RUN_FILES.operatorKey, RUN_FILES.ticket, RUN_FILES.members, RUN_FILES.nodes].map((name) => `/${name}\n`).join('');

/** Write buffer size. Entries arrive one at a time, and a system call for each would dominate their cost. */
const BUFFER_BYTES_MAX = 64 * 1024;
/** Buffered data is lost if the process is killed. */
const FLUSH_MS = 1000;

const prettyJson = (value: unknown): string => `${JSON.stringify(value, null, 2)}\n`;

/** Formats a whole entry, so that its hash can be verified, with bytes as base64. */
function jsonLine(entry: Entry): string {
  return `${JSON.stringify(entry, (_key, value) => (value instanceof Uint8Array ? Buffer.from(value).toString('base64') : value))}\n`;
}

/** Replaces a file by rename. The new inode keeps a collector that tails the file from treating the new content as a continuation. */
export function replaceFile(path: string, text: string, mode = 0o666): void {
  const part = join(dirname(path), `.${basename(path)}.${process.pid}.part`);
  try {
    writeFileSync(part, text, { mode });
    renameSync(part, path);
  } catch (error) {
    rmSync(part, { force: true });
    throw error;
  }
}

/** Encodes one record of windows.bin. */
export function windowRecord(node: NodeId, { number, payload }: WindowFrame): Uint8Array {
  const record = encodeCbor([node, number, payload]);
  const bytes = new Uint8Array(LENGTH_BYTES + record.byteLength);
  new DataView(bytes.buffer).setUint32(0, record.byteLength);
  bytes.set(record, LENGTH_BYTES);
  return bytes;
}

/** Runs a write, and returns whether it succeeded. */
type TryWrite = (write: () => void) => boolean;

function createAppender(path: string, tryWrite: TryWrite) {
  const fd = openSync(path, 'a', 0o600);
  let parts: Uint8Array[] = [];
  let sizeBytes = 0;
  let isIntact = true;
  const flush = (): void => {
    // Nothing may follow a record that was written only in part.
    if (sizeBytes > 0 && isIntact) isIntact = tryWrite(() => writeFileSync(fd, Buffer.concat(parts)));
    parts = [];
    sizeBytes = 0;
  };
  const timer = setInterval(flush, FLUSH_MS).unref();
  return {
    flush,
    add(part: Uint8Array): void {
      parts.push(part);
      sizeBytes += part.byteLength;
      if (sizeBytes >= BUFFER_BYTES_MAX) flush();
    },
    close(): void {
      clearInterval(timer);
      flush();
      tryWrite(() => fsyncSync(fd));
      closeSync(fd);
    },
  };
}

/** `text` is the human-readable summary. */
export function writeSummaryTo(path: string, summary: unknown, text: string): void {
  replaceFile(join(path, RUN_FILES.summary), prettyJson(summary));
  replaceFile(join(path, RUN_FILES.summaryText), text);
}

/** Deletes what was computed from the folder's windows, before more complete results replace it. */
export function removeResults(path: string): void {
  const { summary, summaryText, facts, timeline, heat, checkpoint, localCheckpoint, examples } = RUN_FILES;
  for (const name of [summary, summaryText, facts, timeline, heat, checkpoint, localCheckpoint, examples, REPORT_PAGE])
    rmSync(join(path, name), { force: true });
}

/** No write throws. The first one that fails is recorded, so that the node can end in order and still print its report. */
export function openRunFolder(path: string) {
  makeFolder(path, 0o700);
  let failure: string | null = null;
  const listeners: ((message: string) => void)[] = [];
  const tryWrite: TryWrite = (write) => {
    try {
      write();
      return true;
    } catch (error) {
      if (!(error instanceof Error && 'syscall' in error)) throw error;
      failure ??= isDiskFull(error) ? `the disk of the run folder ${path} is full` : `the run folder ${path}: ${error.message}`;
      for (const listener of listeners.splice(0)) listener(failure);
      return false;
    }
  };
  const replace = (name: string, text: string): void => void tryWrite(() => replaceFile(join(path, name), text));
  const entries = createAppender(join(path, RUN_FILES.entries), tryWrite);
  const windowsPath = join(path, RUN_FILES.windows);
  let windows = createAppender(windowsPath, tryWrite);
  let isClosed = false;
  return {
    path,
    isClosed: () => isClosed,
    /** Returns why the first write failed, or null. */
    failure: () => failure,
    onFailure: (listener: (message: string) => void): void => void listeners.push(listener),
    // The per-second columns are too large to be indented.
    writeJson: (file: 'manifest' | 'facts' | 'injections' | 'timeline' | 'heat', value: unknown) =>
      replace(RUN_FILES[file], file === 'timeline' || file === 'heat' ? JSON.stringify(value) : prettyJson(value)),
    writeScenario: (text: string) => replace(RUN_FILES.scenario, text),
    writePlan: ({ shards, ...plan }: Plan) => replace(RUN_FILES.plan, prettyJson({ ...plan, shardCount: shards.length, shards })),
    appendEntries(added: readonly Entry[]): void {
      if (!isClosed) for (const entry of added) entries.add(Buffer.from(jsonLine(entry)));
    },
    appendWindows(node: NodeId, frames: readonly WindowFrame[]): void {
      if (!isClosed) for (const frame of frames) windows.add(windowRecord(node, frame));
    },
    /** Replaces the windows that an earlier process left with an empty file. */
    clearWindows() {
      if (isClosed || !statSync(windowsPath, { throwIfNoEntry: false })?.size) return;
      windows.close();
      replaceFile(windowsPath, '', 0o600);
      windows = createAppender(windowsPath, tryWrite);
    },
    writeSummary: (summary: unknown, text: string): void => void tryWrite(() => writeSummaryTo(path, summary, text)),
    /** Makes appended data visible to readers. */
    flush() {
      if (isClosed) return;
      entries.flush();
      windows.flush();
    },
    /** Syncs appended data to disk and closes the files. */
    close() {
      if (isClosed) return;
      isClosed = true;
      entries.close();
      windows.close();
    },
  };
}

export type RunFolder = ReturnType<typeof openRunFolder>;

/** Yields all windows of a run folder in arrival order. The same (node, number) may appear twice after a change of coordinator. */
export function* readWindows(folder: string): Generator<StoredWindow, void, undefined> {
  const path = join(folder, RUN_FILES.windows);
  if (existsSync(path)) yield* readWindowFile(path);
}

/** Returns a name like `2026-11-23T14-05-09-smoke`, which sorts by time and is valid on every file system. */
export function runFolderName(scenarioName: string, wallMs: number): string {
  const time = new Date(wallMs).toISOString().slice(0, 19).replaceAll(':', '-');
  const name = scenarioName
    .toLowerCase()
    .replaceAll(/[^a-z0-9.]+/g, '-')
    .slice(0, 60);
  return `${time}-${name === '-' ? 'run' : name}`;
}

/** Parses a run's start time from its folder name. Returns null if the name has none. */
export function startOfFolder(name: string): number | null {
  const [, day, hours, minutes, seconds] = /^(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)-(\d\d)-/.exec(name) ?? [];
  const wallMs = Date.parse(`${day}T${hours}:${minutes}:${seconds}Z`);
  return Number.isNaN(wallMs) ? null : wallMs;
}

/** Creates `basePath`, or its first free numbered variant. Only `mkdir` can tell which of two simultaneous runs owns a name. */
function claimFolder(basePath: string): string {
  for (let count = 1; ; count++) {
    const path = count === 1 ? basePath : `${basePath}-${count}`;
    try {
      mkdirSync(path, { mode: 0o700 });
      return path;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    }
  }
}

/** Creates a new run folder below `parent`, and points `parent`/latest at it. A failure, also of `populate`, leaves nothing behind. */
export function createRunFolder(parent: string, scenarioName: string, wallMs: number, populate?: (path: string) => void): string {
  makeIgnoredFolder(parent);
  const path = claimFolder(join(parent, runFolderName(scenarioName, wallMs)));
  try {
    makeFolder(join(path, RUN_FILES.nodes), 0o700);
    // The parent may be a folder of the user, which git does not ignore.
    writeFileSync(join(path, '.gitignore'), IGNORED_SECRETS);
    populate?.(path);
  } catch (error) {
    rmSync(path, { recursive: true, force: true });
    throw error;
  }
  updateLatestLink(path);
  return path;
}

const RETIRED_FILE = '.not-started';

/** Points `latest` back at the previous run, because this one never started. A later run keeps the link. */
export function retireRunFolder(path: string): void {
  if (existsSync(path)) writeFileSync(join(path, RETIRED_FILE), '');
  const parent = dirname(path);
  const link = join(parent, 'latest');
  if (!lstatSync(link, { throwIfNoEntry: false })?.isSymbolicLink() || readlinkSync(link) !== basename(path)) return;
  const last = readdirSync(parent)
    .filter((name) => startOfFolder(name) !== null && statSync(join(parent, name)).isDirectory())
    .filter((name) => !existsSync(join(parent, name, RETIRED_FILE)))
    .sort()
    .at(-1);
  if (last === undefined) rmSync(link);
  else updateLatestLink(join(parent, last));
}

/** Removes the folder of a run that never started. */
export function dropRunFolder(path: string): void {
  rmSync(path, { recursive: true, force: true });
  retireRunFolder(path);
}

/** Whether the folder exists without a plan, measurements or a summary, so that there is nothing to report on or to resume. */
export function isIncompleteRunFolder(path: string): boolean {
  const hasContent = (name: string): boolean => (statSync(join(path, name), { throwIfNoEntry: false })?.size ?? 0) > 0;
  return existsSync(path) && ![RUN_FILES.plan, RUN_FILES.windows, RUN_FILES.summary].some(hasContent);
}

function updateLatestLink(path: string): void {
  const link = join(dirname(path), 'latest');
  // The rename is atomic, so readers always find a link. It is staged in the run's folder, which no other run writes to.
  const stagedLink = join(path, 'latest.tmp');
  try {
    symlinkSync(basename(path), stagedLink);
    renameSync(stagedLink, link);
  } catch {
    // The file system has no symlinks. `status` then finds the newest folder by name.
    rmSync(stagedLink, { force: true });
  }
}
