// Builds the login and settings of a region from environment variables. `openstack` reads the standard OS_* variables
// ("Authentication", docs.openstack.org/python-openstackclient).
//
// `rackspace` covers two clouds, distinguished by region, which both use RACKSPACE_USERNAME and RACKSPACE_API_KEY.
// OpenStack Flex (sjc3, dfw3, ...) has a Keystone v3 endpoint per region and takes the API key as the password. The
// classic cloud (ORD, DFW, IAD, LON, SYD, HKG) has identity v2.0 and Nova v2, without Neutron, zones or application
// credentials.

import { fail, ok, type Problem, type Result } from '../../../node/base/errors.ts';
import { trustCaFile } from '../../../node/protocols/tls/process-cas.ts';
import type { CloudComponents } from '../../cloud.ts';
import { withNamedCloud } from './clouds-yaml.ts';
import type { KeystoneLogin } from './identity.ts';

export interface OpenStackSettings {
  readonly login: KeystoneLogin;
  /** Endpoint interface in the catalog: 'public' or 'internal'. */
  readonly interface: string;
  /**
   * True for Rackspace's classic cloud, where each instance has a public address and there are no security groups,
   * floating IPs or zones.
   */
  readonly isClassic: boolean;
  /** True for Rackspace's OpenStack Flex, whose external network accepts only routers and floating IPs. */
  readonly isFlex?: boolean;
  /** Names or IDs. Null selects the project's network if it has exactly one. */
  readonly networks: readonly string[] | null;
  readonly floatingNetwork: string | null;
  readonly image: string | null;
  /** Additional CA certificates for instances, or empty. */
  readonly caCertificates: string;
}

export type SettingsForRegion = (region: string) => Result<OpenStackSettings>;

type Environment = CloudComponents['environment'];

const FLEX_DOMAIN = 'rackspace_cloud_domain';
const FLEX_HOST = /^keystone\.api\.\w+\.rackspacecloud\.com$/;
const CLASSIC_URL = 'https://identity.api.rackspacecloud.com/v2.0';
const FLEX_REGION = /^[a-z]{3}\d$/i;
export const CLASSIC_REGIONS: readonly string[] = ['ORD', 'DFW', 'IAD', 'LON', 'SYD', 'HKG'];

const isUrl = (text: string): boolean => /^https?:$/.test(URL.parse(text)?.protocol ?? '');
const v3Url = (url: string): string => `${url.replace(/\/+$/, '').replace(/\/v3$/, '')}/v3`;

function resourceSettings(environment: Environment): Pick<OpenStackSettings, 'interface' | 'networks' | 'floatingNetwork' | 'image'> {
  // python-openstackclient accepts both variables, and values with or without the URL suffix.
  const endpointInterface = (environment('OS_INTERFACE') ?? environment('OS_ENDPOINT_TYPE') ?? 'public').replace(/URL$/, '');
  const networks = environment('QUILT_OS_NETWORK');
  return {
    interface: endpointInterface,
    networks: networks === undefined ? null : networks.split(',').map((name) => name.trim()),
    floatingNetwork: environment('QUILT_OS_FLOATING_NETWORK') ?? null,
    image: environment('QUILT_OS_IMAGE') ?? null,
  };
}

const credentialsProblem = (message: string, hint: string): Problem => ({ code: 'QUILT_OS_CREDENTIALS', message, hint });

const PASSWORD_HINT =
  'set OS_CLOUD to a name in clouds.yaml; or set OS_AUTH_URL, OS_USERNAME, OS_PASSWORD, OS_PROJECT_NAME, OS_USER_DOMAIN_NAME and OS_PROJECT_DOMAIN_NAME (the openrc file of the provider sets them), or OS_APPLICATION_CREDENTIAL_ID and _SECRET';

/** Prefers the domain ID, then the name, then Keystone's default domain. */
const domainOf = (environment: Environment, owner: 'USER' | 'PROJECT') => {
  const id = environment(`OS_${owner}_DOMAIN_ID`);
  const name = environment(`OS_${owner}_DOMAIN_NAME`);
  return id !== undefined ? { id } : name !== undefined ? { name } : { id: environment('OS_DEFAULT_DOMAIN') ?? 'default' };
};

/** Whether the OS_* variables or clouds.yaml log in to Rackspace Flex. An application credential names no domain. */
export function hasFlexLogin(baseEnvironment: Environment): boolean {
  const withCloud = withNamedCloud(baseEnvironment);
  if (!withCloud.ok) return false;
  const host = URL.parse(withCloud.value('OS_AUTH_URL') ?? '')?.hostname ?? '';
  return FLEX_HOST.test(host) || withCloud.value('OS_USER_DOMAIN_NAME') === FLEX_DOMAIN;
}

/** The settings are the same in all regions. Fails with QUILT_OS_CREDENTIALS. */
export function openstackSettings(baseEnvironment: Environment): Result<SettingsForRegion> {
  const withCloud = withNamedCloud(baseEnvironment);
  if (!withCloud.ok) return withCloud;
  const environment = withCloud.value;
  const url = environment('OS_AUTH_URL') ?? '';
  if (!isUrl(url))
    return fail(credentialsProblem(url === '' ? 'OS_AUTH_URL is not set' : `OS_AUTH_URL is not a valid URL: '${url}'`, PASSWORD_HINT));
  if (/\/v2\.0\/?$/.test(url))
    return fail(credentialsProblem(`OS_AUTH_URL points to identity v2.0: '${url}'`, "use the provider's v3 URL"));
  const body = buildAuth(environment);
  if (!body.ok) return body;
  const caCertificates = trustCaCertificate(environment);
  if (!caCertificates.ok) return caCertificates;
  const { isApplicationCredential, ...auth } = body.value;
  const login: KeystoneLogin = { form: 'v3', url: v3Url(url), body: { auth }, canDelegate: !isApplicationCredential };
  const isFlex = hasFlexLogin(baseEnvironment);
  return ok(() => ok({ login, isClassic: false, isFlex, caCertificates: caCertificates.value, ...resourceSettings(environment) }));
}

