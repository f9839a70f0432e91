// Defines the runs of `planted-causes`, and records one: it deploys the apps, starts a swarm with four scouts, and plants
// and removes the defect on time.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { keyedRng } from '../../../../node/base/rng.ts';
import { APPS, BALANCER_ADDRESS, type RequestName } from '../../../lab/planted/layout.ts';
import type { PlantedSystem } from '../../../lab/planted/system.ts';
import { startScoutedSwarm } from '../../../lab/scouted-swarm.ts';
import { kill, type SwarmHarness, sleep, until } from '../../../lab/swarm-harness.ts';
import { keepRun } from '../../shared/scored-runs.ts';
import { DEFECTS, type Defect } from './defects.ts';

export interface Trial {
  readonly seed: number;
  readonly shape: readonly object[];
  readonly caches: 'warm' | 'cold';
  /** The fraction of requests that fail by chance, on every app. */
  readonly failureRatio: number;
  readonly defect?: Defect;
}

/** A run takes up to 15 s more to start and end, and each must fit in a minute. */
const RUN_S = 42;
/** They send about 60 requests a second. */
const USERS = 30;
const WEIGHTS: Readonly<Record<RequestName, number>> = { login: 3, list: 9, search: 4, join: 4 };

const ramp = (level: string, seconds: number) => ({ ramp: level, over: `${seconds}s` });
const hold = (seconds: number) => ({ hold: `${seconds}s` });
const rampAndHold = (rampS: number) => [ramp('100%', rampS), hold(RUN_S - rampS)];

/** Their number is odd, so that each shape meets both cold and warm caches. */
const HEALTHY_SHAPES: ReadonlyArray<(rampS: number) => object[]> = [
  rampAndHold,
  () => ['30%', '60%', '100%'].map((step) => ({ step, for: `${RUN_S / 3}s` })),
  () => [ramp('100%', RUN_S)],
  (rampS) => [ramp('100%', rampS), hold(RUN_S - rampS - 15), ramp('0%', 15)],
  (rampS) => rampAndHold(rampS + 12),
];
const HEALTHY_FAILURE_RATIOS = [0.001, 0, 0.003];

function healthyTrial(seed: number): Trial {
  const shapeOf = HEALTHY_SHAPES[(seed - 1) % HEALTHY_SHAPES.length]!;
  const failureRatio = HEALTHY_FAILURE_RATIOS[(seed - 1) % HEALTHY_FAILURE_RATIOS.length]!;
  return { seed, shape: shapeOf(2 + keyedRng(seed).below(10)), caches: seed % 2 === 1 ? 'cold' : 'warm', failureRatio };
}

export const healthyNames = (count: number): string[] => Array.from({ length: count }, (_, index) => `healthy-${index + 1}`);

/** Takes the name of a defect, or `healthy-SEED`. Throws for any other name. */
export function trialNamed(name: string): Trial {
  const seed = /^healthy-([1-9]\d*)$/.exec(name)?.[1];
  if (seed !== undefined) return healthyTrial(Number(seed));
  if (!Object.hasOwn(DEFECTS, name)) throw new Error(`no such row: ${name}; available: ${Object.keys(DEFECTS).join(', ')}, healthy-SEED`);
  const defect = DEFECTS[name]!;
  const shape = defect.rampsToUsers === undefined ? rampAndHold(5) : [ramp('100%', RUN_S)];
  return { seed: 1, shape, caches: 'warm', failureRatio: 0.001, defect };
}

function scenarioOf({ seed, shape, defect }: Trial, scoutCount: number): object {
  const choose = Object.entries(WEIGHTS).map(([name, weight]) => ({
    weight,
    requests: [{ name, url: `/${name}`, method: ['login', 'join'].includes(name) ? 'POST' : 'GET' }],
  }));
  const behavior = { baseUrl: '${targets.api}', think: { uniform: ['250ms', '750ms'] }, onFailure: 'continue', requests: [{ choose }] };
  return {
    name: 'meet',
    seed,
    targets: { api: `http://${BALANCER_ADDRESS}` },
    scouts: scoutCount,
    groups: { people: { type: 'http', load: { endpoints: defect?.rampsToUsers ?? USERS, shape }, behavior } },
    gracefulStop: '3s',
  };
}

/** Runs the trial, and replaces `destination` with its run folder. */
export async function record(harness: SwarmHarness, system: PlantedSystem, trial: Trial, destination: string): Promise<void> {
  const { fromS, untilS, plant, remove } = trial.defect ?? {};
  await system.deploy(trial.caches);
  for (const app of APPS) system.setBugs(app, { failureRatio: trial.failureRatio });
  if (fromS === undefined) await plant?.(system);

  const folder = mkdtempSync(join(harness.folder, 'swarm-'));
  const scenarioFile = join(folder, 'meet.yaml');
  writeFileSync(scenarioFile, stringify(scenarioOf(trial, system.scouts.length)));
  const { seed, others, runFolder } = await startScoutedSwarm({ ...harness, folder }, system.generator, system.scouts, [
    '--scenario',
    scenarioFile,
  ]);
  await until('the load starts', () => system.hasServedRequests() || null, [seed, ...others]);
  const runAt = async (seconds: number | undefined, action: Defect['remove']): Promise<void> => {
    if (seconds === undefined) return;
    await sleep(seconds * 1000);
    await action?.(system);
  };
  await Promise.all([runAt(fromS, plant), runAt(untilS, remove), seed.ended]);
  if (untilS === undefined) await remove?.(system);
  for (const other of others) if (other.isRunning()) kill(other.pid, 'SIGTERM');
  await Promise.all(others.map(({ ended }) => ended));

  keepRun(seed, runFolder, destination);
  rmSync(folder, { recursive: true });
}
