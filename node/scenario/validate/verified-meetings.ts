// Validates that `meetings.verify` has something to verify, and warns of the members that it cannot cover.

import type { z } from 'zod';
import type { ScenarioFinding } from '../../base/yaml/schema-problems.ts';
import { meanDurationOf } from '../../plan/arrivals.ts';
import type { ValidGroup, ValidMeetings, VerifyOptions } from '../../plan/scenario-types.ts';
import type { CallStreamOptions } from '../../protocols/calls/media-options.ts';
import { isMarkCodec } from '../../protocols/media/marks/format.ts';
import { MEETING_METRICS } from '../../stats/metrics/meeting-metrics.ts';
import { VIDEO_METRIC, VIDEO_METRICS } from '../../stats/metrics/meeting-video-metrics.ts';
import type { Threshold } from '../../stats/threshold-syntax.ts';
import type { meetingsSchema } from '../schema.ts';
import { type Findings, keyFinding } from './schema.ts';

const PHONE_TYPES: readonly string[] = ['sip', 'h323'];
const VERIFIED_TYPES: readonly string[] = [...PHONE_TYPES, 'webrtc'];
const UNVERIFIED_MEDIA_TYPES: readonly string[] = ['browser', 'sipp', 'rtp'];

/** Shorter calls end before a listener has missed enough marks of a speaker for an error. */
const CALL_MS_MIN = 15_000;

type Behavior = Pick<ValidGroup, 'type' | 'behavior'>;

const findingAt = (path: readonly string[], message: string, hint: string): ScenarioFinding =>
  keyFinding(path, 'QUILT_MEETINGS', message, hint);

export const validMeetingsOf = ({ count, provision, teardown, verify }: z.output<typeof meetingsSchema>): ValidMeetings => ({
  count,
  provision: provision ?? null,
  teardown: teardown ?? null,
  ...(verify && { verify }),
});

const behaviorsOf = (group: ValidGroup): Behavior[] => [group, ...(group.clients ?? [])];

function unverifiableCodecsOf({ type, behavior }: Behavior): string[] {
  if (!PHONE_TYPES.includes(type)) return [];
  const { audio } = (behavior as { readonly media: CallStreamOptions }).media;
  if (typeof audio !== 'object') return [];
  const { codec = 'PCMU', accept = [] } = audio as { readonly codec?: string; readonly accept?: readonly string[] };
  return [codec, ...accept].filter((name) => !isMarkCodec(name));
}

const mayHaveVideo = ({ type, behavior }: Behavior): boolean =>
  PHONE_TYPES.includes(type) ? Boolean((behavior as { readonly media: CallStreamOptions }).media.video) : type === 'webrtc';

function videoFindings({ video }: VerifyOptions, thresholds: readonly Threshold[], members: readonly ValidGroup[]): ScenarioFinding[] {
  if (!video) {
    const unmeasured = video === false ? VIDEO_METRICS.map(({ name }) => name) : [VIDEO_METRIC.seen];
    return unmeasured
      .filter((name) => thresholds.some(({ metric }) => metric === name))
      .map((name) => findingAt(['thresholds'], `${name} needs meetings.verify.video`, 'set it to all, speaker or a number'));
  }
  const path = ['meetings', 'verify', 'video'];
  const viewers = members.filter((group) => behaviorsOf(group).some(mayHaveVideo)).map(({ name }) => name);
  if (viewers.length === 0) return [findingAt(path, 'the meetings have no member with video', 'set media.video on a group of callers')];
  return Object.keys(typeof video === 'object' ? video : {})
    .filter((name) => !viewers.includes(name))
    .map((name) => findingAt([...path, name], `${name} is not a group with video in the meetings`, `use ${viewers.join(' or ')}`));
}

export function checkVerifiedMeetings(
  verify: VerifyOptions,
  thresholds: readonly Threshold[],
  groups: readonly ValidGroup[],
  { findings, warnings }: Findings,
): void {
  const members = groups.filter(({ meetings }) => meetings !== null);
  const verified = members.filter((group) => behaviorsOf(group).some(({ type }) => VERIFIED_TYPES.includes(type)));
  if (verified.length === 0) {
    const hint = 'set perMeeting on a group with sip, h323 or webrtc calls';
    findings.push(findingAt(['meetings', 'verify'], 'the meetings have no member whose audio can be verified', hint));
  } else if (verified.every(({ stay }) => stay !== null && meanDurationOf(stay) < CALL_MS_MIN)) {
    const message = 'calls this short can end before a speaker who is not heard is noticed';
    warnings.push(findingAt(['meetings', 'verify'], message, `set stay to at least ${CALL_MS_MIN / 1000}s`));
  }
  findings.push(...videoFindings(verify, thresholds, members));
  for (const group of members) {
    const path = ['groups', group.name];
    const codecs = [...new Set(behaviorsOf(group).flatMap(unverifiableCodecsOf))].join(' or ');
    if (codecs !== '')
      warnings.push(
        findingAt(
          path,
          `calls with ${codecs} cannot send or detect speaker marks, and are reported as unverified`,
          'use PCMU, PCMA, G722 or opus',
        ),
      );
    if (UNVERIFIED_MEDIA_TYPES.includes(group.type))
      warnings.push(
        findingAt(path, `meetings.verify does not cover the type ${group.type}`, 'only sip, h323 and webrtc members are verified'),
      );
  }
}

/** Without `meetings.verify`, such a threshold would fail only after the run, for lack of samples. */
export function checkUnverifiedThresholds(thresholds: readonly Threshold[], groups: readonly ValidGroup[], { findings }: Findings): void {
  // Otherwise the name is that of a script's own metric.
  if (!groups.flatMap(behaviorsOf).some(({ type }) => VERIFIED_TYPES.includes(type))) return;
  for (const { name } of MEETING_METRICS)
    if (thresholds.some(({ metric }) => metric === name))
      findings.push(findingAt(['thresholds'], `${name} is measured only in verified meetings`, 'add verify: true under meetings'));
}

/** Returns the thresholds that remain with `verify: { enabled: false }`, and warns of the others. */
export function withoutMeetingThresholds(thresholds: readonly Threshold[], { warnings }: Findings): readonly Threshold[] {
  const skipped = MEETING_METRICS.map(({ name }) => name).filter((name) => thresholds.some(({ metric }) => metric === name));
  const message = `verification is switched off, so the thresholds on ${skipped.join(', ')} are skipped`;
  if (skipped.length > 0) warnings.push(findingAt(['meetings', 'verify', 'enabled'], message, 'set it to true to apply them'));
  return thresholds.filter(({ metric }) => !skipped.includes(metric));
}
