// The networks in which swarms commonly run, built from namespaces around one router. The kernel does the routing,
// filtering and address translation. Packets that may not pass are dropped without a response, as cloud firewalls do.

import { ip, type LabHost, type LabNetwork, openNetwork } from './network.ts';

/** How the hosts of a subnet are connected to the others. */
type Uplink = 'routed' | 'one-to-one-nat' | 'shared-nat' | 'outbound-only';

interface Layout {
  readonly seed: Uplink;
  /** The load hosts are distributed over these subnets in turn. */
  readonly subnets: readonly Uplink[];
  readonly isIpv6Only?: true;
}

const fourOf = (uplink: Uplink): Uplink[] => [uplink, uplink, uplink, uplink];

export const NETWORK_LAYOUTS = {
  open: { seed: 'routed', subnets: fourOf('routed') },
  'one-to-one-nat': { seed: 'one-to-one-nat', subnets: fourOf('one-to-one-nat') },
  'shared-nat': { seed: 'routed', subnets: ['shared-nat'] },
  mixed: { seed: 'routed', subnets: ['shared-nat', 'one-to-one-nat', 'shared-nat', 'one-to-one-nat'] },
  'ipv6-only': { seed: 'routed', subnets: fourOf('routed'), isIpv6Only: true },
  'seed-port-only': { seed: 'routed', subnets: fourOf('outbound-only') },
} as const satisfies Record<string, Layout>;

export type LayoutName = keyof typeof NETWORK_LAYOUTS;

export interface LayoutHost extends LabHost {
  /** The address at which hosts of other subnets can connect to this one, or null if they cannot. */
  readonly publicAddress: string | null;
  /** Silently drops all packets of the host from now on. */
  disconnect(): void;
}

export interface LayoutNetwork {
  readonly router: LabHost;
  /** The router's address as the host part of a URL. All hosts can reach it. */
  readonly routerUrlHost: string;
  readonly seed: LayoutHost;
  readonly loadHosts: readonly LayoutHost[];
  /** A computer that accepts no connections. */
  readonly laptop: LayoutHost;
  close(): void;
}

const CHAINS = `table inet lab {
  chain untranslated { type filter hook prerouting priority raw; }
  chain inbound { type nat hook prerouting priority dstnat; }
  chain forward { type filter hook forward priority filter; }
  chain outbound { type nat hook postrouting priority srcnat; }
}`;
/** The router has the first address of each subnet. */
const FIRST_HOST = 2;

const isNat = (uplink: Uplink): boolean => uplink === 'one-to-one-nat' || uplink === 'shared-nat';
const natAddressOf = (subnet: number): string => `198.51.100.${subnet}`;
const addressesOf = (subnet: number, host: number) => ({ address: `10.78.${subnet}.${host}`, address6: `fd78:${subnet}::${host}` });

function rulesOf(subnet: number, uplink: Uplink): string[] {
  const range = `${addressesOf(subnet, 0).address}/24`;
  const fromOutside = `iifname != subnet${subnet}`;
  if (uplink === 'outbound-only') return [`forward ${fromOutside} oifname subnet${subnet} ct state new drop`];
  if (!isNat(uplink)) return [];
  const firstHost = addressesOf(subnet, FIRST_HOST).address;
  return [
    `untranslated ${fromOutside} ip daddr ${range} drop`,
    `outbound ip saddr ${range} ip daddr != ${range} snat to ${natAddressOf(subnet)}`,
    ...(uplink === 'one-to-one-nat' ? [`inbound ip daddr ${natAddressOf(subnet)} dnat to ${firstHost}`] : []),
  ];
}

/** Returns a function that adds a host to the new subnet. */
function addSubnet(network: LabNetwork, subnet: number, uplink: Uplink, isIpv6Only: boolean): () => Promise<LayoutHost> {
  const { hub } = network;
  const bridge = `subnet${subnet}`;
  const addressOf = (host: number): string => addressesOf(subnet, host)[isIpv6Only ? 'address6' : 'address'];
  const assign = (host: number, device: string): string => `address add ${addressOf(host)}/${isIpv6Only ? '64 nodad' : '24'} dev ${device}`;
  ip(hub, `link add ${bridge} up address 02:78:00:00:00:01 type bridge mcast_snooping 0`, assign(1, bridge));
  for (const rule of rulesOf(subnet, uplink)) hub.run(['nft', `add rule inet lab ${rule}`]);
  let nextHost = FIRST_HOST;

  return async () => {
    const index = nextHost++;
    if (uplink === 'one-to-one-nat' && index > FIRST_HOST) throw new Error('a subnet with 1:1 NAT holds only one host');
    const host = await network.addUnconnectedHost(addressesOf(subnet, index));
    const port = `port${subnet}-${index}`;
    ip(hub, `link add ${port} up master ${bridge} type veth peer name eth0 netns ${host.pid}`);
    ip(host, 'link set lo up', assign(index, 'eth0'), 'link set eth0 up', `route add default via ${addressOf(1)}`);
    const publicAddresses = { routed: addressOf(index), 'one-to-one-nat': natAddressOf(subnet), 'shared-nat': null, 'outbound-only': null };
    const dropAll = 'table inet off { chain output { type filter hook output priority filter; policy drop; }; }';
    return { ...host, publicAddress: publicAddresses[uplink], disconnect: () => void host.run(['nft', dropAll]) };
  };
}

export async function openLayout(name: LayoutName, loadHostCount: number): Promise<LayoutNetwork> {
  const layout: Layout = NETWORK_LAYOUTS[name];
  const isIpv6Only = layout.isIpv6Only === true;
  const network = await openNetwork();
  const { hub: router, close } = network;
  try {
    router.run(['tee', '/proc/sys/net/ipv4/ip_forward', '/proc/sys/net/ipv6/conf/all/forwarding'], '1');
    router.run(['tee', '/proc/sys/net/ipv6/conf/default/accept_dad'], '0');
    router.run(['nft', '-f', '-'], CHAINS);
    ip(router, 'route add blackhole default');
    let subnetCount = 0;
    const subnetWith = (uplink: Uplink) => addSubnet(network, ++subnetCount, uplink, isIpv6Only);
    const seed = await subnetWith(layout.seed)();
    const laptop = await subnetWith('outbound-only')();
    const subnets = layout.subnets.map(subnetWith);
    const loadHosts: LayoutHost[] = [];
    while (loadHosts.length < loadHostCount) loadHosts.push(await subnets[loadHosts.length % subnets.length]!());
    return { router, routerUrlHost: isIpv6Only ? `[${router.address6}]` : router.address, seed, loadHosts, laptop, close };
  } catch (error) {
    close();
    throw error;
  }
}
