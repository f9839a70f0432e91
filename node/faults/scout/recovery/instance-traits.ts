// Describes an instance of a service by what a restart preserves. A name or a pattern also matches instances that another user
// starts, and those must not be taken for the service.

import { createHash } from 'node:crypto';
import { closeSync, openSync, readlinkSync, readSync } from 'node:fs';
import { tryOr } from '../../../base/errors.ts';
import { ancestryOf, type FoundProcess, isSameProcess, lineageOf, openDescriptorsOf, readTextOrEmpty } from '../processes.ts';

export interface InstanceTraits extends FoundProcess {
  /** A hash of the working folder and the command line, which may contain a password. */
  readonly command: string;
  readonly parent: number;
  /** The system unit that contains it, unless that also contains the scout. */
  readonly unit: string | undefined;
  /** The TCP addresses on which it listens, in the kernel's notation. */
  readonly listeners: readonly string[];
}

export interface ServiceInstance extends InstanceTraits {
  /** The ID of its container, or the UID of its pod. */
  readonly workload?: string;
  /** Its other processes. */
  readonly workers?: readonly FoundProcess[];
}

/** The kernel lists the listening sockets first. Reading all connections of a busy host would take seconds. */
const SOCKET_TABLE_BYTES = 128 * 1024;
const TCP_LISTEN = '0A';

/** A process may exit at any time, or belong to another user. */
const linkOf = (pid: number, name: string): string => tryOr('', () => readlinkSync(`/proc/${pid}/${name}`));

function readSocketTable(path: string): string[] {
  const buffer = Buffer.alloc(SOCKET_TABLE_BYTES);
  const file = openSync(path, 'r');
  let length = 0;
  for (let count = 1; count > 0; length += count) count = tryOr(0, () => readSync(file, buffer, length, buffer.length - length, null));
  closeSync(file);
  return buffer.toString('latin1', 0, length).split('\n');
}

/** A server opens its listeners early, so they have low numbers. */
const DESCRIPTORS_MAX = 1024;

function listenersOf(pid: number): string[] {
  const descriptors = tryOr([], () => openDescriptorsOf(pid)).filter((number) => number < DESCRIPTORS_MAX);
  const links = new Set(descriptors.map((number) => linkOf(pid, `fd/${number}`)).filter((link) => link.startsWith('socket:')));
  return (links.size === 0 ? [] : ['tcp', 'tcp6'])
    .flatMap((table) => tryOr([], () => readSocketTable(`/proc/${pid}/net/${table}`)))
    .map((line) => line.trim().split(/\s+/))
    .flatMap((fields) => (fields[3] === TCP_LISTEN && links.has(`socket:[${fields[9]}]`) ? (fields[1] ?? []) : []));
}

const unitOf = (pid: number): string | undefined =>
  /:(?:\/[^/\n]+\.slice)+\/([^/\n]+\.service)$/m.exec(readTextOrEmpty(`/proc/${pid}/cgroup`))?.[1];

export function traitsOf(found: FoundProcess): InstanceTraits {
  const { pid } = found;
  const [, parent = 1] = ancestryOf(pid);
  const command = createHash('sha256')
    .update(`${linkOf(pid, 'cwd')}\0${readTextOrEmpty(`/proc/${pid}/cmdline`)}`)
    .digest('hex');
  const unit = unitOf(pid) === unitOf(process.pid) ? undefined : unitOf(pid);
  return { ...found, command, parent, unit, listeners: listenersOf(pid) };
}

/** Workers are alike, so a few of them show whether they listen in place of their master. */
const WORKERS_READ_MAX = 8;

export function instanceOf(root: FoundProcess, members: readonly FoundProcess[]): ServiceInstance {
  const traits = traitsOf(root);
  const workers = members.filter(({ pid }) => pid !== root.pid);
  const listeners =
    traits.listeners.length > 0 ? traits.listeners : workers.slice(0, WORKERS_READ_MAX).flatMap(({ pid }) => listenersOf(pid));
  return { ...traits, workers, listeners };
}

/** A worker that outlives its master looks like a new instance, and holds the ports that a real one needs. */
export function isWorkerOf(found: FoundProcess, { pid, workers = [] }: ServiceInstance): boolean {
  const { group, isFork } = lineageOf(found.pid);
  return (isFork && group === pid) || workers.some((each) => isSameProcess(each, found));
}

/** Returns whether `next` can be a later start of `earlier`. */
export function isSuccessor(next: InstanceTraits, earlier: InstanceTraits): boolean {
  if (next.command === earlier.command) return true;
  if (next.listeners.length > 0 && earlier.listeners.length > 0) return next.listeners.some((each) => earlier.listeners.includes(each));
  return next.parent > 1 ? next.parent === earlier.parent : next.unit !== undefined && next.unit === earlier.unit;
}
