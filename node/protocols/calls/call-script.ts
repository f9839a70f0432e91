// Performs what a caller does in one call: the PIN, and then the scenario's steps and a script's commands in order. It
// reacts to the completion of requests and to timers on the worker's clock, and never polls.

import type { Clock, TimerEntry, TimerKind } from '../../base/clock.ts';
import { drawThinkMs } from '../../plan/option-schemas.ts';
import type { Template } from '../../plan/template.ts';
import type { CallStep, CallSteps } from './options.ts';
import type { Call } from './types.ts';

export type ScriptedCall = Pick<Call, 'hold' | 'sendDigit' | 'trySendEarlyDigits' | 'transfer'>;

/** A step that a script requests. `done` gets false if the call ended first. */
export type CallCommand = (
  | { readonly isHeld: boolean }
  | { readonly digits: string }
  | { readonly transferTo: string; readonly consultMs: number | null }
) & { readonly done: (isPerformed: boolean) => void };

export interface CallScriptHost<C extends ScriptedCall> {
  readonly call: C;
  readonly isEnding: boolean;
  /** Returns null after reporting an error. */
  render(template: Template): string | null;
  /** See `CallMedia.sendDtmf`. */
  sendDtmf(digits: string): number | null;
  setMuted(isMuted: boolean): void;
  /** The call has just been opened or has sent digits, either of which may lead into its meeting. */
  enterMeeting(): void;
  /** Hangs up, and calls again if `step` is a `rejoin`. */
  leaveAt(step: CallStep<C> | undefined): void;
}

/** Duration of a DTMF digit sent through signaling, including the pause after it. */
const DTMF_DIGIT_MS = 250;
/** The pause for a comma, as in the dial strings of phones and modems. */
const DTMF_PAUSE_MS = 2_000;
/** A step's request normally ends with a response or a signaling timeout. This only covers peers that keep one pending forever. */
const REQUEST_MS_MAX = 40_000;

function splitAtPause(text: string): { digits: string; pauseMs: number; rest: string } {
  const [, digits = '', commas = '', rest = ''] = /^([^,]*)(,*)(.*)$/s.exec(text) ?? [];
  return { digits, pauseMs: commas.length * DTMF_PAUSE_MS, rest };
}

export class CallScript<C extends ScriptedCall> {
  readonly #behavior: CallSteps<C>;
  readonly #clock: Clock;
  readonly #random: () => number;
  readonly #host: CallScriptHost<C>;
  #isEntering = true;
  /** Fires when the current step ends or its request times out. A request is abandoned once this is no longer its timer. */
  #timer: TimerEntry | null = null;
  #stepIndex = 0;
  #repetitionEndMs = 0;
  /** The commands that wait for the current step, and the one in progress. */
  #commands: CallCommand[] | null = null;
  #command: CallCommand | undefined;
  /** No step is in progress, or only a last `talk`, which changes nothing when it ends. */
  #isIdle = false;
  /** State of the PIN during early media. A PIN that could not be sent before the answer is sent after it. */
  #earlyPin: 'none' | 'due' | 'pressed' = 'none';
  /** The part of an early PIN that follows a pause, until it has been sent. */
  #pinRest: { readonly digits: string; readonly dueMs: number } | null = null;

  constructor(behavior: CallSteps<C>, clock: Clock, random: () => number, host: CallScriptHost<C>) {
    this.#behavior = behavior;
    this.#clock = clock;
    this.#random = random;
    this.#host = host;
  }

