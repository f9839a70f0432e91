// State of one project of the fake OpenStack, driven by a manual clock. It models servers that fail for lack of a host
// only after building, slow deletion with the port removed last, security groups held by ports, floating IPs that
// outlive their port, and quotas. Like the real Nova, it rejects unknown body keys, user data over 65535 characters and
// metadata over 255 characters, and does not require unique names.

export type Json = Readonly<Record<string, unknown>>;

/** An error in the response format of the service that returns it. */
export class OpenStackError extends Error {
  readonly status: number;
  readonly body: Json | string;
  readonly retryAfter: string | null;
  constructor(status: number, body: Json | string, retryAfter: string | null = null) {
    super(`${status} ${JSON.stringify(body)}`);
    this.status = status;
    this.body = body;
    this.retryAfter = retryAfter;
  }
}

export const novaError = (status: number, key: string, message: string): OpenStackError =>
  new OpenStackError(status, { [key]: { code: status, message } });
export const neutronError = (status: number, type: string, message: string): OpenStackError =>
  new OpenStackError(status, { NeutronError: { type, message, detail: '' } });

export interface FakeServer {
  readonly id: string;
  readonly name: string;
  readonly body: Json;
  readonly metadata: Record<string, string>;
  readonly flavor: string;
  readonly groups: readonly string[];
  readonly zone: string;
  readonly createdMs: number;
  /** Why the server cannot be scheduled, or empty if it can. */
  readonly fault: string;
  readonly address: string;
  listCount: number;
  isStopped: boolean;
  endedMs: number | null;
}
interface FakeGroup {
  readonly id: string;
  readonly name: string;
  readonly description: string;
  readonly rules: Json[];
}
interface FakeCredential {
  readonly id: string;
  readonly name: string;
  readonly description: string;
  readonly expiresMs: number;
  readonly access_rules: ReadonlyArray<{ readonly id: string; readonly service: string; readonly method: string; readonly path: string }>;
}
export interface FakeFloating {
  revision: number;
  readonly id: string;
  readonly description: string;
  readonly address: string;
  portId: string | null;
}

const BUILD_MS = 5_000;
const DELETE_MS = 4_000;
export const FLAVORS = [
  { id: '1', name: 'm1.tiny', vcpus: 1, ram: 512, disk: 1 },
  { id: '2', name: 'm1.small', vcpus: 1, ram: 2048, disk: 20 },
  { id: '3', name: 'gp.0.2.4', vcpus: 2, ram: 4096, disk: 0 },
  { id: 'general1-4', name: '4 GB General Purpose v1', vcpus: 4, ram: 4096, disk: 80 },
];
export const IMAGE_ID = '6a1f8b1e-2f7d-4f0c-9b52-0a1fd3f1c001';
export const ARM_IMAGE_ID = '6a1f8b1e-2f7d-4f0c-9b52-0a1fd3f1c005';
export const IMAGES = [
  { id: ARM_IMAGE_ID, name: 'Debian 12', architecture: 'aarch64', created_at: '2026-04-01T00:00:00Z' },
  { id: '6a1f8b1e-2f7d-4f0c-9b52-0a1fd3f1c003', name: 'Windows Server 2022', created_at: '2026-03-01T00:00:00Z' },
  { id: IMAGE_ID, name: 'Debian 12 (Bookworm)', created_at: '2026-02-01T00:00:00Z' },
  { id: '6a1f8b1e-2f7d-4f0c-9b52-0a1fd3f1c002', name: 'Debian 12 (Bookworm)', created_at: '2025-02-01T00:00:00Z' },
  { id: '6a1f8b1e-2f7d-4f0c-9b52-0a1fd3f1c004', name: 'large', created_at: '2024-02-01T00:00:00Z', virtual_size: 41 * 2 ** 30 - 1 },
].map((image) => ({ virtual_size: null, size: 400_000_000, ...image, status: 'active', min_disk: 2, min_ram: 0 }));
export const ZONES = ['nova', 'az2'];
export const PROJECT_ID = '0123456789abcdef0123456789abcdef';
const NETWORK_ID = '7b1f8b1e-2f7d-4f0c-9b52-0a1fd3f1c001';
const EXTERNAL_ID = '7b1f8b1e-2f7d-4f0c-9b52-0a1fd3f1c002';

const NO_HOST = 'No valid host was found. There are not enough hosts available.';
const SERVER_KEYS = [
  ...['name', 'flavorRef', 'imageRef', 'metadata', 'user_data', 'config_drive', 'availability_zone', 'networks', 'security_groups'],
  'block_device_mapping_v2',
];

