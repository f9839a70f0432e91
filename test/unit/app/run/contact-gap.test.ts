// Tests what the operator's machine says after it was out of contact with its run.

import { expect, it } from 'vitest';
import { type ContactGapInit, watchContactGaps } from '../../../../node/app/run/contact-gap.ts';

interface Tick {
  readonly phase?: string;
  readonly silentMs?: number;
  readonly sleptMs?: number;
}

/** Each tick is one second. The first two are in contact. */
function watchOf(ticks: readonly Tick[], { voter = true, coordinatorTimeoutMs = 10_000, other = { voter: true, state: 'live' } } = {}) {
  let [wallMs, onTick, current] = [0, () => {}, {} as Tick];
  const after = (_: number, callback: () => void) => {
    onTick = callback;
    return () => {};
  };
  const status = () => ({
    phase: 'running',
    ...current,
    node: 'self',
    nodes: [
      { node: 'self', voter },
      { ...other, load: true },
    ],
  });
  const watch = watchContactGaps({ clock: { after, wallMs: () => wallMs }, status, coordinatorTimeoutMs } as unknown as ContactGapInit);
  for (current of [{ phase: 'forming', sleptMs: 90_000 }, {}, ...ticks]) {
    wallMs += 1000 + (current.sleptMs ?? 0);
    onTick();
  }
  watch.stop();
  return watch;
}

it.each<[string, Tick[], string]>([
  ['a sleep that outlasts the run', [{ sleptMs: 20_000, phase: 'sealed' }], '20 s'],
  ['an outage of the network', [{ silentMs: 4000 }, { silentMs: 24_000 }, {}], '24 s'],
])('names %s, its length and both flags', (_, ticks, length) => {
  const [event, advice] = watchOf(ticks).explain('coordinator-lost', false);
  expect(event).toMatch(new RegExp(`^this machine was out of contact .* ${length}$`));
  expect(advice).toMatch(/--on-coordinator-loss reelect .* --coordinator-timeout 30s/);
});

it('does not know who is to blame for a gap that never ends, nor how long a timeout would do', () => {
  const gaveUp = /out of contact with the run for at least \d+ s.*either the other nodes stopped/;
  const [event, advice] = watchOf([{ silentMs: 50_000 }]).explain('coordinator-lost', false);
  expect([event, advice]).toEqual([expect.stringMatching(gaveUp), expect.stringContaining('a longer --coordinator-timeout')]);
  const withOneHost = watchOf([], { other: { voter: false, state: 'lost' } }).explain('node-lost', false);
  expect(withOneHost).toEqual([expect.stringMatching(gaveUp), expect.not.stringContaining('reelect')]);
  expect(watchOf([], { other: { voter: true, state: 'lost' } }).explain('node-lost', false)).toEqual([]);
});

it('suggests no flag that is in force or out of range', () => {
  expect(watchOf([{ sleptMs: 20_000 }]).explain('quorum-lost', true)[1]).not.toContain('reelect');
  expect(watchOf([{ sleptMs: 3_600_000 }]).explain('coordinator-lost', false)[1]).not.toContain('--coordinator-timeout');
});

it('blames this machine only for an end that its absence can have caused', () => {
  const sleep = [{ sleptMs: 20_000 }];
  expect(watchOf(sleep).explain('completed', false)).toEqual([]);
  expect(watchOf(sleep, { voter: false }).explain('quorum-lost', false)).toEqual([]);
  expect(watchOf(sleep, { coordinatorTimeoutMs: 30_000 }).explain('coordinator-lost', false)).toEqual([]);
  expect(
    watchOf([{ silentMs: 5000 }, { phase: 'sealed' }, { phase: 'sealed', sleptMs: 60_000 }]).explain('coordinator-lost', false),
  ).toEqual([]);
});
