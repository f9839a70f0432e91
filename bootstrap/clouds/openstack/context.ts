// The context of one OpenStack region (API client and settings), and lookups within it: the servers of a run, flavors,
// images, networks and the floating IP network. Names are not unique in OpenStack, so the newest matching image is
// used, and the operator must choose among several networks. Servers without quilt-swarm's tags are ignored.

import type { CloudComponents, CloudLaunchRequest, Instance } from '../../cloud.ts';
import { TAG_KEYS } from '../../cloud.ts';
import { allocatesAddresses } from '../../existing-addresses.ts';
import type { OpenStackApi } from './api.ts';
import { openStackError } from './errors.ts';
import type { OpenStackResult } from './identity.ts';
import type { OpenStackSettings } from './profiles.ts';
import { instanceFromNova, isDeleting, type LaunchResources, type NovaServer } from './server.ts';

export interface OpenStackContext {
  readonly api: OpenStackApi;
  readonly provider: string;
  readonly region: string;
  readonly settings: OpenStackSettings;
  readonly components: CloudComponents;
}

export interface ListedServer {
  readonly id: string;
  readonly name: string;
  readonly instance: Instance;
  readonly status: string;
  readonly isDeleting: boolean;
}

/** Also filters locally, because a Nova that does not support the metadata filter returns all servers. */
export async function listServers(
  { api, region }: OpenStackContext,
  runId: string | null,
): Promise<OpenStackResult<readonly ListedServer[]>> {
  const query: Record<string, string> = runId === null ? {} : { metadata: JSON.stringify({ [TAG_KEYS.run]: runId }) };
  const rows = await api.list<NovaServer>(
    { service: 'compute', path: '/servers/detail', query, action: `list instances in ${region}` },
    'servers',
  );
  if (!rows.ok) return rows;
  const servers: ListedServer[] = [];
  for (const row of rows.value) {
    const instance = instanceFromNova(row, region);
    if (instance === null || (runId ?? instance.runId) !== instance.runId) continue;
    const { name = '', status = '' } = row;
    servers.push({ id: instance.id, name, instance, status, isDeleting: isDeleting(row) });
  }
  return { ok: true, value: servers };
}

export interface Flavor {
  readonly id: string;
  readonly name: string;
  readonly vcpus: number;
  readonly ramMb: number;
  readonly diskGb: number;
}

interface FlavorRow {
  readonly id?: string;
  readonly name?: string;
  readonly vcpus?: number;
  readonly ram?: number;
  readonly disk?: number;
}

/** Returns the flavors by ID and by name. An ID wins over a name, and of two flavors with one name the first does. */
export async function findFlavors({ api, region }: OpenStackContext): Promise<OpenStackResult<ReadonlyMap<string, Flavor>>> {
  const rows = await api.list<FlavorRow>({ service: 'compute', path: '/flavors/detail', action: `list flavors in ${region}` }, 'flavors');
  if (!rows.ok) return rows;
  const all = rows.value.map(({ id = '', name = '', vcpus = 0, ram = 0, disk = 0 }) => ({ id, name, vcpus, ramMb: ram, diskGb: disk }));
  const byIdOrName = new Map([...all.map((each) => [each.name, each] as const).reverse(), ...all.map((each) => [each.id, each] as const)]);
  return { ok: true, value: byIdOrName };
}

interface ImageRow {
  readonly id?: string;
  readonly name?: string;
  readonly min_disk?: number;
  /** Disk size in bytes, or null if Glance has not inspected the image. */
  readonly virtual_size?: number | null;
  /** File size in bytes. */
  readonly size?: number | null;
  readonly created_at?: string;
  readonly architecture?: string;
}

export interface GlanceImage {
  readonly id: string;
  readonly name: string;
  readonly minDiskGb: number;
}

