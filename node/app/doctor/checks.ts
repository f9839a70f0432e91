// The components that `doctor` checks, one row each: the probe, the impact if it is missing, and the Debian package
// that provides it. Nothing runs without a required component, and a missing optional one disables a feature. Probes
// change nothing except for a temporary file. doctor.ts prints the findings and installs packages.

import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { wallNowMs, wallStepMs } from '../../adapters/clock.ts';
import { systemPath } from '../../adapters/environment.ts';
import { openFilesMax } from '../../adapters/open-files.ts';
import { probeStore } from '../../adapters/store-probe.ts';
import { findExecutable } from '../../base/programs/find-executable.ts';
import { findFreePort } from '../../base/programs/free-port.ts';
import { CHROMEDRIVER, CHROMIUM, type ExternalProgram, FFMPEG, SIPP } from '../../base/programs/known-programs.ts';
import { probeSetpriv } from '../../base/programs/setpriv.ts';
import { probeDriver } from '../../endpoints/browser/selenium/versions.ts';
import { connectionsPerWorker } from '../../plan/held-connections.ts';
import { portsPerAddress } from '../../protocols/tcp/source-addresses.ts';
import { machineCores, machineMemoryBytes } from '../../runtime/telemetry/machine-limits.ts';
import { fastPathChecks } from './fast-paths.ts';

export interface ProbeResult {
  isOk: boolean;
  /** A short description of what was found or what is wrong. */
  detail: string;
}

export interface DoctorCheck extends Omit<ExternalProgram, 'commands'> {
  isRequired?: boolean;
  /** The impact on the user if the component is missing. */
  cost: string;
  /** A conda-forge package with a program of the same name, for one that Debian lacks. */
  condaPackage?: string;
  /** Hint for a component that no package provides. */
  remedy?: string;
  /** Checked and installed only with --for-tests. Such a package may start a service, which ordinary users do not want. */
  isForTests?: boolean;
  probe: () => ProbeResult | Promise<ProbeResult>;
}

export type DoctorFinding = ProbeResult & Omit<DoctorCheck, 'probe' | 'isForTests'> & { isRequired: boolean };

const TESTED_NODE_MAJOR = 26;
/** Below this, a worker hits EMFILE before its core saturates at a few thousand connections. */
const OPEN_FILES_MIN = 4096;
/** On a busy machine, some programs take seconds to print their version, and must not be reported as missing. */
const PROBE_MS_MAX = 30_000;
const GIB_BYTES = 1024 ** 3;
/** With a clock earlier than this release, every ticket would appear not yet valid. */
const RELEASE_WALL_MS = Date.UTC(2026, 0, 1);
/** Debian keeps nft and servers off the PATH of ordinary users. Scouts and tests find them nevertheless. */
const ADMIN_PATH = '/usr/local/sbin:/usr/sbin:/sbin';

export const chromiumProgram = (): string => CHROMIUM.commands.find((command) => findExecutable(command) !== undefined) ?? 'chromium';

/** Checks that a program exists and prints a version. The exit code is ignored, because SIPp exits with 99 after `-v`. */
function probeProgram(name: string, versionFlag: string): ProbeResult {
  const path = findExecutable(name) ?? findExecutable(name, systemPath(ADMIN_PATH));
  if (path === undefined) return { isOk: false, detail: 'not found in PATH' };
  const result = spawnSync(path, [versionFlag], { encoding: 'utf8', timeout: PROBE_MS_MAX, stdio: ['ignore', 'pipe', 'pipe'] });
  const line = `${result.stdout}\n${result.stderr}`.split('\n').find((each) => /\d+\.\d+/.test(each));
  if (result.error !== undefined || line === undefined)
    return { isOk: false, detail: `${path} exists, but prints no version for ${versionFlag}` };
  return { isOk: true, detail: line.trim() };
}

function probeFile(path: string): ProbeResult {
  return existsSync(path) ? { isOk: true, detail: path } : { isOk: false, detail: `${path} does not exist` };
}

/** Not cached, because `doctor --install` probes again after installing. */
function probeParentDeathSignal(): ProbeResult {
  const setpriv = probeSetpriv();
  if (setpriv !== null) return { isOk: true, detail: `${setpriv} supports --pdeathsig` };
  return { isOk: false, detail: 'no setpriv that supports --pdeathsig was found (util-linux 2.33 or newer)' };
}

async function probeChromeDriver(): Promise<ProbeResult> {
  const { state, detail } = await probeDriver({});
  return { isOk: state === 'ok', detail };
}

function probeRuntime(): ProbeResult {
  const major = Number.parseInt(process.versions.node, 10);
  const note = major === TESTED_NODE_MAJOR ? '' : ` (releases are tested on Node ${TESTED_NODE_MAJOR})`;
  return { isOk: major >= TESTED_NODE_MAJOR, detail: `Node ${process.version} on ${process.platform} ${process.arch}${note}` };
}

