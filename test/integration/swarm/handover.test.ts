// The short form of the benchmark `handover`: real nodes leave, and the target's log must have every unique row once.

import { expect, it } from 'vitest';
import { runDepartures } from '../../../tools/bench/swarm/handover/departures.ts';
import { withSwarmHarness } from '../../../tools/lab/swarm-harness.ts';
import { linkProgram } from '../../support/shared-build.ts';

it('sends every unique row exactly once while two of three nodes leave', { timeout: 120_000 }, () =>
  withSwarmHarness(async (harness) => {
    const { groups, seed } = await runDepartures(harness, { departures: 2, nodes: 3, seed: 1, isReplaced: false });
    expect(
      groups.filter(({ repeated, missing }) => repeated + missing > 0),
      seed.text(),
    ).toEqual([]);
    expect(seed.text()).not.toContain('affected the work');
  }, linkProgram),
);