export class FakeProject {
  nowMs = Date.UTC(2026, 5, 1);
  readonly isClassic: boolean;
  readonly servers = new Map<string, FakeServer>();
  readonly groups = new Map<string, FakeGroup>();
  readonly floating = new Map<string, FakeFloating>();
  readonly credentials = new Map<string, FakeCredential>();
  /** Access rule IDs outlive their credential. */
  readonly accessRules = new Set<string>();
  networks: Json[] = [
    { id: NETWORK_ID, name: 'inner', status: 'ACTIVE', subnets: ['s1'], project_id: PROJECT_ID, 'router:external': false },
    { id: EXTERNAL_ID, name: 'outside', status: 'ACTIVE', subnets: ['s2'], project_id: 'admin', 'router:external': true },
  ];
  /** The ports that connect the project's network to a router. */
  routerPorts: Json[] = [{ id: 'router-port', device_owner: 'network:router_interface' }];
  /** Number of listings that omit a new server. */
  listingDelay = 0;
  /** Servers whose deletion fails. */
  readonly stuck = new Set<string>();
  readonly quota = { instances: 20, cores: 60, ram: 200_000, floatingip: 50 };
  /** Remaining server capacity by zone. */
  readonly room = new Map<string, number>();
  /**
   * Concurrent create-server calls: the current number, the peak since the count was last zero, and how many of them
   * have been processed.
   */
  readonly burst = { now: 0, most: 0, made: 0 };
  #idCount = 0;

  constructor(isClassic: boolean) {
    this.isClassic = isClassic;
    const rules = [{ direction: 'egress', ethertype: 'IPv4' }];
    this.groups.set('default-group', { id: 'default-group', name: 'default', description: 'Default security group', rules });
  }

  newId(): string {
    this.#idCount += 1;
    return `00000000-0000-4000-8000-${String(this.#idCount).padStart(12, '0')}`;
  }

  /** Returns the servers that Nova still lists. */
  listedServers(): FakeServer[] {
    for (const [id, { endedMs, fault }] of this.servers) {
      // The API deletes a server without a host immediately.
      if (endedMs === null || this.stuck.has(id) || this.nowMs < endedMs + (fault === '' ? DELETE_MS : 0)) continue;
      this.servers.delete(id);
      for (const address of this.floating.values()) if (address.portId === portOf(id)) address.portId = null;
    }
    return [...this.servers.values()];
  }

  stateOf({ id, fault, createdMs, isStopped, endedMs }: FakeServer): { status: string; task: string | null } {
    if (this.stuck.has(id) && endedMs !== null && this.nowMs >= endedMs + DELETE_MS) return { status: 'ERROR', task: null };
    const isBuilt = this.nowMs >= createdMs + BUILD_MS;
    const status = !isBuilt ? 'BUILD' : fault !== '' ? 'ERROR' : isStopped ? 'SHUTOFF' : 'ACTIVE';
    return { status, task: endedMs !== null ? 'deleting' : isBuilt ? null : 'spawning' };
  }

  addServer(server: Json): FakeServer {
    const unknown = Object.keys(server).find((key) => !SERVER_KEYS.includes(key));
    if (unknown !== undefined) throw invalid(`Additional properties are not allowed ('${unknown}' was unexpected)`);
    const { name, flavorRef, imageRef, metadata, user_data, availability_zone, networks, security_groups, block_device_mapping_v2 } =
      server;
    if (typeof name !== 'string' || name.length === 0 || name.length > 255) throw invalid('Invalid input for field/attribute name.');
    const flavor = FLAVORS.find(({ id }) => id === flavorRef);
    if (flavor === undefined) throw invalid(`Flavor ${flavorRef} could not be found.`);
    this.checkDisk(flavor.disk, imageRef, block_device_mapping_v2);
    checkMetadataAndUserData(metadata as Json, String(user_data ?? ''));
    if (this.isClassic && (security_groups !== undefined || availability_zone !== undefined)) throw invalid('not known here');
    const zone = String(availability_zone ?? 'nova');
    if (!ZONES.includes(zone)) throw invalid('The requested availability zone is not available');
    this.checkNetworks(networks as readonly Json[] | undefined);
    const groups = ((security_groups ?? []) as readonly Json[]).map((group) => this.groupFor(String(group.name)));
    const used = this.usage();
    if (used.instances + 1 > this.quota.instances || used.cores + flavor.vcpus > this.quota.cores)
      throw novaError(403, 'forbidden', `Quota exceeded for cores, instances: Requested 1, but already used ${used.instances}`);
    // Nova's conductor rechecks the quota and then fails all concurrent requests.
    const isOverQuota = used.instances - this.burst.made + this.burst.most > this.quota.instances;
    this.burst.made += 1;
    const room = this.room.get(zone) ?? Number.POSITIVE_INFINITY;
    this.room.set(zone, Math.max(0, room - 1));
    const created: FakeServer = {
      id: this.newId(),
      name,
      body: server,
      metadata: { ...(metadata as Record<string, string>) },
      flavor: flavor.id,
      groups,
      zone,
      createdMs: this.nowMs,
      fault: isOverQuota ? 'Quota exceeded for instances: Requested 1' : room > 0 ? '' : NO_HOST,
      address: this.isClassic ? `198.51.100.${this.#idCount}` : `10.77.0.${this.#idCount}`,
      listCount: 0,
      isStopped: false,
      endedMs: null,
    };
    this.servers.set(created.id, created);
    return created;
  }