interface Auth {
  readonly identity: unknown;
  readonly scope?: unknown;
  readonly isApplicationCredential: boolean;
}

function buildAuth(environment: Environment): Result<Auth> {
  const [id, secret, name] = ['ID', 'SECRET', 'NAME'].map((part) => environment(`OS_APPLICATION_CREDENTIAL_${part}`));
  const userId = environment('OS_USER_ID');
  const userName = environment('OS_USERNAME');
  const user = userId !== undefined ? { id: userId } : { name: userName, domain: domainOf(environment, 'USER') };
  if (id !== undefined || name !== undefined) {
    if (secret === undefined) return fail(credentialsProblem('OS_APPLICATION_CREDENTIAL_SECRET is not set', PASSWORD_HINT));
    // An ID is globally unique, whereas a name needs its user.
    const credential = id !== undefined ? { id, secret } : { name, secret, user };
    return ok({ identity: { methods: ['application_credential'], application_credential: credential }, isApplicationCredential: true });
  }
  const password = environment('OS_PASSWORD');
  const projectId = environment('OS_PROJECT_ID');
  const projectName = environment('OS_PROJECT_NAME');
  const missing = [
    ...(userId === undefined && userName === undefined ? ['OS_USERNAME'] : []),
    ...(password === undefined ? ['OS_PASSWORD'] : []),
    ...(projectId === undefined && projectName === undefined ? ['OS_PROJECT_NAME'] : []),
  ];
  if (missing.length > 0) return fail(credentialsProblem(`${missing.join(', ')} not set`, PASSWORD_HINT));
  const project = projectId !== undefined ? { id: projectId } : { name: projectName, domain: domainOf(environment, 'PROJECT') };
  return ok({ identity: passwordIdentity({ ...user, password }), scope: { project }, isApplicationCredential: false });
}

const passwordIdentity = (user: unknown) => ({ methods: ['password'], password: { user } });

/** The settings depend on the region, because the two clouds differ. Fails with QUILT_OS_CREDENTIALS. */
export function rackspaceSettings(environment: Environment): Result<SettingsForRegion> {
  const name = environment('RACKSPACE_USERNAME');
  const apiKey = environment('RACKSPACE_API_KEY');
  if (name === undefined || apiKey === undefined)
    return fail(
      credentialsProblem(
        `${name === undefined ? 'RACKSPACE_USERNAME' : 'RACKSPACE_API_KEY'} is not set`,
        'the user name and API key are in the control panel, under account settings',
      ),
    );
  const classicUrl = (environment('RACKSPACE_IDENTITY_URL') ?? CLASSIC_URL).replace(/\/+$/, '');
  const body = { auth: { 'RAX-KSKEY:apiKeyCredentials': { username: name, apiKey } } };
  const classic: OpenStackSettings = {
    login: { form: 'rackspace-v2', url: classicUrl, body, canDelegate: false },
    isClassic: true,
    caCertificates: '',
    ...resourceSettings(environment),
  };
  return ok((region) => {
    if (CLASSIC_REGIONS.includes(region.toUpperCase())) return ok(classic);
    if (!FLEX_REGION.test(region))
      return fail({
        code: 'QUILT_OS_NOT_FOUND',
        message: `rackspace: '${region}' is not a valid region`,
        hint: `use one of ${CLASSIC_REGIONS.join(', ')}, or an OpenStack Flex region such as sjc3 or dfw3`,
      });
    const projectName = environment('RACKSPACE_PROJECT_NAME') ?? environment('OS_PROJECT_NAME');
    if (projectName === undefined)
      return fail(
        credentialsProblem(
          'RACKSPACE_PROJECT_NAME is not set',
          'OpenStack Flex regions require a project; find its name in the Flex console',
        ),
      );
    const template = environment('RACKSPACE_FLEX_URL') ?? 'https://keystone.api.{region}.rackspacecloud.com/v3';
    const domain = { name: FLEX_DOMAIN };
    const auth = { identity: passwordIdentity({ name, domain, password: apiKey }), scope: { project: { name: projectName, domain } } };
    const url = v3Url(template.replace('{region}', region.toLowerCase()));
    return ok({
      login: { form: 'v3', url, body: { auth }, canDelegate: true },
      isClassic: false,
      isFlex: true,
      caCertificates: '',
      ...resourceSettings(environment),
    });
  });
}

/** User data is limited. A longer file is the system's CA bundle, which instances already have. */
const USER_DATA_PEM_CHARS_MAX = 6_000;

/**
 * Trusts the CA in OS_CACERT for the whole process, because fetch has no per-call list. Returns the certificates that instances
 * need in order to delete themselves, or an empty string. Fails with QUILT_OS_CREDENTIALS.
 */
function trustCaCertificate(environment: CloudComponents['environment']): Result<string> {
  const path = environment('OS_CACERT') ?? '';
  if (path === '') return ok('');
  const hint = 'it must be the PEM file of the CA that signed the provider’s certificate';
  try {
    const pem = trustCaFile(path).join('\n');
    return ok(pem.length > USER_DATA_PEM_CHARS_MAX ? '' : pem);
  } catch (error) {
    return fail(credentialsProblem(`OS_CACERT: ${path} cannot be read: ${(error as Error).message}`, hint));
  }
}
