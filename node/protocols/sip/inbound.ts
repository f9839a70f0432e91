// Dispatches each incoming message to its transaction, dialog or agent. An unmatched request is counted and gets the
// response that RFC 3261 specifies (8.2, 9.2, 12.2.2). An unmatched response or ACK is only counted.

import { isIP } from 'node:net';
import { tryOr } from '../../base/errors.ts';
import { MULTIPART_TYPE, SDP_TYPE } from './body.ts';
import { headerOf, type SipHeader, type SipMessage, type SipParseFailure, type SipRequest } from './codec/message.ts';
import { requestProblem, type ServerCapabilities } from './codec/request-check.ts';
import { parseUri } from './codec/uri.ts';
import { isMisrouted, responseTarget } from './codec/via.ts';
import { writeResponse } from './codec/write.ts';
import type { SipCore, StackAgent } from './core.ts';
import { wireTextOf } from './history.ts';
import { SUPPORTED_SIP_METHODS } from './identity.ts';
import { SipAnsweringCall } from './incoming-call.ts';
import type { SipPath } from './path.ts';
import { SIPFRAG_TYPE } from './refer.ts';
import { unreadMs } from './stopwatch.ts';
import type { ServerTransaction } from './transaction/server-transactions.ts';

/** MESSAGE and INFO may carry any body, and NOTIFY the progress of a transfer. All other requests may carry only a session description. */
const capabilities: ServerCapabilities = {
  role: 'endpoint',
  methods: SUPPORTED_SIP_METHODS,
  extensions: ['100rel', 'timer', 'replaces'],
  contentTypes: [SDP_TYPE, MULTIPART_TYPE],
  schemes: ['sip', 'sips', 'tel'],
};

const notifyCapabilities: ServerCapabilities = { ...capabilities, contentTypes: [SIPFRAG_TYPE] };

const BRANCH_OR_TAG = /;[ \t]*(?:branch|tag)=([\w.-]+)/gi;

/** Adds a message to the example of the transaction or call that it names, which would otherwise seem to have no answer. */
function recordDiscarded(core: SipCore, text: string, reason: string, path: SipPath): void {
  for (const [, id = ''] of text.matchAll(BRANCH_OR_TAG)) {
    const recorder = core.clients.recorderOf(id) ?? core.calls.get(id)?.identity?.history?.call;
    if (recorder !== undefined) return recorder.discarded(text, reason, path, core.clock.nowMs());
  }
}

function discardResponse(core: SipCore, response: SipMessage, reason: string, path: SipPath): void {
  core.count('stray-response', 1);
  recordDiscarded(core, wireTextOf(response), reason, path);
}

export function handleMalformedMessage(core: SipCore, failure: SipParseFailure, path: SipPath): void {
  core.count(`malformed-${failure.kind}`, 1);
  const { kind, detail, text = '', partial, responseStatus } = failure;
  // A shortened excerpt may end within a secret, and the example shows the whole message anyway.
  const problem = detail.includes('..."') ? kind : `${kind}: ${detail}`;
  recordDiscarded(core, text, `it is malformed (${problem})`, path);
  if (partial !== null && responseStatus !== null && partial.method !== 'ACK') respondStatelessly(core, partial, path, responseStatus);
}

export function dispatchSipMessage(core: SipCore, message: SipMessage, path: SipPath, atMs: number): void {
  if (message.kind === 'response') {
    if (isMisrouted(message)) discardResponse(core, message, 'it has more than one Via', path);
    else if (!core.clients.receive(message, atMs)) discardResponse(core, message, 'its Via branch and CSeq match no open request', path);
    return;
  }
  if (core.servers.absorb(message, atMs)) return;
  if (message.method === 'ACK') return onAck(core, message, path, atMs);
  const transaction = core.servers.serve(message, path, responsePath(message, path));
  if (transaction === null) return respondStatelessly(core, message, path, 503);
  serve(core, message, transaction, path, atMs);
  const belongsToCall = message.method === 'INVITE' || message.toTag !== '';
  if (belongsToCall) core.onReply?.(unreadMs(core, atMs));
}

/** Responds statelessly, so each retransmission gets a new response. */
function respondStatelessly(core: SipCore, request: SipRequest, path: SipPath, status: number): void {
  const { remote } = path;
  const response = writeResponse(request, { status, receivedHost: remote.host, rport: remote.port, toTag: core.ids.tag() });
  if (!responsePath(request, path).send(response)) core.count('send-failed', 1);
}