  /** A flavor without a disk requires a volume. */
  checkDisk(diskGb: number, imageRef: unknown, volumes: unknown): void {
    if (diskGb === 0 && volumes === undefined)
      throw novaError(403, 'forbidden', 'Only volume-backed servers are allowed for flavors with zero disk.');
    const image = volumes === undefined ? imageRef : (volumes as readonly Json[])[0]?.uuid;
    if (!IMAGES.some(({ id }) => id === image)) throw invalid(`Can not find requested image ${image}`);
  }

  checkNetworks(networks: readonly Json[] | undefined): void {
    if (this.isClassic) return;
    const requested = networks?.map(({ uuid }) => uuid);
    const known = this.networks.map(({ id }) => id);
    if (requested === undefined && this.networks.filter((each) => each['router:external'] !== true).length > 1)
      throw novaError(409, 'conflictingRequest', 'Multiple possible networks found, use a Network ID to be more specific.');
    const unknownNetwork = requested?.find((id) => !known.includes(id));
    if (unknownNetwork !== undefined) throw invalid(`Network ${unknownNetwork} could not be found.`);
    if (requested?.includes(EXTERNAL_ID) === true)
      throw novaError(403, 'forbidden', `It is not allowed to create an interface on external network ${EXTERNAL_ID}`);
  }

  groupFor(key: string): string {
    const found = [...this.groups.values()].filter(({ id, name }) => id === key || name === key);
    if (found.length > 1)
      throw novaError(409, 'conflictingRequest', `Multiple security groups found matching '${key}'. Use an ID to be more specific.`);
    const [group] = found;
    if (group === undefined) throw invalid(`Unable to find security_group with name or id '${key}'`);
    return group.id;
  }

  usage() {
    const all = this.listedServers();
    const flavors = all.map(({ flavor }) => FLAVORS.find(({ id }) => id === flavor));
    const sum = (key: 'vcpus' | 'ram'): number => flavors.reduce((total, flavor) => total + (flavor?.[key] ?? 0), 0);
    return { instances: all.length, cores: sum('vcpus'), ram: sum('ram') };
  }

  serverOf(id: string): FakeServer {
    const server = this.listedServers().find((each) => each.id === id);
    if (server === undefined) throw novaError(404, 'itemNotFound', `Instance ${id} could not be found.`);
    return server;
  }

  deleteServer(id: string): void {
    const server = this.serverOf(id);
    server.endedMs ??= this.nowMs;
  }

  addGroup({ name, description = '' }: Json): FakeGroup {
    const group = { id: this.newId(), name: String(name), description: String(description), rules: [] as Json[] };
    group.rules.push({ direction: 'egress', ethertype: 'IPv4' }, { direction: 'egress', ethertype: 'IPv6' });
    this.groups.set(group.id, group);
    return group;
  }

  addRule(rule: Json): Json {
    const group = this.groups.get(String(rule.security_group_id));
    if (group === undefined) throw neutronError(404, 'SecurityGroupNotFound', `Security group ${rule.security_group_id} does not exist`);
    if (group.rules.some((each) => JSON.stringify(each) === JSON.stringify(rule)))
      throw neutronError(409, 'SecurityGroupRuleExists', 'Security group rule already exists.');
    group.rules.push(rule);
    return rule;
  }

  deleteGroup(id: string): void {
    if (!this.groups.has(id)) throw neutronError(404, 'SecurityGroupNotFound', `Security group ${id} does not exist`);
    if (this.listedServers().some(({ groups, fault }) => fault === '' && groups.includes(id)))
      throw neutronError(409, 'SecurityGroupInUse', `Security Group ${id} in use.`);
    this.groups.delete(id);
  }

  /** A server has a port once it is built. */
  portsOf(serverId: string): Json[] {
    const server = this.listedServers().find(({ id }) => id === serverId);
    return server === undefined || this.stateOf(server).status !== 'ACTIVE' ? [] : [{ id: portOf(serverId), device_id: serverId }];
  }

