// Warns before a launch that can outlive its launcher, if its report cannot.

import type { CloudType } from '../../../bootstrap/cloud.ts';
import type { InstanceRequest } from '../../../bootstrap/launch-request.ts';

const WARNING =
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
  return keepsAllDisks || hasCommittee || artifacts !== undefined ? [] : [WARNING];
}
