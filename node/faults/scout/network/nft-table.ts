// Builds the nft table of one fault task. The table is named after the task's tag, created in one transaction and
// deleted as a whole, so other rules are never read or changed; an `accept` in it does not bypass the host's firewall.
// Every fault exempts the traffic that keeps the host reachable. A kernel timeout ends the fault even if both the scout
// and the watchdog have died.

import type { HostChange, HostFaultContext, HostProbe } from '../../fault.ts';
import { type NftHook, type NftMatches, nftFamilyOf } from './matches.ts';
import type { TrafficSelection } from './options.ts';
import type { ResolvedTraffic } from './resolve-traffic.ts';

/** Added to the fault's duration for the kernel timeout. The watchdog should heal first, because it reports the time of healing. */
export const KERNEL_GRACE_MS = 5000;
const SSH_PORT = 22;

/** Priorities on the application side of NAT, which runs at -100 and 100. */
const PRIORITIES: Readonly<Record<NftHook, number>> = { prerouting: -140, input: 140, forward: -140, output: -140 };

/**
 * Neighbor discovery, path MTU discovery and DHCP are exempt. Without them the swarm connections would break too, and
 * an expired address would stay lost after the fault.
 */
const NETWORK_CONTROL_TRAFFIC = [
  'icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert, nd-router-solicit, nd-router-advert, packet-too-big }',
  'icmpv6 type { mld-listener-query, mld-listener-report, mld2-listener-report }',
  'icmp type destination-unreachable icmp code 4',
  'udp sport . udp dport { 67 . 68, 68 . 67, 546 . 547, 547 . 546 }',
];

export interface NftTable {
  readonly traffic: TrafficSelection;
  readonly resolved: ResolvedTraffic;
  readonly matches: NftMatches;
  /** Rules that accept the selected packets that the fault spares, so that they are not counted. */
  readonly sparing: readonly string[];
  /** Rules for a selected packet that is not exempt. A packet passes them once. */
  readonly rules: readonly string[];
  /** Runs before the tables of other faults, so that their verdict on a packet takes precedence. */
  readonly isEarly?: boolean;
  /** Additional chains: for this table, and for a table with the same name in the netdev family. */
  readonly extraChains?: { readonly inet: readonly string[]; readonly netdev: readonly string[] };
}

export const nftBlock = (head: string, lines: readonly string[]): string[] => [`${head} {`, ...lines.map((line) => `  ${line}`), '}'];

/**
 * Returns four hex digits that identify a task's packets and queues: above the handles that people choose, and below
 * those that the kernel assigns. `index` distinguishes the queues of one task.
 */
export const handleOf = (tag: string, index = 0): string =>
  (0x1000 + ((Number.parseInt(tag.replace('quilt_', '').slice(-8), 16) + index) % 0x7000)).toString(16);

function exemptMatches({ ssh, ports }: TrafficSelection, { swarmListeners, tunnelPorts }: ResolvedTraffic): string[] {
  const isSshSelected = ssh === 'cut' || ports?.every((port) => port === SSH_PORT);
  const swarmMatches = [...Map.groupBy(swarmListeners, ({ address, port }) => `${nftFamilyOf(address)} ${port}`).values()].flatMap(
    (lines) => {
      const { address, port } = lines[0]!;
      const addresses = `{ ${[...new Set(lines.map((line) => line.address))].join(', ')} }`;
      return [
        `tcp dport ${port} ${nftFamilyOf(address)} daddr ${addresses}`,
        `tcp sport ${port} ${nftFamilyOf(address)} saddr ${addresses}`,
      ];
    },
  );
  // A tunnel sends from random ports, which a range of ports would match by accident.
  const tunnelMatches = tunnelPorts.filter((port) => ports?.includes(port) === false).map((port) => `udp dport ${port}`);
  return [
    ...swarmMatches,
    ...tunnelMatches,
    ...NETWORK_CONTROL_TRAFFIC,
    ...(isSshSelected ? [] : [`tcp dport ${SSH_PORT}`, `tcp sport ${SSH_PORT}`]),
  ];
}

export function tableChange(
  { traffic, resolved, matches, sparing, rules, isEarly, extraChains }: NftTable,
  { tag, forMs }: HostFaultContext,
): HostChange {
  const timeout = `timeout ${Math.ceil((forMs + KERNEL_GRACE_MS) / 1000)}s`;
  const hooks = Object.entries(matches).flatMap(([hook, hookMatches]) =>
    nftBlock(`chain ${hook}`, [
      `type filter hook ${hook} priority ${PRIORITIES[hook as NftHook] - (isEarly ? 1 : 0)};`,
      ...hookMatches.map((match) => `${match} goto meant`),
    ]),
  );
  const script = [
    ...nftBlock(`table inet ${tag}`, [
      ...nftBlock('set lasting', ['type nf_proto', 'flags timeout', `elements = { ipv4 ${timeout}, ipv6 ${timeout} }`]),
      ...nftBlock('chain meant', [
        'meta nfproto != @lasting accept',
        ...exemptMatches(traffic, resolved).map((match) => `${match} accept`),
        ...sparing,
        'counter',
        ...rules,
      ]),
      ...hooks,
      ...(extraChains?.inet ?? []),
    ]),
    ...(extraChains === undefined ? [] : nftBlock(`table netdev ${tag}`, extraChains.netdev)),
  ];
  // Adding the table first lets the transaction succeed if one of the two has already been deleted.
  const removal = (extraChains === undefined ? ['inet'] : ['inet', 'netdev']).map(
    (family) => `add table ${family} ${tag}; delete table ${family} ${tag}`,
  );
  const isGone = { run: ['nft', 'list', 'tables'], lacks: `${tag}\n` };
  return {
    what: `nft table ${tag}`,
    // The script is passed as arguments, which nft joins. Node provides stdin as a socket, which cannot be opened as
    // /dev/stdin.
    make: [{ run: ['nft', '--', ...script.map((line) => `${line}\n`)] }],
    undo: [{ run: ['nft', removal.join('; ')] }],
    isGone,
    hits: { run: ['nft', 'list', 'chain', 'inet', tag, 'meant'], pattern: 'counter packets (\\d+)' },
    isRemoved: isGone,
  };
}

/** Has the kernel validate a chain without installing it. */
export const tryChain = (host: HostProbe, family: string, chain: string): ReturnType<HostProbe['query']> =>
  host.query({ run: ['nft', '--check', `add table ${family} quilt_0; add chain ${family} quilt_0 trial { ${chain} }`] });

/** Returns what the host lacks for a table with this rule, or null. */
export async function missingNftPrerequisite(host: HostProbe, rule = 'drop'): Promise<string | null> {
  const [nft, ip] = await Promise.all([
    tryChain(host, 'inet', `type filter hook prerouting priority 0; ${rule};`),
    host.query({ run: ['ip', '-V'] }),
  ]);
  if (nft.code === null) return 'nft is missing: install nftables';
  if (ip.code !== 0) return 'ip is missing: install iproute2';
  if (nft.code === 0) return null;
  if (/not permitted/.test(nft.err)) return 'no permission to change the network: run the scout as root, or with CAP_NET_ADMIN';
  return `nft does not support \`${rule}\` on this host (${nft.err.trim().split('\n')[0]}): Linux 5.11 or later with nf_tables is required`;
}
