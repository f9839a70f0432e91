// Tests the pure logic of starting and controlling runs from the console page: start records and reruns, per-group
// scale factors, the commands that buttons send, and the conversion between `--on` values and the form.

import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import {
  argsBeyondForm,
  readStartRecord,
  rerunArgs,
  type StartRecord,
  writeStartRecord,
} from '../../../../node/app/report/start-record.ts';
import { shellJoin } from '../../../../node/base/shell-quote.ts';
import {
  formatOnArgument,
  localOnly,
  parsePlacementRow,
  toInstancesForm,
  toInstancesRequest,
} from '../../../../node/console/page/src/catapult/placements.ts';
import {
  ALL_GROUPS_CHOICE,
  factorForUsers,
  factorsAfterCommand,
  isPaused,
  roundFactor,
  scaleCommands,
  selectedFactor,
} from '../../../../node/console/page/src/scoreboard/scaling.ts';
import type { CostView, GroupFactor } from '../../../../node/console/protocol.ts';
import { checkAcceptedCost } from '../../../../node/console/server/launches.ts';
import { factorsOf } from '../../../../node/console/server/state.ts';
import { wantedSlots } from '../../../../node/plan/load-profile.ts';
import { fc } from '../../../support/fast-check.ts';

const record = (verb: StartRecord['verb'], args: readonly string[], nodes = 3): StartRecord => {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-started-'));
  writeStartRecord(folder, verb, 'mine.yaml', args, { nodes: verb === 'run' ? nodes : 0, variables: { key: 'secret' } });
  const stored = readStartRecord(folder);
  expect(statSync(join(folder, 'started.json')).mode & 0o077, 'variables may contain secrets').toBe(0);
  rmSync(folder, { recursive: true });
  if (stored === null) throw new Error('the start record was not written');
  return stored;
};

describe('a rerun', () => {
  it.each<[StartRecord['verb'], string[], string[], string[]]>([
    ['run', ['mine.yaml', '-n', '3', '--quiet'], ['run', 'mine.yaml', '-n', '3'], []],
    ['run', ['-n5', 'mine.yaml', '--json'], ['run', '-n5', 'mine.yaml'], []],
    ['run', ['mine.yaml', '--nodes=2', '--console'], ['run', 'mine.yaml', '--nodes=2'], []],
    // The node count came from the environment.
    ['run', ['mine.yaml'], ['run', 'mine.yaml', '-n', '3'], []],
    [
      'run',
      ['mine.yaml', '-e', 'a=1', '-eb=2', '-n', '1', '--tag', 'x=y'],
      ['run', 'mine.yaml', '-e', 'a=1', '-eb=2', '-n', '1', '--tag', 'x=y'],
      [],
    ],
    [
      'launch',
      ['mine.yaml', '--on', 'local:eu:c1=1', '--yes', '--seed-on', 'local:eu:c1=1'],
      ['launch', 'mine.yaml', '--on', 'local:eu:c1=1', '--seed-on', 'local:eu:c1=1'],
      ['--seed-on', 'local:eu:c1=1'],
    ],
    [
      'launch',
      ['mine.yaml', '--on=local:eu:c1=1', '--max-cost', '5', '--max-run-time', '1h'],
      ['launch', 'mine.yaml', '--on=local:eu:c1=1', '--max-cost', '5', '--max-run-time', '1h'],
      ['--max-run-time', '1h'],
    ],
  ])('%s %j', (verb, args, expectedRerunArgs, expectedExtraArgs) => {
    const stored = record(verb, args);
    expect(rerunArgs(stored)).toEqual(expectedRerunArgs);
    expect(argsBeyondForm(stored)).toEqual(expectedExtraArgs);
  });

  it('is shown as a correctly quoted shell command', () => {
    expect(shellJoin('scale', '*', "it's", '$HOME', 'a b', 'x=1')).toBe(`scale '*' 'it'\\''s' '$HOME' 'a b' x=1`);
  });
});