  addFloating({ floating_network_id, port_id = null, description = '' }: Json): FakeFloating {
    if (floating_network_id !== EXTERNAL_ID)
      throw neutronError(404, 'NetworkNotFound', `Network ${floating_network_id} could not be found.`);
    if (this.floating.size >= this.quota.floatingip) throw neutronError(409, 'OverQuota', "Quota exceeded for resources: ['floatingip'].");
    const id = this.newId();
    const created = {
      id,
      description: String(description),
      address: `203.0.113.${this.#idCount}`,
      portId: null as string | null,
      revision: 0,
    };
    this.floating.set(id, created);
    this.moveFloating(id, port_id === null ? null : String(port_id));
    return created;
  }

  moveFloating(id: string, portId: string | null): FakeFloating {
    const address = this.floating.get(id);
    if (address === undefined) throw neutronError(404, 'FloatingIPNotFound', `Floating IP ${id} could not be found`);
    if (portId !== null) {
      if (!this.listedServers().some((server) => portOf(server.id) === portId))
        throw neutronError(404, 'PortNotFound', `Port ${portId} could not be found.`);
      if ([...this.floating.values()].some((each) => each.portId === portId && each.id !== id))
        throw neutronError(409, 'FloatingIPPortAlreadyAssociated', 'Cannot associate floating IP with port: it already has one.');
    }
    address.portId = portId;
    address.revision += 1;
    return address;
  }

  deleteFloating(id: string): void {
    if (!this.floating.delete(id)) throw neutronError(404, 'FloatingIPNotFound', `Floating IP ${id} could not be found`);
  }

  addCredential({ name, description, unrestricted, expires_at, access_rules }: Json): Json {
    const expiresMs = Date.parse(String(expires_at));
    if (!(expiresMs > this.nowMs) || unrestricted !== false)
      throw new OpenStackError(400, { error: { code: 400, message: 'not so', title: 'Bad Request' } });
    if ([...this.credentials.values()].some((each) => each.name === name))
      throw new OpenStackError(409, { error: { code: 409, message: 'Duplicate entry found with name', title: 'Conflict' } });
    const rules = (access_rules as FakeCredential['access_rules']).map((rule) => ({ ...rule, id: this.newId() }));
    for (const { id } of rules) this.accessRules.add(id);
    const created = { id: this.newId(), name: String(name), description: String(description), expiresMs, access_rules: rules };
    this.credentials.set(created.id, created);
    return { ...created, secret: `secret of ${created.id}`.replaceAll(' ', '-') };
  }

  deleteCredential(id: string): void {
    if (!this.credentials.delete(id))
      throw new OpenStackError(404, { error: { code: 404, message: `Could not find ${id}`, title: 'Not Found' } });
  }

  deleteRule(id: string): void {
    const isHeld = [...this.credentials.values()].some(({ access_rules }) => access_rules.some((rule) => rule.id === id));
    if (isHeld) throw new OpenStackError(403, { error: { code: 403, message: 'access rule in use', title: 'Forbidden' } });
    this.accessRules.delete(id);
  }

  /** Returns the resources that would still be billed or usable. */
  leftovers(): string[] {
    const groups = [...this.groups.values()].filter(({ name }) => name !== 'default').map(({ name }) => name);
    return [
      ...this.listedServers().map(({ id }) => id),
      ...groups,
      ...[...this.floating.values(), ...this.credentials.values()].map(({ id }) => id),
    ];
  }

  addUnrelatedServer(): string {
    const groups = this.isClassic ? [] : ['default-group'];
    const id = this.newId();
    const server = { id, name: 'quilt-run1-order-0-0', body: {}, metadata: { owner: 'other-team' }, flavor: '1', groups, zone: 'nova' };
    this.servers.set(id, {
      ...server,
      createdMs: this.nowMs,
      fault: '',
      address: '10.77.0.250',
      listCount: 0,
      isStopped: false,
      endedMs: null,
    });
    return id;
  }
}

const portOf = (serverId: string): string => `port-${serverId}`;

const invalid = (message: string): OpenStackError => novaError(400, 'badRequest', message);

function checkMetadataAndUserData(metadata: Json | undefined, userData: string): void {
  const invalidEntry = Object.entries(metadata ?? {}).find(
    ([key, value]) => typeof value !== 'string' || value.length > 255 || key.length > 255,
  );
  if (invalidEntry !== undefined) throw invalid(`Invalid input for field/attribute ${invalidEntry[0]}.`);
  if (userData.length > 65_535) throw invalid('Invalid input for field/attribute user_data. It is too long');
  if (Buffer.from(userData, 'base64').toString('base64') !== userData) throw invalid("'user_data' is not a 'base64'");
}
