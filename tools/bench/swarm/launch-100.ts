// launch-100: launches 100 local instances in four parts, like a launch in four regions, and measures the time until
// the last is up. The instances are mocks whose boot script sleeps 8 to 12 seconds, like a fast cloud image; no nodes
// are started, because 100 of them would measure this computer.
//
// The baseline is the boot time of the slowest instance, so the ratio is the overhead of launching 100 instead of one.
// More concurrent calls than parts, or a leaked instance, fails the benchmark.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Cloud, CloudLaunchRequest } from '../../../bootstrap/cloud.ts';
import { loadCloudType } from '../../../bootstrap/cloud-registry.ts';
import { type Fleet, launchFleet } from '../../../bootstrap/fleet.ts';
import type { FleetComponents, FleetPart } from '../../../bootstrap/fleet-record.ts';
import { terminateFleet } from '../../../bootstrap/fleet-teardown.ts';
import { monotonicNowMs, wallNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import { createRuntimeClock, wait } from '../../../node/runtime/runtime-clock.ts';
import type { BenchOptions, BenchResult } from '../../bench-helpers.ts';

export const about = 'time until 100 local mock instances in four parts are up, against the slowest single instance';

const INSTANCES = 100;
const PARTS = 4;
/** The sleep depends on the PID, so that neighbors differ. Times are Unix milliseconds. */
const USER_DATA = `#!/bin/sh
now() { echo $(($(date +%s%N) / 1000000)); }
now >began
sleep $((8 + $$ % 5))
now >up.part && mv up.part up
exec sleep 600
`;
const POLL_MS = 50;
const UP_MS_MAX = 60_000;

const clock = createRuntimeClock(monotonicNowMs, wallNowMs);

interface InstrumentedCloud {
  readonly cloud: Cloud;
  inFlightMax(): number;
}

/** Counts the concurrent launch calls. */
function instrument(cloud: Cloud): InstrumentedCloud {
  let inFlight = 0;
  let peak = 0;
  const launch: Cloud['launch'] = async (request, signal) => {
    inFlight += 1;
    peak = Math.max(peak, inFlight);
    try {
      return await cloud.launch(request, signal);
    } finally {
      inFlight -= 1;
    }
  };
  return { cloud: { ...cloud, launch }, inFlightMax: () => peak };
}

async function openLocal(folder: string): Promise<Cloud> {
  const type = await loadCloudType('local');
  if (!type.ok) throw new Error('the local provider is missing');
  const opened = await type.value.create({
    environment: (name) => (name === 'QUILT_LOCAL_MACHINES' ? folder : undefined),
    wallNowMs,
    sleep: (ms) => wait(clock, ms),
    random: () => 0.5,
  });
  if (!opened.ok) throw new Error(JSON.stringify(opened.problems));
  return opened.value;
}

function partsOf(runId: string): FleetPart[] {
  return Array.from({ length: PARTS }, (_, index) => {
    const request: CloudLaunchRequest = {
      runId,
      orderId: `local-${index}`,
      expiresWallMs: wallNowMs() + 600_000,
      region: `place-${index}`,
      zones: [],
      machineTypes: ['c1'],
      count: INSTANCES / PARTS,
      image: null,
      userData: USER_DATA,
      markets: ['on-demand'],
      address: 'ephemeral',
      meshPort: 4001,
      wallMsMax: 600_000,
    };
    return { cloud: 'local', request };
  });
}

/** Returns the times at which the instance started and was up, or null if it is not up yet. */
function timesOf(folder: string): { beganMs: number; upMs: number } | null {
  try {
    return { beganMs: Number(readFileSync(join(folder, 'began'), 'utf8')), upMs: Number(readFileSync(join(folder, 'up'), 'utf8')) };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
}

async function untilUp(folders: readonly string[]): Promise<{ beganMs: number; upMs: number }[]> {
  const untilMs = monotonicNowMs() + UP_MS_MAX;
  for (;;) {
    const times = folders.map(timesOf).filter((each) => each !== null);
    if (times.length === folders.length) return times;
    if (monotonicNowMs() > untilMs) throw new Error(`${times.length} of ${folders.length} instances were up in time`);
    await wait(clock, POLL_MS);
  }
}

async function terminateAll(components: FleetComponents, { record }: Fleet, folder: string): Promise<void> {
  const remaining = await terminateFleet(components, record);
  if (remaining.length > 0) throw new Error(`instances remain in ${folder}: ${JSON.stringify(remaining)}`);
  rmSync(folder, { recursive: true, force: true });
}

export async function bench(_options: BenchOptions): Promise<BenchResult> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-launch-'));
  const { cloud, inFlightMax } = instrument(await openLocal(folder));
  const journal = { write: () => {}, remove: () => {} };
  const components: FleetComponents = { clouds: new Map([['local', cloud]]), journal, sleep: (ms) => wait(clock, ms), wallNowMs };
  const calledMs = wallNowMs();
  const fleet = await launchFleet(components, partsOf('bench'), INSTANCES, new AbortController().signal);
  if (!fleet.ok) throw new Error(JSON.stringify(fleet.problems));
  const requestedMs = wallNowMs() - calledMs;
  const folders = fleet.value.instances.map(({ id }) => join(folder, id));
  const times = await untilUp(folders).finally(() => terminateAll(components, fleet.value, folder));
  const wallS = (Math.max(...times.map(({ upMs }) => upMs)) - calledMs) / 1000;
  const slowestS = Math.max(...times.map(({ beganMs, upMs }) => upMs - beganMs)) / 1000;
  out(
    `${times.length} instances requested in ${requestedMs} ms, at most ${inFlightMax()} calls in flight; all up after ${wallS.toFixed(2)} s`,
  );
  if (inFlightMax() > PARTS) throw new Error(`${inFlightMax()} calls in flight for ${PARTS} parts`);
  return { figure: wallS, unit: 's', baseline: slowestS, reach: 1.3, reachIs: 'ratio', better: 'lower' };
}
