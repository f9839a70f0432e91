// Determines the platforms for which a launch packs the program, and rejects an `arch=` that the instances do not have.

import { type Architecture, defaultArchitecture, HOST_PLATFORM, linuxPlatform, type Platform } from '../../../bootstrap/bundle/platform.ts';
import { loadCloudType } from '../../../bootstrap/cloud-registry.ts';
import type { FleetPart } from '../../../bootstrap/fleet-record.ts';
import type { LaunchRequest } from '../../../bootstrap/launch-request.ts';
import type { Problem } from '../../base/errors.ts';
import type { OpenClouds } from './clouds.ts';

export async function checkInstancePlatforms(requests: readonly LaunchRequest[]): Promise<readonly Problem[]> {
  const messages = new Set<string>();
  for (const { cloud, machineTypes, settings } of requests) {
    const arch = settings?.arch;
    const type = await loadCloudType(cloud);
    if (!type.ok || arch === undefined) continue;
    for (const machineType of machineTypes) {
      const actual: string = cloud === 'local' ? process.arch.replace('x64', 'amd64') : (type.value.architectureOf?.(machineType) ?? arch);
      if (actual !== arch) messages.add(`${cloud} ${machineType} has ${actual} CPUs, but the request has arch=${arch}`);
    }
  }
  const hint = 'leave out arch=, because the instance type determines the architecture';
  return [...messages].map((message) => ({ code: 'QUILT_LAUNCH_ARCHITECTURE', message, hint }));
}

type Clouds = Pick<OpenClouds, 'typeOf' | 'cloudOf'>;

async function architecturesOf(clouds: Clouds, { cloud, request }: FleetPart, host: Platform): Promise<readonly Architecture[]> {
  const { architectureOf, boot } = clouds.typeOf(cloud);
  if (request.arch !== undefined) return [request.arch];
  if (architectureOf !== undefined) return request.machineTypes.map(architectureOf);
  if (boot === 'container') return [defaultArchitecture(host)];
  // OpenStack's default images are for amd64, and a named one may have been chosen to match this computer.
  return (await clouds.cloudOf(cloud).hostArchitectures?.(request)) ?? ['amd64', defaultArchitecture(host)];
}

/** Fallback types count too, because the program is packed before any instance exists. */
export async function platformsOfLaunch(clouds: Clouds, parts: readonly FleetPart[], host = HOST_PLATFORM): Promise<Platform[]> {
  const platforms = await Promise.all(
    parts.map(async (part) => (part.cloud === 'local' ? [host] : (await architecturesOf(clouds, part, host)).map(linuxPlatform))),
  );
  return [...new Set(platforms.flat())];
}
