// One TURN allocation (RFC 8656), used as an ICE base. Each peer gets a channel, which also installs its permission.
// The allocation and its channels are refreshed until it is closed. Authentication uses long-term credentials with MD5
// (RFC 8489, 9.2).

import { hash } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import type { TimerEntry } from '../../base/clock.ts';
import type { PacketNetwork } from '../../media/packet-batch.ts';
import { PacketScratch } from '../../media/packet-scratch.ts';
import type { NetAddress } from '../../media/udp.ts';
import { read16 } from '../../wire/big-endian.ts';
import { type Asking, ask, transactionId } from './ask.ts';
import { type Place, placeText } from './candidate.ts';
import { type AdmittedServer, failureOfError, targetFailure } from './gate.ts';
import { type Base, type CheckTaker, isCheck, type Receiver } from './ports.ts';
import {
  ATTRIBUTE,
  type Attribute,
  CLASS,
  decodeStun,
  encodeStun,
  errorOf,
  isResponse,
  METHOD,
  numberOf,
  padded,
  placeOf,
  type StunMessage,
} from './stun.ts';
import { CHANNEL_HEADER_BYTES, isChannelData, type Line, type LineUser } from './turn-line.ts';
import type { LinkFailure } from './types.ts';

export interface RelayInit extends Pick<Asking, 'clock' | 'askers'> {
  readonly network: PacketNetwork;
  readonly server: AdmittedServer;
  readonly openLine: (user: LineUser) => Line;
  readonly takeCheck: CheckTaker;
  /** Reports that `remote` can no longer be reached, or that no peer can if it is null. */
  readonly onTrouble: (failure: LinkFailure, relay: Base, remote: NetAddress | null) => void;
}

interface Peer {
  readonly remote: NetAddress;
  readonly channel: number;
  /** Null once released. The channel number stays bound to the address, because the server remembers it. */
  receiver: Receiver | null;
}

const CHANNEL_FIRST = 0x4000;
const CHANNELS_MAX = 0x1000;
const LIFETIME_S = 600;
/** Permissions last five minutes. */
const REFRESH_MS_MAX = 240_000;
const REFRESH_MS_MIN = 1_000;
const REFRESH_TIMEOUT_MS = 30_000;
const UDP = 17 << 24;
const IPV6 = 2 << 24;
const UNAUTHENTICATED = 401;
const ALLOCATION_MISMATCH = 437;
const STALE_NONCE = 438;
const ADVICE: Readonly<Record<number, string>> = {
  401: ': check username and credential, which may have expired',
  403: ': the server denies that address or this user',
  486: ': this user has reached the allocation quota',
  508: ': the server is out of ports or bandwidth',
};

const scratch = new PacketScratch(2_200);

export class Relay implements Base, LineUser {
  readonly isRelay = true;
  /** The relayed address, known after allocation. */
  local: Place = { host: '', port: 0 };
  readonly #init: RelayInit;
  readonly #line: Line;
  readonly #leaving = new AbortController();
  /** Indexed by channel. */
  readonly #peers: Peer[] = [];
  #key: Uint8Array | null = null;
  #identity: readonly Attribute[] = [];
  #timer: TimerEntry | null = null;

