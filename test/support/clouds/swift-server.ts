// Runs a real Swift with its S3 API from Debian's packages, as plain processes on loopback ports in a temporary folder.
// It is the strict S3 store of the tests: it checks signatures, Content-MD5 and the signed payload hash. Swift always
// reads /etc/swift/swift.conf, which the packages install.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '../../../tools/lab/ports.ts';
import { needsRoot, type Prerequisite } from '../prerequisites.ts';
import { until } from '../until.ts';

export interface SwiftServer {
  readonly url: string;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  close(): Promise<void>;
}

const SERVERS = ['account', 'container', 'object'] as const;
/** Debian's packages are installed for this interpreter, which may not be the first on the PATH. */
const DEBIAN_PYTHON = '/usr/bin/python3';
const PROGRAMS = ['setpriv', 'swift-proxy-server', ...SERVERS.map((name) => `swift-${name}-server` as const), 'memcached'] as const;

export const needSwift = (): Prerequisite => needsRoot(...PROGRAMS);

const serverConfig = (name: string, folder: string, port: number): string => `[DEFAULT]
bind_ip = 127.0.0.1
bind_port = ${port}
swift_dir = ${folder}
devices = ${folder}/disks
mount_check = false
disable_fallocate = true
workers = 0
user = root
[pipeline:main]
pipeline = ${name}-server
[app:${name}-server]
use = egg:swift#${name}
`;

/** Equivalent to `swift-ring-builder` (create 2 1 1, add, rebalance) for all rings, in one Python process. */
const RING_SCRIPT = `
import sys
from swift.common.ring import RingBuilder
for name, port in zip(sys.argv[1::2], sys.argv[2::2]):
    builder = RingBuilder(2, 1, 1)
    builder.add_dev({'region': 1, 'zone': 1, 'ip': '127.0.0.1', 'port': int(port), 'device': 'sdb1', 'weight': 1.0,
                     'replication_ip': '127.0.0.1', 'replication_port': int(port), 'meta': ''})
    builder.rebalance()
    builder.get_ring().save(name + '.ring.gz')
`;

const FILTERS = [
  'catch_errors',
  'gatekeeper',
  'healthcheck',
  'cache',
  'listing_formats',
  'bulk',
  's3api',
  'tempauth',
  'copy',
  'slo',
  'dlo',
];
const FILTER_NAMES: Readonly<Record<string, string>> = { cache: 'memcache' };

function proxyConfig(folder: string, port: number, memcachePort: number): string {
  const options: Readonly<Record<string, string>> = {
    cache: `memcache_servers = 127.0.0.1:${memcachePort}`,
    s3api: 'location = us-east-1',
    tempauth: 'user_test_tester = testing .admin',
  };
  const filters = FILTERS.map((name) => `[filter:${name}]\nuse = egg:swift#${FILTER_NAMES[name] ?? name}\n${options[name] ?? ''}\n`);
  const head = `[DEFAULT]\nbind_ip = 127.0.0.1\nbind_port = ${port}\nswift_dir = ${folder}\nworkers = 0\nuser = root\n`;
  const pipeline = `[pipeline:main]\npipeline = ${FILTERS.join(' ')} proxy-server\n`;
  return `${head}${pipeline}[app:proxy-server]\nuse = egg:swift#proxy\naccount_autocreate = true\n${filters.join('')}`;
}

export async function startSwift(): Promise<SwiftServer> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-swift-'));
  mkdirSync(join(folder, 'disks', 'sdb1'), { recursive: true });
  const started: ChildProcess[] = [];
  const log = openSync(join(folder, 'log'), 'a');
  const start = (program: string, ...args: string[]): void => {
    // The parent-death signal ensures that the servers exit with the test process.
    started.push(spawn('setpriv', ['--pdeathsig', 'KILL', program, ...args], { stdio: ['ignore', log, log], cwd: folder }));
  };
  const memcachePort = await freePort();
  start('memcached', '-l', '127.0.0.1', '-p', String(memcachePort), '-U', '0', '-u', 'root', '-m', '16');
  const rings: string[] = [];
  for (const name of SERVERS) {
    const port = await freePort();
    rings.push(name, String(port));
    writeFileSync(join(folder, `${name}.conf`), serverConfig(name, folder, port));
  }
  execFileSync(DEBIAN_PYTHON, ['-c', RING_SCRIPT, ...rings], { cwd: folder, stdio: 'pipe' });
  for (const name of SERVERS) start(`swift-${name}-server`, join(folder, `${name}.conf`));
  const proxyPort = await freePort();
  writeFileSync(join(folder, 'proxy.conf'), proxyConfig(folder, proxyPort, memcachePort));
  start('swift-proxy-server', join(folder, 'proxy.conf'));
  const url = `http://127.0.0.1:${proxyPort}`;
  const close = async (): Promise<void> => {
    const exits = started.map((child) => (child.exitCode === null ? new Promise((resolve) => child.once('exit', resolve)) : null));
    for (const child of started) child.kill('SIGKILL');
    await Promise.all(exits);
    rmSync(folder, { recursive: true, force: true });
  };
  const isResponding = async (): Promise<boolean> => {
    const exitedServer = started.find((child) => child.exitCode !== null);
    if (exitedServer !== undefined)
      throw new Error(`${exitedServer.spawnargs.join(' ')} ended: ${readFileSync(join(folder, 'log'), 'utf8').slice(-2000)}`);
    const headers = { 'x-auth-user': 'test:tester', 'x-auth-key': 'testing' };
    const auth = await fetch(`${url}/auth/v1.0`, { headers }).catch(() => null);
    const token = auth?.headers.get('x-auth-token') ?? null;
    if (token === null) return false;
    // Storing an object exercises all four servers.
    for (const path of ['', '/ready', '/ready/object']) {
      const method = path === '' ? 'GET' : 'PUT';
      const response = await fetch(`${url}/v1/AUTH_test${path}`, { method, headers: { 'x-auth-token': token } }).catch(() => null);
      if (response?.ok !== true) return false;
    }
    return true;
  };
  try {
    await until('Swift responds', isResponding, 100_000);
  } catch (error) {
    await close();
    throw error;
  }
  return { url, accessKeyId: 'test:tester', secretAccessKey: 'testing', close };
}
