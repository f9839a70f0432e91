// The operator's client for one enrolled host. It connects on demand, and sends nothing to a host whose key differs
// from the recorded one. Every problem names the host.

import { environmentVariable } from '../../adapters/environment.ts';
import { loadIdentity } from '../../adapters/identity.ts';
import { type AgentConnection, type AgentDialer, openAgentDialer } from '../../adapters/mesh/agent-channel.ts';
import { openConnector } from '../../adapters/proxies.ts';
import { err } from '../../adapters/terminal.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import type { ListenAddress } from '../../base/host-port.ts';
import type { HostLabels } from '../faults/scout-host.ts';
import { programVersion, SOURCES_SUFFIX } from '../program-version.ts';
import { type EnrolledHost, lastingKeyPath, saveHost } from './host-list.ts';
import { type AgentRequest, type AgentResponse, parseAgentAddress, responseSchema } from './protocol.ts';

const RESPONSE_MS_MAX = 10_000;

export class HostClient {
  readonly address: string;
  readonly #dialer: AgentDialer;
  readonly #folder: string;
  readonly #operator: string;
  #key: string | null;
  #connection: AgentConnection | null = null;

  constructor({ address, key }: EnrolledHost, dialer: AgentDialer, folder: string, operator: string) {
    this.address = address;
    this.#key = key;
    this.#dialer = dialer;
    this.#folder = folder;
    this.#operator = operator;
  }

  get key(): string | null {
    return this.#key;
  }

  /** Returns the labels of a host that could serve a run now. */
  async status(): Promise<Result<HostLabels>> {
    const response = await this.request({ type: 'status' });
    if (!response.ok) return response;
    const { version, labels = {}, commandLabels = [] } = response.value;
    const own = programVersion();
    if (version === own || [version, own].some((each) => each.endsWith(SOURCES_SUFFIX))) return ok({ labels, commandLabels });
    const hint = 'install this build there (quilt-swarm bundle packs it); an agent never accepts a program from an operator';
    return this.#fail({ code: 'QUILT_PROGRAM_OTHER', message: `runs ${version}, but this program is ${own}`, hint });
  }

  /** With `tunnel`, the host may connect to that address. A refusal is returned as a problem. */
  async request(request: AgentRequest, options: { tunnel?: ListenAddress; timeoutMs?: number } = {}): Promise<Result<AgentResponse>> {
    const connection = this.#connection === null ? await this.#connect() : ok(this.#connection);
    if (!connection.ok) return this.#fail(connection.problems[0]);
    const isNew = this.#connection === null;
    this.#connection = connection.value;
    if (options.tunnel !== undefined) connection.value.allowTunnel(options.tunnel);
    const sent = await connection.value.request(request, options.timeoutMs ?? RESPONSE_MS_MAX);
    const response = responseSchema.safeParse(sent.ok ? sent.value : null).data;
    if (response === undefined) {
      connection.value.close();
      this.#connection = null;
      const isRejected = isNew && !sent.ok && sent.problems[0]?.code === 'QUILT_REQUEST_REFUSED';
      return this.#fail(isRejected ? sent.problems[0] : undefined);
    }
    // Only an agent that knows this operator is recorded.
    const saved = this.#key === null ? saveHost(this.#folder, this.address, connection.value.hostKey) : ok(null);
    if (!saved.ok) return saved;
    this.#key = connection.value.hostKey;
    return response.refusal === undefined ? ok(response) : this.#fail(response.refusal);
  }

  async #connect(): Promise<Result<AgentConnection>> {
    const connection = await this.#dialer.dial(parseAgentAddress(this.address)!);
    if (!connection.ok || this.#key === null || connection.value.hostKey === this.#key) return connection;
    connection.value.close();
    return fail({
      code: 'QUILT_HOST_KEY',
      message: `has the key ${connection.value.hostKey}, but ${this.#key} is recorded`,
      hint: `if quilt-swarm agent list shows the new key on that host, run quilt-swarm hosts add ${this.address} --key KEY`,
    });
  }

  #fail(problem: Problem = { code: 'QUILT_HOST_UNREACHABLE', message: 'has stopped responding' }): Result<never> {
    const rejection: Problem = {
      code: 'QUILT_HOST_REJECTED',
      message: 'does not accept this operator key: it is not enrolled there, or it was revoked',
      hint: `quilt-swarm agent list on that host must show ${this.#operator}`,
    };
    const { code, message, hint } = problem.code === 'QUILT_REQUEST_REFUSED' ? rejection : problem;
    return fail({ code, message: `host ${this.address}: ${message}`, ...(hint === undefined ? {} : { hint }) });
  }
}

export interface HostClients {
  readonly operator: string;
  readonly clients: readonly HostClient[];
  close(): Promise<void>;
}

export async function openHostClients(folder: string, hosts: readonly EnrolledHost[]): Promise<Result<HostClients>> {
  const key = loadIdentity(lastingKeyPath(folder));
  if (!key.ok) {
    const hint = 'restore the file with mode 0600, or delete it, run quilt-swarm hosts add and give the new key to every agent';
    return fail(...key.problems.map((problem) => ({ ...problem, hint })));
  }
  const dialer = await openAgentDialer(key.value, await openConnector(environmentVariable, err, 'direct'));
  const operator = key.value.nodeId;
  return ok({ operator, clients: hosts.map((host) => new HostClient(host, dialer, folder, operator)), close: dialer.close });
}
