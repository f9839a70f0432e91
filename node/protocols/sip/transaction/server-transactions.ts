// Manages a stack's server transactions. It matches requests (RFC 3261, 17.2.3, with the RFC 2543 fallback), absorbs
// retransmissions and steps the state machines. The last response is kept as long as it may have to be resent. The
// caller serves new requests.

import { TimerWheel, type TimerWheelItem, type TimerWheelSlot } from '../../../base/timer-wheel.ts';
import { TransientMap } from '../../../base/transient-map.ts';
import type { SipRequest } from '../codec/message.ts';
import { isUniqueBranch } from '../codec/via.ts';
import { type ResponseParts, writeResponse } from '../codec/write.ts';
import type { SipRecorder } from '../history.ts';
import type { SipPath } from '../path.ts';
import { findOldestEvictable, type TransactionsInit } from './client-transactions.ts';
import {
  type MachineEvent,
  type MachineState,
  NEVER,
  PASS_TO_USER,
  SEND,
  startServer,
  stepServer,
  TERMINATED,
  TIMEOUT,
  TRYING,
  type TransactionMachine,
  terminate,
  wakeAtMs,
} from './machine.ts';

export interface ServerTransactionOwner {
  /** Receives the ACK for a 2xx sent by this transaction. */
  onAck(request: SipRequest, atMs: number): void;
  /** A failure response was never acknowledged (timer H). */
  onNoAck(atMs: number): void;
}

export class ServerTransaction implements TransactionMachine, TimerWheelItem {
  readonly isInvite: boolean;
  state: MachineState = 'trying';
  readonly isReliable: boolean;
  retransmitAtMs = NEVER;
  retransmitIntervalMs = 0;
  endAtMs = NEVER;
  dueMs = NEVER;
  slot: TimerWheelSlot | null = null;

  readonly key: string;
  /** The path for responses (RFC 3261, 18.2.2; RFC 3581). */
  readonly path: SipPath;
  /** The path on which the request arrived. */
  readonly from: SipPath;
  /** The request from which responses are built. Null after the final response. */
  request: SipRequest | null;
  lastResponse: Uint8Array | null = null;
  owner: ServerTransactionOwner | null = null;
  recorder: SipRecorder | undefined;

  constructor(key: string, request: SipRequest, from: SipPath, path: SipPath) {
    this.isInvite = request.method === 'INVITE';
    this.key = key;
    this.path = path;
    this.from = from;
    this.isReliable = path.isReliable;
    this.request = request;
  }

  /** Records the request, which has just arrived, and all later messages of the transaction. */
  recordIn(recorder: SipRecorder | undefined, atMs: number): void {
    this.recorder = recorder;
    if (this.request !== null) recorder?.received(this.request, this.from, atMs);
  }
}

/** `method` is that of the transaction to find, which is INVITE for an ACK or a CANCEL. */
function serverKey(request: SipRequest, method: string): string {
  const { via, callId, cseq, fromTag, uri } = request;
  if (isUniqueBranch(via.branch)) return `${via.branch} ${via.host}:${via.port} ${method}`;
  return `2543 ${uri} ${fromTag} ${callId} ${cseq} ${via.text} ${method}`;
}

export class ServerTransactions {
  readonly #init: TransactionsInit;
  readonly #wheel: TimerWheel<ServerTransaction>;
  readonly #byKey = new TransientMap<string, ServerTransaction>();

  constructor(init: TransactionsInit) {
    this.#init = init;
    this.#wheel = new TimerWheel(init.clock, (transaction, nowMs) => this.#step(transaction, 'timer', nowMs, null));
  }

  get size(): number {
    return this.#byKey.size;
  }

