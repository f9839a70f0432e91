// The checks of `doctor --cloud openstack`: the credentials, the resources that a launch needs in the region, and the
// remaining quotas. All calls are read-only, because OpenStack has no dry run.

import type { CloudError, CloudFinding } from '../../cloud.ts';
import { findImage, findNetworks, listServers, type OpenStackContext } from './context.ts';
import { addressQuota, type NovaLimits, quotasOf } from './validate.ts';

export async function checkOpenStackRegion(context: OpenStackContext): Promise<readonly CloudFinding[]> {
  const { api, region, settings } = context;
  const session = await api.session();
  // All further checks would fail with the same error.
  if (!session.ok) return [failed('credentials', session.error)];
  const compute = await api.endpoint('compute');
  const opened: CloudFinding = { name: 'credentials', isOk: true, detail: `valid for project ${session.value.projectId}` };
  if (!compute.ok) return [opened, failed('region', compute.error)];
  const [machines, image, networks, limits] = await Promise.all([
    listServers(context, null),
    findImage(context, null),
    findNetworks(context),
    api.call<NovaLimits>({ service: 'compute', path: '/limits', action: 'get the quotas' }),
  ]);
  const addresses = settings.isClassic ? null : await addressQuota(context);
  return [
    opened,
    { name: 'region', isOk: true, detail: `${region}: ${compute.value}` },
    machines.ok
      ? { name: 'machines', isOk: true, detail: `${machines.value.length} launched by quilt-swarm` }
      : failed('machines', machines.error),
    image.ok ? { name: 'image', isOk: true, detail: image.value.name } : failed('image', image.error),
    networks.ok ? { name: 'network', isOk: true, detail: networks.value.chosen.join(', ') } : failed('network', networks.error),
    ...(limits.ok
      ? [...quotasOf(limits.value), ...(addresses === null ? [] : [addresses])].map(quotaFinding)
      : [failed('quotas', limits.error)]),
    { name: 'rights to launch', isOk: true, detail: 'not checked, because OpenStack has no dry run; read access works' }, // released wording
  ];
}

function quotaFinding({ what, used, limit }: { readonly what: string; readonly used: number; readonly limit: number }): CloudFinding {
  const isOk = limit < 0 || used < limit;
  const detail = limit < 0 ? `${used} are in use, with no limit` : `${used} of ${limit} are in use`;
  return {
    name: `quota of ${what}`,
    isOk,
    detail,
    ...(isOk ? {} : { remedy: 'request a higher quota from the provider, or choose another region' }),
  };
}

const failed = (name: string, { message, hint }: CloudError): CloudFinding => ({ name, isOk: false, detail: message, remedy: hint ?? '' });