/** The store's native addon is prebuilt. An unsupported platform fails here instead of at the first run. */
async function probeStoreAddon(): Promise<ProbeResult> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'quilt-doctor-'));
  const failure = await probeStore(folder.path);
  return { isOk: failure === undefined, detail: failure ?? 'a test database can be opened, written and closed' };
}

function probeOpenFiles(): ProbeResult {
  const limit = openFilesMax();
  if (limit === Number.POSITIVE_INFINITY) return { isOk: true, detail: 'no known limit' };
  const connections = connectionsPerWorker(limit).toLocaleString('en');
  const ports = `each address has ${portsPerAddress().toLocaleString('en')} ports per target`;
  return {
    isOk: limit >= OPEN_FILES_MIN,
    detail: `${limit} open files per process: a worker can hold ${connections} connections; ${ports}`,
  };
}

function probeMachine(): ProbeResult {
  const cores = machineCores();
  const freeBytes = process.availableMemory();
  const detail = `${cores} cores, ${(machineMemoryBytes() / GIB_BYTES).toFixed(1)} GiB memory, ${(freeBytes / GIB_BYTES).toFixed(1)} GiB free`;
  return { isOk: cores >= 2 && freeBytes >= GIB_BYTES / 2, detail };
}

function probeLoopback(): Promise<ProbeResult> {
  return findFreePort('tcp', '127.0.0.1').then(
    () => ({ isOk: true, detail: 'can listen on 127.0.0.1' }),
    (error) => ({ isOk: false, detail: error.message }),
  );
}

function probeRunFolder(): ProbeResult {
  try {
    using folder = mkdtempDisposableSync(join(process.cwd(), '.quilt-doctor-'));
    writeFileSync(join(folder.path, 'probe'), 'x'.repeat(4096));
    return { isOk: true, detail: 'the current folder is writable' };
  } catch (error) {
    return { isOk: false, detail: (error as Error).message };
  }
}

function probeClock(): ProbeResult {
  const isOk = wallNowMs() > RELEASE_WALL_MS && Math.abs(wallStepMs()) < 1000;
  return { isOk, detail: new Date(wallNowMs()).toISOString() };
}

const packagesOf = ({ commands: _, ...packages }: ExternalProgram): Omit<ExternalProgram, 'commands'> => packages;

interface TestProgram extends Pick<DoctorCheck, 'name' | 'cost'> {
  /** Defaults to the name. */
  readonly debianPackage?: string;
  readonly versionFlag?: string;
  /** If set, the check looks for this file instead of running the program. */
  readonly file?: string;
}

/** Returns the check of a program that only the tests need. */
function testProgram({ name, cost, debianPackage = name, versionFlag = '--version', file }: TestProgram): DoctorCheck {
  const probe = (): ProbeResult => (file === undefined ? probeProgram(name, versionFlag) : probeFile(file));
  return { name, isForTests: true, cost, debianPackage, probe };
}

