// Gives a prepared run to a swarm: stores its bundle on the seed, and signs its faults and its manifest.

import type { OperatorCommand } from '../../core/messages.ts';
import { permitCommandOf } from '../../faults/scheduler/fault-state.ts';
import { makeManifest, signOperatorCommand } from '../control/operator.ts';
import type { RunFlags } from '../options/run-flags.ts';
import type { Seed } from './compose-seed.ts';
import type { PreparedRun } from './prepare-run.ts';

export interface ManifestFlags extends Pick<RunFlags, 'onNodeLoss' | 'onCoordinatorLoss' | 'maxRunTime'> {
  readonly joinWithin?: number;
  readonly maxCost?: number;
}

interface Submission {
  readonly runId: string;
  readonly prepared: PreparedRun;
  readonly flags: ManifestFlags;
  /** Called before the manifest is sent. */
  readonly shareBundle?: ((bundleHash: string) => void) | undefined;
}

/** Nodes count the limit from the manifest, which precedes the boot of the machines, so the default must allow for that wait. */
export const timeLimitMs = ({ deadlineMs, hasDefaultDeadline }: PreparedRun['scenario'], joinWithinMs = 0): number =>
  deadlineMs + (hasDefaultDeadline ? joinWithinMs : 0);

export const submitCommand = ({ node, swarm }: Seed, command: OperatorCommand): void =>
  node.submitCommand(signOperatorCommand(swarm.swarmId, swarm.operator, command));

export function submitRun(seed: Seed, { runId, prepared, flags, shareBundle }: Submission): void {
  const { scenario, plan, takeBundle } = prepared;
  const bundleHash = seed.node.putBundle(takeBundle());
  shareBundle?.(bundleHash);
  const manifest = makeManifest({
    runId,
    scenario,
    plan,
    bundleHash,
    enrolledHosts: prepared.enrolledHosts,
    unresolvedTargets: prepared.unresolvedTargets,
    onNodeLoss: flags.onNodeLoss ?? scenario.policies.onNodeLoss,
    onCoordinatorLoss: flags.onCoordinatorLoss ?? scenario.policies.onCoordinatorLoss,
    wallMsMax: flags.maxRunTime ?? timeLimitMs(scenario, flags.joinWithin),
    costUsdMax: flags.maxCost,
  });
  // Send the faults before the manifest, so that any node with the manifest has all of them.
  for (const fault of scenario.faultSchedule?.faults ?? []) submitCommand(seed, { order: 'fault', runId, fault: permitCommandOf(fault) });
  submitCommand(seed, { order: 'manifest', manifest });
}

export const isReelecting = (flags: ManifestFlags, prepared: PreparedRun): boolean =>
  (flags.onCoordinatorLoss ?? prepared.scenario.policies.onCoordinatorLoss) === 'reelect';
