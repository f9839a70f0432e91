// One login to a host with the system's ssh client, under the operator's configuration, agent and known hosts. It has a single
// shell, so it also works with `MaxSessions 1`. The shell runs one script after another from its standard input, which keeps
// secrets out of argument lists, and a random marker delimits their output. Port forwards are added through ssh's control socket.
//
// The host sends a heartbeat every second. Unlike the response to a keep-alive request, it does not wait behind an upload.

import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { limitConcurrency } from '../../../node/base/concurrency-limit.ts';
import type { RuntimeClock } from '../../../node/runtime/dependencies.ts';
import type { CloudError, PortForward } from '../../cloud.ts';
import { shellQuote } from '../../cloud-init.ts';
import { type ReadOutput, readText } from './host-call.ts';
import { forwardingError, NO_SOCKET_FOLDER, scriptError, sshMissingError, toSshError, unreachableError } from './host-errors.ts';
import type { Host } from './inventory.ts';
import { type SshProcess, startSsh } from './ssh-processes.ts';

/** The longest time without output. The slowest script, graceful termination, takes 20 s. */
const SCRIPT_MS_MAX = 60_000;
/** A script can wait this long behind the bundle on a slow link. */
const DELIVERY_MS_MAX = 300_000;
/** Two heartbeats are missing, and the third is due. */
const SILENCE_MS = 3_000;
/** A ProxyCommand that has left the process group can keep ssh's standard error open. */
const LAST_MESSAGE_MS_MAX = 1_000;
const MESSAGES_LENGTH_MAX = 16_384;
const SSH_OPTIONS = {
  BatchMode: 'yes',
  ConnectionAttempts: '1',
  // These end a session that stays silent for 20 s, if no other has replaced it.
  ServerAliveInterval: '5',
  ServerAliveCountMax: '3',
  RemoteCommand: 'none',
  ForwardAgent: 'no',
  ForwardX11: 'no',
  ClearAllForwardings: 'yes',
  // Failures are classified by ssh's messages.
  LogLevel: 'INFO',
};

/** The heartbeat is a zero byte on standard error. Scripts write to the shell's output through descriptor 3. */
const SHELL_SETUP = `while sleep 1 && kill -0 $$ && printf '\\0' >&3; do :; done 3>&2 </dev/null >/dev/null 2>&1 &
exec 3>&1
`;

export interface ConnectionInit {
  /** Replaces the user's ssh configuration file. */
  readonly configPath: string | undefined;
  readonly clock: RuntimeClock;
}

interface SessionInit extends ConnectionInit {
  readonly connectS: number;
  /** Called when `state` has changed. */
  readonly onChange: () => void;
}

export interface Outcome {
  readonly error: CloudError | null;
  /** True if the session ended for another reason than this request, which may therefore succeed in a new one. */
  readonly isLost: boolean;
}

const SUCCESS: Outcome = { error: null, isLost: false };

function sshArguments({ host, user, port }: Host, { configPath, connectS }: SessionInit): string[] {
  const options = Object.entries({ ...SSH_OPTIONS, ConnectTimeout: connectS }).flatMap(([name, value]) => ['-o', `${name}=${value}`]);
  const config = configPath === undefined ? [] : ['-F', configPath];
  const account = [...(port === null ? [] : ['-p', String(port)]), ...(user === null ? [] : ['-l', user])];
  return ['-T', ...config, ...options, ...account, '--', host, 'sh -s'];
}

export class HostSession {
  state: 'responsive' | 'silent' | 'ended' = 'responsive';
  /** The end of what ssh has printed. */
  messages = '';
  readonly #host: Host;
  readonly #clock: RuntimeClock;
  readonly #onChange: () => void;
  readonly #ssh: SshProcess;
  readonly #chunks: AsyncIterator<Buffer>;
  readonly #marker = randomUUID();
  readonly #inTurn = limitConcurrency(1);
  readonly #ended = Promise.withResolvers<CloudError>();
  /** The open forwards, by their port on the host. */
  readonly #forwards = new Map<number, PortForward>();
  #unread: Buffer = Buffer.alloc(0);
  #hasResponded = false;
  #cancelSilence = (): void => {};

