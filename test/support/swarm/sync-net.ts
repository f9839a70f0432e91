// A few nodes that only exchange logs by anti-entropy (anti-entropy.ts), without elections, runs or gossip. The test chooses
// which messages are lost. Time advances in 10 ms steps, and a message arrives in the step after it is sent.

import { onHave, onWant, peerUp, requestMore, syncTick } from '../../../node/core/anti-entropy.ts';
import { receiveEntries } from '../../../node/core/append.ts';
import { noEffects } from '../../../node/core/events.ts';
import type { Entry, Message, NodeId } from '../../../node/core/messages.ts';
import { createNode } from '../../../node/core/node.ts';
import type { NodeState } from '../../../node/core/state.ts';
import { configOf } from './story.ts';

const STEP_MS = 10;

export interface SyncNet {
  readonly states: Map<NodeId, NodeState>;
  /** Number of messages sent by each node. */
  readonly sent: Map<NodeId, number>;
  /** Number of entries and version vector elements that each node sent or received. */
  readonly carried: Map<NodeId, number>;
  readonly counts: { messages: number; entries: number };
  run(ms: number, isLost?: (from: NodeId, to: NodeId) => boolean): void;
}

function elementsOf(message: Message): number {
  if (message.type === 'entries') return message.entries.length;
  return Object.keys(message.type === 'have' ? message.have : message.type === 'want' ? message.after : {}).length;
}

/** `initialPeersOf` returns the initial peers of a node. Further connections result from its own dialing. */
export function createSyncNet(
  logs: Readonly<Record<NodeId, readonly Entry[]>>,
  initialPeersOf: (node: NodeId) => readonly NodeId[],
): SyncNet {
  const states = new Map<NodeId, NodeState>();
  const sent = new Map<NodeId, number>();
  const carried = new Map<NodeId, number>();
  const counts = { messages: 0, entries: 0 };
  let inFlight: { from: NodeId; to: NodeId; message: Message }[] = [];
  let nowMs = 0;
  const perform = (from: NodeId, effects: ReturnType<typeof noEffects>): void => {
    for (const { peer, connect } of effects.dial) if (connect) connectPair(from, peer);
    for (const { to, message } of effects.send) {
      inFlight.push({ from, to, message });
      sent.set(from, (sent.get(from) ?? 0) + 1);
      counts.messages += 1;
      for (const node of [from, to]) carried.set(node, (carried.get(node) ?? 0) + elementsOf(message));
      if (message.type === 'entries') counts.entries += message.entries.length;
    }
  };
  const stepNode = (node: NodeId, action: (state: NodeState, effects: ReturnType<typeof noEffects>) => void): void => {
    const state = states.get(node);
    if (state === undefined) return;
    const effects = noEffects();
    state.nowMs = nowMs;
    action(state, effects);
    perform(node, effects);
  };
  const connectPair = (a: NodeId, b: NodeId): void => {
    for (const [self, other] of [
      [a, b],
      [b, a],
    ] as const)
      if (states.get(self)?.sync.connected.has(other) === false) stepNode(self, (state, effects) => peerUp(state, effects, other));
  };
  const deliver = (from: NodeId, to: NodeId, message: Message): void =>
    stepNode(to, (state, effects) => {
      if (message.type === 'have') return onHave(state, effects, from, message);
      if (message.type === 'want') return onWant(state, effects, from, message);
      if (message.type !== 'entries') return;
      requestMore(state, effects, from, receiveEntries(state, effects, message.entries, from), message.entries.length);
    });
  for (const [node, entries] of Object.entries(logs)) {
    const state = createNode(configOf(node, 3), 0);
    receiveEntries(state, noEffects(), entries, null);
    states.set(node, state);
  }
  for (const node of states.keys()) for (const other of initialPeersOf(node)) connectPair(node, other);
  const run = (ms: number, isLost: (from: NodeId, to: NodeId) => boolean = () => false): void => {
    for (const endMs = nowMs + ms; nowMs < endMs; nowMs += STEP_MS) {
      const due = inFlight;
      inFlight = [];
      for (const { from, to, message } of due) if (!isLost(from, to)) deliver(from, to, structuredClone(message));
      for (const node of states.keys()) stepNode(node, (state, effects) => void syncTick(state, effects));
    }
  };
  return { states, sent, carried, counts, run };
}
