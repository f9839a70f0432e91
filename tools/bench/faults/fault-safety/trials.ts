// The trials of `fault-safety`, and how one is started in PID, mount, network and IPC namespaces of its own.

import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { killedWithParent } from '../../../../node/base/programs/setpriv.ts';
import type { SwarmHarness } from '../../../lab/swarm-harness.ts';
import type { ServiceName } from './services.ts';

export const FAULTS = ['kill', 'restart', 'crash-loop', 'pause', 'descriptors'] as const;
/** `kill-both` kills the scout and its watchdogs. `abandon` does the same, and then presses Ctrl-C until the seed exits. */
export const INTERRUPTS = ['ctrl-c', 'heal', 'heal-here', 'kill-scout', 'kill-watchdog', 'kill-both', 'kill-seed', 'abandon'] as const;

/** One run, which injects the fault into each of the services at the same time. */
export interface Trial {
  readonly fault: (typeof FAULTS)[number];
  readonly services: readonly ServiceName[];
  readonly forMs: number;
  readonly interrupt: (typeof INTERRUPTS)[number];
  /** Time from the start of the fault to the interruption. May be as low as -2000. */
  readonly afterMs: number;
}

export interface ServiceResult {
  readonly service: ServiceName;
  readonly acknowledged: number;
  readonly lost: number;
  /** Empty if the service runs as it did before. */
  readonly whyNotBack: string;
  readonly isBystanderTouched: boolean;
  /** How often the scout's `start` command ran. */
  readonly starts: number;
}

export interface TrialResult {
  /** Null if the seed was killed. */
  readonly exitCode: number | null;
  /** Whether the journal held a fault that had begun when the run was interrupted. */
  readonly wasActive: boolean;
  readonly services: readonly ServiceResult[];
  /** Journal files and helper processes that remain. */
  readonly residue: readonly string[];
  /** Of the seed and the scout. */
  readonly output: string;
}

export const UNSHARE = ['unshare', '--pid', '--mount', '--net', '--ipc', '--fork', '--mount-proc', '--kill-child'];

export async function runTrial(harness: SwarmHarness, trial: Trial): Promise<TrialResult> {
  // A shell is PID 1, because Node does not reap orphans and PostgreSQL takes a zombie for a running server.
  const inside = killedWithParent([
    ...UNSHARE,
    'env',
    `NODE_COMPILE_CACHE=${join(harness.folder, 'cache')}`,
    'sh',
    '-c',
    '"$@"; exit $?',
    'sh',
  ]);
  const entry = fileURLToPath(new URL('trial-main.ts', import.meta.url));
  const child = harness.start([harness.folder, join(harness.folder, 'dist/quilt-swarm.mjs'), JSON.stringify(trial)], { entry, inside });
  await child.ended;
  if (child.exitCode() !== 0) throw new Error(`the trial ${JSON.stringify(trial)} failed:\n${child.text()}`);
  return JSON.parse(child.text());
}

/** Returns the promises that a trial has broken, each with the name of its service. */
export function violationsOf({ fault }: Trial, { exitCode, services, residue }: TrialResult): string[] {
  const isKill = fault === 'kill' || fault === 'crash-loop';
  const isReported = exitCode === 114;
  const ofServices = services.flatMap(({ service, acknowledged, lost, whyNotBack, isBystanderTouched, starts }) =>
    [
      ...(lost > 0 && !isKill ? [`${lost} of ${acknowledged} acknowledged writes are lost`] : []),
      ...(isBystanderTouched ? ['the bystander was touched'] : []),
      ...(whyNotBack !== '' && !isReported ? [whyNotBack] : []),
      ...(starts > 1 && fault !== 'crash-loop' ? [`it was started ${starts} times`] : []),
    ].map((text) => `${service}: ${text}`),
  );
  return [...ofServices, ...(isReported ? [] : residue.map((each) => `left behind: ${each}`))];
}
