// Adapts a journey for `run --once`: one iteration without think times, and one attempt to log in.

import type { OncePlan } from '../../api/endpoint.ts';
import type { ThinkTime } from '../../plan/option-schemas.ts';
import { shortWait, withoutThinkTimes } from '../../plan/short-waits.ts';
import type { HttpOptions, JourneyStepOptions } from './options.ts';

/** Ends an `until` loop that has no `repeat` and whose condition never holds. */
const UNTIL_ROUNDS_MAX = 100;
/** A feed is read only long enough to show its first events. */
const FEED_MS_MAX = 3000;

/** An `until` loop keeps its think times, because polling faster would use up its rounds before the target is ready. */
function stepsOnce(steps: readonly JourneyStepOptions[], defaultThink: ThinkTime | undefined, isInLoop: boolean): HttpOptions['requests'] {
  return steps.map((step) => {
    const isPolling = isInLoop || step.until !== undefined;
    const isRequest = (step.url ?? step.parallel) !== undefined;
    const think = step.think ?? (isRequest ? defaultThink : undefined);
    return {
      ...step,
      think: isPolling ? think : isRequest ? undefined : think && shortWait(think),
      repeat: step.until !== undefined && step.repeat === 1 ? UNTIL_ROUNDS_MAX : step.repeat,
      stream: step.stream?.duration === undefined ? step.stream : { ...step.stream, duration: Math.min(step.stream.duration, FEED_MS_MAX) },
      requests: step.requests && stepsOnce(step.requests, defaultThink, isPolling),
      parallel: step.parallel && stepsOnce(step.parallel, undefined, isPolling),
      else: step.else && stepsOnce(step.else, defaultThink, isInLoop),
      choose: step.choose?.map((choice) => ({ ...choice, requests: stepsOnce(choice.requests, defaultThink, isPolling) })),
    };
  });
}

export const journeyOnce = (options: HttpOptions): OncePlan<HttpOptions> => ({
  options: {
    ...options,
    start: undefined,
    think: undefined,
    every: undefined,
    repeat: 1,
    iterations: undefined,
    beforeAttemptsMax: 1,
    before: options.before && withoutThinkTimes(options.before),
    requests: stepsOnce(options.requests, options.think, false),
    after: options.after && withoutThinkTimes(options.after),
  },
  endsItself: true,
  notJoined: 'the journey made no request',
});
