// Checks before a launch that its results can outlast its instances. They receive no keys, so they need an IAM role to
// write to the --artifacts bucket. A run that can outlive its launcher also needs a place for its report.

import type { CloudType } from '../../../bootstrap/cloud.ts';
import type { FleetRegion } from '../../../bootstrap/fleet-record.ts';
import type { InstanceRequest } from '../../../bootstrap/launch-request.ts';
import type { Problem } from '../../base/errors.ts';
import type { OpenClouds } from './clouds.ts';

export interface ArtifactRoleFlags {
  readonly artifacts?: string;
  /** A custom image may contain its own credentials. */
  readonly image?: string;
}

export interface MissingRoles {
  /** For providers that support a role, where none is configured. */
  readonly problems: readonly Problem[];
  /** For providers without such roles. The user may want to run without their artifacts. */
  readonly notes: readonly string[];
}

export async function missingRoles(
  clouds: Pick<OpenClouds, 'typeOf' | 'cloudOf'>,
  regions: readonly FleetRegion[],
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

const REPORT_LOSS_WARNING =
  'warning: if this machine is asleep or offline when the run ends, the instances take its report with them, and only a partial ' +
  'one remains; keep it with --artifacts s3://BUCKET/PREFIX, or for ten minutes with --committee 3';

/** A host that keeps its disk does not suffice among cloud instances, because only voters store the report. */
export function reportLossWarnings(
  clouds: { typeOf(name: string): Pick<CloudType, 'keepsDisks'> },
  requests: readonly Pick<InstanceRequest, 'cloud' | 'isCommittee'>[],
  { artifacts }: { readonly artifacts?: string },
): string[] {
  const keepsAllDisks = requests.every(({ cloud }) => clouds.typeOf(cloud).keepsDisks === true);
  const hasCommittee = requests.some(({ isCommittee }) => isCommittee);
  return keepsAllDisks || hasCommittee || artifacts !== undefined ? [] : [REPORT_LOSS_WARNING];
}
