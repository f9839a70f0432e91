// Runs a workload's load profile in plain k6, and returns what it cost.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { wallNowMs } from '../../../../node/adapters/clock.ts';
import type { SwarmHarness } from '../../../lab/swarm-harness.ts';
import { pinnedTo } from '../../media/harness/harness.ts';
import type { MeasuredRun } from './measure-run.ts';
import { measureProcesses } from './process-cost.ts';
import { findRunProblem } from './run-validity.ts';
import type { Target } from './targets.ts';
import { plannedCountOf, type Workload } from './workloads.ts';

const exportsOf = ({ endpoints, rampS, holdS }: Workload): string => `
export const options = {
  insecureSkipTLSVerify: true,
  stages: [{ duration: '${rampS}s', target: ${endpoints} }, { duration: '${holdS}s', target: ${endpoints} }],
};
export const handleSummary = ({ metrics }) => ({ 'k6.json': JSON.stringify(metrics) });`;

/** `source` has the default function. The median is that of its trend `whole_request`, if it has one. */
export async function measureK6(harness: SwarmHarness, workload: Workload, target: Required<Target>, source: string): Promise<MeasuredRun> {
  const script = join(harness.folder, 'k6.js');
  writeFileSync(script, source + exportsOf(workload));
  const inside = workload.isPinned ? pinnedTo('generator') : [];
  const startedWallMs = wallNowMs();
  const run = harness.start(['--no-usage-report', '--quiet', '--address=', script], { runtime: 'k6', entry: 'run', inside });
  const cost = await measureProcesses(run);
  const exitCode = run.exitCode();
  if (exitCode !== 0) throw new Error(`k6 exited with ${exitCode}\n${run.text()}`);
  const [firstRequestWallMs = Number.NaN] = target.takeRequestTimesMs();
  const metrics = JSON.parse(readFileSync(join(harness.folder, 'k6.json'), 'utf8'));
  const failures = metrics.http_req_failed.values.passes + (metrics.checks?.values.fails ?? 0);
  const delivered = metrics.http_reqs.values.count;
  const problem = findRunProblem({ exitCode, failures, delivered, planned: plannedCountOf(workload) });
  if (problem !== null) throw new Error(`k6 ${problem}\n${run.text()}`);
  const medianMs = metrics.whole_request?.values.med ?? Number.NaN;
  return { ...cost, exitCode, delivered, firstRequestMs: firstRequestWallMs - startedWallMs, medianMs, steadyCpuUs: Number.NaN };
}
