// Decides the outcome of each arriving request: whether there is capacity, how long it takes, and whether a fault is
// injected. Capacity is modeled as one virtual server with a bounded queue (the GCRA leaky bucket of ITU-T I.371), so
// latency grows near the limit and requests are rejected above it. traffic.ts carries out the decision.

import type { TargetSettings } from './options.ts';
import { drawAt, RANDOM_STREAMS } from './random.ts';

export type RequestFault = 'error' | 'hang' | 'reset' | 'garbage';

export interface GateDecision {
  disposition: 'serve' | 'over_capacity' | 'store_gone' | RequestFault;
  /** Time from arrival to the response: queuing plus service time. */
  delayMs: number;
  retryAfterSeconds: number;
}

export const createGate = () => ({
  /** Number of requests so far, which is the index of the next request's random draws. */
  arrivals: 0,
  /** Time at which the virtual server will have served all accepted requests. */
  freeAtMs: 0,
});
type RequestGate = ReturnType<typeof createGate>;

/**
 * Returns the fault injected into request number `index`, if any. A single draw makes the faults mutually exclusive, so
 * their rates add up.
 */
export function faultAt(seed: number, index: number, settings: TargetSettings): RequestFault | undefined {
  const draw = drawAt(seed, RANDOM_STREAMS.fate, index);
  let threshold = settings.errorRate;
  if (draw < threshold) return 'error';
  threshold += settings.hangRate;
  if (draw < threshold) return 'hang';
  threshold += settings.resetRate;
  if (draw < threshold) return 'reset';
  threshold += settings.garbageRate;
  return draw < threshold ? 'garbage' : undefined;
}

/** Decides the next request and reserves capacity for it. */
export function admitRequest(gate: RequestGate, settings: TargetSettings, seed: number, nowMs: number): GateDecision {
  const index = gate.arrivals;
  gate.arrivals += 1;
  let queueMs = 0;
  if (settings.capacityRps !== null) {
    queueMs = Math.max(0, gate.freeAtMs - nowMs);
    if (queueMs > settings.queueMsMax) {
      return { disposition: 'over_capacity', delayMs: 0, retryAfterSeconds: Math.max(1, Math.ceil(queueMs / 1000)) };
    }
    gate.freeAtMs = Math.max(nowMs, gate.freeAtMs) + 1000 / settings.capacityRps;
  }
  const jitterMs = (2 * drawAt(seed, RANDOM_STREAMS.jitter, index) - 1) * settings.serviceTimeJitterMs;
  const delayMs = queueMs + Math.max(0, settings.serviceTimeMs + jitterMs);
  return { disposition: faultAt(seed, index, settings) ?? 'serve', delayMs, retryAfterSeconds: 1 };
}
