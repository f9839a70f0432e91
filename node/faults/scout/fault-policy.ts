// Decides whether `scout.yaml` allows a fault, using only the file and the fault. `plan` checks this away from the
// host, and the scout checks again before it acts. Names and labels are compared literally and never resolved.
// Concurrency limits and symbolic links can be checked only on the host (scout-executor.ts).

import { BlockList, isIP } from 'node:net';
import { posix } from 'node:path';
import { formatDuration } from '../../base/duration.ts';
import { type Fault, hasLabels, type Labels } from '../../plan/fault-types.ts';
import type { FaultScope, FaultType } from '../fault.ts';
import type { ScoutFile } from './scout-file.ts';

type Allow = ScoutFile['allow'];

const denied = (what: string, key: keyof Allow): string => `scout.yaml does not allow ${what}: add it to allow.${key}`;
const deniedAll = (key: 'ports' | 'peers'): string =>
  `scout.yaml does not allow all ${key}: list specific ones in the fault, or set allow.${key} to all`;

/** Returns why the fault is denied, with a hint, or null if it is allowed. */
export function policyViolationOf(file: ScoutFile, fault: Fault, type: FaultType): string | null {
  const { allow } = file;
  if (type.actor !== 'scout') return `${type.type} is not a fault that scouts apply`;
  if (allow.faults.length === 0) return `this scout only monitors: start it with --allow scout.yaml, and add ${type.type} to allow.faults`;
  if (allow.faults !== 'all' && !allow.faults.includes(type.type)) return denied(`the fault ${type.type}`, 'faults');
  if (!(fault.forMs <= allow.longest))
    return `scout.yaml allows ${formatDuration(allow.longest)} at most, not ${formatDuration(fault.forMs)}: shorten it, or raise allow.maxDuration`;
  const options = type.options.safeParse(fault.options);
  if (!options.success)
    return `this scout does not support the options of ${type.type}: install the same version of quilt-swarm as on the swarm`;
  const scope = type.scope(options.data);
  const violations = [
    ...ofProcesses(file, scope),
    ...ofPorts(allow, scope),
    ...ofPeers(allow, scope),
    ...(scope.paths ?? []).filter((path) => !isBelowAny(path, allow.paths)).map((path) => denied(`the path ${path}`, 'paths')),
    ...(scope.commands ?? [])
      .filter((name) => !Object.hasOwn(allow.commands, name))
      .map((name) => denied(`the command ${name}`, 'commands')),
  ];
  return violations.length === 0 ? null : violations.join('; ');
}

export const isBelowAny = (path: string, folders: readonly string[]): boolean =>
  folders.some((folder) => posix.join(path, '/').startsWith(posix.join(folder, '/')));

function ofProcesses({ processes: known, allow }: ScoutFile, { processes = [] }: FaultScope): string[] {
  return processes.flatMap((name) => {
    if (!Object.hasOwn(known, name)) return [`scout.yaml does not define the process ${name}: add it to processes and to allow.processes`];
    return allow.processes === 'all' || allow.processes.includes(name) ? [] : [denied(`the process ${name}`, 'processes')];
  });
}

function ofPorts({ ports: allowed }: Allow, { ports = [] }: FaultScope): string[] {
  if (allowed === 'all') return [];
  if (ports === 'all') return [deniedAll('ports')];
  const others = ports.filter((port) => !allowed.some(({ from, to }) => port >= from && port <= to));
  return others.length === 0 ? [] : [denied(`port ${others.slice(0, 8).join(', ')}${others.length > 8 ? ', ...' : ''}`, 'ports')];
}

function ofPeers({ peers: allowed }: Allow, { peers = [] }: FaultScope): string[] {
  if (allowed === 'all') return [];
  if (peers === 'all') return [deniedAll('peers')];
  return peers
    .filter((peer) => !allowed.some((each) => covers(each, peer)))
    .map((peer) => denied(`the peer ${typeof peer === 'string' ? peer : JSON.stringify(peer)}`, 'peers'));
}

function covers(allowed: string | Labels, peer: string | Labels): boolean {
  if (typeof allowed !== 'string') return typeof peer !== 'string' && hasLabels(peer, allowed);
  if (typeof peer !== 'string') return false;
  const outer = networkOf(allowed);
  const inner = networkOf(peer);
  if (outer === null || inner === null) return allowed.toLowerCase() === peer.toLowerCase();
  const list = new BlockList();
  list.addSubnet(outer.address, outer.bits, outer.family);
  return inner.family === outer.family && inner.bits >= outer.bits && list.check(inner.address, inner.family);
}

function networkOf(written: string): { address: string; bits: number; family: 'ipv4' | 'ipv6' } | null {
  const [address = '', bits] = written.split('/');
  if (isIP(address) === 0) return null;
  return isIP(address) === 4
    ? { address, bits: Number(bits ?? 32), family: 'ipv4' }
    : { address, bits: Number(bits ?? 128), family: 'ipv6' };
}
