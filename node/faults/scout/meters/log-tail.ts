// Follows the lines appended to a file, like `tail -F`: by name, across renaming and truncation. Reads are
// asynchronous, because the disk may be the subject of a fault. They are also limited: during a flood, the excess is
// skipped and counted.

import { constants } from 'node:fs';
import { type FileHandle, open, stat } from 'node:fs/promises';
import { TextDecoder } from 'node:util';
import { encodingOfByteOrderMark } from '../../../base/decode-text.ts';

export interface TailListener {
  line(text: string): void;
  skipped(bytes: number): void;
  /** The file was truncated, and whatever was written to it since the previous read is lost. */
  truncated?(): void;
  /** Receives the last line of a file that is no longer followed, if it has no line ending. */
  unfinishedLine?(text: string): void;
}

export interface TailOptions {
  /** The encoding of a file without a byte order mark. */
  readonly encoding: string;
  readonly lineEnding: string | RegExp;
  /** Longer lines are truncated. */
  readonly lineLengthMax: number;
  /**
   * Number of reads without new data for which a renamed file stays open. A service writes to it until it reopens its log,
   * but holding it longer would keep a deleted file's space allocated.
   */
  readonly renamedReads: number;
  /** Where rotation copies the file before it truncates it. */
  readonly copyPath?: string | undefined;
  readonly open: (path: string) => Promise<FileHandle>;
}

const DEFAULT_OPTIONS: TailOptions = {
  encoding: 'utf-8',
  lineEnding: '\n',
  lineLengthMax: 4096,
  renamedReads: 5,
  open: (path) => open(path, constants.O_RDONLY | constants.O_NONBLOCK),
};

/** Maximum bytes per file and read, so that the scout adds little load to a host whose service floods its log. */
export const READ_BYTES_MAX = 4 * 1024 * 1024;
const CHUNK_BYTES = 64 * 1024;
/** The last bytes read must still be at their position. Otherwise the file was truncated and has grown again. */
const FINGERPRINT_BYTES = 64;

async function readBytes(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, position);
  return buffer.subarray(0, bytesRead);
}

class OpenLog {
  readonly #file: FileHandle;
  readonly #listener: TailListener;
  readonly #options: TailOptions;
  #decoder: TextDecoder;
  #position = 0;
  #fingerprint: Buffer = Buffer.alloc(0);
  /** The incomplete last line, or null if its beginning was skipped. */
  #partialLine: string | null = '';
  /** When the file was last modified before it was read. An older copy is that of an earlier rotation. */
  #modifiedMs = 0;

  constructor(file: FileHandle, listener: TailListener, options: TailOptions) {
    this.#file = file;
    this.#listener = listener;
    this.#options = options;
    this.#decoder = new TextDecoder(options.encoding);
  }

  async jumpTo(position: number, file = this.#file): Promise<void> {
    this.#position = position;
    this.#fingerprint = await this.#readFingerprint(file);
    this.#decoder = new TextDecoder(encodingOfByteOrderMark(await readBytes(file, 0, 3)) ?? this.#options.encoding);
    const before = this.#decoder.decode(this.#fingerprint);
    this.#partialLine = before.split(this.#options.lineEnding).at(-1) === '' ? '' : null;
  }