  constructor(host: Host, init: SessionInit) {
    this.#host = host;
    this.#clock = init.clock;
    this.#onChange = init.onChange;
    this.#ssh = startSsh(sshArguments(host, init));
    const { child } = this.#ssh;
    child.on('error', (error) => this.close(sshMissingError(error)));
    child.on('exit', (code, signal) => {
      const close = (): void => this.close(toSshError(host, code ?? String(signal), this.messages));
      if (child.stderr.closed) close();
      else child.stderr.on('close', close);
      this.#clock.after(LAST_MESSAGE_MS_MAX, close);
    });
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.messages = (this.messages + text.replaceAll('\0', '')).slice(-MESSAGES_LENGTH_MAX);
      if (text.includes('\0')) this.#onReceived();
    });
    this.#chunks = child.stdout[Symbol.asyncIterator]();
    // A write fails if ssh has exited, and its exit code gives the reason.
    child.stdin.on('error', () => {}).write(SHELL_SETUP);
  }

  /** Runs a script after the earlier ones. `read` must read the output to its end, or throw. */
  run(script: string, read: ReadOutput): Promise<Outcome> {
    const marker = `printf %s ${this.#marker}`;
    const command = `errors=$( (eval ${shellQuote(script)}) 2>&1 >&3 3>&- </dev/null); code=$?`;
    return this.#inTurn(async () => {
      try {
        this.#ssh.child.stdin.write(`${marker}; ${command}; ${marker}; printf '%s %s' "$code" "$errors"; ${marker}\n`);
        // This skips the output of login scripts.
        await readText(this.#readToMarker(this.#hasResponded ? DELIVERY_MS_MAX : SCRIPT_MS_MAX));
        await read(this.#readToMarker(SCRIPT_MS_MAX));
        const [code, ...errors] = (await readText(this.#readToMarker(SCRIPT_MS_MAX))).split(' ');
        this.#hasResponded = true;
        return code === '0' ? SUCCESS : { error: scriptError(this.#host, Number(code), errors.join(' ')), isLost: false };
      } catch (error) {
        if (this.state === 'ended') return { error: await this.#ended.promise, isLost: true };
        const { message } = error as Error;
        const unreadable: CloudError = { code: 'QUILT_SSH_DOWNLOAD', message: `${this.#host.name}: ${message}`, cause: 'vendor' };
        this.close();
        return { error: error instanceof NoResponse ? unreachableError(this.#host, message) : unreadable, isLost: false };
      }
    });
  }

  /** Opens and cancels remote forwards, so that exactly these are open. Calls must not overlap. */
  async setForwards(wanted: readonly PortForward[]): Promise<Outcome> {
    for (const [hostPort, forward] of this.#forwards) {
      if (wanted.some((each) => each.hostPort === hostPort)) continue;
      this.#forwards.delete(hostPort);
      await this.#control('cancel', forward);
    }
    for (const forward of wanted) {
      if (this.#forwards.has(forward.hostPort)) continue;
      const outcome = await this.#control('forward', forward);
      if (outcome.error !== null) return outcome;
      this.#forwards.set(forward.hostPort, forward);
    }
    return SUCCESS;
  }

  close(reason = unreachableError(this.#host, 'the connection was lost')): void {
    if (this.state === 'ended') return;
    this.#ssh.stop();
    this.#cancelSilence();
    this.#ended.resolve(reason);
    this.#setState('ended');
    this.#ssh.child.stdout.destroy();
  }

  #setState(state: HostSession['state']): void {
    if (this.state === state || this.state === 'ended') return;
    this.state = state;
    this.#onChange();
  }

  #onReceived(): void {
    this.#cancelSilence();
    let isCurrent = true;
    // A busy process runs its timers before it reads what has arrived, so the event loop gets one more turn.
    const cancel = this.#clock.after(SILENCE_MS, () => void this.#clock.turn().then(() => isCurrent && this.#setState('silent')));
    this.#cancelSilence = () => {
      isCurrent = false;
      cancel();
    };
    this.#setState('responsive');
  }

  async *#readToMarker(idleMsMax: number): AsyncGenerator<Buffer> {
    const { length } = this.#marker;
    for (;;) {
      const unread = this.#unread;
      const markerAt = unread.indexOf(this.#marker);
      // The last bytes may be the beginning of the marker.
      const end = markerAt < 0 ? Math.max(0, unread.length - length) : markerAt;
      this.#unread = unread.subarray(markerAt < 0 ? end : end + length);
      yield unread.subarray(0, end);
      if (markerAt >= 0) return;
      this.#unread = Buffer.concat([this.#unread, await this.#nextChunk(idleMsMax)]);
    }
  }

  async #nextChunk(msMax: number): Promise<Buffer> {
    const timeout = Promise.withResolvers<never>();
    const cancel = this.#clock.after(msMax, () => timeout.reject(new NoResponse(`no response within ${msMax / 1000} s`)));
    const { done, value } = await Promise.race([this.#chunks.next(), timeout.promise]).finally(cancel);
    if (done) throw new Error((await this.#ended.promise).message);
    this.#onReceived();
    return value;
  }

  /** The request only goes to the control socket, so it needs no configuration, whose own forwards ssh would add. */
  async #control(command: 'forward' | 'cancel', { hostPort, launcherPort }: PortForward): Promise<Outcome> {
    const { socketPath } = this.#ssh;
    if (socketPath === null) return { error: NO_SOCKET_FOLDER, isLost: false };
    const args = ['-F', '/dev/null', '-S', socketPath, '-O', command, '-R', `127.0.0.1:${hostPort}:127.0.0.1:${launcherPort}`, 'host'];
    const child = spawn('ssh', args, { detached: true, timeout: DELIVERY_MS_MAX, stdio: ['ignore', 'ignore', 'pipe'] });
    const exited = new Promise((resolve) => child.on('error', resolve).on('close', resolve));
    const messages = await readText(child.stderr);
    if ((await exited) === 0) return SUCCESS;
    if (messages.includes('remote port forwarding failed')) return { error: forwardingError(this.#host, hostPort), isLost: false };
    this.close(toSshError(this.#host, 255, messages));
    return { error: await this.#ended.promise, isLost: true };
  }
}

class NoResponse extends Error {}