  constructor(init: RelayInit) {
    this.#init = init;
    this.#line = init.openLine(this);
    setMaxListeners(0, this.#leaving.signal);
  }

  /** 'mismatch' means that the server still has an allocation for an earlier user of this port, so another port should be tried. */
  async allocate(isIpv6: boolean, timeoutMs: number): Promise<'allocated' | 'mismatch' | 'failed'> {
    const attributes: Attribute[] = [[ATTRIBUTE.requestedTransport, UDP]];
    if (isIpv6) attributes.push([ATTRIBUTE.requestedFamily, IPV6]);
    const response = await this.#ask(METHOD.allocate, attributes, timeoutMs);
    const relayed = response?.class === CLASS.success ? placeOf(response, ATTRIBUTE.relayedAddress) : null;
    if (response === null || relayed === null) {
      this.#fail(this.#failureOf(response === null ? 'turn-no-answer' : 'turn-refused', 'an allocation', response));
      return response !== null && errorOf(response).code === ALLOCATION_MISMATCH ? 'mismatch' : 'failed';
    }
    this.local = relayed;
    this.#planRefresh(response);
    return 'allocated';
  }

  claim(remote: NetAddress, receiver: Receiver): boolean {
    const peer = this.#peerAt(remote) ?? { remote, channel: CHANNEL_FIRST + this.#peers.length, receiver };
    if (peer.channel >= CHANNEL_FIRST + CHANNELS_MAX) return false;
    peer.receiver = receiver;
    this.#peers[peer.channel - CHANNEL_FIRST] = peer;
    // Not awaited, because a check that arrives before the binding is retransmitted.
    void this.#bind(peer);
    return true;
  }

  release(remote: NetAddress): void {
    const peer = this.#peerAt(remote);
    if (peer !== undefined) peer.receiver = null;
  }

  send(bytes: Uint8Array, to: NetAddress): void {
    const peer = this.#peerAt(to);
    if (peer === undefined || this.#isLeft) return;
    const end = CHANNEL_HEADER_BYTES + bytes.length;
    scratch.view.setUint16(0, peer.channel);
    scratch.view.setUint16(2, bytes.length);
    scratch.bytes.set(bytes, CHANNEL_HEADER_BYTES);
    scratch.view.setInt32(end, 0);
    this.#line.send(scratch.head(padded(end)));
  }

  drops(): number {
    return this.#line.drops();
  }

  leave(): void {
    if (this.#isLeft) return;
    this.#leaving.abort();
    if (this.#timer !== null) this.#init.clock.cancel(this.#timer);
    this.#line.send(encodeStun(METHOD.refresh, transactionId(), [[ATTRIBUTE.lifetime, 0], ...this.#identity], this.#key));
    this.#line.close();
  }

  broken(error: Error): void {
    this.#fail(failureOfError('turn', this.#init.server.url, error));
  }

  receive(bytes: Uint8Array, start: number, end: number, atMs: number): void {
    const data = start + CHANNEL_HEADER_BYTES;
    if (data > end || this.#isLeft) return;
    if (!isChannelData(bytes, start)) return this.#takeMessage(decodeStun(bytes.subarray(start, end)), atMs);
    const peer = this.#peers[read16(bytes, start) - CHANNEL_FIRST];
    const dataEnd = data + read16(bytes, start + 2);
    if (peer === undefined || dataEnd > end) return;
    if (isCheck(bytes, data)) this.#takeCheck(bytes.subarray(data, dataEnd), peer.remote, atMs);
    else peer.receiver?.receive(bytes, data, dataEnd, atMs);
  }

  get #isLeft(): boolean {
    return this.#leaving.signal.aborted;
  }

  #peerAt({ host, port }: Place): Peer | undefined {
    for (const peer of this.#peers) if (peer.remote.port === port && peer.remote.host === host) return peer;
    return undefined;
  }

  #takeMessage(message: StunMessage | null, atMs: number): void {
    if (message === null) return;
    if (isResponse(message)) return this.#init.askers.get(message.id)?.(message);
    const from = placeOf(message, ATTRIBUTE.peerAddress);
    const data = message.attributes.get(ATTRIBUTE.data);
    if (message.method !== METHOD.data || from === null || data === undefined) return;
    if (isCheck(data, 0)) this.#takeCheck(data, from, atMs);
    else this.#peerAt(from)?.receiver?.receive(data, 0, data.length, atMs);
  }

  #takeCheck(datagram: Uint8Array, { host, port }: Place, atMs: number): void {
    const request = decodeStun(datagram);
    const sender = (): NetAddress | null => {
      try {
        return this.#init.network.address(host, port);
      } catch {
        return null;
      }
    };
    if (request !== null) this.#init.takeCheck(request, this, sender, atMs);
  }

  /**
   * Sends a request, and retries after an authentication challenge or a stale nonce. Resolves to null without a
   * response or once closed.
   */
  async #ask(method: number, attributes: readonly Attribute[], timeoutMs = REFRESH_TIMEOUT_MS): Promise<StunMessage | null> {
    const { clock, askers, server } = this.#init;
    const { username = '', credential = '' } = server;
    const asking = {
      clock,
      askers,
      timeoutMs,
      signal: this.#leaving.signal,
      isReliable: server.transport !== 'udp',
      send: this.#line.send,
    };
    for (let tries = 1; ; tries++) {
      const response = await ask(asking, method, [...attributes, ...this.#identity], this.#key);
      if (response === null || this.#isLeft) return null;
      const { code } = errorOf(response);
      const realm = response.attributes.get(ATTRIBUTE.realm);
      const nonce = response.attributes.get(ATTRIBUTE.nonce);
      const isChallenge = code === STALE_NONCE || (code === UNAUTHENTICATED && this.#key === null);
      if (!isChallenge || realm === undefined || nonce === undefined || tries === 3) return response;
      this.#key = hash('md5', `${username}:${realm}:${credential}`, 'buffer');
      this.#identity = [
        [ATTRIBUTE.username, username],
        [ATTRIBUTE.realm, new Uint8Array(realm)],
        [ATTRIBUTE.nonce, new Uint8Array(nonce)],
      ];
    }
  }

  async #bind({ remote, channel }: Peer): Promise<void> {
    const response = await this.#ask(METHOD.channelBind, [
      [ATTRIBUTE.channelNumber, channel << 16],
      [ATTRIBUTE.peerAddress, remote],
    ]);
    if (response?.class === CLASS.success || this.#isLeft) return;
    const cause = response === null ? 'turn-no-answer' : 'turn-peer-refused';
    this.#init.onTrouble(this.#failureOf(cause, `a channel to ${placeText(remote)}`, response), this, remote);
  }

  #planRefresh(granted: StunMessage): void {
    const { clock } = this.#init;
    const halfMs = (numberOf(granted, ATTRIBUTE.lifetime) ?? LIFETIME_S) * 500;
    this.#timer = clock.at(clock.nowMs() + Math.max(REFRESH_MS_MIN, Math.min(REFRESH_MS_MAX, halfMs)), () => void this.#refresh());
  }

  async #refresh(): Promise<void> {
    const response = await this.#ask(METHOD.refresh, [[ATTRIBUTE.lifetime, LIFETIME_S]]);
    if (response?.class !== CLASS.success) return this.#fail(this.#failureOf('turn-lost', 'an allocation refresh', response));
    this.#planRefresh(response);
    for (const peer of this.#peers) if (peer.receiver !== null) void this.#bind(peer);
  }

  #failureOf(cause: string, wish: string, response: StunMessage | null): LinkFailure {
    const error = response === null ? null : errorOf(response);
    const answer = error === null ? 'got no response' : `was rejected with ${error.text}${ADVICE[error.code] ?? ''}`;
    return targetFailure(cause, `${this.#init.server.url}: the request for ${wish} ${answer}`);
  }

  #fail(failure: LinkFailure): void {
    if (this.#isLeft) return;
    this.leave();
    this.#init.onTrouble(failure, this, null);
  }
}
