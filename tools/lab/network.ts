// A small isolated network on one machine: a switch and hosts, each in an anonymous network namespace with IPv4 and
// IPv6. Each namespace is held by a process that reads from a pipe, so it disappears however this process exits, and
// the machine's own network is never touched. Without root, the namespaces are created in a user namespace.

import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { systemPath } from '../../node/adapters/environment.ts';

export interface LabHost {
  /** PID of a process in the host's namespace. */
  readonly pid: number;
  readonly address: string;
  readonly address6: string;
  /** Prefix that runs a command on this host. */
  readonly inside: readonly [string, ...string[]];
  /** Runs a command and returns its output. Throws if it fails. */
  run(command: readonly string[], input?: string): string;
}

export interface LabNetwork {
  /** The switch, which is also a host. */
  readonly hub: LabHost;
  /** Adds a host whose interface is eth0. */
  addHost(): Promise<LabHost>;
  /** Adds a container in a separate subnet behind `host`, which forwards for it. At most one per host. */
  addContainer(host: LabHost): Promise<LabHost>;
  /** Adds a host without any interface, for a caller that builds its own topology. */
  addUnconnectedHost(addresses: Addresses): Promise<LabHost>;
  close(): void;
}

const AS_ROOT = { unshare: [], enter: [] };
const AS_USER = { unshare: ['--user', '--map-root-user'], enter: ['--user', '--preserve-credentials'] };
/** Debian keeps nft and tc off the PATH of ordinary users. */
const WITH_SBIN = ['sh', '-c', `PATH="$PATH:${systemPath('/usr/sbin:/sbin')}" exec "$@"`, 'sh'];

const succeeds = (...command: string[]): boolean => spawnSync('env', [...WITH_SBIN, ...command]).status === 0;
const findNamespaceMode = () =>
  [AS_ROOT, AS_USER].find(({ unshare }) => succeeds('unshare', ...unshare, '--net', 'ip', 'link', 'add', 'type', 'veth'));

/** Returns the prerequisites that this machine lacks for a fault injection lab, or an empty string. */
export function missingForNetwork(): string {
  if (process.platform !== 'linux') return 'Linux, for its network namespaces';
  const packages = { nsenter: 'util-linux', ip: 'iproute2', nft: 'nftables' };
  const missing = Object.entries(packages).filter(([program]) => !succeeds(program, '-V'));
  if (missing.length > 0) return missing.map(([program, name]) => `${program} (install ${name})`).join(' and ');
  return findNamespaceMode() === undefined
    ? 'network namespaces with veth: run as root (in a container: --privileged), or allow user namespaces'
    : '';
}

const addressesOf = (network: number, index: number) => ({
  address: `10.77.${network}.${index}`,
  address6: `fd77:${network + 1}::${index}`,
});
type Addresses = ReturnType<typeof addressesOf>;

/** Runs commands of ip(8) on a host. */
export const ip = (host: LabHost, ...lines: string[]): string => host.run(['ip', '-batch', '-'], `${lines.join('\n')}\n`);

const bringUp = (name: string, { address, address6 }: Addresses): string[] => [
  `address add ${address}/24 dev ${name}`,
  `address add ${address6}/64 dev ${name} nodad`,
  `link set ${name} up`,
  'link set lo up',
];

export async function openNetwork(): Promise<LabNetwork> {
  const mode = findNamespaceMode();
  if (mode === undefined) throw new Error(`a lab needs ${missingForNetwork()}`);
  const holders: ChildProcess[] = [];

  const createNamespace = async (unshare: readonly string[], addresses: Addresses): Promise<LabHost> => {
    // Detached, so that after Ctrl-C the network outlives the processes that still shut down over it.
    const holder = spawn('env', [...unshare, '--net', 'sh', '-c', 'echo && exec cat'], {
      detached: true,
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    holders.push(holder);
    await once(holder.stdout, 'readable');
    const { pid } = holder;
    if (pid === undefined || holder.stdout.read() === null) throw new Error('cannot create another network namespace');
    const enter = ['--target', String(pid), ...mode.enter, '--net', ...WITH_SBIN];
    const run: LabHost['run'] = (command, input = '') =>
      execFileSync('nsenter', [...enter, ...command], { input, encoding: 'utf8', stdio: 'pipe' });
    return { pid, ...addresses, inside: ['nsenter', ...enter], run };
  };

  const hub = await createNamespace(['unshare', ...mode.unshare], addressesOf(0, 1));
  // Without a fixed MAC address, a bridge takes that of a port and changes it when a port is added.
  ip(hub, 'link add switch address 02:77:00:00:00:01 type bridge mcast_snooping 0', ...bringUp('switch', hub));

  return {
    hub,
    async addHost() {
      const index = holders.length + 1;
      const host = await createNamespace([...hub.inside, 'unshare'], addressesOf(0, index));
      ip(hub, `link add port${index} up master switch type veth peer name eth0 netns ${host.pid}`);
      ip(host, ...bringUp('eth0', host));
      return host;
    },
    async addContainer(host) {
      const gateway = addressesOf(holders.length, 1);
      const container = await createNamespace([...hub.inside, 'unshare'], addressesOf(holders.length, 2));
      ip(host, `link add docker0 type veth peer name eth0 netns ${container.pid}`, ...bringUp('docker0', gateway));
      ip(container, ...bringUp('eth0', container), `route add default via ${gateway.address}`);
      host.run(['tee', '/proc/sys/net/ipv4/ip_forward'], '1');
      return container;
    },
    addUnconnectedHost: (addresses) => createNamespace([...hub.inside, 'unshare'], addresses),
    close() {
      for (const holder of holders) holder.stdin?.end();
    },
  };
}
