// Sends a worker's deltas to its node: once per second, everything recorded since the previous one. Due times are
// absolute (start + n seconds), so a late delta does not delay the later ones, and its lateness reveals a blocked event
// loop.

import type { TimerEntry } from '../../base/clock.ts';
import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import type { Statistics } from '../../stats/stats.ts';
import type { GroupLoad, Series, Tags } from '../../stats/stats-types.ts';
import type { ClaimLoad } from './claim-load.ts';
import type { WorkerGroup } from './group.ts';
import type { HealthMeter } from './health.ts';
import type { FromWorker, WorkerHealth } from './protocol.ts';
import type { Timers } from './timers.ts';

export interface DeltaReporterInit {
  readonly timers: Timers;
  readonly statistics: Statistics;
  readonly health: HealthMeter;
  readonly send: (message: FromWorker) => void;
  readonly groups: () => readonly WorkerGroup[];
  readonly claims: () => readonly ClaimLoad[];
  /** Returns the claims that ended since the last call. */
  readonly takeEnded: () => readonly ClaimLoad[];
}

const PERIOD_MS = 1000;
/** A delta is sent this long before its window closes, so that it arrives in time. */
const SEND_LEAD_MS = 50;

export function createDeltaReporter({ timers, statistics, health, send, groups, claims, takeEnded }: DeltaReporterInit) {
  let timer: TimerEntry | null = null;

  const deliver = (nowMs: number, workerHealth: WorkerHealth): void => {
    const parts = groups().flatMap((group) => group.parts);
    for (const { factory } of parts) factory.flush?.();
    for (const { account } of parts) account.flush();
    const { series, errors } = statistics.snapshot();
    for (const { factory } of parts) series.push(...(factory.takeSeries?.() ?? []).map(statistics.redacted));
    for (const { sessions, attempts, backends } of groups())
      series.push(...sessions.takeMeetings(), ...attempts.takeRows(), ...backends.takeRows());
    const { load, levels } = loadOf(groups(), claims(), takeEnded(), nowMs);
    send({ type: 'delta', series: [...series, ...levels], errors, load, health: workerHealth });
  };
  const sleepUntil = (atMs: number): void => {
    timer = timers.at(atMs, () => {
      const nowMs = timers.nowMs();
      deliver(nowMs, health.take(nowMs, nowMs - atMs));
      // After a pause of several seconds, one delta covers them all.
      const missed = Math.floor((nowMs - atMs) / PERIOD_MS);
      sleepUntil(atMs + (missed + 1) * PERIOD_MS);
    });
  };
  return {
    /** `windowDueAtMs` is a time at which the node closes a window. Without it, the first delta is due in one second. */
    start(windowDueAtMs?: number): void {
      const nowMs = timers.nowMs();
      const phaseMs = windowDueAtMs === undefined ? nowMs : windowDueAtMs - SEND_LEAD_MS;
      sleepUntil(phaseMs + (Math.floor((nowMs - phaseMs) / PERIOD_MS) + 1) * PERIOD_MS);
    },
    /** Sends a delta immediately. */
    flush: (): void => deliver(timers.nowMs(), health.peek()),
    close(): void {
      if (timer !== null) timers.cancel(timer);
      timer = null;
    },
  };
}

interface Change {
  readonly atMs: number;
  readonly by: 1 | -1;
}

/** Returns the peak level during the changes that led to the current `level`. */
function peakBefore(level: number, changes: readonly Change[]): number {
  let runningLevel = changes.reduce((sum, { by }) => sum - by, level);
  let peak = runningLevel;
  // At equal times, stops come first, so that an endpoint does not overlap the one that it replaces.
  for (const { by } of changes.toSorted((left, right) => left.atMs - right.atMs || left.by - right.by)) {
    runningLevel += by;
    peak = Math.max(peak, runningLevel);
  }
  return peak;
}

/**
 * Returns the load per group. Started, finished and failed are counts since the last call; active and owned are current
 * values, and `levels` has their peaks since then. Claims that ended since are listed too, because whether the samples
 * count depends on the rightful owner.
 */
function loadOf(
  groups: readonly WorkerGroup[],
  claims: readonly ClaimLoad[],
  ended: readonly ClaimLoad[],
  nowMs: number,
): { load: GroupLoad[]; levels: Series[] } {
  const load: GroupLoad[] = [];
  const levels: Series[] = [];
  const allChanges: Change[] = [];
  let hasOwnUsers = false;
  // Otherwise load that another node continues would be counted on both nodes within the same second.
  const isHandedOver = ended.some((claim) => claim.isStopping());
  const addLevel = (metric: string, tags: Tags, last: number, peak: number): void => {
    levels.push({ metric, tags, data: { kind: 'gauge', last, min: last, max: isHandedOver ? last : peak } });
  };
  groups.forEach(({ name, load: counts, parts }, groupIndex) => {
    const belongsToGroup = ({ shard }: ClaimLoad): boolean => shard.groupIndex === groupIndex;
    const groupClaims = claims.filter(belongsToGroup);
    const users = parts[0]?.factory.activeUsers?.();
    const { active, activePeak, started, finished, failed } = {
      ...counts,
      ...(users !== undefined && { active: users, activePeak: users }),
    };
    hasOwnUsers ||= users !== undefined;
    Object.assign(counts, { activePeak: counts.active, started: 0, finished: 0, failed: 0 });
    if (groupClaims.length === 0 && activePeak + started + finished + failed === 0) return;
    const changes: Change[] = [];
    const owned = groupClaims.reduce((sum, claim) => sum + claim.owned(nowMs, (atMs, by) => changes.push({ atMs, by })), 0);
    const ids = new Set([...groupClaims, ...ended.filter(belongsToGroup)].map(({ id }) => id));
    load.push({ group: name, owned, active, started, finished, failed, claims: [...ids] });
    addLevel(METRIC.planned, { group: name }, owned, peakBefore(owned, changes));
    addLevel(METRIC.active, { group: name }, active, activePeak);
    allChanges.push(...changes);
  });
  const totals = groups[0]?.workerLevels;
  if (totals === undefined || load.length === 0) return { load, levels };
  const owned = load.reduce((sum, group) => sum + group.owned, 0);
  addLevel(METRIC.planned, {}, owned, peakBefore(owned, allChanges));
  const active = load.reduce((sum, group) => sum + group.active, 0);
  addLevel(METRIC.active, {}, active, hasOwnUsers ? active : totals.activePeak);
  totals.activePeak = totals.active;
  return { load, levels };
}
