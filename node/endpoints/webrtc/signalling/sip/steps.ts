// Performs what a participant does in a SIP call: the PIN, and then the steps under `do`.

import type { Clock } from '../../../../base/clock.ts';
import { drawThinkMs, type ThinkTime } from '../../../../plan/option-schemas.ts';
import { splitAtPause } from '../../../../protocols/calls/dial-string.ts';
import { compileDigits } from '../../../../protocols/calls/options.ts';
import { isDtmfDigits } from '../../../../protocols/media/codec/dtmf.ts';
import type { SignalingHost } from '../../types.ts';
import { VisitError, visitGeneratorError } from '../../visit-error.ts';
import type { SipSignalingOptions } from './options.ts';

export interface CallActions {
  /** Resolves when the call is answered. Only an early PIN precedes that. */
  readonly answered: Promise<void>;
  setMuted(isMuted: boolean): void;
  sendDigits(digits: string): Promise<void>;
  setHeld(isHeld: boolean): Promise<void>;
  enterMeeting(): void;
}

export type CallScript = (call: CallActions, host: SignalingHost) => Promise<void>;

/** A repetition takes at least this long, so that steps without any wait cannot keep the worker busy. */
const REPETITION_MS_MIN = 100;

export function compileCallScript({ pin, do: configured, repeat }: SipSignalingOptions, clock: Clock): CallScript {
  const enterPin = compileDialing(pin?.digits ?? '', clock);
  const steps = configured.map((step) => compileStep(step, clock));
  return async (call, host) => {
    if (pin !== undefined) await host.client.until(clock.nowMs() + pin.after);
    await enterPin(call, host);
    do {
      const startedMs = clock.nowMs();
      for (const step of steps) await step(call, host);
      await host.client.until(startedMs + REPETITION_MS_MIN);
    } while (repeat && steps.length > 0);
  };
}

function compileStep(step: SipSignalingOptions['do'][number], clock: Clock): CallScript {
  const wait = (think: ThinkTime, { client, rng }: SignalingHost): Promise<void> =>
    client.until(clock.nowMs() + drawThinkMs(think, rng.float));
  if ('talk' in step) return (_call, host) => wait(step.talk, host);
  if ('dtmf' in step) return compileDialing(step.dtmf, clock);
  if ('mute' in step)
    return async (call, host) => {
      call.setMuted(true);
      await wait(step.mute, host);
      call.setMuted(false);
    };
  if ('hold' in step)
    return async (call, host) => {
      await call.setHeld(true);
      await wait(step.hold, host);
      await call.setHeld(false);
    };
  return (_call, host) => {
    host.leave();
    throw new VisitError(null);
  };
}

function compileDialing(configured: string, clock: Clock): CallScript {
  const template = compileDigits(configured);
  return async (call, { client }) => {
    let remaining = client.render(template);
    if (!isDtmfDigits(remaining.replaceAll(',', '')))
      throw visitGeneratorError('cannot-render', 'a value of pin.digits or dtmf has characters other than 0-9 * # A-D and commas');
    while (remaining !== '') {
      const { digits, pauseMs, rest } = splitAtPause(remaining);
      await call.sendDigits(digits);
      await client.until(clock.nowMs() + pauseMs);
      remaining = rest;
    }
    await call.answered;
    call.enterMeeting();
  };
}