export const doctorChecks: readonly DoctorCheck[] = [
  { name: 'runtime', isRequired: true, cost: 'nothing runs', remedy: `install Node ${TESTED_NODE_MAJOR}`, probe: probeRuntime },
  {
    name: 'store',
    isRequired: true,
    cost: 'nodes cannot store their log',
    remedy: 'npm ci, with install scripts allowed',
    probe: probeStoreAddon,
  },
  { name: 'loopback', isRequired: true, cost: 'no local swarm can form', remedy: 'bring up lo; allow local ports', probe: probeLoopback },
  {
    name: 'folder',
    isRequired: true,
    cost: 'run folders and reports cannot be written',
    remedy: 'change to a writable folder',
    probe: probeRunFolder,
  },
  {
    name: 'clock',
    cost: 'tickets look expired or not yet valid',
    remedy: 'set the clock and run an NTP client',
    probe: probeClock,
  },
  {
    name: 'open files',
    cost: 'a worker runs out of connections before it saturates its core',
    remedy: `ulimit -n ${OPEN_FILES_MIN * 16}`,
    probe: probeOpenFiles,
  },
  {
    name: 'machine',
    cost: 'the generator is short of CPU or memory, which taints its results',
    remedy: 'use at least two cores and 512 MiB of free memory',
    probe: probeMachine,
  },
  ...fastPathChecks,
  {
    name: 'setpriv',
    cost: 'after a node is killed with kill -9, its child processes run until they notice the closed pipe',
    debianPackage: 'util-linux',
    probe: probeParentDeathSignal,
  },
  {
    ...packagesOf(SIPP),
    cost: 'scenarios that supervise SIPp do not run, and their tests are skipped',
    probe: () => probeProgram('sipp', '-v'),
  },
  {
    ...packagesOf(FFMPEG),
    cost: 'received pictures are not checked, media files are not converted, and the tests of real streams are skipped',
    probe: () => probeProgram('ffmpeg', '-version'),
  },
  {
    name: 'kamailio',
    cost: 'the tests against a real SIP registrar and proxy are skipped',
    debianPackage: 'kamailio',
    probe: () => probeProgram('kamailio', '-v'),
  },
  {
    name: 'nft',
    cost: 'a scout cannot inject network faults on this host, and the tests with kernel packet loss are skipped',
    debianPackage: 'nftables',
    probe: () => probeProgram('nft', '--version'),
  },
  {
    name: 'tshark',
    cost: 'the tests that verify calls with an independent decoder are skipped',
    debianPackage: 'tshark',
    macInstallation: 'brew install wireshark',
    probe: () => probeProgram('tshark', '--version'),
  },
  {
    name: 'python3',
    cost: 'the example endpoint in Python does not run, and its test is skipped',
    debianPackage: 'python3',
    macInstallation: 'brew install python',
    probe: () => probeProgram('python3', '--version'),
  },
  {
    ...packagesOf(CHROMEDRIVER),
    cost: 'Selenium scripts do not run, and their tests are skipped',
    probe: probeChromeDriver,
  },
  testProgram({
    name: 'python3-selenium',
    file: '/usr/lib/python3/dist-packages/selenium',
    cost: 'the test of a Selenium script in Python is skipped',
  }),
  testProgram({
    name: 'chromium-headless-shell',
    cost: 'the console page tests use the slower chromium, or are skipped if that is missing too',
  }),
  {
    name: 'k6',
    isForTests: true,
    cost: 'the tests that run k6 scripts are skipped',
    condaPackage: 'k6',
    remedy: 'install k6, or install micromamba and run quilt-swarm doctor --for-tests --install',
    probe: () => probeProgram('k6', '--version'),
  },
  {
    name: 'kubernetes',
    isForTests: true,
    cost: 'the long tests against a Kubernetes control plane are skipped',
    // --install leaves it out, because it is several hundred megabytes large.
    remedy: 'run npm run test:setup in the repository',
    probe: () =>
      findExecutable('etcd') === undefined ? { isOk: false, detail: 'no etcd in PATH' } : probeProgram('kube-apiserver', '--version'),
  },
  testProgram({ name: 'prometheus', cost: 'the test of --metrics-listen and --out prometheus-rw against a real Prometheus is skipped' }),
  testProgram({ name: 'curl', cost: 'the tests of launches, and of the examples that use curl, are skipped' }),
  testProgram({ name: 'git', cost: 'the tests that bundle a revision of a repository are skipped' }),
  testProgram({ name: 'openssl', versionFlag: 'version', cost: 'the test of client certificates is skipped' }),
  testProgram({ name: 'nginx', versionFlag: '-v', cost: 'the tests of viewers against a real web server are skipped' }),
  testProgram({ name: 'janus', cost: 'the tests of WebRTC against a real media server are skipped' }),
  testProgram({ name: 'turnserver', debianPackage: 'coturn', cost: 'the tests of WebRTC through a real TURN server are skipped' }),
  testProgram({ name: 'baresip', debianPackage: 'baresip-core', versionFlag: '-h', cost: 'the tests against softphones are skipped' }),
  testProgram({
    name: 'linphone',
    debianPackage: 'linphone-cli',
    file: '/usr/bin/linphone-daemon',
    cost: 'the tests against softphones are skipped',
  }),
  testProgram({
    name: 'sshd',
    debianPackage: 'openssh-server openssh-client',
    file: '/usr/sbin/sshd',
    cost: 'the tests of launches over ssh are skipped',
  }),
  testProgram({ name: 'debootstrap', cost: 'the tests that boot machines are skipped' }),
  testProgram({
    name: 'systemd-nspawn',
    debianPackage: 'systemd-container',
    file: '/usr/bin/systemd-nspawn',
    cost: 'the tests that boot machines are skipped',
  }),
  testProgram({ name: 'ip', debianPackage: 'iproute2', versionFlag: '-V', cost: 'the test of a swarm over several networks is skipped' }),
  testProgram({ name: 'tc', debianPackage: 'iproute2', versionFlag: '-V', cost: 'the tests of network delay faults are skipped' }),
  testProgram({
    name: 'mkfs.ext4',
    debianPackage: 'e2fsprogs',
    versionFlag: '-V',
    cost: 'the tests that apply every fault type are skipped',
  }),
  testProgram({ name: 'faketime', cost: 'the test of a stepped clock is skipped' }),
];

/** Probes every component, in table order. */
export async function runDoctorChecks(includesTests = false): Promise<DoctorFinding[]> {
  const findings: DoctorFinding[] = [];
  for (const { name, isRequired = false, probe, isForTests = false, ...check } of doctorChecks)
    if (includesTests || !isForTests) findings.push({ name, isRequired, ...check, ...(await probe()) });
  return findings;
}
