// Runs a real sshd on loopback for tests of the ssh provider. Its four addresses act as four hosts, with dedicated
// keys, known hosts and client configuration. The user's own SSH files are neither read nor changed.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findExecutable } from '../../../node/base/programs/find-executable.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { needsCapability } from '../prerequisites.ts';
import { until } from '../until.ts';

/** The hosts download the bundle with curl. */
export const sshd = needsCapability(() => (process.platform === 'linux' ? '' : 'needs Linux'), 'sshd', 'ssh', 'ssh-keygen', 'curl');
export const HOSTS = [1, 2, 3, 4].map((lastOctet) => `127.0.0.${lastOctet}`);

export interface SshHarness {
  readonly folder: string;
  readonly port: number;
  /** Writes a client configuration with the given key and known hosts file, and returns its path. */
  configWith(name: string, key?: string, knownHostsFile?: string): string;
  /** Returns what sshd has logged. */
  log(): string;
  close(): Promise<void>;
}

/** `settings` are lines of sshd_config, which take precedence. */
export async function startSshHarness(settings: readonly string[] = []): Promise<SshHarness> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-ssh-'));
  const port = await freePort();
  const key = (name: string): unknown => execFileSync('ssh-keygen', ['-q', '-t', 'ecdsa', '-N', '', '-f', join(folder, name)]);
  for (const name of ['host', 'user', 'stranger', 'restricted']) key(name);
  const publicKey = (name: string): string => readFileSync(join(folder, `${name}.pub`), 'utf8');
  writeFileSync(join(folder, 'authorized'), `${publicKey('user')}no-port-forwarding ${publicKey('restricted')}`);
  const hostKey = readFileSync(join(folder, 'host.pub'), 'utf8').split(' ').slice(0, 2).join(' ');
  writeFileSync(join(folder, 'known'), HOSTS.map((host) => `[${host}]:${port} ${hostKey}\n`).join(''));
  const lines = [
    ...settings,
    ...HOSTS.map((host) => `ListenAddress ${host}:${port}`),
    ...[`HostKey ${folder}/host`, `AuthorizedKeysFile ${folder}/authorized`, `PidFile ${folder}/sshd.pid`],
    // The test folder is under /tmp, which is world-writable.
    ...['StrictModes no', 'PasswordAuthentication no', 'KbdInteractiveAuthentication no', 'UsePAM no', 'PermitRootLogin prohibit-password'],
    'MaxStartups 100',
    // A test logs in hundreds of times. The user's shell startup files and post-quantum key exchange would take most of
    // its time, and OpenSSH computes P-256 faster than Curve25519.
    `SetEnv HOME=${folder}/home`,
    'KexAlgorithms ecdh-sha2-nistp256',
  ];
  mkdirSync(join(folder, 'home'));
  writeFileSync(join(folder, 'sshd_config'), `${lines.join('\n')}\n`);
  // Debian's sshd needs this folder, which its systemd unit normally creates.
  if (process.getuid?.() === 0) mkdirSync('/run/sshd', { recursive: true, mode: 0o755 });
  // sshd must be started with an absolute path.
  const server: ChildProcess = spawn(findExecutable('sshd') as string, ['-D', '-e', '-f', join(folder, 'sshd_config')], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let stderr = '';
  server.stderr?.setEncoding('utf8').on('data', (chunk: string) => {
    stderr += chunk;
  });
  await until('sshd is listening', async () => {
    if (server.exitCode !== null) throw new Error(`sshd exited: ${stderr}`);
    return stderr.includes(`Server listening on ${HOSTS[3]}`) || stderr.split('Server listening').length > HOSTS.length;
  });
  const configWith = (name: string, key = 'user', knownHostsFile = 'known'): string => {
    const path = join(folder, name);
    const lines = [
      `IdentityFile ${folder}/${key}`,
      'IdentitiesOnly yes',
      'IdentityAgent none',
      `UserKnownHostsFile ${folder}/${knownHostsFile}`,
    ];
    writeFileSync(path, `${[...lines, 'GlobalKnownHostsFile none', 'StrictHostKeyChecking yes'].join('\n')}\n`);
    chmodSync(path, 0o600);
    return path;
  };
  return {
    folder,
    port,
    configWith,
    log: () => stderr,
    async close() {
      server.kill('SIGTERM');
      // sshd removes its PID file on exit, and a folder that changes during removal is only partly removed.
      await until('sshd has exited', async () => server.exitCode !== null || server.signalCode !== null);
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
