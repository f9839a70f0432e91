// Validates a group's load and converts its stages to a load curve. Percentages are relative to the group's size: its
// `endpoints`, its `rate`, or perMeeting times meetings.count.

import type { z } from 'zod';
import { formatDuration } from '../../base/duration.ts';
import type { ScenarioFinding } from '../../base/yaml/schema-problems.ts';
import { cumulativeTotal, meanDurationOf } from '../../plan/arrivals.ts';
import { curveEndMs, curvePeak, type LoadStage, segmentsOf, wantedSlots } from '../../plan/load-profile.ts';
import { nameStages } from '../../plan/named-stages.ts';
import type { DurationDistribution } from '../../plan/option-schemas.ts';
import type { LoadSegment, ValidLoad } from '../../plan/scenario-types.ts';
import type { loadSchema, stageSchema } from '../schema.ts';
import { valueFinding } from './schema.ts';

/**
 * Maximum endpoint sessions per group. Expanding 5 million takes about 2 s and 300 MB. A larger run needs several
 * groups or longer stays.
 */
export const GROUP_SESSIONS_MAX = 5_000_000;

export interface LoadCheckContext {
  /** perMeeting * meetings.count, or null if the group is not sized by meetings. */
  readonly endpointsFromMeetings: number | null;
  readonly stay: DurationDistribution | null;
  readonly pause: DurationDistribution | null;
  readonly path: readonly PropertyKey[];
}

type RawLoad = z.output<typeof loadSchema>;
type RawStage = z.output<typeof stageSchema>;
type ReportLoadError = (path: readonly PropertyKey[], message: string, hint: string) => void;

/** Returns the load, or null after adding findings. `deadlineMs` is null if the scenario sets no deadline. */
export function checkLoad(
  raw: RawLoad,
  context: LoadCheckContext,
  deadlineMs: number | null,
  findings: ScenarioFinding[],
): ValidLoad | null {
  const before = findings.length;
  const reportError: ReportLoadError = (path, message, hint) => {
    findings.push(valueFinding([...context.path, ...path], 'QUILT_LOAD', message, hint));
  };
  const size = sizeOf(raw, context, reportError);
  checkSessions(raw, context, reportError);
  if (size === null) return null;
  const stages = stagesOf(raw, size);
  stages.forEach((stage, index) => {
    const lengthMs = curveEndMs(segmentsOf([stage]));
    if (deadlineMs !== null && lengthMs > deadlineMs) {
      reportError(
        ['load', 'shape', index],
        `lasts ${formatDuration(lengthMs)}, longer than the run's deadline of ${formatDuration(deadlineMs)}`,
        'shorten it, or raise deadline',
      );
    }
    if (stage.kind === 'sawtooth' && stage.low > stage.high)
      reportError(
        ['load', 'shape', index, 'low'],
        `${stage.low} is above the sawtooth's peak of ${stage.high}`,
        'low is the level at which each tooth begins',
      );
  });
  const segments = segmentsOf(stages, levelOf(raw.start, size));
  checkCurve(raw, segments, context, reportError);
  if (findings.length > before) return null;
  const names = raw.shape.map(({ name }) => name);
  return {
    unit: raw.rate === undefined ? 'endpoints' : 'rate',
    arrivals: raw.arrivals,
    segments,
    stages: nameStages(stages, names, segments),
  };
}

function sizeOf(raw: RawLoad, context: LoadCheckContext, reportError: ReportLoadError): number | null {
  const sizeKeyCount = [raw.endpoints !== undefined, raw.rate !== undefined, context.endpointsFromMeetings !== null].filter(Boolean).length;
  if (sizeKeyCount === 0) {
    reportError(
      ['load'],
      'does not specify the amount of load',
      'set endpoints: (concurrent virtual users), rate: (arrivals per second), or perMeeting: on the group',
    );
    return null;
  }
  if (sizeKeyCount > 1) {
    reportError(
      ['load', raw.endpoints !== undefined ? 'endpoints' : 'rate'],
      'specifies the amount of load a second time',
      "set only one of endpoints, rate and the group's perMeeting",
    );
    return null;
  }
  const size = raw.endpoints ?? raw.rate ?? context.endpointsFromMeetings ?? 0;
  if (size === 0)
    reportError(['load', raw.rate === undefined ? 'endpoints' : 'rate'], 'is 0, so no endpoint would start', 'remove the group instead');
  return size === 0 ? null : size;
}

