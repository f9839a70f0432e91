// A participant whose calls a script controls: it mutes, holds, sends DTMF and decides when to answer. The participant
// and its conversation measure the call exactly as they do for the steps of a scenario.

import type { EndpointContext } from '../../api/endpoint.ts';
import type { TimerEntry } from '../../base/clock.ts';
import { callStatsOf } from '../clients/call-stats.ts';
import type { CallStats, ClientEndpoint, PhoneControls } from '../clients/types.ts';
import type { CallCommand } from './call-script.ts';
import type { CallGroup, Conversation } from './conversation.ts';
import { reportCallError } from './error-reporting.ts';
import { type CallController, CallParticipant } from './participant.ts';
import type { Call, CallSignaling } from './types.ts';

export class ControlledPhone<C extends Call> implements ClientEndpoint<PhoneControls>, PhoneControls, CallController<C> {
  readonly controls: PhoneControls = this;
  readonly isCalling: boolean;
  readonly #group: CallGroup<C>;
  readonly #context: EndpointContext;
  readonly #participant: CallParticipant<C>;
  readonly #accepted = Promise.withResolvers<void>();
  readonly #opened = Promise.withResolvers<boolean>();
  /** The commands that wait for a call to be placed or received. Null once the session has ended. */
  #waiting: CallCommand[] | null = [];
  /** The conversation of the latest call, which may have ended. */
  #latest: Conversation<C> | null = null;
  #conversation: Conversation<C> | null = null;
  #noCallTimer: TimerEntry | null = null;
  #isMuted = false;

  constructor(group: CallGroup<C>, context: EndpointContext, signaling: CallSignaling<C>) {
    this.isCalling = group.behavior.isCalling;
    this.#group = group;
    this.#context = context;
    this.#participant = new CallParticipant(group, context, signaling, this);
  }

  async run(): Promise<void> {
    try {
      await this.#participant.run();
    } finally {
      if (this.#noCallTimer !== null) this.#group.clock.cancel(this.#noCallTimer);
      for (const { done } of this.#waiting ?? []) done(false);
      this.#waiting = null;
      this.#opened.resolve(false);
    }
  }

  cut(): void {
    this.#participant.cut();
  }

  started(conversation: Conversation<C>): void {
    this.#latest = conversation;
    this.#conversation = conversation;
    conversation.onOpened = () => this.#opened.resolve(true);
    if (this.#isMuted) conversation.setMuted(true);
    for (const command of this.#waiting?.splice(0) ?? []) conversation.script.enqueue(command);
  }

  ended(): void {
    this.#conversation = null;
  }

  whenAccepted(answer: () => void): void {
    void this.#accepted.promise.then(answer);
  }

  answer(): Promise<boolean> {
    const { clock, behavior, series } = this.#group;
    const { answerTimeout } = behavior.options;
    const context = this.#context;
    this.#accepted.resolve();
    if (this.#waiting === null) return this.#opened.promise;
    const giveUp = (): void => {
      if (this.#latest !== null || context.leaving !== null) return;
      reportCallError({ cause: 'no-call', detail: `no incoming call within ${answerTimeout} ms`, side: 'target' }, series, context);
      context.session?.('lost');
      context.disconnected();
      this.#participant.handleEvent();
    };
    this.#noCallTimer ??= clock.at(clock.nowMs() + answerTimeout, giveUp, 'timeout');
    return this.#opened.promise;
  }

  setMuted(isMuted: boolean): void {
    this.#isMuted = isMuted;
    this.#conversation?.setMuted(isMuted);
  }

  setHeld(isHeld: boolean): Promise<boolean> {
    return new Promise((done) => this.#enqueue({ isHeld, done }));
  }

  sendDtmf(digits: string): Promise<boolean> {
    return new Promise((done) => this.#enqueue({ digits, done }));
  }

  transfer(transferTo: string, consultMs: number | null): Promise<boolean> {
    return new Promise((done) => this.#enqueue({ transferTo, consultMs, done }));
  }

  #enqueue(command: CallCommand): void {
    if (this.#conversation !== null) this.#conversation.script.enqueue(command);
    else if (this.#waiting === null) command.done(false);
    else this.#waiting.push(command);
  }

  stats(): CallStats {
    return this.#latest?.call.media.stats() ?? callStatsOf([], null);
  }
}
