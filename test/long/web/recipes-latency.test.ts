// Runs the recipes of the manual that limit latency to less than a second, with the built program and a healthy target.
// They need an idle machine.

import { afterAll, beforeAll, describe, it } from 'vitest';
import { missingForWebLab, type WebLab } from '../../../tools/lab/web/lab.ts';
import { needsCapability } from '../../support/prerequisites.ts';
import { BUILD_MS_MAX } from '../../support/shared-build.ts';
import { openRecipeLab, RUNS_FOR_IDLE_MACHINE, verifyRecipe } from '../../support/web/recipe-runs.ts';

const webLab = needsCapability(missingForWebLab, 'nginx', 'curl', 'ip', 'unshare', 'nsenter');

describe.skipIf(webLab.isMissing).concurrent(webLab.title('the recipes that limit latency'), { timeout: 120_000 }, () => {
  let lab: WebLab;
  beforeAll(async () => {
    lab = await openRecipeLab();
  }, BUILD_MS_MAX);
  afterAll(() => lab?.close());

  it.each(RUNS_FOR_IDLE_MACHINE)('$heading, with a target that is $state', (run) => verifyRecipe(lab, run));
});
