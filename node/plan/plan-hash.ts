// Computes the plan hash, by which nodes verify that they expand a scenario identically, and comparisons recognize the
// same scenario. It covers data only, so descriptions and messages can be reworded.

import { createHash } from 'node:crypto';
import { writeCanonicalJson } from '../base/canonical-json.ts';
import type { Plan } from './plan-types.ts';
import type { ValidGroup, ValidScenario } from './scenario-types.ts';

/**
 * Increment it when the hash of an unchanged scenario changes, for example because a field is renamed. Hashes of
 * different versions cannot be compared. Those of version 1, up to release 0.3.0, have no prefix.
 */
const PLAN_HASH_VERSION = 2;

export function hashOfPlan({ secrets, hasDefaultDeadline: _, ...redacted }: ValidScenario, plan: Omit<Plan, 'hash'>): string {
  // `files` depends on the machine. The files' content is already part of the data and behaviors.
  const {
    description: _description,
    notes: _notes,
    examples: _examples,
    files: _files,
    groups,
    faultSchedule,
    ...settings
  } = { ...redacted, ...secrets.unredacted };
  const faults = faultSchedule?.faults.map(({ text: _text, ...fault }) => fault);
  const scenario = { ...settings, groups: groups.map(hashedGroup), faultSchedule: faultSchedule && { ...faultSchedule, faults } };
  const hash = createHash('sha256');
  writeCanonicalJson({ scenario, plan }, (chunk) => hash.update(chunk));
  return `v${PLAN_HASH_VERSION}-${hash.digest('hex')}`;
}

interface K6Behavior {
  readonly test?: { readonly metrics: readonly object[] };
}

/** The details of a k6 script follow from its sources, whose hash is in `test`. */
function hashedK6Behavior({ test, ...options }: K6Behavior): object {
  const metrics = test?.metrics.map((metric) => ({ ...metric, help: undefined }));
  return { ...options, test: { ...test, metrics }, details: undefined };
}

/** Leaves out the description, the names of the stages, and what the endpoint type estimates or derives from the behavior. */
function hashedGroup(group: ValidGroup): object {
  return {
    ...group,
    ...(group.isSegmented && { behavior: hashedK6Behavior(group.behavior as K6Behavior) }),
    load: { ...group.load, stages: undefined },
    description: undefined,
    assume: undefined,
    uploads: undefined,
    connections: undefined,
    expectedUse: undefined,
    clientFaults: undefined,
    harmlessWaitMs: undefined,
    pacing: undefined,
    requestNames: undefined,
  };
}
