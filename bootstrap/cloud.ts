// The interface that a cloud provider implements so that a run can launch instances and be sure that none is leaked. A
// provider is a file or folder in bootstrap/clouds/ that exports `cloudType`, and test/compliance runs the same suite
// against all of them.
//
// Expected failures are returned as a Problem with a hint, never thrown. All calls are idempotent: the same launch
// request yields the same instances, and terminating a terminated instance succeeds. See cloud-init.ts for the boot
// sequence, and prices.ts and the launch command for sizing.

import type { KubernetesClient } from '../node/api/kubernetes.ts';
import type { ProxyAgents } from '../node/api/outbound.ts';
import type { Problem, Result } from '../node/base/errors.ts';
import type { Architecture } from './bundle/platform.ts';
import type { PublicPrices } from './prices/table.ts';

/**
 * The reason why a provider rejected a request. It decides whether the launch falls back to another zone, type or
 * market, or is rolled back.
 */
export type CloudErrorCause =
  'capacity' | 'quota' | 'throttled' | 'credentials' | 'permission' | 'not-found' | 'invalid' | 'unreachable' | 'vendor';
export interface CloudError extends Problem {
  readonly cause: CloudErrorCause;
  /** Set if the error concerns one existing host, and not the provider. The IDs of that host's instances begin with `HOST/`. */
  readonly host?: string;
}

/** The result of a call within a provider. */
export type CloudResult<Value, Failure = CloudError> =
  { readonly ok: true; readonly value: Value } | { readonly ok: false; readonly error: Failure };

/** Returns the reason why `fetch` failed, which it keeps in the error's cause. */
export const fetchFailureOf = ({ message, cause }: Error): string => (cause instanceof Error ? cause.message : message);

export type Market = 'on-demand' | 'spot';

/** On GCE, `firewall=none` leaves the ports to the network's own rules and policies. */
export const NO_FIREWALL = 'none';

/** The optional settings of one `--on` value (request-settings.ts). */
export interface InstancePolicy {
  /** Existing security groups or firewall rules, which are never changed or deleted. If set, the run creates none. */
  readonly firewalls?: readonly string[];
  /** The IPv4 ranges that the run's own firewall admits. If absent, it admits all addresses. */
  readonly allowFrom?: readonly string[];
  /** Tags on AWS, labels on GCE, and metadata on OpenStack. */
  readonly labels?: Readonly<Record<string, string>>;
  readonly networkTags?: readonly string[];
  readonly hasSecureBoot?: boolean;
  readonly arch?: 'amd64' | 'arm64';
  /** The operator's own addresses, at least one for each instance. They are attached, but never tagged or released. */
  readonly existingAddresses?: readonly string[];
}

/** Leads from a loopback port of a host to a loopback port of the launcher, as `ssh -R` does. */
export interface PortForward {
  readonly hostPort: number;
  readonly launcherPort: number;
}

export interface Forwarding {
  readonly ports: readonly PortForward[];
  /** The hosts that can connect to the launcher, and therefore get no forwards. */
  readonly directHosts: readonly string[];
}

