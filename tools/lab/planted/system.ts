// The system of the benchmark `planted-causes`: HAProxy before three app servers, and a data host with PostgreSQL, Redis
// and RabbitMQ. The data host starts once. The apps and HAProxy restart for each run, as after a deployment. It needs root.

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, globSync, mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { dirname, join } from 'node:path';
import { findExecutable } from '../../../node/base/programs/find-executable.ts';
import { type Daemon, whenReady } from '../daemon.ts';
import { rabbitMqServer } from '../dependencies.ts';
import { limitOpenFiles } from '../file-limit.ts';
import { type LabHost, openNetwork } from '../network.ts';
import type { LabScout } from '../scouted-swarm.ts';
import { kill } from '../swarm-harness.ts';
import { type LimitedHost, limitHost } from './host.ts';
import {
  APP_PORT,
  APPS,
  type AppBugs,
  type AppName,
  BALANCER_ADDRESS,
  CREATE_TITLE_INDEX,
  DATABASE_METRICS,
  EXPORTER_PORT,
  type HostName,
  MEETING_COUNT,
} from './layout.ts';

const DATA_SERVICES = ['postgres', 'redis', 'rabbitmq'] as const;
export type ServiceName = AppName | (typeof DATA_SERVICES)[number] | 'haproxy' | 'exporter';

export interface PlantedSystem {
  /** The host of the swarm. HAProxy, which has no scout, listens on its loopback. */
  readonly generator: LabHost;
  readonly hosts: Readonly<Record<HostName, LimitedHost>>;
  readonly scouts: readonly LabScout[];
  /** Restarts the apps with empty logs. Their caches and Redis are either filled or empty. */
  deploy(caches: 'warm' | 'cold'): Promise<void>;
  hasServedRequests(): boolean;
  /** Replaces the bugs of an app until it restarts. */
  setBugs(app: AppName, bugs: AppBugs): void;
  /** Lets an app open only this many more files, until it restarts. */
  limitFiles(app: AppName, spareCount: number): void;
  /** Tells HAProxy whether to send requests to an app. */
  setInRotation(app: AppName, isInRotation: boolean): Promise<void>;
  sql(statement: string): void;
  signal(service: ServiceName, signal: NodeJS.Signals): void;
  /** Kills the service if it runs, starts it, and resolves when it is ready. */
  restart(service: ServiceName): Promise<void>;
}

interface Service {
  readonly host: LimitedHost;
  readonly command: readonly string[];
  /** What it prints when it is ready. */
  readonly ready: string;
}

/** PostgreSQL refuses to run as root. A change of the user clears the parent-death signal, so it is set again. */
const AS_NOBODY = ['setpriv', '--reuid=nobody', '--regid=nogroup', '--clear-groups', '--pdeathsig=KILL'];
const SCHEMA = `create table users as select id, 'user ' || id as name from generate_series(0, 999) id; alter table users add primary key (id);
  create table meetings as select id, 'Meeting ' || id as title from generate_series(0, ${MEETING_COUNT}) id;
  alter table meetings add primary key (id); ${CREATE_TITLE_INDEX}; analyze`;
const GAUGES = ['pool_busy', 'pool_max', 'pool_waiting', 'requests_active', 'heap_used_bytes'];
const COUNTERS = ['requests', 'cache_hits', 'cache_misses', 'messages_published', 'gc_pause_seconds'];
const START_MS_MAX = 60_000;
/** The generator has a cgroup for the sake of its CPU shares, and should not reach this limit. */
const GENERATOR_CORES = 4;

