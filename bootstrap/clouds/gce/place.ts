// Where this program works at Google: project, network, endpoint, from the environment, and machines of a run as they
// are listed. Aggregated lists cover all zones in one call; what carries no marks of ours is not seen.

import { fail, ok, type Result } from '../../../node/base/errors.ts';
import { type CloudComponents, type Instance, type LaunchOrder, MARKS, type Refusal } from '../../cloud.ts';
import { type Answer, type CallInit, type ComputeApi, createComputeApi } from './compute-api.ts';
import { type GoogleInstance, instanceFrom, isStopped, type MachineSettings, pathOfSubnetwork, regionOfZone } from './machine.ts';
import { createTokenSource } from './token.ts';

export interface Place extends MachineSettings {
  readonly api: ComputeApi;
  readonly project: string;
  /** projects/P, the start of every path. */
  readonly projectPath: string;
  /** Another one where the network is shared (Shared VPC): its firewall rules are there. */
  readonly networkProjectPath: string;
}

export interface ListedMachine {
  readonly instance: Instance;
  readonly zone: string;
  readonly name: string;
  /** Powered off: it costs its disk until it is deleted. */
  readonly isStopped: boolean;
}

export interface Listing {
  readonly machines: readonly ListedMachine[];
  /** There may be more of them: a zone of the region did not answer. Null = these are all. */
  readonly unseen: Refusal | null;
}

export const ENDPOINT = 'https://compute.googleapis.com';
const PROJECT = /^[a-z][a-z0-9.:-]{4,61}[a-z0-9]$/;
const ACCOUNT = /^[^@\s]+@[^@\s]+$/;

const wrongSetting = (message: string, hint: string) => fail({ code: 'QUILT_GCE_SETTINGS', message, hint });

/** Problems: QUILT_GCE_CREDENTIALS, QUILT_GCE_SETTINGS. */
export async function openPlace(components: CloudComponents): Promise<Result<Place>> {
  // Empty is not set: that is how CI jobs pass what they do not have.
  const environment = (name: string): string | undefined => components.environment(name) || undefined;
  const endpoint = environment('QUILT_GCE_ENDPOINT') ?? ENDPOINT;
  if (!/^https?:$/.test(URL.parse(endpoint)?.protocol ?? ''))
    return wrongSetting(`QUILT_GCE_ENDPOINT is no URL: '${endpoint}'`, `unset it for ${ENDPOINT}`);
  const tokens = await createTokenSource(components);
  if (!tokens.ok) return tokens;
  const project = environment('QUILT_GCE_PROJECT') ?? environment('GOOGLE_CLOUD_PROJECT') ?? tokens.value.project ?? '';
  if (!PROJECT.test(project)) return wrongSetting(`no project id: '${project}'`, 'set QUILT_GCE_PROJECT to the id of the project');
  const serviceAccount = environment('QUILT_GCE_SERVICE_ACCOUNT') ?? '';
  if (serviceAccount !== '' && !ACCOUNT.test(serviceAccount))
    return wrongSetting(
      `QUILT_GCE_SERVICE_ACCOUNT is no address: '${serviceAccount}'`,
      `for example load@${project}.iam.gserviceaccount.com`,
    );
  const subnetwork = environment('QUILT_GCE_SUBNETWORK') ?? null;
  // As gcloud takes it: a name alone is a network of this project.
  const named = environment('QUILT_GCE_NETWORK') ?? (subnetwork === null ? 'default' : null);
  const network = named === null || named.includes('/') ? named : `global/networks/${named}`;
  const projectPath = `projects/${project}`;
  return ok({
    api: createComputeApi(endpoint, tokens.value, components),
    project,
    projectPath,
    networkProjectPath: /projects\/[^/]+/.exec(network ?? subnetwork ?? '')?.[0] ?? projectPath,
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

export async function listMachines(
  { api, projectPath }: Place,
  region: string,
  runId: string | null,
  limits: Pick<CallInit, 'signal' | 'untilWallMs'> = {},
): Promise<Answer<Listing>> {
  const filter = runId === null ? `labels.${MARKS.run}:*` : `labels.${MARKS.run}=${runId}`;
  const pages = await api.pages<AggregatedPage>({
    path: `${projectPath}/aggregated/instances`,
    query: { filter, returnPartialSuccess: 'true' },
    doing: `list machines in ${region}`,
    ...limits,
  });
  if (!pages.ok) return pages;
  const machines: ListedMachine[] = [];
  for (const listed of pages.value.flatMap(({ items }) => Object.values(items ?? {})).flatMap(({ instances }) => instances ?? [])) {
    const instance = instanceFrom(listed);
    if (instance === null || instance.region !== region || (runId ?? instance.runId) !== instance.runId) continue;
    machines.push({ instance, zone: instance.zone ?? '', name: listed.name ?? '', isStopped: isStopped(listed) });
  }
  const silent = [...new Set(pages.value.flatMap((page) => silentIn(page, region)))];
  return { ok: true, value: { machines, unseen: silent.length === 0 ? null : notSeen(silent) } };
}

const SILENT = 'UNREACHABLE';

/** Zones of this region that did not answer, or the region itself when nothing says which. */
function silentIn({ unreachables = [], items = {}, warning }: AggregatedPage, region: string): readonly string[] {
  const named = [...unreachables, ...Object.keys(items).filter((scope) => items[scope]?.warning?.code === SILENT)];
  if (named.length === 0) return warning?.code === SILENT ? [region] : [];
  return named.map((scope) => scope.split('/').at(-1) ?? '').filter((name) => name === region || regionOfZone(name) === region);
}

const notSeen = (silent: readonly string[]): Refusal => ({
  code: 'QUILT_GCE_UNSEEN',
  message: `gce: ${silent.join(', ')} did not answer: what is there is not known`,
  cause: 'unreachable',
  hint: 'try again in some minutes; the status page of Google Cloud may say more',
});

/** Of what settings name: it is in its own project, in another (shared VPC), or a URL. */
const pathIn = ({ projectPath }: Place, named: string): string => /projects\/.*$/.exec(named)?.[0] ?? `${projectPath}/${named}`;

const NETWORK_UNSEEN = 'name its network in QUILT_GCE_NETWORK, or give yourself the right compute.subnetworks.get';

/** The network of the machines of a region, looked at: by its own name, or by their subnetwork's. */
export async function findNetwork(place: Place, region: string): Promise<Answer<string>> {
  const { api, network, subnetwork } = place;
  if (network !== null) {
    const there = await api.call<unknown>({ path: pathIn(place, network), doing: `look at the network ${network}` });
    return there.ok ? { ok: true, value: network } : there;
  }
  const path = pathIn(place, pathOfSubnetwork(subnetwork ?? '', region));
  const there = await api.call<{ readonly network?: string }>({ path, doing: `look for the network of the subnetwork ${subnetwork}` });
  if (!there.ok) return there.refusal.cause === 'permission' ? { ok: false, refusal: { ...there.refusal, hint: NETWORK_UNSEEN } } : there;
  return { ok: true, value: /projects\/.*$/.exec(there.value.network ?? '')?.[0] ?? '' };
}

/** 0 for the default image, which is smaller than the disks here. */
export async function imageSize({ api }: Place, { image }: LaunchOrder): Promise<Answer<number>> {
  if (image === null) return { ok: true, value: 0 };
  const found = await api.call<{ readonly diskSizeGb?: string }>({ path: image, doing: `look at the image ${image}` });
  return found.ok ? { ok: true, value: Number(found.value.diskSizeGb ?? 0) } : found;
}
