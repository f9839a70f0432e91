// The files of a run: manifest, scenario, plan hash, merged windows, summary, every entry of the log, the nodes' own
// logs. Enough to rebuild the report from the folder alone (P6). windows.bin is a sequence of records, four bytes of
// length and dag-cbor [node, number, payload]: written once a second, so that a killed coordinator leaves all but the
// last; window-file.ts reads it.

import {
  closeSync,
  existsSync,
  fsyncSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Entry, Manifest, NodeId, WindowFrame } from '../core/messages.ts';
import type { Plan } from '../plan/plan-types.ts';
import { encodeCbor } from '../report/plain-cbor.ts';
import { wireBodyOf } from '../wire/node-role.ts';
import type { Bundle } from './bundle.ts';
import { makeFolder } from './make-folder.ts';
import { LENGTH_BYTES, readWindowFile, type StoredWindow } from './window-file.ts';

export const RUN_FILES = {
  manifest: 'manifest.json',
  scenario: 'scenario.yaml',
  plan: 'plan.json',
  windows: 'windows.bin',
  /** Of a large run: its windows, folded (checkpoint-file.ts). */
  checkpoint: 'checkpoint.bin',
  /** The same, written on the way or by a report. By its name it goes to no artifact store, which would keep every one. */
  localCheckpoint: 'checkpoint.local',
  /** The analysis that a coordinator makes for witnesses, as JSON. */
  lentAnalysis: 'analysis.local',
  /** The same on a witness. It is there only while windows.bin lacks the run's windows. */
  fetchedAnalysis: 'analysis.fetched',
  summary: 'summary.json',
  summaryText: 'summary.txt',
  /** What the summary was made from beside the windows; `report` makes it again from both. */
  facts: 'facts.json',
  /** Faults so far, for a report of a run that nobody lived to judge. */
  plays: 'plays.json',
  timeline: 'timeline.json',
  /** Latencies by band over time, one row for each point of the timeline: the console's heat maps. */
  heat: 'heat.json',
  entries: 'entries.jsonl',
  /** The command that started it (commands/parts/started.ts). */
  started: 'started.json',
  ticket: 'ticket',
  operatorKey: 'operator.key',
  nodes: 'nodes',
} as const;

export interface RunFolder {
  readonly path: string;
  writeManifest(manifest: Manifest): void;
  writeScenario(bundle: Pick<Bundle, 'scenarioText'>): void;
  writePlan(plan: Plan): void;
  appendEntries(entries: readonly Entry[]): void;
  appendWindows(node: NodeId, windows: readonly WindowFrame[]): void;
  /** Replaces the windows that an earlier process left with an empty file. */
  clearWindows(): void;
  writeSummary(summary: unknown, text: string): void;
  writeFacts(facts: unknown): void;
  writePlays(plays: unknown): void;
  /** Columns by the second: large, so without blanks. */
  writeTimeline(timeline: unknown): void;
  writeHeat(heat: unknown): void;
  /** What was appended can be read. */
  flush(): void;
  /** Everything appended is on disk. */
  close(): void;
}

/** Buffered before a write: entries come one by one, and a system call each would be most of their cost. */
const BUFFER_BYTES_MAX = 64 * 1024;
/** What waits is lost with a killed process. */
const FLUSH_MS = 1000;

const pretty = (value: unknown): string => `${JSON.stringify(value, null, 2)}\n`;

/** As it is on the wire, where its hash holds; bytes as base64. */
function jsonLine(entry: Entry): string {
  return `${JSON.stringify({ ...entry, body: wireBodyOf(entry) }, (_key, value) => (value instanceof Uint8Array ? Buffer.from(value).toString('base64') : value))}\n`;
}

/**
 * A file that may be written again is another file then: whoever collects it as it grows must not take the new text for
 * a continuation.
 */
export function replaceFile(path: string, text: string, mode = 0o666): void {
  const part = join(dirname(path), `.${basename(path)}.part`);
  writeFileSync(part, text, { mode });
  renameSync(part, path);
}

/** One record of windows.bin. */
export function windowRecord(node: NodeId, { number, payload }: WindowFrame): Uint8Array {
  const record = encodeCbor([node, number, payload]);
  const bytes = new Uint8Array(LENGTH_BYTES + record.byteLength);
  new DataView(bytes.buffer).setUint32(0, record.byteLength);
  bytes.set(record, LENGTH_BYTES);
  return bytes;
}

interface Appender {
  add(part: Uint8Array): void;
  flush(): void;
  close(): void;
}

function createAppender(path: string): Appender {
  const fd = openSync(path, 'a', 0o600);
  let parts: Uint8Array[] = [];
  let sizeBytes = 0;
  const flush = (): void => {
    if (sizeBytes > 0) writeSync(fd, Buffer.concat(parts));
    parts = [];
    sizeBytes = 0;
  };
  const timer = setInterval(flush, FLUSH_MS).unref();
  return {
    flush,
    add(part) {
      parts.push(part);
      sizeBytes += part.byteLength;
      if (sizeBytes >= BUFFER_BYTES_MAX) flush();
    },
    close() {
      clearInterval(timer);
      flush();
      fsyncSync(fd);
      closeSync(fd);
    },
  };
}

