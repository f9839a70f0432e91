// Runs the artifact store compliance suite against real Swift, which verifies signatures and checksums.

import { afterAll, describe, it } from 'vitest';
import { expectProblemWithHint, s3FaultSuite } from '../../compliance/artifact-s3-faults.ts';
import { artifactStoreCompliance, neverAborted } from '../../compliance/artifact-store.ts';
import { needSwift } from '../../support/clouds/swift-server.ts';
import { closeSwift, openSwiftHarness } from '../../support/results/store-harnesses.ts';

const swift = needSwift();
describe.skipIf(swift.isMissing)(swift.title('real Swift'), { timeout: 240_000 }, () => {
  afterAll(closeSwift);
  artifactStoreCompliance('artifact store s3 (Swift)', openSwiftHarness);
  s3FaultSuite('S3 faults (Swift)', openSwiftHarness);

  it('distinguishes a wrong secret from denied access', { timeout: 120_000 }, async () => {
    const harness = await openSwiftHarness();
    const problems = await harness.openWith({ AWS_SECRET_ACCESS_KEY: 'not it' }).check(neverAborted);
    await harness.close();
    expectProblemWithHint(problems, 'credentials', /AWS_SECRET_ACCESS_KEY/);
  });
});
