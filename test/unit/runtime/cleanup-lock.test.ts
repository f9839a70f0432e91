// Seeds that can reach each other clean up once, whenever each of them decides to.

import { expect, it } from 'vitest';
import { fail, ok } from '../../../node/base/errors.ts';
import { CleanupLock } from '../../../node/runtime/members/cleanup-lock.ts';
import { wait } from '../../../node/runtime/runtime-clock.ts';
import { createManualRuntimeClock } from '../../../tools/sim/runtime/manual-runtime-clock.ts';

const SEEDS = ['a', 'b', 'c'];
const OUTCOME = { teardownProblem: 'status 500', areMeetingsRemoved: true };

function createSeeds() {
  const clock = createManualRuntimeClock();
  const isolated = new Set<string>();
  const runners: string[] = [];
  const locks = new Map<string, CleanupLock>();
  for (const self of SEEDS) {
    const request = async (peer: string, _: string, bytes: Uint8Array) => {
      await wait(clock, 10 * (1 + SEEDS.indexOf(peer)));
      if (isolated.has(self) || isolated.has(peer)) return new Promise<never>(() => {});
      const response = locks.get(peer)!.respond(self, bytes);
      await wait(clock, 10);
      return response === null ? fail() : ok(response);
    };
    locks.set(self, new CleanupLock({ self, clock, mesh: { request }, rivals: () => SEEDS.filter((seed) => seed !== self) }));
  }
  async function exitAfter(seed: string, delayMs: number, signal = new AbortController().signal): Promise<void> {
    const cleanUp = () => {
      runners.push(seed);
      return wait(clock, 1000).then(() => OUTCOME);
    };
    await wait(clock, delayMs);
    await locks.get(seed)!.runOnce(cleanUp, 60_000, signal);
    isolated.add(seed);
  }
  return { clock, isolated, runners, locks, exitAfter };
}

it('one seed cleans up and all learn the outcome, in any order of their exits', async () => {
  const choicesMs = [0, 15, 35, 500, 10_000];
  for (const delaysMs of choicesMs.flatMap((a) => choicesMs.flatMap((b) => choicesMs.map((c) => [a, b, c])))) {
    const { clock, runners, locks, exitAfter } = createSeeds();
    await Promise.all([...SEEDS.map((seed, index) => exitAfter(seed, delaysMs[index]!)), clock.advance(30_000)]);
    expect(runners, String(delaysMs)).toHaveLength(1);
    expect([...locks.values()].map((lock) => lock.outcome())).toEqual([OUTCOME, OUTCOME, OUTCOME]);
  }
});

it.each(['cut off', 'aborted'])('one other seed takes over if the first is %s', async (cause) => {
  const { clock, isolated, runners, exitAfter } = createSeeds();
  const stopping = new AbortController();
  clock.after(500, () => (cause === 'aborted' ? stopping.abort() : isolated.add('c')));
  await Promise.all([exitAfter('c', 0, stopping.signal), exitAfter('a', 100), exitAfter('b', 100), clock.advance(30_000)]);
  expect(runners).toEqual(['c', 'a']);
});

it.each([
  ['load-node', JSON.stringify({ cleanup: OUTCOME })],
  ['b', JSON.stringify({ cleanup: { ...OUTCOME, teardownProblem: 5 } })],
  ['b', '{}'],
  ['b', '{'],
])('ignores from %s the message %s', (from, text) => {
  const lock = createSeeds().locks.get('a')!;
  expect([lock.respond(from, Buffer.from(text)), lock.outcome()]).toEqual([null, null]);
});
