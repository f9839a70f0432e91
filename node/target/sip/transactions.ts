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
import { LIFETIME_MS, retransmit, T2_MS } from './retransmit.ts';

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

export interface TargetTransactions {
  /**
   * Returns the transaction of a new request. Returns null for a retransmission, which is handled here, or if there are
   * too many transactions.
   */
  accept(request: SipRequest, from: BridgeFlow): TargetServerTransaction | null;
  /** Leaves a transaction unanswered, but remembers it for the usual time. */
  ignore(transaction: TargetServerTransaction): void;
  /** Returns the INVITE transaction that a CANCEL, or the ACK of a rejection, refers to. */
  inviteOf(request: SipRequest): TargetServerTransaction | undefined;
  respond(transaction: TargetServerTransaction, parts: ResponseParts): Uint8Array;
  /** Sends a request and reports its final response, or null on timeout. */
  request(branch: string, bytes: Uint8Array, flow: BridgeFlow, onEnd: (response: SipResponse | null) => void): void;
  /** Returns false if the response matches no transaction. */
  receiveResponse(response: SipResponse): boolean;
  pendingRequests(): number;
  sweep(): void;
  stop(): void;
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

export function createTargetTransactions(service: TargetService, flows: BridgeFlows): TargetTransactions {
  const { clock } = service;
  const counters = service.counters.sip;
  const servers = new Map<string, TargetServerTransaction>();
  /** Ordered by end time, because all are remembered equally long. */
  let ended: { transaction: TargetServerTransaction; atMs: number }[] = [];
  const clients = new Map<string, ClientTransaction>();

  function scheduleRemoval(transaction: TargetServerTransaction): void {
    const { method } = transaction.request;
    // TCP has no retransmissions, so only an INVITE must be kept, to wait for its ACK.
    if (transaction.from.transport !== 'UDP' && method !== 'INVITE') servers.delete(transaction.key);
    else ended.push({ transaction, atMs: clock.nowMs() });
  }

  return {
    accept(request, from) {
      const key = transactionKey(request);
      const existing = servers.get(key);
      if (existing !== undefined) {
        counters.retransmissions += 1;
        if (existing.response !== null) existing.flow.send(existing.response);
        return null;
      }
      if (servers.size >= TRANSACTIONS_MAX) {
        incrementCount(counters.malformed, 'too-many');
        return null;
      }
      const flow = responseFlow(request, from, flows);
      const transaction: TargetServerTransaction = { key, request, from, flow, status: 0, response: null, stop: () => {}, onCancel: null };
      servers.set(key, transaction);
      return transaction;
    },
    ignore: scheduleRemoval,
    inviteOf: (request) => servers.get(transactionKey(request, 'INVITE')),
    respond(transaction, parts) {
      const { request, from, flow } = transaction;
      const response = writeResponse(request, { ...parts, receivedHost: from.host, rport: from.port });
      transaction.stop();
      transaction.status = parts.status;
      transaction.response = response;
      flow.send(response);
      if (parts.status < 200) return response;
      scheduleRemoval(transaction);
      if (request.method === 'INVITE' && parts.status >= 300 && flow.transport === 'UDP') {
        transaction.stop = retransmit({ clock, intervalMsMax: T2_MS, resend: () => flow.send(response), onTimeout: () => {} });
      }
      return response;
    },
    request(branch, bytes, flow, onEnd) {
      const end = (): void => {
        clients.delete(branch);
        onEnd(null);
      };
      const resend = (): void => {
        if (flow.transport === 'UDP') flow.send(bytes);
      };
      clients.set(branch, { onEnd, stop: retransmit({ clock, intervalMsMax: T2_MS, resend, onTimeout: end }) });
      flow.send(bytes);
    },
    receiveResponse(response) {
      const client = clients.get(response.via.branch);
      if (client === undefined) return false;
      if (response.status < 200) return true;
      clients.delete(response.via.branch);
      client.stop();
      client.onEnd(response);
      return true;
    },
    pendingRequests: () => clients.size,
    sweep() {
      const limitMs = clock.nowMs() - LIFETIME_MS;
      const firstLive = ended.findIndex(({ atMs }) => atMs > limitMs);
      for (const { transaction } of ended.splice(0, firstLive < 0 ? ended.length : firstLive)) {
        transaction.stop();
        servers.delete(transaction.key);
      }
    },
    stop() {
      for (const { stop } of clients.values()) stop();
      for (const { stop } of servers.values()) stop();
      clients.clear();
      servers.clear();
      ended = [];
    },
  };
}
