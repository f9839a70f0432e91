// Runs every HTTP and WebSocket recipe of the manual against a target that is healthy, hanging and down. The runs that need
// an idle machine are in recipes-latency.test.ts.

import { afterAll, beforeAll, describe, it, vi } from 'vitest';
import { missingForWebLab, type WebLab } from '../../../tools/lab/web/lab.ts';
import { needsCapability } from '../../support/prerequisites.ts';
import { BUILD_MS_MAX } from '../../support/shared-build.ts';
import { withRunners } from '../../support/web/lab-runners.ts';
import { openRecipeLab, RUNS_FOR_ANY_MACHINE, verifyRecipe } from '../../support/web/recipe-runs.ts';

const webLab = needsCapability(missingForWebLab, 'nginx', 'curl', 'ip', 'unshare', 'nsenter');

const CONCURRENCY = 4;
vi.setConfig({ maxConcurrency: CONCURRENCY });

describe.skipIf(webLab.isMissing).concurrent(webLab.title('the recipes of the manual'), { timeout: 120_000 }, () => {
  let lab: WebLab;
  beforeAll(async () => {
    lab = await withRunners(await openRecipeLab(), { size: CONCURRENCY });
  }, BUILD_MS_MAX);
  afterAll(() => lab?.close());

  it.each(RUNS_FOR_ANY_MACHINE)('$heading, with a target that is $state', (run) => verifyRecipe(lab, run));
});
