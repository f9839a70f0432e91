// Follows the lines appended to a file, like `tail -F`: by name, across renaming and truncation. Reads are
// asynchronous, because the disk may be the subject of a fault. They are also limited: during a flood, the excess is
// skipped and counted.

import { constants } from 'node:fs';
import { type FileHandle, open, stat } from 'node:fs/promises';
import { StringDecoder } from 'node:string_decoder';

export interface TailListener {
  line(text: string): void;
  skipped(bytes: number): void;
}

/** Maximum bytes per file and read, so that the scout adds little load to a host whose service floods its log. */
export const READ_BYTES_MAX = 4 * 1024 * 1024;
const CHUNK_BYTES = 64 * 1024;
/** Longer lines are truncated. */
const LINE_LENGTH_MAX = 4096;
/** The last bytes read must still be at their position. Otherwise the file was truncated and has grown again. */
const FINGERPRINT_BYTES = 64;

class OpenLog {
  readonly file: FileHandle;
  readonly #listener: TailListener;
  readonly #decoder = new StringDecoder();
  #position = 0;
  #fingerprint: Buffer = Buffer.alloc(0);
  /** The incomplete last line, or null if its beginning was skipped. */
  #partialLine: string | null = '';

  constructor(file: FileHandle, listener: TailListener) {
    this.file = file;
    this.#listener = listener;
  }

  async jumpTo(position: number): Promise<void> {
    this.#position = position;
    this.#fingerprint = await this.#readFingerprint();
    this.#partialLine = position === 0 || this.#fingerprint.toString().endsWith('\n') ? '' : null;
    this.#decoder.end();
  }

  async readNew(): Promise<void> {
    if (!this.#fingerprint.equals(await this.#readFingerprint())) await this.jumpTo(0);
    const { size } = await this.file.stat();
    if (size <= this.#position) return;
    if (size - this.#position > READ_BYTES_MAX) {
      this.#listener.skipped(size - this.#position - READ_BYTES_MAX);
      await this.jumpTo(size - READ_BYTES_MAX);
    }
    const chunk = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, size - this.#position));
    while (this.#position < size) {
      const { bytesRead } = await this.file.read(chunk, 0, chunk.length, this.#position);
      if (bytesRead === 0) break;
      this.#consume(chunk.subarray(0, bytesRead));
    }
  }

  #consume(bytes: Buffer): void {
    this.#position += bytes.length;
    this.#fingerprint = Buffer.concat([this.#fingerprint, bytes.subarray(-FINGERPRINT_BYTES)]).subarray(-FINGERPRINT_BYTES);
    const [continuation = '', ...laterLines] = this.#decoder.write(bytes).split('\n');
    if (this.#partialLine !== null) this.#partialLine = (this.#partialLine + continuation).slice(0, LINE_LENGTH_MAX);
    for (const next of laterLines) {
      if (this.#partialLine !== null) this.#listener.line(this.#partialLine);
      this.#partialLine = next.slice(0, LINE_LENGTH_MAX);
    }
  }

  async #readFingerprint(): Promise<Buffer> {
    const length = Math.min(FINGERPRINT_BYTES, this.#position);
    const { buffer, bytesRead } = await this.file.read(Buffer.alloc(length), 0, length, this.#position - length);
    return buffer.subarray(0, bytesRead);
  }
}

/**
 * Number of reads for which a renamed file stays open. A service writes to it until it reopens its log, but holding it
 * longer would keep a deleted file's space allocated.
 */
const RENAMED_READS = 5;

export class LogTail {
  readonly #path: string;
  readonly #listener: TailListener;
  #current: { readonly log: OpenLog; readonly inode: bigint; readonly modifiedNs: bigint; readonly size: bigint } | null = null;
  #renamed: { readonly log: OpenLog; readsLeft: number } | null = null;
  /** True if a file opened now was created after the first read, so that all its lines are new. */
  #isNextNew = false;

  constructor(path: string, listener: TailListener) {
    this.#path = path;
    this.#listener = listener;
  }

  /** Reports the lines added since the last call. Calls must not overlap. Rejects while the file cannot be read. */
  async read(): Promise<void> {
    const stats = await stat(this.#path, { bigint: true }).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
      return null;
    });
    if (this.#current !== null && this.#current.inode !== stats?.ino) {
      await this.#closeRenamed();
      this.#renamed = { log: this.#current.log, readsLeft: RENAMED_READS };
      this.#current = null;
    }
    if (this.#renamed !== null && this.#renamed.readsLeft-- === 0) await this.#closeRenamed();
    await this.#renamed?.log.readNew();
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

  async close(): Promise<void> {
    await this.#closeRenamed();
    await this.#current?.log.file.close();
  }

  async #open(size: number): Promise<OpenLog> {
    const log = new OpenLog(await open(this.#path, constants.O_RDONLY | constants.O_NONBLOCK), this.#listener);
    if (!this.#isNextNew) await log.jumpTo(size);
    this.#isNextNew = true;
    return log;
  }

  async #closeRenamed(): Promise<void> {
    await this.#renamed?.log.file.close();
    this.#renamed = null;
  }
}
