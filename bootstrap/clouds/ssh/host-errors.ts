// Explains why a host cannot be used. Failures of ssh are classified by its messages, which are always in English.

import type { CloudError } from '../../cloud.ts';
import type { Host } from './inventory.ts';

export const FORWARDING_REFUSED = 'QUILT_SSH_FORWARDING';

const hostError = ({ name }: Host, code: `QUILT_SSH_${string}`, cause: CloudError['cause'], message: string, hint: string): CloudError => ({
  code,
  message: `${name}: ${message}`,
  hint,
  cause,
  ...(cause !== 'invalid' && { host: name }),
});

const sshCommandOf = ({ host, user, port }: Host): string =>
  `ssh ${port === null ? '' : `-p ${port} `}${user === null ? '' : `${user}@`}${host}`;

const lastLinesOf = (text: string): string => text.trim().split(/\r?\n/).slice(-3).join(' ').slice(0, 500);

export const sshMissingError = (error: Error): CloudError => ({
  code: 'QUILT_SSH_MISSING',
  message: `cannot start ssh: ${error.message}`,
  cause: 'invalid',
  hint: 'install the OpenSSH client (openssh-client)',
});

export const NO_SOCKET_FOLDER: CloudError = {
  code: FORWARDING_REFUSED,
  message: 'cannot forward ports, because no temporary folder can hold the control socket of ssh',
  hint: 'set TMPDIR to a writable folder with a short path',
  cause: 'invalid',
};

export const unreachableError = (host: Host, message: string): CloudError =>
  hostError(
    host,
    'QUILT_SSH_UNREACHABLE',
    'unreachable',
    message,
    `try ${sshCommandOf(host)}, or remove the host from QUILT_SSH_HOSTS or --on`,
  );

export const scriptError = (host: Host, code: number, text: string): CloudError =>
  hostError(
    host,
    'QUILT_SSH_PROGRAM',
    'vendor',
    `the script exited with code ${code}: ${lastLinesOf(text)}`,
    `check the host's login shell and programs with ${sshCommandOf(host)}`,
  );

/** The server chooses a free port for port 0, so it can refuse that one only by policy. */
export const forwardingError = ({ name }: Host, hostPort: number): CloudError => ({
  code: FORWARDING_REFUSED,
  message: `${name} cannot connect to this machine, and its sshd ${hostPort === 0 ? 'forbids port forwarding' : `refused to forward port ${hostPort}`}`,
  hint:
    hostPort === 0
      ? 'set AllowTcpForwarding yes in its sshd_config and allow port-forwarding for the key, or pass --host with an address at which the host reaches this machine'
      : 'try again, which selects other ports',
  cause: 'permission',
  host: name,
});

/** Whether a server accepted the connection and then closed it. ssh also reports a closed connection after its jump host has failed. */
export const isDroppedLogin = (text: string): boolean =>
  /Connection (closed|reset) by/.test(text) && !/forwarding failed|connect to host|Could not resolve|timed out/.test(text);

const NO_SHELL_HINT = 'check its login shell, and remove ForkAfterAuthentication, StdinNull and SessionType from its ssh configuration';

/** `exit` is an exit code or a signal. ssh exits with 255 for all its own failures, and any other code comes from the host's shell. */
export function toSshError(host: Host, exit: number | string, text: string): CloudError {
  const sshCommand = sshCommandOf(host);
  const detail = lastLinesOf(text);
  if (typeof exit === 'string') return unreachableError(host, `ssh was ended by ${exit}`);
  const isSilentExit = exit === 0 || (exit !== 255 && detail === '');
  if (isSilentExit) return hostError(host, 'QUILT_SSH_CONFIG', 'vendor', 'ssh ended without running a script', NO_SHELL_HINT);
  if (exit !== 255) return scriptError(host, exit, text);
  // ssh has no name for a peer behind a jump host, and prints this if the jump ends before that peer has responded.
  const hasJumpFailed = /kex_exchange_identification.*UNKNOWN port 65535/s.test(text);
  const ofJumpHost = hasJumpFailed ? ` (at its jump host: ${text.trim().split(/\r?\n/).at(-3) ?? 'no message'})` : '';
  const loginError = (code: `QUILT_SSH_${string}`, message: string, advice: string): CloudError =>
    hostError(host, code, 'credentials', `${message}${ofJumpHost}`, `${advice} ${sshCommand}`);
  if (/IDENTIFICATION HAS CHANGED/.test(text))
    return loginError('QUILT_SSH_HOST_KEY', 'the host key has changed', 'if the change is expected, run ssh-keygen -R, then');
  if (/Host key verification failed/.test(text))
    return loginError('QUILT_SSH_HOST_KEY', 'the host key is unknown', 'connect once to verify it:');
  if (/Permission denied/.test(text))
    return loginError(
      'QUILT_SSH_AUTH',
      'the host accepted none of the keys',
      'load the key with ssh-add so that this works without a prompt:',
    );
  if (/Bad (configuration|owner)|terminating, \d+ bad|Can't open user config/.test(text))
    return hostError(host, 'QUILT_SSH_CONFIG', 'invalid', detail, 'fix the ssh configuration file (QUILT_SSH_CONFIG, or ~/.ssh/config)');
  return unreachableError(host, hasJumpFailed ? `its jump host did not connect to it: ${detail}` : detail || 'no connection');
}
