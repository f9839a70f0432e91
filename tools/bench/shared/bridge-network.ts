// Simulates machines on one bridge with network namespaces. Each has its own address, so that a target can identify the
// sender, and each can be partitioned from the mesh while the target stays reachable. Requires root, iproute2 and
// nftables.

import { execFileSync } from 'node:child_process';

export interface BridgeNetwork {
  readonly hubAddress: string;
  addressOf(machine: number): string;
  /** Returns the command prefix that runs a command on this machine. Machine 0 is the hub. */
  inside(machine: number): readonly string[];
  /** Drops all traffic of the machine except that to and from this port of the hub. */
  cut(machine: number, openPort: number): void;
  heal(machine: number): void;
  close(): void;
}

const NETWORK = '10.92.0';
const PREFIX = `qb${process.pid}`;
const HUB = 0;

const run = (program: string, args: readonly string[], input = ''): void => {
  execFileSync(program, args, { input, stdio: ['pipe', 'ignore', 'pipe'] });
};
const ip = (...args: string[]): void => run('ip', args);

/** Creates the hub, which has the bridge, and machines 1 to `count`. */
export function openBridgeNetwork(count: number): BridgeNetwork {
  const namespaceOf = (machine: number): string => `${PREFIX}-${machine}`;
  const inside = (machine: number): string[] => ['ip', 'netns', 'exec', namespaceOf(machine)];
  const addressOf = (machine: number): string => `${NETWORK}.${machine + 1}`;
  const machines = Array.from({ length: count }, (_, index) => index + 1);
  const nft = (machine: number, rules: string): void => run('ip', ['netns', 'exec', namespaceOf(machine), 'nft', '-f', '-'], rules);
  const close = (): void => {
    for (const machine of [HUB, ...machines]) {
      try {
        ip('netns', 'delete', namespaceOf(machine));
      } catch {
        // The namespace was never created.
      }
    }
  };
  try {
    for (const machine of [HUB, ...machines]) {
      ip('netns', 'add', namespaceOf(machine));
      ip('-n', namespaceOf(machine), 'link', 'set', 'lo', 'up');
    }
    ip('-n', namespaceOf(HUB), 'link', 'add', 'hub', 'type', 'bridge');
    ip('-n', namespaceOf(HUB), 'addr', 'add', `${addressOf(HUB)}/24`, 'dev', 'hub');
    ip('-n', namespaceOf(HUB), 'link', 'set', 'hub', 'up');
    for (const machine of machines) {
      ip('link', 'add', `port${machine}`, 'netns', namespaceOf(HUB), 'type', 'veth', 'peer', 'name', 'net', 'netns', namespaceOf(machine));
      ip('-n', namespaceOf(HUB), 'link', 'set', `port${machine}`, 'master', 'hub', 'up');
      ip('-n', namespaceOf(machine), 'addr', 'add', `${addressOf(machine)}/24`, 'dev', 'net');
      ip('-n', namespaceOf(machine), 'link', 'set', 'net', 'up');
    }
  } catch (error) {
    close();
    throw error;
  }
  return {
    hubAddress: addressOf(HUB),
    addressOf,
    inside,
    cut: (machine, openPort) =>
      nft(
        machine,
        `table ip cut {
  chain in { type filter hook input priority 0; policy drop; iif lo accept; ip saddr ${addressOf(HUB)} tcp sport ${openPort} accept; }
  chain out { type filter hook output priority 0; policy drop; oif lo accept; ip daddr ${addressOf(HUB)} tcp dport ${openPort} accept; }
}`,
      ),
    heal: (machine) => nft(machine, 'delete table ip cut\n'),
    close,
  };
}
