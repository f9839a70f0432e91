// Real services for `fault-safety`, each with a client that writes numbers and reads them back. Redis and PostgreSQL are
// configured so that only a clean shutdown keeps their data, and so that the shutdown takes long enough to be interrupted.

import { execFileSync } from 'node:child_process';
import { chmodSync, globSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';

export interface Service {
  /** The name of its processes. */
  readonly comm: string;
  /** Prepares a folder and returns the command that starts the service, which writes its PID to `pidFile` there. */
  install(folder: string, port: number, sharedFolder: string): string[];
  readonly pidFile: string;
  /** Resolves to whether the service acknowledged the write. */
  write(port: number, value: number): Promise<boolean>;
  read(port: number, folder: string): Promise<number[]>;
}

const RESPONSE_MS_MAX = 5000;
/** PostgreSQL refuses to run as root. */
const AS_NOBODY = ['runuser', '-u', 'nobody', '--'];

/** Sends a request on a new connection, and returns all that arrives until the service closes it. */
function exchange(port: number, request: string | Buffer): Promise<string> {
  return new Promise((resolve) => {
    let response = '';
    const socket = connect(port, '127.0.0.1').setEncoding('latin1');
    socket.setTimeout(RESPONSE_MS_MAX, () => socket.destroy()).write(request);
    socket.on('data', (text: string) => (response += text));
    socket.on('error', () => undefined).on('close', () => resolve(response));
  });
}

const valuesIn = (text: string): number[] => [...text.matchAll(/value-(\d+)\./g)].map(([, digits]) => Number(digits));

const redis: Service = {
  comm: 'redis-server',
  pidFile: 'pid',
  install: (folder, port) => [
    ...['redis-server', '--bind', '127.0.0.1', '--port', String(port), '--dir', folder, '--pidfile', join(folder, 'pid')],
    ...['--save', '3600 1', '--rdb-key-save-delay', '1500000', '--logfile', join(folder, 'log')],
  ],
  write: async (port, value) => /^:\d+/.test(await exchange(port, `RPUSH writes value-${value}.\r\nQUIT\r\n`)),
  read: async (port) => valuesIn(await exchange(port, 'LRANGE writes 0 -1\r\nQUIT\r\n')),
};

export const postgresPrograms = (): string | undefined => globSync('/usr/lib/postgresql/*/bin/initdb')[0]?.replace(/\/initdb$/, '');

/** Creates the database cluster that every trial copies. Crash recovery empties an unlogged table. */
export function createPostgresTemplate(sharedFolder: string): void {
  const folder = join(sharedFolder, 'postgres');
  chmodSync(sharedFolder, 0o711);
  execFileSync('install', ['-d', '-o', 'nobody', folder]);
  const run = (program: string, args: readonly string[], input = '') =>
    execFileSync('runuser', [...AS_NOBODY.slice(1), `${postgresPrograms()}/${program}`, ...args], { cwd: '/', input, stdio: 'pipe' });
  run('initdb', ['--no-sync', '--auth=trust', '--locale=C', '--wal-segsize=1', folder]);
  run('postgres', ['--single', '-F', '-D', folder, 'postgres'], 'create unlogged table writes (value text)\n');
}

/** Sends a startup message, a simple query and a termination (PostgreSQL's frontend protocol 3.0). */
function query(port: number, sql: string): Promise<string> {
  const message = (type: string, body: string): Buffer => {
    const bytes = Buffer.from(`${type}\0\0\0\0${body}`, 'latin1');
    bytes.writeUInt32BE(4 + body.length, type.length);
    return bytes;
  };
  const startup = message('', '\0\x03\0\0user\0nobody\0database\0postgres\0\0');
  return exchange(port, Buffer.concat([startup, message('Q', `${sql}\0`), message('X', '')]));
}

const postgres: Service = {
  comm: 'postgres',
  pidFile: 'postmaster.pid',
  install(folder, port, sharedFolder) {
    execFileSync('cp', ['-aT', join(sharedFolder, 'postgres'), folder]);
    const settings = ['listen_addresses=127.0.0.1', 'unix_socket_directories=', 'dynamic_shared_memory_type=sysv', 'autovacuum=off'];
    const flags = [...settings, 'shared_buffers=2MB', 'max_connections=20'].flatMap((setting) => ['-c', setting]);
    return [...AS_NOBODY, `${postgresPrograms()}/postgres`, '-D', folder, '-p', String(port), ...flags];
  },
  // The last statement's completion follows the commit. A shutdown waits for the open session.
  write: async (port, value) =>
    (await query(port, `select pg_sleep(0.4); insert into writes values ('value-${value}.')`)).includes('INSERT 0 1'),
  read: async (port) => valuesIn(await query(port, 'select value from writes')),
};

const nginx: Service = {
  comm: 'nginx',
  pidFile: 'pid',
  install(folder, port) {
    mkdirSync(join(folder, 'writes'));
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${kind};`).join(' ');
    const server = `server { listen 127.0.0.1:${port}; root writes; dav_methods PUT; }`;
    writeFileSync(
      join(folder, 'conf'),
      `user root; worker_processes 2; pid pid; events {} http { access_log off; ${temporary} ${server} }`,
    );
    return ['nginx', '-p', folder, '-c', 'conf', '-e', 'log'];
  },
  write: async (port, value) => /^HTTP\S+ 20[14]/.test(await exchange(port, `PUT /value-${value}. HTTP/1.0\r\nContent-Length: 1\r\n\r\nx`)),
  read: async (_, folder) => valuesIn(readdirSync(join(folder, 'writes')).join()),
};

export const SERVICES = { redis, postgres, nginx } as const;
export type ServiceName = keyof typeof SERVICES;
