// Exponential backoff with jitter for reconnecting to the console, so that many pages do not reconnect at the same moment.

import { exponentialBackoffMs } from '../../../../base/backoff.ts';

const FIRST_MS = 500;
const MAX_MS = 15_000;

/** `attempt` starts at 0; `jitter` is from 0 to 1. */
export const reconnectDelayMs = (attempt: number, jitter: number): number =>
  Math.round(exponentialBackoffMs(FIRST_MS, attempt, MAX_MS) * (0.75 + jitter / 2));
