// Tests network faults against the real kernel, without the scout and the watchdog. Faults are injected on `here`;
// `there` and `swarm` are its neighbors. `here` has an existing firewall, NAT for a container and a qdisc, all of which
// every fault must leave unchanged.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import type { HostCommand, HostFaultContext, HostFaultType, HostProbe } from '../../../node/faults/fault.ts';
import { MONITOR_ONLY } from '../../../node/faults/scout/scout-file.ts';
import { type LabHost, missingForNetwork, openNetwork } from '../../../tools/lab/network.ts';
import { needsCapability, type Prerequisite } from '../prerequisites.ts';
import type { AgentActions } from './network-agent.ts';

export const PORTS = { ssh: 22, dns: 53, lifeline: 4001, sip: 5060, redis: 6379 } as const;
/** A port of `here` that is forwarded to the container. */
export const PUBLISHED_PORT = 8080;

export function needsNetworkHarness(): Prerequisite {
  const probe = (): string => {
    const missing = missingForNetwork();
    return missing && `needs ${missing}`;
  };
  return needsCapability(probe, 'ip', 'nft', 'tc', 'unshare', 'nsenter', 'setpriv');
}

export interface Agent extends LabHost {
  /** Runs an action on the agent. Calls must not overlap. */
  ask<Deed extends keyof AgentActions>(
    action: Deed,
    ...args: Parameters<AgentActions[Deed]>
  ): Promise<Awaited<ReturnType<AgentActions[Deed]>>>;
}

async function withAgent(host: LabHost, children: ChildProcess[]): Promise<Agent> {
  const script = fileURLToPath(new URL('network-agent.ts', import.meta.url));
  const child = spawn('env', [...host.inside, process.execPath, script, ...Object.values(PORTS).map(String)], {
    stdio: ['ignore', 1, 2, 'ipc'],
  });
  children.push(child);
  await once(child, 'message');
  return {
    ...host,
    ask(...args) {
      child.send(args);
      return once(child, 'message').then(([[result]]) => result);
    },
  };
}

const firewall = (container: LabHost): string => `table ip theirs {
  chain input { type filter hook input priority 0; tcp dport 23 drop; }
  chain published { type nat hook prerouting priority -100; tcp dport ${PUBLISHED_PORT} dnat to ${container.address}:${PORTS.sip}; }
  chain hidden { type nat hook postrouting priority 100; ip saddr ${container.address} masquerade; }
}\n`;

export type NetworkHarness = Awaited<ReturnType<typeof openNetworkHarness>>;

export async function openNetworkHarness() {
  const network = await openNetwork();
  const children: ChildProcess[] = [];
  const swarm = await withAgent(network.hub, children);
  const here = await withAgent(await network.addHost(), children);
  const there = await withAgent(await network.addHost(), children);
  const container = await withAgent(await network.addContainer(here), children);
  here.run(['nft', firewall(container)]);
  here.run('tc qdisc add dev docker0 root handle 1: pfifo limit 777'.split(' '));

  const host: HostProbe = {
    async query({ run, input = '' }: HostCommand) {
      const { status, stdout, stderr } = spawnSync('env', [...here.inside, ...run], { input, encoding: 'utf8' });
      return { code: status, out: stdout, err: stderr };
    },
  };
  const context: HostFaultContext = {
    runId: 'r1',
    seed: 1,
    file: MONITOR_ONLY,
    host,
    tag: 'quilt_3f2a',
    forMs: 600_000,
    labels: { zone: 'a' },
    peers: [{ labels: { zone: 'b' }, addresses: [there.address, there.address6, here.address, '1.1 }; flush ruleset'] }],
    swarmListeners: [swarm.address, swarm.address6].map((address) => ({ address, port: PORTS.lifeline })),
  };
  const state = (): string => here.run(['sh', '-c', 'nft --handle list ruleset && tc -details qdisc show && ip -brief link']);
  const perform = (step: object): string => here.run((step as HostCommand).run, (step as HostCommand).input);

  /** Runs `check` while the fault is injected. Throws the error messages if the fault is rejected. */
  async function during<Options>(
    type: HostFaultType<Options>,
    options: unknown,
    check: () => Promise<void>,
    overrides: Partial<HostFaultContext> = {},
  ) {
    const before = state();
    const changes = await type.changes(type.options.parse(options), { ...context, ...overrides });
    if (!changes.ok) throw new Error(changes.problems.map(({ message }) => message).join('; '));
    const gone = () =>
      changes.value.map(({ isGone }) => isGone !== null && 'lacks' in isGone && !perform(isGone).includes(isGone.lacks ?? ''));
    try {
      changes.value.flatMap(({ make }) => make).forEach(perform);
      expect(gone()).not.toContain(true);
      await check();
    } finally {
      changes.value
        .toReversed()
        .flatMap(({ undo }) => undo)
        .forEach(perform);
    }
    expect(gone()).not.toContain(false);
    expect(state()).toBe(before);
  }

  function close(): void {
    for (const child of children) child.kill();
    network.close();
  }
  return { swarm, here, there, container, host, during, close };
}

/** Only an expected 'silent' uses a short timeout, so a slow machine cannot fail the check. */
export async function expectReachability(
  expected: string,
  from: Agent,
  protocol: 'tcp' | 'udp',
  address: string,
  port: number,
): Promise<void> {
  const actual = await from.ask('reach', protocol, address, port, expected === 'silent' ? 50 : 20_000);
  expect(actual, `${protocol} from ${from.address} to ${address} port ${port}`).toBe(expected);
}