const UUID = /^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$/i;
/** Name patterns of images with cloud-init, in order of preference. Image names vary by provider. */
const DEFAULT_IMAGES = [/ubuntu.*24\.04/i, /debian.*\b1[2-9]\b/i, /ubuntu.*22\.04/i, /noble|bookworm|trixie/i];
const ARM_IMAGE = /arm64|aarch64/i;
const UNSUITABLE_IMAGE = /kubernetes|minimal|gpu|nvidia|windows/i;

export async function findImage(
  { api, provider, settings }: OpenStackContext,
  requested: string | null,
  arch: CloudLaunchRequest['arch'] = 'amd64',
): Promise<OpenStackResult<GlanceImage>> {
  const wanted = requested ?? settings.image;
  const byName: Record<string, string> = wanted === null ? {} : { name: wanted };
  const query = { ...byName, status: 'active' };
  const isId = wanted !== null && UUID.test(wanted);
  const action = `find the image ${wanted ?? 'for Debian or Ubuntu'}`;
  if (isId) {
    const row = await api.call<ImageRow>({ service: 'image', path: `/images/${wanted}`, action });
    return row.ok ? { ok: true, value: imageOf(row.value) } : row;
  }
  const rows = await api.list<ImageRow>({ service: 'image', path: '/images', query, action }, 'images');
  if (!rows.ok) return rows;
  const newestFirst = [...rows.value].sort((one, other) => (other.created_at ?? '').localeCompare(one.created_at ?? ''));
  const isSuitable = ({ name = '', architecture = '' }: ImageRow): boolean =>
    !UNSUITABLE_IMAGE.test(name) && ARM_IMAGE.test(`${name} ${architecture}`) === (arch === 'arm64');
  const usable = newestFirst.filter((row) => wanted !== null || isSuitable(row));
  const found =
    wanted !== null
      ? usable[0]
      : DEFAULT_IMAGES.map((pattern) => usable.find(({ name = '' }) => pattern.test(name))).find((each) => each !== undefined);
  if (found !== undefined) return { ok: true, value: imageOf(found) };
  const candidates = [...new Set(newestFirst.map(({ name = '' }) => name))].slice(0, 10).join(', ');
  const message = wanted === null ? `found no current Debian or Ubuntu image for ${arch}` : `no image '${wanted}'`;
  const hint = `specify an image with cloud-init in --image or QUILT_OS_IMAGE${candidates === '' ? '' : `; available: ${candidates}`}`;
  return { ok: false, error: openStackError(provider, 'not-found', message, hint) };
}

/** Few images declare a minimum disk size, and a volume that is smaller than its image is rejected. */
const imageOf = ({ id = '', name = '', min_disk = 0, virtual_size, size }: ImageRow): GlanceImage => ({
  id,
  name,
  minDiskGb: Math.max(min_disk, Math.ceil(Math.max(virtual_size ?? 0, size ?? 0) / 2 ** 30)),
});

export async function resolveLaunchResources(
  context: OpenStackContext,
  request: CloudLaunchRequest,
): Promise<OpenStackResult<LaunchResources & { readonly floatingNetwork: string | null }>> {
  const [flavors, image, networks] = await Promise.all([
    findFlavors(context),
    findImage(context, request.image, request.arch),
    findNetworks(context),
  ]);
  if (!flavors.ok) return flavors;
  if (!image.ok) return image;
  if (!networks.ok) return networks;
  const missing = request.machineTypes.find((type) => !flavors.value.has(type));
  if (missing !== undefined) return { ok: false, error: flavorNotFoundError(context, missing) };
  const needsFloating = allocatesAddresses(request) && !context.settings.isClassic;
  const floating = needsFloating ? floatingNetworkOf(context, networks.value.all) : null;
  if (floating?.ok === false) return floating;
  return {
    ok: true,
    value: { flavors: flavors.value, image: image.value, networks: networks.value.chosen, floatingNetwork: floating?.value ?? null },
  };
}

export const flavorNotFoundError = ({ provider, region }: OpenStackContext, type: string) =>
  openStackError(
    provider,
    'not-found',
    `${region} has no flavor '${type}'`,
    'specify a flavor of this project by name or ID (openstack flavor list)',
  );

