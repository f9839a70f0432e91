// Manages a stack's client transactions. It matches responses by branch and method (RFC 3261, 17.1.3), steps the state
// machines and performs their effects. A request's text is kept only while it may be retransmitted. Each transaction's
// owner interprets the responses.

import type { Clock } from '../../../base/clock.ts';
import { CONNECTION_CUT, CUT_CODE } from '../../../base/network-cause.ts';
import { TimerWheel, type TimerWheelItem, type TimerWheelSlot } from '../../../base/timer-wheel.ts';
import type { WriteTime } from '../../media/udp/udp.ts';
import type { SipResponse } from '../codec/message.ts';
import { derivedRequest } from '../derived-request.ts';
import type { SipRecorder } from '../history.ts';
import { IdMap } from '../id-map.ts';
import type { SipPath } from '../path.ts';
import type { Stopwatch } from '../stopwatch.ts';
import type { NoResponseCause, SipCountKind, SipTimers } from '../types.ts';
import { LingeringTransactions, type UnwantedDialogHandler } from './lingering-transactions.ts';
import {
  ACK,
  type MachineEvent,
  type MachineState,
  NEVER,
  PASS_TO_USER,
  SEND,
  startClient,
  stepClient,
  TERMINATED,
  TIMEOUT,
  TRANSPORT,
  type TransactionMachine,
  terminate,
  transactionTimeoutMs,
  wakeAtMs,
} from './machine.ts';

export interface ClientTransactionOwner {
  /** Receives provisional and final responses. For an INVITE, also retransmitted and forked 2xx responses. */
  onResponse(request: SipOutgoingRequest, response: SipResponse, atMs: number): void;
  /** Called instead of a final response. */
  onNoResponse(request: SipOutgoingRequest, cause: NoResponseCause, detail: string, atMs: number): void;
}

/** A request as its owner sees it: the parts that stay the same across all attempts. */
export interface SipOutgoingRequest {
  readonly method: string;
  cseq: number;
  /** Additional header lines, each with its CRLF, excluding credentials. */
  readonly lines: string;
  readonly contentType: string;
  readonly body: string;
  readonly stopwatch: Stopwatch;
  /** The current attempt. */
  transaction: ClientTransaction | null;
  /** Number of challenges answered so far. */
  challenges: number;
  /** A refresh of the session or of the picture. Its response is no event, unless it ends the dialog. */
  readonly isRefresh: boolean;
  /** The owner has abandoned the request, so it must not be sent. */
  isDropped: boolean;
}

/** The use of one of a host name's addresses. */
interface AddressAttempt {
  readonly onResponse: () => void;
  /** Takes the transport error, or null for silence. Returns true if a transaction to another address has replaced this one. */
  readonly failOver: (error: string | null) => boolean;
}

/** Users know the system's error codes, but not ours. */
const reasonOf = (error: string): string => (error === CUT_CODE ? CONNECTION_CUT.example : error);

export class ClientTransaction implements TransactionMachine, TimerWheelItem {
  readonly isInvite: boolean;
  state: MachineState = 'calling';
  readonly isReliable: boolean;
  retransmitAtMs = NEVER;
  retransmitIntervalMs = 0;
  endAtMs = NEVER;
  dueMs = NEVER;
  slot: TimerWheelSlot | null = null;

  readonly key: string;
  readonly method: string;
  readonly path: SipPath;
  /** The request text, while it may be retransmitted or acknowledged. After a failure response, the text of the ACK. */
  text: string;
  owner: ClientTransactionOwner | null;
  /** Null once no response is awaited. The transaction may linger for another 32 s. */
  request: SipOutgoingRequest | null;
  /** Why the request could not be sent. Reported at the next tick. */
  sendError: string | null = null;
  /** Set until the first response, if the request can fail over. */
  attempt: AddressAttempt | null = null;
  recorder: SipRecorder | undefined;
  /** When the timers were started, and the write that they are meant to count from. */
  queuedMs = 0;
  write: WriteTime | undefined;

  constructor(branch: string, text: string, path: SipPath, owner: ClientTransactionOwner, request: SipOutgoingRequest) {
    this.isInvite = request.method === 'INVITE';
    this.key = keyOf(branch, request.method);
    this.method = request.method;
    this.isReliable = path.isReliable;
    this.path = path;
    this.text = text;
    this.owner = owner;
    this.request = request;
  }

  send(atMs: number): boolean {
    this.recorder?.sent(this.text, this.path, atMs);
    return this.path.send(this.text);
  }
}

/** A CANCEL has the same branch as its INVITE. */
const keyOf = (branch: string, method: string): string => (method === 'CANCEL' ? `${branch} CANCEL` : branch);

export interface TransactionsInit {
  readonly clock: Pick<Clock, 'nowMs' | 'at' | 'cancel'>;
  readonly timers: SipTimers;
  /** At the limit, lingering transactions are evicted. If there are none, new ones are rejected. */
  readonly countMax: number;
  readonly count: (kind: SipCountKind, count: number) => void;
}

