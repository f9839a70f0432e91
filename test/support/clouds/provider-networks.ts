// Simulates the networks of cloud providers on one machine. Each machine is a network namespace with only a private address,
// behind its provider's gateway. The gateway maps a public address 1:1 to each machine that has one, as EC2, GCE and floating IPs
// do, and admits only the swarm's ports. All other machines share the gateway's address, as behind a Neutron router.
//
// No namespace has a link to the real network. All names include the process ID so that parallel tests do not collide.

import { execFileSync, type SpawnOptionsWithoutStdio, spawn, spawnSync } from 'node:child_process';
import { processOf, trySignal } from '../../../node/faults/scout/processes.ts';
import { needsNetworkNamespace } from '../faults/network-namespace.ts';
import type { Prerequisite } from '../prerequisites.ts';

export interface Namespace {
  /** The arguments of `ip` that run a command in the namespace. `ip` replaces itself with that command. */
  readonly exec: readonly string[];
  commandLines(): string[];
  /** Kills all of its processes. */
  kill(): void;
}

export interface ProviderMachine extends Namespace {
  attachPublicAddress(address: string): void;
}

export interface ProviderNetworks {
  /** Connects the providers, and has INTERNET_ADDRESS. */
  readonly internet: Namespace;
  addMachine(provider: string, privateAddress: string): ProviderMachine;
  close(): void;
}

export const needsProviderNetworks = (): Prerequisite => needsNetworkNamespace('nft', 'python3', 'curl');

export const INTERNET_ADDRESS = '192.0.2.1';
const GATEWAY_ADDRESS = '10.255.255.1';

/** Inbound and private traffic keep their source. Traffic to the public address of a neighbor is translated twice (hairpinning). */
const gatewayRules = (sharedAddress: string): string => `table ip lab {
  map inward { type ipv4_addr : ipv4_addr; }
  map outward { type ipv4_addr : ipv4_addr; }
  chain arrive { type nat hook prerouting priority dstnat; dnat to ip daddr map @inward; }
  chain leave { type nat hook postrouting priority srcnat; ip saddr != 10.0.0.0/8 accept; ct original ip daddr 10.0.0.0/8 accept; snat to ip saddr map @outward; snat to ${sharedAddress}; }
  chain firewall { type filter hook forward priority filter; policy drop; ct state established,related accept; oifname "uplink" accept; tcp dport { 4001, 4002 } accept; }
  chain itself { type filter hook input priority filter; policy drop; }
}`;

const ip = (command: string, ...args: string[]): string =>
  execFileSync('ip', [...command.split(' '), ...args], { encoding: 'utf8', stdio: 'pipe' });

const pidsIn = (name: string): string[] => ip(`netns pids ${name}`).match(/\d+/g) ?? [];

const namespaceOf = (name: string): Namespace => ({
  exec: ['netns', 'exec', name],
  commandLines: () => pidsIn(name).map((pid) => spawnSync('cat', [`/proc/${pid}/cmdline`], { encoding: 'utf8' }).stdout),
  kill() {
    for (const pid of pidsIn(name)) trySignal(processOf(Number(pid)), 'SIGKILL');
  },
});

export function startInNamespace({ exec }: Namespace, command: readonly string[], options: SpawnOptionsWithoutStdio) {
  const child = spawn('ip', [...exec, ...command], options);
  const text = { out: '', err: '' };
  child.stdout.on('data', (bytes) => (text.out += bytes));
  child.stderr.on('data', (bytes) => (text.err += bytes));
  const ended = new Promise<number>((resolve) => child.once('close', (code) => resolve(code ?? -1)));
  return { child, out: () => text.out, err: () => text.err, ended };
}

/** Links a namespace to the one that routes for it, where the link has the name of the child. */
function connect(parent: string, parentAddress: string, child: string, childAddress: string): void {
  ip(`-n ${parent} link add ${child} type veth peer name uplink netns ${child}`);
  ip(`-n ${parent} address add ${parentAddress} peer ${childAddress} dev ${child}`);
  ip(`-n ${child} address add ${childAddress} peer ${parentAddress} dev uplink`);
  ip(`-n ${parent} link set ${child} up`);
  ip(`-n ${child} link set uplink up`);
  ip(`-n ${child} route add default via ${parentAddress}`);
}

export function openProviderNetworks(): ProviderNetworks {
  const names: string[] = [];
  const gateways = new Map<string, { readonly name: string; readonly address: string }>();
  const addNamespace = (): string => {
    const name = `q${process.pid}n${names.length}`;
    ip(`netns add ${name}`);
    names.push(name);
    ip(`netns exec ${name} sh -c`, 'ip link set lo up && echo 1 > /proc/sys/net/ipv4/ip_forward');
    return name;
  };
  const internet = addNamespace();
  ip(`-n ${internet} address add ${INTERNET_ADDRESS} dev lo`);
  const addGateway = () => {
    const gateway = { name: addNamespace(), address: `192.0.2.${10 + gateways.size}` };
    connect(internet, INTERNET_ADDRESS, gateway.name, gateway.address);
    ip(`netns exec ${gateway.name} nft`, gatewayRules(gateway.address));
    return gateway;
  };
  return {
    internet: namespaceOf(internet),
    addMachine(provider, privateAddress) {
      const gateway = gateways.get(provider) ?? addGateway();
      gateways.set(provider, gateway);
      const name = addNamespace();
      connect(gateway.name, GATEWAY_ADDRESS, name, privateAddress);
      return {
        ...namespaceOf(name),
        attachPublicAddress(address) {
          ip(`netns exec ${gateway.name} nft add element ip lab inward { ${address} : ${privateAddress} }`);
          ip(`netns exec ${gateway.name} nft add element ip lab outward { ${privateAddress} : ${address} }`);
          ip(`-n ${internet} route add ${address} via ${gateway.address}`);
        },
      };
    },
    close() {
      for (const name of names) {
        namespaceOf(name).kill();
        ip(`netns delete ${name}`);
      }
    },
  };
}