/** `text`: the same for people. */
export function writeSummaryTo(path: string, summary: unknown, text: string): void {
  replaceFile(join(path, RUN_FILES.summary), pretty(summary));
  replaceFile(join(path, RUN_FILES.summaryText), text);
}

export function openRunFolder(path: string): RunFolder {
  makeFolder(path, 0o700);
  const entries = createAppender(join(path, RUN_FILES.entries));
  const windowsPath = join(path, RUN_FILES.windows);
  let windows = createAppender(windowsPath);
  let isClosed = false;
  return {
    path,
    writeManifest: (manifest) => writeFileSync(join(path, RUN_FILES.manifest), pretty(manifest)),
    writeScenario: (bundle) => writeFileSync(join(path, RUN_FILES.scenario), bundle.scenarioText),
    writePlan: ({ shards, ...plan }) => writeFileSync(join(path, RUN_FILES.plan), pretty({ ...plan, shardCount: shards.length, shards })),
    appendEntries(added) {
      if (!isClosed) for (const entry of added) entries.add(Buffer.from(jsonLine(entry)));
    },
    appendWindows(node, frames) {
      if (isClosed) return;
      for (const frame of frames) windows.add(windowRecord(node, frame));
    },
    clearWindows() {
      if (isClosed || !statSync(windowsPath, { throwIfNoEntry: false })?.size) return;
      windows.close();
      replaceFile(windowsPath, '', 0o600);
      windows = createAppender(windowsPath);
    },
    writeSummary: (summary, text) => writeSummaryTo(path, summary, text),
    writeFacts: (facts) => replaceFile(join(path, RUN_FILES.facts), pretty(facts)),
    writePlays: (plays) => replaceFile(join(path, RUN_FILES.plays), pretty(plays)),
    writeTimeline: (timeline) => replaceFile(join(path, RUN_FILES.timeline), JSON.stringify(timeline)),
    writeHeat: (heat) => replaceFile(join(path, RUN_FILES.heat), JSON.stringify(heat)),
    flush() {
      if (isClosed) return;
      entries.flush();
      windows.flush();
    },
    close() {
      if (isClosed) return;
      isClosed = true;
      entries.close();
      windows.close();
    },
  };
}

/**
 * All windows of a run folder in the order they arrived; the same (node, number) may come twice after a change of
 * coordinator.
 */
export function* readWindows(folder: string): Generator<StoredWindow, void, undefined> {
  const path = join(folder, RUN_FILES.windows);
  if (existsSync(path)) yield* readWindowFile(path);
}

/** `2026-11-23T14-05-09-smoke`: sorts by time, and is a file name everywhere. */
export function runFolderName(scenarioName: string, wallMs: number): string {
  const time = new Date(wallMs).toISOString().slice(0, 19).replaceAll(':', '-');
  const name = scenarioName
    .toLowerCase()
    .replaceAll(/[^a-z0-9.]+/g, '-')
    .slice(0, 60);
  return `${time}-${name}`;
}

/** When the run of this folder was started, by its name; null = the name does not say it. */
export function startOfFolder(name: string): number | null {
  const [, day, hours, minutes, seconds] = /^(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)-(\d\d)-/.exec(name) ?? [];
  const wallMs = Date.parse(`${day}T${hours}:${minutes}:${seconds}Z`);
  return Number.isNaN(wallMs) ? null : wallMs;
}

/** Makes a fresh folder below `parent` and points `parent`/latest at it. */
export function createRunFolder(parent: string, scenarioName: string, wallMs: number): string {
  makeFolder(parent);
  const first = join(parent, runFolderName(scenarioName, wallMs));
  let path = first;
  for (let count = 2; existsSync(path); count++) path = `${first}-${count}`;
  makeFolder(join(path, RUN_FILES.nodes), 0o700);
  pointLatest(path);
  return path;
}

/** Of a run that never began: it would only hide the last real one, which is the latest again. */
export function dropRunFolder(path: string): void {
  rmSync(path, { recursive: true, force: true });
  const parent = dirname(path);
  const others = readdirSync(parent, { withFileTypes: true }).filter((each) => each.isDirectory());
  const last = others
    .map(({ name }) => name)
    .sort()
    .at(-1);
  if (last === undefined) rmSync(join(parent, 'latest'), { force: true });
  else pointLatest(join(parent, last));
}

function pointLatest(path: string): void {
  const link = join(dirname(path), 'latest');
  try {
    rmSync(link, { force: true });
    symlinkSync(basename(path), link);
  } catch {
    // A file system without links: `status` then finds the newest folder by its name.
  }
}
