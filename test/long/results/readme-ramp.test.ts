// Runs the ramp of the README, and checks that it still prints what the README shows.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { EXIT } from '../../../node/base/errors.ts';
import { blockOf, runReadmeRamp } from '../../../tools/docs/readme-ramp.ts';
import { withSwarmHarness } from '../../../tools/lab/swarm-harness.ts';
import { read, root } from '../../support/docs/pages.ts';
import { expectFailed } from '../../support/results/verdicts.ts';
import { linkProgram } from '../../support/shared-build.ts';

const withoutNumbers = (text: string): string => text.replaceAll(/\d[\d.,]*( m?s\b)?/g, 'N').replaceAll(/ +/g, ' ');

it('finds the capacity of the target, and prints the lines that the README shows', { timeout: 120_000 }, async () => {
  await withSwarmHarness(async (harness) => {
    const { exitCode, summary, runFolder } = await runReadmeRamp(harness, join(root, 'README.md'));
    const json = readFileSync(join(runFolder, 'summary.json'), 'utf8');
    expectFailed(exitCode, json, 'threshold-failed', summary);
    // Each user makes one request per second, and the target serves 200.
    expect(JSON.parse(json).ramps).toMatchObject([{ outcome: 'knee', load: expect.closeTo(200, -2) }]);
    const shownLines = withoutNumbers(blockOf(read('README.md'), 'text')).split('\n');
    // A busy machine can taint the run, which changes its verdict and the advice.
    const expectedLines = shownLines.filter((line) => exitCode === EXIT.thresholdFailed || !/^ (FAIL|Next:) /.test(line));
    expect(withoutNumbers(summary).split('\n')).toEqual(expect.arrayContaining(expectedLines));
  }, linkProgram);
});
