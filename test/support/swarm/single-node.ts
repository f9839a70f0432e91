// A single node under test, driven with explicit clock and network events, for table tests of elections, leases and
// guards. The test supplies the log entries of the other nodes.

import type { NodeConfig } from '../../../node/core/config.ts';
import type { Effects, NodeEvent, RestoredState } from '../../../node/core/events.ts';
import type { Entry, EntryKind, EntryOf, Message, NodeId } from '../../../node/core/messages.ts';
import { createNode, step } from '../../../node/core/node.ts';
import type { NodeState } from '../../../node/core/state.ts';
import { configOf } from './story.ts';

type EventDraft<E = NodeEvent> = E extends NodeEvent ? Omit<E, 'nowMs'> : never;

export interface SingleNode {
  readonly state: NodeState;
  /** Advances the clock without sending the node a tick. */
  at(ms: number): void;
  dispatch(event: EventDraft): Effects;
  tick(ms: number): Effects;
  receive(from: NodeId, message: Message): Effects;
  receiveEntries(entries: readonly Entry[]): Effects;
}

/** Five load nodes, of which `a` is the founder. In a committee of these five, three are a majority. */
export const VOTERS: readonly NodeId[] = ['a', 'b', 'c', 'd', 'e'];

export function createSingleNode(self: NodeId, overrides: Partial<NodeConfig> = {}, restored?: RestoredState): SingleNode {
  const state = createNode(configOf(self, 5, { expectWitnesses: 0, founder: 'a', ...overrides }), 0, restored);
  let nowMs = 0;
  const dispatch = (event: EventDraft): Effects => step(state, { ...event, nowMs } as NodeEvent);
  return {
    state,
    at: (ms) => {
      nowMs = ms;
    },
    dispatch,
    tick: (ms) => {
      nowMs = ms;
      return dispatch({ type: 'tick' });
    },
    receive: (from, message) => dispatch({ type: 'message', from, message }),
    receiveEntries: (entries) => dispatch({ type: 'gossip', from: 'x', gossip: { type: 'entries', entries } }),
  };
}

export const writtenEntries = <K extends EntryKind>(effects: Effects, kind: K): EntryOf<K>[] =>
  effects.persist.filter((entry): entry is EntryOf<K> => entry.kind === kind);

export const sentTo = <T extends Message['type']>(effects: Effects, to: NodeId, type: T): Extract<Message, { type: T }>[] =>
  effects.send
    .filter((sent) => sent.to === to)
    .map(({ message }) => message)
    .filter((message): message is Extract<Message, { type: T }> => message.type === type);
