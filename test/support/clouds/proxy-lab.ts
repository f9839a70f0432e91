// A company network in three network namespaces, none of which has a way out of this machine. The laptop can reach
// nothing but Squid, which has Debian's rules. The internet holds Squid and the test's servers. The cloud owns all
// public addresses of the mock EC2, and runs the boot scripts of its instances.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { CloudLaunchRequest } from '../../../bootstrap/cloud.ts';
import { type LocalInstance, signalLocalInstance, startLocalInstance } from '../../../bootstrap/clouds/local/instance.ts';
import { BOOT_FOLDER } from '../../../bootstrap/kill-timer.ts';
import { shellJoin } from '../../../node/base/shell-quote.ts';
import { type Daemon, startDaemon, whenReady } from '../../../tools/lab/daemon.ts';
import type { Region } from './ec2-region.ts';
import { text } from './ec2-wire.ts';

export const PROXY = '10.92.0.1:3128';
export const SERVER_ADDRESS = '203.0.113.1';
/** Only Squid can resolve these. */
export const SERVER_NAMES = ['ec2.test', 'sso.test', 'sts.test', 'hooks.test'];

type Variables = Readonly<Record<string, string>>;

const [LAPTOP, INTERNET, CLOUD] = ['laptop', 'internet', 'cloud'].map((name) => `q${process.pid}${name}`) as [string, string, string];
const ip = (line: string, input = ''): unknown => execFileSync('ip', line.split(' '), { input });
const inside = (namespace: string, variables: Variables = {}): string[] => [
  ...['netns', 'exec', namespace, 'env'],
  ...Object.entries(variables).map((entry) => entry.join('=')),
];

/** The namespaces, and whatever the other functions start, last until the end of the test. */
export function createNetworks(): void {
  for (const namespace of [INTERNET, LAPTOP, CLOUD]) {
    ip(`netns add ${namespace}`);
    onTestFinished(() => void ip(`netns delete ${namespace}`));
    ip(`-n ${namespace} link set lo up`);
  }
  for (const [index, namespace] of [LAPTOP, CLOUD].entries()) {
    ip(`link add v${index} netns ${INTERNET} type veth peer name v${index} netns ${namespace}`);
    for (const [side, owner] of [INTERNET, namespace].entries()) {
      ip(`-n ${owner} address add 10.92.${index}.${side + 1}/24 dev v${index}`);
      ip(`-n ${owner} link set v${index} up`);
    }
  }
  ip(`-n ${INTERNET} address add ${SERVER_ADDRESS}/32 dev lo`);
  ip(`-n ${INTERNET} route add 198.51.0.0/16 via 10.92.1.2`);
  ip(`-n ${CLOUD} route add local 198.51.0.0/16 dev lo`);
  ip(`-n ${CLOUD} route add ${SERVER_ADDRESS} via 10.92.1.1`);
  const rules = ['type filter hook prerouting priority 0', 'ip daddr 10.92.0.1 tcp dport 3128 accept', 'iifname v0 drop'];
  ip(`netns exec ${INTERNET} nft -f -`, `table inet company {\nchain firewall {\n${rules.join(';\n')}\n}\n}`);
}

/** Afterward, the firewall drops the laptop's direct connections silently. Before, they fail at once. */
export const addDefaultRoute = (): unknown => ip(`-n ${LAPTOP} route add default via 10.92.0.1`);

/** Returns a function that reads the access log. */
export async function startSquid(): Promise<() => string> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-squid-'));
  // Squid runs as its own user.
  chmodSync(folder, 0o777);
  writeFileSync(join(folder, 'hosts'), `${SERVER_ADDRESS} ${SERVER_NAMES.join(' ')}\n`);
  const lines = [
    // Debian leaves it to the administrator to admit the local network.
    readFileSync('/etc/squid/squid.conf', 'utf8').replace(/^# ?(http_access allow localnet)$/m, '$1'),
    ...[`access_log stdio:${folder}/access.log`, `cache_log ${folder}/cache.log`, `hosts_file ${folder}/hosts`, 'pid_filename none'],
    ...['dns_nameservers 127.0.0.1', 'visible_hostname proxy.test', 'pinger_enable off', 'shutdown_lifetime 0 seconds'],
  ];
  writeFileSync(join(folder, 'squid.conf'), `${lines.join('\n')}\n`);
  const squid = startDaemon('ip', [...inside(INTERNET), 'squid', '-N', '-d1', '-n', INTERNET, '-f', join(folder, 'squid.conf')]);
  onTestFinished(() => squid.stop().then(() => rmSync(folder, { recursive: true })));
  await whenReady(squid, () => squid.output().includes('Accepting HTTP'));
  return () => readFileSync(join(folder, 'access.log'), 'utf8');
}

/** A socket stays in the namespace that created it, so a child process can hand one to a server of this process. */
export async function listenOnInternet(server: Server, port: number): Promise<void> {
  const script = `const server = net.createServer().listen(${port}, '${SERVER_ADDRESS}', () => process.send('', server))`;
  const child = spawn('ip', [...inside(INTERNET), process.execPath, '-e', script], { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
  const [, listener] = await once(child, 'message');
  child.kill();
  await Promise.all([once(child, 'exit'), once(server.listen(listener), 'listening')]);
  onTestFinished(() => void server.close());
}

/** The program gets only the given variables. */
export function startOnLaptop(args: readonly string[], variables: Variables, folder: string): Daemon {
  const daemon = startDaemon('ip', [...inside(LAPTOP, variables).toSpliced(4, 0, '-i'), process.execPath, ...args], folder);
  onTestFinished(daemon.stop);
  return daemon;
}

/** Runs each boot script as a local instance, whose `poweroff` ends only its own processes. The instances share their ports. */
export function bootInCloud(region: Region, folder: string, variables: Variables): void {
  const instances = new Map<string, LocalInstance>();
  region.host = {
    start({ id, request }) {
      const config = JSON.parse(Buffer.from(text(request, 'UserData'), 'base64').toString().replace('#cloud-config', ''));
      const script = config.write_files[0].content.replaceAll(BOOT_FOLDER, 'machine').replaceAll('/dev/console', '/dev/null');
      const userData = `exec ${shellJoin('ip', ...inside(CLOUD, variables), 'sh', '-c', script)}`;
      instances.set(id, startLocalInstance(folder, id, { userData, machineTypes: [] } as unknown as CloudLaunchRequest, process.env.PATH));
    },
    end: ({ id }) => signalLocalInstance(instances.get(id)!, 'SIGKILL'),
  };
  const shutdownWatch = setInterval(() => {
    for (const instance of region.alive()) if (!instances.get(instance.id)?.isAlive()) region.end(instance);
  }, 200);
  onTestFinished(() => {
    clearInterval(shutdownWatch);
    for (const instance of instances.values()) signalLocalInstance(instance, 'SIGKILL');
  });
}
