// Builds the launch requests for a swarm in the boot lab, with the launcher's own code: it packs and serves the
// program, and renders the user data for each `--on`. The caller submits the requests.

import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { HOST_PLATFORM } from '../../../bootstrap/bundle/platform.ts';
import { type ProgramBundle, packProgram } from '../../../bootstrap/bundle/program-bundle.ts';
import { obtainRuntimes } from '../../../bootstrap/bundle/runtime.ts';
import { type BundleServer, serveBundle } from '../../../bootstrap/bundle/server.ts';
import type { CloudType } from '../../../bootstrap/cloud.ts';
import { loadCloudType } from '../../../bootstrap/cloud-registry.ts';
import type { FleetPart } from '../../../bootstrap/fleet-record.ts';
import { parseLaunchRequests } from '../../../bootstrap/launch-request.ts';
import { makeRunId } from '../../../node/app/control/operator.ts';
import { fleetPartsOf } from '../../../node/app/launch/requests.ts';
import type { Result } from '../../../node/base/errors.ts';

export interface LabServedProgram {
  readonly bundle: ProgramBundle;
  readonly server: BundleServer;
}

export interface LabRequestsInit extends LabServedProgram {
  /** Values of `--on`. */
  readonly on: readonly string[];
  readonly ticket: string;
  /** The address at which machines reach this process. */
  readonly host: string;
  readonly lifeMs: number;
}

function unwrap<T>(result: Result<T>): T {
  if (!result.ok) throw new Error(JSON.stringify(result.problems));
  return result.value;
}

/** `distFolder` is the output of `npm run build`. The archive is written to `folder`. */
export async function serveLabProgram(distFolder: string, folder: string, host: string, machines: number): Promise<LabServedProgram> {
  const outPath = join(folder, 'program.tar.gz');
  const runtimes = unwrap(await obtainRuntimes([HOST_PLATFORM], () => {}));
  const bundle = unwrap(await packProgram({ distFolder, runtimes, extras: [], outPath }));
  const token = randomBytes(16).toString('hex');
  return { bundle, server: unwrap(await serveBundle({ bundle, host, port: 0, token, machines })) };
}

export async function labLaunchRequests({
  on,
  ticket,
  host,
  lifeMs: lifetimeMs,
  bundle,
  server,
}: LabRequestsInit): Promise<readonly FleetPart[]> {
  const requests = unwrap(parseLaunchRequests(on)).map((request) => ({ ...request, isSeed: false }));
  const types = new Map<string, CloudType>();
  for (const { cloud } of requests) types.set(cloud, unwrap(await loadCloudType(cloud)));
  const typeOf = (name: string): CloudType => types.get(name) as CloudType;
  const context = {
    clouds: { typeOf },
    runId: makeRunId(),
    flags: { meshPort: 4001 },
    lifeMs: lifetimeMs,
    sha256: bundle.sha256,
    extraJoinArgs: [],
  };
  return unwrap(fleetPartsOf({ ...context, requests, ticket, paths: server, originsOf: () => [`http://${host}:${server.port}`] }));
}
