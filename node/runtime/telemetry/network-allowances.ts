// Detects packets that EC2 drops or queues because the instance exceeded a network allowance. The kernel does not see them, so
// they would look like loss and latency of the target. The ENA driver counts them in `ethtool -S` (EC2 user guide, "Monitor
// network performance for ENA settings on your EC2 instance").
//
// Starting a process blocks the event loop, so one shell is started once and runs ethtool whenever it reads a line. It ends
// with its standard input, also when the node is killed.

import { spawn } from 'node:child_process';
import { readdirSync, readlinkSync } from 'node:fs';
import { basename, join } from 'node:path';
import { createInterface } from 'node:readline';

export interface AllowanceMonitor {
  /** Returns the counters that increased between the last two readings, and starts the next reading without waiting for it. */
  take(): string[];
  close(): void;
}

export interface AllowanceInit {
  /** Called once if the counters cannot be read. */
  readonly warn: (text: string) => void;
  readonly interfacesFolder?: string;
  readonly ethtool?: string;
}

/** ethtool is in an sbin folder, which is not on the PATH of ordinary users. */
const READER_SCRIPT = `trap '' HUP
PATH=$PATH:/usr/sbin:/sbin
while read -r _; do for name in "$@"; do "$0" -S "$name" || echo failed; done; echo end; done`;
const COUNTER = /^\s*(\w{1,30}_allowance_exceeded): (\d+)$/;
/** A driver reset makes one or two readings fail. The user is warned after this many windows without a successful reading. */
const UNREAD_WINDOWS_MAX = 5;
const UNREADABLE_WARNING =
  'the EC2 network allowance counters cannot be read, so packets that EC2 drops count against the target; install ethtool and use ENA driver 2.2.10 or newer';

function enaInterfaces(folder: string): string[] {
  const isEna = (name: string): boolean => {
    try {
      return basename(readlinkSync(join(folder, name, 'device', 'driver'))) === 'ena';
    } catch {
      // Virtual interfaces have no device.
      return false;
    }
  };
  try {
    return readdirSync(folder).filter(isEna);
  } catch {
    // Only Linux has this folder.
    return [];
  }
}

/** Returns null on a machine without an ENA interface. */
export function monitorAllowances({
  warn,
  interfacesFolder = '/sys/class/net',
  ethtool = 'ethtool',
}: AllowanceInit): AllowanceMonitor | null {
  const names = enaInterfaces(interfacesFolder);
  if (names.length === 0) return null;
  const reader = spawn('/bin/sh', ['-c', READER_SCRIPT, ethtool, ...names], { stdio: ['pipe', 'pipe', 'ignore'] });
  // A reader that has exited delivers no readings, which `take` reports.
  reader.on('error', () => {});
  reader.stdin?.on('error', () => {});
  const increased = new Set<string>();
  let previous = new Map<string, number>();
  let current = new Map<string, number>();
  let hasFailed = false;
  let isReading = false;
  let unreadWindows = 0;
  let hasWarned = false;

  const request = (): void => {
    if (!isReading) reader.stdin?.write('\n');
    isReading = true;
  };
  const finishReading = (): void => {
    if (!hasFailed && current.size > 0) {
      for (const [counter, value] of current) if (value > (previous.get(counter) ?? value)) increased.add(counter);
      previous = current;
      unreadWindows = 0;
    }
    [current, hasFailed, isReading] = [new Map(), false, false];
  };
  const onLine = (line: string): void => {
    const [, counter, value] = COUNTER.exec(line) ?? [];
    if (counter !== undefined) current.set(counter, (current.get(counter) ?? 0) + Number(value));
    else if (line === 'failed') hasFailed = true;
    else if (line === 'end') finishReading();
  };
  if (reader.stdout) createInterface({ input: reader.stdout }).on('line', onLine);
  request();
  return {
    take() {
      const counters = [...increased];
      increased.clear();
      unreadWindows += 1;
      if (unreadWindows > UNREAD_WINDOWS_MAX && !hasWarned) {
        hasWarned = true;
        warn(UNREADABLE_WARNING);
      }
      request();
      return counters;
    },
    close() {
      reader.stdin?.end();
      reader.stdout?.destroy();
      reader.unref();
    },
  };
}
