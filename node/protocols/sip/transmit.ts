// Sends a request: resolves the path to the next hop, builds the text with a new branch, and starts the transaction.
// The owner is never called back synchronously.

import { CUT_CODE } from '../../base/network-cause.ts';
import type { SipCore } from './core.ts';
import type { AgentCredentials } from './credentials.ts';
import { limitReached } from './failure.ts';
import { type Alternatives, cachedPath, type NoPath, type SipHop, type SipSender, withPath } from './next-hop.ts';
import type { SipPath } from './path.ts';
import { requestText } from './request-text.ts';
import type { ClientTransaction, ClientTransactionOwner, SipOutgoingRequest } from './transaction/client-transactions.ts';

/** Larger requests risk fragmentation over UDP (RFC 3261, 18.1.1), so they are counted. */
const LARGE_BYTES = 1300;
/** A request moves to another address after this many T1 without any response, in which it is sent three times. */
const FAILOVER_T1S = 4;

type AuthenticatingSender = SipSender & { readonly credentials: AgentCredentials };

/** `owner` receives the result. */
export function transmit(sender: AuthenticatingSender, hop: SipHop, request: SipOutgoingRequest, owner: ClientTransactionOwner): void {
  const credentials = sender.credentials.lines(request.method, hop.requestUri, request.body);
  const { core } = sender;
  const cached = cachedPath(sender, hop.hopUri);
  if (cached !== null) return start(sender, cached, hop, request, credentials, owner);
  const send = (path: SipPath | NoPath, alternatives?: Alternatives): void => {
    if (core.isClosed || request.isDropped) return;
    if ('cause' in path) return failLater(core, request, path, owner);
    const previous = request.transaction;
    start(sender, path, hop, request, credentials, owner);
    const { transaction } = request;
    if (alternatives === undefined || transaction === null || transaction === previous) return;
    watchAttempt(core, transaction, alternatives, () => send(alternatives.openPath(), alternatives));
  };
  withPath(sender, hop, send);
}

/** Calls `resend` if the transaction's address fails before any response, and there is another. */
function watchAttempt(core: SipCore, transaction: ClientTransaction, { failover }: Alternatives, resend: () => void): void {
  const { owner } = transaction;
  const failOver = (error: string | null): boolean => {
    transaction.attempt = null;
    // A limit of this machine or an injected fault says nothing about the server, and another one would not help.
    if (error !== null && (error === CUT_CODE || limitReached('transport', error) !== undefined)) return false;
    // A call that has ended has handed its transaction over, and must not be placed again.
    const isWanted = transaction.owner === owner;
    if (!failover.advance(error === null ? 'silent' : 'refused') || !isWanted) return false;
    core.clients.abandon(transaction);
    resend();
    return true;
  };
  transaction.attempt = { onResponse: () => failover.succeed(), failOver };
  if (failover.deadlineMs === Infinity) return;
  const silentAtMs = Math.max(failover.deadlineMs, core.clock.nowMs() + FAILOVER_T1S * core.timers.t1Ms);
  core.clock.at(silentAtMs, () => core.isClosed || transaction.attempt?.failOver(null), 'timeout');
}

function start(
  { core, history }: SipSender,
  path: SipPath,
  hop: SipHop,
  request: SipOutgoingRequest,
  credentials: string,
  owner: ClientTransactionOwner,
): void {
  const branch = core.ids.branch();
  const { method, cseq, contentType, body } = request;
  const lines = credentials === '' ? request.lines : credentials + request.lines;
  const text = requestText(method, hop, cseq, path, branch, lines, contentType, body);
  if (text.length > LARGE_BYTES && path.transport === 'udp') core.count('large-request', 1);
  const recorder = hop.localTag === undefined ? history?.registration : history?.call;
  if (core.clients.start(branch, text, path, owner, request, recorder) === null)
    failLater(core, request, { cause: 'overload', detail: 'too many transactions' }, owner);
}

function failLater(core: SipCore, request: SipOutgoingRequest, { cause, detail }: NoPath, owner: ClientTransactionOwner): void {
  const nowMs = core.clock.nowMs();
  core.clock.at(nowMs, () => {
    if (!core.isClosed && !request.isDropped) owner.onNoResponse(request, cause, detail, core.clock.nowMs());
  });
}
