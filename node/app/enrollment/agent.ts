// The agent of an enrolled host. It waits for the operators whose public keys it was given, and starts one scout at a
// time for the run to which one of them invites it. The scout keeps its data folder for the run, so after a reboot or
// a lost connection it returns as the same node and confirms that its faults are healed.

import { once } from 'node:events';
import { readdirSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { decodeTicket } from '../../../bootstrap/ticket.ts';
import { loadOrMakeIdentity } from '../../adapters/identity.ts';
import { listenForOperators, type OperatorConnection } from '../../adapters/mesh/agent-channel.ts';
import { EXIT, fail, ok, type Problem, type Result } from '../../base/errors.ts';
import type { ListenAddress } from '../../base/host-port.ts';
import type { RuntimeClock } from '../../runtime/dependencies.ts';
import type { HostLabels } from '../faults/scout-host.ts';
import { isRevoked, revocationPath, revokeOperator, saveOperators } from './agent-folder.ts';
import { LOOPBACK } from './agent-link.ts';
import { type AgentRequest, type AgentResponse, requestSchema } from './protocol.ts';
import type { ScoutProcess, ScoutStart } from './scout-process.ts';

export interface AgentInit {
  readonly folder: string;
  readonly listen: ListenAddress;
  readonly operators: readonly string[];
  readonly clock: RuntimeClock;
  readonly log: (line: string) => void;
  /** These two are read for each request, because the files may change while the agent runs. */
  readonly version: () => string;
  readonly labels: () => Result<HostLabels>;
  readonly startScout: (start: ScoutStart) => ScoutProcess;
}

interface ServedRun {
  readonly swarmId: string;
  readonly node: string;
  readonly scout: ScoutProcess;
  /** The latest connection on which the run's operator has invited this host. */
  connection: OperatorConnection;
  exit: Awaited<ScoutProcess['exited']> | null;
  isStopping: boolean;
}

type Reply = Result<Pick<AgentResponse, 'labels' | 'commandLabels' | 'node'>>;

/** A revocation on the host takes effect within this time. */
const REVOCATION_POLL_MS = 500;
/** Time for a scout to report its healing to the swarm, which may be gone. It heals either way. */
const LEAVE_MS_MAX = 5_000;

const REVOKED: Problem = { code: 'QUILT_HOST_REVOKED', message: 'has revoked this operator key' };
const STOPPING: Problem = { code: 'QUILT_HOST_UNREACHABLE', message: 'is stopping its agent' };
const UNKNOWN_REQUEST: Problem = {
  code: 'QUILT_PROGRAM_OTHER',
  message: 'does not know this request',
  hint: 'install the same build on both machines',
};
const UNHEALED: Problem = {
  code: 'QUILT_HOST_UNHEALED',
  message: 'has a fault that was not healed',
  hint: 'run quilt-swarm heal --here on it',
};

export class Agent {
  readonly #init: AgentInit;
  #listener: { readonly port: number; close(): Promise<void> } | null = null;
  #run: ServedRun | null = null;
  #isClosing = false;
  /** Leads to the seed of the current run, which admits only holders of the swarm key. */
  readonly #tunnel = createServer((socket) => (this.#run?.exit === null ? this.#run.connection.forward(socket) : socket.destroy()));

  constructor(init: AgentInit) {
    this.#init = init;
  }

  async start(): Promise<Result<{ readonly port: number; readonly hostKey: string }>> {
    const { folder, listen, operators, log, version } = this.#init;
    const key = loadOrMakeIdentity(join(folder, 'host.key'));
    if (!key.ok) return key;
    await once(this.#tunnel.listen(0, LOOPBACK), 'listening');
    const listener = await listenForOperators({
      key: key.value,
      listen,
      admits: (operator) => {
        const isAdmitted = operators.includes(operator) && !isRevoked(folder, operator);
        if (!isAdmitted) log(`refused the key ${operator}, which is ${isRevoked(folder, operator) ? 'revoked' : 'not enrolled'}`);
        return isAdmitted;
      },
      respond: async (message, from): Promise<AgentResponse> => {
        const request = requestSchema.safeParse(message);
        const reply = request.success ? await this.#respond(request.data, from) : fail(UNKNOWN_REQUEST);
        return { version: version(), ...(reply.ok ? reply.value : { refusal: reply.problems[0] }) };
      },
    });
    if (!listener.ok) return listener;
    this.#listener = listener.value;
    const saved = saveOperators(folder, operators);
    if (!saved.ok) return saved;
    for (const operator of operators.filter((each) => isRevoked(folder, each)))
      log(`the key ${operator} is revoked; to enroll it again, delete ${revocationPath(folder, operator)}`);
    return ok({ port: listener.value.port, hostKey: key.value.nodeId });
  }

  /** Resolves when the scout has healed its faults and exited. */
  async close(): Promise<Reply> {
    this.#isClosing = true;
    const stopped = await this.#stopScout('the agent is stopping');
    this.#tunnel.close();
    await this.#listener?.close();
    return stopped;
  }

  async #respond(request: AgentRequest, from: OperatorConnection): Promise<Reply> {
    const { folder, labels } = this.#init;
    if (isRevoked(folder, from.operator)) return fail(REVOKED);
    if (this.#isClosing) return fail(STOPPING);
    const ownRun = this.#run?.connection.operator === from.operator ? this.#run : null;
    switch (request.type) {
      case 'status':
        return this.#refuseIfBusy() ?? labels();
      case 'invite':
        return this.#accept(request, from, ownRun);
      case 'release':
        return ownRun?.swarmId === request.swarmId ? this.#stopScout('the run has ended') : ok({});
      case 'revoke': {
        const revoked = revokeOperator(folder, from.operator);
        if (!revoked.ok) return revoked;
        this.#init.log(`the operator ${from.operator} has revoked its key`);
        return ownRun === null ? ok({}) : this.#stopScout('its key is revoked');
      }
    }
  }

  #refuseIfBusy(): Result<never> | null {
    if (this.#run?.exit !== null) return null;
    const hint = 'a host serves one run at a time: wait for that run, or for a minute if its process was killed';
    return fail({ code: 'QUILT_HOST_BUSY', message: `is serving another run (swarm ${this.#run.swarmId})`, hint });
  }

  #accept({ ticket, seed }: Extract<AgentRequest, { type: 'invite' }>, from: OperatorConnection, ownRun: ServedRun | null): Reply {
    const { folder, clock, log, startScout } = this.#init;
    const decoded = decodeTicket(ticket, clock.wallMs());
    if (!decoded.ok) return decoded;
    const { swarmId } = decoded.value;
    if (ownRun?.swarmId === swarmId) {
      const isSameConnection = ownRun.connection.id === from.id;
      ownRun.connection = from;
      if (ownRun.exit === null) return ok({ node: ownRun.node });
      // Only a new connection restarts a scout, so one that fails at once is not started in a loop.
      const code = ownRun.exit.code === EXIT.faultNotReverted ? UNHEALED.code : 'QUILT_HOST_SCOUT';
      if (isSameConnection) return fail({ code, message: `has a scout that exited: ${ownRun.exit.output}` });
    }
    const busy = this.#refuseIfBusy();
    if (busy !== null) return busy;
    const runsFolder = join(folder, 'runs');
    const dataFolder = join(runsFolder, swarmId);
    const identity = loadOrMakeIdentity(join(dataFolder, 'node.key'));
    if (!identity.ok) return identity;
    for (const name of readdirSync(runsFolder)) if (name !== swarmId) rmSync(join(runsFolder, name), { recursive: true, force: true });
    log(`invited to swarm ${swarmId} by ${from.operator}`);
    const tunnel = seed === undefined ? undefined : { port: (this.#tunnel.address() as AddressInfo).port, seed };
    const scout = startScout({ ticket, dataFolder, link: { port: this.#listener?.port ?? 0, tunnel } });
    this.#run = { swarmId, node: identity.value.nodeId, scout, connection: from, exit: null, isStopping: false };
    this.#watch(this.#run);
    return ok({ node: this.#run.node });
  }

  #watch(run: ServedRun): void {
    const { folder, clock, log } = this.#init;
    const poll = (): void => {
      if (isRevoked(folder, run.connection.operator)) void this.#stopScout('its key is revoked');
      else cancel = clock.after(REVOCATION_POLL_MS, poll);
    };
    let cancel = clock.after(REVOCATION_POLL_MS, poll);
    void run.scout.exited.then((exit) => {
      run.exit = exit;
      cancel();
      if (!this.#isClosing) log('waiting for the next run');
    });
  }

  async #stopScout(reason: string): Promise<Reply> {
    const run = this.#run;
    if (run?.exit !== null) return ok({});
    if (!run.isStopping) {
      run.isStopping = true;
      this.#init.log(`leaving swarm ${run.swarmId}: ${reason}`);
      run.scout.leave();
      void run.scout.exited.then(this.#init.clock.after(LEAVE_MS_MAX, run.scout.abandon));
    }
    return (await run.scout.exited).code === EXIT.faultNotReverted ? fail(UNHEALED) : ok({});
  }
}
