// Finds a way into a network namespace, which is identified by a name such as `net:[4026531840]` (namespaces(7)). It
// exists for as long as a process is in it or it is mounted, and its rules and queues disappear with it.

import { readlinkSync } from 'node:fs';
import { tryOr } from '../../base/errors.ts';
import { allPids, readTextOrEmpty } from './processes.ts';

/** Returns '' if the process has exited or belongs to another user. */
export const networkOf = (pid: number | 'self'): string => tryOr('', () => readlinkSync(`/proc/${pid}/ns/net`));

/** Returns a path for `nsenter --net`, or null if the namespace no longer exists. */
export function networkPathOf(network: string): string | null {
  const mounts = readTextOrEmpty('/proc/self/mountinfo').split('\n');
  const mountPath = mounts.map((line) => line.split(' ')).find(([, , , root]) => root === network)?.[4];
  if (mountPath !== undefined) return mountPath;
  const memberPid = allPids().find((pid) => networkOf(pid) === network);
  return memberPid === undefined ? null : `/proc/${memberPid}/ns/net`;
}
