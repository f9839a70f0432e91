// What the cases work with: a root shell in the guest, and the operator's quilt-swarm beside it. Every command and its
// output goes to the log. This runs inside the lab's network namespace.

import { createHash } from 'node:crypto';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import { environmentVariable } from '../../../node/adapters/environment.ts';
import { GUEST } from './addresses.ts';
import { type Command, type CommandLine, startCommand } from './commands.ts';
import { expectSoon } from './probes.ts';
import { BUNDLE, PROGRAM_FOLDER } from './program.ts';

export interface Case {
  readonly name: string;
  run(lab: Lab): Promise<void>;
}

/** Cases with a common setup. Each can run without the others. */
export interface Group {
  readonly name: string;
  readonly needsImage?: true;
  readonly cases: readonly Case[];
  setUp?(lab: Lab): Promise<unknown>;
  /** Also runs after a failed setup. */
  tearDown(lab: Lab): Promise<unknown>;
}

const BOOT_MS_MAX = 300_000;

export class Lab {
  /** The operator's working folder and home. */
  readonly folder: string;
  /** The operator inherits no credentials, proxies or settings. */
  readonly environment: Record<string, string | undefined>;
  readonly #sshConfig: string;

  constructor(folder: string, disks: string) {
    this.folder = folder;
    const sshOptions = [
      `IdentityFile "${disks}/key"`,
      `UserKnownHostsFile "${disks}/known_hosts"`,
      'BatchMode yes',
      'ConnectTimeout 30',
      'ServerAliveInterval 10',
      // The default key exchange takes seconds under emulation.
      'KexAlgorithms curve25519-sha256',
    ];
    this.#sshConfig = this.write('ssh_config', sshOptions.join('\n'));
    this.environment = { PATH: environmentVariable('PATH'), HOME: folder, NO_COLOR: '1', QUILT_SSH_CONFIG: this.#sshConfig };
  }

  /** Returns the file's path. An object is written as JSON, which is also YAML. */
  write(name: string, content: string | object): string {
    const path = join(this.folder, name);
    writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content));
    return path;
  }

  log(text: string): void {
    appendFileSync(join(this.folder, 'lab.log'), `${new Date(wallNowMs()).toISOString().slice(11, 19)} ${text.trimEnd()}\n`);
  }

  #start(title: string, line: CommandLine, input?: string | Buffer): Command {
    this.log(`$ ${title.split('\n')[0]}`);
    return startCommand(line, { cwd: this.folder, env: this.environment, input, onOutput: (text) => this.log(text) });
  }

  operator(...args: string[]): Command {
    return this.#start(`quilt-swarm ${args.join(' ')}`, [join(PROGRAM_FOLDER, 'quilt-swarm'), ...args]);
  }

  /** `args` are separated by spaces. */
  kubectl(args: string, input?: string): Promise<string> {
    return this.#start(`kubectl ${args}`, ['kubectl', ...args.split(' ')], input).exits(0);
  }

  startInGuest(script: string, input?: string | Buffer): Command {
    const sharing = ['-oControlMaster=auto', '-oControlPath=ssh.sock', '-oControlPersist=yes'];
    return this.#start(`guest: ${script}`, ['ssh', '-F', this.#sshConfig, ...sharing, `root@${GUEST}`, `set -e; ${script}`], input);
  }

  /** Returns the script's output, and throws if one of its commands fails. */
  guest(script: string, input?: string | Buffer): Promise<string> {
    return this.startInGuest(script, input).exits(0);
  }

  async waitForBoot(): Promise<void> {
    const state = (): Promise<string> => this.startInGuest('systemctl is-system-running --wait').exits(0, 1, 255);
    await expectSoon("the guest's state", state, /running|degraded/, BOOT_MS_MAX);
  }

  async setGuestClock(aheadMinutes: number): Promise<void> {
    await this.guest(`date --set @${wallNowMs() / 1000 + aheadMinutes * 60}`);
  }

  async installProgram(): Promise<void> {
    const bundle = readFileSync(BUNDLE);
    const marker = `/opt/quilt-swarm/${createHash('sha256').update(bundle).digest('hex')}`;
    const install = `rm -rf /opt/quilt-swarm; mkdir /opt/quilt-swarm; tar -xz --no-same-owner -C /opt/quilt-swarm; touch ${marker}`;
    await this.guest(`if [ ! -e ${marker} ]; then ${install}; fi`, bundle);
  }
}