interface Network {
  readonly id?: string;
  readonly name?: string;
  readonly status?: string;
  readonly subnets?: readonly string[];
  readonly project_id?: string;
  readonly 'router:external'?: boolean;
}

/** The fixed IDs of PublicNet and ServiceNet in Rackspace's classic cloud. */
export const CLASSIC_PUBLIC_NETWORK = '00000000-0000-0000-0000-000000000000';
const CLASSIC_NETWORKS = [CLASSIC_PUBLIC_NETWORK, '11111111-1111-1111-1111-111111111111'];

interface Networks {
  readonly chosen: readonly string[];
  readonly all: readonly Network[];
}

export async function findNetworks({ api, provider, settings }: OpenStackContext): Promise<OpenStackResult<Networks>> {
  if (settings.isClassic) return { ok: true, value: { chosen: settings.networks ?? CLASSIC_NETWORKS, all: [] } };
  const rows = await api.list<Network>({ service: 'network', path: '/networks', action: 'list networks' }, 'networks');
  if (!rows.ok) return rows;
  const session = await api.session();
  if (!session.ok) return session;
  const all = rows.value;
  if (settings.networks !== null) {
    const chosen: string[] = [];
    for (const nameOrId of settings.networks) {
      const network = all.find(({ id, name }) => id === nameOrId || name === nameOrId);
      if (network === undefined)
        return {
          ok: false,
          error: openStackError(provider, 'not-found', `no network '${nameOrId}'`, `QUILT_OS_NETWORK may be ${namesOf(all)}`),
        };
      chosen.push(network.id ?? '');
    }
    return { ok: true, value: { chosen, all } };
  }
  const usable = all.filter(({ status, subnets = [] }) => status === 'ACTIVE' && subnets.length > 0);
  const internalNetworks = usable.filter((each) => each['router:external'] !== true);
  const projectNetworks = internalNetworks.filter(({ project_id }) => project_id === session.value.projectId);
  // The last choice covers a project without a network, at a provider that attaches instances directly to the internet.
  const choices = [projectNetworks, internalNetworks, settings.isFlex ? [] : usable].find((candidates) => candidates.length > 0) ?? [];
  const [first, ...others] = choices;
  if (first?.id !== undefined && others.length === 0) return { ok: true, value: { chosen: [first.id], all } };
  const message =
    first === undefined ? 'the project has no network with a subnet' : `the project has several networks: ${namesOf(choices)}`;
  const hint = first === undefined ? 'create a network, a subnet and a router to the external network' : 'set QUILT_OS_NETWORK';
  return { ok: false, error: openStackError(provider, 'invalid', message, hint) };
}

function floatingNetworkOf({ provider, settings }: OpenStackContext, all: readonly Network[]): OpenStackResult<string> {
  const externalNetworks = all.filter((each) => each['router:external'] === true);
  const nameOrId = settings.floatingNetwork;
  const choices = nameOrId === null ? externalNetworks : externalNetworks.filter(({ id, name }) => id === nameOrId || name === nameOrId);
  const [first, ...others] = choices;
  if (first?.id !== undefined && others.length === 0) return { ok: true, value: first.id };
  const message =
    choices.length === 0 ? 'found no external network for floating IPs' : `several networks offer floating IPs: ${namesOf(choices)}`;
  const hint =
    externalNetworks.length === 0
      ? 'launch without --reserve-addresses, or add ,address=ephemeral to --on'
      : `set QUILT_OS_FLOATING_NETWORK to one of ${namesOf(externalNetworks)}`;
  return { ok: false, error: openStackError(provider, 'invalid', message, hint) };
}

const namesOf = (networks: readonly Network[]): string =>
  networks
    .slice(0, 20)
    .map(({ name = '', id = '' }) => (name === '' ? id : name))
    .join(', ') || 'none';
