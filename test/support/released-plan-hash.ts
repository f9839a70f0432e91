// Version 1 of the plan hash, which the releases up to 0.3.0 recorded. Reproducing their hashes proves that their scenarios
// still expand to the same options and plans.

import { createHash } from 'node:crypto';
import { faultPlanJson } from '../../node/app/plan/fault-plan-view.ts';
import { writeCanonicalJson } from '../../node/base/canonical-json.ts';
import { otherNameOf, standardKey } from '../../node/base/yaml/key-aliases.ts';
import { makePlan } from '../../node/plan/plan.ts';
import type { MeetingCall, ValidMeetings, ValidScenario } from '../../node/plan/scenario-types.ts';
import { isMapping } from '../../node/scenario/validate/schema.ts';
import { releasedUplinkBps } from './released-uplink.ts';

/** A script's `clients` stay as they were written. */
function withOlderKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withOlderKeys);
  if (!isMapping(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, inner]) => [otherNameOf(standardKey(key)), key === 'clients' ? inner : withOlderKeys(inner)]),
  );
}

export function releasedPlanHash(valid: ValidScenario): string {
  const { secrets, hasDefaultDeadline: _, ...redacted } = valid;
  const {
    hash: _hash,
    groupNames: _groupNames,
    ...plan
  } = makePlan({ ...valid, groups: valid.groups.map((group) => ({ ...group, expectedUse: undefined })) });
  const scenario = { ...redacted, ...secrets.unredacted };
  // `files` is excluded because it depends on the machine. The files' content is already part of the data and behaviors.
  const groups = scenario.groups.map((group) => ({
    ...group,
    behavior: withOlderKeys(group.behavior),
    clients: withOlderKeys(group.clients),
    // The details of a k6 script follow from its sources, whose hash is in the behavior.
    ...(group.isSegmented && { behavior: { ...(group.behavior as object), details: undefined } }),
    load: { ...group.load, stages: undefined },
    uplinkBps: releasedUplinkBps(group),
    connections: undefined,
    expectedUse: undefined,
    clientFaults: undefined,
    harmlessWaitMs: undefined,
    pacing: undefined,
    requestNames: undefined,
    uploads: undefined,
  }));
  const timetable = scenario.faultSchedule && {
    ...faultPlanJson(scenario.faultSchedule),
    faults: faultPlanJson(scenario.faultSchedule).faults.map((fault) => ({ ...fault, text: hashedFaultText(fault.text) })),
  };
  const hooks = { setup: withOlderKeys(scenario.setup), teardown: withOlderKeys(scenario.teardown) };
  const hashed = {
    ...scenario,
    ...hooks,
    groups,
    timetable,
    faultSchedule: undefined,
    files: [],
    notes: undefined,
    meetings: hashedMeetings(scenario.meetings),
  };
  const hash = createHash('sha256');
  writeCanonicalJson({ scenario: hashed, plan }, (chunk) => hash.update(chunk));
  return hash.digest('hex');
}

/** Returns the meeting calls with the field names of the first release. */
function hashedMeetings(meetings: ValidMeetings | null): object | null {
  if (meetings === null) return null;
  const { count, provision, teardown } = meetings;
  const hashedCalls = (calls: ValidMeetings['provision']): object | null => (calls !== null && 'url' in calls ? hashedCall(calls) : calls);
  return { count, provision: hashedCalls(provision), teardown: hashedCalls(teardown) };
}

function hashedCall({ timeout: timeoutMs, rate: ratePerS, captures, save, ...rest }: MeetingCall): object {
  const captureEntries = Object.entries(save ?? captures).map(([name, capture]) => [
    name,
    typeof capture === 'string' ? { json: capture } : capture,
  ]);
  return { ...rest, timeoutMs, ratePerS, save: Object.fromEntries(captureEntries) };
}

/** Phrases of fault descriptions, and how release 2615698b wrote them. The descriptions are part of that release's hash. */
const RELEASED_PHRASES: readonly (readonly [RegExp, string])[] = [
  [/^all traffic is dropped/, 'nothing passes'],
  [/^alternately (.*? up),/, '$1 in turns,'],
  [/^a memory leak of (\S+ \w+)/, '$1 of memory leak away'],
  [/ is full except for /, ' is full but for '],
  [/ is paused$/, ' stands still'],
  [/ and restarted$/, ', and started again'],
  [/ is limited to (.*?) per second on the disk /, ' gets $1 a second from the disk '],
  [/including ssh/, 'ssh too'],
  [/ does not respond/, ' does not answer'],
  [/% reordered/g, '% out of order'],
  [/% duplicated/g, '% twice'],
];

export const hashedFaultText = (text: string): string =>
  RELEASED_PHRASES.reduce((result, [phrase, released]) => result.replace(phrase, released), text);