  /** Returns true if the request was a retransmission or an ACK of a known transaction, and has been handled. */
  absorb(request: SipRequest, atMs: number): boolean {
    const isAck = request.method === 'ACK';
    const transaction = this.#byKey.get(serverKey(request, isAck ? 'INVITE' : request.method));
    if (transaction === undefined) return false;
    transaction.recorder?.received(request, transaction.from, atMs);
    if (!isAck) this.#init.count('retransmission-received', 1);
    this.#step(transaction, isAck ? 'ack' : 'request', atMs, request);
    return true;
  }

  /** Returns the INVITE transaction that a CANCEL refers to, if it still exists. */
  inviteOf(cancel: SipRequest): ServerTransaction | undefined {
    return this.#byKey.get(serverKey(cancel, 'INVITE'));
  }

  /**
   * Creates a transaction for a new request, or returns null if the table is full. `from` is the request's path, and
   * `path` is for the responses.
   */
  serve(request: SipRequest, from: SipPath, path: SipPath): ServerTransaction | null {
    if (this.#byKey.size >= this.#init.countMax && !this.#evictOldest()) return null;
    const transaction = new ServerTransaction(serverKey(request, request.method), request, from, path);
    this.#byKey.set(transaction.key, transaction);
    startServer(transaction, this.#init.clock.nowMs());
    this.#wheel.schedule(transaction, wakeAtMs(transaction));
    return transaction;
  }

  /** Sends a response. Has no effect after the final one. */
  respond(transaction: ServerTransaction, parts: ResponseParts): void {
    const { request, from } = transaction;
    if (request === null) return;
    const { status } = parts;
    transaction.lastResponse = writeResponse(request, { ...parts, receivedHost: from.remote.host, rport: from.remote.port });
    if (status >= 200) transaction.request = null;
    this.#step(transaction, status < 200 ? 'provisional' : status < 300 ? 'success' : 'failure', this.#init.clock.nowMs(), null);
  }

  /** Resends the last response: a 2xx without its ACK, or a reliable provisional response without its PRACK. */
  retransmit(transaction: ServerTransaction): void {
    if (transaction.lastResponse === null) return;
    this.#init.count('retransmission-sent', 1);
    transaction.recorder?.sent(transaction.lastResponse, transaction.path, this.#init.clock.nowMs());
    transaction.path.send(transaction.lastResponse);
  }

  /** Discards a transaction that will never get a final response. One that has it runs to completion. */
  abandon(transaction: ServerTransaction): void {
    if (transaction.request === null || transaction.state === 'terminated') return;
    terminate(transaction);
    this.#remove(transaction);
  }

  close(): void {
    this.#wheel.close();
    this.#byKey.clear();
  }

  #step(transaction: ServerTransaction, event: MachineEvent, atMs: number, request: SipRequest | null): void {
    if (transaction.state === 'terminated') return;
    const { timers, count } = this.#init;
    const effects = stepServer(transaction, event, atMs, timers);
    this.#wheel.schedule(transaction, wakeAtMs(transaction));
    if ((effects & SEND) !== 0 && transaction.lastResponse !== null) {
      if (event === 'timer') count('retransmission-sent', 1);
      transaction.recorder?.sent(transaction.lastResponse, transaction.path, atMs);
      if (!transaction.path.send(transaction.lastResponse)) count('send-failed', 1);
    }
    if ((effects & TRYING) !== 0) this.respond(transaction, { status: 100 });
    const { owner } = transaction;
    if ((effects & TERMINATED) !== 0) this.#remove(transaction);
    if ((effects & PASS_TO_USER) !== 0 && request !== null) owner?.onAck(request, atMs);
    if ((effects & TIMEOUT) !== 0) owner?.onNoAck(atMs);
  }

  #remove(transaction: ServerTransaction): void {
    this.#byKey.delete(transaction.key);
    transaction.owner = null;
    transaction.lastResponse = null;
    transaction.request = null;
  }

  #evictOldest(): boolean {
    this.#init.count('overload', 1);
    const oldest = findOldestEvictable(this.#byKey, ({ request }) => request === null);
    if (oldest === null) return false;
    terminate(oldest);
    this.#remove(oldest);
    return true;
  }
}