/** One part of a launch: a number of instances of one type in one region. */
export interface CloudLaunchRequest extends InstancePolicy {
  /** Tagged on every resource of the run, so that `reap` can find it. */
  readonly runId: string;
  /** Identifies the request within its run and, with `runId`, makes it idempotent. At most 20 characters from a-z, 0-9 and '-'. */
  readonly orderId: string;
  /** Unix time in ms after which `reap` may terminate the instances. */
  readonly expiresWallMs: number;
  readonly region: string;
  /** In order of preference. If empty, the provider chooses. */
  readonly zones: readonly string[];
  /** In order of preference: the first is the requested type, and the next is tried when one has no capacity. */
  readonly machineTypes: readonly string[];
  readonly count: number;
  /** True if the run may start without some of these instances, so a foreseeable shortfall need not refuse the request. */
  readonly mayBePartial?: boolean;
  /** True if a predicted failure only gets a warning (validation-notes.ts). */
  readonly ignoresChecks?: boolean;
  /** The provider's image name. Null selects the default, a current Debian or Ubuntu with cloud-init. */
  readonly image: string | null;
  /** Text of cloud-init user data, before any encoding. */
  readonly userData: string;
  /** In order of preference. `['spot', 'on-demand']` means spot with fallback to on-demand. */
  readonly markets: readonly Market[];
  /**
   * 'reserved' gives each instance a dedicated (elastic, floating or static) IP address, for targets with an allowlist.
   * It is one of `existingAddresses`, or else is allocated and released at teardown.
   */
  readonly address: 'ephemeral' | 'reserved' | 'none';
  /** The TCP port that peers may reach from outside. */
  readonly meshPort: number;
  /**
   * For the committee only: a second open TCP port, on which an instance receives the bundle and then serves it. These
   * instances have a separate firewall, so that the port stays closed on all others.
   */
  readonly bundlePort?: number;
  /**
   * For validation: the IPv4 address that the instances connect to, or 'internet' for public addresses that do not exist yet.
   * Absent if it is unknown.
   */
  readonly joinsAt?: string | undefined;
  /** Only for a provider that has `probeLauncher`. It keeps these forwards open until the instance is terminated. */
  readonly forwarding?: Forwarding | undefined;
  /** Disk space that the run's data needs on each instance (disk-size.ts). If absent, any disk suffices. */
  readonly dataGB?: number;
  /** Maximum run duration. A provider that supports one terminates the instance after it, without the launcher. */
  readonly wallMsMax: number;
  /** The time that instances have to join. A provider whose instances can wait for capacity gives up within it. */
  readonly joinMsMax?: number | undefined;
}

/** Returns the TCP ports that the firewall opens for a launch request's instances. */
export const openPortsOf = ({ meshPort, bundlePort = 0 }: CloudLaunchRequest): number[] =>
  [meshPort, bundlePort].filter((port) => port > 0);

/** Name suffixes of a run's firewalls in a region: one for the load instances and one for the committee. */
export const FIREWALL_SUFFIXES = ['', '-committee'] as const;
export const firewallSuffixOf = ({ bundlePort }: CloudLaunchRequest): string => FIREWALL_SUFFIXES[bundlePort === undefined ? 0 : 1];

export type InstanceState = 'pending' | 'running' | 'stopping' | 'gone';

/** An instance as the provider lists it. Only instances with quilt-swarm's tags are ever listed or terminated. */
export interface Instance {
  readonly id: string;
  readonly runId: string;
  readonly orderId: string;
  readonly expiresWallMs: number | null;
  readonly region: string;
  readonly zone: string | null;
  readonly machineType: string;
  readonly market: Market;
  readonly state: InstanceState;
  readonly publicAddress: string | null;
  readonly privateAddress: string | null;
}

/** Returns an instance of a request. By default, it is a pending on-demand instance without a zone or an address. */
export function newInstance(
  { runId, orderId, expiresWallMs, region }: Pick<Instance, 'runId' | 'orderId' | 'expiresWallMs' | 'region'>,
  fields: Pick<Instance, 'id' | 'machineType'> & Partial<Instance>,
): Instance {
  const defaults = { zone: null, market: 'on-demand', state: 'pending', publicAddress: null, privateAddress: null } as const;
  return { runId, orderId, expiresWallMs, region, ...defaults, ...fields };
}

export const isAlive = ({ state }: Pick<Instance, 'state'>): boolean => state === 'pending' || state === 'running';

export const isOnHost = ({ id }: Pick<Instance, 'id'>, { host }: Pick<CloudError, 'host'>): boolean =>
  host !== undefined && id.startsWith(`${host}/`);

/** `instances` may hold fewer than requested. `errors` then gives the reasons, and the caller either continues or rolls back. */
export interface LaunchOutcome {
  readonly instances: readonly Instance[];
  readonly errors: readonly CloudError[];
  /** True if a response was lost, so instances may exist that are not in `instances`. */
  readonly isAmbiguous?: boolean;
}

export interface InstanceFilter {
  readonly region: string;
  /** Null selects all quilt-swarm runs. */
  readonly runId: string | null;
}

/**
 * A tagged resource that is created for instances: an address, a security group or a disk. It can outlive them, and
 * addresses and disks are then still billed.
 */
