// One terminal's RAS channel: its UDP socket, and requests that are retransmitted until they get a response (H.225.0,
// 7.19). Terminals cannot share a socket, because an IRQ identifies its terminal only by the destination address.
// Packets from any address but the gatekeeper's are ignored. With a password, wrongly signed messages are ignored but
// unsigned ones are accepted, because gatekeepers sign only some messages.

import type { TimerEntry } from '../../../base/clock.ts';
import { addressText } from '../../../base/host-port.ts';
import type { TraceDirection } from '../../../base/trace/trace.ts';
import type { NetAddress, UdpSocket } from '../../media/udp/udp.ts';
import { fromTransport } from '../addresses.ts';
import type { H235Signer } from '../codec/h235-auth.ts';
import { decodePer } from '../codec/per/codec.ts';
import { RasMessage } from '../codec/ras.ts';
import { encodeRas, isRasResponse, rasCommonFields, reasonName, unknownMessageResponseFor } from '../codec/ras-messages.ts';
import { targetFailure } from '../failure.ts';
import { traceRas } from '../trace.ts';
import type { H323Address } from '../types.ts';
import { type RasFailure, rasRejection } from './failure.ts';
import type { RasComponents } from './types.ts';

const TRANSMISSIONS_MAX = 3;
/** Total wait for a response, however many RequestInProgress messages arrive. */
const PROGRESS_MS_MAX = 120_000;
const SEQUENCE_NUMBER_MAX = 65_535;
/** Limits the kernel memory that a flood can occupy in each of thousands of sockets. */
const BUFFER_BYTES = 65_536;

const MESSAGE_PREFIXES = {
  GRQ: 'gatekeeper',
  RRQ: 'registration',
  URQ: 'unregistration',
  ARQ: 'admission',
  BRQ: 'bandwidth',
  DRQ: 'disengage',
} as const;

export type RasRequestName = keyof typeof MESSAGE_PREFIXES;
export type RequestOf<Name extends RasRequestName> = Omit<
  NonNullable<RasMessage[`${(typeof MESSAGE_PREFIXES)[Name]}Request`]>,
  'requestSeqNum'
>;
export type ConfirmOf<Name extends RasRequestName> = NonNullable<RasMessage[`${(typeof MESSAGE_PREFIXES)[Name]}Confirm`]>;
export type RasOutcome<Name extends RasRequestName> =
  { readonly ok: true; readonly confirm: ConfirmOf<Name>; readonly atMs: number } | { readonly ok: false; readonly failure: RasFailure };

export interface RasChannelListener {
  /** Returns false for an unsupported request. */
  onRequest(message: RasMessage): boolean;
  onResponse(request: RasRequestName, responseMs: number | null, failure?: RasFailure): void;
}

interface PendingRasRequest {
  readonly name: RasRequestName;
  readonly number: number;
  readonly message: RasMessage;
  readonly startedMs: number;
  transmissions: number;
  timer?: TimerEntry;
  /** Reported instead of a plain timeout if a response arrived but was ignored. */
  ignoredResponse?: RasFailure;
  onOutcome(outcome: RasOutcome<RasRequestName>): void;
}

export class RasChannel {
  readonly #components: RasComponents;
  readonly #signer: H235Signer | null;
  readonly #listener: RasChannelListener;
  readonly #pending = new Map<number, PendingRasRequest>();
  #socket: UdpSocket | null = null;
  #gatekeeper: NetAddress | null = null;
  #sequenceNumber: number;
  #isClosed = false;
  #onIdle: (() => void) | null = null;

  constructor(components: RasComponents, signer: H235Signer | null, listener: RasChannelListener) {
    this.#components = components;
    this.#signer = signer;
    this.#listener = listener;
    this.#sequenceNumber = Math.floor(components.random() * SEQUENCE_NUMBER_MAX);
  }

  /** 0 until the socket is open. */
  get port(): number {
    return this.#socket?.local.port ?? 0;
  }

