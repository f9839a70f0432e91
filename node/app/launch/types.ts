// Types for the flags of `launch` and for its state before it creates anything.

import type { Runtime } from '../../../bootstrap/bundle/platform.ts';
import type { Forwarding } from '../../../bootstrap/cloud.ts';
import type { ExitName } from '../../base/errors.ts';
import type { ArtifactsOptions } from '../../runtime/node-artifacts.ts';
import type { OutputsOptions } from '../../runtime/telemetry/node-outputs.ts';
import type { HostsFlag } from '../enrollment/host-list.ts';
import type { RemoteScouts } from '../enrollment/remote-scouts.ts';
import type { GateFlags } from '../history/gate-flags.ts';
import type { OpenConsole } from '../options/console-flags.ts';
import type { Extras } from '../options/extras.ts';
import type { RunFlags } from '../options/run-flags.ts';
import type { SwarmFlags } from '../options/swarm-options.ts';
import type { RunGate } from '../run/conclude-run.ts';
import type { DriveRunOptions } from '../run/drive-run.ts';
import type { PreparedRun } from '../run/prepare-run.ts';
import type { CapacityFlags } from './capacity.ts';
import type { CollectingClouds } from './clouds.ts';
import type { LaunchCost } from './cost.ts';
import type { LaunchedPlan } from './demand.ts';
import type { LaunchHost } from './host.ts';
import type { InstanceFlags } from './instance-mix.ts';
import type { LaunchLayout } from './layout.ts';

export interface RawLaunchFlags extends RunFlags, InstanceFlags, CapacityFlags, GateFlags, HostsFlag, SwarmFlags {
  readonly host?: LaunchHost;
  readonly meshPort?: number;
  readonly bundlePort?: number;
  readonly image?: string;
  readonly keepProgram?: boolean;
  readonly committee?: number;
  readonly seedOn: readonly string[];
  readonly joinWithin: number;
  readonly maxCost?: number;
  readonly yes?: boolean;
  readonly runFolder: string;
}

export interface LaunchFlags extends RawLaunchFlags {
  readonly meshPort: number;
  /** Behind a proxy, the one port on which the committee's cloud instances receive the program and then run their nodes. */
  readonly proxiedPort?: number | undefined;
  /** Set if some ssh hosts cannot connect to this machine. */
  readonly forwarding?: Forwarding | undefined;
}

/** A run whose load this process controls, as a search does. The seed then coordinates for the whole run. */
export interface ControlledRun {
  readonly prepared: PreparedRun;
  /** The highest load that the run may reach, for which the cost is confirmed. */
  readonly peak: LaunchedPlan;
  readonly drive: (init: DriveRunOptions) => Promise<ExitName>;
}

export interface LaunchContext extends LaunchLayout, Pick<LaunchCost, 'lifeMs' | 'committeeExtraMs'> {
  readonly runId: string;
  readonly prepared: PreparedRun;
  readonly clouds: CollectingClouds;
  readonly flags: LaunchFlags;
  /** The flags as they were typed, before defaults for the ports were filled in. */
  readonly rawFlags: RawLaunchFlags;
  readonly runFolder: string;
  readonly runtimes: readonly Runtime[];
  readonly extras: Extras;
  readonly gate: RunGate | undefined;
  readonly remoteScouts: RemoteScouts;
  /** Called unless the launch is known to have ended without load and without a report. */
  readonly keepRun: (how: { readonly isLatest: boolean }) => void;
  readonly openConsole: OpenConsole;
  readonly controlled: ControlledRun | undefined;
  readonly artifacts: ArtifactsOptions | undefined;
  readonly outputs: OutputsOptions | undefined;
}
