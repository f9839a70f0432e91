// mixer-size: runs `size` against Asterisk ConfBridge under a CPU limit, with meetings of four G.711 callers. The only
// threshold is on packet loss. The baseline is the same search without `verify`, at the same time against a second
// Asterisk. It needs root and cgroup v1.

import { rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { out } from '../../../node/adapters/terminal.ts';
import type { Sizing } from '../../../node/results/capacity/types.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { createCpuLimit } from '../../lab/cpu-limit.ts';
import { CONFBRIDGE_MODES, startConfBridge } from '../../lab/mixers/confbridge.ts';
import { type SwarmHarness, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { searchCapacity } from '../shared/run-scenario.ts';

export const about = 'the load at which callers stop hearing each other in Asterisk ConfBridge under a CPU limit, found by `size`';

const LIMIT_CORES = 0.15;
const MEETINGS = 40;
const CALLERS_PER_MEETING = 4;
const FULL_SEARCH = ['--from', '12', '--precision', '20', '--for', '330s'];
const QUICK_SEARCH = ['--from', '20', '--precision', '50', '--hold', '4s', '--for', '85s'];

function scenarioOf(sipPort: number, verify: boolean): object {
  const behavior = { server: `sip:127.0.0.1:${sipPort}`, call: `sip:${CONFBRIDGE_MODES.healthy.prefix}\${meeting.index}@127.0.0.1` };
  const load = { shape: [{ step: '100%', for: '1m' }] };
  return {
    name: 'mixer-size',
    meetings: { count: MEETINGS, verify },
    groups: { phones: { type: 'sip', perMeeting: CALLERS_PER_MEETING, meetings: 'fill', load, behavior } },
    thresholds: { call_rtp_lost: 'rate<1%' },
  };
}

async function search(harness: SwarmHarness, verify: boolean, flags: readonly string[]): Promise<Sizing> {
  const bridge = await startConfBridge();
  let cgroup: string | null = null;
  try {
    cgroup = createCpuLimit(`quilt-asterisk-${bridge.pid}`, LIMIT_CORES);
    if (cgroup === null) throw new Error('the CPU limit needs cgroup v1');
    writeFileSync(join(cgroup, 'cgroup.procs'), String(bridge.pid));
    const upTo = String(MEETINGS * CALLERS_PER_MEETING);
    const sizing = await searchCapacity(harness, scenarioOf(bridge.sipPort, verify), ['--up-to', upTo, ...flags]);
    out(`${verify ? 'with' : 'without'} verify: ${sizing.ending}`);
    for (const { load, outcome, why, untilS } of sizing.steps) out(`  at ${untilS} s, ${load} callers: ${outcome} ${why}`);
    return sizing;
  } finally {
    await bridge.stop();
    if (cgroup !== null) rmdirSync(cgroup);
  }
}

const capacityOf = ({ carries }: Sizing): string =>
  carries === null ? 'none' : `${amount(carries.load, 'callers')}${carries.isConfirmation ? '' : ', unconfirmed'}`;
const limitOf = ({ limit }: Sizing): string => (limit === null ? 'none' : `${amount(limit.load, 'callers')}: ${limit.why}`);

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const flags = quick ? QUICK_SEARCH : FULL_SEARCH;
  const [verified, unverified] = await withSwarmHarness((harness) =>
    Promise.all([search(harness, true, flags), search(harness, false, flags)]),
  );
  publish(`Capacity of ${LIMIT_CORES} cores`, capacityOf(verified), `without verify: ${capacityOf(unverified)}`);
  publish('Lowest load that failed', limitOf(verified), `without verify: ${limitOf(unverified)}`);
  if (verified.carries === null || verified.limit?.outcome !== 'broke') throw new Error("the search did not find the bridge's limit");
  const baseline = unverified.carries?.load ?? null;
  return { figure: verified.carries.load, unit: 'callers', baseline, reach: 1, reachIs: 'ratio', better: 'lower' };
}