  /** Returns whether the file had new data. */
  async readNew(): Promise<boolean> {
    if (!(await this.#continuesIn(this.#file))) {
      if (!(await this.#readCopy())) this.#listener.truncated?.();
      this.#flush();
      this.#position = 0;
    }
    // A file that was empty may have gained a byte order mark.
    if (this.#position === 0) await this.jumpTo(0);
    this.#modifiedMs = (await this.#file.stat()).mtimeMs;
    return this.#readRest(this.#file);
  }

  close(): Promise<void> {
    this.#flush();
    return this.#file.close();
  }

  #flush(): void {
    if (this.#partialLine) this.#listener.unfinishedLine?.(this.#partialLine);
  }

  /** Reads the end of a truncated file from its copy. Returns false unless the copy has the data that was read last. */
  async #readCopy(): Promise<boolean> {
    const { copyPath, open: openFile } = this.#options;
    const copy = copyPath === undefined ? null : await openFile(copyPath).catch(() => null);
    if (copy === null) return false;
    try {
      const isSameLog = (await copy.stat()).mtimeMs >= this.#modifiedMs && (await this.#continuesIn(copy));
      if (isSameLog) await this.#readRest(copy);
      return isSameLog;
    } finally {
      await copy.close();
    }
  }

  async #readRest(file: FileHandle): Promise<boolean> {
    const { size } = await file.stat();
    if (size <= this.#position) return false;
    if (size - this.#position > READ_BYTES_MAX) {
      const skippedBytes = size - this.#position - READ_BYTES_MAX;
      await this.jumpTo(size - READ_BYTES_MAX, file);
      // Zeros are the hole that a truncation leaves in the file of a service that does not append.
      if (this.#fingerprint.some((byte) => byte !== 0)) this.#listener.skipped(skippedBytes);
      else this.#partialLine = '';
    }
    const chunk = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, size - this.#position));
    while (this.#position < size) {
      const { bytesRead } = await file.read(chunk, 0, chunk.length, this.#position);
      if (bytesRead === 0) break;
      this.#consume(chunk.subarray(0, bytesRead));
    }
    return true;
  }

  #consume(bytes: Buffer): void {
    const { lineEnding, lineLengthMax } = this.#options;
    this.#position += bytes.length;
    this.#fingerprint = Buffer.concat([this.#fingerprint, bytes.subarray(-FINGERPRINT_BYTES)]).subarray(-FINGERPRINT_BYTES);
    const [continuation = '', ...laterLines] = this.#decoder.decode(bytes, { stream: true }).split(lineEnding);
    // A service that does not append continues at its old position after a truncation, which leaves zeros before its next line.
    if (this.#partialLine !== null) this.#partialLine = (this.#partialLine + continuation).replace(/^\0+/, '').slice(0, lineLengthMax);
    for (const next of laterLines) {
      if (this.#partialLine !== null) this.#listener.line(this.#partialLine);
      this.#partialLine = next.slice(0, lineLengthMax);
    }
  }

  async #continuesIn(file: FileHandle): Promise<boolean> {
    return this.#fingerprint.equals(await this.#readFingerprint(file));
  }

  #readFingerprint(file: FileHandle): Promise<Buffer> {
    const length = Math.min(FINGERPRINT_BYTES, this.#position);
    return readBytes(file, this.#position - length, length);
  }
}

export class LogTail {
  readonly #path: string;
  readonly #listener: TailListener;
  readonly #options: TailOptions;
  #current: { readonly log: OpenLog; readonly inode: bigint; readonly modifiedNs: bigint; readonly size: bigint } | null = null;
  #renamed: { readonly log: OpenLog; readonly inode: bigint; readsLeft: number } | null = null;
  /** True if a file opened now was created after the first read, so that all its lines are new. */
  #isNextNew = false;

  constructor(path: string, listener: TailListener, options = DEFAULT_OPTIONS) {
    this.#path = path;
    this.#listener = listener;
    this.#options = options;
  }

  /** Reports the lines added since the last call. Calls must not overlap. Rejects while the file cannot be read. */
  async read(): Promise<void> {
    const stats = await stat(this.#path, { bigint: true }).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
      return null;
    });
    if (this.#current !== null && this.#current.inode !== stats?.ino) {
      await this.#renamed?.log.readNew();
      await this.#closeRenamed();
      this.#renamed = { log: this.#current.log, inode: this.#current.inode, readsLeft: this.#options.renamedReads };
      this.#current = null;
    }
    // A file that gets its name back continues where it was.
    if (this.#renamed !== null && this.#renamed.inode === stats?.ino) {
      this.#current = { log: this.#renamed.log, inode: stats.ino, modifiedNs: 0n, size: 0n };
      this.#renamed = null;
    }
    if (this.#renamed !== null && this.#renamed.readsLeft-- === 0) await this.#closeRenamed();
    if (this.#renamed !== null && (await this.#renamed.log.readNew())) this.#renamed.readsLeft = this.#options.renamedReads;
    if (stats === null) {
      this.#isNextNew = true;
      if (this.#renamed === null) throw new Error(`${this.#path} does not exist`);
      return;
    }
    if (!stats.isFile()) throw new Error(`${this.#path} is not a file`);
    if (this.#current?.size === stats.size && this.#current.modifiedNs === stats.mtimeNs) return;
    const log = this.#current?.log ?? (await this.#open(Number(stats.size)));
    this.#current = { log, inode: stats.ino, modifiedNs: stats.mtimeNs, size: stats.size };
    await log.readNew();
  }

  /** Whether an existing file could not be opened yet. Following then begins at its end, and so misses the lines until then. */
  hasMissedLines(): boolean {
    return !this.#isNextNew;
  }

  async close(): Promise<void> {
    await this.#closeRenamed();
    await this.#current?.log.close();
    this.#current = null;
  }

  async #open(size: number): Promise<OpenLog> {
    const log = new OpenLog(await this.#options.open(this.#path), this.#listener, this.#options);
    if (!this.#isNextNew) await log.jumpTo(size);
    this.#isNextNew = true;
    return log;
  }

  async #closeRenamed(): Promise<void> {
    await this.#renamed?.log.close();
    this.#renamed = null;
  }
}
