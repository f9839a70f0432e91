// One link: it combines paths with ICE and carries the datagrams of its security layer. Packets are accepted from every
// path and sent on the selected one. During an ICE restart, the old agent keeps its path alive until the new agent has
// selected one. A fork of a link borrows its sockets and relays, and gets its connectivity checks through it.

import type { TimerEntry } from '../../../base/clock.ts';
import { addressText } from '../../../base/host-port.ts';
import type { NetAddress } from '../../media/udp/udp.ts';
import { linkFailureOfError, linkTargetFailure } from './address-gate.ts';
import { candidatePriority, formatCandidate, type IceAddress, tcpCandidatePriority, withNewFoundation } from './candidate.ts';
import type { FramedStreams, StreamContext } from './framed-stream.ts';
import { gatherServerCandidates } from './gather.ts';
import { CONSENT_TIMEOUT_MS, IceAgent, type IceCredentials } from './ice.ts';
import { areSameCredentials, checkLinkParameters, localDtlsSetup } from './parameters.ts';
import { type LinkPath, type LinkPathOwner, LinkPaths, type LinkPathsInit } from './paths.ts';
import { type CheckHandler, type IceBase, randomText } from './ports.ts';
import { type DatagramCarrier, EARLY_DATAGRAMS_MAX, isDtls, isMediaPacket, type LinkSecurity } from './security.ts';
import { randomBytes } from './small-crypto.ts';
import { ATTRIBUTE, decodeStun, isResponse, type StunMessage, stunNumberOf, usernameOf } from './stun.ts';
import { DISCARD_PORT } from './tcp-base.ts';
import type { LinkFailure, LinkInit, LinkListener, LinkParameters, NegotiatedChannel, NegotiatedChannelInit, WebrtcLink } from './types.ts';

export interface IceLinkComponents extends Omit<LinkPathsInit, 'isRelayOnly' | 'impairedLink' | 'owner' | 'tcp' | 'lender'> {
  readonly streams: FramedStreams;
  readonly security: LinkSecurity;
  /** The links that have not been freed. Each adds and removes itself. */
  readonly links: Set<IceLink>;
}

/** How long the path is kept for a security layer that cannot close immediately. */
const LINGER_MS = 2_000;
/** If all of the peer's candidates were disallowed, it has this long to send a check from an allowed address. */
const REJECTED_CANDIDATES_WAIT_MS = 2_000;

/** The username is `LOCAL:REMOTE`, and local ufrags have no colon. */
const peerUfragOf = (request: StunMessage): string => usernameOf(request).replace(/^[^:]*:/, '');

export class IceLink implements WebrtcLink, LinkPathOwner, DatagramCarrier {
  readonly #init: LinkInit;
  readonly #components: IceLinkComponents;
  readonly #listener: LinkListener;
  readonly #security: LinkSecurity;
  readonly #ufragPrefix: string;
  readonly #paths: LinkPaths;
  readonly #streamContext: StreamContext;
  /** Why the latest TCP connection that was being checked has ended. */
  #tcpFailure: LinkFailure | null = null;
  /** The local candidates so far. `#emittedCount` is the number that the listener has received since ICE last started. */
  #candidates: (string | null)[] = [];
  #emittedCount = 0;
  /** The latest agent, and the agent whose path is in use. */
  #ice: IceAgent<LinkPath>;
  #selectedAgent: IceAgent<LinkPath> | null = null;
  #path: LinkPath | null = null;
  #deadline: TimerEntry | null = null;
  /** The first remote description, which is kept because DTLS is not renegotiated. */
  #remote: LinkParameters | null;
  /** The link that this one is a fork of, and this link's own open forks. */
  readonly #parent: IceLink | undefined;
  #forks: Set<IceLink> | undefined;
  #isClosed = false;

