// Opens remote port forwards (`ssh -R`) for hosts that cannot connect to this computer. Each host has one session, which
// is reopened when it breaks. The session's shell reads from this process, so it ends even if the launcher is killed.

import type { Socket } from 'node:net';
import type { CloudComponents, CloudError, PortForward } from '../../cloud.ts';
import { CALL_MS_MAX, type OpenSession, OUTPUT_PREFIX, outcomeOf } from './host-call.ts';
import { replaceSessionCommands } from './host-scripts.ts';
import type { Host } from './inventory.ts';

const REOPEN_MS = 2_000;
const READY_LINE = `${OUTPUT_PREFIX}ready`;
const READY = new RegExp(`${READY_LINE} (.*)\n`);
const REFUSAL = /remote port forwarding failed for listen port (\d+)/g;
/**
 * ClearAllForwardings would also clear the command line's. The forwards of the user's configuration are therefore tried
 * too, and their failure must not end the session. ssh logs a refusal at the level INFO.
 */
const SSH_OPTIONS = { ClearAllForwardings: 'no', ExitOnForwardFailure: 'no', LogLevel: 'INFO' };

export interface HostForwards {
  /** Resolves to an error if the host's sshd forbids forwarding. An unreachable host gives null, because other calls report that. */
  check(host: Host, launcherPort: number): Promise<CloudError | null>;
  /** Resolves when the ports are open. They stay so until `close` is called with the same key. */
  open(host: Host, key: string, ports: readonly PortForward[]): Promise<CloudError | null>;
  close(host: Host, key: string): void;
}

const REFUSED = 'QUILT_SSH_FORWARDING';

/** The server chooses a free port for port 0, so it can refuse that one only by policy. */
const refusedError = ({ name }: Host, hostPort: number): CloudError => ({
  code: REFUSED,
  message: `${name} cannot connect to this machine, and its sshd ${hostPort === 0 ? 'forbids port forwarding' : `refused to forward port ${hostPort}`}`,
  hint:
    hostPort === 0
      ? 'set AllowTcpForwarding yes in its sshd_config and allow port-forwarding for the key, or pass --host with an address at which the host reaches this machine'
      : 'try again, which selects other ports',
  cause: 'permission',
  host: name,
});

interface Session {
  /** Resolves to null once the forwards are open, and otherwise to the reason. */
  readonly opened: Promise<CloudError | null>;
  /** Resolves to the identity of the last session that got the ports, which the host may still take for alive. */
  readonly ended: Promise<string>;
}

function startSession(openSession: OpenSession, host: Host, ports: readonly PortForward[], signal: AbortSignal, stale = ''): Session {
  const sshFlags = ports.flatMap(({ hostPort, launcherPort }) => ['-R', `127.0.0.1:${hostPort}:127.0.0.1:${launcherPort}`]);
  // In a process group of its own, ssh does not receive the Ctrl-C that begins the drain.
  const child = openSession(host, { sshOptions: SSH_OPTIONS, sshFlags, detached: true, signal });
  const ended = outcomeOf(host, child);
  const ready = Promise.withResolvers<CloudError | null>();
  const stderr = child.stderr as Socket;
  let text = '';
  let holder = stale;
  const onText = (chunk: string): void => {
    text += chunk;
    const identity = READY.exec(text)?.[1];
    if (identity === undefined) return;
    stderr.off('data', onText).setTimeout(0);
    const refusedPorts = [...text.matchAll(REFUSAL)].map(([, port]) => Number(port));
    const refused = ports.find(({ hostPort }) => refusedPorts.includes(hostPort));
    if (refused === undefined) holder = identity;
    else child.stdin.end();
    ready.resolve(refused === undefined ? null : refusedError(host, refused.hostPort));
  };
  stderr.on('data', onText).setTimeout(CALL_MS_MAX, () => child.kill('SIGKILL'));
  child.stdout.resume();
  // The server responds to the forwards before it starts the shell, so this line follows any refusal on the same stream.
  child.stdin.write(`${replaceSessionCommands(stale)}echo "${READY_LINE} $session" >&2\n`);
  const endedEarly = ended.then((error) => error ?? refusedError(host, 0));
  return { opened: Promise.race([ready.promise, endedEarly]), ended: ended.then(() => holder) };
}

export function createHostForwards(openSession: OpenSession, sleep: CloudComponents['sleep']): HostForwards {
  const checks = new Map<Host, Promise<CloudError | null>>();
  const open = new Map<string, AbortController>();
  const check = async (host: Host, launcherPort: number): Promise<CloudError | null> => {
    const closing = new AbortController();
    const error = await startSession(openSession, host, [{ hostPort: 0, launcherPort }], closing.signal).opened;
    closing.abort();
    return error?.code === REFUSED ? error : null;
  };
  const keepOpen = async (first: Session, reopen: (stale: string) => Session, signal: AbortSignal): Promise<void> => {
    for (let session = first; ; ) {
      const stale = await session.ended;
      await sleep(REOPEN_MS, signal).catch(() => {});
      if (signal.aborted) return;
      session = reopen(stale);
    }
  };
  const close = ({ name }: Host, key: string): void => {
    open.get(`${name}/${key}`)?.abort();
    open.delete(`${name}/${key}`);
  };
  return {
    close,
    check(host, launcherPort) {
      const result = checks.get(host) ?? check(host, launcherPort);
      checks.set(host, result);
      return result;
    },
    async open(host, key, ports) {
      close(host, key);
      const closing = new AbortController();
      const start = (stale?: string): Session => startSession(openSession, host, ports, closing.signal, stale);
      const session = start();
      const error = await session.opened;
      if (error !== null) return error;
      open.set(`${host.name}/${key}`, closing);
      void keepOpen(session, start, closing.signal);
      return null;
    },
  };
}
