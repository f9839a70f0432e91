// A participant's SIP identity: its addresses, its credentials, and the headers of its requests and responses, whose
// constant parts are concatenated once. It also terminates the dialogs of unwanted 2xx responses.

import { contentTypeOf, decliningAnswerTo, SDP_TYPE } from './body.ts';
import { formatAddress } from './codec/address.ts';
import { headerOf, type SipHeader, type SipResponse } from './codec/message.ts';
import { bracketed, flattened } from './codec/text.ts';
import type { SipCore } from './core.ts';
import { AgentCredentials } from './credentials.ts';
import { SipDialog } from './dialog.ts';
import { SipHistory } from './history.ts';
import { withPath } from './next-hop.ts';
import { newRequest } from './outgoing-request.ts';
import type { SipPath, SipPort } from './path.ts';
import { headerLine, requestText } from './request-text.ts';
import { INTERVAL_S_MIN } from './session-timer.ts';
import { Stopwatch } from './stopwatch.ts';
import type { ClientTransactionOwner, SipOutgoingRequest } from './transaction/client-transactions.ts';
import { transmit } from './transmit.ts';
import type { SipAgentInit } from './types.ts';

export const SUPPORTED_SIP_METHODS = [
  'INVITE',
  'ACK',
  'CANCEL',
  'BYE',
  'OPTIONS',
  'INFO',
  'UPDATE',
  'PRACK',
  'MESSAGE',
  'REFER',
  'NOTIFY',
] as const;

const ignoreResponses: ClientTransactionOwner = { onResponse: () => {}, onNoResponse: () => {} };

interface AgentCall {
  /** The position in `AgentIdentity.calls`, or -1. */
  agentIndex: number;
  state(): string;
  drop(): void;
  cut(): void;
}

const isEnding = (call: AgentCall): boolean => call.state() === 'ending';

/** It also takes over transactions whose call has ended, to handle late 2xx responses. */
export class AgentIdentity implements ClientTransactionOwner {
  /** Whether the agent's INVITEs have no SDP. A 2xx can arrive after its request has been forgotten. */
  delaysOffers = false;
  readonly core: SipCore;
  readonly port: SipPort;
  init: SipAgentInit;
  readonly contactUri: string;
  /** The address for From and To headers, without a tag. */
  readonly fromAddress: string;
  /** Route header of out-of-dialog requests. */
  readonly routeLines: string;
  /** Headers for every request. */
  readonly lines: string;
  /** Headers for requests that create or refresh a dialog. */
  readonly inviteLines: string;
  /** Additional INVITE headers for reliable provisional responses. */
  readonly reliableLines: string;
  readonly allowHeaders: readonly SipHeader[];
  readonly capabilityHeaders: readonly SipHeader[];
  /** Headers for 2xx responses to INVITE and UPDATE, and for provisional responses that create a dialog. */
  readonly responseHeaders: readonly SipHeader[];
  /** The calls in progress, in no particular order. */
  readonly calls: AgentCall[] = [];
  /** Absent if no examples are kept, and once the agent is closed. */
  history: SipHistory | undefined;
  readonly credentials: AgentCredentials;
  /** The session interval to request (RFC 4028). If it is null, a timer is used only when the peer requires it. */
  readonly sessionS: number | null;

