// Runs a share of scenarios/conference.yaml with the built program on one core, against the test target on the others, and
// measures the CPU use of both.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { monotonicNowMs } from '../../../../node/adapters/clock.ts';
import type { Summary } from '../../../../node/results/schemas/summary-types.ts';
import { sum } from '../../../../node/stats/numbers.ts';
import { childCpuSecondsOf, cpuSecondsOf } from '../../../bench-helpers.ts';
import { type HarnessProcess, kill, rootPath, type SwarmHarness, sleep, until } from '../../../lab/swarm-harness.ts';
import { HOST, pinnedTo } from '../../media/harness/harness.ts';

export const ENDPOINTS_PER_MEETING = 10;
const JOINS_PER_S = 10;
/** Time for the program to start, for the calls to settle, and for V8 to compile the hot paths. */
const SETTLE_S = 20;

export interface Load {
  readonly meetings: number;
  /** Replaces the default sample of Opus listeners. */
  readonly decodesAll?: boolean;
}

export interface Share extends Load {
  /** The mean CPU use during the hold. */
  readonly cores: number;
  readonly targetCores: number;
  readonly summary: Summary;
}

/** Returns the arguments that name the scenario and set its variables. */
export function scenarioArguments(harness: SwarmHarness, { meetings, decodesAll }: Load, variables: Record<string, string>): string[] {
  const scenario = parse(readFileSync(join(rootPath, 'scenarios/conference.yaml'), 'utf8'));
  if (decodesAll) scenario.meetings.verify = { ...scenario.meetings.verify, sample: '100%' };
  const flags = Object.entries({ ...variables, meetings }).flatMap(([name, value]) => ['-e', `${name}=${value}`]);
  return [harness.writeScenario(stringify(scenario)), ...flags];
}

export async function addressesOf(target: HarnessProcess): Promise<Record<string, string>> {
  const line = await until('the target listens', () => /^\{"ready".*\n/m.exec(target.text())?.[0] ?? null, [target]);
  const { url, sipPort, h323Port } = JSON.parse(line) as { url: string; sipPort: number; h323Port: number };
  return { api: new URL(url).host, sip: `${HOST}:${sipPort}`, h323: `${HOST}:${h323Port}` };
}

export async function runShare(harness: SwarmHarness, load: Load, seconds: number): Promise<Share> {
  const target = harness.start(['target', '--port', '0', '--sip-port', '0', '--h323-port', '0'], { inside: pinnedTo('peer') });
  const rampS = (load.meetings * ENDPOINTS_PER_MEETING) / JOINS_PER_S;
  const variables = { ...(await addressesOf(target)), ramp: `${rampS}s`, hold: `${seconds + SETTLE_S}s` };
  const run = harness.start(['run', ...scenarioArguments(harness, load, variables), '--quiet', '--nodes', '1', '--workers', '1'], {
    inside: pinnedTo('generator'),
  });
  async function readAfter(waitS: number) {
    await sleep(waitS * 1000);
    if (!run.isRunning()) throw new Error(`the run ended early:\n${run.text().slice(-4000)}`);
    const pids = harness.pids().filter((pid) => pid !== target.pid);
    // The children that have ended are the runs of ffmpeg.
    const generator = sum(pids.map((pid) => cpuSecondsOf(pid) + childCpuSecondsOf(pid)));
    return { generator, target: cpuSecondsOf(target.pid), atS: monotonicNowMs() / 1000 };
  }
  const before = await readAfter(rampS + SETTLE_S);
  const after = await readAfter(seconds);
  await run.ended;
  kill(target.pid);
  await target.ended;
  const coresOf = (side: 'generator' | 'target'): number => (after[side] - before[side]) / (after.atS - before.atS);
  const summary: Summary = JSON.parse(readFileSync(join(harness.folder, 'runs/latest/summary.json'), 'utf8'));
  return { ...load, cores: coresOf('generator'), targetCores: coresOf('target'), summary };
}

export function describeOutcome(summary: Summary): string {
  const failed = summary.thresholds.filter(({ state }) => state !== 'pass').map(({ selector }) => selector);
  const { windows, windowsTainted, taintedReasons } = summary.integrity;
  const counts = Object.entries(taintedReasons).map(([reason, count]) => `${reason}: ${count}`);
  const reasons = windowsTainted === 0 ? '' : ` (${counts.join('; ')})`;
  return `${summary.verdict.verdict}, ${windowsTainted} of ${windows} windows tainted${reasons}, thresholds not met: ${failed.join(', ') || 'none'}`;
}
