// Minimal SIP server and client transactions (RFC 3261, section 17; RFC 6026) for a server that responds to everything
// itself. A retransmitted request gets the previous response and is not passed on. A final non-2xx response to an
// INVITE is retransmitted until its ACK arrives (call.ts handles 2xx), and outgoing requests are retransmitted until
// they get a response. The dispatcher interprets the requests.

import type { SipRequest, SipResponse } from '../../protocols/sip/codec/message.ts';
import { isUniqueBranch } from '../../protocols/sip/codec/via.ts';
import { type ResponseParts, writeResponse } from '../../protocols/sip/codec/write.ts';
import { incrementCount } from '../counters.ts';
import type { TargetService } from '../service.ts';
import type { BridgeFlow, BridgeFlows } from './flow.ts';
import { LIFETIME_MS, retransmit } from './retransmit.ts';

export interface TargetServerTransaction {
  readonly key: string;
  readonly request: SipRequest;
  /** The flow on which the request arrived, and the flow for its responses. */
  readonly from: BridgeFlow;
  readonly flow: BridgeFlow;
  /** Status of the last response, or 0. */
  status: number;
  response: Uint8Array | null;
  stop: () => void;
  /** Handler for a CANCEL. Null if a CANCEL would come too late or have no effect. */
  onCancel: (() => void) | null;
}

/** More requests than this within 32 s are a flood. The excess is dropped and counted. */
const TRANSACTIONS_MAX = 300_000;

/** The matching rules of RFC 3261, 17.2.3, including those for RFC 2543 branches. */
export function transactionKey(request: SipRequest, method = request.method): string {
  const { via, callId, cseq, fromTag, uri } = request;
  if (isUniqueBranch(via.branch)) return `${via.branch} ${via.host}:${via.port ?? ''} ${method}`;
  return `${callId} ${cseq} ${fromTag} ${uri} ${via.text} ${method}`;
}

/**
 * RFC 3261, 18.2.2, and RFC 3581: over TCP, respond on the same connection; over UDP, to the source host and the port
 * given by `rport` or Via.
 */
function responseFlow({ via }: SipRequest, from: BridgeFlow, flows: BridgeFlows): BridgeFlow {
  if (from.transport !== 'UDP' || via.rport !== undefined) return from;
  return flows.udpTo(from.host, via.port ?? 5060) ?? from;
}

interface ClientTransaction {
  readonly onEnd: (response: SipResponse | null) => void;
  readonly stop: () => void;
}

export class TargetTransactions {
  readonly #service: TargetService;
  readonly #flows: BridgeFlows;
  readonly #servers = new Map<string, TargetServerTransaction>();
  readonly #clients = new Map<string, ClientTransaction>();
  /** Ordered by end time, because all are remembered equally long. */
  #ended: { transaction: TargetServerTransaction; atMs: number }[] = [];

  constructor(service: TargetService, flows: BridgeFlows) {
    this.#service = service;
    this.#flows = flows;
  }

  /**
   * Returns the transaction of a new request. Returns null for a retransmission, which is handled here, or if there are
   * too many transactions.
   */
  accept(request: SipRequest, from: BridgeFlow): TargetServerTransaction | null {
    const counters = this.#service.counters.sip;
    const key = transactionKey(request);
    const existing = this.#servers.get(key);
    if (existing !== undefined) {
      counters.retransmissions += 1;
      if (existing.response !== null) existing.flow.send(existing.response);
      return null;
    }
    if (this.#servers.size >= TRANSACTIONS_MAX) {
      incrementCount(counters.malformed, 'too-many');
      return null;
    }
    const flow = responseFlow(request, from, this.#flows);
    const transaction: TargetServerTransaction = { key, request, from, flow, status: 0, response: null, stop: () => {}, onCancel: null };
    this.#servers.set(key, transaction);
    return transaction;
  }

  /** Remembers a transaction that gets no further response for the usual time. */
  scheduleRemoval(transaction: TargetServerTransaction): void {
    const { method } = transaction.request;
    // TCP has no retransmissions, so only an INVITE must be kept, to wait for its ACK.
    if (transaction.from.transport !== 'UDP' && method !== 'INVITE') this.#servers.delete(transaction.key);
    else this.#ended.push({ transaction, atMs: this.#service.clock.nowMs() });
  }

  /** Returns the INVITE transaction that a CANCEL, or the ACK of a rejection, refers to. */
  inviteOf(request: SipRequest): TargetServerTransaction | undefined {
    return this.#servers.get(transactionKey(request, 'INVITE'));
  }

  respond(transaction: TargetServerTransaction, parts: ResponseParts): Uint8Array {
    const { request, from, flow } = transaction;
    const response = writeResponse(request, { ...parts, receivedHost: from.host, rport: from.port });
    transaction.stop();
    transaction.status = parts.status;
    transaction.response = response;
    flow.send(response);
    if (parts.status < 200) return response;
    transaction.onCancel = null;
    this.scheduleRemoval(transaction);
    if (request.method === 'INVITE' && parts.status >= 300 && flow.transport === 'UDP') {
      transaction.stop = retransmit(this.#service.clock, () => flow.send(response));
    }
    return response;
  }

  /** Sends a request and reports its final response, or null on timeout. */
  request(branch: string, bytes: Uint8Array, flow: BridgeFlow, onEnd: ClientTransaction['onEnd']): void {
    const end = (): void => {
      this.#clients.delete(branch);
      onEnd(null);
    };
    const resend = (): void => {
      if (flow.transport === 'UDP') flow.send(bytes);
    };
    this.#clients.set(branch, { onEnd, stop: retransmit(this.#service.clock, resend, end) });
    flow.send(bytes);
  }

  /** Returns false if the response matches no transaction. */
  receiveResponse(response: SipResponse): boolean {
    const client = this.#clients.get(response.via.branch);
    if (client === undefined) return false;
    if (response.status < 200) return true;
    this.#clients.delete(response.via.branch);
    client.stop();
    client.onEnd(response);
    return true;
  }

  pendingRequests(): number {
    return this.#clients.size;
  }

  sweep(): void {
    const limitMs = this.#service.clock.nowMs() - LIFETIME_MS;
    const firstLive = this.#ended.findIndex(({ atMs }) => atMs > limitMs);
    for (const { transaction } of this.#ended.splice(0, firstLive < 0 ? this.#ended.length : firstLive)) {
      transaction.stop();
      this.#servers.delete(transaction.key);
    }
  }

  stop(): void {
    for (const { stop } of this.#clients.values()) stop();
    for (const { stop } of this.#servers.values()) stop();
    this.#clients.clear();
    this.#servers.clear();
    this.#ended = [];
  }
}
