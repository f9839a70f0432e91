// Publishes this node's troubles. A load node takes on no work until its preflight has finished and the roster confirms
// the result. The coordinator can therefore move its shards at once, without waiting for a lease (P3). A healthy node
// appends nothing.

import { canonicalJson } from '../../base/canonical-json.ts';
import { append } from '../append.ts';
import type { Effects } from '../events.ts';
import type { NodeState } from '../state.ts';
import { hasRoomForTrouble, troublesOf } from './trouble-facts.ts';
import { combinedWork, TROUBLE_LIMITS, type Trouble } from './work.ts';

/** Shortens the troubles to what an entry can hold, without dropping any of their work. */
function withinLimits(troubles: readonly Trouble[]): Trouble[] {
  const { perEntryMax, messageLengthMax } = TROUBLE_LIMITS;
  const rest = troubles.slice(perEntryMax - 1);
  const last = rest.length > 1 ? [{ work: combinedWork(rest), message: `found ${rest.length} more problems` }] : rest;
  return [...troubles.slice(0, perEntryMax - 1), ...last].map((trouble) => ({
    ...trouble,
    message: trouble.message.slice(0, messageLengthMax).toWellFormed(),
  }));
}

function publish(state: NodeState, effects: Effects, isPreflight: boolean, troubles: readonly Trouble[]): void {
  if (hasRoomForTrouble(state.facts, state.config.self, isPreflight)) append(state, effects, 'trouble', { isPreflight, troubles });
}

export function finishPreflight(state: NodeState, effects: Effects, found: readonly Trouble[]): void {
  const { owner, facts, config, chain } = state;
  owner.isChecked = true;
  const troubles = withinLimits(found);
  const earlier = facts.troubles.get(config.self)?.preflight?.body.troubles ?? [];
  if (canonicalJson(troubles) !== canonicalJson(earlier)) publish(state, effects, true, troubles);
  // A joiner is admitted with its next status report.
  if (chain.phase !== 'forming' && !chain.roster.has(config.self)) owner.nextReportMs = state.nowMs;
}

/** Publishes a trouble that does not change which work the node gets. A repetition is not published. */
export function reportIncident(state: NodeState, effects: Effects, message: string): void {
  if (!troublesOf(state.facts, state.config.self).includes(message)) publish(state, effects, false, withinLimits([{ work: [], message }]));
}

export const mayTakeWork = ({ owner, facts, chain, config: { self } }: NodeState): boolean =>
  owner.isChecked && facts.troubles.get(self)?.preflight?.seq === chain.roster.get(self)?.exclusion?.seq;