export class ClientTransactions {
  readonly #init: TransactionsInit;
  readonly #wheel: TimerWheel<ClientTransaction>;
  readonly #byKey = new IdMap<ClientTransaction>();
  readonly #lingering: LingeringTransactions;
  /** The transactions that fail if a connection breaks. */
  #byStream = new WeakMap<SipPath, Set<ClientTransaction>>();

  constructor(init: TransactionsInit) {
    this.#init = init;
    this.#lingering = new LingeringTransactions(init.clock);
    this.#wheel = new TimerWheel(init.clock, (transaction, nowMs) => this.#wake(transaction, nowMs));
  }

  get size(): number {
    return this.#byKey.size + this.#lingering.count(this.#init.clock.nowMs());
  }

  /** Sends the request. Returns null if the transaction table is full. */
  start(
    branch: string,
    text: string,
    path: SipPath,
    owner: ClientTransactionOwner,
    request: SipOutgoingRequest,
    recorder?: SipRecorder,
  ): ClientTransaction | null {
    if (this.#byKey.size >= this.#init.countMax && !this.#evictOldest()) return null;
    const transaction = new ClientTransaction(branch, text, path, owner, request);
    request.transaction = transaction;
    transaction.recorder = recorder;
    this.#byKey.set(transaction.key, transaction);
    const nowMs = this.#init.clock.nowMs();
    startClient(transaction, nowMs, this.#init.timers);
    if (!transaction.send(nowMs)) {
      transaction.sendError = 'could not be sent';
      transaction.endAtMs = nowMs;
    } else {
      transaction.queuedMs = nowMs;
      transaction.write = path.writeTime?.();
      request.stopwatch.resume(nowMs, transaction.write);
      if (path.isReliable) this.#trackByStream(transaction);
    }
    this.#wheel.schedule(transaction, wakeAtMs(transaction));
    return transaction;
  }

  recorderOf(branch: string): SipRecorder | undefined {
    return this.#byKey.get(branch)?.recorder;
  }

  /** Returns false if no transaction matches. */
  receive(response: SipResponse, atMs: number): boolean {
    const transaction = this.#byKey.get(keyOf(response.branch, response.cseqMethod));
    if (transaction === undefined) return this.#receiveLate(response, atMs);
    if (transaction.method !== response.cseqMethod) return false;
    transaction.recorder?.received(response, transaction.path, atMs);
    transaction.attempt?.onResponse();
    transaction.attempt = null;
    transaction.write = undefined;
    const { status } = response;
    const event = status < 200 ? 'provisional' : status < 300 ? 'success' : 'failure';
    if (event === 'failure' && !isLingering(transaction)) transaction.request?.stopwatch.pause(atMs);
    this.#step(transaction, event, atMs, response, '');
    return true;
  }

  pathLost(path: SipPath, detail: string): void {
    const nowMs = this.#init.clock.nowMs();
    for (const transaction of [...(this.#byStream.get(path) ?? [])]) this.#step(transaction, 'transport-error', nowMs, null, detail);
  }

  /** Stops waiting, for a canceled INVITE that gets no final response (RFC 3261, 9.1). */
  abandon(transaction: ClientTransaction): void {
    terminate(transaction);
    this.#byKey.delete(transaction.key);
    this.#settle(transaction);
  }

  /** Passes any further responses to a new owner. A transaction that could ring forever is limited to 64 * T1. */
  handOver(transaction: ClientTransaction, owner: ClientTransactionOwner & UnwantedDialogHandler): void {
    transaction.owner = owner;
    if (transaction.state === 'accepted') this.#moveToLingering(transaction, owner);
    this.limitWait(transaction, this.#init.clock.nowMs());
  }

  /** A provisional response stops the timeout of an INVITE, so that it can ring. This restores it, counted from `sinceMs`. */
  limitWait(transaction: ClientTransaction | null, sinceMs: number): void {
    if (transaction?.state !== 'proceeding' || transaction.endAtMs !== NEVER) return;
    transaction.endAtMs = sinceMs + transactionTimeoutMs(this.#init.timers);
    this.#wheel.schedule(transaction, wakeAtMs(transaction));
  }

  close(): void {
    this.#wheel.close();
    this.#byKey.clear();
    this.#lingering.close();
    this.#byStream = new WeakMap();
  }

  /** Returns false if the transaction has to linger as an object. */
  #moveToLingering(transaction: ClientTransaction, entry: string | UnwantedDialogHandler): boolean {
    if (!this.#lingering.add(transaction.key, entry, transaction.endAtMs)) return false;
    this.#byKey.delete(transaction.key);
    this.#wheel.schedule(transaction, NEVER);
    return true;
  }

  /** Treats a response as the states 'completed' (non-INVITE) and 'accepted' do. */
  #receiveLate(response: SipResponse, atMs: number): boolean {
    const { branch, cseqMethod, status } = response;
    const entry = this.#lingering.find(branch, atMs);
    if (entry === undefined || cseqMethod !== (typeof entry === 'string' ? entry : 'INVITE')) return false;
    if (status < 200) this.#init.count('late-response', 1);
    else if (status < 300 && typeof entry !== 'string') entry.terminateUnwantedDialog(response);
    else this.#init.count('retransmission-received', 1);
    return true;
  }

  #wake(transaction: ClientTransaction, nowMs: number): void {
    if (transaction.state === 'terminated') return;
    const { sendError, write } = transaction;
    if (sendError !== null) return this.#step(transaction, 'transport-error', nowMs, null, sendError);
    // The timers count from the write, which a stall may have postponed.
    const writeDelayMs = write === undefined ? 0 : Math.max(0, write.atMs - transaction.queuedMs);
    transaction.write = undefined;
    transaction.retransmitAtMs += writeDelayMs;
    transaction.endAtMs += writeDelayMs;
    transaction.request?.stopwatch.addLateness(nowMs - transaction.retransmitAtMs);
    this.#step(transaction, 'timer', nowMs, null, '');
  }

  #step(transaction: ClientTransaction, event: MachineEvent, atMs: number, response: SipResponse | null, detail: string): void {
    const { timers, count } = this.#init;
    const wasFinal = isLingering(transaction);
    const effects = stepClient(transaction, event, atMs, timers);
    if ((effects & (TIMEOUT | TRANSPORT)) !== 0 && transaction.attempt?.failOver(event === 'timer' ? null : detail)) return;
    const isMoved = !transaction.isInvite && transaction.state === 'completed' && this.#moveToLingering(transaction, transaction.method);
    if (!isMoved) this.#wheel.schedule(transaction, wakeAtMs(transaction));
    if ((effects & SEND) !== 0) {
      transaction.send(atMs);
      count('retransmission-sent', 1);
    }
    if ((effects & ACK) !== 0) {
      if (!wasFinal) transaction.text = derivedRequest(transaction.text, 'ACK', response);
      transaction.send(atMs);
    }
    if ((effects & TERMINATED) !== 0) this.#byKey.delete(transaction.key);
    if (wasFinal && response !== null) {
      if (event === 'provisional') count('late-response', 1);
      else if ((effects & PASS_TO_USER) === 0) count('retransmission-received', 1);
    }
    const { owner, request } = transaction;
    if (!wasFinal && (isLingering(transaction) || transaction.state === 'terminated')) this.#settle(transaction);
    if (owner === null || request === null) return;
    if ((effects & PASS_TO_USER) !== 0 && response !== null) owner.onResponse(request, response, atMs);
    if ((effects & TIMEOUT) !== 0) owner.onNoResponse(request, 'timeout', 'no response', atMs);
    if ((effects & TRANSPORT) !== 0) owner.onNoResponse(request, 'transport', reasonOf(detail), atMs);
  }

  /** Releases state after a final response or a timeout. Only an accepted INVITE still reports to its owner. */
  #settle(transaction: ClientTransaction): void {
    if (transaction.isReliable) this.#byStream.get(transaction.path)?.delete(transaction);
    // A completed INVITE keeps its text, which is the ACK for a retransmitted failure response.
    if (!transaction.isInvite || transaction.state !== 'completed') transaction.text = '';
    if (transaction.state === 'accepted') return;
    transaction.owner = null;
    transaction.request = null;
  }

  #trackByStream(transaction: ClientTransaction): void {
    const transactions = this.#byStream.get(transaction.path);
    if (transactions !== undefined) transactions.add(transaction);
    else this.#byStream.set(transaction.path, new Set([transaction]));
  }

  /** Evicts the oldest transaction that is only waiting for retransmissions. */
  #evictOldest(): boolean {
    this.#init.count('overload', 1);
    const oldest = findOldestEvictable(this.#byKey, isLingering);
    if (oldest !== null) this.abandon(oldest);
    return oldest !== null;
  }
}

/** Maximum number of entries examined per eviction, so that a full table does not also become slow. */
const EVICTION_SCAN_MAX = 16;

/** Returns the oldest evictable entry. Others are moved to the back, so that a long-lived entry does not block eviction. */
export function findOldestEvictable<T extends { readonly key: string }>(
  byKey: Pick<IdMap<T>, 'values' | 'delete' | 'set'>,
  isEvictable: (each: T) => boolean,
): T | null {
  let scannedCount = 0;
  for (const each of byKey.values()) {
    if (isEvictable(each)) return each;
    if (++scannedCount > EVICTION_SCAN_MAX) return null;
    byKey.delete(each.key);
    byKey.set(each.key, each);
  }
  return null;
}

const isLingering = ({ state }: TransactionMachine): boolean => state === 'completed' || state === 'accepted' || state === 'confirmed';