export interface NetworkResource {
  readonly kind: 'address' | 'group' | 'disk';
  readonly id: string;
  readonly runId: string;
  /** Null if the resource has no expiry tag, which release 0.1 did not set on GCE and OpenStack. */
  readonly expiresWallMs: number | null;
}

/**
 * The result of `terminate`. `errors` lists what could not be terminated or released; if it is empty, everything is
 * deleted or being deleted.
 */
export interface TerminateOutcome {
  readonly terminated: readonly string[];
  readonly errors: readonly CloudError[];
}

/** One line of `doctor --cloud NAME`. */
export interface CloudFinding {
  readonly name: string;
  readonly isOk: boolean;
  readonly detail: string;
  /** Hint on how to fix the problem. Absent if the check passed. */
  readonly remedy?: string;
}

export function failedFinding(name: string, { message, hint = '' }: Pick<Problem, 'message' | 'hint'>): CloudFinding {
  return { name, isOk: false, detail: message, remedy: hint };
}

/** A loopback port that leads to a port of an instance. */
export interface Tunnel {
  readonly port: number;
  /** Why the latest connection failed, which its client sees only as a reset. */
  lastError(): string | null;
}

/** `unreachable` has an error for each existing host that did not respond, whose instances are missing from the list. */
export type Listing = Result<readonly Instance[]> & { readonly unreachable?: readonly CloudError[] };

export type InstanceReference = Pick<Instance, 'id' | 'region' | 'runId'>;

/** The node's report folder on the disk of an instance. It outlasts the instance, and `terminate` never deletes it (P6). */
export interface StoredReports {
  /** Copies the folder's files, or only `file`, into the existing folder `to`. An instance without a report yields no files. */
  fetch(instance: InstanceReference, to: string, file?: string): Promise<Result<null>>;
  /** Deletes the report of a terminated instance, and with it the instance's last trace. Absent if reports stay for good. */
  readonly remove?: (instance: InstanceReference) => Promise<Result<null>>;
}

/** Asks hosts to download `urls` from the launcher, which responds with `body`. */
export interface LauncherProbe {
  readonly urls: readonly string[];
  readonly body: string;
}

/** A whole boot, with the kernel's messages, has about half as many lines. */
export const BOOT_LOG_LINES_MAX = 2000;