function checkSessions(raw: RawLoad, { stay, pause }: LoadCheckContext, reportError: ReportLoadError): void {
  if (raw.rate !== undefined && stay === null) reportError(['load', 'rate'], 'needs a session duration', 'add stay: 30s to the group');
  if (raw.rate !== undefined && pause !== null)
    reportError(['pause'], 'has no meaning with load.rate: each arrival runs one session', 'use load.endpoints for churn');
  if (raw.rate === undefined && raw.arrivals === 'poisson')
    reportError(['load', 'arrivals'], 'poisson applies only to an arrival rate', 'set load.rate, or remove arrivals');
  if (raw.rate === undefined && pause !== null && stay === null)
    reportError(['pause'], 'needs a session duration', 'add stay: 30s to the group');
  if (stay !== null && meanDurationOf(stay) <= 0) reportError(['stay'], 'must be longer than 0s', 'e.g. 30s');
}

function checkCurve(raw: RawLoad, segments: readonly LoadSegment[], context: LoadCheckContext, reportError: ReportLoadError): void {
  if (segments.length === 0)
    return reportError(['load', 'shape'], 'has no duration: all of its stages are instantaneous', 'add {hold: 30s}');
  const isRate = raw.rate !== undefined;
  if (isRate ? cumulativeTotal(segments) <= 0 : wantedSlots(curvePeak(segments)) === 0) {
    return reportError(['load', 'shape'], 'stays at 0, so no endpoint would start', 'add a ramp or a step to 100%');
  }
  const sessions = isRate ? cumulativeTotal(segments) : estimateSessions(segments, context);
  if (sessions > GROUP_SESSIONS_MAX) {
    reportError(
      ['load'],
      `creates about ${Math.round(sessions).toLocaleString('en')} endpoint sessions, more than the limit of ${GROUP_SESSIONS_MAX.toLocaleString('en')}`,
      'lower the level, or lengthen stay and pause',
    );
  }
}

/**
 * Estimates the number of sessions: one for each increase of the level, plus, with churn, the total endpoint time
 * divided by the length of a session and its pause.
 */
function estimateSessions(segments: readonly LoadSegment[], { stay, pause }: LoadCheckContext): number {
  let starts = 0;
  let level = 0;
  for (const { fromLevel, toLevel } of segments) {
    starts += Math.max(0, fromLevel - level) + Math.max(0, toLevel - fromLevel);
    level = toLevel;
  }
  if (stay === null) return starts;
  const cycleS = Math.max(1, meanDurationOf(stay) + (pause === null ? 0 : meanDurationOf(pause))) / 1000;
  return starts + cumulativeTotal(segments) / cycleS;
}

const levelOf = (level: number | string, size: number): number =>
  typeof level === 'number' ? level : (Number.parseFloat(level) / 100) * size;

/** Resolves the levels of the stages to numbers. A sawtooth without `low` starts at the preceding level. */
function stagesOf(raw: RawLoad, size: number): LoadStage[] {
  const stages: LoadStage[] = [];
  let before = levelOf(raw.start, size);
  for (const stage of raw.shape) {
    const resolved = stageOf(stage, size, before);
    stages.push(resolved);
    if (resolved.kind === 'ramp' || resolved.kind === 'step') before = resolved.to;
    if (resolved.kind === 'sawtooth') before = resolved.low;
  }
  return stages;
}

function stageOf(stage: RawStage, size: number, before: number): LoadStage {
  const overMs = stage.over ?? 0;
  const forMs = stage.for ?? 0;
  if (stage.ramp !== undefined) return { kind: 'ramp', to: levelOf(stage.ramp, size), overMs };
  if (stage.step !== undefined) return { kind: 'step', to: levelOf(stage.step, size), forMs };
  if (stage.spike !== undefined) return { kind: 'spike', to: levelOf(stage.spike, size), overMs, forMs };
  if (stage.sawtooth !== undefined) {
    const low = stage.low === undefined ? before : levelOf(stage.low, size);
    return { kind: 'sawtooth', low, high: levelOf(stage.sawtooth, size), periodMs: stage.period ?? 0, times: stage.times ?? 1 };
  }
  return { kind: 'hold', forMs: stage.hold ?? 0 };
}
