// One TURN allocation (RFC 8656), used as an ICE base. Each peer gets a channel, which also installs its permission.
// The allocation and its channels are refreshed until it is closed. Authentication uses long-term credentials with MD5
// (RFC 8489, 9.2).

import { hash } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { read16 } from '../../../base/binary/big-endian.ts';
import type { TimerEntry } from '../../../base/clock.ts';
import { addressText } from '../../../base/host-port.ts';
import { orNull } from '../../../base/results.ts';
import type { PacketNetwork } from '../../media/packet-batch.ts';
import { PacketScratch } from '../../media/packet-scratch.ts';
import type { NetAddress } from '../../media/udp/udp.ts';
import { type AdmittedServer, linkFailureOfError, linkTargetFailure } from './address-gate.ts';
import { type IceAddress, type IceTransport, transportOfServer } from './candidate.ts';
import type { FramedStreamListener } from './framed-stream.ts';
import { type CheckHandler, type DatagramReceiver, type IceBase, isBindingRequest } from './ports.ts';
import {
  ATTRIBUTE,
  alignToWord,
  CLASS,
  decodeStun,
  encodeStun,
  isResponse,
  METHOD,
  type StunAttribute,
  type StunMessage,
  stunAddressOf,
  stunErrorOf,
  stunNumberOf,
} from './stun.ts';
import { type StunTransactionContext, sendStunRequest, transactionId } from './stun-transaction.ts';
import { CHANNEL_HEADER_BYTES, isChannelData, type TurnTransport } from './turn-transport.ts';
import type { LinkFailure } from './types.ts';

export interface TurnRelayInit extends Pick<StunTransactionContext, 'clock' | 'transactions'> {
  readonly network: PacketNetwork;
  readonly server: AdmittedServer;
  readonly openTransport: (listener: FramedStreamListener) => TurnTransport;
  readonly onCheck: CheckHandler;
  /** Reports that `remote` can no longer be reached, or that no peer can if it is null. */
  readonly onFailure: (failure: LinkFailure, relay: IceBase, remote: NetAddress | null) => void;
}

interface RelayPeer {
  readonly remote: NetAddress;
  readonly channel: number;
  /** Null once released. The channel number stays bound to the address, because the server remembers it. */
  receiver: DatagramReceiver | null;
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
const HINTS: Readonly<Record<number, string>> = {
  401: ': check username and credential, which may have expired',
  403: ': the server denies that address or this user',
  486: ': this user has reached the allocation quota',
  508: ': the server is out of ports or bandwidth',
};

const scratch = new PacketScratch(2_200);

export class TurnRelay implements IceBase, FramedStreamListener {
  readonly isRelay = true;
  readonly transport: IceTransport;
  /** The relayed address, known after allocation. */
  local: IceAddress = { host: '', port: 0 };
  readonly #init: TurnRelayInit;
  readonly #transport: TurnTransport;
  readonly #abortController = new AbortController();
  /** Indexed by channel. */
  readonly #peers: RelayPeer[] = [];
  #key: Uint8Array | null = null;
  #authAttributes: readonly StunAttribute[] = [];
  #timer: TimerEntry | null = null;

