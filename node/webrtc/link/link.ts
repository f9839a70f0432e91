// One link: it combines paths with ICE and carries the datagrams of its security layer. Packets are accepted from every
// path and sent on the selected one. During an ICE restart, the old agent keeps its path alive until the new agent has
// selected one.

import type { Clock, TimerEntry } from '../../base/clock.ts';
import { formatCandidate, type Place, placeText, priorityOf } from './candidate.ts';
import { targetFailure } from './gate.ts';
import { gather } from './gather.ts';
import { CONSENT_MS, IceAgent } from './ice.ts';
import { areSame, flawOf, setupAgainst } from './parameters.ts';
import { type Path, type PathOwner, Paths, type PathsInit } from './paths.ts';
import { type CheckTaker, randomText } from './ports.ts';
import { type Carrier, isDtls, isMedia, type Security } from './security.ts';
import { randomBytes } from './small-crypto.ts';
import { ATTRIBUTE, decodeStun, isResponse, numberOf } from './stun.ts';
import type { Link, LinkFailure, LinkInit, LinkListener, LinkParameters } from './types.ts';

export interface IceLinkComponents extends Omit<PathsInit, 'isRelayOnly' | 'mile' | 'owner'> {
  readonly clock: Clock;
  readonly security: Security;
  readonly onFreed: (link: IceLink) => void;
}

/** How long the path is kept for a security layer that cannot close immediately. */
const LINGER_MS = 2_000;
/** If all of the peer's candidates were disallowed, it has this long to send a check from an allowed address. */
const REFUSED_WAIT_MS = 2_000;

export class IceLink implements Link, PathOwner, Carrier {
  readonly #init: LinkInit;
  readonly #components: IceLinkComponents;
  readonly #listener: LinkListener;
  readonly #security: Security;
  readonly #name: string;
  readonly #paths: Paths;
  /** The local candidates so far. `#emittedCount` is the number that the listener has received since ICE last started. */
  readonly #candidates: (string | null)[] = [];
  #toldCount = 0;
  /** The latest agent, and the agent whose path is in use. */
  #ice: IceAgent<Path>;
  #reached: IceAgent<Path> | null = null;
  #path: Path | null = null;
  #deadline: TimerEntry | null = null;
  /** The first remote description, which is kept because DTLS is not renegotiated. */
  #remote: LinkParameters | null;
  #isClosed = false;

  constructor(init: LinkInit, components: IceLinkComponents) {
    const { network, ports, routes, gate, sharing, line } = components;
    this.#init = init;
    this.#components = components;
    this.#listener = init.listener;
    this.#security = components.security;
    this.#remote = init.offered;
    this.#name = ports.enrol(this.#takeCheck);
    this.#paths = new Paths({ network, ports, routes, gate, sharing, line, mile: init.mile, isRelayOnly: init.isRelayOnly, owner: this });
    this.#ice = this.#createAgent(init.offered === null);
  }

