// The on-disk journal of a host's faults, with one file per fault. A file is written and synced before any change is
// made, and removed once healing has been verified. Its name identifies the owning process, so a takeover is an atomic
// rename and healing needs no free disk space. The contents are executed, often as root, so only a folder and files
// that no other user can write are trusted.

import {
  closeSync,
  existsSync,
  fstatSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  type Stats,
  statSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { bootId } from '../../base/programs/boot-id.ts';
import type { HostChange } from '../fault.ts';
import { type FoundProcess, isProcessRunning, processOf } from './processes.ts';
import { SignalLog, writeJournalFile } from './signal-log.ts';

const VERSION = 1;
/** tag.boot.pid.start.json, or .draft while it is being written. */
const FILE_NAME = /^((?:quilt|run)_[0-9a-f]+)\.([0-9a-f-]*)\.(\d+)\.(\d*)\.(json|draft)$/;
const NO_OWNER: FoundProcess = { pid: 0, startTicks: '' };

export interface JournalEntry {
  readonly version: number;
  readonly bootId: string;
  /** Network namespace, such as `net:[4026531840]`. Each namespace counts as a separate host. */
  readonly network: string;
  /** PID namespace, in which the PIDs of the changes are valid. Absent in the entries of earlier releases. */
  readonly pids?: string;
  readonly runId: string;
  readonly name: string;
  readonly changes: readonly HostChange[];
}

export interface JournalRecord {
  readonly path: string;
  readonly tag: string;
  /** `claim`: a scout reserves the host for its run, including the time between faults. */
  readonly kind: 'fault' | 'claim' | 'draft';
  /** The owning process, or null if it has exited. */
  readonly owner: FoundProcess | null;
  /** Null if the file is corrupt, from another version, or not trusted. */
  readonly entry: JournalEntry | null;
}

export const networkNamespaceOf = (pid: number | 'self'): string => readlinkSync(`/proc/${pid}/ns/net`);
export const pidNamespaceOf = (pid: number | 'self'): string => readlinkSync(`/proc/${pid}/ns/pid`);

const isWritableOnlyByUs = ({ uid, mode }: Stats): boolean => uid === process.geteuid?.() && (mode & 0o022) === 0;
const isMissing = (error: unknown): boolean => (error as NodeJS.ErrnoException).code === 'ENOENT';

function withOpenFile<Value>(path: string, use: (file: number) => Value): Value {
  const file = openSync(path, 'r');
  try {
    return use(file);
  } finally {
    closeSync(file);
  }
}

function readEntry(file: number): JournalEntry | null {
  const entry: JournalEntry | null = isWritableOnlyByUs(fstatSync(file)) ? JSON.parse(readFileSync(file, 'utf8')) : null;
  return entry?.version === VERSION && Array.isArray(entry.changes) ? entry : null;
}

/** An abstract socket (unix(7)) needs no disk, and is freed when its process dies. Returns null only if another healer holds it. */
function tryLockInMemory(name: string): Promise<(() => void) | null> {
  const server = createServer((socket) => socket.destroy());
  const unlock = (): void => void server.close();
  return new Promise((resolve) => {
    server.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'EADDRINUSE' ? null : unlock));
    server.listen(`\0${name}`, () => resolve(unlock));
  });
}

/** Methods throw file system errors. */
export class FaultJournal {
  readonly folder: string;

  constructor(folder: string) {
    this.folder = folder;
  }