describe('factors', () => {
  const at = (group: string, factor: number, atMs: number) => ({ group, factor, atMs });

  it('are derived from the commands in time order', () => {
    const scales = [at('*', 2, 10), at('a', 0.5, 30), at('a', 0, 40), at('b', 3, 5)];
    expect(factorsOf(['a', 'b', 'c'], scales)).toEqual([
      { group: 'a', factor: 0, resumeFactor: 0.5 },
      { group: 'b', factor: 2, resumeFactor: 2 },
      { group: 'c', factor: 2, resumeFactor: 2 },
    ]);
    expect(factorsOf(['a'], [])).toEqual([{ group: 'a', factor: 1, resumeFactor: 1 }]);
    expect(factorsOf(['a'], [at('*', 0, 1)])).toEqual([{ group: 'a', factor: 0, resumeFactor: 1 }]);
  });

  it('that are equal for all groups are shown as one and changed with one command', () => {
    const same = factorsOf(['a', 'b'], [at('*', 0.5, 1)]);
    expect([selectedFactor(same, ALL_GROUPS_CHOICE), isPaused(same, ALL_GROUPS_CHOICE)]).toEqual([0.5, false]);
    expect(scaleCommands(same, ALL_GROUPS_CHOICE, ({ factor }) => roundFactor(factor * 1.1))).toEqual([
      { order: 'scale', group: '*', factor: 0.55 },
    ]);
    expect(scaleCommands(same, 'b', () => 0)).toEqual([{ order: 'scale', group: 'b', factor: 0 }]);
  });

  it('that differ are preserved across a global pause and resume', () => {
    const scales = [at('*', 0.5, 1), at('a', 3, 2)];
    const before = factorsOf(['a', 'b'], scales);
    expect(selectedFactor(before, ALL_GROUPS_CHOICE)).toBe(null);
    const pause = scaleCommands(before, ALL_GROUPS_CHOICE, () => 0);
    const paused = factorsOf(['a', 'b'], [...scales, ...pause.map(({ group, factor }) => at(group, factor, 3))]);
    expect(pause.reduce<readonly GroupFactor[]>(factorsAfterCommand, before), "the page's optimistic state").toEqual(paused);
    expect([isPaused(paused, ALL_GROUPS_CHOICE), isPaused(paused, 'a'), selectedFactor(paused, ALL_GROUPS_CHOICE)]).toEqual([
      true,
      true,
      0,
    ]);
    const commands = scaleCommands(paused, ALL_GROUPS_CHOICE, ({ resumeFactor }) => resumeFactor);
    expect(commands.map(({ group, factor }) => [group, factor])).toEqual([
      ['a', 3],
      ['b', 0.5],
    ]);
  });

  it('give exactly the number of users that was entered', async () => {
    expect([factorForUsers(50, 20), factorForUsers(0, 20), factorForUsers(10, 30)]).toEqual([2.5, 0, 0.33]);
    const count = fc.integer({ min: 1, max: 1_000_000 });
    await fc.assert(fc.property(count, count, (users, peak) => wantedSlots(peak * factorForUsers(users, peak)) === users));
  });

  it('are clamped to their limits, and no command is sent without groups', () => {
    expect(scaleCommands(factorsOf(['a'], []), ALL_GROUPS_CHOICE, () => 1000)).toMatchObject([{ factor: 100 }]);
    expect(scaleCommands(factorsOf(['a'], []), ALL_GROUPS_CHOICE, () => -1)).toMatchObject([{ factor: 0 }]);
    expect(scaleCommands([], ALL_GROUPS_CHOICE, () => 1)).toEqual([]);
    expect(isPaused([], ALL_GROUPS_CHOICE)).toBe(false);
  });
});

describe('instances in the form', () => {
  it.each([
    'aws:us-east-1:c7i.large=10',
    'gce:europe-west1/europe-west1-b:e2-standard-4,e2-standard-2=5@spot+',
    'local:eu:c1=1@spot',
    'ssh:rack:host=2',
    'ssh:lab1,load@lab2:2222,[::1]',
  ])('round-trip as --on values: %s', (word) => {
    expect(formatOnArgument(parsePlacementRow(word))).toBe(word);
  });

  it('round-trip from a request through the form', async () => {
    const word = fc.stringMatching(/^[a-z][a-z0-9-]{0,8}$/);
    const placement = fc
      .tuple(word, word, word, fc.integer({ min: 1, max: 99 }))
      .map(([cloud, region, type, count]) => `${cloud}:${region}:${type}=${count}`);
    const request = fc.record({
      on: fc.array(placement, { minLength: 1, maxLength: 4 }),
      mix: fc.constant([]),
      spotSharePercent: fc.constant(0),
      host: fc.option(word),
      maxCostUsd: fc.option(fc.integer({ min: 1, max: 1000 })),
    });
    await fc.assert(
      fc.property(request, (original) => {
        expect(toInstancesRequest(toInstancesForm(original))).toEqual(original);
      }),
    );
    const mix = { on: [], mix: ['aws:us-east-1', 'gce:us-central1'], spotSharePercent: 30, host: 'h', maxCostUsd: null };
    expect(toInstancesRequest(toInstancesForm(mix))).toEqual(mix);
    expect(toInstancesRequest(toInstancesForm(undefined))).toBe(undefined);
  });

  it('that are incomplete are omitted', () => {
    const incompleteForm = {
      ...localOnly,
      where: 'on' as const,
      on: [{ ...parsePlacementRow('aws:us-east-1:c7i.large=1'), region: ' ' }],
      maxCostUsd: 'much',
    };
    expect(toInstancesRequest(incompleteForm)).toEqual({ on: [], mix: [], spotSharePercent: 0, host: null, maxCostUsd: null });
  });
});

it.each<[number, readonly string[], number | undefined, boolean]>([
  [0, [], undefined, true],
  [0, ['no price table for x'], undefined, false],
  [0, ['no price table for x'], 0, true],
  [5, [], undefined, false],
  [5, [], 4.99, false],
  [5, [], 5, true],
  [5, [], 6, true],
])('a launch of %d USD, with unknown costs %j and %s confirmed', (totalUsd, missing, agreedUsd, isAccepted) => {
  const cost: CostView = { vendors: [], totalUsd, worstUsd: totalUsd, usdPerHour: 0, runMs: 0, missing, notes: [], lines: [] };
  expect(checkAcceptedCost(cost, agreedUsd)?.code ?? null).toBe(isAccepted ? null : 'QUILT_COST_AGREE');
});