  constructor(core: SipCore, port: SipPort, init: SipAgentInit) {
    this.core = core;
    this.port = port;
    this.init = init;
    if (init.session?.addHistory !== undefined) {
      this.history = new SipHistory();
      init.session.addHistory(this.history);
    }
    this.credentials = new AgentCredentials(init.auth, core.random, init.reusesNonces);
    this.sessionS = init.sessionExpiresMs === undefined ? null : Math.max(INTERVAL_S_MIN, Math.round(init.sessionExpiresMs / 1000));
    const { local, flow } = port;
    const transport = core.transport === 'udp' ? '' : `;transport=${core.transport}`;
    // The parameter is `ws` for a secure WebSocket too (RFC 7118, 5.2).
    const address = flow === undefined ? `${bracketed(local.host)}:${local.port}${transport}` : `${local.host};transport=ws`;
    this.contactUri = `sip:${init.contactUser}@${address}`;
    this.fromAddress = flattened(formatAddress({ displayName: init.displayName ?? '', uri: init.aor, parameters: new Map() }));
    const proxy = init.outboundProxy;
    this.routeLines = proxy !== null && /;lr(?:[;=?]|$)/i.test(proxy) ? `Route: <${proxy}>\r\n` : '';
    // `ob` asks proxies to send the dialog's requests over the same flow (RFC 5626, 4.3).
    const contact = `<${this.contactUri}${flow === undefined ? '' : ';ob'}>`;
    const allow = SUPPORTED_SIP_METHODS.join(', ');
    const reliable = init.reliableProvisionals ?? 'off';
    const otherOptions = flow === undefined ? 'replaces' : 'ice, outbound';
    const options = [...(reliable === 'off' ? [] : ['100rel']), ...(this.sessionS === null ? [] : ['timer']), otherOptions].join(', ');
    this.lines = flattened(headerLine('User-Agent', init.userAgentName));
    this.inviteLines = flattened(`Contact: ${contact}\r\nAllow: ${allow}\r\nSupported: ${options}\r\n${this.lines}`);
    this.reliableLines = reliable === 'required' ? 'Require: 100rel\r\n' : '';
    const extensions = `100rel${this.sessionS === null ? '' : ', timer'}, ${otherOptions}`;
    this.allowHeaders = [{ name: 'allow', value: allow }];
    const supported = { name: 'supported', value: extensions };
    const server = { name: 'server', value: init.userAgentName };
    this.capabilityHeaders = [...this.allowHeaders, supported, { name: 'accept', value: SDP_TYPE }, server];
    this.responseHeaders = [{ name: 'contact', value: contact }, ...this.allowHeaders, supported, server];
  }

  /** Lets go of the session and its callbacks, because transactions keep the identity in memory for another 32 s. */
  close(): void {
    this.history?.close();
    this.history = undefined;
    this.init = { ...this.init, session: undefined, onInvite: undefined };
  }

  /** A call that overlaps another, as in a transfer, continues its history. */
  beginCallHistory(): void {
    if (this.calls.every(isEnding)) this.history?.beginCall();
  }

  /** Sends the ACK for a 2xx, which has no transaction. A failure is only counted, because the 2xx will be retransmitted. */
  sendAck(text: string, path: SipPath): void {
    this.history?.call?.sent(text, path, this.core.clock.nowMs());
    if (!path.send(text)) this.core.count('send-failed', 1);
  }

  addCall(call: AgentCall): void {
    call.agentIndex = this.calls.push(call) - 1;
  }

  removeCall(call: AgentCall): void {
    if (call.agentIndex < 0) return;
    const last = this.calls.pop() as AgentCall;
    if (last !== call) this.calls[call.agentIndex] = last;
    last.agentIndex = call.agentIndex;
    call.agentIndex = -1;
  }

  onResponse(request: SipOutgoingRequest, response: SipResponse, atMs: number): void {
    if (response.status < 200) this.core.clients.limitWait(request.transaction, atMs);
    else if (response.status < 300) this.terminateUnwantedDialog(response);
  }

  onNoResponse(): void {}

  /**
   * Handles an unwanted 2xx, from another fork or after the call ended (RFC 3261, 13.2.2.4). It needs an ACK and then a
   * BYE, and both are built from the response alone.
   */
  terminateUnwantedDialog(response: SipResponse): void {
    const { core, lines } = this;
    core.count('forked-answer', 1);
    const invite = { from: headerOf(response, 'from') ?? '', callId: response.callId, localTag: response.fromTag };
    const dialog = new SipDialog(invite, response, this.init.aor);
    const sdp = this.delaysOffers ? decliningAnswerTo(response) : '';
    const ackLines = this.credentials.lines('ACK', dialog.requestUri, sdp) + lines;
    withPath(this, dialog, (path) => {
      if ('cause' in path || core.isClosed) return core.count('send-failed', 1);
      this.sendAck(requestText('ACK', dialog, response.cseq, path, core.ids.branch(), ackLines, contentTypeOf(sdp), sdp), path);
    });
    const bye = newRequest('BYE', ++dialog.localSeq, lines, '', '', new Stopwatch(core));
    transmit(this, dialog, bye, ignoreResponses);
  }
}
