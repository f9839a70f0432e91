// Runs a shell script on a host with the system's ssh client. The script is sent on standard input, so no secret
// appears in an argument list. The operator's ssh configuration, agent and known hosts apply; ssh never prompts
// (BatchMode) or shares connections, and an unresponsive host times out. Failures are classified by ssh's messages,
// which are always in English.

import { type ChildProcessWithoutNullStreams, type SpawnOptionsWithoutStdio, spawn } from 'node:child_process';
import { SURVIVES_HANGUP } from '../../../node/base/programs/hangup.ts';
import type { CloudError } from '../../cloud.ts';
import type { Host } from './inventory.ts';

export interface HostResult {
  /** The script's output lines, without their prefix. */
  readonly lines: readonly string[];
  readonly error: CloudError | null;
}

export type HostCall = (host: Host, script: string) => Promise<HostResult>;

/** Prefix of the script's output lines, which separates them from the output of login scripts. */
export const OUTPUT_PREFIX = 'quilt: ';

/** The longest script, graceful termination, takes 20 s, and a slow host needs as long again to log in. */
export const CALL_MS_MAX = 60_000;
const OUTPUT_BYTES_MAX = 1024 * 1024;
const SSH_OPTIONS = {
  BatchMode: 'yes',
  ControlMaster: 'no',
  ControlPath: 'none',
  ConnectTimeout: '10',
  ConnectionAttempts: '1',
  ServerAliveInterval: '5',
  ServerAliveCountMax: '3',
  ForwardAgent: 'no',
  ForwardX11: 'no',
  ClearAllForwardings: 'yes',
};

interface SessionOptions extends SpawnOptionsWithoutStdio {
  /** Options of ssh_config(5), which override the defaults above. */
  readonly sshOptions?: Readonly<Record<string, string>>;
  readonly sshFlags?: readonly string[];
}

/** Starts a shell on the host, which runs what is written to its standard input. */
export type OpenSession = (host: Host, options?: SessionOptions) => ChildProcessWithoutNullStreams;

export const sessionsWith =
  (configPath: string | undefined): OpenSession =>
  (host, { sshOptions = {}, sshFlags = [], ...options } = {}) => {
    const args = [...sshFlags, ...sshArguments(host, configPath, sshOptions)];
    const child = spawn('ssh', args, { ...SURVIVES_HANGUP, killSignal: 'SIGKILL', ...options });
    // The host closed the connection before reading everything. The exit code gives the reason.
    child.stdin.on('error', () => {});
    return child;
  };

/** Resolves when ssh has exited: to null if the script succeeded, and otherwise to the reason. */
export function outcomeOf(host: Host, child: ChildProcessWithoutNullStreams): Promise<CloudError | null> {
  let text = '';
  child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
    text = (text + chunk).slice(0, OUTPUT_BYTES_MAX);
  });
  return new Promise((resolve) => {
    child.on('error', (error) => resolve(sshMissingError(error)));
    child.on('close', (code) => resolve(code === 0 ? null : toSshError(host, code, text)));
  });
}

function sshArguments({ host, user, port }: Host, configPath: string | undefined, overrides: Readonly<Record<string, string>>): string[] {
  const options = Object.entries({ ...SSH_OPTIONS, ...overrides }).flatMap(([name, value]) => ['-o', `${name}=${value}`]);
  const config = configPath === undefined ? [] : ['-F', configPath];
  return [
    '-T',
    ...config,
    ...options,
    ...(port === null ? [] : ['-p', String(port)]),
    ...(user === null ? [] : ['-l', user]),
    '--',
    host,
    'sh -s',
  ];
}

export async function callHost(openSession: OpenSession, host: Host, script: string): Promise<HostResult> {
  const child = openSession(host, { timeout: CALL_MS_MAX });
  let text = '';
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    text = (text + chunk).slice(0, OUTPUT_BYTES_MAX);
  });
  child.stdin.end(script);
  const error = await outcomeOf(host, child);
  const lines = text.split('\n').filter((line) => line.startsWith(OUTPUT_PREFIX));
  return { lines: lines.map((line) => line.slice(OUTPUT_PREFIX.length)), error };
}

const sshMissingError = (error: Error): CloudError => ({
  code: 'QUILT_SSH_MISSING',
  message: `cannot start ssh: ${error.message}`,
  cause: 'invalid',
  hint: 'install the OpenSSH client (openssh-client)',
});

/** ssh exits with 255 for all its own failures. Any other code comes from the script. */
function toSshError(host: Host, code: number | null, text: string): CloudError {
  const { name } = host;
  const sshCommand = `ssh ${host.port === null ? '' : `-p ${host.port} `}${host.user === null ? '' : `${host.user}@`}${host.host}`;
  const detail = text.trim().split('\n').slice(-3).join(' ').slice(0, 500);
  const sshError = (kind: `QUILT_SSH_${string}`, cause: CloudError['cause'], message: string, hint: string): CloudError => ({
    code: kind,
    message: `${name}: ${message}`,
    hint,
    cause,
    ...(cause !== 'invalid' && { host: name }),
  });
  if (code === null)
    return sshError('QUILT_SSH_UNREACHABLE', 'unreachable', `no response within ${CALL_MS_MAX / 1000} s`, `try ${sshCommand}`);
  if (code !== 255)
    return sshError('QUILT_SSH_PROGRAM', 'vendor', `the script exited with code ${code}: ${detail}`, 'run quilt-swarm doctor --cloud ssh');
  if (/IDENTIFICATION HAS CHANGED/.test(text))
    return sshError(
      'QUILT_SSH_HOST_KEY',
      'credentials',
      'the host key has changed',
      `if the change is expected, run ssh-keygen -R, then ${sshCommand}`,
    );
  if (/Host key verification failed/.test(text))
    return sshError('QUILT_SSH_HOST_KEY', 'credentials', 'the host key is unknown', `connect once to verify it: ${sshCommand}`);
  if (/Permission denied/.test(text))
    return sshError(
      'QUILT_SSH_AUTH',
      'credentials',
      'the host accepted none of the keys',
      `load the key with ssh-add so that this works without a prompt: ${sshCommand}`,
    );
  if (/Bad (configuration|owner)|terminating, \d+ bad|Can't open user config/.test(text))
    return sshError('QUILT_SSH_CONFIG', 'invalid', detail, 'fix the ssh configuration file (QUILT_SSH_CONFIG, or ~/.ssh/config)');
  return sshError(
    'QUILT_SSH_UNREACHABLE',
    'unreachable',
    detail || 'no connection',
    `try ${sshCommand}, or remove the host from QUILT_SSH_HOSTS or --on`,
  );
}
