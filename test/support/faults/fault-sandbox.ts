// Injects the example of one fault type and prints the host state before, during and after. Runs as PID 1 in dedicated
// network, mount and PID namespaces. The fault is injected once for each trial, with a new executor and a new mixer.
//
// The host provides what the examples refer to: a `mixer` process in its own cgroups under libfaketime, a disk at
// /srv/recordings, a `switch-off` command, a `redis` proxy and a peer in zone b. It also has unrelated firewall rules.

import { execFileSync, execSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, globSync, mkdirSync, readdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { openHostFaultExecutor } from '../../../node/app/faults/host-faults.ts';
import { openHostProxies } from '../../../node/app/faults/host-proxies.ts';
import type { FaultOutcome } from '../../../node/core/fault-injection.ts';
import type { FaultExecutor } from '../../../node/faults/scheduler/fault-executor.ts';
import { allPids, findProcesses, isProcessStopped, readTextOrEmpty, trySignal } from '../../../node/faults/scout/processes.ts';
import { loadFaultTypes } from '../../../node/runtime/registry/fault-registry.ts';
import { until } from '../until.ts';
import { faultOf, inject, scoutFileOf } from './fault-harness.ts';

/** During the fault, the host is `busy` or `idle`, or the fault is `removed` by a shell command. */
export interface FaultTrial {
  readonly mode: 'busy' | 'idle' | 'removed';
  readonly removal?: string;
}

export interface FaultSandboxResult {
  readonly outcomes: readonly FaultOutcome[];
  readonly before: Record<string, unknown>;
  readonly during: Record<string, unknown>;
  readonly after: Record<string, unknown>;
  readonly journal: readonly string[];
}

/** Short enough for a memory leak to grow measurably. */
const FAULT_MS = 30_000;

if (process.pid !== 1) throw new Error('must run as PID 1 in dedicated namespaces');
const [name = '', cgroup = '', trialsJson = ''] = process.argv.slice(2);
const sh = (script: string): string => execSync(`set -e; ${script}`, { encoding: 'utf8' });

sh(`mount -t tmpfs -o size=32m stage /srv; cd /srv; mkdir recordings; truncate -s 16M disk; mkfs.ext4 -q disk; mount -o loop disk recordings
  echo theirs > recordings/call.wav; echo +0 > clock; sync -f recordings
  ip link set lo up; ip link add v0 type veth peer name v1; ip address add 10.77.0.1/24 dev v0; ip link set v0 addrgenmode none; ip link set v1 addrgenmode none
  ip link set v0 up; ip link set v1 up; ip route add 192.0.2.0/24 dev v0
  nft 'add table inet theirs; add chain inet theirs in { type filter hook input priority 0; }; add rule inet theirs in tcp dport 9 drop'`);

const isUnified = existsSync('/sys/fs/cgroup/cgroup.controllers');
const folders = (isUnified ? [''] : ['/cpu', '/memory', '/blkio']).map((controller) => `/sys/fs/cgroup${controller}${cgroup}`);
const inCgroups = (pattern: string): string[] => folders.flatMap((folder) => globSync(`${folder}/${pattern}`).sort().map(readTextOrEmpty));
const fakeTimePrefix = `env LD_PRELOAD=${globSync('/usr/lib/*/faketime/libfaketime.so.1')[0]} FAKETIME_TIMESTAMP_FILE=/srv/clock FAKETIME_NO_CACHE=1`;
sh('mount -t tmpfs stage /dev/shm');
writeFileSync('/srv/start', `${folders.map((folder) => `echo $$ > ${folder}/cgroup.procs`).join('\n')}\nexec ${fakeTimePrefix} sleep 600`);
const mixer = { cgroup, start: ['sh', '/srv/start'], clockFile: '/srv/clock' };
const commands = { 'switch-off': { run: ['touch', '/srv/recordings/off'], undo: ['rm', '-f', '/srv/recordings/off'] } };
const allow = { faults: 'all', processes: 'all', proxies: 'all', ports: 'all', peers: 'all', paths: ['/srv'], commands };
const file = scoutFileOf({ processes: { mixer }, proxies: { redis: { listen: 16379, upstream: '127.0.0.1:6379' } }, allow });
const store = createServer((socket) => socket.end('+OK\r\n')).listen(6379, '127.0.0.1');
const proxies = await openHostProxies(file, '/srv/journal', (message) => process.stderr.write(message));
const isUp = (): boolean => findProcesses({ comm: 'sleep' }).length > 0;

const state = () => ({
  rules: sh('nft -a list ruleset; tc -d qdisc show; ip -4 route'),
  files: readdirSync('/srv/recordings'),
  proxyFaults: globSync('/srv/journal/proxies/*').filter((path) => !path.endsWith('.hits')),
  isFull: sh('stat -f -c %a /srv/recordings') === '0\n',
  offset: readTextOrEmpty('/srv/clock'),
  hoursAhead: Math.abs(Math.round(Number(sh(`echo $(($(${fakeTimePrefix} date +%s) - $(date +%s)))`)) / 3600)),
  throttles: inCgroups('{io.max,blkio.throttle.*_device}'),
  members: inCgroups('cgroup.procs').map((pids) => pids.split('\n').length - 1),
  mixers: findProcesses(mixer).map((each) => [
    isProcessStopped(each),
    readTextOrEmpty(`/proc/${each.pid}/limits`),
    readTextOrEmpty(`/proc/${each.pid}/oom_score_adj`),
  ]),
});
const processes = (): string[] => allPids().flatMap((pid) => readTextOrEmpty(`/proc/${pid}/cmdline`) || []);

/** Sends packets to everything that the examples block, writes to the mixer's disk, and gives a hog time to work. */
function exercise(): void {
  const datagrams = ['10.77.0.2/9', '192.0.2.1/9', '127.0.0.1/53', '127.0.0.1/5060'].map((to) => `echo > /dev/udp/${to}`).join('; ');
  const joinCgroups = folders.map((folder) => `echo $$ > ${folder}/cgroup.procs`).join('; ');
  const write = 'dd if=/dev/zero of=/srv/recordings/probe bs=4096 count=1 oflag=direct; rm /srv/recordings/probe';
  const script = `for i in {1..200}; do ${datagrams}; done; timeout 0.3 bash -c ': > /dev/tcp/127.0.0.1/2181'; ${joinCgroups}; ${write}; sleep 0.3`;
  execFileSync('bash', ['-c', script], { stdio: 'ignore' });
}

async function runFault(executor: FaultExecutor, { mode, removal }: FaultTrial): Promise<FaultSandboxResult> {
  const type = (await loadFaultTypes()).get(name);
  const startMixer = () => spawn('sh', ['/srv/start'], { stdio: 'ignore' }).unref();
  startMixer();
  await until('the mixer runs', () => isUp() && readTextOrEmpty(`/proc/${findProcesses(mixer)[0]?.pid}/stat`).includes(') S '));
  const before = { ...state(), processes: processes() };
  const baseline = JSON.stringify(state());
  const isInstantaneous = type?.isInstantaneous?.(type.options.parse(type.example)) === true;
  const injection = inject(executor, faultOf(name, type?.example, isInstantaneous ? 0 : FAULT_MS));
  const first = await injection.first;
  let during = state();
  await until('the fault takes effect', () => {
    during = state();
    return first.is !== 'applied' || JSON.stringify(during) !== baseline;
  });
  if (mode === 'busy') exercise();
  if (mode === 'busy' && name === 'proxy') await once(connect(16379, '127.0.0.1').resume(), 'close');
  const hog = allPids().find((pid) => readTextOrEmpty(`/proc/${pid}/cmdline`).includes('\0hog\0'));
  if (mode === 'removed') sh(`mixer=${findProcesses({ comm: 'sleep' })[0]?.pid} hog=${hog}; ${removal}`);
  const last = await (mode === 'removed' ? injection.last : injection.heal());
  await executor.close();
  // Restart the process, as its supervisor would.
  if (isInstantaneous && !isUp()) startMixer();
  await until('the mixer runs', isUp);
  return { outcomes: [first, last], before, during, after: { ...state(), processes: processes() }, journal: globSync('/srv/journal/*.*') };
}

async function runTrial(trial: FaultTrial): Promise<FaultSandboxResult> {
  const executor = openHostFaultExecutor(file, '/srv/journal');
  for (const folder of folders) mkdirSync(folder);
  try {
    return await runFault(executor, trial);
  } finally {
    await executor.close();
    for (const each of findProcesses(mixer)) trySignal(each, 'SIGKILL');
    await until('the cgroups are empty', () => inCgroups('cgroup.procs').join('') === '' && !isUp());
    for (const folder of folders) rmdirSync(folder);
  }
}

try {
  const results: FaultSandboxResult[] = [];
  for (const trial of JSON.parse(trialsJson) as FaultTrial[]) results.push(await runTrial(trial));
  process.stdout.write(JSON.stringify(results));
} finally {
  store.close();
  if (proxies.ok) proxies.value.close();
}
