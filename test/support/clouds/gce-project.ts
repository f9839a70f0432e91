// The state of a project in the mock GCE (gce.ts): instances, addresses, firewall rules and operations, on a clock that
// the test advances. Names, labels, request IDs, sizes and scheduling are validated as documented for the v1 API. As in
// GCE, instances are deleted after maxRunDuration, and quota or capacity errors fail the operation rather than the
// call. This file is independent of HTTP and of the client under test.

export type Json = Record<string, unknown>;

export class GoogleError extends Error {
  readonly status: number;
  readonly reason: string;
  constructor(status: number, reason: string, message: string) {
    super(message);
    this.status = status;
    this.reason = reason;
  }
}

export interface FakeOperation extends Json {
  name: string;
  status: string;
  error?: Json;
}

interface Pending {
  readonly operation: FakeOperation;
  readonly doneAtMs: number;
  /** Applies the operation and returns its error, if any. */
  readonly finish: () => Json | null;
}

export interface FakeMachine {
  readonly body: Json & { name: string };
  readonly zone: string;
  readonly type: string;
  readonly isSpot: boolean;
  /** The last octet of its addresses. */
  readonly lastOctet?: number;
  status: string;
  /** Time at which GCE deletes the instance, or null once it has been stopped. */
  endsAtMs: number | null;
  /** Number of list calls that still omit the instance. */
  hiddenListCalls: number;
}