export interface Cloud {
  /** True if `list` is strongly consistent, so a single empty list proves that no instance remains. */
  readonly hasConsistentList?: boolean;
  /**
   * Checks everything that can be checked at no cost: region, instance type, user data size and credentials. `earlier`
   * holds the preceding requests of the same launch at this provider, which count against the same quotas.
   */
  validate(request: CloudLaunchRequest, earlier?: readonly CloudLaunchRequest[]): Promise<readonly CloudError[]>;
  /**
   * Launches in batches, with limited concurrency. An abort stops further calls; instances created until then are in
   * the outcome or are found by `list`.
   */
  launch(request: CloudLaunchRequest, signal: AbortSignal): Promise<LaunchOutcome>;
  /** A region of existing hosts fails only if none of them responds. */
  list(filter: InstanceFilter): Promise<Listing>;
  /**
   * Returns the provider's termination reason by instance ID, omitting instances that have none. Absent if the provider
   * never reports reasons.
   */
  readonly terminationReasons?: (region: string, ids: readonly string[]) => Promise<Result<ReadonlyMap<string, string>>>;
  /** Returns the end of an instance's serial console, or of its boot script's output. The text may contain secrets. */
  readonly bootLog?: (instance: InstanceReference) => Promise<Result<string>>;
  /** Present if the type has `keepsDisks`. */
  readonly reports?: StoredReports;
  /** Lists the addresses, groups and disks of all quilt-swarm runs in the region. Absent if the provider only has instances. */
  readonly listNetworkResources?: (region: string) => Promise<Result<readonly NetworkResource[]>>;
  /**
   * Terminates these instances. Once the run has none left in the region, also releases its groups, addresses, disks
   * and keys. An unlisted ID may belong to a new instance, so an eventually consistent provider either terminates it
   * too or returns an error. Pending deletions may be awaited until `untilWallMs`, and are then reported as errors.
   */
  terminate(filter: InstanceFilter & { readonly runId: string }, ids: readonly string[], untilWallMs?: number): Promise<TerminateOutcome>;
  /** Called when a teardown begins. Ends the transfers to the region's instances that would delay its calls. */
  readonly abortTransfers?: (region: string) => Promise<void>;
  /** Opens a tunnel through the provider's API. Absent, or resolves to null, if the launcher connects to the instance's address. */
  readonly tunnel?: (instance: Instance, port: number) => Promise<Result<Tunnel | null>>;
  /** Returns the addresses from which the region's hosts see this computer connect. Absent if no host exists before a launch. */
  readonly launcherAddresses?: (region: string) => Promise<Result<readonly string[]>>;
  /** Returns, for each host of the region that responds, whether it can connect to the launcher. Absent if nothing can be forwarded. */
  readonly probeLauncher?: (region: string, probe: LauncherProbe) => Promise<ReadonlyMap<string, boolean>>;
  /** Returns the architectures of the hosts that the request may use. Absent if no host exists before a launch. */
  readonly hostArchitectures?: (request: CloudLaunchRequest) => Promise<readonly Architecture[]>;
  /** Returns those of the commands that a node finds, by the name of each host. Absent if no host exists before a launch. */
  readonly findCommands?: (request: CloudLaunchRequest, commands: readonly string[]) => Promise<ReadonlyMap<string, readonly string[]>>;
  /** Returns the account or project that is billed, as the provider names it. Absent if nothing is billed. */
  readonly account?: (region: string) => Promise<Result<string>>;
  /** Returns how far the local clock is ahead of the provider's, based on the last response, or null before the first. */
  readonly clockAheadMs?: (region: string) => number | null;
  check(region: string): Promise<readonly CloudFinding[]>;
  /**
   * Returns the problems that prevent instances from assuming an IAM role that may write to an S3 bucket. Absent if the
   * provider has no such roles.
   */
  readonly checkRole?: (region: string) => Promise<readonly Problem[]>;
  /**
   * Returns the highest spot price of the last day across the region's zones, in US dollars per hour, by instance type.
   * Absent if the API does not offer it.
   */
  readonly spotPrices?: (region: string, machineTypes: readonly string[]) => Promise<Result<ReadonlyMap<string, number>>>;
}

/** Dependencies that are injected into a provider. No provider module reads the environment, the clock or randomness directly. */
export interface CloudComponents {
  /** The regions that the caller will use, if it knows them. */
  readonly regions?: readonly string[];
  readonly environment: (name: string) => string | undefined;
  readonly wallNowMs: () => number;
  /** Resolves after `ms`, or rejects with the signal's reason. */
  readonly sleep: (ms: number, signal?: AbortSignal) => Promise<void>;
  /** Returns a number in [0, 1), for retry jitter. */
  readonly random: () => number;
  /** Receives progress messages for the user while the provider is slow. */
  readonly onProgress?: (sentence: string) => void;
  /** Prompts for one line at the terminal. Returns null without a terminal. */
  readonly prompt?: (question: string) => Promise<string | null>;
  /** Set behind a proxy, for libraries that do not use `fetch`. */
  readonly agents?: ProxyAgents | undefined;
  /** Throws an error that names the cause. The k8s provider requires it for QUILT_K8S_POD_TEMPLATE. */
  readonly readPodTemplate?: (path: string) => Readonly<Record<string, unknown>>;
  /** Opens a client for a kubeconfig context, or for the default one. The k8s provider requires it. */
  readonly openKubernetes?: (context: string | undefined) => Promise<Result<KubernetesClient>>;
}

