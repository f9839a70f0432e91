// Renders the permissions that each cloud provider declares for its API calls.

import { loadCloudType } from '../../bootstrap/cloud-registry.ts';
import { fenced, type Page } from './markdown.ts';

const INTRODUCTION = [
  `These are the minimum permissions that [\`launch\`](../operate/cloud.md) needs at each provider: an IAM policy for AWS, a custom role for
  GCE, access rules for an OpenStack application credential, and a Role for [Kubernetes](../operate/kubernetes.md).
  \`quilt-swarm doctor --cloud NAME --permissions\` prints the same text.`,
  `Your credentials are never sent to an instance. An instance receives the ticket, and ends by its provider's own mechanism: power-off on
  AWS, the maximum run duration on GCE, a shutdown timer on every machine, and the deadline of its Job in Kubernetes.`,
  `A committee needs no additional permissions, except for \`pods/portforward\` when the launcher runs outside its Kubernetes cluster. At a
  cloud, it gets a second security group or firewall rule in each of its regions, with a name that ends in \`-committee\`. Larger disks are
  requested together with their instances.`,
  `[Existing addresses](../operate/company-networks.md#use-existing-addresses) need no additional permissions, and none to allocate or release
  addresses. On AWS, the policy allows releasing only those that have a run's tag.`,
  'Uploads of artifacts to S3, and volumes with a customer-managed key, need [further policies](../operate/cloud.md).',
  'The permissions for some checks and for boot logs are [optional](../operate/launch-checks.md#optional-permissions).',
];

async function providerBlocks(name: string): Promise<string[]> {
  const provider = await loadCloudType(name);
  if (!provider.ok) throw new Error(`the cloud provider ${name} cannot be loaded`);
  const permissions = provider.value.minimumPermissions?.() ?? '';
  return [`## ${name}`, `${provider.value.summary}.`, fenced(/^[{[]/.test(permissions) ? 'json' : 'yaml', permissions)];
}

export async function cloudPermissionsPage(): Promise<Page> {
  const providers = await Promise.all(['aws', 'gce', 'openstack', 'k8s'].map(providerBlocks));
  const blocks = [...INTRODUCTION, ...providers.flat()];
  return { path: 'cloud-permissions.md', title: 'Cloud permissions', summary: 'What `launch` needs at each provider.', blocks };
}
