// Fixed trials of the benchmark `any-node`: real nodes behind the kernel's NAT and firewall lose their seed.

import { describe, expect, it } from 'vitest';
import { runTrial } from '../../../tools/bench/swarm/any-node/trial.ts';
import type { LayoutName } from '../../../tools/lab/network-layouts.ts';
import { withSwarmHarness } from '../../../tools/lab/swarm-harness.ts';
import { needsNetworkHarness } from '../../support/faults/network-harness.ts';
import { linkProgram } from '../../support/shared-build.ts';

const need = needsNetworkHarness();
const loseSeed = (layout: LayoutName) => withSwarmHarness((harness) => runTrial(harness, layout, 'seed'), linkProgram);

describe.skipIf(need.isMissing)(need.title('a swarm that loses its seed'), { timeout: 400_000 }, () => {
  it.each(['mixed', 'ipv6-only'] as const)('continues in the layout %s, and stops on the command of the operator', async (layout) => {
    const result = await loseSeed(layout);
    const stop = { from: 'laptop', exitCode: 0 };
    expect(result, result?.output).toMatchObject({ wasWarned: false, hasSurvived: true, stop, teardowns: 1, nodesLeftRunning: 0 });
  });

  it('has warned before the load if only the port of the seed is open', async () => {
    const result = await loseSeed('seed-port-only');
    expect(result, result?.output).toMatchObject({ wasWarned: true, hasSurvived: false, nodesLeftRunning: 0 });
  });
});
