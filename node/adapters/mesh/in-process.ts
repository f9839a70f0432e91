// Connects the nodes that share a process, such as the seed and the load node of a small run, by function calls. Loading
// libp2p and shaking hands would take a quarter of the time to the first request.
//
// Each node still has a loopback port, for anyone who has the ticket. The first connection to one of these ports starts
// libp2p for all nodes, and each port forwards to its node's libp2p listener.

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { tcpPartsOf } from '../../base/multiaddr.ts';
import type { NodeId } from '../../core/messages.ts';
import type { GossipTopic, MeshHandlers, RequestProtocol } from '../../core/ports.ts';
import { REFUSED } from './request.ts';
import { type Mesh, type MeshInit, newCounters } from './types.ts';

/** The nodes of one swarm in this process, including those that have stopped. */
export type InProcessPeers = Map<NodeId, InProcessMesh>;

const LOOPBACK = '127.0.0.1';
const addressOf = (port: number): string => `/ip4/${LOOPBACK}/tcp/${port}`;
const NOT_CONNECTED: Problem = { code: 'QUILT_NO_STREAM', message: 'the peer is not connected', hint: 'it may have left the swarm' };

export class InProcessMesh implements Omit<Mesh, 'disconnect'> {
  readonly self: NodeId;
  readonly #init: MeshInit;
  readonly #localPeers: InProcessPeers;
  readonly #server = createServer({ noDelay: true }, (socket) => void this.#forward(socket));
  readonly #sockets = new Set<Socket>();
  #port = 0;
  #isStopped = false;
  #networkStarted: Promise<void> | undefined;
  /** The libp2p mesh, which reaches the peers in other processes. */
  #network: Mesh | undefined;

