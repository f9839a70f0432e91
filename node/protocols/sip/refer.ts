// The messages of a call transfer: REFER and the NOTIFY requests of its implicit subscription (RFC 3515), and the Replaces
// header of an attended transfer (RFC 3891).

import { addressHeader } from './codec/headers.ts';
import { headerOf, type SipRequest, type SipResponse } from './codec/message.ts';
import { asBuffer } from './codec/parse.ts';
import { reasonPhrase } from './codec/reasons.ts';
import { parametersFrom } from './codec/text.ts';
import { formatUri, parseUri, unescaped } from './codec/uri.ts';
import type { SipDialog } from './dialog.ts';
import type { AgentIdentity } from './identity.ts';
import { newRequest } from './outgoing-request.ts';
import { headerLine } from './request-text.ts';
import type { ClientTransactionOwner, SipOutgoingRequest } from './transaction/client-transactions.ts';
import { transmit } from './transmit.ts';
import type { HeaderPair, ReferTarget } from './types.ts';

export const SIPFRAG_TYPE = 'message/sipfrag';
/** Must outlast the ringing of the new call. */
const SUBSCRIPTION_S = 300;

/** Builds the headers of a REFER. `replaces` is the dialog with the target that the new call takes over. */
export function referLines({ init, contactUri, lines }: AgentIdentity, target: string, replaces: SipDialog | null): string {
  const dialogId = replaces && `${replaces.callId};to-tag=${replaces.remoteTag};from-tag=${replaces.localTag}`;
  const uri = dialogId === null ? target : `${target}${target.includes('?') ? '&' : '?'}Replaces=${encodeURIComponent(dialogId)}`;
  return `${headerLine('Refer-To', `<${uri}>`)}Referred-By: <${init.aor}>\r\nContact: <${contactUri}>\r\n${lines}`;
}

/** Returns null unless the REFER asks for a call. Of the URI's headers, only Replaces is honored (RFC 3261, 19.1.5). */
export function referTargetOf(refer: SipRequest): ReferTarget | null {
  const uri = parseUri(addressHeader(refer, 'refer-to')?.uri ?? '');
  if (uri === null || uri.kind === 'other' || (uri.parameters.get('method') ?? 'INVITE') !== 'INVITE') return null;
  const headers: HeaderPair[] = [];
  const referredBy = headerOf(refer, 'referred-by');
  if (referredBy !== undefined) headers.push(['Referred-By', referredBy]);
  const replaces = uri.kind === 'sip' ? uri.headers.find(([name]) => name.toLowerCase() === 'replaces') : undefined;
  if (replaces !== undefined) headers.push(['Replaces', unescaped(replaces[1]) ?? ''], ['Require', 'replaces']);
  if (headers.some(([, value]) => value === '' || /\p{Cc}/u.test(value.replaceAll('\t', ' ')))) return null;
  if (uri.kind === 'tel') return { uri: formatUri(uri), address: null, headers };
  const parameters = new Map([...uri.parameters].filter(([name]) => name !== 'method' && name !== 'maddr'));
  const port = uri.port ?? (uri.scheme === 'sips' ? 5061 : 5060);
  return { uri: formatUri({ ...uri, parameters, headers: [] }), address: { host: uri.host, port }, headers };
}

/** Returns null for a NOTIFY of another event package. `status` is null if the body has no status line. */
export function referProgressOf(notify: SipRequest): { readonly status: number | null; readonly isTerminated: boolean } | null {
  if (!/^refer\s*(;|$)/i.test(headerOf(notify, 'event') ?? '')) return null;
  const status = /^\s*SIP\/2\.0 +([1-6]\d\d)\b/i.exec(asBuffer(notify.body).toString())?.[1];
  const isTerminated = /^terminated\b/i.test(headerOf(notify, 'subscription-state') ?? '');
  return { status: status === undefined ? null : Number(status), isTerminated };
}

/** The tags are those of the recipient's view of the dialog. Returns null for a malformed value. */
export function parseReplaces(value: string): { callId: string; localTag: string; remoteTag: string; isEarlyOnly: boolean } | null {
  const end = value.indexOf(';');
  const parameters = end < 0 ? null : parametersFrom(value, end);
  const [localTag, remoteTag] = [parameters?.get('to-tag'), parameters?.get('from-tag')];
  if (!parameters || !localTag || !remoteTag) return null;
  return { callId: value.slice(0, end).trim(), localTag, remoteTag, isEarlyOnly: parameters.has('early-only') };
}

/** Reports the progress of a referred call, one NOTIFY at a time. It outlives a BYE in its dialog (RFC 5057). */
export class ReferNotifier implements ClientTransactionOwner {
  readonly #identity: AgentIdentity;
  readonly #dialog: SipDialog;
  /** The CSeq of the REFER. */
  readonly #id: number;
  #state: 'idle' | 'sending' | 'ended' = 'idle';
  #queuedStatus: number | null = null;

  constructor(identity: AgentIdentity, dialog: SipDialog, id: number) {
    this.#identity = identity;
    this.#dialog = dialog;
    this.#id = id;
  }

  notify(status: number): void {
    this.#queuedStatus = this.#state === 'sending' ? status : null;
    if (this.#state !== 'idle') return;
    this.#state = 'sending';
    const { contactUri, lines, core } = this.#identity;
    const state = status < 200 ? `active;expires=${SUBSCRIPTION_S}` : 'terminated;reason=noresource';
    const headers = `Event: refer;id=${this.#id}\r\nSubscription-State: ${state}\r\nContact: <${contactUri}>\r\n${lines}`;
    this.#send(newRequest('NOTIFY', 0, headers, SIPFRAG_TYPE, `SIP/2.0 ${status} ${reasonPhrase(status)}\r\n`, core.clock.nowMs()));
  }

  #send(request: SipOutgoingRequest): void {
    const identity = this.#identity;
    const dialog = this.#dialog;
    request.cseq = ++dialog.localSeq;
    transmit(identity.core, identity.port, dialog, request, identity.credentials('NOTIFY', dialog.requestUri, request.body), this);
  }

  onResponse(request: SipOutgoingRequest, response: SipResponse): void {
    const { status } = response;
    if (status < 200) return;
    if ((status === 401 || status === 407) && this.#identity.learnChallenge(request, response)) return this.#send(request);
    this.#state = status === 481 ? 'ended' : 'idle';
    if (this.#queuedStatus !== null) this.notify(this.#queuedStatus);
  }

  onNoResponse(): void {
    this.#state = 'ended';
  }
}