/** Creates a database cluster, and returns the command that serves it. */
function installPostgres(folder: string): string[] {
  const [initdb] = globSync('/usr/lib/postgresql/*/bin/initdb');
  if (initdb === undefined || ['haproxy', 'redis-server', 'rabbitmq-server'].some((name) => findExecutable(name) === undefined))
    throw new Error('the lab needs HAProxy, PostgreSQL, Redis and RabbitMQ; install them with npm run test:setup');
  execFileSync('install', ['-d', '-o', 'nobody', folder]);
  execFileSync('env', [...AS_NOBODY, initdb, '--no-sync', '--auth=trust', '--locale=C.UTF-8', folder], { cwd: '/', stdio: 'pipe' });
  writeFileSync(join(folder, 'pg_hba.conf'), 'host all all samenet trust\n');
  const settings = ['listen_addresses=*', 'unix_socket_directories=', 'fsync=off', 'max_parallel_workers_per_gather=0'];
  return [...AS_NOBODY, join(dirname(initdb), 'postgres'), '-D', folder, ...settings.flatMap((setting) => ['-c', setting])];
}

function installRabbitMq(folder: string): string[] {
  mkdirSync(folder);
  // Without busy waiting, an idle broker is cheap. Under systemd, the start script becomes the broker and keeps its PID.
  const erlangFlags = '+S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none';
  return ['env', 'RUNNING_UNDER_SYSTEMD=true', `RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=${erlangFlags}`, ...rabbitMqServer(folder)];
}

const adminSocketOf = (folder: string): string => join(folder, 'haproxy.sock');

function installHaproxy(folder: string, hosts: PlantedSystem['hosts']): string[] {
  const configFile = join(folder, 'haproxy.cfg');
  const lines = [
    ...['global', 'nbthread 1', 'maxconn 500', `stats socket ${adminSocketOf(folder)} level admin`],
    ...['listen apps', 'mode http', `bind ${BALANCER_ADDRESS}`, 'balance roundrobin'],
    ...['timeout connect 1s', 'timeout client 60s', 'timeout server 5s', 'unique-id-format %[uuid()]', 'unique-id-header X-Request-Id'],
    ...['http-after-response set-header X-Request-Id %ID', 'http-after-response set-header X-Served-By %s'],
    ...APPS.map((app) => `server ${app} ${hosts[app].address}:${APP_PORT} check`),
  ];
  writeFileSync(configFile, `${lines.join('\n')}\n`);
  return ['haproxy', '-db', '-V', '-f', configFile];
}

function scoutsOf(folder: string, hosts: PlantedSystem['hosts']): LabScout[] {
  const processOf = (service: ServiceName) => ({ pidFile: join(folder, `${service}.pid`) });
  const series = Object.fromEntries([...GAUGES.map((name) => [name, name]), ...COUNTERS.map((name) => [name, `${name}_total`])]);
  const appScouts = APPS.map((app) => {
    const exporters = { app: { url: `http://127.0.0.1:${APP_PORT}/metrics`, series } };
    const logs = { errors: { file: join(folder, `${app}.log`), match: ' (ERROR|WARN) ', upload: true } };
    return { on: hosts[app], labels: { host: app, role: 'app' }, file: { processes: { app: processOf(app) }, watch: { exporters, logs } } };
  });
  const processes = Object.fromEntries(DATA_SERVICES.map((service) => [service, processOf(service)]));
  const databaseSeries = Object.fromEntries(Object.keys(DATABASE_METRICS).map((name) => [name.replace(/_total$/, ''), name]));
  const exporters = { postgres: { url: `http://127.0.0.1:${EXPORTER_PORT}/metrics`, series: databaseSeries } };
  return [...appScouts, { on: hosts.data, labels: { host: 'data', role: 'data' }, file: { processes, watch: { exporters } } }];
}