  /** Rejects if no socket can be opened. */
  async open(): Promise<void> {
    const { offered, isRelayOnly } = this.#init;
    if (!isRelayOnly) {
      const { host, port } = (await this.#paths.socketAt(this.#components.gate.source)).local;
      this.#candidates.push(formatCandidate('host', { host, port, priority: priorityOf('host') }));
    }
    if (offered !== null) this.setRemote(offered);
    this.#after(0, () => void this.#gather());
  }

  get local(): LinkParameters {
    return { ...this.#ice.local, fingerprints: this.#security.fingerprints, setup: setupAgainst(this.#remote), isLite: false };
  }

  get roundTripMs(): number | null {
    return this.#reached?.roundTripMs ?? null;
  }

  setRemote(remote: LinkParameters): void {
    const known = this.#ice.remote;
    if (this.#isClosed || (known !== null && areSame(known, remote))) return;
    this.#remote ??= remote;
    const flaw = flawOf({ ...remote, fingerprints: this.#remote.fingerprints });
    if (flaw !== null) return void this.#after(0, () => this.#fail(flaw));
    if (known !== null) this.restart();
    if (remote.isLite) this.#ice.isControlling = true;
    this.#ice.start(remote);
    this.#deadline = this.#after(this.#init.timeoutMs, () => this.#giveUp());
  }

  addCandidate(line: string | null): void {
    const { gate } = this.#components;
    if (this.#isClosed) return;
    if (line !== null) void gate.candidate(line).then((candidate) => candidate && this.#paths.add(candidate));
    else if (this.#init.offered === null && !this.#init.isRelayOnly && gate.hasRefused)
      this.#after(REFUSED_WAIT_MS, () => this.#paths.all.length === 0 && this.#giveUp());
  }

  restart(): void {
    if (this.#isClosed) return;
    this.#clearDeadline();
    if (this.#ice !== this.#reached) this.#ice.close();
    this.#ice = this.#createAgent(this.#ice.isControlling);
    this.#components.gate.restart();
    this.#paths.restart(this.#path);
    for (const path of this.#paths.all) this.#ice.add(path);
    this.#toldCount = 0;
    this.#after(0, () => this.#tell());
  }

  sendRtp(length: number): void {
    this.#security.sendRtp(length);
  }

  sendRtcp(length: number): void {
    this.#security.sendRtcp(length);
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
    this.#reached?.close();
    gate.close();
    ports.dismiss(this.#name);
    if (this.#init.mile?.isCut) this.#path = null;
    if (this.#security.close()) this.free();
    else this.#deadline = clock.at(clock.nowMs() + LINGER_MS, () => this.free());
  }

  /** Releases the sockets. Called once, after `close`. */
  free(): void {
    this.#clearDeadline();
    this.#path = null;
    this.#security.free();
    this.#paths.close();
    this.#components.onFreed(this);
  }

  send(datagram: Uint8Array): void {
    // A close_notify bypasses the impaired link, because its socket is released immediately afterwards.
    if (this.#isClosed) this.#path?.base.send(datagram, this.#path.remote);
    else this.#path?.send(datagram);
  }

  ended(cause: string, what: string): void {
    if (this.#path !== null) this.#fail(targetFailure(cause, `${placeText(this.#path.remote)} ${what}`));
  }

  found(path: Path): void {
    this.#ice.add(path);
  }

  receive(path: Path, bytes: Uint8Array, start: number, end: number, atMs: number): void {
    const first = end > start ? (bytes[start] as number) : 0;
    if (isMedia(first) || isDtls(first)) return this.#security.receive(bytes, start, end, atMs);
    if (this.#isClosed) return;
    const message = decodeStun(bytes.subarray(start, end));
    if (message === null) this.#listener.rejected('malformed');
    else if (isResponse(message)) for (const agent of this.#agents()) agent.takeResponse(message, path, atMs);
  }

  readonly #takeCheck: CheckTaker = (request, base, sender, atMs) => {
    if (this.#isClosed) return;
    const agent = this.#agents().find((each) => each.isMeant(request));
    const remote = agent === undefined ? null : sender();
    const path = remote === null ? null : this.#paths.ofCheck(base, remote, numberOf(request, ATTRIBUTE.priority) ?? 0);
    if (path !== null) agent?.takeRequest(request, path, atMs);
  };

  #agents(): IceAgent<Path>[] {
    return this.#reached === null || this.#reached === this.#ice ? [this.#ice] : [this.#ice, this.#reached];
  }

  async #gather(): Promise<void> {
    const { gate } = this.#components;
    this.#tell();
    await gather(this.#init, {
      ...this.#components,
      paths: this.#paths,
      takeCheck: this.#takeCheck,
      onCandidate: (line) => this.#tell(line),
      onTrouble: (failure, relay, remote) => {
        const isInUse = this.#path?.base === relay && (remote === null || remote === this.#path.remote);
        if (isInUse) this.#fail(failure);
        else gate.note(failure);
      },
    });
    if (this.#candidates.length === 0) this.#fail(gate.whyNoRelay());
    else this.#tell(null);
  }

  #tell(...more: (string | null)[]): void {
    this.#candidates.push(...more);
    while (!this.#isClosed && this.#toldCount < this.#candidates.length)
      this.#listener.candidate(this.#candidates[this.#toldCount++] ?? null);
  }

  #createAgent(isControlling: boolean): IceAgent<Path> {
    const agent: IceAgent<Path> = new IceAgent({
      clock: this.#components.clock,
      randomBytes,
      local: { ufrag: this.#name + randomText(8), password: randomText(32) },
      isControlling,
      onSelected: (path, mapped, atMs) => this.#select(agent, path, mapped, atMs),
      onConsentLost: ({ remote }, how) => {
        // Without consent, not even a close_notify may be sent.
        this.#path = null;
        const silence = `has not responded to consent checks for ${CONSENT_MS / 1000} s: it has stopped or dropped this connection, or the network path is down`;
        this.#fail(targetFailure(`consent-${how}`, `${placeText(remote)} ${how === 'expired' ? silence : 'revoked consent (STUN 403)'}`));
      },
    });
    return agent;
  }

  #select(agent: IceAgent<Path>, path: Path, mapped: Place | null, atMs: number): void {
    this.#path = path;
    if (agent === this.#reached) return;
    const isFirst = this.#reached === null;
    this.#reached?.close();
    this.#reached = agent;
    this.#clearDeadline();
    const direct = mapped === null || placeText(mapped) === placeText(path.base.local) ? 'host' : 'srflx';
    this.#listener.reached(atMs, path.isRelayed ? 'relay' : direct);
    if (isFirst && !this.#isClosed) this.#security.start(this.#remote as LinkParameters, this);
  }

  #after(waitMs: number, callback: () => void): TimerEntry {
    const { clock } = this.#components;
    return clock.at(clock.nowMs() + waitMs, () => this.#isClosed || callback());
  }

  #clearDeadline(): void {
    if (this.#deadline !== null) this.#components.clock.cancel(this.#deadline);
    this.#deadline = null;
  }

  #giveUp(): void {
    const tried = this.#paths.all.map(({ remote }) => remote);
    this.#fail(this.#components.gate.whyNoPath(tried, this.#ice.refusal, this.#init.timeoutMs));
  }

  #fail(failure: LinkFailure): void {
    if (this.#isClosed) return;
    this.close();
    this.#listener.failed(failure);
  }
}
