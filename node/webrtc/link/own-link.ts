// A link on the packet engine's sockets: puts paths, ICE, DTLS and SRTP together, and sorts what comes by its first byte
// (RFC 7983). Packets are taken from every path and sent on the selected one. During a restart there are two agents: the
// old one keeps its path alive until the new one has found another.

import { randomBytes } from 'node:crypto';
import type { Clock, TimerEntry } from '../../base/clock.ts';
import type { OpenSsl } from '../../media/openssl.ts';
import type { PacketScratch } from '../../media/packet-scratch.ts';
import { SRTP_NOT_AUTHENTIC, SRTP_REPLAYED, SrtpReceiver, SrtpSender } from '../../wire/srtp.ts';
import { formatCandidate, type Place, placeText, priorityOf } from './candidate.ts';
import { Dtls } from './dtls.ts';
import { targetFailure } from './gate.ts';
import { CONSENT_MS, IceAgent } from './ice.ts';
import { areSame, flawOf, isRtcp, setupAgainst } from './parameters.ts';
import { type Path, type PathOwner, Paths, type PathsInit } from './paths.ts';
import { type CheckTaker, LINK_NAME_LENGTH } from './ports.ts';
import { ATTRIBUTE, decodeStun, isResponse, numberOf } from './stun.ts';
import type { Link, LinkFailure, LinkInit, LinkListener, LinkParameters } from './types.ts';

export interface OwnLinkComponents extends Omit<PathsInit, 'isRelayOnly' | 'owner'> {
  readonly clock: Clock;
  readonly library: OpenSsl;
  readonly fingerprints: LinkParameters['fingerprints'];
  readonly out: PacketScratch;
  readonly onClosed: (link: Link) => void;
}

/** Datagrams of a peer that begins DTLS before we have its answer or a path. */
const EARLY_MAX = 4;
/** When all its candidates were refused, so long a peer that has ours may still show up from an address that is not. */
const REFUSED_WAIT_MS = 2_000;

const randomText = (length: number): string => randomBytes(length / 2).toString('hex');

export class OwnLink implements Link, PathOwner {
  readonly #init: LinkInit;
  readonly #components: OwnLinkComponents;
  readonly #listener: LinkListener;
  readonly #out: PacketScratch;
  readonly #name: string;
  readonly #paths: Paths;
  /** Ours so far, and how many of them the listener has heard since ICE last began. */
  readonly #candidates: (string | null)[] = [];
  #toldCount = 0;
  /** The latest agent, and the one whose path is used. */
  #ice: IceAgent<Path>;
  #reached: IceAgent<Path> | null = null;
  #path: Path | null = null;
  #deadline: TimerEntry | null = null;
  /** The first description: DTLS is not negotiated again. */
  #remote: LinkParameters | null;
  #dtls: Dtls | null = null;
  readonly #early: Uint8Array[] = [];
  #sender: SrtpSender | null = null;
  #receiver: SrtpReceiver | null = null;
  #isClosed = false;

