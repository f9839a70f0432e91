// Cloud instances can write to a bucket only through a role of their provider. A missing role must be reported before
// they are launched.

import { expect, it } from 'vitest';
import type { Cloud, CloudType } from '../../../../bootstrap/cloud.ts';
import { missingRoles } from '../../../../node/app/launch/artifact-role.ts';

const NO_ROLE = { code: 'QUILT_AWS_ROLE', message: 'no role' } as const;
const requested: string[] = [];
const clouds: Readonly<Record<string, { boot: CloudType['boot']; checkRole?: Cloud['checkRole'] }>> = {
  aws: {
    boot: 'cloud-init',
    async checkRole(region) {
      requested.push(region);
      return region === 'us-east-1' ? [NO_ROLE] : [];
    },
  },
  gce: { boot: 'cloud-init' },
  ssh: { boot: 'script' },
};
const open = { typeOf: (name: string) => clouds[name] as CloudType, cloudOf: (name: string) => clouds[name] as unknown as Cloud };
const locations = ['aws:us-east-1', 'aws:us-east-1', 'aws:eu-central-1', 'gce:europe-west1', 'gce:us-east1', 'ssh:here'].map((location) => {
  const [cloud = '', region = ''] = location.split(':');
  return { cloud, region };
});

it('rejects instances without a role, and notes providers that do not support roles', async () => {
  const { problems, notes } = await missingRoles(open, locations, { artifacts: 's3://bucket/runs' });
  expect(problems).toEqual([NO_ROLE]);
  expect(requested).toEqual(['us-east-1', 'eu-central-1']);
  expect(notes).toEqual([expect.stringMatching(/^gce: .*s3:\/\/bucket\/runs/)]);
});

it.each([[{}], [{ artifacts: 'dir:evidence' }], [{ artifacts: 's3://bucket', image: 'ami-with-credentials' }]])(
  'skips the check with %j',
  async (flags) => {
    expect(await missingRoles(open, locations, flags)).toEqual({ problems: [], notes: [] });
  },
);
