// The short form of the differential suite: every client against every behavior of a target behind a real nginx, whose log is
// the oracle, and some incidents whose verdict the default thresholds decide.
// `npm run bench -- differential` runs 300 combinations.

import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { EXIT } from '../../../node/base/errors.ts';
import { DISABLE_VARIABLE } from '../../../node/base/fast-paths/fast-path.ts';
import { describeSeed, runSeed } from '../../../tools/lab/differential/suite.ts';
import { missingForWebLab, openWebLab, type WebLab } from '../../../tools/lab/web/lab.ts';
import { PORTS, UNANSWERED_NAME } from '../../../tools/lab/web/layout.ts';
import { needsCapability } from '../../support/prerequisites.ts';
import { reasonsBesidesTaint } from '../../support/results/verdicts.ts';
import { BUILD_MS_MAX, builtProgram } from '../../support/shared-build.ts';
import { withRunners } from '../../support/web/lab-runners.ts';

const webLab = needsCapability(missingForWebLab, 'nginx', 'k6', 'ip', 'unshare', 'nsenter');
/** 41: k6 repeats a reset HTTP/2 stream. 80: on a busy machine, workers missed their first grant. */
const FORMER_FAILURES = [41, 80];
/** The first seeds lack HTTP/1.1 over TLS on the portable path, and HTTP/2 on the fast one. */
const TLS_SEEDS = [46, 66];
/** They take longest, so they come first. */
const INCIDENT_SEEDS = [
  10_003, // Passes, because the users are offline during a fault of the scenario.
  10_022, // Fails, because neither a cut nor a threshold excuses an outage until the end.
  10_036, // Passes, because an impairment excuses reset connections.
  10_072, // Passes, because a rate limiter is a working server.
  10_078, // Fails, because an impairment does not excuse error statuses.
  10_104, // Passes, because a k6 script with thresholds gets k6's exit code.
  10_117, // Fails, because a fault on another group does not excuse an outage.
];
const SEEDS = [...INCIDENT_SEEDS, ...Array.from({ length: 25 }, (_, index) => index + 1), ...FORMER_FAILURES, ...TLS_SEEDS];
/** These use the built program. They cover every client and transport, a proxy, two nodes and the portable path. */
const WHOLE_PROGRAM_SEEDS = [3, 14, 22, 66, 80];

vi.setConfig({ maxConcurrency: 3 });

describe.skipIf(webLab.isMissing).concurrent(webLab.title("counts and verdicts agree with nginx's log"), { timeout: 120_000 }, () => {
  let lab: WebLab;
  let labWithRunners: WebLab;
  beforeAll(async () => {
    lab = await openWebLab(await builtProgram());
    labWithRunners = await withRunners(lab, { size: 3 }, { size: 2, variables: { [DISABLE_VARIABLE]: 'all' } });
  }, BUILD_MS_MAX);
  afterAll(() => labWithRunners?.close());

  it.each([
    ['missing.test', /missing\.test.*(resolve|exist|not found)/],
    [UNANSWERED_NAME, /name server/],
  ])('a run against %s names the cause', async (host, cause) => {
    const { exitCode, stdout, stderr } = await lab.client(host).quiltSwarm(`http://${host}:${PORTS.plain}/`, '--users', '2', '--for', '2s');
    expect(stdout + stderr).toMatch(cause);
    expect(exitCode).not.toBe(EXIT.pass);
  });

  it.each(SEEDS.map((seed) => [describeSeed(seed), seed] as const))('%s', async (_, seed) => {
    const { mismatches, k6Mismatches, requests, evidence, summary } = await runSeed(
      WHOLE_PROGRAM_SEEDS.includes(seed) ? lab : labWithRunners,
      seed,
    );
    expect(mismatches, evidence).toEqual([]);
    expect(k6Mismatches ?? []).toEqual([]);
    expect(requests).toBeGreaterThan(0);
    // The oracle has judged the other reasons.
    reasonsBesidesTaint(summary!, evidence);
  });
});