  /** Rejects with the socket error. */
  async open(): Promise<void> {
    if (this.#socket !== null) return;
    const { network, host } = this.#components;
    const socket = await network.open({
      host,
      port: 0,
      receiveBufferBytes: BUFFER_BYTES,
      sendBufferBytes: BUFFER_BYTES,
      onPacket: (bytes, from, atMs) => this.#receive(bytes, from, atMs),
    });
    if (this.#isClosed || this.#socket !== null) socket.close();
    else this.#socket = socket;
  }

  /** Returns the network address if it is an allowed and usable target, and a failure otherwise. */
  checkAddress(address: H323Address | null): NetAddress | RasFailure {
    if (address === null) return targetFailure('protocol', 'the gatekeeper did not provide an IP address');
    try {
      this.#components.admit?.(address.host, address.port);
      return this.#components.network.address(address.host, address.port);
    } catch (error) {
      return targetFailure('redirect-refused', (error as Error).message);
    }
  }

  /** Sets the gatekeeper's address. */
  setGatekeeper(address: H323Address | null): RasFailure | null {
    const checked = this.checkAddress(address);
    if ('cause' in checked) return checked;
    this.#gatekeeper = checked;
    return null;
  }

  nextSequenceNumber(): number {
    do this.#sequenceNumber = (this.#sequenceNumber % SEQUENCE_NUMBER_MAX) + 1;
    while (this.#pending.has(this.#sequenceNumber) && this.#pending.size < SEQUENCE_NUMBER_MAX);
    return this.#sequenceNumber;
  }

  /** Sends a request and returns its sequence number, for `abandon`. */
  request<Name extends RasRequestName>(name: Name, body: RequestOf<Name>, onOutcome: (outcome: RasOutcome<Name>) => void): number {
    const number = this.nextSequenceNumber();
    const message = { [`${MESSAGE_PREFIXES[name]}Request`]: { ...body, requestSeqNum: number } };
    const startedMs = this.#components.clock.nowMs();
    if (this.#isClosed) return number;
    const pending: PendingRasRequest = { name, number, message, startedMs, transmissions: 0, onOutcome };
    this.#pending.set(number, pending);
    this.#transmit(pending);
    return number;
  }

  send(message: RasMessage, to = this.#gatekeeper): void {
    // The GRQ is unsigned, because discovery negotiates the authentication method.
    const signer = message.gatekeeperRequest === undefined ? this.#signer : null;
    if (to === null || this.#socket === null) return;
    const bytes = encodeRas(message, signer);
    this.#trace('sent', bytes, to);
    this.#socket.send(bytes, to);
  }

  /** Calls `then` once, as soon as no request is pending. */
  whenIdle(then: () => void): void {
    this.#onIdle = this.#pending.size === 0 ? null : then;
    if (this.#onIdle === null) then();
  }

  /** Returns the requests that have been pending for at least `ms`. */
  requestsOlderThan(ms: number): RasRequestName[] {
    const sinceMs = this.#components.clock.nowMs() - ms;
    return [...this.#pending.values()].filter(({ startedMs }) => startedMs <= sinceMs).map(({ name }) => name);
  }

  abandon(number: number): void {
    const timer = this.#pending.get(number)?.timer;
    if (timer !== undefined) this.#components.clock.cancel(timer);
    this.#pending.delete(number);
  }

  abandonAll(): void {
    for (const number of this.#pending.keys()) this.abandon(number);
  }

  close(): void {
    this.#isClosed = true;
    this.abandonAll();
    this.#socket?.flush();
    this.#socket?.close();
    this.#socket = null;
  }

  #transmit(pending: PendingRasRequest): void {
    const { clock, rasMs, onCount } = this.#components;
    if (pending.transmissions === TRANSMISSIONS_MAX) {
      const address = this.#gatekeeper === null ? null : addressText(this.#gatekeeper);
      const failure: RasFailure = pending.ignoredResponse ?? {
        ...targetFailure('timeout', `${pending.name}${address === null ? '' : ` at ${address}`}: no response from the gatekeeper`),
        fields: { stage: 'ras', request: pending.name, ...(address !== null && { address }) },
      };
      return this.#finish(pending, { ok: false, failure });
    }
    if (pending.transmissions > 0) onCount('retransmission-sent', 1);
    pending.transmissions += 1;
    this.send(pending.message);
    this.#scheduleRetransmit(pending, clock.nowMs() + rasMs);
  }

  #scheduleRetransmit(pending: PendingRasRequest, untilMs: number): void {
    const { clock } = this.#components;
    if (pending.timer !== undefined) clock.cancel(pending.timer);
    pending.timer = clock.at(untilMs, () => this.#transmit(pending));
  }

  #finish(pending: PendingRasRequest, outcome: RasOutcome<RasRequestName>): void {
    if (outcome.ok) this.#listener.onResponse(pending.name, Math.max(0, outcome.atMs - pending.startedMs));
    else this.#listener.onResponse(pending.name, null, outcome.failure);
    // The listener may have closed the channel.
    if (!this.#pending.has(pending.number)) return;
    this.abandon(pending.number);
    pending.onOutcome(outcome);
    if (this.#onIdle !== null) this.whenIdle(this.#onIdle);
  }

  #receive(bytes: Uint8Array, from: NetAddress, atMs: number): void {
    if (this.#isClosed) return;
    this.#trace('received', bytes, from);
    const decoded = decodePer(RasMessage, bytes);
    if (!decoded.ok) return this.#components.onCount('malformed', 1);
    const message = decoded.value;
    const { requestSeqNum = 0, cryptoTokens, rejectReason } = rasCommonFields(message);
    const isRequest = !isRasResponse(message);
    const pending = isRequest ? undefined : this.#pending.get(requestSeqNum);
    if (from !== this.#gatekeeper) {
      const detail = `the response came from ${addressText(from)}, not from the gatekeeper's address`;
      return this.#ignore('wrong-sender', pending, targetFailure('timeout', detail));
    }
    // Rejects are not verified, because a gatekeeper that rejects the password signs with a different one.
    if (rejectReason === undefined && this.#signer?.verify(bytes, cryptoTokens) === 'forged') {
      return this.#ignore('forged', pending, targetFailure('auth-rejected', 'the gatekeeper signed with a different password'));
    }
    if (pending !== undefined) this.#onResponse(pending, message, atMs);
    else if (!isRequest) this.#components.onCount('stray-response', 1);
    else if (!this.#listener.onRequest(message)) this.send(unknownMessageResponseFor(message, bytes));
  }

  #trace(direction: TraceDirection, bytes: Uint8Array, remote: NetAddress): void {
    const { trace, history, clock } = this.#components;
    history?.add(clock.nowMs(), direction, bytes, { protocol: 'ras', local: this.#socket?.local, remote });
    if (trace !== undefined) traceRas(trace, direction, bytes, addressText(remote));
  }

  #ignore(kind: string, pending: PendingRasRequest | undefined, ignoredResponse: RasFailure): void {
    this.#components.onCount(kind, 1);
    if (pending !== undefined) pending.ignoredResponse = ignoredResponse;
  }

  #onResponse(pending: PendingRasRequest, message: RasMessage, atMs: number): void {
    const { name } = pending;
    const confirm = message[`${MESSAGE_PREFIXES[name]}Confirm`];
    if (confirm !== undefined) return this.#finish(pending, { ok: true, confirm, atMs });
    const reject = message[`${MESSAGE_PREFIXES[name]}Reject`];
    if (reject !== undefined) {
      const alternates = (reject.altGKInfo?.alternateGatekeeper ?? []).flatMap(({ rasAddress }) => fromTransport(rasAddress) ?? []);
      const failure = rasRejection(name, reasonName(reject.rejectReason), alternates.map(addressText));
      return this.#finish(pending, { ok: false, failure });
    }
    if (message.unknownMessageResponse !== undefined) {
      return this.#finish(pending, { ok: false, failure: targetFailure('protocol', `the gatekeeper did not understand the ${name}`) });
    }
    if (message.requestInProgress === undefined) return this.#components.onCount('stray-response', 1);
    this.#scheduleRetransmit(pending, Math.min(atMs + message.requestInProgress.delay, pending.startedMs + PROGRESS_MS_MAX));
  }
}
