// Detects instance types that cannot run the program bundle, which is built for this computer's operating system and
// CPU architecture. Such instances would be billed until the join timeout, so `launch` rejects them. `plan` only warns,
// because it may run on a different computer.

import { loadCloudType } from '../../../bootstrap/cloud-registry.ts';
import type { LaunchRequest } from '../../../bootstrap/launch-request.ts';
import type { Problem } from '../../base/errors.ts';

/** Values as in Node's `process`. */
export interface HostPlatform {
  readonly platform: string;
  readonly arch: string;
}

/** Providers write amd64 for Node's x64. */
const providerArchName = (arch: string): string => (arch === 'x64' ? 'amd64' : arch);

const unsupportedSystemProblem = (platform: string): Problem => ({
  code: 'QUILT_LAUNCH_ARCHITECTURE',
  message: `remote machines must run Linux, but the program that they would receive from this computer is for ${platform}`,
  hint: 'launch from a Linux computer, or from the container (bootstrap/Dockerfile)',
});
const architectureMismatchProblem = (cloud: string, type: string, instanceArch: string, localArch: string): Problem => ({
  code: 'QUILT_LAUNCH_ARCHITECTURE',
  message: `${cloud} ${type} has ${instanceArch} CPUs, but the program from this computer is for ${localArch}`,
  hint: `use ${localArch} instances, or launch from an ${instanceArch} computer`,
});

export async function checkInstancePlatforms(
  requests: readonly LaunchRequest[],
  { platform, arch }: HostPlatform = process,
): Promise<readonly Problem[]> {
  const localArch = providerArchName(arch);
  const found = new Map<string, Problem>();
  for (const { cloud, machineTypes } of requests) {
    const type = await loadCloudType(cloud);
    if (!type.ok || cloud === 'local') continue;
    if (platform !== 'linux') found.set(platform, unsupportedSystemProblem(platform));
    if (type.value.architectureOf === undefined) continue;
    for (const machineType of machineTypes) {
      const instanceArch = type.value.architectureOf(machineType);
      if (instanceArch !== localArch)
        found.set(`${cloud} ${machineType}`, architectureMismatchProblem(cloud, machineType, instanceArch, localArch));
    }
  }
  return [...found.values()];
}
