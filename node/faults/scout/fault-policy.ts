// Decides whether `scout.yaml` allows a fault, using only the file and the fault. `plan` checks this away from the
// host, and the scout checks again before it acts. Names and labels are compared literally and never resolved.
// Concurrency limits and symbolic links can be checked only on the host (scout-executor.ts).

import { BlockList, isIP } from 'node:net';
import { posix } from 'node:path';
import { formatDuration } from '../../base/duration.ts';
import { type Fault, hasLabels, type Labels } from '../../plan/fault-types.ts';
import type { FaultScope, FaultType, HostFaultType } from '../fault.ts';
import type { ScoutFile } from './scout-file.ts';

type Allow = ScoutFile['allow'];

const deniedMessage = (what: string, key: keyof Allow): string => `scout.yaml does not allow ${what}: add it to allow.${key}`;
const deniedAllMessage = (key: 'ports' | 'peers'): string =>
  `scout.yaml does not allow all ${key}: list specific ones in the fault, or set allow.${key} to all`;

export const unknownTypeMessage = (type: string): string =>
  `this scout does not support the fault ${type}: add its plug-in to plugins in scout.yaml, or install the same version of quilt-swarm as on the swarm`;

/** Returns why the fault is denied, with a hint, or null if it is allowed. */
export function policyViolationOf(file: ScoutFile, fault: Pick<Fault, 'options' | 'forMs'>, type: FaultType): string | null {
  const { allow } = file;
  if (type.actor !== 'scout') return `${type.type} is not a fault that scouts apply`;
  if (allow.faults.length === 0) return `this scout only monitors: start it with --allow scout.yaml, and add ${type.type} to allow.faults`;
  if (allow.faults !== 'all' && !allow.faults.includes(type.type)) return deniedMessage(`the fault ${type.type}`, 'faults');
  if (!(fault.forMs <= allow.maxDuration))
    return `scout.yaml allows ${formatDuration(allow.maxDuration)} at most, not ${formatDuration(fault.forMs)}: shorten it, or raise allow.maxDuration`;
  const options = type.options.safeParse(fault.options);
  if (!options.success)
    return `this scout does not support the options of ${type.type}: install the same version of quilt-swarm as on the swarm`;
  const scope = type.scope(options.data);
  const violations = [
    ...processViolations(file, scope, type),
    ...proxyViolations(file, scope),
    ...portViolations(allow, scope),
    ...peerViolations(allow, scope),
    ...(scope.paths ?? []).filter((path) => !isBelowAny(path, allow.paths)).map((path) => deniedMessage(`the path ${path}`, 'paths')),
    ...(scope.commands ?? [])
      .filter((name) => !Object.hasOwn(allow.commands, name))
      .map((name) => deniedMessage(`the command ${name}`, 'commands')),
  ];
  return violations.length === 0 ? null : violations.join('; ');
}

export const isBelowAny = (path: string, folders: readonly string[]): boolean =>
  folders.some((folder) => posix.join(path, '/').startsWith(posix.join(folder, '/')));

function processViolations(
  { processes: defined, allow }: ScoutFile,
  { processes = [], within }: FaultScope,
  type: HostFaultType<unknown>,
): string[] {
  return processes.flatMap((name) => {
    if (!Object.hasOwn(defined, name))
      return [`scout.yaml does not define the process ${name}: add it to processes and to allow.processes`];
    const { container, pod } = defined[name]!;
    if (name === within && (container ?? pod) === undefined)
      return [`${name} is not a container or pod: give processes.${name} the key container or pod, or remove within`];
    if (type.checkCluster && pod === undefined) return [`${name} does not select pods: give processes.${name} the key pod in scout.yaml`];
    if (type.startsProcesses && pod !== undefined) return [`only the kubelet can start the containers of ${name}: use kill or delete-pod`];
    return allow.processes === 'all' || allow.processes.includes(name) ? [] : [deniedMessage(`the process ${name}`, 'processes')];
  });
}

function proxyViolations({ proxies: defined, allow }: ScoutFile, { proxies = [] }: FaultScope): string[] {
  return proxies.flatMap((name) => {
    if (!Object.hasOwn(defined, name))
      return [`this scout has no proxy ${name}: add it to proxies and allow.proxies in scout.yaml, or pass --proxy ${name}=PORT:HOST:PORT`];
    return allow.proxies === 'all' || allow.proxies.includes(name) ? [] : [deniedMessage(`the proxy ${name}`, 'proxies')];
  });
}

function portViolations({ ports: allowed }: Allow, { ports = [] }: FaultScope): string[] {
  if (allowed === 'all') return [];
  if (ports === 'all') return [deniedAllMessage('ports')];
  const deniedPorts = ports.filter((port) => !allowed.some(({ from, to }) => port >= from && port <= to));
  return deniedPorts.length === 0
    ? []
    : [deniedMessage(`port ${deniedPorts.slice(0, 8).join(', ')}${deniedPorts.length > 8 ? ', ...' : ''}`, 'ports')];
}

function peerViolations({ peers: allowed }: Allow, { peers = [] }: FaultScope): string[] {
  if (allowed === 'all') return [];
  if (peers === 'all') return [deniedAllMessage('peers')];
  return peers
    .filter((peer) => !allowed.some((each) => covers(each, peer)))
    .map((peer) => deniedMessage(`the peer ${typeof peer === 'string' ? peer : JSON.stringify(peer)}`, 'peers'));
}

export function covers(allowed: string | Labels, peer: string | Labels): boolean {
  if (typeof allowed !== 'string') return typeof peer !== 'string' && hasLabels(peer, allowed);
  if (typeof peer !== 'string') return false;
  const outer = parseNetwork(allowed);
  const inner = parseNetwork(peer);
  if (outer === null || inner === null) return allowed.toLowerCase() === peer.toLowerCase();
  const list = new BlockList();
  list.addSubnet(outer.address, outer.bits, outer.family);
  return inner.family === outer.family && inner.bits >= outer.bits && list.check(inner.address, inner.family);
}

function parseNetwork(text: string): { address: string; bits: number; family: 'ipv4' | 'ipv6' } | null {
  const [address = '', bits] = text.split('/');
  if (isIP(address) === 0) return null;
  return isIP(address) === 4
    ? { address, bits: Number(bits ?? 32), family: 'ipv4' }
    : { address, bits: Number(bits ?? 128), family: 'ipv6' };
}
