// Test prerequisites that a machine may lack. `needs` puts optional programs on the PATH of the test file
// (program-gate.ts). When one is missing, the test is skipped with the reason in its title; in CI, `needs` throws
// instead.
//
//   const sipp = needs('sipp');
//   describe.skipIf(sipp.isMissing)(sipp.title('exec supervises SIPp'), () => { ... });

import { isCi } from '../../node/adapters/environment.ts';
import { hasProcfs } from '../../node/base/programs/process-status.ts';
import { declarePrograms, isBare } from './program-gate.ts';

/** CI must have each of these. tools/install-counterparts.ts installs those that Debian does not always include. */
export type SystemProgram =
  | 'amqp-publish'
  | 'atop'
  | 'baresip'
  | 'busybox'
  | 'chromedriver'
  | 'chromium'
  | 'curl'
  | 'django-admin'
  | 'erl'
  | 'etcd'
  | 'faketime'
  | 'ffmpeg'
  | 'ffprobe'
  | 'git'
  | 'gitea'
  | 'haproxy'
  | 'install'
  | 'ip'
  | 'janus'
  | 'java'
  | 'jupyter-lab'
  | 'k6'
  | 'kamailio'
  | 'kube-apiserver'
  | 'kube-controller-manager'
  | 'kube-scheduler'
  | 'linphone-daemon'
  | 'mediamtx'
  | 'mediasoup-worker'
  | 'memcached'
  | 'mkfs.ext4'
  | 'moto_server'
  | 'nft'
  | 'nginx'
  | 'node-red'
  | 'nsenter'
  | 'openapi2postmanv2'
  | 'openssl'
  | 'podman'
  | 'postman-to-k6'
  | 'prometheus'
  | 'prometheus-node-exporter'
  | 'python3'
  | 'rabbitmq-server'
  | 'redis-cli'
  | 'redis-server'
  | 'runc'
  | 'setpriv'
  | 'sipp'
  | 'squid'
  | 'ssh'
  | 'ssh-keygen'
  | 'sshd'
  | 'swift-account-server'
  | 'swift-container-server'
  | 'swift-object-server'
  | 'swift-proxy-server'
  | 'systemd-nspawn'
  | 'tc'
  | 'tshark'
  | 'turnserver'
  | 'unshare';

export interface Prerequisite {
  isMissing: boolean;
  /** Why the test is skipped; empty when nothing is missing. */
  reason: string;
  /** The test's title, with the reason when there is one: the reporter shows it beside the skipped test. */
  title: (title: string) => string;
}

/** Returns the prerequisite for a list of missing programs. Throws in CI, so that the file's tests fail instead of being skipped. */
export function needOf(missing: readonly string[], isInCi: boolean): Prerequisite {
  const reason = missing.length === 0 ? '' : `${missing.join(' and ')} not found; npm run test:setup installs it`;
  if (reason !== '' && isInCi) throw new Error(`a part that this test needs is missing in CI: ${reason}`);
  return needFor(reason);
}

/** Skips for a reason that installing a package cannot fix. The test is skipped in CI as well. */
export const needFor = (reason: string): Prerequisite => ({
  isMissing: reason !== '',
  reason,
  title: (title) => (reason === '' ? title : `${title} (skipped: ${reason})`),
});

/** Either build of Chromium will do, and the product prefers the headless one. */
const programsOf = (part: SystemProgram): string[] => (part === 'chromium' ? ['chromium-headless-shell', 'chromium'] : [part]);

/** For Chromium and the TypeScript compiler, whose builds for Linux cannot start without /proc. Their builds for macOS can. */
export const procfsOnLinux: Prerequisite = needFor(process.platform === 'linux' && !hasProcfs() ? 'needs /proc on Linux' : '');

export function needs(...parts: SystemProgram[]): Prerequisite {
  if (parts.includes('chromium') && procfsOnLinux.isMissing) return procfsOnLinux;
  const missing = parts.filter((part) => declarePrograms(...programsOf(part)).length === programsOf(part).length);
  return needOf(missing, isCi() && !isBare);
}

/** For a counterpart that `npm run test:setup` installs outside the PATH. */
export const needsInstalled = (name: string, isInstalled: boolean): Prerequisite =>
  needOf(isInstalled && !isBare ? [] : [name], isCi() && !isBare);

/** Returns the first prerequisite that is missing, if any is. */
export const needsAll = (...prerequisites: Prerequisite[]): Prerequisite => prerequisites.find(({ isMissing }) => isMissing) ?? needFor('');

/** Requires programs and a machine capability. `probe` may use the programs, and returns why the test cannot run, or ''. */
export function needsCapability(probe: () => string, ...parts: SystemProgram[]): Prerequisite {
  const programs = needs(...parts);
  return programs.isMissing ? programs : needFor(probe());
}

export const needsRoot = (...parts: SystemProgram[]): Prerequisite =>
  needsCapability(() => (process.getuid?.() === 0 && !isBare ? '' : 'needs root'), ...parts);

export const linux: Prerequisite = needFor(hasProcfs() ? '' : 'needs Linux with /proc');