  records(): JournalRecord[] {
    if (!this.#exists()) return [];
    const records: JournalRecord[] = [];
    for (const name of readdirSync(this.folder)) {
      const [, tag, boot, pid, startTicks = '', extension] = FILE_NAME.exec(name) ?? [];
      if (tag === undefined) continue;
      const path = join(this.folder, name);
      const recordedOwner = { pid: Number(pid), startTicks };
      const owner = boot === bootId() && isProcessRunning(recordedOwner) ? recordedOwner : null;
      const kind = extension === 'draft' ? 'draft' : tag.startsWith('run') ? 'claim' : 'fault';
      try {
        records.push({ path, tag, kind, owner, entry: withOpenFile(path, readEntry) });
      } catch (error) {
        // Removed or renamed since the folder was listed.
        if (isMissing(error) && !readdirSync(this.folder).includes(name)) return this.records();
        records.push({ path, tag, kind, owner, entry: null });
      }
    }
    return records;
  }

  write(tag: string, owner: FoundProcess, content: Pick<JournalEntry, 'runId' | 'name' | 'changes'>): void {
    if (!this.#exists()) this.#makeFolder();
    const entry: JournalEntry = {
      version: VERSION,
      bootId: bootId(),
      network: networkNamespaceOf('self'),
      pids: pidNamespaceOf('self'),
      ...content,
    };
    const draft = this.#pathOf(tag, owner, 'draft');
    writeJournalFile(draft, `${JSON.stringify(entry, null, 2)}\n`, { flush: true });
    renameSync(draft, this.#pathOf(tag, owner));
    withOpenFile(this.folder, fsyncSync);
  }

  /** Not synced, to avoid delaying the fault. The marker matters only until a reboot, after which every fault is assumed to have begun. */
  setBegun(tag: string, hasBegun: boolean): void {
    if (hasBegun) writeJournalFile(this.#begunPath(tag), '');
    else rmSync(this.#begunPath(tag), { force: true });
  }

  hasBegun(tag: string): boolean {
    return existsSync(this.#begunPath(tag));
  }

  /** The log is stored in the marker of `setBegun`, so each cycle of a fault begins with an empty one. */
  signalLogOf(tag: string): SignalLog {
    return new SignalLog(this.#begunPath(tag));
  }

  /** Takes ownership of a record. Returns a function to call after the healing, or null if another process took the record first. */
  async tryTakeOver({ path, tag }: JournalRecord): Promise<(() => void) | null> {
    try {
      renameSync(path, this.#pathOf(tag));
      return () => undefined;
    } catch (error) {
      // A read-only disk must not prevent healing. Other users cannot read the file's time, and so cannot take its lock in advance.
      return isMissing(error) ? null : tryLockInMemory(`${tag}.${statSync(path).mtimeMs}`);
    }
  }

  /** Releases a record that this process owns, so that another can retry it. */
  release(tag: string): void {
    renameSync(this.#pathOf(tag), this.#pathOf(tag, NO_OWNER));
  }

  /** Removes a record that this process owns. */
  remove(tag: string): void {
    this.setBegun(tag, false);
    for (const extension of ['draft', 'json']) rmSync(this.#pathOf(tag, undefined, extension), { force: true });
    rmSync(this.inboxPathOf(tag), { force: true });
  }

  /** The file in which overlapping faults leave messages for this one. */
  inboxPathOf(tag: string): string {
    return join(this.folder, `${tag}.inbox`);
  }

  #pathOf(tag: string, { pid, startTicks } = processOf(process.pid), extension = 'json'): string {
    return join(this.folder, [tag, bootId(), pid, startTicks, extension].join('.'));
  }

  #begunPath(tag: string): string {
    return join(this.folder, `${tag}.begun`);
  }

  #exists(): boolean {
    const stats = statSync(this.folder, { throwIfNoEntry: false });
    if (stats === undefined || (stats.isDirectory() && isWritableOnlyByUs(stats))) return stats !== undefined;
    throw new Error(
      `the journal ${this.folder} must be a folder that only this user can write to: fix it with chown and chmod 700, or set QUILT_JOURNAL`,
    );
  }

  #makeFolder(): void {
    const firstCreated = mkdirSync(this.folder, { recursive: true, mode: 0o700 });
    if (this.#exists() && firstCreated !== undefined)
      for (let created = this.folder; created.startsWith(firstCreated); created = dirname(created))
        withOpenFile(dirname(created), fsyncSync);
  }
}
