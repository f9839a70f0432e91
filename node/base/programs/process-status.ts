// Reads whether a process is alive and when it started. The start time identifies it, because PIDs are reused. A zombie
// still has its PID but counts as dead.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { tryOr } from '../errors.ts';

/** macOS has no /proc, and neither have some sandboxes on Linux. */
export const hasProcfs = (): boolean => existsSync('/proc/self/stat');

/** Returns the fields of /proc/PID/stat from the third (the state), or none for a missing process. */
export function statFieldsOf(pid: number | 'self'): string[] {
  const stat = tryOr('', () => readFileSync(`/proc/${pid}/stat`, 'utf8'));
  // The name in parentheses may contain anything; the fields after the last parenthesis do not.
  return stat === '' ? [] : stat.slice(stat.lastIndexOf(')') + 2).split(' ');
}

/**
 * Returns the start time in clock ticks since boot (field 22 of /proc/PID/stat, see proc(5)). Empty for a missing or
 * zombie process, and where there is no /proc.
 */
export function startTicksOf(pid: number): string {
  const fields = statFieldsOf(pid);
  return fields[0] === 'Z' ? '' : (fields[19] ?? '');
}

/** Returns the process groups of a session (fields 5 and 6 of /proc/PID/stat), or none where there is no /proc. */
export function processGroupsOf(sessionId: number): number[] {
  const pids = hasProcfs() ? readdirSync('/proc').map(Number).filter(Number.isInteger) : [];
  return pids.map(statFieldsOf).flatMap(([, , groupId, session]) => (Number(session) === sessionId ? [Number(groupId)] : []));
}

export function isProcessAlive(pid: number): boolean {
  if (!(pid > 0)) return false;
  if (hasProcfs()) return startTicksOf(pid) !== '';
  return tryOr(false, () => process.kill(pid, 0));
}
