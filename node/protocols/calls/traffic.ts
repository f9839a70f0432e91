// Estimates the traffic of SIP and H.323 calls, for the plan. The peer is assumed to send the same streams as the endpoint.

import { meanThinkMs, type ThinkTime } from '../../plan/option-schemas.ts';
import { type Traffic, type TrafficContext, totalTraffic, wireTraffic } from '../../plan/traffic.ts';
import { sum } from '../../stats/numbers.ts';
import { streamWireBps } from '../media/stream-scripts.ts';
import type { CallStreamOptions, WhenMuted } from './media-options.ts';

/** What each side sends to set up and end a call. */
const SIGNALING_BYTES = 2000;
const TIMED_STEPS = ['talk', 'mute', 'hold', 'content', 'rejoin'] as const;
type TimedStep = (typeof TIMED_STEPS)[number];

interface CallBehavior {
  readonly do?: readonly object[] | undefined;
  readonly repeat: boolean;
  readonly media: { readonly whenMuted?: WhenMuted };
}

export function callTraffic(behavior: CallBehavior, streams: CallStreamOptions, { sessionS }: TrafficContext): Traffic {
  // Steps that do not repeat may coincide in all endpoints, so they do not lower the peak.
  const steps: readonly Partial<Record<TimedStep, ThinkTime>>[] = behavior.repeat ? (behavior.do ?? []) : [];
  const durationMsOf = (name: TimedStep): number => sum(steps.map((step) => meanThinkMs(step[name])));
  const cycleMs = sum(TIMED_STEPS.map(durationMsOf));
  const fractionOf = (name: TimedStep): number => (cycleMs === 0 ? 0 : durationMsOf(name) / cycleMs);
  const connectedFraction = 1 - fractionOf('hold') - fractionOf('rejoin');
  const silentFraction = (behavior.media.whenMuted ?? 'nothing') === 'nothing' ? fractionOf('mute') : 0;
  const mediaBps = streamWireBps(streams.audio) + streamWireBps(streams.video);
  const contentBps = streamWireBps(streams.content ?? false) * (cycleMs === 0 ? 1 : fractionOf('content'));
  const rejoinsPerS = cycleMs === 0 ? 0 : (1000 * steps.filter(({ rejoin }) => rejoin !== undefined).length) / cycleMs;
  return totalTraffic(wireTraffic(1 / sessionS + rejoinsPerS, SIGNALING_BYTES, SIGNALING_BYTES), {
    sentBps: mediaBps * (connectedFraction - silentFraction) + contentBps,
    receivedBps: mediaBps * connectedFraction + contentBps,
  });
}
