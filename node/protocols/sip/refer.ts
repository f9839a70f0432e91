// The messages of a call transfer: REFER and the NOTIFY requests of its implicit subscription (RFC 3515), and the Replaces
// header of an attended transfer (RFC 3891).

import { bufferOf } from '../../base/byte-source.ts';
import type { TimerWheelSlot } from '../../base/timer-wheel.ts';
import { addressHeader } from './codec/headers.ts';
import { headerOf, type SipRequest, type SipResponse } from './codec/message.ts';
import { reasonPhrase } from './codec/reasons.ts';
import { parametersFrom } from './codec/text.ts';
import { formatUri, parseUri, unescaped } from './codec/uri.ts';
import type { SipCore, SipStackCall } from './core.ts';
import type { SipDialog } from './dialog.ts';
import type { AgentIdentity } from './identity.ts';
import { newRequest } from './outgoing-request.ts';
import { headerLine } from './request-text.ts';
import { Stopwatch, unreadMs } from './stopwatch.ts';
import type { ClientTransactionOwner, SipOutgoingRequest } from './transaction/client-transactions.ts';
import { NEVER } from './transaction/machine.ts';
import type { ServerTransaction } from './transaction/server-transactions.ts';
import { transmit } from './transmit.ts';
import type { HeaderPair, ReferTarget, SipCallEvent } from './types.ts';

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

/** Takes the NOTIFY requests for a local REFER. A BYE does not end the subscription (RFC 5057), so it can outlive its call. */
export class ReferSubscription implements SipStackCall {
  // Fields of the timer wheel item.
  dueMs = NEVER;
  slot: TimerWheelSlot | null = null;

  readonly callId: string;
  readonly #core: SipCore;
  readonly #dialog: SipDialog;
  /** The stopwatch of the REFER. */
  readonly #stopwatch: Stopwatch;
  readonly #emit: (event: SipCallEvent) => void;
  #isTerminated = false;

  constructor(core: SipCore, dialog: SipDialog, stopwatch: Stopwatch, emit: (event: SipCallEvent) => void) {
    this.callId = dialog.callId;
    this.#core = core;
    this.#dialog = dialog;
    this.#stopwatch = stopwatch;
    this.#emit = emit;
  }

  /** Takes the place of the call, which the peer has hung up, for as long as a transaction can last. */
  outliveCall(): void {
    if (this.#isTerminated) return;
    const { calls, wheel, clock, timers } = this.#core;
    calls.set(this.#dialog.localTag, this);
    wheel.schedule(this, clock.nowMs() + 64 * timers.t1Ms);
  }

  dialogWith(remoteTag: string): SipDialog | null {
    return this.#dialog.remoteTag === remoteTag ? this.#dialog : null;
  }

  /** The CSeq is not checked, because a proxy can let the BYE overtake the last NOTIFY. */
  serve(_dialog: SipDialog, request: SipRequest, transaction: ServerTransaction, atMs: number): void {
    const { servers } = this.#core;
    if (request.method !== 'NOTIFY') return servers.respond(transaction, { status: 481 });
    if (!/^refer\s*(;|$)/i.test(headerOf(request, 'event') ?? '')) return servers.respond(transaction, { status: 489 });
    servers.respond(transaction, { status: 200 });
    const status = /^\s*SIP\/2\.0 +([1-6]\d\d)\b/i.exec(bufferOf(request.body).toString())?.[1];
    const isTerminated = /^terminated\b/i.test(headerOf(request, 'subscription-state') ?? '');
    this.#isTerminated ||= isTerminated;
    if (isTerminated) this.onWake();
    this.#emit({
      kind: 'refer-progress',
      status: status === undefined ? null : Number(status),
      isTerminated,
      ...this.#stopwatch.read(atMs),
    });
    // The next NOTIFY may have to wait for the response to this one.
    this.#stopwatch.addLateness(unreadMs(this.#core, atMs));
  }

  onWake(): void {
    const { calls, wheel } = this.#core;
    if (calls.get(this.#dialog.localTag) === this) calls.delete(this.#dialog.localTag);
    wheel.schedule(this, NEVER);
  }

  onAck(): boolean {
    return false;
  }

  onOfferCanceled(): void {}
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
    this.#send(newRequest('NOTIFY', 0, headers, SIPFRAG_TYPE, `SIP/2.0 ${status} ${reasonPhrase(status)}\r\n`, new Stopwatch(core)));
  }

  #send(request: SipOutgoingRequest): void {
    request.cseq = ++this.#dialog.localSeq;
    transmit(this.#identity, this.#dialog, request, this);
  }

  onResponse(request: SipOutgoingRequest, response: SipResponse): void {
    const { status } = response;
    if (status < 200) return;
    if (this.#identity.credentials.learn(request, response)) return this.#send(request);
    this.#state = status === 481 ? 'ended' : 'idle';
    if (this.#queuedStatus !== null) this.notify(this.#queuedStatus);
  }

  onNoResponse(): void {
    this.#state = 'ended';
  }
}
