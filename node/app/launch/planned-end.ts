// Tells a launcher without contact when its run must have ended. Instances that are still listed by then are hung, and
// waiting for their kill timers would only add to the bill.

import type { FleetComponents } from '../../../bootstrap/fleet-record.ts';
import type { Plan } from '../../plan/plan-types.ts';

const TICK_MS = 1000;
/**
 * Covers a lost node, the report and the shutdown. It is counted in ticks, so that a laptop that wakes up after the end also
 * has this long to reconnect.
 */
const MARGIN_TICKS = 120;

export const OVERDUE = 'the run is past its planned end, and none of its nodes responds';

export interface PlannedEndInit {
  readonly fleet: Pick<FleetComponents, 'sleep' | 'wallNowMs'>;
  readonly plan: Pick<Plan, 'durationMs' | 'gracefulStopMs' | 'setup'>;
  /** The run's time limit from now. It is the only bound if the launcher misses the start. */
  readonly timeLimitMs: number;
  /** How long healthy instances may stay after the run, to upload its artifacts or to keep its report. */
  readonly lingerMs: number;
  /** Returns null until the start is decided. */
  readonly sinceT0Ms: () => number | null;
}

export type PlannedEnd = ReturnType<typeof watchPlannedEnd>;

export function watchPlannedEnd({ fleet, plan, timeLimitMs, lingerMs, sinceT0Ms }: PlannedEndInit) {
  const afterLoadMs = plan.gracefulStopMs + (plan.setup?.teardownMsMax ?? 0) + lingerMs;
  let loadEndWallMs = fleet.wallNowMs() + timeLimitMs;
  let isStartKnown = false;
  let isCancelled = false;
  let lateTicks = 0;
  const isOverdue = (): boolean => lateTicks >= MARGIN_TICKS;
  const watch = async (): Promise<void> => {
    while (!isCancelled && !isOverdue()) {
      // The node's clock may stand still during a suspension, so it is converted only once.
      const elapsedMs = isStartKnown ? null : sinceT0Ms();
      if (elapsedMs !== null) {
        loadEndWallMs = Math.min(loadEndWallMs, fleet.wallNowMs() - elapsedMs + plan.durationMs);
        isStartKnown = true;
      }
      if (fleet.wallNowMs() > loadEndWallMs + afterLoadMs) lateTicks += 1;
      await fleet.sleep(TICK_MS);
    }
  };
  void watch();
  return {
    isOverdue,
    cancel(): void {
      isCancelled = true;
    },
  };
}