export const ZONES: Readonly<Record<string, readonly string[]>> = {
  'us-central1': ['us-central1-a', 'us-central1-ai1a', 'us-central1-b', 'us-central1-c'],
  'europe-west1': ['europe-west1-b', 'europe-west1-c'],
};
const CORES: Readonly<Record<string, number>> = {
  'e2-standard-2': 2,
  'e2-standard-4': 4,
  'n2-standard-2': 2,
  'z3-highmem-14-standardlssd': 14,
  'z3-highmem-88-standardlssd': 88,
};
/** The Shared VPC host project of the test project. */
export const HOST_PROJECT = 'host-123456';
/** Networks by the project that owns them and their firewall rules. */
export const NETWORKS: Readonly<Record<string, string>> = {
  'lab-123456': 'global/networks/default',
  [HOST_PROJECT]: `projects/${HOST_PROJECT}/global/networks/shared`,
};
/** The subnetwork of each project. */
export const SUBNETWORKS: Readonly<Record<string, string>> = {
  'lab-123456': 'regions/us-central1/subnetworks/default',
  [HOST_PROJECT]: 'regions/us-central1/subnetworks/shared',
};
/** Returns the size of an image, which is the minimum size of its boot disk. */
export const imageGb = (path: string): number => (path.startsWith('projects/ubuntu-os-cloud/') ? 10 : 50);
export const IMAGES = ['projects/ubuntu-os-cloud/global/images/family/ubuntu-2404-lts-amd64', 'projects/lab-123456/global/images/own'];
const OPERATION_MS = 3_000;
const NAME = /^[a-z]([-a-z0-9]{0,61}[a-z0-9])?$/;
const LABEL = /^[a-z0-9_-]{0,63}$/;
const UUID = /^[0-9a-f]{8}-[0-9a-f]{4}-[1-8][0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/;

const isSubnetwork = (reference: string): boolean =>
  Object.entries(SUBNETWORKS).some(([owner, path]) =>
    [`projects/${owner}/${path}`, ...(owner === 'lab-123456' ? [path] : [])].includes(reference),
  );
const invalid = (message: string): GoogleError => new GoogleError(400, 'invalid', message);
const alreadyExists = (name: string): GoogleError => new GoogleError(409, 'alreadyExists', `The resource '${name}' already exists`);
export const gceNotFound = (what: string): GoogleError => new GoogleError(404, 'notFound', `The resource '${what}' was not found`);

export class GoogleProject {
  /** The rules of the effective organization policies by constraint, or null if the user may not read them. */
  policies: Record<string, readonly object[]> | null = {};
  readonly missingPermissions = new Set<string>();
  nowMs = 1_800_000_000_000;
  onTime: (nowMs: number) => void = () => {};
  readonly machines = new Map<string, FakeMachine>();
  readonly addresses = new Map<string, Json & { name: string; address: string; region: string }>();
  readonly firewalls = new Map<string, Json & { name: string }>();
  /** The routes and Cloud Routers of every network. */
  routes: Json[] = [{ destRange: '10.0.0.0/20' }, { destRange: '0.0.0.0/0', nextHopGateway: 'global/gateways/default-internet-gateway' }];
  routers: Json[] = [];
  /** False for a user who may only use a subnetwork of the Shared VPC. */
  hasHostProjectAccess = true;
  readonly operations = new Map<string, FakeOperation>();
  /** Exhausted capacity as `zone type market`. An omitted part matches all values. */
  readonly exhausted = new Set<string>();
  readonly quotas: Record<string, number> = { CPUS: 200, PREEMPTIBLE_CPUS: 0, INSTANCES: 100, STATIC_ADDRESSES: 8, IN_USE_ADDRESSES: 100 };
  /** vCPU quota across all regions. */
  coresMax = 400;
  /** Unreachable zones, whose instances are missing from lists. */
  readonly unreachableZones = new Set<string>();
  listingDelay = 0;
  /** Pages are short regardless of maxResults, to expose a client that reads only the first page. */
  pageRows = 2;
  /** The rate quota of each group of methods. It refills at the start of each minute. */
  callsPerMinute = Number.POSITIVE_INFINITY;
  readonly #callCounts = new Map<string, number>();
  operationMs = OPERATION_MS;
  /** Peak number of instances that were provisioning concurrently. */
  provisioningPeak = 0;
  /** The request and operation of each request ID, for idempotency. */
  readonly #requests = new Map<string, { what: string; operation: FakeOperation }>();
  #pending: Pending[] = [];
  #operationCount = 0;

  countCall(method: string): void {
    const group = /Operations\.|List$|Get/.exec(method)?.[0] ?? 'Write';
    const key = `${group} ${Math.floor(this.nowMs / 60_000)}`;
    const count = (this.#callCounts.get(key) ?? 0) + 1;
    this.#callCounts.set(key, count);
    if (count > this.callsPerMinute) throw new GoogleError(403, 'rateLimitExceeded', 'Rate Limit Exceeded');
  }

  /** Advances the clock and completes everything that is due. */
  advance(ms: number): void {
    this.nowMs += ms;
    this.onTime(this.nowMs);
    const due = this.#pending.filter(({ doneAtMs }) => doneAtMs <= this.nowMs);
    this.#pending = this.#pending.filter((each) => !due.includes(each));
    for (const { operation, finish } of due) {
      const error = finish();
      operation.status = 'DONE';
      operation.progress = 100;
      if (error !== null) Object.assign(operation, { error: { errors: [error] }, httpErrorStatusCode: 503 });
    }
    for (const [key, { endsAtMs }] of this.machines) if (endsAtMs !== null && endsAtMs <= this.nowMs) this.#removeMachine(key);
  }

  #removeMachine(key: string): void {
    this.machines.delete(key);
    for (const address of this.addresses.values())
      if (address.user === key) Object.assign(address, { user: undefined, status: 'RESERVED' });
  }

  /** Returns the same operation for a repeated request ID. Reusing an ID for a different request is a client error. */
  #idempotent(requestId: string | null, what: string, create: () => FakeOperation): FakeOperation {
    if (requestId === null || !UUID.test(requestId)) throw invalid(`requestId '${requestId}' is not a UUID`);
    const previous = this.#requests.get(requestId);
    if (previous !== undefined && previous.what !== what) throw invalid(`requestId '${requestId}' was used for a different request`);
    if (previous !== undefined) return previous.operation;
    const operation = create();
    this.#requests.set(requestId, { what, operation });
    return operation;
  }

  #startOperation(operationType: string, location: Json, finish: () => Json | null): FakeOperation {
    this.#operationCount += 1;
    const name = `operation-${this.#operationCount}`;
    const operation = {
      kind: 'compute#operation',
      id: String(1000 + this.#operationCount),
      name,
      operationType,
      status: 'RUNNING',
      progress: 0,
      ...location,
    };
    this.operations.set(name, operation);
    this.#pending.push({ operation, doneAtMs: this.nowMs + this.operationMs, finish });
    return operation;
  }

  #hasType(zone: string, type: string): boolean {
    return CORES[type] !== undefined && Object.values(ZONES).flat().includes(zone) && `${zone} ${type}` !== 'us-central1-c n2-standard-2';
  }

  coresOf(zone: string, type: string): number {
    if (!this.#hasType(zone, type)) throw gceNotFound(`zones/${zone}/machineTypes/${type}`);
    return CORES[type] ?? 0;
  }

  usage(region: string): Record<string, number> {
    const inRegion = [...this.machines.values()].filter(({ zone }) => ZONES[region]?.includes(zone));
    const cores = (isSpot: boolean): number =>
      inRegion
        .filter((each) => (each.isSpot && (this.quotas.PREEMPTIBLE_CPUS ?? 0) > 0) === isSpot)
        .reduce((sum, { zone, type }) => sum + this.coresOf(zone, type), 0);
    const addresses = [...this.addresses.values()].filter((each) => each.region === region);
    return {
      CPUS: cores(false),
      PREEMPTIBLE_CPUS: cores(true),
      INSTANCES: inRegion.length,
      STATIC_ADDRESSES: addresses.length,
      IN_USE_ADDRESSES: inRegion.length,
    };
  }

  insertMachine(zone: string, body: Json, requestId: string | null): FakeOperation {
    return this.#idempotent(requestId, JSON.stringify([zone, body]), () => {
      const machine = this.#parseMachine(zone, body);
      const key = `${zone}/${machine.body.name}`;
      if (this.machines.has(key)) throw alreadyExists(key);
      const [networkInterface] = body.networkInterfaces as Json[];
      const [access] = (networkInterface?.accessConfigs ?? []) as Json[];
      const address = access?.natIP === undefined ? undefined : [...this.addresses.values()].find((each) => each.address === access.natIP);
      if (access?.natIP !== undefined && (address === undefined || address.status !== 'RESERVED'))
        throw invalid(`natIP ${access.natIP} is not reserved`);
      if (address !== undefined && (address.networkTier ?? 'PREMIUM') !== (access?.networkTier ?? 'PREMIUM'))
        throw invalid('the network tier of the access config differs from that of its address');
      this.machines.set(key, machine);
      this.provisioningPeak = Math.max(
        this.provisioningPeak,
        [...this.machines.values()].filter(({ status }) => status === 'PROVISIONING').length,
      );
      if (address !== undefined) Object.assign(address, { status: 'IN_USE', user: key });
      return this.#startOperation('insert', { zone: `projects/lab-123456/zones/${zone}` }, () => this.#start(key, machine));
    });
  }

  #start(key: string, machine: FakeMachine): Json | null {
    const { zone, type, isSpot } = machine;
    const market = isSpot ? 'spot' : 'on-demand';
    const region = Object.keys(ZONES).find((each) => ZONES[each]?.includes(zone)) ?? '';
    const metric = isSpot && (this.quotas.PREEMPTIBLE_CPUS ?? 0) > 0 ? 'PREEMPTIBLE_CPUS' : 'CPUS';
    if ([`${zone} ${type} ${market}`, `${zone} ${type}`, zone, market].some((each) => this.exhausted.has(each))) {
      this.#removeMachine(key);
      return {
        code: 'ZONE_RESOURCE_POOL_EXHAUSTED',
        message: `The zone '${zone}' does not have enough resources available to fulfill the request.`,
      };
    }
    if ((this.usage(region)[metric] ?? 0) > (this.quotas[metric] ?? 0)) {
      this.#removeMachine(key);
      return { code: 'QUOTA_EXCEEDED', message: `Quota '${metric}' exceeded. Limit: ${this.quotas[metric]} in region ${region}.` };
    }
    machine.status = 'RUNNING';
    return null;
  }

  #parseMachine(zone: string, body: Json): FakeMachine {
    const { name, machineType, labels, tags, disks, networkInterfaces, metadata, scheduling } = body as Record<string, Json & Json[]>;
    if (typeof name !== 'string' || !NAME.test(name)) throw invalid(`name '${name}'`);
    const type = /^zones\/([^/]+)\/machineTypes\/([^/]+)$/.exec(String(machineType));
    if (type?.[1] !== zone) throw invalid(`machineType '${machineType}' for zone ${zone}`);
    if (!this.#hasType(zone, type[2] ?? ''))
      throw invalid(
        `Invalid value for field 'resource.machineType': '${machineType}'. Machine type with name '${type[2]}' does not exist in zone '${zone}'.`,
      );
    for (const [key, value] of Object.entries(labels ?? {}))
      if (!LABEL.test(key) || !LABEL.test(String(value))) throw invalid(`label ${key}=${value}`);
    for (const tag of (tags?.items ?? []) as string[]) if (!NAME.test(tag)) throw invalid(`tag '${tag}'`);
    const image = ((disks?.[0]?.initializeParams ?? {}) as Json).sourceImage;
    if (disks?.[0]?.boot !== true || disks[0].autoDelete !== true || !IMAGES.includes(String(image)))
      throw invalid(`boot disk from '${image}'`);
    const size = Number(((disks[0].initializeParams ?? {}) as Json).diskSizeGb);
    if (size < imageGb(String(image)))
      throw invalid(`Requested disk size cannot be smaller than the image size (${imageGb(String(image))} GB)`);
    const { network, subnetwork } = (networkInterfaces?.[0] ?? {}) as Record<string, string | undefined>;
    const networkExists = network === undefined ? isSubnetwork(subnetwork ?? '') : Object.values(NETWORKS).includes(network);
    if (!networkExists) throw invalid('networkInterfaces');
    for (const { value } of (metadata?.items ?? []) as Json[])
      if (String(value).length > 262_144) throw invalid('metadata value over 256 KiB');
    return {
      body: { ...body, name },
      zone,
      type: type[2] as string,
      status: 'PROVISIONING',
      lastOctet: (this.#operationCount % 250) + 1,
      hiddenListCalls: this.listingDelay,
      ...this.#parseScheduling(scheduling ?? {}, type[2] as string),
    };
  }

  #parseScheduling(
    { provisioningModel, onHostMaintenance, automaticRestart, instanceTerminationAction, maxRunDuration }: Json,
    type: string,
  ): { isSpot: boolean; endsAtMs: number } {
    const requiredMaintenance = { 'z3-highmem-14-standardlssd': 'MIGRATE', 'z3-highmem-88-standardlssd': 'TERMINATE' }[type];
    if (requiredMaintenance !== undefined && requiredMaintenance !== onHostMaintenance)
      throw invalid(`OnHostMaintenance must be set to ${requiredMaintenance}.`);
    const isSpot = provisioningModel === 'SPOT';
    if (isSpot && (onHostMaintenance !== 'TERMINATE' || automaticRestart !== false)) throw invalid('scheduling of a spot machine');
    const seconds = Number((maxRunDuration as Json | undefined)?.seconds);
    if (!(seconds >= 30 && seconds <= 120 * 86_400)) throw invalid(`maxRunDuration of ${seconds} s`);
    if (instanceTerminationAction !== 'DELETE') throw invalid('maxRunDuration without an action');
    return { isSpot, endsAtMs: this.nowMs + seconds * 1000 };
  }

  deleteMachine(key: string): FakeOperation {
    const machine = this.machines.get(key);
    if (machine === undefined) throw gceNotFound(key);
    machine.status = 'STOPPING';
    return this.#startOperation('delete', { zone: `projects/lab-123456/zones/${machine.zone}` }, () => {
      this.#removeMachine(key);
      return null;
    });
  }

  insertAddress(region: string, body: Json, requestId: string | null): FakeOperation {
    return this.#idempotent(requestId, JSON.stringify([region, body]), () => {
      const { name } = body;
      if (typeof name !== 'string' || !NAME.test(name) || body.labels !== undefined) throw invalid(`address '${name}'`);
      if (this.addresses.has(`${region}/${name}`)) throw alreadyExists(name);
      const limit = this.quotas.STATIC_ADDRESSES ?? 0;
      if ((this.usage(region).STATIC_ADDRESSES ?? 0) >= limit)
        throw new GoogleError(403, 'quotaExceeded', `Quota 'STATIC_ADDRESSES' exceeded. Limit: ${limit}`);
      const address = `203.0.113.${this.addresses.size + 1}`;
      this.addresses.set(`${region}/${name}`, { ...body, name, region, address, status: 'RESERVED' });
      return this.#startOperation('insert', { region: `projects/lab-123456/regions/${region}` }, () => null);
    });
  }

  deleteAddress(region: string, name: string): FakeOperation {
    const address = this.addresses.get(`${region}/${name}`);
    if (address === undefined) throw gceNotFound(name);
    if (address.status === 'IN_USE')
      throw new GoogleError(400, 'resourceInUseByAnotherResource', `The address '${name}' is in use by '${address.user}'`);
    return this.#startOperation('delete', { region: `projects/lab-123456/regions/${region}` }, () => {
      this.addresses.delete(`${region}/${name}`);
      return null;
    });
  }

  insertFirewall(project: string, body: Json): FakeOperation {
    const { name, network, sourceRanges, targetTags } = body;
    const validNetworks = [NETWORKS[project], `projects/${project}/${NETWORKS[project]}`];
    if (typeof name !== 'string' || !NAME.test(name) || !validNetworks.includes(String(network))) throw invalid(`firewall '${name}'`);
    if (!Array.isArray(sourceRanges) || !Array.isArray(targetTags)) throw invalid('a rule for every machine of the project');
    if (this.firewalls.has(name)) throw alreadyExists(name);
    this.firewalls.set(name, { ...body, name });
    return this.#startOperation('insert', {}, () => null);
  }

  deleteFirewall(name: string): FakeOperation {
    if (!this.firewalls.has(name)) throw gceNotFound(name);
    return this.#startOperation('delete', {}, () => {
      this.firewalls.delete(name);
      return null;
    });
  }
}