  constructor(init: TurnRelayInit) {
    this.#init = init;
    this.transport = transportOfServer(init.server);
    this.#transport = init.openTransport(this);
    setMaxListeners(0, this.#abortController.signal);
  }

  /** 'mismatch' means that the server still has an allocation for an earlier user of this port, so another port should be tried. */
  async allocate(isIpv6: boolean, timeoutMs: number): Promise<'allocated' | 'mismatch' | 'failed'> {
    const attributes: StunAttribute[] = [[ATTRIBUTE.requestedTransport, UDP]];
    if (isIpv6) attributes.push([ATTRIBUTE.requestedFamily, IPV6]);
    const response = await this.#request(METHOD.allocate, attributes, timeoutMs);
    const relayed = response?.class === CLASS.success ? stunAddressOf(response, ATTRIBUTE.relayedAddress) : null;
    if (response === null || relayed === null) {
      this.#fail(this.#failureOf(response === null ? 'turn-no-answer' : 'turn-refused', 'an allocation', response));
      return response !== null && stunErrorOf(response).code === ALLOCATION_MISMATCH ? 'mismatch' : 'failed';
    }
    this.local = relayed;
    this.#scheduleRefresh(response);
    return 'allocated';
  }

  claim(remote: NetAddress, receiver: DatagramReceiver): boolean {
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
    if (peer === undefined || this.#isClosed) return;
    const end = CHANNEL_HEADER_BYTES + bytes.length;
    scratch.view.setUint16(0, peer.channel);
    scratch.view.setUint16(2, bytes.length);
    scratch.bytes.set(bytes, CHANNEL_HEADER_BYTES);
    scratch.view.setInt32(end, 0);
    this.#transport.send(scratch.head(alignToWord(end)));
  }

  drops(): number {
    return this.#transport.drops();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#abortController.abort();
    if (this.#timer !== null) this.#init.clock.cancel(this.#timer);
    this.#transport.send(encodeStun(METHOD.refresh, transactionId(), [[ATTRIBUTE.lifetime, 0], ...this.#authAttributes], this.#key));
    this.#transport.close();
  }

  onError(error: Error): void {
    this.#fail(linkFailureOfError('turn', this.#init.server.url, error));
  }

  receive(bytes: Uint8Array, start: number, end: number, atMs: number): void {
    const data = start + CHANNEL_HEADER_BYTES;
    if (data > end || this.#isClosed) return;
    if (!isChannelData(bytes, start)) return this.#onMessage(decodeStun(bytes.subarray(start, end)), atMs);
    const peer = this.#peers[read16(bytes, start) - CHANNEL_FIRST];
    const dataEnd = data + read16(bytes, start + 2);
    if (peer === undefined || dataEnd > end) return;
    if (isBindingRequest(bytes, data)) this.#onCheck(bytes.subarray(data, dataEnd), peer.remote, atMs);
    else peer.receiver?.receive(bytes, data, dataEnd, atMs);
  }

  get #isClosed(): boolean {
    return this.#abortController.signal.aborted;
  }

  #peerAt({ host, port }: IceAddress): RelayPeer | undefined {
    for (const peer of this.#peers) if (peer.remote.port === port && peer.remote.host === host) return peer;
    return undefined;
  }

  #onMessage(message: StunMessage | null, atMs: number): void {
    if (message === null) return;
    if (isResponse(message)) return this.#init.transactions.get(message.id)?.(message);
    const from = stunAddressOf(message, ATTRIBUTE.peerAddress);
    const data = message.attributes.get(ATTRIBUTE.data);
    if (message.method !== METHOD.data || from === null || data === undefined) return;
    if (isBindingRequest(data, 0)) this.#onCheck(data, from, atMs);
    else this.#peerAt(from)?.receiver?.receive(data, 0, data.length, atMs);
  }

  #onCheck(datagram: Uint8Array, { host, port }: IceAddress, atMs: number): void {
    const request = decodeStun(datagram);
    const sender = (): NetAddress | null => orNull(() => this.#init.network.address(host, port));
    if (request !== null) this.#init.onCheck(request, this, sender, atMs);
  }

  /**
   * Sends a request, and retries after an authentication challenge or a stale nonce. Resolves to null without a
   * response or once closed.
   */
  async #request(method: number, attributes: readonly StunAttribute[], timeoutMs = REFRESH_TIMEOUT_MS): Promise<StunMessage | null> {
    const { clock, transactions, server } = this.#init;
    const { username = '', credential = '' } = server;
    const context = {
      clock,
      transactions,
      timeoutMs,
      signal: this.#abortController.signal,
      isReliable: server.transport !== 'udp',
      send: this.#transport.send,
    };
    for (let attempt = 1; ; attempt++) {
      const response = await sendStunRequest(context, method, [...attributes, ...this.#authAttributes], this.#key);
      if (response === null || this.#isClosed) return null;
      const { code } = stunErrorOf(response);
      const realm = response.attributes.get(ATTRIBUTE.realm);
      const nonce = response.attributes.get(ATTRIBUTE.nonce);
      const isChallenge = code === STALE_NONCE || (code === UNAUTHENTICATED && this.#key === null);
      if (!isChallenge || realm === undefined || nonce === undefined || attempt === 3) return response;
      this.#key = hash('md5', `${username}:${realm}:${credential}`, 'buffer');
      this.#authAttributes = [
        [ATTRIBUTE.username, username],
        [ATTRIBUTE.realm, new Uint8Array(realm)],
        [ATTRIBUTE.nonce, new Uint8Array(nonce)],
      ];
    }
  }

  async #bind({ remote, channel }: RelayPeer): Promise<void> {
    const response = await this.#request(METHOD.channelBind, [
      [ATTRIBUTE.channelNumber, channel << 16],
      [ATTRIBUTE.peerAddress, remote],
    ]);
    if (response?.class === CLASS.success || this.#isClosed) return;
    const cause = response === null ? 'turn-no-answer' : 'turn-peer-refused';
    this.#init.onFailure(this.#failureOf(cause, `a channel to ${addressText(remote)}`, response), this, remote);
  }

  #scheduleRefresh(response: StunMessage): void {
    const { clock } = this.#init;
    const halfLifetimeMs = (stunNumberOf(response, ATTRIBUTE.lifetime) ?? LIFETIME_S) * 500;
    this.#timer = clock.at(clock.nowMs() + Math.max(REFRESH_MS_MIN, Math.min(REFRESH_MS_MAX, halfLifetimeMs)), () => void this.#refresh());
  }

  async #refresh(): Promise<void> {
    const response = await this.#request(METHOD.refresh, [[ATTRIBUTE.lifetime, LIFETIME_S]]);
    if (response?.class !== CLASS.success) return this.#fail(this.#failureOf('turn-lost', 'an allocation refresh', response));
    this.#scheduleRefresh(response);
    for (const peer of this.#peers) if (peer.receiver !== null) void this.#bind(peer);
  }

  #failureOf(cause: string, subject: string, response: StunMessage | null): LinkFailure {
    const error = response === null ? null : stunErrorOf(response);
    const outcome = error === null ? 'got no response' : `was rejected with ${error.text}${HINTS[error.code] ?? ''}`;
    return linkTargetFailure(cause, `${this.#init.server.url}: the request for ${subject} ${outcome}`);
  }

  #fail(failure: LinkFailure): void {
    if (this.#isClosed) return;
    this.close();
    this.#init.onFailure(failure, this, null);
  }
}
