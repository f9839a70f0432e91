// Computes the wait before a reconnection as browser and mobile clients do: exponential backoff with a cap and jitter.

import { drawThinkMs } from '../../plan/option-schemas.ts';
import type { ReconnectOptions } from './options.ts';

const RECONNECT_MS_MIN = 10;

/** `attempts` is the number of earlier reconnection attempts. `random` returns a number in [0, 1). */
export function reconnectWaitMs({ wait, factor, max, jitter = 0 }: ReconnectOptions, attempts: number, random: () => number): number {
  const ms = Math.min(drawThinkMs(wait, random) * factor ** attempts, max ?? Number.POSITIVE_INFINITY);
  // Jitter is applied after the cap, so that endpoints at the cap do not all reconnect together.
  const jitterFactor = jitter === 0 ? 1 : 1 + jitter * (2 * random() - 1);
  return Math.max(RECONNECT_MS_MIN, ms * jitterFactor);
}
