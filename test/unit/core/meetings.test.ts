// Tests that only meeting records written by nodes in the roster count, whenever the roster arrives.

import { describe, expect, it } from 'vitest';
import { createNode, step } from '../../../node/core/node.ts';
import { provisionedMeetings } from '../../../node/core/provisioning.ts';
import type { NodeState } from '../../../node/core/state.ts';
import { createLogBuilder } from '../../support/log-builder.ts';
import { configOf } from '../../support/swarm/story.ts';

const meetingRecord = (meeting: number, id: string) => ({ meeting, values: { id } });

/** Returns the log of a three-node swarm with a sealed roster, with meeting records from members and from an outsider. */
function history() {
  const builder = createLogBuilder();
  for (const node of ['n0', 'n1', 'n2', 'stranger']) builder.hello(node);
  const manifest = builder.manifest('n0');
  builder.elect(1, 'seed', ['seed']);
  builder.roster('seed', 1, null, manifest, ['n0', 'n1', 'n2']);
  builder.write('n1', 'meeting', { facts: [meetingRecord(0, 'first'), meetingRecord(1, 'one')], torndown: [] });
  builder.write('n2', 'meeting', { facts: [meetingRecord(0, 'again')], torndown: [] });
  builder.write('stranger', 'meeting', { facts: [meetingRecord(0, 'stolen'), meetingRecord(7, 'invented')], torndown: [1] });
  return builder.entries;
}

function nodeWith(entries: readonly unknown[]): NodeState {
  const state = createNode(configOf('viewer', 3), 0);
  for (const entry of entries)
    step(state, { type: 'message', nowMs: 1, from: 'n0', message: { type: 'entries', entries: [entry as never] } });
  return state;
}

describe('meetings', () => {
  it('are the latest records written by nodes in the roster', () => {
    const { facts, torndown } = provisionedMeetings(nodeWith(history()));
    expect([...facts].map(([meeting, { facts: one, author }]) => [meeting, one.values.id, author])).toEqual([
      [0, 'again', 'n2'],
      [1, 'one', 'n1'],
    ]);
    expect([...torndown]).toEqual([]);
  });

  it('count once the roster is known, even if they arrived earlier', () => {
    const entries = history();
    const isLate = (kind: string): boolean => kind === 'roster';
    const state = nodeWith(
      entries.filter(
        ({ kind, author, seq }) => !(author === 'n0' && entries.some((one) => isLate(one.kind) && one.seq <= seq)) && !isLate(kind),
      ),
    );
    expect(provisionedMeetings(state).facts.size).toBe(0);
    for (const entry of entries) step(state, { type: 'message', nowMs: 2, from: 'n0', message: { type: 'entries', entries: [entry] } });
    expect(provisionedMeetings(state).facts.size).toBe(2);
  });
});
