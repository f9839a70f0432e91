// The state of one region of the mock EC2, driven by a manual clock: instances that start, appear and terminate with
// delays, security groups, addresses, volumes and client tokens. It is independent of the wire format; an action maps
// input to output or throws an Ec2Error. See ec2.ts for what the mock enforces.

import { Ec2Error, type Input, parts, text } from './ec2-wire.ts';

export type Tags = ReadonlyMap<string, string>;

export interface FakeInstance {
  readonly id: string;
  readonly type: string;
  readonly zone: string;
  readonly isSpot: boolean;
  readonly tags: Tags;
  readonly groups: readonly string[];
  readonly createdMs: number;
  readonly hasPublicAddress: boolean;
  readonly number: number;
  readonly reason: string;
  readonly request: Input;
  endedMs: number | null;
}
/** Backs mock instances with something real, and is notified when one starts or terminates. */
export interface InstanceHost {
  start(instance: FakeInstance): void;
  end(instance: FakeInstance): void;
}
export interface FakeGroup {
  readonly id: string;
  readonly name: string;
  readonly vpc: string;
  readonly tags: Tags;
  readonly createdMs: number;
  readonly permissions: string[];
}
export interface FakeSubnet {
  readonly vpc: string;
  readonly zone: string;
}
export interface FakeAddress {
  readonly id: string;
  readonly ip: string;
  readonly tags: Tags;
  association: { readonly id: string; readonly instanceId: string } | null;
}

/** A volume that outlives its instance. */
export interface FakeVolume {
  readonly id: string;
  readonly instanceId: string;
  readonly tags: Tags;
}

/** Time from the launch request until an instance is running. */
const BOOT_MS = 12_000;
/** Time until a new instance appears in API responses. */
const VISIBLE_AFTER_MS = 3_000;
/** Time from the terminate request until an instance is terminated. */
const SHUTDOWN_MS = 30_000;
const GROUP_VISIBLE_AFTER_MS = 1_500;
const ZONES = ['a', 'b', 'c'];
export const DEFAULT_VPC = 'vpc-1';

export const MACHINE_TYPES: Readonly<Record<string, { cores: number; architecture: string; zones: readonly string[] }>> = {
  't3.micro': { cores: 2, architecture: 'x86_64', zones: ['a', 'b', 'c'] },
  'c7i.large': { cores: 2, architecture: 'x86_64', zones: ['a', 'b', 'c'] },
  'c7i.xlarge': { cores: 4, architecture: 'x86_64', zones: ['a', 'b'] },
  'c7g.large': { cores: 2, architecture: 'arm64', zones: ['a', 'b', 'c'] },
};

export interface Limits {
  /** vCPU quotas for on-demand and spot instances. */
  cores: number;
  spotCores: number;
  addresses: number;
  /** Maximum page size, regardless of MaxResults. */
  page: number;
}

export type StateName = 'pending' | 'running' | 'shutting-down' | 'terminated';

export class Region {
  readonly name: string;
  readonly clock: () => number;
  readonly instances = new Map<string, FakeInstance>();
  readonly groups = new Map<string, FakeGroup>();
  readonly addresses = new Map<string, FakeAddress>();
  readonly volumes = new Map<string, FakeVolume>();
  /** Subnets outside the default VPC, whose subnets are not modeled. */
  readonly subnets = new Map<string, FakeSubnet>();
  /** Routes in wire format, by subnet ID. All other subnets use the table `main`. */
  readonly routeTables = new Map<string, readonly Input[]>([['main', [{ destinationCidrBlock: '0.0.0.0/0', gatewayId: 'igw-1' }]]]);
  readonly tokens = new Map<string, { readonly request: string; readonly ids: readonly string[] }>();
  readonly limits: Limits = { cores: 2000, spotCores: 2000, addresses: 5, page: 1000 };
  /** Remaining capacity in instances, keyed by market/type/zone. A missing key means unlimited. */
  readonly capacity = new Map<string, number>();
  /** If set, new instances terminate with this reason before they are listed. */
  launchFailureReason = '';
  bootMs = BOOT_MS;
  visibleAfterMs = VISIBLE_AFTER_MS;
  hasDefaultVpc = true;
  host: InstanceHost | null = null;
  #lastNumber = 0;

  constructor(name: string, clock: () => number) {
    this.name = name;
    this.clock = clock;
  }

  get zones(): readonly string[] {
    return ZONES.map((letter) => this.name + letter);
  }

  number(): number {
    this.#lastNumber += 1;
    return this.#lastNumber;
  }
  id(prefix: string): string {
    return `${prefix}-0${this.number().toString(16).padStart(16, '0')}`;
  }

  stateOf({ createdMs, endedMs }: FakeInstance): StateName {
    const now = this.clock();
    if (endedMs !== null && now >= endedMs) return now - endedMs >= SHUTDOWN_MS ? 'terminated' : 'shutting-down';
    return now - createdMs >= this.bootMs ? 'running' : 'pending';
  }
  isVisible({ createdMs }: FakeInstance): boolean {
    return this.clock() - createdMs >= this.visibleAfterMs;
  }
  isGroupVisible({ createdMs }: FakeGroup): boolean {
    return this.clock() - createdMs >= GROUP_VISIBLE_AFTER_MS;
  }
  /** Returns the instances that are neither terminating nor scheduled to terminate. */
  alive(): FakeInstance[] {
    return [...this.instances.values()].filter(({ endedMs }) => endedMs === null);
  }