export interface CloudType {
  /** As written in `--on NAME:REGION:TYPE=COUNT`. */
  readonly name: string;
  readonly summary: string;
  /**
   * The way an instance is terminated without the launcher. 'shutdown': powering off terminates it. 'max-run-duration':
   * the provider enforces a time limit. 'credential': the instance calls the API with a restricted credential.
   * 'process': it is a process that exits.
   */
  readonly selfTermination: 'shutdown' | 'max-run-duration' | 'credential' | 'process';
  /** Maximum size of the user data before encoding. */
  readonly userDataBytesMax: number;
  readonly markets: readonly Market[];
  /** What an instance runs at boot: cloud-init user data, or the same steps as a script for a host or a container (cloud-init.ts). */
  readonly boot: 'cloud-init' | 'script' | 'container';
  /**
   * Returns the minimum permissions for a launch in the provider's policy format, derived from the table of API calls.
   * Absent if the provider has no permissions.
   */
  readonly minimumPermissions?: () => string;
  /** Fetches the current public prices for a region, without an account. May take minutes. Absent if the provider publishes none. */
  readonly publicPrices?: (components: Pick<CloudComponents, 'environment'>, region: string) => Promise<Result<PublicPrices>>;
  /**
   * Derives the CPU architecture from the name of an instance type. Absent for existing hosts and for types whose names
   * do not indicate it.
   */
  readonly architectureOf?: (machineType: string) => Architecture;
  /** Whether the disk of an instance can still be read after the instance has ended. */
  readonly keepsDisks?: boolean;
  /** Whether spot instances get an interruption notice that `join --watch-interruption NAME` can receive. */
  readonly hasInterruptionNotice?: boolean;
  /**
   * Whether an instance has its reserved address from its first packet. Otherwise the address is attached as the launch
   * request completes.
   */
  readonly bootsWithReservedAddress?: boolean;
  /** Returns the `join` arguments for an instance of this type. On shared hosts, they set this node's portion of the host. */
  joinFlags(machineType: string): readonly string[];
  /**
   * For providers whose hosts are defined in local files: returns the environment variables that name those files. The
   * launch record stores them, so that `reap` finds the hosts from any folder. They must hold no secrets and nothing
   * that runs a program.
   */
  readonly inventoryVariables?: (environment: CloudComponents['environment']) => Readonly<Record<string, string>>;
  /**
   * Non-secret environment variables that select the account or project. They are compared if the account itself
   * (`Cloud.account`) was not recorded.
   */
  readonly accountVariables?: readonly string[];
  /** Environment variables that name the user's default region. `doctor` checks the first that is set. */
  readonly regionVariables?: readonly string[];
  /** The region that `doctor` checks if neither the user nor a variable names one. */
  readonly defaultRegion?: string;
  /** Fails if credentials or settings are missing. The Problem names them and states where they are read from. */
  create(components: CloudComponents): Promise<Result<Cloud>>;
}

/** Tag keys on every created resource: tags on AWS, labels on GCE, metadata on OpenStack. */
export const TAG_KEYS = { run: 'quilt-run', order: 'quilt-order', expires: 'quilt-expires' } as const;

export function runTagsOf({ runId, orderId, expiresWallMs }: CloudLaunchRequest): Record<string, string> {
  return { [TAG_KEYS.run]: runId, [TAG_KEYS.order]: orderId, [TAG_KEYS.expires]: String(Math.ceil(expiresWallMs)) };
}

/** Returns null if the tag is absent, or is not an integer that makes a valid date. */
export function parseExpiryTag(tag = ''): number | null {
  const expiresWallMs = /^\d+$/.test(tag) ? new Date(Number(tag)).getTime() : Number.NaN;
  return Number.isNaN(expiresWallMs) ? null : expiresWallMs;
}

/** Encodes the tags as text, for resources that have a description but no tags. */
export const formatTagDescription = ({ runId, expiresWallMs }: Pick<CloudLaunchRequest, 'runId' | 'expiresWallMs'>): string =>
  `${TAG_KEYS.run}=${runId} ${TAG_KEYS.expires}=${Math.ceil(expiresWallMs)}`;

/** Parses the tags in a description. Returns null if it does not hold quilt-swarm's tags. */
export function parseTagDescription(description = ''): Pick<NetworkResource, 'runId' | 'expiresWallMs'> | null {
  const tags = new Map(description.split(' ').map((word) => word.split('=') as [string, string | undefined]));
  const runId = tags.get(TAG_KEYS.run);
  if (runId === undefined || !description.startsWith(`${TAG_KEYS.run}=`)) return null;
  return { runId, expiresWallMs: parseExpiryTag(tags.get(TAG_KEYS.expires)) };
}

/** Returns nothing if the description does not hold quilt-swarm's tags. */
export function describedResource(kind: NetworkResource['kind'], id = '', description?: string): NetworkResource[] {
  const tags = parseTagDescription(description);
  return tags === null ? [] : [{ kind, id, ...tags }];
}
