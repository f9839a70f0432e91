// Adapts the options of a SIP or H.323 endpoint for `run --once`.

import type { OncePlan } from '../../api/endpoint.ts';
import type { ThinkTime } from '../../plan/option-schemas.ts';
import { fixedWait, shortWait } from '../../plan/short-waits.ts';
import type { CallOptions } from './options.ts';

interface CallerOptions extends CallOptions {
  readonly call?: string | undefined;
  readonly register?: object | undefined;
  readonly do: readonly object[];
}

/** A SIP transaction times out after 32 s (RFC 3261, 17.1.2.2); RAS gives up sooner. */
const REGISTRATION_MS_MAX = 32_000;

const isThink = (value: unknown): value is ThinkTime => typeof value === 'object' && value !== null && 'distribution' in value;

function shortenWaits(value: unknown): unknown {
  if (isThink(value)) return shortWait(value);
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, shortenWaits(each)]));
}

/** Returns the steps up to the first hang-up with short waits, followed by a talk of `stayMs` and a hang-up. */
export function stepsOnce<Step extends object>(configured: readonly Step[], stayMs: number): Step[] {
  const hangUpIndex = configured.findIndex((step) => 'leave' in step || 'rejoin' in step);
  const talk = { talk: fixedWait(stayMs) };
  // A transfer ends the call, so the media must have its time before that.
  const steps = configured
    .slice(0, hangUpIndex < 0 ? undefined : hangUpIndex)
    .flatMap((step) => [...('transfer' in step ? [talk] : []), shortenWaits(step)]);
  return [...steps, talk, { leave: true }] as Step[];
}

/**
 * A caller makes one call: it performs its steps up to the first hang-up, talks for `stayMs` and hangs up. A callee keeps
 * its steps, because shorter ones could end the call before the caller does. `prefix` is that of the type's metrics.
 */
export function callOnce<Options extends CallerOptions>(options: Options, stayMs: number, prefix: string): OncePlan<Options> {
  const { call, register, answer } = options;
  if (call === undefined) {
    return {
      options: { ...options, answer: answer && { ...answer, after: shortWait(answer.after) } },
      headStartMs: REGISTRATION_MS_MAX,
      requires: register === undefined ? { metric: `${prefix}_call_duration`, problem: 'it did not answer any call' } : undefined,
    };
  }
  return {
    // The call can end before `firstPacketTimeout` has passed, so a call without media must not count as joined.
    options: {
      ...options,
      do: stepsOnce(options.do, stayMs),
      repeat: false,
      redial: undefined,
      joinedWhen: 'media',
    },
    endsItself: true,
    retriesJoin: register !== undefined,
    notJoined: 'no media arrived during the call',
  };
}
