// Detects packets that EC2 drops or queues because the instance exceeded a network allowance. The kernel does not see them, so
// they would look like loss and latency of the target. The ENA driver counts them in `ethtool -S` (EC2 user guide, "Monitor
// network performance for ENA settings on your EC2 instance").
//
// The counters include packets that were only queued, and microbursts raise them at a low average load. A few such packets can
// delay as many requests, but cannot reduce the load. They are therefore only counted, and the verdict weighs them against a
// missed threshold (results/judge/network-allowance.ts). More than a few taint their second.
//
// Starting a process blocks the event loop, so one shell is started once and runs ethtool whenever it reads a line. It ends
// with its standard input, also when the node is killed.

import { spawn } from 'node:child_process';
import { readdirSync, readlinkSync } from 'node:fs';
import { basename, join } from 'node:path';
import { createInterface } from 'node:readline';
import { tryOr } from '../../base/errors.ts';
import { ALLOWANCE_LIMITS } from '../../results/schemas/taint-causes.ts';
import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import { createStatistics } from '../../stats/stats.ts';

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
const COUNTER = /^\s*(?:(\w{1,30})_allowance_exceeded|queue_\d+_[rt]x_cnt): (\d+)$/;
/** The key of the packets that all queues sent and received. No allowance has this name. */
const ALL_PACKETS = '';
/** These allowances drop only new connections and name lookups, which are a small part of all packets. */
const DROPPING_ALLOWANCES: readonly string[] = ['conntrack', 'linklocal'];
/** A driver reset makes one or two readings fail. The user is warned after this many windows without a successful reading. */
const UNREAD_WINDOWS_MAX = 5;
const UNREADABLE_WARNING =
  'the EC2 network allowance counters cannot be read, so packets that EC2 drops count against the target; install ethtool and use ENA driver 2.2.10 or newer';

function enaInterfaces(folder: string): string[] {
  // Virtual interfaces have no device.
  const isEna = (name: string): boolean => tryOr(false, () => basename(readlinkSync(join(folder, name, 'device', 'driver'))) === 'ena');
  // Only Linux has this folder.
  return tryOr([], () => readdirSync(folder).filter(isEna));
}

function isTainting(allowance: string, exceeded: number, packets: number): boolean {
  if (exceeded <= ALLOWANCE_LIMITS.packetsMax) return false;
  return DROPPING_ALLOWANCES.includes(allowance) || exceeded > packets * ALLOWANCE_LIMITS.packetFractionMax;
}

/** Returns null on a machine without an ENA interface. */
export function monitorAllowances({ warn, interfacesFolder = '/sys/class/net', ethtool = 'ethtool' }: AllowanceInit) {
  const names = enaInterfaces(interfacesFolder);
  if (names.length === 0) return null;
  const reader = spawn('/bin/sh', ['-c', READER_SCRIPT, ethtool, ...names], { stdio: ['pipe', 'pipe', 'ignore'] });
  // A reader that has exited delivers no readings, which `take` reports.
  reader.on('error', () => {});
  reader.stdin?.on('error', () => {});
  const statistics = createStatistics();
  const tainting = new Set<string>();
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
  /** A driver reset clears the counters. */
  const increaseOf = (key: string): number => Math.max(0, (current.get(key) ?? 0) - (previous.get(key) ?? Number.POSITIVE_INFINITY));
  const finishReading = (): void => {
    const allowances = [...current.keys()].filter((key) => key !== ALL_PACKETS);
    if (!hasFailed && allowances.length > 0) {
      for (const allowance of allowances) {
        const exceeded = increaseOf(allowance);
        if (exceeded > 0) statistics.tagged({ allowance }).counter(METRIC.allowanceExceeded).add(exceeded);
        if (isTainting(allowance, exceeded, increaseOf(ALL_PACKETS))) tainting.add(`${allowance}_allowance_exceeded`);
      }
      previous = current;
      unreadWindows = 0;
    }
    [current, hasFailed, isReading] = [new Map(), false, false];
  };
  const onLine = (line: string): void => {
    const [, key = ALL_PACKETS, value] = COUNTER.exec(line) ?? [];
    if (value !== undefined) current.set(key, (current.get(key) ?? 0) + Number(value));
    else if (line === 'failed') hasFailed = true;
    else if (line === 'end') finishReading();
  };
  if (reader.stdout) createInterface({ input: reader.stdout }).on('line', onLine);
  request();
  return {
    /** Returns the counters that taint the time between the last two readings, and starts the next reading without waiting for it. */
    take() {
      const counters = [...tainting];
      tainting.clear();
      unreadWindows += 1;
      if (unreadWindows > UNREAD_WINDOWS_MAX && !hasWarned) {
        hasWarned = true;
        warn(UNREADABLE_WARNING);
      }
      request();
      return counters;
    },
    /** Returns the packets above each allowance since the last call. */
    takeSeries: () => statistics.snapshot().series,
    close() {
      reader.stdin?.end();
      reader.stdout?.destroy();
      reader.unref();
    },
  };
}

export type AllowanceMonitor = NonNullable<ReturnType<typeof monitorAllowances>>;
