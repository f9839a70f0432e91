// Generates docs/cloud-permissions.md from the providers' permission tables, so that the page lists exactly what the code
// uses. `vitest -u` rewrites the page.

import { expect, it } from 'vitest';
import type { CloudType } from '../../bootstrap/cloud.ts';
import { loadCloudType } from '../../bootstrap/cloud-registry.ts';

const HEADER = `# Cloud permissions

This page lists the minimum permissions that [\`launch\`](operate/cloud.md) needs at each provider: an IAM policy for AWS, a custom role for GCE,
access rules for an OpenStack application credential, and a Role for [Kubernetes](operate/kubernetes.md).
\`quilt-swarm doctor --cloud NAME --permissions\` prints the same text. A test
generates this page from the API calls that the code declares, so do not edit it by hand.

Your credentials are never sent to an instance. An instance receives the ticket, and ends by its provider's own mechanism: power-off on
AWS, the maximum run duration on GCE, a shutdown timer on every machine, and the deadline of its Job in Kubernetes.

A committee needs no additional permissions, except for \`pods/portforward\` when the launcher runs outside its Kubernetes cluster. At a
cloud, it gets a second security group or firewall rule in each of its regions, with a name that ends in \`-committee\`.
Larger disks are requested together with their instances.

[Uploading artifacts to S3](operate/cloud.md#upload-artifacts-to-s3) and [volumes with a customer-managed key](operate/cloud.md#aws-launch-templates)
need further policies.
`;

it('the permissions page matches what the providers declare', async () => {
  const sections: string[] = [];
  for (const name of ['aws', 'gce', 'openstack', 'k8s']) {
    const type = await loadCloudType(name);
    if (!type.ok) throw new Error(name);
    sections.push(sectionOf(type.value));
  }
  await expect(`${HEADER}\n${sections.join('\n')}`).toMatchFileSnapshot('../../docs/cloud-permissions.md');
});

function sectionOf({ name, summary, minimumPermissions }: CloudType): string {
  const text = minimumPermissions?.() ?? '';
  const language = /^[{[]/.test(text) ? 'json' : 'yaml';
  return `## ${name}\n\n${summary}.\n\n\`\`\`${language}\n${text}\n\`\`\`\n`;
}