  end(instance: FakeInstance): void {
    if (instance.endedMs === null) this.host?.end(instance);
    instance.endedMs ??= this.clock();
    for (const address of this.addresses.values()) if (address.association?.instanceId === instance.id) address.association = null;
  }

  /** Returns the instance, or throws if its ID is malformed or it is not visible yet. */
  instance(id: string): FakeInstance {
    if (!/^i-([0-9a-f]{8}|[0-9a-f]{17})$/.test(id)) throw new Ec2Error('InvalidInstanceID.Malformed', `Invalid id: "${id}"`);
    const instance = this.instances.get(id);
    if (instance === undefined || !this.isVisible(instance))
      throw new Ec2Error('InvalidInstanceID.NotFound', `The instance ID '${id}' does not exist`);
    return instance;
  }
  group(id: string): FakeGroup {
    if (!/^sg-([0-9a-f]{8}|[0-9a-f]{17})$/.test(id)) throw new Ec2Error('InvalidGroupId.Malformed', `Invalid id: "${id}"`);
    const group = this.groups.get(id);
    if (group === undefined || !this.isGroupVisible(group))
      throw new Ec2Error('InvalidGroup.NotFound', `The security group '${id}' does not exist`);
    return group;
  }
  address(id: string): FakeAddress {
    const address = this.addresses.get(id);
    if (address === undefined) throw new Ec2Error('InvalidAllocationID.NotFound', `The allocation ID '${id}' does not exist`);
    return address;
  }

  /** Adds an instance that does not belong to quilt-swarm, and returns its ID. */
  addForeignInstance(): string {
    const id = this.id('i');
    const tags = new Map([['Name', 'not ours']]);
    const defaults = {
      type: 't3.micro',
      zone: `${this.name}a`,
      isSpot: false,
      groups: [],
      hasPublicAddress: false,
      reason: '',
      request: {},
    };
    this.instances.set(id, { ...defaults, id, tags, createdMs: this.clock() - BOOT_MS, number: this.number(), endedMs: null });
    return id;
  }

  volumeState({ instanceId }: FakeVolume): string {
    const instance = this.instances.get(instanceId);
    return instance === undefined || this.stateOf(instance) === 'terminated' ? 'available' : 'in-use';
  }

  /** Returns the IDs of all remaining instances, security groups, addresses and volumes. */
  leftovers(): readonly string[] {
    return [...this.alive().map(({ id }) => id), ...this.groups.keys(), ...this.addresses.keys(), ...this.volumes.keys()];
  }
}

/** Returns the tags for one resource type. Like EC2, rejects a type that the action does not create. */
export function tagsFor(input: Input, kind: string, allowed: readonly string[]): Tags {
  for (const specification of parts(input, 'TagSpecification')) {
    const type = text(specification, 'ResourceType');
    if (!allowed.includes(type))
      throw new Ec2Error('InvalidParameterValue', `'${type}' is not a valid taggable resource type for this operation.`);
    const tags = parts(specification, 'Tag').map((tag) => [text(tag, 'Key'), text(tag, 'Value')] as const);
    for (const [key, value] of tags) {
      if (key === '' || key.length > 128 || key.startsWith('aws:')) throw new Ec2Error('InvalidParameterValue', `tag key '${key}'`);
      if (value.length > 256) throw new Ec2Error('InvalidParameterValue', `the value of tag '${key}' is too long`);
    }
    if (new Set(tags.map(([key]) => key)).size < tags.length) throw new Ec2Error('InvalidParameterValue', 'Duplicate tag key');
    if (type === kind) return new Map(tags);
  }
  return new Map();
}

/**
 * Evaluates the filters of a request. Unknown filters are rejected so that a misspelled name cannot match everything.
 * `fields` holds the filterable attributes other than tags.
 */
export function matchesFilters(input: Input, tags: Tags, fields: Readonly<Record<string, string>> = {}): boolean {
  return parts(input, 'Filter').every((filter) => {
    const name = text(filter, 'Name');
    const values = (filter.Value ?? []) as readonly string[];
    const field = fields[name];
    if (field !== undefined) return values.includes(field);
    if (name === 'tag-key') return values.some((value) => tags.has(value));
    if (name.startsWith('tag:')) return values.includes(tags.get(name.slice(4)) ?? '\0');
    throw new Ec2Error('InvalidParameterValue', `The filter '${name}' is invalid`);
  });
}

/** Returns one page and the token of the next. The token encodes only an offset. */
export function pageOf<Item>(input: Input, all: readonly Item[], pageMax: number): { items: readonly Item[]; nextToken?: string } {
  const requestedSize = text(input, 'MaxResults') === '' ? pageMax : Number(text(input, 'MaxResults'));
  if (!Number.isInteger(requestedSize) || requestedSize < 5 || requestedSize > 1000)
    throw new Ec2Error(
      'InvalidParameterValue',
      `Value ( ${requestedSize} ) for parameter maxResults is invalid. Expecting a value between 5 and 1000.`,
    );
  const token = text(input, 'NextToken');
  const from = token === '' ? 0 : Number(/^page-(\d+)$/.exec(token)?.[1] ?? Number.NaN);
  if (Number.isNaN(from)) throw new Ec2Error('InvalidNextToken', `The token '${token}' is invalid`);
  const to = from + Math.min(requestedSize, pageMax);
  return { items: all.slice(from, to), ...(to < all.length ? { nextToken: `page-${to}` } : {}) };
}

export const wireTags = (tags: Tags) => [...tags].map(([key, value]) => ({ key, value }));
