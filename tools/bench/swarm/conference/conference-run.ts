// Runs scenarios/conference.yaml with the built program against the test target, and samples the processes of the
// generator from /proc.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Summary } from '../../../../node/results/schemas/summary-types.ts';
import { cpuSecondsOf } from '../../../bench-helpers.ts';
import { type HarnessProcess, kill, rootPath, type SwarmHarness, sleep, until } from '../../../lab/swarm-harness.ts';
import { HOST, pinnedTo, residentBytesOf } from '../../media/harness/harness.ts';

export const SCENARIO = join(rootPath, 'scenarios/conference.yaml');
export const ENDPOINTS_PER_MEETING = 10;
/** Time for the program to start, and for the calls to settle. */
const SETTLE_S = 5;

export interface ProcessSample {
  readonly pid: number;
  readonly role: 'node' | 'worker';
  readonly cpuSeconds: number;
  readonly residentBytes: number;
  readonly descriptors: number;
}

export interface ConferenceInit {
  readonly variables: Readonly<Record<string, string | number>>;
  readonly rampS: number;
  readonly nodes: number;
  /** Gives the generator one core and the target the others. */
  readonly isPinned: boolean;
}

export interface Conference {
  /** Returns the processes of the generator. Throws if the run has ended. */
  readonly sample: () => ProcessSample[];
  readonly targetCpuSeconds: () => number;
  /** Waits for the end of the run, and stops the target. */
  readonly finish: () => Promise<Summary>;
}

/** Meetings are not verified, because a mixing target would take the cores that the generator is measured on. */
export const variableFlags = (variables: ConferenceInit['variables']): string[] =>
  Object.entries({ verify: false, ...variables }).flatMap(([name, value]) => ['-e', `${name}=${value}`]);

const sampleOf = (pid: number): ProcessSample => ({
  pid,
  role: readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('worker.mjs') ? 'worker' : 'node',
  cpuSeconds: cpuSecondsOf(pid),
  residentBytes: residentBytesOf(pid),
  descriptors: readdirSync(`/proc/${pid}/fd`).length,
});

async function addressesOf(target: HarnessProcess): Promise<Record<string, string>> {
  const line = await until('the target listens', () => /^\{"ready".*\n/m.exec(target.text())?.[0] ?? null, [target]);
  const { url, sipPort, h323Port } = JSON.parse(line) as { url: string; sipPort: number; h323Port: number };
  return { api: new URL(url).host, sip: `${HOST}:${sipPort}`, h323: `${HOST}:${h323Port}` };
}

/** Resolves at the end of the ramp. */
export async function startConference(harness: SwarmHarness, { variables, rampS, nodes, isPinned }: ConferenceInit): Promise<Conference> {
  const target = harness.start(['target', '--port', '0', '--sip-port', '0', '--h323-port', '0'], {
    inside: isPinned ? pinnedTo('peer') : [],
  });
  const flags = variableFlags({ ...(await addressesOf(target)), ...variables, ramp: `${rampS}s` });
  const run = harness.start(['run', SCENARIO, '--quiet', '--nodes', String(nodes), '--workers', '1', ...flags], {
    inside: isPinned ? pinnedTo('generator') : [],
  });
  await Promise.race([sleep((rampS + SETTLE_S) * 1000), run.ended]);
  return {
    sample() {
      if (!run.isRunning()) throw new Error(`the run ended early:\n${run.text().slice(-4000)}`);
      return harness.pids().flatMap((pid) => (pid === target.pid ? [] : [sampleOf(pid)]));
    },
    targetCpuSeconds: () => cpuSecondsOf(target.pid),
    async finish() {
      await run.ended;
      kill(target.pid);
      await target.ended;
      return JSON.parse(readFileSync(join(harness.folder, 'runs/latest/summary.json'), 'utf8')) as Summary;
    },
  };
}

export function describeOutcome(summary: Summary): string {
  const failed = summary.thresholds.filter(({ state }) => state !== 'pass').map(({ selector }) => selector);
  const { windows, windowsTainted, taintedReasons } = summary.integrity;
  const counts = Object.entries(taintedReasons).map(([reason, count]) => `${reason}: ${count}`);
  const reasons = windowsTainted === 0 ? '' : ` (${counts.join('; ')})`;
  return `${summary.verdict.verdict}, ${windowsTainted} of ${windows} windows tainted${reasons}, thresholds not met: ${failed.join(', ') || 'none'}`;
}