  constructor(init: LinkInit, components: IceLinkComponents, parent?: IceLink) {
    const { ports, streams } = components;
    this.#init = init;
    this.#components = components;
    this.#listener = init.listener;
    this.#security = components.security;
    this.#remote = init.offered;
    this.#parent = parent;
    this.#ufragPrefix = parent === undefined ? ports.register(this.#onCheck) : parent.#ufragPrefix;
    this.#streamContext = { streams, stallMs: init.timeoutMs, onUnsent: () => this.#listener.unsent?.() };
    this.#paths = new LinkPaths({
      ...components,
      tcp: { ...this.#streamContext, onCheck: this.#onCheck, onError: (error, base, remote) => this.#onTcpError(error, base, remote) },
      impairedLink: init.impairedLink,
      isRelayOnly: init.isRelayOnly,
      owner: this,
      lender: parent === undefined ? undefined : parent.#paths,
    });
    this.#ice = this.#createAgent(init.offered === null, parent === undefined ? undefined : parent.#ice.local);
    components.links.add(this);
  }

  /** Rejects if no socket can be opened. */
  async open(): Promise<void> {
    const { offered, isRelayOnly, transport } = this.#init;
    // Otherwise the peer learns the active candidate from its check, which spares connections over UDP a signaling message.
    if (transport === 'tcp' && !isRelayOnly) {
      const host = this.#components.gate.source;
      this.#candidates.push(formatCandidate('host', { host, port: DISCARD_PORT, priority: tcpCandidatePriority('host'), isTcp: true }));
    } else if (!isRelayOnly) {
      const { host, port } = (await this.#paths.socketAt(this.#components.gate.source)).local;
      this.#candidates.push(formatCandidate('host', { host, port, priority: candidatePriority('host') }));
    }
    if (offered !== null) this.setRemote(offered);
    this.#after(0, () => void this.#gather());
  }

  fork({ offered, listener }: Pick<LinkInit, 'offered' | 'listener'>): IceLink | null {
    const security = this.#security.fork?.(listener);
    if (security === undefined) return null;
    const components = { ...this.#components, gate: this.#components.gate.fork(), security };
    const fork = new IceLink({ ...this.#init, offered, listener }, components, this);
    this.#forks ??= new Set();
    this.#forks.add(fork);
    return fork;
  }

  get local(): LinkParameters {
    return { ...this.#ice.local, fingerprints: this.#security.fingerprints, setup: localDtlsSetup(this.#remote), isLite: false };
  }

  get roundTripMs(): number | null {
    return this.#selectedAgent?.roundTripMs ?? null;
  }

  get pendingFailure(): LinkFailure | null {
    const hasError = this.#ice.lastRejection !== null || this.#failureOfOnlyTransport() !== null;
    return this.#selectedAgent === null && hasError ? this.#noPathFailure() : null;
  }

  setRemote(remote: LinkParameters): void {
    const currentCredentials = this.#ice.remote;
    if (remote.hasChannels === true && !this.#isClosed) this.#security.enableChannels?.();
    if (this.#isClosed || (currentCredentials !== null && areSameCredentials(currentCredentials, remote))) return;
    this.#remote ??= remote;
    const problem = checkLinkParameters({ ...remote, fingerprints: this.#remote.fingerprints });
    if (problem !== null) return void this.#after(0, () => this.#fail(problem));
    if (currentCredentials !== null) this.restart();
    if (this.#parent !== undefined && remote.ufrag !== this.#parent.#ice.remote?.ufrag)
      this.#paths.takeOver(({ earlyUfrag }) => earlyUfrag === remote.ufrag);
    if (remote.isLite) this.#ice.isControlling = true;
    this.#ice.start(remote);
    this.#deadline = this.#after(this.#init.timeoutMs, () => this.#fail(this.#noPathFailure()));
  }

  addCandidate(line: string | null): void {
    const { gate } = this.#components;
    if (this.#isClosed) return;
    if (line !== null) void gate.candidate(line).then((candidate) => candidate && this.#paths.add(candidate));
    else if (this.#init.offered === null && !this.#init.isRelayOnly && gate.hasRefused)
      this.#after(REJECTED_CANDIDATES_WAIT_MS, () => this.#paths.all.length === 0 && this.#fail(this.#noPathFailure()));
  }

  restart(): void {
    if (this.#isClosed) return;
    this.#clearDeadline();
    if (this.#ice !== this.#selectedAgent) this.#ice.close();
    this.#ice = this.#createAgent(this.#ice.isControlling);
    this.#components.gate.restart();
    this.#tcpFailure = null;
    for (const path of this.#paths.restart(this.#path)) this.#ice.add(path);
    this.#candidates = this.#candidates.map((line) => line && withNewFoundation(line));
    this.#emittedCount = 0;
    this.#after(0, () => this.#emitCandidates());
  }

  sendRtp(length: number): void {
    this.#security.sendRtp(length);
  }

  sendRtcp(length: number): void {
    this.#security.sendRtcp(length);
  }

  createChannel(init: NegotiatedChannelInit): NegotiatedChannel | null {
    return this.#security.createChannel?.(init) ?? null;
  }

  drops(): number {
    return this.#paths.drops();
  }

  close(): void {
    if (this.#isClosed) return;
    const { clock, ports, gate } = this.#components;
    this.#isClosed = true;
    this.#clearDeadline();
    this.#ice.close();
    this.#selectedAgent?.close();
    gate.close();
    for (const fork of this.#forks ?? []) fork.close();
    if (this.#parent === undefined) ports.unregister(this.#ufragPrefix);
    else this.#parent.#forks?.delete(this);
    if (this.#init.impairedLink?.isCut) this.#path = null;
    if (this.#security.close()) this.free();
    else this.#deadline = clock.at(clock.nowMs() + LINGER_MS, () => this.free());
  }

  /** Releases the sockets. Called once, after `close`. */
  free(): void {
    this.#clearDeadline();
    this.#path = null;
    this.#security.free();
    this.#paths.close();
    this.#components.links.delete(this);
  }

  send(datagram: Uint8Array): void {
    // A close_notify bypasses the impaired link, because its socket is released immediately afterwards.
    if (this.#isClosed) this.#path?.base.send(datagram, this.#path.remote);
    else this.#path?.send(datagram);
  }

  ended(cause: string, description: string): void {
    if (this.#path !== null) this.#fail(linkTargetFailure(cause, `${addressText(this.#path.remote)} ${description}`));
  }

  onPathAdded(path: LinkPath): void {
    this.#ice.add(path);
  }

  receive(path: LinkPath, bytes: Uint8Array, start: number, end: number, atMs: number): void {
    const first = end > start ? (bytes[start] as number) : 0;
    if (isMediaPacket(first) || isDtls(first)) {
      if (this.#selectedAgent !== null) return this.#security.receive(bytes, start, end, atMs);
      path.earlyDtls ??= [];
      if (isDtls(first) && path.earlyDtls.length < EARLY_DATAGRAMS_MAX) path.earlyDtls.push(new Uint8Array(bytes.subarray(start, end)));
      return;
    }
    if (this.#isClosed) return;
    const message = decodeStun(bytes.subarray(start, end));
    if (message === null) this.#listener.rejected('malformed');
    else if (isResponse(message)) for (const agent of this.#agents()) agent.handleBindingResponse(message, path, atMs);
  }

  readonly #onCheck: CheckHandler = (request, base, sender, atMs) => {
    const link = this.#forks === undefined ? this : this.#addresseeOf(request, base, sender);
    if (link !== undefined && !link.#isClosed) link.#handleCheck(request, base, sender, atMs);
  };

  /** Forks start with the same credentials, so the peer's ufrag tells them apart, or else its address. */
  #addresseeOf(request: StunMessage, base: IceBase, sender: () => NetAddress | null): IceLink | undefined {
    const links = [this, ...(this.#forks ?? [])].filter((link) => link.#agents().some((agent) => agent.isAuthenticated(request)));
    if (links.length <= 1) return links[0];
    const named = links.filter((link) => peerUfragOf(request) === link.#ice.remote?.ufrag);
    if (named.length === 1) return named[0];
    const remote = sender();
    return links.find((link) => link.#paths.all.some((path) => path.base === base && path.remote === remote));
  }

  #handleCheck(request: StunMessage, base: IceBase, sender: () => NetAddress | null, atMs: number): void {
    const agent = this.#agents().find((each) => each.isAuthenticated(request));
    const remote = agent === undefined ? null : sender();
    const path = remote === null ? null : this.#paths.pathForCheck(base, remote, stunNumberOf(request, ATTRIBUTE.priority) ?? 0);
    // Otherwise the peer could nominate a connection that is about to be closed.
    if (path === this.#paths.retired && agent === this.#ice) return;
    if (path === null || agent === undefined) return;
    if (peerUfragOf(request) !== agent.remote?.ufrag) path.earlyUfrag = peerUfragOf(request);
    agent.handleBindingRequest(request, path, atMs);
  }

  #onTcpError(error: Error, base: IceBase, remote: NetAddress): void {
    const failure = linkFailureOfError('ice', `${addressText(remote)} (TCP)`, error);
    const path = this.#path;
    if (path?.base !== base) {
      this.#tcpFailure = failure;
      return this.#components.gate.note(failure);
    }
    if (this.#ice === this.#selectedAgent) return this.#fail(failure);
    // A server may close the old connection as soon as it accepts an ICE restart.
    this.#paths.remove(path);
  }

  #agents(): IceAgent<LinkPath>[] {
    return this.#selectedAgent === null || this.#selectedAgent === this.#ice ? [this.#ice] : [this.#ice, this.#selectedAgent];
  }

  async #gather(): Promise<void> {
    const { gate } = this.#components;
    this.#emitCandidates();
    await gatherServerCandidates(this.#init, {
      ...this.#components,
      ...this.#streamContext,
      tls: this.#init.tls,
      paths: this.#paths,
      onCheck: this.#onCheck,
      onCandidate: (line) => this.#emitCandidates(line),
      onFailure: (failure, relay, remote) => {
        const isInUse = this.#path?.base === relay && (remote === null || remote === this.#path.remote);
        if (isInUse) this.#fail(failure);
        else gate.note(failure);
      },
    });
    if (this.#candidates.length === 0) this.#fail(gate.noRelayFailure());
    else this.#emitCandidates(null);
  }

  #emitCandidates(...newCandidates: (string | null)[]): void {
    this.#candidates.push(...newCandidates);
    while (!this.#isClosed && this.#emittedCount < this.#candidates.length)
      this.#listener.candidate(this.#candidates[this.#emittedCount++] ?? null);
  }

  #createAgent(isControlling: boolean, local?: IceCredentials): IceAgent<LinkPath> {
    const agent: IceAgent<LinkPath> = new IceAgent({
      clock: this.#components.clock,
      randomBytes,
      local: local ?? { ufrag: this.#ufragPrefix + randomText(8), password: randomText(32) },
      isControlling,
      isTcpImmediate: this.#init.transport === 'tcp' || this.#path?.isTcp === true,
      onSelected: (path, mapped, atMs) => this.#select(agent, path, mapped, atMs),
      onConsentLost: ({ remote }, reason) => {
        // Without consent, not even a close_notify may be sent.
        this.#path = null;
        const expiredText = `has not responded to consent checks for ${CONSENT_TIMEOUT_MS / 1000} s: it has stopped or dropped this connection, or the network path is down`;
        this.#fail(
          linkTargetFailure(
            `consent-${reason}`,
            `${addressText(remote)} ${reason === 'expired' ? expiredText : 'revoked consent (STUN 403)'}`,
          ),
        );
      },
    });
    return agent;
  }

  #select(agent: IceAgent<LinkPath>, path: LinkPath, mapped: IceAddress | null, atMs: number): void {
    this.#path = path;
    if (agent === this.#ice) this.#paths.onSelected(path, agent.isControlling);
    if (agent === this.#selectedAgent) return;
    const isFirst = this.#selectedAgent === null;
    this.#selectedAgent?.close();
    this.#selectedAgent = agent;
    this.#clearDeadline();
    const directType = mapped === null || path.isTcp || addressText(mapped) === addressText(path.base.local) ? 'host' : 'srflx';
    const { transport, local } = path.base;
    const address = { role: 'media', transport, local: addressText(local), remote: addressText(path.remote) } as const;
    this.#listener.reached(atMs, path.isRelayed ? 'relay' : directType, transport, address);
    if (!isFirst || this.#isClosed) return;
    this.#security.start(this.#remote as LinkParameters, this);
    for (const datagram of this.#paths.all.flatMap(({ earlyDtls }) => earlyDtls?.splice(0) ?? []))
      if (!this.#isClosed) this.#security.receive(datagram, 0, datagram.length, atMs);
  }

  #after(waitMs: number, callback: () => void): TimerEntry {
    const { clock } = this.#components;
    return clock.at(clock.nowMs() + waitMs, () => this.#isClosed || callback());
  }

  #clearDeadline(): void {
    if (this.#deadline !== null) this.#components.clock.cancel(this.#deadline);
    this.#deadline = null;
  }

  #failureOfOnlyTransport(): LinkFailure | null {
    return this.#paths.all.every(({ isTcp }) => isTcp) ? this.#tcpFailure : null;
  }

  #noPathFailure(): LinkFailure {
    const tried = this.#paths.all.map(({ remote }) => remote);
    return this.#components.gate.noPathFailure(tried, this.#ice.lastRejection, this.#failureOfOnlyTransport(), this.#init.timeoutMs);
  }

  #fail(failure: LinkFailure): void {
    if (this.#isClosed) return;
    this.close();
    this.#listener.failed(failure);
  }
}
