// A SIP dialog (RFC 3261, 12), built on either side from the INVITE and the response that created it. It determines the
// Request-URI and Route for loose and strict routers (12.2.1.1), checks the order of the peer's requests (12.2.2), and
// tracks the remote target. The call sends the requests, using request-text.ts.

import { parseAddress } from './codec/address.ts';
import { headerOf, type SipMessage, type SipRequest, type SipResponse } from './codec/message.ts';
import { routedTarget, routeSetOf } from './codec/route.ts';
import { splitList } from './codec/text.ts';
import type { RequestAddressing } from './request-text.ts';

/** The initial state of a dialog. */
interface DialogState {
  readonly callId: string;
  readonly localTag: string;
  readonly remoteTag: string;
  readonly from: string;
  readonly to: string;
  readonly localSeq: number;
  readonly remoteSeq: number | null;
  readonly target: string;
  readonly routes: readonly string[];
}

export class SipDialog implements RequestAddressing {
  readonly callId: string;
  readonly localTag: string;
  readonly remoteTag: string;
  /** From header of local requests, including the tag. */
  readonly from: string;
  /** To header of local requests, including the tag. */
  readonly to: string;
  /** CSeq of the last local request. */
  localSeq: number;
  /** CSeq of the peer's last request, or null before the first. */
  remoteSeq: number | null;
  requestUri: string;
  routeLines: string;
  /** URI of the next hop: the first route, or the peer's Contact. */
  hopUri: string;
  readonly #routes: readonly string[];

  constructor(state: DialogState) {
    this.callId = state.callId;
    this.localTag = state.localTag;
    this.remoteTag = state.remoteTag;
    this.from = state.from;
    this.to = state.to;
    this.localSeq = state.localSeq;
    this.remoteSeq = state.remoteSeq;
    this.#routes = state.routes;
    this.requestUri = state.target;
    this.routeLines = '';
    this.hopUri = state.target;
    if (state.routes.length > 0) this.retarget(state.target);
  }

  /** Applies a target refresh with the peer's new Contact. The route set never changes (12.2). */
  retarget(target: string): void {
    const { requestUri, routes, nextHop } = routedTarget(target, this.#routes);
    this.requestUri = requestUri;
    this.routeLines = routes.length === 0 ? '' : `Route: ${routes.join(', ')}\r\n`;
    this.hopUri = nextHop;
  }

  /** Returns true and records the CSeq if the peer's request is in order. A lower CSeq gets a 500 (12.2.2). */
  acceptSequence(request: SipRequest): boolean {
    if (this.remoteSeq !== null && request.cseq < this.remoteSeq) return false;
    this.remoteSeq = request.cseq;
    return true;
  }
}

/** Creates the caller's dialog from the INVITE and a response with a To tag. `fallback` is the target if the response has no Contact. */
export function callerDialog(
  invite: RequestAddressing & { readonly localTag: string },
  response: SipResponse,
  fallback: string,
): SipDialog {
  return new SipDialog({
    callId: invite.callId,
    localTag: invite.localTag,
    remoteTag: response.toTag,
    from: invite.from,
    to: headerOf(response, 'to') ?? invite.to,
    localSeq: response.cseq,
    remoteSeq: null,
    target: contactUri(response) ?? fallback,
    routes: routeSetOf(response, 'client'),
  });
}

/** Creates the callee's dialog. Without a Contact, the From URI is the remote target. */
export function calleeDialog(invite: SipRequest, localTag: string): SipDialog {
  const target = contactUri(invite) ?? parseAddress(headerOf(invite, 'from') ?? '')?.uri ?? '';
  return new SipDialog({
    callId: invite.callId,
    localTag,
    remoteTag: invite.fromTag,
    from: `${headerOf(invite, 'to') ?? ''};tag=${localTag}`,
    to: headerOf(invite, 'from') ?? '',
    localSeq: 0,
    remoteSeq: invite.cseq,
    target,
    routes: routeSetOf(invite, 'server'),
  });
}

/** Returns the URI of the first Contact, or null if it is missing or malformed. */
export function contactUri(message: SipMessage): string | null {
  const value = headerOf(message, 'contact');
  if (value === undefined) return null;
  // Fast path for the common form: a single URI in angle brackets.
  if (value.startsWith('<') && value.indexOf('>') === value.length - 1) return value.slice(1, -1);
  const first = splitList(value)[0];
  return first === undefined ? null : (parseAddress(first)?.uri ?? null);
}
