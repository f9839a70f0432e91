// The IAM permissions that the GCE provider needs, by API method, and the custom role that grants exactly those. A test
// compares the table with the methods actually called. Most of these permissions cannot be restricted by label, so the
// role is best granted in a dedicated project. Source: "Compute Engine roles and permissions" in Google's
// documentation.

export interface MethodPermissions {
  /** The method's name in Google's discovery document. */
  readonly method: string;
  readonly permissions: readonly string[];
  readonly why: string;
}

/** In a project-level role, this applies to every service account of the project. */
const ACT_AS = 'iam.serviceAccounts.actAs';

export const methodPermissions: readonly MethodPermissions[] = [
  {
    method: 'Instances.Insert',
    permissions: [
      'compute.disks.create',
      'compute.instances.create',
      'compute.instances.setLabels',
      'compute.instances.setMetadata',
      'compute.instances.setTags',
      'compute.subnetworks.use',
      'compute.subnetworks.useExternalIp',
      'compute.addresses.use',
      'compute.images.useReadOnly',
      'compute.instances.setServiceAccount',
      ACT_AS,
    ],
    why: 'creates an instance with its disk, labels, address and the configured service account',
  },
  { method: 'Instances.Get', permissions: ['compute.instances.get'], why: 'finds an instance after a lost response' },
  { method: 'Instances.AggregatedList', permissions: ['compute.instances.list'], why: 'lists the instances of a run' },
  {
    method: 'Instances.GetSerialPortOutput',
    permissions: ['compute.instances.getSerialPortOutput'],
    why: 'saves the boot logs of a failed launch',
  },
  { method: 'Instances.Delete', permissions: ['compute.instances.delete'], why: 'deletes instances' },
  {
    method: 'Firewalls.Insert',
    permissions: ['compute.firewalls.create', 'compute.networks.updatePolicy'],
    why: 'opens the mesh port',
  },
  { method: 'Firewalls.Get', permissions: ['compute.firewalls.get'], why: 'finds the rule of a run' },
  { method: 'Firewalls.List', permissions: ['compute.firewalls.list'], why: 'finds leaked firewall rules' },
  {
    method: 'Firewalls.Delete',
    permissions: ['compute.firewalls.delete', 'compute.networks.updatePolicy'],
    why: 'deletes the firewall rule',
  },
  { method: 'Addresses.Insert', permissions: ['compute.addresses.create'], why: 'reserves a static IP address per instance, if requested' },
  { method: 'Addresses.Get', permissions: ['compute.addresses.get'], why: 'reads a reserved address' },
  { method: 'Addresses.List', permissions: ['compute.addresses.list'], why: 'finds the addresses of a run, and the existing ones in --on' },
  { method: 'Addresses.Delete', permissions: ['compute.addresses.delete'], why: 'releases an address that a run reserved' },
  { method: 'ZoneOperations.Get', permissions: ['compute.zoneOperations.get'], why: 'waits for a zonal operation' },
  { method: 'RegionOperations.Get', permissions: ['compute.regionOperations.get'], why: 'waits for a regional operation' },
  { method: 'GlobalOperations.Get', permissions: ['compute.globalOperations.get'], why: 'waits for a global operation' },
  { method: 'Regions.Get', permissions: ['compute.regions.get'], why: 'checks the region and its quotas' },
  { method: 'MachineTypes.Get', permissions: ['compute.machineTypes.get'], why: 'validates the requested machine types' },
  { method: 'Networks.Get', permissions: ['compute.networks.get'], why: 'checks the network' },
  { method: 'Subnetworks.Get', permissions: ['compute.subnetworks.get'], why: 'finds the network if only a subnetwork is configured' },
  { method: 'Routes.List', permissions: ['compute.routes.list'], why: 'checks that instances can join the swarm' },
  { method: 'Routers.AggregatedList', permissions: ['compute.routers.list'], why: 'finds Cloud NAT and VPNs for that check' },
  { method: 'Projects.Get', permissions: ['compute.projects.get'], why: 'checks the project-wide quota' },
  { method: 'Images.GetFromFamily', permissions: ['compute.images.getFromFamily'], why: 'checks the image' },
  { method: 'Images.Get', permissions: ['compute.images.get'], why: 'checks an image that the operator names' },
];

const ACT_AS_NOTE = [
  '# Needed only with QUILT_GCE_SERVICE_ACCOUNT. Granting the Service Account User role on that one account instead',
  '# is narrower than this line, which applies to every service account of the project.',
];

/** Returns the role as YAML for `gcloud iam roles create quiltSwarm --project PROJECT --file FILE`. */
export function renderRole(): string {
  const permissions = [...new Set(methodPermissions.flatMap((row) => row.permissions))].sort();
  return [
    'title: quilt-swarm launcher',
    'description: minimum permissions that quilt-swarm needs to launch and delete instances',
    'stage: GA',
    'includedPermissions:',
    ...permissions.flatMap((permission) => [...(permission === ACT_AS ? ACT_AS_NOTE : []), `- ${permission}`]),
  ].join('\n');
}
