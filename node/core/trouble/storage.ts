// Ends a node whose disk is full or has failed. While it can still store its own entries and windows, it tells the swarm
// and hands over, as after SIGTERM. Otherwise it exits at once, because an entry that was sent but not stored would fork
// its log after a restart.

import { needsHandover } from '../drain.ts';
import type { Effects } from '../events.ts';
import { isSoleVoter } from '../quorum.ts';
import type { NodeState } from '../state.ts';
import { reportIncident } from './own-troubles.ts';
import { TROUBLE_LIMITS } from './work.ts';

/** Each second of a handover adds a window to the store's reserve, which is small. */
const GRACE_MS_MAX = 10_000;

/** The nodes of a local run all fail together, so none could take over. */
const sharesDiskWithSeed = ({ config, facts }: NodeState): boolean =>
  config.isLedBySeed === true && facts.hellos.get(config.founder)?.body.machine === config.machine;

export function onStorageFailed(state: NodeState, message: string): void {
  state.pendingExit = { exit: 'storageFailed', message };
  state.exitAtMs = state.nowMs;
}

export function onStorageDegraded(state: NodeState, effects: Effects, message: string): void {
  const { chain, config, departure, pendingExit } = state;
  if (sharesDiskWithSeed(state) || !needsHandover(state)) return onStorageFailed(state, message);
  if (departure?.exit === 'storageFailed') return;
  const reason = message.slice(0, TROUBLE_LIMITS.messageLengthMax).toWellFormed();
  reportIncident(state, effects, `had to leave the run: ${reason}`);
  if (isSoleVoter(chain.committee, config.self)) return onStorageFailed(state, message);
  state.departure = { reason, graceMsMax: GRACE_MS_MAX, exit: 'storageFailed' };
  if (pendingExit !== null) state.pendingExit = { exit: 'storageFailed', message };
  else if (state.leave === 'no') state.leave = 'requested';
}