/** RFC 3261, 18.2.2; RFC 3581, 4. */
function responsePath(request: SipRequest, path: SipPath): SipPath {
  if (path.isReliable) return path;
  const { host, port } = responseTarget(request.via, path.remote);
  const usesSourcePath = (host === path.remote.host && port === path.remote.port) || isIP(host) !== isIP(path.remote.host);
  if (usesSourcePath) return path;
  // If the address table is full, the response goes to the request's source, which is already in it.
  return tryOr(path, () => path.port.pathTo('udp', host, port));
}

function onAck(core: SipCore, request: SipRequest, path: SipPath, atMs: number): void {
  const call = core.calls.get(request.toTag);
  const isOurs = call !== undefined && call.callId === request.callId && call.dialogWith(request.fromTag) !== null;
  call?.identity?.history?.call?.received(request, path, atMs);
  if (!isOurs) core.count('stray-ack', 1);
  // A repeated ACK answers a retransmitted 2xx.
  else if (!call.onAck(request, atMs)) core.count('retransmission-received', 1);
}

function serve(core: SipCore, request: SipRequest, transaction: ServerTransaction, path: SipPath, atMs: number): void {
  const respond = (status: number, headers?: readonly SipHeader[], reason?: string): void =>
    core.servers.respond(transaction, { status, reason, headers, toTag: core.ids.tag() });
  if (request.method === 'CANCEL') return serveCancel(core, request, transaction, atMs);
  const call = request.toTag === '' ? undefined : core.calls.get(request.toTag);
  transaction.recordIn(call?.identity?.history?.call, atMs);
  const ignoresBodyType = request.method === 'INFO' || request.method === 'MESSAGE' || request.method === 'BYE';
  const problem = ignoresBodyType ? null : requestProblem(request, request.method === 'NOTIFY' ? notifyCapabilities : capabilities);
  if (problem !== null) return respond(problem.status, problem.headers, problem.reason);
  if (request.toTag !== '') {
    const dialog = call?.callId === request.callId ? call.dialogWith(request.fromTag) : null;
    if (call !== undefined && dialog !== null) return call.serve(dialog, request, transaction, atMs);
    // A request that matches only part of a dialog's identity counts as forged.
    core.count(call === undefined ? 'stray-request' : 'forged', 1);
    return respond(481);
  }
  const agent = agentOf(core, request, path);
  switch (request.method) {
    case 'OPTIONS':
      if (agent === null && userOf(request) !== null) break;
      return respond(200, (agent ?? core.agents.values().next().value)?.capabilityHeaders);
    case 'INVITE':
      if (agent === null) break;
      return agent.onInvite(request, transaction, atMs);
    case 'MESSAGE':
      if (agent === null) break;
      return respond(200);
    case 'NOTIFY':
      // Servers send these without a subscription, as keep-alives and for voicemail.
      return respond(489);
    default:
      // Other methods make sense only within a dialog.
      core.count('stray-request', 1);
      return respond(481);
  }
  core.count('stray-request', 1);
  respond(404);
}

/** Returns the agent that owns the socket, or else the one named in the Request-URI. */
function agentOf(core: SipCore, request: SipRequest, path: SipPath): StackAgent | null {
  return core.agentsByPort.get(path.port) ?? core.agents.get(userOf(request) ?? '') ?? null;
}

function userOf(request: SipRequest): string | null {
  const uri = parseUri(request.uri);
  return uri?.kind === 'sip' ? uri.user : null;
}

function serveCancel(core: SipCore, request: SipRequest, transaction: ServerTransaction, atMs: number): void {
  const invite = core.servers.inviteOf(request);
  if (invite === undefined) {
    core.count('stray-request', 1);
    core.servers.respond(transaction, { status: 481, toTag: core.ids.tag() });
    return;
  }
  transaction.recordIn(invite.recorder, atMs);
  const { owner } = invite;
  const call = owner instanceof SipAnsweringCall ? owner : null;
  core.servers.respond(transaction, { status: 200, toTag: call?.localTag ?? core.ids.tag() });
  if (call !== null) return call.onCancel(headerOf(request, 'reason') ?? '', atMs);
  core.calls.get(request.toTag)?.onOfferCanceled(invite);
}
