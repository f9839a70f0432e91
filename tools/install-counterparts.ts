// `npm run test:setup`: installs every program that the tests run against, and exits with 1 if one is still missing.
// It installs those of `doctor --for-tests`, and the larger ones that only the long tests use. It needs Debian, root and
// micromamba. Several of the Debian packages start a service, so it is meant for a container or a CI machine.

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { isCi } from '../node/adapters/environment.ts';
import { err, out } from '../node/adapters/terminal.ts';
import { runDoctorChecks } from '../node/app/doctor/checks.ts';
import { INSTALL_FOLDER, installPackages, linkIntoPath, type Packages } from '../node/app/doctor/install.ts';
import { findExecutable } from '../node/base/programs/find-executable.ts';
import { ASTERISK_IMAGE, canRunAsterisk } from './lab/asterisk.ts';
import { baseDebian, missingForBoots } from './lab/boot/base.ts';
import { cachedDebian } from './lab/boot/debian.ts';
import { hasZooKeeper } from './lab/dependencies.ts';
import { hasWhepServer, WHEP_SERVER_PACKAGE } from './lab/janus/whep-server.ts';
import { hasKamailioWebSocket } from './lab/kamailio-modules.ts';
import { canRunVictoriaMetrics, VICTORIA_METRICS_IMAGE } from './lab/victoria-metrics.ts';

type Counterpart = Packages & {
  readonly programs: readonly string[];
  /** A name with an exact version. Such a program is too large, or too rarely used, for package.json. */
  readonly npmPackage?: string;
  /** The npm package whose `postinstall` script is needed. No other install script runs. */
  readonly postinstall?: string;
  /** For a package without an executable. */
  readonly isInstalled?: () => boolean;
};

const NPM_TIMEOUT_MS = 600_000;

/** Nobody packages the worker, so it is compiled with these packages. */
const MEDIASOUP: Counterpart = { programs: ['mediasoup-worker'], debianPackage: 'g++ libssl-dev libsrtp2-dev' };

const COUNTERPARTS: readonly Counterpart[] = [
  { programs: ['redis-server', 'redis-cli'], debianPackage: 'redis-server' },
  { programs: ['rabbitmq-server', 'amqp-publish'], debianPackage: 'rabbitmq-server amqp-tools' },
  { programs: ['ZooKeeper'], debianPackage: 'zookeeper', isInstalled: hasZooKeeper },
  { programs: ['haproxy'], debianPackage: 'haproxy' },
  { programs: ['squid'], debianPackage: 'squid' },
  { programs: ["Kamailio's WebSocket module"], debianPackage: 'kamailio-websocket-modules', isInstalled: hasKamailioWebSocket },
  { programs: ['pg_ctlcluster'], debianPackage: 'postgresql' },
  { programs: ['podman', 'runc', 'busybox'], debianPackage: 'podman runc busybox-static' },
  { programs: ['atop', 'prometheus-node-exporter'], debianPackage: 'atop prometheus-node-exporter' },
  {
    programs: ['swift-proxy-server', 'swift-account-server', 'swift-container-server', 'swift-object-server', 'memcached'],
    debianPackage: 'swift-proxy swift-account swift-container swift-object memcached',
  },
  { programs: ['mediamtx'], condaPackage: 'mediamtx=1.17' },
  { programs: ['etcd'], condaPackage: 'etcd' },
  { programs: ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'], condaPackage: 'kubernetes-server=1.34' },
  { programs: ['moto_server'], condaPackage: 'moto' },
  { programs: ['django-admin'], condaPackage: 'django=6.0.3' },
  { programs: ['gitea'], condaPackage: 'gitea=1.25.5' },
  { programs: ['jupyter-lab'], condaPackage: 'jupyterlab=4.6.4' },
  { programs: ['node-red'], npmPackage: 'node-red@4.1.18' },
  { programs: ['postman-to-k6'], npmPackage: '@apideck/postman-to-k6@1.13.0', postinstall: '@apideck/postman-to-k6' },
  { programs: ['openapi2postmanv2'], npmPackage: 'openapi-to-postmanv2@6.4.6' },
  { programs: ['janus-whep-server'], npmPackage: WHEP_SERVER_PACKAGE, isInstalled: hasWhepServer },
  MEDIASOUP,
];

async function findMissing(): Promise<Counterpart[]> {
  const failedChecks = (await runDoctorChecks(true)).filter(({ isOk }) => !isOk);
  const installable = failedChecks.filter(({ debianPackage, condaPackage }) => (debianPackage ?? condaPackage) !== undefined);
  return [
    ...installable.map((check) => ({ ...check, programs: [check.name] })),
    ...COUNTERPARTS.filter(
      ({ programs, isInstalled }) => !(isInstalled?.() ?? programs.every((name) => findExecutable(name) !== undefined)),
    ),
  ];
}

const npm = (...args: string[]): boolean => spawnSync('npm', args, { stdio: 'inherit', timeout: NPM_TIMEOUT_MS }).status === 0;

function installFromNpm(missing: readonly Counterpart[]): void {
  const prefix = join(INSTALL_FOLDER, 'npm');
  for (const { npmPackage, postinstall, programs, isInstalled } of missing) {
    if (npmPackage === undefined) continue;
    out(`installing ${npmPackage}`);
    if (!npm('install', '--global', '--prefix', prefix, '--ignore-scripts', '--no-audit', '--no-fund', npmPackage)) continue;
    const isBuilt = postinstall === undefined || npm('run', 'postinstall', '--prefix', join(prefix, 'lib/node_modules', postinstall));
    if (isBuilt && isInstalled === undefined) linkIntoPath(prefix, programs);
  }
}

async function buildMediasoup(): Promise<void> {
  out('compiling the mediasoup worker');
  const folder = join(INSTALL_FOLDER, 'mediasoup');
  const build = spawn(process.execPath, [join(import.meta.dirname, 'lab/mediasoup/build.ts'), folder], { stdio: 'inherit' });
  const [status] = await once(build, 'exit');
  if (status === 0) linkIntoPath(folder, MEDIASOUP.programs);
}

async function main(): Promise<number> {
  if (process.getuid?.() !== 0) {
    err('installing the test programs needs root; without them, their tests are skipped');
    return 1;
  }
  const missing = await findMissing();
  installPackages(missing, isCi());
  // The compiler works while the images are downloaded.
  const compiled = missing.includes(MEDIASOUP) ? buildMediasoup() : undefined;
  try {
    installFromNpm(missing);
    if (canRunAsterisk) cachedDebian(ASTERISK_IMAGE);
    if (canRunVictoriaMetrics) cachedDebian(VICTORIA_METRICS_IMAGE);
    if (missingForBoots() === '') baseDebian();
  } finally {
    await compiled;
  }
  const stillMissing = missing.length === 0 ? [] : await findMissing();
  for (const { programs } of stillMissing) out(`failed: could not install ${programs.join(', ')}`);
  if (stillMissing.length > 0) return 1;
  out('all test programs are installed');
  return 0;
}

process.exitCode = await main();
