// Recovers swarm time after a restart. A restarted node has lost swarm time and must not lead a run in progress, so it
// normally learns the time from the next coordinator. If it is the only voter, there will be no other coordinator, so
// it requests the time from the members that still report to it.

import { addClockSample, hasSwarmTime } from './clock.ts';
import type { Effects } from './events.ts';
import type { Message, NodeId } from './messages.ts';
import { isSoleVoter } from './quorum.ts';
import { type NodeState, swarmNow } from './state.ts';

const needsTimeFrom = ({ chain, clock, config }: NodeState, node: NodeId): boolean =>
  !hasSwarmTime(clock) && isSoleVoter(chain.committee, config.self) && chain.roster.has(node);

export function requestTimeIfLost(state: NodeState, effects: Effects, from: NodeId): void {
  if (needsTimeFrom(state, from)) effects.send.push({ to: from, message: { type: 'time-request', sentMs: state.nowMs } });
}

export function onTimeMessage(
  state: NodeState,
  effects: Effects,
  from: NodeId,
  message: Extract<Message, { type: `time-${string}` }>,
): void {
  const { clock, chain, nowMs } = state;
  if (message.type === 'time-response') {
    if (needsTimeFrom(state, from)) addClockSample(clock, message.term, message.sentMs, nowMs, message.swarmMs);
  } else if (hasSwarmTime(clock) && chain.voters.has(from)) {
    effects.send.push({ to: from, message: { type: 'time-response', sentMs: message.sentMs, term: clock.term, swarmMs: swarmNow(state) } });
  }
}
