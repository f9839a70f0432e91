// Handles an incoming call until it is connected (H.323, 8.1): CallProceeding, admission, and then the decision of the
// terminal's owner. Fast Connect is answered in Connect, or in Alerting with early H.245. The H.245 session must not
// start before that answer, or the caller would take it as a refusal.

import { assert } from '../../base/assert.ts';
import { hexOf } from './addresses.ts';
import { BaseH323Call } from './call.ts';
import type { TpktConnection } from './connection.ts';
import type { H323LocalMedia } from './control/types.ts';
import type { TerminalContext } from './core.ts';
import { releaseReasons, targetFailure } from './failure.ts';
import { H323CallLeg } from './leg.ts';
import type { Grant } from './ras/types.ts';
import type { IncomingSetup, IncomingSignal, OutgoingSignal } from './signal.ts';
import type { H323Alias, H323EventListener, H323IncomingCall, H323RejectReason } from './types.ts';

export class AnsweringCall extends BaseH323Call implements H323IncomingCall {
  readonly from: readonly H323Alias[];
  readonly to: readonly H323Alias[];
  readonly localHost: string;
  /** The Fast Connect proposals. Null once they have been answered. */
  #offers: readonly Uint8Array[] | null;

  static take(terminal: TerminalContext, connection: TpktConnection, setup: IncomingSignal, incoming: IncomingSetup): void {
    const call = new AnsweringCall(terminal, connection.localHost(), setup, incoming);
    const leg = new H323CallLeg(terminal, call);
    call.leg = leg;
    leg.adopt(connection, setup);
    if (call.state === 'over' || call.rejectIfOverloaded()) return;
    if (terminal.init.onCall === undefined) return call.reject('declined');
    leg.send({ kind: 'callProceeding' });
    call.waitFor(terminal.core.timers.ringMs);
    if (terminal.ras === null) terminal.init.onCall(call);
    else call.requestAdmission(terminal.ras, incoming.from);
  }

  private constructor(
    terminal: TerminalContext,
    localHost: string,
    { callReference, fastStart = [] }: IncomingSignal,
    incoming: IncomingSetup,
  ) {
    super(
      terminal,
      { direction: 'in', callReference, callId: incoming.callId, conferenceId: incoming.conferenceId },
      incoming.bitsPerSecond,
    );
    this.from = incoming.from.aliases;
    this.to = incoming.to;
    this.localHost = localHost;
    this.#offers = fastStart;
  }

  get id(): string {
    return hexOf(this.identity.callId);
  }

  override onAdmitted(grant: Grant): void {
    super.onAdmitted(grant);
    this.terminal.init.onCall?.(this);
  }

  listen(onEvent: H323EventListener): void {
    this.listener = onEvent;
  }

  accept(media: H323LocalMedia): void {
    this.media = media;
  }

  ring(): void {
    if (this.leg === null || this.state !== 'incoming') return;
    this.state = 'received';
    this.#reply(this.leg, { kind: 'alerting' });
  }

  answer(): void {
    if (this.leg === null || this.state === 'active') return;
    this.#reply(this.leg, { kind: 'connect' });
    this.becomeActive();
  }

  reject(reason: H323RejectReason): void {
    this.end('local', targetFailure(reason, 'the call was rejected locally'), releaseReasons[reason]);
  }

  #reply(leg: H323CallLeg, signal: OutgoingSignal): void {
    const offers = this.#offers;
    if (offers !== null && (signal.kind === 'connect' || leg.wantsEarlyH245)) {
      assert(this.media !== null, 'accept() must be called before ring() or answer()');
      this.#offers = null;
      const control = leg.beginControl(this.media);
      const accepted = offers.length > 0 && this.terminal.init.procedures.isFastConnect ? control.answerFastConnect(offers) : [];
      if (accepted.length > 0) signal.fastStart = accepted;
      else signal.isFastRefused = offers.length > 0;
      control.openChannels();
    }
    leg.send(signal);
    this.scheduleFlush();
  }
}
