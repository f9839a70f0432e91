// Reads the GCE project, network and endpoint from the environment, and lists the instances of a run. An aggregated
// list covers all zones in one call. Instances without quilt-swarm's labels are ignored.

import { fail, ok, type Result } from '../../../node/base/errors.ts';
import type { CloudResult } from '../../cloud.ts';
import { type CloudComponents, type CloudError, type CloudLaunchRequest, type Instance, TAG_KEYS } from '../../cloud.ts';
import { type ComputeApi, createComputeApi, type GceCallOptions } from './compute-api.ts';
import {
  type GceInstanceSettings,
  type GoogleInstance,
  instanceFromGce,
  isGceInstanceStopped,
  pathOfSubnetwork,
  regionOfZone,
} from './instance.ts';
import { createTokenSource } from './token.ts';

export interface GceContext extends GceInstanceSettings, Pick<CloudComponents, 'onProgress'> {
  readonly api: ComputeApi;
  readonly project: string;
  /** projects/P, the prefix of every path. */
  readonly projectPath: string;
  /** Differs from `projectPath` with a Shared VPC, whose firewall rules are in the host project. */
  readonly networkProjectPath: string;
  /** The names of the firewall rules that this process may have created. */
  readonly createdRules: Set<string>;
}

export interface ListedGceInstance {
  readonly instance: Instance;
  readonly zone: string;
  readonly name: string;
  /** Powered off. Its disk is billed until the instance is deleted. */
  readonly isStopped: boolean;
}

export interface GceListing {
  readonly listedInstances: readonly ListedGceInstance[];
  /** Set if a zone of the region did not respond, so more instances may exist. Null if the list is complete. */
  readonly incompleteError: CloudError | null;
}

export const GCE_ENDPOINT = 'https://compute.googleapis.com';
const PROJECT_ID = /^[a-z][a-z0-9.:-]{4,61}[a-z0-9]$/;
const ACCOUNT_EMAIL = /^[^@\s]+@[^@\s]+$/;

const invalidSetting = (message: string, hint: string) => fail({ code: 'QUILT_GCE_SETTINGS', message, hint });

/** Fails with QUILT_GCE_CREDENTIALS or QUILT_GCE_SETTINGS. */
export async function openGceContext(components: CloudComponents): Promise<Result<GceContext>> {
  // An empty value counts as unset, because CI jobs pass undefined settings that way.
  const environment = (name: string): string | undefined => components.environment(name) || undefined;
  const endpoint = environment('QUILT_GCE_ENDPOINT') ?? GCE_ENDPOINT;
  if (!/^https?:$/.test(URL.parse(endpoint)?.protocol ?? ''))
    return invalidSetting(`QUILT_GCE_ENDPOINT is not a valid URL: '${endpoint}'`, `unset it to use ${GCE_ENDPOINT}`);
  const tokens = await createTokenSource(components);
  if (!tokens.ok) return tokens;
  const project = environment('QUILT_GCE_PROJECT') ?? environment('GOOGLE_CLOUD_PROJECT') ?? tokens.value.project ?? '';
  if (!PROJECT_ID.test(project))
    return invalidSetting(`missing or invalid project ID: '${project}'`, 'set QUILT_GCE_PROJECT to the project ID');
  const serviceAccount = environment('QUILT_GCE_SERVICE_ACCOUNT') ?? '';
  if (serviceAccount !== '' && !ACCOUNT_EMAIL.test(serviceAccount))
    return invalidSetting(
      `QUILT_GCE_SERVICE_ACCOUNT is not an email address: '${serviceAccount}'`,
      `for example load@${project}.iam.gserviceaccount.com`,
    );
  const subnetwork = environment('QUILT_GCE_SUBNETWORK') ?? null;
  // As in gcloud, a bare name is a network of this project.
  const specified = environment('QUILT_GCE_NETWORK') ?? (subnetwork === null ? 'default' : null);
  const network = specified === null || specified.includes('/') ? specified : `global/networks/${specified}`;
  const projectPath = `projects/${project}`;
  return ok({
    api: createComputeApi(endpoint, tokens.value, components),
    project,
    projectPath,
    networkProjectPath: /projects\/[^/]+/.exec(network ?? subnetwork ?? '')?.[0] ?? projectPath,
    createdRules: new Set(),
    onProgress: components.onProgress,
    network,
    subnetwork,
    serviceAccount: serviceAccount === '' ? null : serviceAccount,
  });
}