  constructor(init: LinkInit, components: OwnLinkComponents) {
    const { network, ports, routes, gate, sharing } = components;
    this.#init = init;
    this.#components = components;
    this.#listener = init.listener;
    this.#out = components.out;
    this.#remote = init.offered;
    do this.#name = randomText(LINK_NAME_LENGTH);
    while (ports.checkTakers.has(this.#name));
    ports.checkTakers.set(this.#name, this.#takeCheck);
    this.#paths = new Paths({ network, ports, routes, gate, sharing, isRelayOnly: init.isRelayOnly, owner: this });
    this.#ice = this.#createAgent(init.offered === null);
  }

  /** Rejects where there is no socket. */
  async open(): Promise<void> {
    const { offered, isRelayOnly } = this.#init;
    if (!isRelayOnly) {
      const { host, port } = (await this.#paths.socketAt(this.#components.gate.source)).local;
      this.#candidates.push(formatCandidate('host', { host, port, priority: priorityOf('host') }));
    }
    if (offered !== null) this.setRemote(offered);
    this.#after(0, () => this.#gather());
  }

  get local(): LinkParameters {
    return { ...this.#ice.local, fingerprints: this.#components.fingerprints, setup: setupAgainst(this.#remote), isLite: false };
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
    if (this.#sender !== null) this.#path?.send(this.#out.head(this.#sender.protect(this.#out.bytes, 0, length)));
  }

  sendRtcp(length: number): void {
    if (this.#sender !== null) this.#path?.send(this.#out.head(this.#sender.protectRtcp(this.#out.bytes, 0, length)));
  }

  drops(): number {
    return this.#paths.drops();
  }

  close(): void {
    if (this.#isClosed) return;
    const { ports, gate, onClosed } = this.#components;
    this.#isClosed = true;
    this.#sender = null;
    this.#receiver = null;
    this.#clearDeadline();
    this.#ice.close();
    this.#reached?.close();
    this.#dtls?.close();
    this.#paths.close();
    gate.close();
    ports.checkTakers.delete(this.#name);
    onClosed(this);
  }

  found(path: Path): void {
    this.#ice.add(path);
  }

  receive(path: Path, bytes: Uint8Array, start: number, end: number, atMs: number): void {
    if (end === start || (bytes[start] as number) >> 6 !== 2) return this.#takeControl(path, bytes.subarray(start, end), atMs);
    // Media may overtake the last flight of DTLS.
    if (this.#receiver === null) return;
    const isReport = isRtcp(bytes, start);
    const length = isReport ? this.#receiver.unprotectRtcp(bytes, start, end - start) : this.#receiver.unprotect(bytes, start, end - start);
    if (length === SRTP_NOT_AUTHENTIC) this.#listener.rejected('auth');
    else if (length < 0) this.#listener.rejected(length === SRTP_REPLAYED ? 'replayed' : 'malformed');
    else if (isReport) this.#listener.rtcp(bytes, start, start + length, atMs);
    else this.#listener.rtp(bytes, start, start + length, atMs);
  }

  #takeControl(path: Path, datagram: Uint8Array, atMs: number): void {
    const first = datagram[0] ?? 0;
    if (first >= 20 && first < 64) {
      if (this.#dtls !== null) this.#dtls.take(datagram);
      else if (this.#early.length < EARLY_MAX) this.#early.push(new Uint8Array(datagram));
      return;
    }
    const message = decodeStun(datagram);
    if (message === null) this.#listener.rejected('malformed');
    else if (isResponse(message)) for (const agent of this.#agents()) agent.takeResponse(message, path, atMs);
  }

  readonly #takeCheck: CheckTaker = (request, base, sender, atMs) => {
    const agent = this.#agents().find((each) => each.isMeant(request));
    const remote = agent === undefined ? null : sender();
    const path = remote === null ? null : this.#paths.ofCheck(base, remote, numberOf(request, ATTRIBUTE.priority) ?? 0);
    if (path !== null) agent?.takeRequest(request, path, atMs);
  };

  #agents(): IceAgent<Path>[] {
    return this.#reached === null || this.#reached === this.#ice ? [this.#ice] : [this.#ice, this.#reached];
  }

  #gather(): void {
    this.#tell(null);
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
        // Without consent not even a farewell may be sent.
        this.#path = null;
        const silence = `has answered no check for ${CONSENT_MS / 1000} s: it has stopped, has dropped this connection, or the way is cut`;
        this.#fail(
          targetFailure(`consent-${how}`, `${placeText(remote)} ${how === 'expired' ? silence : 'wants no more packets (STUN 403)'}`),
        );
      },
    });
    return agent;
  }

  #select(agent: IceAgent<Path>, path: Path, mapped: Place | null, atMs: number): void {
    this.#path = path;
    if (agent === this.#reached) return;
    this.#reached?.close();
    this.#reached = agent;
    this.#clearDeadline();
    const direct = mapped === null || placeText(mapped) === placeText(path.base.local) ? 'host' : 'srflx';
    this.#listener.reached(atMs, path.isRelayed ? 'relay' : direct);
    if (this.#dtls === null && !this.#isClosed) this.#secure(this.#remote as LinkParameters, path);
  }

  #secure(remote: LinkParameters, firstPath: Path): void {
    const { clock, library } = this.#components;
    this.#dtls = new Dtls({
      clock,
      library,
      isClient: setupAgainst(remote) === 'active',
      fingerprints: remote.fingerprints,
      timeoutMs: this.#init.timeoutMs,
      send: (datagram) => this.#path?.send(datagram),
      onKeys: (ours, theirs) => {
        this.#sender = new SrtpSender(ours, library.cipher);
        this.#receiver = new SrtpReceiver(theirs, library.cipher);
        this.#listener.secured(clock.nowMs());
      },
      onEnded: (cause, what) => this.#fail(targetFailure(cause, `${placeText((this.#path ?? firstPath).remote)} ${what}`)),
    });
    this.#dtls.start();
    for (const datagram of this.#early.splice(0)) this.#dtls.take(datagram);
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
