// fault-time: measures how far from its planned time a fault takes effect. Six real scouts, each in a network namespace on one
// machine, inject a series of network faults simultaneously. A fault counts as applied when its scout reports so, which is after
// `nft` has exited. The baseline is the time of six plain `nft` commands that start together on the same hosts.

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { out } from '../../../node/adapters/terminal.ts';
import type { Injection } from '../../../node/core/fault-injection.ts';
import { RUN_FILES } from '../../../node/runtime/run-folder.ts';
import { amount, type BenchOptions, type BenchResult, publish, quantile } from '../../bench-helpers.ts';
import { type LabHost, openNetwork } from '../../lab/network.ts';
import { startScoutedSwarm } from '../../lab/scouted-swarm.ts';
import { type SwarmHarness, until, withSwarmHarness } from '../../lab/swarm-harness.ts';

export const about = 'p99 offset of a fault from its planned swarm time, on 6 hosts concurrently, compared with nft alone';

const HOSTS = 6;
const FIRST_MS = 5000;
/** Not a whole number of seconds, so that the faults coincide with every phase of the scouts' sampling. */
const STEP_MS = 3130;

const scenario = (rounds: number): string => `name: fault-time
groups:
  visitors:
    type: http
    load: { endpoints: 1, shape: [{ step: 1, for: ${FIRST_MS + rounds * STEP_MS}ms }] }
    behavior: { think: 1s, requests: [{ url: 'http://127.0.0.1:8080/' }] }
scouts: ${HOSTS}
faults:
${Array.from({ length: rounds }, (_, round) => `  blip-${round}: { at: ${FIRST_MS + round * STEP_MS}ms, for: 1s, blip: { between: [a, b] } }`).join('\n')}
`;

async function measureOffsets(harness: SwarmHarness, hub: LabHost, hosts: readonly LabHost[], rounds: number): Promise<number[]> {
  const target = harness.start(['target', '--port', '8080', '--sip', 'off'], hub);
  await until('the target listens', () => target.text().includes('"ready"') || null, [target]);
  const scouts = hosts.map((on, index) => ({ on, labels: { host: `host-${index}`, zone: index % 2 === 0 ? 'a' : 'b' } }));
  const { seed, runFolder } = await startScoutedSwarm(harness, hub, scouts, [
    '--scenario',
    harness.writeScenario(scenario(rounds)),
    '--quiet',
  ]);
  await seed.ended;
  const injections = JSON.parse(readFileSync(join(runFolder, RUN_FILES.injections), 'utf8')) as Injection[];
  const offsets = injections.flatMap(({ dueSwarmMs, hosts: parts }) =>
    parts.flatMap(({ appliedSwarmMs }) => (appliedSwarmMs === null || dueSwarmMs === null ? [] : [Math.abs(appliedSwarmMs - dueSwarmMs)])),
  );
  if (offsets.length !== rounds * HOSTS) throw new Error(`${offsets.length} of ${rounds * HOSTS} faults were applied:\n${seed.text()}`);
  return offsets;
}

async function measureBareNft(hosts: readonly LabHost[], rounds: number): Promise<number[]> {
  const times: number[] = [];
  for (let round = 0; round < rounds; round++) {
    const startMs = performance.now();
    const addTable = async ({ inside }: LabHost): Promise<void> => {
      await promisify(execFile)('env', [...inside, 'nft', `add table inet bare_${round}`]);
      times.push(performance.now() - startMs);
    };
    await Promise.all(hosts.map(addTable));
  }
  return times;
}

export async function bench({ quick, rounds = quick ? 4 : 34 }: BenchOptions): Promise<BenchResult> {
  const network = await openNetwork();
  try {
    const hosts: LabHost[] = [];
    while (hosts.length < HOSTS) hosts.push(await network.addHost());
    const applied = await withSwarmHarness((harness) => measureOffsets(harness, network.hub, hosts, rounds));
    out(`${rounds} faults on ${HOSTS} hosts: p50 ${quantile(applied, 0.5).toFixed(0)} ms, worst ${Math.max(...applied).toFixed(0)} ms`);
    const [figure, baseline] = [quantile(applied, 0.99), quantile(await measureBareNft(hosts, rounds), 0.99)];
    publish(
      `Offset of a fault from its planned time, p99 of ${applied.length}`,
      amount(figure, 'ms'),
      `\`nft\`: ${amount(baseline, 'ms')}`,
    );
    return { figure, unit: 'ms', baseline, reach: 100, better: 'lower' };
  } finally {
    network.close();
  }
}
