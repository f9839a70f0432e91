// The checks of `doctor --cloud openstack`: the credentials, the resources that a launch needs in the region, and the
// remaining quotas. All calls are read-only, because OpenStack has no dry run.

import type { CloudFinding } from '../../cloud.ts';
import { failedFinding } from '../../cloud.ts';
import { findImage, findNetworks, listServers, type OpenStackContext } from './context.ts';
import type { OpenStackQuota } from './validate.ts';
import { addressQuota, type NovaLimits, quotasOf } from './validate.ts';

export async function checkOpenStackRegion(context: OpenStackContext): Promise<readonly CloudFinding[]> {
  const { api, region, settings } = context;
  const session = await api.session();
  // All further checks would fail with the same error.
  if (!session.ok) return [failedFinding('credentials', session.error)];
  const compute = await api.endpoint('compute');
  const credentialsFinding: CloudFinding = { name: 'credentials', isOk: true, detail: `valid for project ${session.value.projectId}` };
  if (!compute.ok) return [credentialsFinding, failedFinding('region', compute.error)];
  const [servers, image, networks, limits] = await Promise.all([
    listServers(context, null),
    findImage(context, null),
    findNetworks(context),
    api.call<NovaLimits>({ service: 'compute', path: '/limits', action: 'get the quotas' }),
  ]);
  const addresses = settings.isClassic ? null : await addressQuota(context);
  return [
    credentialsFinding,
    { name: 'region', isOk: true, detail: `${region}: ${compute.value}` },
    servers.ok
      ? { name: 'machines', isOk: true, detail: `${servers.value.length} launched by quilt-swarm` }
      : failedFinding('machines', servers.error),
    image.ok ? { name: 'image', isOk: true, detail: image.value.name } : failedFinding('image', image.error),
    networks.ok ? { name: 'network', isOk: true, detail: networks.value.chosen.join(', ') } : failedFinding('network', networks.error),
    ...(limits.ok
      ? [...quotasOf(limits.value), ...(addresses === null ? [] : [addresses])].map(quotaFinding)
      : [failedFinding('quotas', limits.error)]),
    { name: 'rights to launch', isOk: true, detail: 'not checked, because OpenStack has no dry run; read access works' },
  ];
}

function quotaFinding({ resource, used, limit }: OpenStackQuota): CloudFinding {
  const isOk = limit < 0 || used < limit;
  const detail = limit < 0 ? `${used} are in use, with no limit` : `${used} of ${limit} are in use`;
  return {
    name: `quota of ${resource}`,
    isOk,
    detail,
    ...(isOk ? {} : { remedy: 'request a higher quota from the provider, or choose another region' }),
  };
}
