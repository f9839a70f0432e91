// Reads the system clocks for the swarm, whose other code receives times as numbers. The test target and the console
// page have their own clock modules.
//
// `monotonicNowMs` reads CLOCK_MONOTONIC, which counts from boot, never jumps, and is shared by all processes on the
// machine, so a node can pass absolute times (T0, lease expiry) to its workers. Leases, deadlines and latencies use it;
// offsets between machines are estimated from round trips (core/clock.ts). `wallNowMs` is used for file names, for
// certificate and ticket expiry, and to detect clock steps.

// The global `performance` is an accessor, which would be called for every reading.
import { performance } from 'node:perf_hooks';

/** hrtime and performance.now read the same clock. performance.now is three times faster because it allocates no BigInt. */
const bootOffsetMs = Number(process.hrtime.bigint()) / 1e6 - performance.now();

/** Offset of the wall clock from the monotonic clock at process start. The baseline for wallStepMs. */
const wallOffsetMs = Date.now() - monotonicNowMs();

/** Returns fractional milliseconds since boot (resolution about 1 µs). Never decreases. */
export function monotonicNowMs(): number {
  return bootOffsetMs + performance.now();
}

/** Returns whole milliseconds since the Unix epoch. May jump in either direction between calls. */
export function wallNowMs(): number {
  return Date.now();
}

/** Returns how far the wall clock has moved relative to the monotonic clock since process start. Positive if it was set forward. */
export function wallStepMs(): number {
  return wallNowMs() - monotonicNowMs() - wallOffsetMs;
}
