// Tracks the early dialogs that reliable provisional responses to one INVITE create (RFC 3262, 4), one per fork, each
// with its RSeq order and PRACKs. Duplicate and out-of-order responses are dropped; the peer retransmits until it gets
// its PRACK.

import { formatRAck, numberHeader } from './codec/headers.ts';
import type { SipResponse } from './codec/message.ts';
import { SipDialog } from './dialog.ts';
import type { AgentIdentity } from './identity.ts';
import type { SipHop } from './next-hop.ts';
import { newRequest } from './outgoing-request.ts';
import { Stopwatch } from './stopwatch.ts';
import type { ClientTransactionOwner, SipOutgoingRequest } from './transaction/client-transactions.ts';
import { transmit } from './transmit.ts';

interface EarlyDialog {
  readonly dialog: SipDialog;
  rseq: number;
}

/** Maximum number of forks per call. More indicate a broken peer. */
const FORKS_MAX = 32;

/** The call that sent the INVITE. */
type ForkingCall = SipHop & ClientTransactionOwner & { readonly localTag: string };

export class EarlyDialogs {
  readonly #identity: AgentIdentity;
  readonly #call: ForkingCall;
  readonly #byTag = new Map<string, EarlyDialog>();

  constructor(identity: AgentIdentity, call: ForkingCall) {
    this.#identity = identity;
    this.#call = call;
  }

  /** Sends the PRACK. Returns false if the response is not the next new one. */
  acknowledge(response: SipResponse, inviteSeq: number): boolean {
    const rseq = numberHeader(response, 'rseq');
    if (typeof rseq !== 'number') return false;
    const call = this.#call;
    let early = this.#byTag.get(response.toTag);
    if (early === undefined) {
      if (this.#byTag.size >= FORKS_MAX) return false;
      early = { dialog: new SipDialog(call, response, call.requestUri), rseq };
      this.#byTag.set(response.toTag, early);
    } else {
      if (rseq !== early.rseq + 1) return false;
      early.rseq = rseq;
    }
    const { dialog } = early;
    const { lines: commonLines, core } = this.#identity;
    const lines = `RAck: ${formatRAck({ rseq, cseq: inviteSeq, method: 'INVITE' })}\r\n${commonLines}`;
    transmit(this.#identity, dialog, newRequest('PRACK', ++dialog.localSeq, lines, '', '', new Stopwatch(core)), call);
    return true;
  }

  /** Handles the response to a PRACK. Only a challenge needs action. */
  onResponse(request: SipOutgoingRequest, response: SipResponse): void {
    const dialog = this.dialogFor(response.toTag);
    if (dialog === null || !this.#identity.credentials.learn(request, response)) return;
    request.cseq = ++dialog.localSeq;
    transmit(this.#identity, dialog, request, this.#call);
  }

  /** Returns this fork's early dialog, whose CSeq includes the PRACKs, or null. */
  dialogFor(remoteTag: string): SipDialog | null {
    return this.#byTag.get(remoteTag)?.dialog ?? null;
  }
}
