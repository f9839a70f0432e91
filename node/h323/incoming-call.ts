// Handles an incoming call until it is connected (H.323, 8.1): CallProceeding, admission, and then the decision of the
// terminal's owner. Fast Connect is answered in Connect, or in Alerting with early H.245. The H.245 session must not
// start before that answer, or the caller would take it as a refusal.

import { assert } from '../base/assert.ts';
import { hexOf } from './addresses.ts';
import { Call } from './call.ts';
import type { Connection } from './connection.ts';
import type { LocalMedia } from './control/types.ts';
import type { Home } from './core.ts';
import { releases, targetFailure } from './failure.ts';
import { Leg } from './leg.ts';
import type { Grant } from './ras/types.ts';
import type { Arrival, ReadSignal, Signal } from './signal.ts';
import type { Alias, CallListener, IncomingCall, Refusal } from './types.ts';

export class AnsweringCall extends Call implements IncomingCall {
  readonly from: readonly Alias[];
  readonly to: readonly Alias[];
  readonly localHost: string;
  /** The Fast Connect proposals. Null once they have been answered. */
  #offers: readonly Uint8Array[] | null;

  static take(home: Home, connection: Connection, setup: ReadSignal, arrival: Arrival): void {
    const call = new AnsweringCall(home, connection.localHost(), setup, arrival);
    const leg = new Leg(home, call);
    call.leg = leg;
    leg.adopt(connection, setup);
    if (call.state === 'over' || call.maybeOverflow()) return;
    if (home.init.onCall === undefined) return call.reject('declined');
    leg.send({ kind: 'callProceeding' });
    call.waitFor(home.core.timers.ringMs);
    if (home.ras === null) home.init.onCall(call);
    else call.askAdmission(home.ras, arrival.from);
  }

  private constructor(home: Home, localHost: string, { callReference, fastStart = [] }: ReadSignal, arrival: Arrival) {
    super(home, { direction: 'in', callReference, callId: arrival.callId, conferenceId: arrival.conferenceId }, arrival.bitsPerSecond);
    this.from = arrival.from.aliases;
    this.to = arrival.to;
    this.localHost = localHost;
    this.#offers = fastStart;
  }

  get id(): string {
    return hexOf(this.identity.callId);
  }

  override onAdmitted(grant: Grant): void {
    super.onAdmitted(grant);
    this.home.init.onCall?.(this);
  }

  listen(onEvent: CallListener): void {
    this.listener = onEvent;
  }

  accept(media: LocalMedia): void {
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

  reject(why: Refusal): void {
    this.end('local', targetFailure(why, 'the call was rejected locally'), releases[why]);
  }

  #reply(leg: Leg, signal: Signal): void {
    const offers = this.#offers;
    if (offers !== null && (signal.kind === 'connect' || leg.isEarly)) {
      assert(this.media !== null, 'accept() must be called before ring() or answer()');
      this.#offers = null;
      const control = leg.beginControl(this.media);
      const accepted = offers.length > 0 && this.home.init.procedures.isFastConnect ? control.answerFast(offers) : [];
      if (accepted.length > 0) signal.fastStart = accepted;
      else signal.isFastRefused = offers.length > 0;
      control.openChannels();
    }
    leg.send(signal);
    this.touch();
  }
}
