// Computes the plan hash, by which nodes verify that they expand a scenario identically, and comparisons recognize the
// same scenario. It covers data only, so descriptions and messages can be reworded, and estimates of costs corrected.

import { createHash } from 'node:crypto';
import { writeCanonicalJson } from '../base/canonical-json.ts';
import type { ValidGroup, ValidScenario } from './scenario-types.ts';

/**
 * Increment it when the hash of an unchanged scenario differs from that of the last release, for example because a field
 * is renamed or added. Hashes of different versions cannot be compared (results/schemas/plan-identity.ts).
 */
const PLAN_HASH_VERSION = 3;

/** `expansion` holds the figures that were computed from the scenario. */
export function hashOfPlan({ secrets, hasDefaultDeadline: _, ...redacted }: ValidScenario, expansion: object): string {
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
  writeCanonicalJson({ scenario, expansion }, (chunk) => hash.update(chunk));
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
    costMillicores: undefined,
    expectedUse: undefined,
    clientFaults: undefined,
    harmlessWaitMs: undefined,
    pacing: undefined,
    requestNames: undefined,
  };
}
