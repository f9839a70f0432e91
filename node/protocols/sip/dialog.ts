// A SIP dialog (RFC 3261, 12), built on either side from the INVITE and the response that created it. It determines the
// Request-URI and Route for loose and strict routers (12.2.1.1), checks the order of the peer's requests (12.2.2), and
// tracks the remote target. The call sends the requests, using request-text.ts.

import { parseAddress } from './codec/address.ts';
import { addressHeader } from './codec/headers.ts';
import { headerOf, type SipMessage, type SipRequest } from './codec/message.ts';
import { routedTarget, routeSetOf } from './codec/route.ts';
import { splitList } from './codec/text.ts';
import type { RequestAddressing } from './request-text.ts';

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
  routeLines = '';
  /** URI of the next hop: the first route, or the peer's Contact. */
  hopUri: string;
  readonly #routes: readonly string[];

  /**
   * `message` is the peer's INVITE, or its response with a To tag to the local one. `fallback` is the remote target if that has
   * no Contact, and defaults to the From URI.
   */
  constructor(local: Pick<SipDialog, 'callId' | 'localTag' | 'from'>, message: SipMessage, fallback?: string) {
    const isCaller = message.kind === 'response';
    const target = contactUri(message) ?? fallback ?? addressHeader(message, 'from')?.uri ?? '';
    this.callId = local.callId;
    this.localTag = local.localTag;
    this.remoteTag = isCaller ? message.toTag : message.fromTag;
    this.from = local.from;
    this.to = headerOf(message, isCaller ? 'to' : 'from') ?? '';
    this.localSeq = isCaller ? message.cseq : 0;
    this.remoteSeq = isCaller ? null : message.cseq;
    this.#routes = routeSetOf(message, isCaller ? 'client' : 'server');
    this.requestUri = target;
    this.hopUri = target;
    if (this.#routes.length > 0) this.retarget(target);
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

/** Creates the callee's dialog. */
export function calleeDialog(invite: SipRequest, localTag: string): SipDialog {
  const local = { callId: invite.callId, localTag, from: `${headerOf(invite, 'to') ?? ''};tag=${localTag}` };
  return new SipDialog(local, invite);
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
