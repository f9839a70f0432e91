// Tests which windows a coordinator waits for or reports as missing (P6), and how windows reveal the age of a run.

import { expect, it } from 'vitest';
import { finalMissingWindows, noteDepartures, onWindowsHeld, restoreRunAge } from '../../../node/core/window-tracking.ts';
import { admitted, bye, type Change, DRAINING, done, hello, type Row, stateOf, wrote } from '../../support/swarm/node-state.ts';

function held(counts: Record<string, number>, isCaughtUp = true): Change {
  const numbers = new Map(Object.entries(counts).map(([node, last]) => [node, { intervals: [{ first: 1, last }] }]));
  return (state) => onWindowsHeld(state, { held: numbers, isCaughtUp, handedOverTo: null });
}

const LEFT: Change = [bye('c'), { nowMs: 1000 }, (state) => noteDepartures(state, state.leader!)];
const VOID_CLAIM: Change = [hello('d'), wrote('d', 'claim', { decision: { author: 'c', seq: 9 }, claims: [{ shard: 2, epoch: 2 }] })];

it.each<Row<object[] | null>>([
  ['misses nothing if all windows have arrived', done('c', 5), []],
  ['waits for a last window', [done('c', 6), { nowMs: 4000 }], null],
  ['reports that window after the deadline', [done('c', 6), { nowMs: 90_000 }], [{ node: 'c', from: 6, to: 6 }]],
  ['waits for a scout', [done('c', 5), admitted('d', 'scout')], null],
  ['does not wait for a witness', [done('c', 5), admitted('d', 'witness')], []],
  ['waits for three heartbeats after a departure', [LEFT, { nowMs: 3999 }], null],
  ['then reports an open end', [LEFT, { nowMs: 4000 }], [{ node: 'c', from: 6, to: null }]],
  ['waits while other voters have more windows', [LEFT, { nowMs: 4000 }, held({}, false)], null],
  ['reports a node that only a deposed coordinator admitted', [done('c', 5), VOID_CLAIM], [{ node: 'd', from: 1, to: null }]],
])('a coordinator %s', (_, change, missing) => {
  const state = stateOf('a', DRAINING, done('a'), done('b'), held({ c: 5 }), change);
  expect(finalMissingWindows(state, state.leader!)).toEqual(missing);
});

it.each([
  ['its own windows', 7, 7000],
  ['the median of the first report, if it has no windows', 0, 20_000],
])('a restarted node takes the age of the run from %s', (_, windowLast, ageMs) => {
  const state = stateOf('b', (restarted) => restoreRunAge(restarted, windowLast), held({ a: 20, c: 900, d: 3 }), held({ c: 901 }));
  expect(state.nowMs - state.manifestSeenMs).toBe(ageMs);
});