  /** Media can flow, although the call is not answered yet. */
  beginEarly(): void {
    const { pin } = this.#behavior;
    if (pin?.isEarly !== true || this.#earlyPin !== 'none') return;
    this.#earlyPin = 'due';
    this.#after(pin.afterMs, () => {
      const digits = this.#host.render(pin.digits);
      if (digits === null) this.#earlyPin = 'pressed';
      else this.#pressEarlyDigits(digits);
    });
  }

  #pressEarlyDigits(text: string): void {
    const { digits, pauseMs, rest } = splitAtPause(text);
    const nowMs = this.#clock.nowMs();
    const endMs = this.#host.sendDtmf(digits);
    if (endMs === null && !this.#host.call.trySendEarlyDigits?.(digits)) return;
    this.#earlyPin = 'pressed';
    this.#pinRest = pauseMs === 0 ? null : { digits: rest, dueMs: (endMs ?? nowMs) + pauseMs };
    if (this.#pinRest !== null) this.#after(this.#pinRest.dueMs - nowMs, () => this.#pressEarlyDigits(rest));
  }

  /** The call is answered, and its media can flow. `pin.after` counts from `pinFromMs`. */
  begin(pinFromMs = this.#clock.nowMs()): void {
    const { pin } = this.#behavior;
    const rest = this.#pinRest;
    if (rest !== null) this.#after(rest.dueMs - this.#clock.nowMs(), () => this.#pressDigits(rest.digits));
    else if (pin === null || this.#earlyPin === 'pressed') this.#nextStep();
    else this.#after(pinFromMs + pin.afterMs - this.#clock.nowMs(), () => this.#sendDigits(pin.digits));
  }

  /** Performs a command after the PIN, the current step and all earlier commands. */
  enqueue(command: CallCommand): void {
    this.#commands ??= [];
    this.#commands.push(command);
    if (this.#isIdle && !this.#host.isEnding) this.#nextStep();
  }

  /** Abandons the current step. */
  stop(): void {
    if (this.#timer !== null) this.#clock.cancel(this.#timer);
    this.#timer = null;
  }

  failCommands(): void {
    for (const command of [this.#command, ...(this.#commands ?? [])]) command?.done(false);
  }

  #nextStep(): void {
    const { steps, repeat, repetitionMsMin = 0 } = this.#behavior;
    if (this.#isEntering) this.#host.enterMeeting();
    this.#isEntering = false;
    this.#command?.done(true);
    this.#command = this.#commands?.shift();
    const remaining = steps.length - this.#stepIndex;
    this.#isIdle = this.#command === undefined && !repeat && (remaining === 0 || (remaining === 1 && steps.at(-1)?.kind === 'talk'));
    if (this.#command !== undefined) return this.#performCommand(this.#command);
    const nowMs = this.#clock.nowMs();
    if (remaining === 0) {
      if (!repeat || steps.length === 0) return;
      if (nowMs < this.#repetitionEndMs) return this.#after(this.#repetitionEndMs - nowMs, () => this.#nextStep());
      this.#stepIndex = 0;
    }
    if (this.#stepIndex === 0) this.#repetitionEndMs = nowMs + repetitionMsMin;
    this.#perform(steps[this.#stepIndex++] as CallStep<C>);
  }

  #performCommand(command: CallCommand): void {
    if ('digits' in command) return this.#pressDigits(command.digits);
    if ('transferTo' in command) return this.#transfer(command.transferTo, command.consultMs);
    this.#host.call.hold(command.isHeld, this.#awaitRequest());
  }

  #perform(step: CallStep<C>): void {
    const host = this.#host;
    const { call } = host;
    const random = this.#random;
    switch (step.kind) {
      case 'talk':
        return this.#after(drawThinkMs(step.think, random), () => this.#nextStep());
      case 'mute':
        host.setMuted(true);
        return this.#after(drawThinkMs(step.think, random), () => {
          host.setMuted(false);
          this.#nextStep();
        });
      case 'hold':
        return this.#toggleFor(drawThinkMs(step.think, random), (isOn, done) => host.call.hold(isOn, done));
      case 'dtmf':
        return this.#sendDigits(step.digits);
      case 'rejoin':
      case 'leave':
        return host.leaveAt(step);
      case 'protocol': {
        const { protocolStep } = step;
        if ('toggle' in protocolStep)
          return this.#toggleFor(drawThinkMs(protocolStep.think, random), (isOn, done) => protocolStep.toggle(call, isOn, done));
        if ('transferTo' in protocolStep) {
          const { transferTo, consult } = protocolStep;
          const target = host.render(transferTo);
          return target === null ? undefined : this.#transfer(target, consult && drawThinkMs(consult, random));
        }
        const text = protocolStep.text === null ? '' : host.render(protocolStep.text);
        if (text !== null) protocolStep.perform(call, text, this.#awaitRequest());
      }
    }
  }

  /** A completed transfer ends the call, and also the session unless the next step is `rejoin`. After a failed one, the steps continue. */
  #transfer(target: string, consultMs: number | null): void {
    this.stop();
    this.#host.call.transfer?.(target, consultMs, (isCompleted) => {
      if (this.#host.isEnding) return;
      if (isCompleted) this.#host.leaveAt(this.#behavior.steps[this.#stepIndex]);
      else this.#nextStep();
    });
  }

  /** Enters a state that needs the peer's agreement, stays in it for `ms`, and then asks to leave it. */
  #toggleFor(ms: number, setState: (isOn: boolean, done: () => void) => void): void {
    const stay = (): void => this.#after(ms, () => setState(false, this.#awaitRequest()));
    setState(true, this.#awaitRequest(stay));
  }

  #sendDigits(template: Template): void {
    const digits = this.#host.render(template);
    if (digits !== null) this.#pressDigits(digits);
  }

  #pressDigits(text: string): void {
    this.#isEntering = true;
    const { digits, pauseMs, rest } = splitAtPause(text);
    const proceed = (): void => (pauseMs === 0 ? this.#nextStep() : this.#after(pauseMs, () => this.#pressDigits(rest)));
    const endMs = this.#host.sendDtmf(digits);
    if (endMs !== null) this.#after(endMs - this.#clock.nowMs(), proceed);
    else this.#sendDigitsBySignaling(digits, proceed);
  }

  /** Sends the digits one at a time, each after the previous one is acknowledged. */
  #sendDigitsBySignaling(digits: string, done: () => void): void {
    const [digit] = digits;
    // Yields through the clock, so that a repeated step with no digits cannot block the event loop.
    if (digit === undefined) return this.#after(0, done);
    const nextMs = this.#clock.nowMs() + DTMF_DIGIT_MS;
    const pause = (): void => this.#after(nextMs - this.#clock.nowMs(), () => this.#sendDigitsBySignaling(digits.slice(1), done));
    this.#host.call.sendDigit(digit, this.#awaitRequest(pause));
  }

  /** Returns the callback that signaling invokes when the current step's request completes. */
  #awaitRequest(then = (): void => this.#nextStep()): () => void {
    const proceed = (): void => {
      if (timer !== this.#timer) return;
      this.stop();
      then();
    };
    this.#after(REQUEST_MS_MAX, proceed, 'timeout');
    const timer = this.#timer;
    return proceed;
  }

  #after(ms: number, then: () => void, kind: TimerKind = 'load'): void {
    this.stop();
    this.#timer = this.#clock.at(this.#clock.nowMs() + ms, then, kind);
  }
}