async function startSystem(folder: string, generator: LimitedHost, hosts: PlantedSystem['hosts']): Promise<PlantedSystem> {
  const { data } = hosts;
  const logOf = (app: AppName): string => join(folder, `${app}.log`);
  const appService = (app: AppName): Service => ({
    host: hosts[app],
    command: [process.execPath, join(import.meta.dirname, 'app.ts'), app, data.address, logOf(app)],
    ready: 'is ready',
  });
  const services: Record<ServiceName, Service> = {
    app1: appService('app1'),
    app2: appService('app2'),
    app3: appService('app3'),
    postgres: { host: data, command: installPostgres(join(folder, 'postgres')), ready: 'ready to accept' },
    redis: { host: data, command: ['redis-server', '--protected-mode', 'no', '--save', '', '--dir', folder], ready: 'Ready to accept' },
    rabbitmq: { host: data, command: installRabbitMq(join(folder, 'rabbitmq')), ready: 'completed with' },
    exporter: { host: data, command: [process.execPath, join(import.meta.dirname, 'database-exporter.ts')], ready: 'is ready' },
    haproxy: { host: generator, command: installHaproxy(folder, hosts), ready: 'polling mechanism' },
  };
  const daemons = new Map<ServiceName, Daemon>();
  const signal: PlantedSystem['signal'] = (name, signalName) => {
    const daemon = daemons.get(name);
    if (daemon !== undefined) kill(daemon.pid, signalName);
  };
  const restart = async (name: ServiceName, ...args: string[]): Promise<void> => {
    signal(name, 'SIGKILL');
    await daemons.get(name)?.ended;
    const { host, command, ready } = services[name];
    const daemon = host.start([...command, ...args]);
    daemons.set(name, daemon);
    void daemon.ended.then(() => daemons.delete(name));
    writeFileSync(join(folder, `${name}.pid`), `${daemon.pid}\n`);
    await whenReady(daemon, () => daemon.output().includes(ready), START_MS_MAX);
  };
  const sql = (statement: string): void => void data.run(['psql', '-h', '127.0.0.1', '-U', 'nobody', '-d', 'postgres', '-c', statement]);

  // Erlang would otherwise start its port mapper as a daemon, which outlives an interrupted benchmark.
  data.start(['epmd']);
  await Promise.all(DATA_SERVICES.map((name) => restart(name)));
  sql(SCHEMA);
  await restart('exporter');
  return {
    generator,
    hosts,
    scouts: scoutsOf(folder, hosts),
    async deploy(caches) {
      data.run(['redis-cli', 'flushall']);
      for (const app of APPS) rmSync(logOf(app), { force: true });
      await Promise.all(APPS.map((app) => restart(app, caches)));
      await restart('haproxy');
    },
    hasServedRequests: () => APPS.some((app) => statSync(logOf(app)).size > 0),
    setBugs: (app, bugs) => daemons.get(app)?.type(JSON.stringify(bugs)),
    limitFiles: (app, spareCount) => limitOpenFiles(daemons.get(app)!.pid, spareCount),
    async setInRotation(app, isInRotation) {
      const command = `${isInRotation ? 'enable' : 'disable'} server apps/${app}\n`;
      await once(connect(adminSocketOf(folder)).end(command).resume(), 'close');
    },
    sql,
    signal,
    restart,
  };
}

/** Runs `work` with the system, whose files are in `folder`, and always stops it afterward. */
export async function withPlantedSystem<T>(folder: string, work: (system: PlantedSystem) => Promise<T>): Promise<T> {
  if (process.getuid?.() !== 0) throw new Error('the lab needs root, for its cgroups and the user of PostgreSQL');
  chmodSync(folder, 0o711);
  const network = await openNetwork();
  const opened: LimitedHost[] = [];
  const open = (name: string, host: LabHost): LimitedHost => {
    const limited = limitHost(host, name);
    opened.push(limited);
    return limited;
  };
  const add = async (name: HostName): Promise<LimitedHost> => open(name, await network.addHost());
  try {
    const hosts = { app1: await add('app1'), app2: await add('app2'), app3: await add('app3'), data: await add('data') };
    const generator = open('generator', network.hub);
    generator.limitCpu(GENERATOR_CORES);
    return await work(await startSystem(folder, generator, hosts));
  } finally {
    await Promise.all(opened.map((host) => host.close()));
    network.close();
  }
}
