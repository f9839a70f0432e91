// Checks before a launch that cloud instances can write to the --artifacts bucket. They receive no keys, so they need
// an IAM role; without one, their artifacts would be lost when they terminate.

import type { Problem } from '../../base/errors.ts';
import type { OpenClouds } from './clouds.ts';

export interface ArtifactRoleFlags {
  readonly artifacts?: string;
  /** A custom image may contain its own credentials. */
  readonly image?: string;
}

interface CloudRegion {
  readonly cloud: string;
  readonly region: string;
}

export interface MissingRoles {
  /** For providers that support a role, where none is configured. */
  readonly problems: readonly Problem[];
  /** For providers without such roles. The user may want to run without their artifacts. */
  readonly notes: readonly string[];
}

export async function missingRoles(
  clouds: Pick<OpenClouds, 'typeOf' | 'cloudOf'>,
  regions: readonly CloudRegion[],
  { artifacts, image }: ArtifactRoleFlags,
): Promise<MissingRoles> {
  if (artifacts === undefined || !artifacts.startsWith('s3:') || image !== undefined) return { problems: [], notes: [] };
  // Existing hosts may already have credentials.
  const provisioned = regions.filter(({ cloud }) => clouds.typeOf(cloud).boot !== 'script');
  const unique = [...new Map(provisioned.map(({ cloud, region }) => [`${cloud}:${region}`, { cloud, region }])).values()];
  const found = await Promise.all(unique.map(async ({ cloud, region }) => (await clouds.cloudOf(cloud).checkRole?.(region)) ?? []));
  const cloudsWithoutRoles = unique.filter(({ cloud }) => clouds.cloudOf(cloud).checkRole === undefined).map(({ cloud }) => cloud);
  return {
    problems: [...new Map(found.flat().map((problem) => [problem.message, problem])).values()],
    notes: [...new Set(cloudsWithoutRoles)].map(
      (cloud) =>
        `${cloud}: instances have no role for ${artifacts}, so their logs and captures are lost when they terminate; the report is not affected`,
    ),
  };
}