  /** Listens on a free loopback port instead of `init.listen`. */
  static async join(localPeers: InProcessPeers, self: NodeId, init: MeshInit): Promise<Result<InProcessMesh>> {
    const mesh = new InProcessMesh(localPeers, self, init);
    try {
      await once(mesh.#server.listen(0, LOOPBACK), 'listening');
    } catch (error) {
      return fail((await import('./listen.ts')).listenProblem(error, [addressOf(0)]));
    }
    mesh.#port = (mesh.#server.address() as AddressInfo).port;
    localPeers.set(self, mesh);
    for (const sibling of mesh.#siblings()) {
      init.handlers.peerUp(sibling.self, false);
      sibling.#deliver((handlers) => handlers.peerUp(self, false));
      if (sibling.#networkStarted !== undefined) mesh.#networkStarted ??= mesh.#startNetwork();
    }
    return ok(mesh);
  }

  private constructor(localPeers: InProcessPeers, self: NodeId, init: MeshInit) {
    this.self = self;
    this.#init = init;
    this.#localPeers = localPeers;
    // A connection that cannot be accepted must not end the run.
    this.#server.on('error', () => {});
  }

  readonly addresses = (): string[] => [`${addressOf(this.#port)}/p2p/${this.self}`];
  readonly listenAddresses = (): string[] => [addressOf(this.#port)];
  readonly addressesSettled = (): Promise<void> => Promise.resolve();
  readonly seedState: Mesh['seedState'] = () => ({ connected: this.peers().length > 0, problem: null });
  /** Counts only the traffic of libp2p. */
  readonly counters: Mesh['counters'] = () => this.#network?.counters() ?? newCounters();

  async dial(peer: NodeId, addresses: readonly string[]): Promise<Result<null>> {
    if (this.#sibling(peer) !== undefined) return ok(null);
    await this.#networkStarted;
    return this.#network?.dial(peer, addresses) ?? fail(NOT_CONNECTED);
  }

  async publish(topic: GossipTopic, bytes: Uint8Array): Promise<boolean> {
    for (const sibling of this.#siblings()) sibling.#deliver((handlers) => handlers.gossip(this.self, topic, bytes));
    return this.#network?.publish(topic, bytes) ?? true;
  }

  async send(peer: NodeId, bytes: Uint8Array): Promise<boolean> {
    const sibling = this.#sibling(peer);
    if (sibling === undefined) return this.#network?.send(peer, bytes) ?? false;
    sibling.#deliver((handlers) => handlers.message(this.self, bytes));
    return true;
  }

  async sendDelivery(peer: NodeId, bytes: Uint8Array): Promise<boolean> {
    const sibling = this.#sibling(peer);
    if (sibling === undefined) return this.#network?.sendDelivery(peer, bytes) ?? false;
    sibling.#deliver((handlers) => handlers.delivery?.(this.self, bytes));
    return true;
  }

  async request(peer: NodeId, protocol: RequestProtocol, bytes: Uint8Array): Promise<Result<Uint8Array>> {
    // A series of requests must not keep the event loop from turning.
    await new Promise((resolve) => setImmediate(resolve));
    const sibling = this.#sibling(peer);
    if (sibling === undefined) return this.#network?.request(peer, protocol, bytes) ?? fail(NOT_CONNECTED);
    return sibling.#init.handlers.request(this.self, protocol, bytes).then(ok, () => fail(REFUSED));
  }

  learn(peer: NodeId, addresses: readonly string[], isRelay?: boolean): void {
    void this.#networkStarted?.then(() => this.#network?.learn(peer, addresses, isRelay));
  }

  peers(): NodeId[] {
    const remotePeers = this.#network?.peers().filter((peer) => !this.#localPeers.has(peer)) ?? [];
    return [...this.#siblings().map(({ self }) => self), ...remotePeers];
  }

  async stop(): Promise<void> {
    for (const sibling of this.#siblings()) sibling.#deliver((handlers) => handlers.peerDown(this.self));
    this.#isStopped = true;
    this.#server.close();
    await this.#networkStarted;
    await this.#network?.stop();
    for (const socket of this.#sockets) socket.destroySoon();
  }

  /** Returns the other running nodes of this process. */
  #siblings(): InProcessMesh[] {
    return this.#isStopped ? [] : [...this.#localPeers.values()].filter((mesh) => mesh !== this && !mesh.#isStopped);
  }

  #sibling(peer: NodeId): InProcessMesh | undefined {
    return this.#siblings().find(({ self }) => self === peer);
  }

  /** As with a socket, events arrive in order, and never while the sender's code is running. */
  #deliver(notify: (handlers: MeshHandlers) => void): void {
    setImmediate(() => {
      if (!this.#isStopped) notify(this.#init.handlers);
    });
  }

  /** The nodes of this process also connect through libp2p, to pass on the gossip of others. Their own would then arrive twice. */
  async #startNetwork(): Promise<void> {
    const { handlers } = this.#init;
    const isRemote = (peer: NodeId): boolean => !this.#localPeers.has(peer);
    const { createMesh } = await import('../mesh.ts');
    const network = await createMesh({
      ...this.#init,
      listen: [addressOf(0)],
      announce: this.listenAddresses(),
      handlers: {
        ...handlers,
        gossip: (from, topic, bytes) => isRemote(from) && handlers.gossip(from, topic, bytes),
        peerUp: (peer, isRelayed) => isRemote(peer) && handlers.peerUp(peer, isRelayed),
        peerDown: (peer) => isRemote(peer) && handlers.peerDown(peer),
      },
    });
    if (network.ok) this.#network = network.value;
  }

  async #forward(socket: Socket): Promise<void> {
    this.#sockets.add(socket);
    socket.on('error', () => {}).on('close', () => this.#sockets.delete(socket));
    for (const mesh of [this, ...this.#siblings()]) mesh.#networkStarted ??= mesh.#startNetwork();
    await this.#networkStarted;
    const [address] = this.#network?.listenAddresses() ?? [];
    if (address === undefined || socket.destroyed) return void socket.destroy();
    const upstream = connect({ host: LOOPBACK, port: tcpPartsOf(address).port, noDelay: true });
    upstream.on('error', () => socket.destroy());
    socket.on('close', () => upstream.destroySoon());
    socket.pipe(upstream).pipe(socket);
  }
}
