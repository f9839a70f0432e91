// Tests a node's list of events: their times across machines and restarts, and how a sleeping launcher appears.

import { describe, expect, it } from 'vitest';
import { addClockSample } from '../../../node/core/clock.ts';
import type { Effects } from '../../../node/core/events.ts';
import { refOf } from '../../../node/core/facts.ts';
import type { Injection } from '../../../node/core/fault-injection.ts';
import { injectionEventsOf } from '../../../node/faults/scheduler/injection-events.ts';
import { buildNodeStatus, type StatusInit } from '../../../node/runtime/control-handler.ts';
import { noteInContext } from '../../../node/runtime/event-notes.ts';
import { createNoteList } from '../../../node/runtime/note-list.ts';
import { createLogBuilder } from '../../support/log-builder.ts';
import { createSingleNode, VOTERS } from '../../support/swarm/single-node.ts';

const T0_MS = 4_000_000;

/** Starts node b at local time 0, on the log of a run that a has started. */
function startNode(incarnation: number) {
  const builder = createLogBuilder();
  for (const node of VOTERS) builder.hello(node);
  const manifest = builder.manifest('a');
  const roster = builder.roster('a', 1, builder.found('a', VOTERS), manifest, VOTERS);
  const last = builder.phase('a', 1, roster, { atSwarmMs: T0_MS });
  const node = createSingleNode('b', { incarnation }, { entries: [...builder.entries], windowLast: 0 });
  const { state } = node;
  const list = createNoteList(state, () => state.nowMs);
  const record = ({ report }: Pick<Effects, 'report'>): void => {
    for (const event of report) list.add(noteInContext(state, event));
  };
  record(node.tick(0));
  const acknowledge = (swarmMs: number): void => {
    const lease = { decision: refOf(last), granted: true, settled: true };
    record(node.receive('a', { type: 'status-ack', term: 1, heartbeat: 1, reportSentMs: state.nowMs, swarmMs, ...lease }));
  };
  const find = (start: string) => list.notes.find(({ text }) => text.startsWith(start));
  const loseNodeC = (): void => record(node.receiveEntries([builder.down('a', 1, last, 'c')]));
  return { node, state, list, record, acknowledge, find, loseNodeC };
}

describe('the time of an event', () => {
  it('is corrected when the node learns swarm time, and stays when the machine sleeps later', () => {
    const { node, state, acknowledge, find } = startNode(1);
    node.tick(200);
    acknowledge(T0_MS - 1000);
    const expected = { text: 'a is coordinator (term 1)', atSwarmMs: T0_MS - 1200 };
    expect(find('a is coordinator')).toMatchObject(expected);
    addClockSample(state.clock, 1, 300, 300, T0_MS + 600_000);
    expect(find('a is coordinator')).toMatchObject(expected);
  });

  it('comes from the log after a restart', () => {
    const { list, record, acknowledge, find } = startNode(2);
    record({ report: [{ event: 'scaled', group: '*', factor: 2, fromMs: 5000, agoMs: -T0_MS - 5000 }] });
    const hosts = [{ name: 'web', state: 'applied', appliedSwarmMs: T0_MS + 9000, healedSwarmMs: null }];
    const injection = { id: 'f', name: 'slow', round: null, hosts, skipped: null, forMs: 90_000 } as unknown as Injection;
    for (const note of injectionEventsOf(injection, 0).values()) list.add(note);
    acknowledge(T0_MS + 60_000);
    expect(find('running')?.atSwarmMs).toBe(T0_MS);
    expect(find('operator')).toMatchObject({ atSwarmMs: T0_MS + 5000, spans: [{ agoMs: 0 }] });
    expect(find('fault slow begins')).toMatchObject({ atSwarmMs: T0_MS + 9000, spans: [{ agoMs: 0 }] });
  });

  it('is marked if the log lacks it, until the restarted node has caught up', () => {
    const { acknowledge, find, loseNodeC } = startNode(2);
    acknowledge(T0_MS + 60_000);
    loseNodeC();
    expect(find('a is coordinator')?.text).toBe('a is coordinator (term 1) (learned after a restart)');
    expect(find('c is lost')?.text).toBe('c is lost: silent for 7.0 s');
  });
});

it.each([
  ['launcher', false, 'left', { kind: 'leave', level: 'info', text: 'a is offline; the run does not depend on it' }],
  ['seed', true, 'lost', { kind: 'loss', level: 'warning' }],
])('shows a silent %s (voter: %s) as %s', (_, voter, shown, note) => {
  const { state } = startNode(1);
  const roster = new Map(state.chain.roster).set('a', { ...state.chain.roster.get('a')!, voter });
  state.chain = { ...state.chain, roster, down: new Set(['a']) };
  const status = buildNodeStatus({ state, nowMs: 0, notes: [], live: { health: new Map() } } as unknown as StatusInit);
  expect(status.nodes[0]).toMatchObject({ node: 'a', state: shown });
  expect(noteInContext(state, { event: 'down', node: 'a', silentMs: 7000, shards: 0 })).toMatchObject(note);
});
