// The node's log file: one pino JSON object per line, in the node's data folder. Secrets are redacted (tickets by
// pattern, some fields by name, byte arrays replaced by their length), and the file is capped at `bytesMax`. If the
// disk is full or missing, lines are dropped, and the node keeps running.
//
// Lines are written synchronously, which is cheap at a few lines per second. pino's worker transports lose the last
// lines at exit, and its synchronous destination spins forever on a full disk (pino 10, sonic-boom flushSync).

import { fsyncSync, openSync, writeSync } from 'node:fs';
import pino from 'pino';
import { succeeds } from '../base/results.ts';
import { isSecretName } from '../base/secrets.ts';
import type { RuntimeLog, RuntimeLogFields } from '../core/ports.ts';

export interface LoggerInit {
  readonly path: string;
  /** Fields added to every line, such as the node's short name. */
  readonly fields?: RuntimeLogFields;
  /** Maximum file size. Code that logs in a loop must not fill the disk that the store uses. */
  readonly bytesMax?: number;
}

const BYTES_MAX = 64 * 1024 * 1024;
const DEPTH_MAX = 6;
const TAIL_LINES = 200;
/** Maximum length of a line in the tail, which limits a response of 200 lines to 800 kB. */
const TAIL_LINE_CHARS = 4000;
/** The swarm's own secrets that have ordinary names. */
const SWARM_SECRETS = new Set(['ticket', 'seed']);
const TICKET = /quilt\d+-[A-Za-z0-9_-]{16,}/g;

/** Throws if the file cannot be opened, which is unexpected because the caller has just created the folder. */
export function createLogger({ path, fields = {}, bytesMax = BYTES_MAX }: LoggerInit): RuntimeLog {
  const file = openSync(path, 'a', 0o600);
  const tail: string[] = [];
  let writtenBytes = 0;
  const write = (line: string): void => {
    const text = line.replace(TICKET, '[ticket]');
    tail.push(text.trimEnd().slice(0, TAIL_LINE_CHARS));
    if (tail.length > TAIL_LINES) tail.shift();
    const bytes = Buffer.from(text);
    writtenBytes += bytes.byteLength;
    if (writtenBytes <= bytesMax) succeeds(() => writeSync(file, bytes));
  };
  const logger = pino(
    {
      base: { pid: process.pid, ...fields },
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: {
        level: (label) => ({ level: label }),
        log: (entryFields) => withoutSecrets(entryFields, DEPTH_MAX) as Record<string, unknown>,
      },
    },
    { write },
  );
  return {
    info: (entryFields, message) => logger.info(entryFields, message),
    warn: (entryFields, message) => logger.warn(entryFields, message),
    error: (entryFields, message) => logger.error(entryFields, message),
    // If the disk is unavailable, the error cannot be logged either.
    flush: () => void succeeds(() => fsyncSync(file)),
    tail: () => tail,
  };
}

/** Returns a copy that is safe to log: byte arrays and secrets are replaced, and nesting is limited. */
function withoutSecrets(value: unknown, depth: number): unknown {
  if (typeof value === 'bigint') return String(value);
  if (typeof value !== 'object' || value === null) return value;
  if (ArrayBuffer.isView(value)) return `<${value.byteLength} bytes>`;
  if (value instanceof Error) return { message: value.message, stack: value.stack };
  if (depth === 0) return '<deeper>';
  if (Array.isArray(value)) return value.map((item) => withoutSecrets(item, depth - 1));
  return Object.fromEntries(
    Object.entries(value).map(([name, item]) => [
      name,
      isSecretName(name) || SWARM_SECRETS.has(name) ? '[secret]' : withoutSecrets(item, depth - 1),
    ]),
  );
}