interface Scope {
  readonly warning?: { readonly code?: string };
}
interface AggregatedPage extends Scope {
  readonly nextPageToken?: string;
  readonly unreachables?: readonly string[];
  readonly items?: Readonly<Record<string, Scope & { readonly instances?: readonly GoogleInstance[] }>>;
}

export async function listGceInstances(
  { api, projectPath }: GceContext,
  region: string,
  runId: string | null,
  limits: Pick<GceCallOptions, 'signal' | 'untilWallMs'> = {},
): Promise<CloudResult<GceListing>> {
  const filter = runId === null ? `labels.${TAG_KEYS.run}:*` : `labels.${TAG_KEYS.run}=${runId}`;
  const pages = await api.pages<AggregatedPage>({
    path: `${projectPath}/aggregated/instances`,
    query: { filter, returnPartialSuccess: 'true' },
    action: `list instances in ${region}`,
    ...limits,
  });
  if (!pages.ok) return pages;
  const listedInstances: ListedGceInstance[] = [];
  for (const listed of pages.value.flatMap(({ items }) => Object.values(items ?? {})).flatMap(({ instances }) => instances ?? [])) {
    const instance = instanceFromGce(listed);
    if (instance === null || instance.region !== region || (runId ?? instance.runId) !== instance.runId) continue;
    listedInstances.push({ instance, zone: instance.zone ?? '', name: listed.name ?? '', isStopped: isGceInstanceStopped(listed) });
  }
  const unreachable = [...new Set(pages.value.flatMap((page) => unreachableZones(page, region)))];
  return { ok: true, value: { listedInstances, incompleteError: unreachable.length === 0 ? null : incompleteListError(unreachable) } };
}

const UNREACHABLE_WARNING = 'UNREACHABLE';

/** Returns the unreachable zones of this region, or the region itself if the response names none. */
function unreachableZones({ unreachables = [], items = {}, warning }: AggregatedPage, region: string): readonly string[] {
  const specified = [...unreachables, ...Object.keys(items).filter((scope) => items[scope]?.warning?.code === UNREACHABLE_WARNING)];
  if (specified.length === 0) return warning?.code === UNREACHABLE_WARNING ? [region] : [];
  return specified.map((scope) => scope.split('/').at(-1) ?? '').filter((name) => name === region || regionOfZone(name) === region);
}

const incompleteListError = (unreachable: readonly string[]): CloudError => ({
  code: 'QUILT_GCE_UNSEEN',
  message: `gce: ${unreachable.join(', ')} did not respond, so the instance list is incomplete`,
  cause: 'unreachable',
  hint: 'try again in a few minutes, and check the Google Cloud status page',
});

/** Resolves a configured resource, which may be relative to this project, in another project (Shared VPC), or a URL. */
const resolveResourcePath = ({ projectPath }: GceContext, specified: string): string =>
  /projects\/.*$/.exec(specified)?.[0] ?? `${projectPath}/${specified}`;

const SUBNETWORK_PERMISSION_HINT = 'set its network in QUILT_GCE_NETWORK, or grant yourself the compute.subnetworks.get permission';

/** Looks up the network of a region's instances, either by its name or through their subnetwork. */
export async function findGceNetwork(context: GceContext, region: string): Promise<CloudResult<string>> {
  const { api, network, subnetwork } = context;
  if (network !== null) {
    const result = await api.call<unknown>({ path: resolveResourcePath(context, network), action: `get network ${network}` });
    return result.ok ? { ok: true, value: network } : result;
  }
  const path = resolveResourcePath(context, pathOfSubnetwork(subnetwork ?? '', region));
  const result = await api.call<{ readonly network?: string }>({ path, action: `find the network of subnetwork ${subnetwork}` });
  if (!result.ok)
    return result.error.cause === 'permission' ? { ok: false, error: { ...result.error, hint: SUBNETWORK_PERMISSION_HINT } } : result;
  return { ok: true, value: /projects\/.*$/.exec(result.value.network ?? '')?.[0] ?? '' };
}

/** Returns the image size in GB, or 0 for the default image, which fits every disk. */
export async function fetchImageSizeGB({ api }: GceContext, { image }: CloudLaunchRequest): Promise<CloudResult<number>> {
  if (image === null) return { ok: true, value: 0 };
  const found = await api.call<{ readonly diskSizeGb?: string }>({ path: image, action: `get image ${image}` });
  return found.ok ? { ok: true, value: Number(found.value.diskSizeGb ?? 0) } : found;
}
