// The OpenStack calls that the provider makes, as Keystone access rules: the minimum for an application credential that
// launches instances. A test compares the table with the calls actually made.
//
// Such a credential cannot create others, whatever its rules, so self-deletion (self-delete.ts) needs a user login or
// an unrestricted credential. Source: "Application Credentials" in Keystone's API reference.

export interface AccessRule {
  readonly service: 'compute' | 'network' | 'image';
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** Path relative to the service's versioned endpoint. {name} matches one segment. */
  readonly path: string;
  readonly why: string;
}

/**
 * Returns the path as written in a rule. Services match the full path, and its prefix varies by provider (/v2.1,
 * /compute/v2.1, /v2.1/PROJECT), so `**` matches any prefix.
 */
export const accessRulePath = (path: string): string => `/**${path}`;

export const accessRules: readonly AccessRule[] = [
  { service: 'compute', method: 'POST', path: '/servers', why: 'launches instances' },
  { service: 'compute', method: 'GET', path: '/servers/detail', why: 'lists the instances of a run' },
  { service: 'compute', method: 'GET', path: '/servers/{id}', why: 'reads why an instance was not scheduled' },
  { service: 'compute', method: 'DELETE', path: '/servers/{id}', why: 'deletes instances' },
  { service: 'compute', method: 'GET', path: '/flavors/detail', why: 'finds the requested flavors' },
  { service: 'compute', method: 'GET', path: '/os-availability-zone', why: 'validates the requested zones' },
  { service: 'compute', method: 'GET', path: '/limits', why: 'checks the quotas' },
  { service: 'image', method: 'GET', path: '/images', why: 'finds the image by its name' },
  { service: 'network', method: 'GET', path: '/networks', why: 'finds the network' },
  { service: 'network', method: 'GET', path: '/security-groups', why: 'finds the group of a run' },
  { service: 'network', method: 'POST', path: '/security-groups', why: 'one group for each run' },
  { service: 'network', method: 'POST', path: '/security-group-rules', why: 'opens the mesh port' },
  { service: 'network', method: 'DELETE', path: '/security-groups/{id}', why: 'deletes the security group' },
  { service: 'network', method: 'GET', path: '/floatingips', why: 'finds the addresses of a run, and the existing ones in --on' },
  { service: 'network', method: 'POST', path: '/floatingips', why: 'allocates a floating IP per instance, if requested' },
  { service: 'network', method: 'PUT', path: '/floatingips/{id}', why: 'associates a floating IP' },
  { service: 'network', method: 'DELETE', path: '/floatingips/{id}', why: 'releases a floating IP that a run allocated' },
  { service: 'network', method: 'GET', path: '/ports', why: 'finds the router of the network, and the port for a floating IP' },
  { service: 'network', method: 'GET', path: '/quotas/{project}/details.json', why: 'checks the quotas' },
  { service: 'image', method: 'GET', path: '/images/{id}', why: 'finds the image by its ID' },
];

/** For `openstack application credential create --access-rules FILE`; the role is `member` of the project. */
export const renderAccessRules = (): string =>
  JSON.stringify(
    accessRules.map(({ service, method, path }) => ({ service, method, path: accessRulePath(path) })),
    null,
    1,
  );
