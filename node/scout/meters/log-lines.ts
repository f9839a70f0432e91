// Counts the new lines of one log of `scout.yaml` that match. Only the count leaves the host, never a line. A look starts
// the next reading and tells of the last one. A log that cannot be read has no count, which is not a count of none.

import { LogTail } from './log-tail.ts';
import type { Complain, Meter } from './meter.ts';

export interface WatchedLog {
  readonly file: string;
  readonly match: string;
}

export function openLogMeter(log: string, { file, match }: WatchedLog, complain: Complain): { meter: Meter; close(): Promise<void> } {
  const expression = new RegExp(match);
  let lines = 0;
  let skippedBytes = 0;
  let isReadable = false;
  let isReading = false;
  const tail = new LogTail(file, {
    line(text) {
      if (expression.test(text)) lines += 1;
    },
    skipped(bytes) {
      skippedBytes += bytes;
      complain(`log ${log}: it grows faster than it is read, so its count is too low; host_log_skipped says by how many bytes`);
    },
  });

  const read = async (): Promise<void> => {
    isReading = true;
    try {
      await tail.read();
      isReadable = true;
    } catch (error) {
      complain(`log ${log}: ${(error as Error).message}`);
      isReadable = false;
    }
    isReading = false;
  };

  const meter: Meter = ({ count, meanwhile }) => {
    if (isReadable) {
      count('host_log_lines', lines, { log });
      count('host_log_skipped', skippedBytes, { log });
      lines = 0;
      skippedBytes = 0;
    }
    if (!isReading) meanwhile(read());
  };
  return { meter, close: () => tail.close() };
}
