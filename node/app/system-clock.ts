// The real clock of this process, for the commands and for the nodes that they assemble.

import { monotonicNowMs, wallNowMs } from '../adapters/clock.ts';
import { createRuntimeClock } from '../runtime/runtime-clock.ts';

export const systemClock = createRuntimeClock(monotonicNowMs, wallNowMs);
