// Starts the committee of a launch before any load instance is requested: creates its instances, uploads the program to
// each, and sends them the ticket once their addresses are known. The launcher opens every connection. The launch
// continues without members that fail to start, as long as a majority does.

import { randomBytes } from 'node:crypto';
import type { ProgramBundle } from '../../../bootstrap/bundle/program-bundle.ts';
import type { Cloud, Instance, Tunnel } from '../../../bootstrap/cloud.ts';
import { isAlive } from '../../../bootstrap/cloud.ts';
import { majorityOf } from '../../../bootstrap/committee-placement.ts';
import { uploadProgram, uploadStart } from '../../../bootstrap/committee-upload.ts';
import { cloudOf, type FleetComponents, type FleetPart } from '../../../bootstrap/fleet-record.ts';
import { regionText } from '../../../bootstrap/host-list.ts';
import { type InstanceRequest, sliceRequest } from '../../../bootstrap/launch-request.ts';
import { isPodRequest } from '../../../bootstrap/pod-request.ts';
import { type Identity, makeIdentity } from '../../adapters/identity.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { type LaunchHost, parseHost } from './host.ts';
import { instanceCountOf } from './layout.ts';
import { consoleCommands } from './missing-instances.ts';
import { BUNDLE_PORT, freeLoopbackPorts } from './ports.ts';
import { commonBoot, type LaunchRequestContext, LOOPBACK, proxiedPortOf, toCloudLaunchRequest, userDataOf } from './requests.ts';

/** Each member is a separate launch request, because it has its own keys. */
export interface CommitteeMember extends FleetPart {
  readonly uploadKey: string;
  readonly uploadPort: number;
  readonly identity: Identity;
}

/** A member that has the program. */
export interface ReadyMember extends CommitteeMember {
  readonly instance: Instance;
  readonly host: LaunchHost;
  /** Set if this machine cannot connect to `host`. */
  readonly tunnels: MemberTunnels | null;
}

interface MemberTunnels {
  readonly bundle: Tunnel;
  readonly mesh: Tunnel;
}

/** How long the launch waits for the other members once a majority has completed a step. */
export const STRAGGLER_MS = 120_000;
/** A member that has the program and the ticket joins within seconds unless its mesh port is blocked. */
const JOIN_MS_MAX = 120_000;
const POLL_MS = 100;
/** Pause between attempts, by provider. Processes and pods start much faster than virtual machines. */
const retryMsOf = (cloud: string): number => ({ local: POLL_MS, k8s: 200 })[cloud] ?? 3000;

/** `context.lifeMs` is the committee's lifetime. `waitMs` is the time limit for the instances to boot and receive the program. */
export async function committeeRequests(
  context: LaunchRequestContext,
  committee: readonly InstanceRequest[],
  { bundlePort = BUNDLE_PORT, waitMs }: { readonly bundlePort?: number | undefined; readonly waitMs: number },
): Promise<Result<CommitteeMember[]>> {
  const requests = committee.flatMap((request) => Array.from({ length: request.count }, (_, index) => sliceRequest(request, index, 1)));
  const localPorts = await freeLoopbackPorts(2 * requests.filter(({ cloud }) => cloud === 'local').length);
  const members: CommitteeMember[] = [];
  for (const [index, request] of requests.entries()) {
    const isLocal = request.cloud === 'local';
    const proxiedPort = proxiedPortOf(request, context.flags);
    const [meshPort = 0, port = 0] = isLocal ? localPorts.splice(0, 2) : [proxiedPort ?? context.flags.meshPort, bundlePort];
    const uploadPort = proxiedPort ?? port;
    const host = isLocal ? LOOPBACK : '0.0.0.0';
    const uploadKey = randomBytes(32).toString('hex');
    const userData = userDataOf(context.clouds.typeOf(request.cloud), {
      ...commonBoot(context, request, `/ip4/${host}/tcp/${meshPort}`),
      committee: { uploadKey, host, port, uploadPort, waitS: Math.ceil((waitMs + JOIN_MS_MAX) / 1000) },
    });
    if (!userData.ok) return userData;
    const launchRequest = {
      ...toCloudLaunchRequest(request, `c${index}`, { ...context, userData: userData.value }),
      meshPort,
      bundlePort: port,
    };
    members.push({ cloud: request.cloud, request: launchRequest, uploadKey, uploadPort, identity: makeIdentity() });
  }
  return ok(members);
}

export interface CommitteeRun {
  readonly fleet: Pick<FleetComponents, 'clouds' | 'sleep' | 'wallNowMs' | 'onProgress'>;
  /** The planned size, from which the majority is computed. */
  readonly size: number;
  readonly signal: AbortSignal;
}

/** The outcome of one attempt at a step. A failure is retried unless it is final. */
type Attempt<Value> = { readonly value: Value } | { readonly reason: string; readonly isFinal?: boolean };

interface Step<Each, Value> {
  /** Completes the sentence "N of M committee instances ...". */
  readonly outcome: string;
  readonly hint: string;
  readonly limitMs: number;
  attempt(member: Each, signal: AbortSignal): Promise<Attempt<Value>>;
}

/** Repeats a step for each member until all have completed it, a majority is out of reach, or the time is up. */
async function runStepForMajority<Each extends CommitteeMember, Value>(
  { fleet, size, signal }: CommitteeRun,
  members: readonly Each[],
  step: Step<Each, Value>,
): Promise<Result<Value[]>> {
  const stepAbort = new AbortController();
  const stopSignal = AbortSignal.any([signal, stepAbort.signal]);
  const values = new Map<Each, Value>();
  const reasons = new Map<Each, string>();
  const pending = new Set(members);
  let untilMs = fleet.wallNowMs() + step.limitMs;
  const retryUntilDone = async (member: Each): Promise<void> => {
    while (!stopSignal.aborted) {
      const attempt = await step.attempt(member, stopSignal);
      if (stopSignal.aborted) return;
      if ('value' in attempt) values.set(member, attempt.value);
      else reasons.set(member, attempt.reason);
      if ('value' in attempt || attempt.isFinal) return void pending.delete(member);
      await fleet.sleep(retryMsOf(member.cloud));
    }
  };
  for (const member of members) void retryUntilDone(member);
  while (pending.size > 0 && values.size + pending.size >= majorityOf(size) && !signal.aborted && fleet.wallNowMs() < untilMs) {
    if (values.size >= majorityOf(size)) untilMs = Math.min(untilMs, fleet.wallNowMs() + STRAGGLER_MS);
    await fleet.sleep(POLL_MS);
  }
  stepAbort.abort();
  if (signal.aborted)
    return fail({ code: 'QUILT_LAUNCH_INTERRUPTED', message: 'the launch was interrupted while its committee was starting' });
  const missing = members
    .filter((member) => !values.has(member))
    .map((member) => `${member.cloud} ${regionText(member.request.region)}: ${reasons.get(member) ?? 'still in progress'}`);
  const summary = `${values.size} of ${size} committee instances ${step.outcome}`;
  if (values.size < majorityOf(size)) {
    const message = `${summary}, but the run needs ${majorityOf(size)} (${missing.join('; ')})`;
    return fail({ code: 'QUILT_LAUNCH_SHORT', message, hint: step.hint } satisfies Problem);
  }
  if (missing.length > 0) fleet.onProgress?.(`${summary}; the launch continues without the others (${missing.join('; ')})`);
  return ok(members.flatMap((member) => values.get(member) ?? []));
}

const targetOf = ({ host, uploadPort, uploadKey, tunnels }: ReadyMember) => ({
  host: tunnels !== null ? LOOPBACK : host.urlHost.replace(/^\[|\]$/g, ''),
  port: tunnels?.bundle.port ?? uploadPort,
  uploadKey,
});

const addressOf = ({ host, request }: ReadyMember): string => `${host.multiaddrPrefix}/tcp/${request.meshPort}`;
export const seedAddressOf = (member: ReadyMember): string => `${addressOf(member)}/p2p/${member.identity.nodeId}`;

/** The address at which this machine dials a member, if it differs from the one in the ticket. */
export const tunnelAddressesOf = ({ tunnels, identity }: ReadyMember): string[] =>
  tunnels === null ? [] : [`/ip4/${LOOPBACK}/tcp/${tunnels.mesh.port}/p2p/${identity.nodeId}`];

async function openTunnels(cloud: Cloud, instance: Instance, { request }: CommitteeMember): Promise<Result<MemberTunnels | null>> {
  if (cloud.tunnel === undefined) return ok(null);
  const [bundle, mesh] = await Promise.all([cloud.tunnel(instance, request.bundlePort ?? 0), cloud.tunnel(instance, request.meshPort)]);
  if (!bundle.ok) return bundle;
  if (!mesh.ok) return mesh;
  return ok(bundle.value && mesh.value && { bundle: bundle.value, mesh: mesh.value });
}

/** Returns the final failure of a member whose instance has ended, with the provider's reason, or null if it is alive. */
async function terminationOf(cloud: Cloud, instance: Instance): Promise<Attempt<never> | null> {
  if (isAlive(instance)) return null;
  const reasons = await cloud.terminationReasons?.(instance.region, [instance.id]);
  const reason = reasons?.ok ? reasons.value.get(instance.id) : undefined;
  return { reason: `${instance.id} terminated while booting${reason === undefined ? '' : `: ${reason}`}`, isFinal: true };
}

async function currentInstance(cloud: Cloud, instance: Instance): Promise<Instance> {
  const listed = await cloud.list({ region: instance.region, runId: instance.runId });
  return (listed.ok ? listed.value.find(({ id }) => id === instance.id) : undefined) ?? instance;
}

const connectionHint = (members: readonly CommitteeMember[], port: number | undefined): string =>
  members.every(isPodRequest)
    ? `this machine must be able to reach TCP port ${port} of the pods: by port forwarding, or directly inside the cluster`
    : `this machine must be able to connect to TCP port ${port} of the instances`;

/** Uploads the program to each member whose instance was created, as soon as it has booted. Fails with QUILT_LAUNCH_SHORT. */
export function uploadToCommittee(
  run: CommitteeRun,
  members: readonly CommitteeMember[],
  { instances, bundle, waitMs }: { readonly instances: readonly Instance[]; readonly bundle: ProgramBundle; readonly waitMs: number },
): Promise<Result<ReadyMember[]>> {
  const created = members.flatMap((member) =>
    instances.filter(({ orderId }) => orderId === member.request.orderId).map((instance) => ({ ...member, instance })),
  );
  const consoles = consoleCommands(created.map(({ cloud, instance }) => ({ ...instance, cloud })));
  const hints = [
    connectionHint(members, members[0]?.uploadPort),
    'a slow upload needs a longer --join-within',
    ...(members.every(isPodRequest)
      ? []
      : [
          'on a private network, launch over a VPN with ,address=none, or give the committee ,address=reserved, or use --committee 0 with --host',
        ]),
    ...consoles.map((command) => `see ${command}`),
  ];
  const opened = new Map<CommitteeMember, MemberTunnels | null>();
  return runStepForMajority<(typeof created)[number], ReadyMember>(run, created, {
    outcome: 'received the program',
    hint: hints.join('; '),
    limitMs: waitMs,
    async attempt(member, signal) {
      const cloud = cloudOf(run.fleet, member.cloud);
      const instance = await currentInstance(cloud, member.instance);
      const termination = await terminationOf(cloud, instance);
      if (termination !== null) return termination;
      const host = parseHost(
        (member.request.address === 'none' ? instance.privateAddress : null) ?? instance.publicAddress ?? instance.privateAddress ?? '',
      );
      if (host === null) return { reason: `${instance.id} has no address` };
      const tunnels = opened.has(member) ? ok(opened.get(member) ?? null) : await openTunnels(cloud, instance, member);
      if (!tunnels.ok) return { reason: tunnels.problems.map(({ message }) => message).join('; ') };
      opened.set(member, tunnels.value);
      const ready = { ...member, instance, host, tunnels: tunnels.value };
      const reason = await uploadProgram(targetOf(ready), bundle, signal);
      return reason === null ? { value: ready } : { reason: `${host.urlHost}: ${ready.tunnels?.bundle.lastError() ?? reason}` };
    },
  });
}

/** Sorts the members by proximity to a request's instances: the same region first, then the same provider. */
function nearestFirst(members: readonly ReadyMember[], { cloud, region }: InstanceRequest): ReadyMember[] {
  const distanceOf = (member: ReadyMember): number => (member.cloud === cloud ? Number(member.request.region !== region) : 2);
  return members.toSorted((one, other) => distanceOf(one) - distanceOf(other));
}

export const originsFor = (members: readonly ReadyMember[], request: InstanceRequest): string[] =>
  nearestFirst(members, request).map(({ host, request }) => `http://${host.urlHost}:${request.bundlePort}`);

export interface CommitteeJoinOptions {
  readonly ticket: string;
  /** The path under which the members serve the program. */
  readonly token: string;
  readonly load: readonly InstanceRequest[];
  readonly hasJoined: (nodeId: string) => boolean;
}

/** Sends the ticket, and resolves to the members that then joined the swarm. Fails with QUILT_LAUNCH_SHORT. */
export function joinCommittee(
  run: CommitteeRun,
  members: readonly ReadyMember[],
  { ticket, token, load, hasJoined }: CommitteeJoinOptions,
): Promise<Result<ReadyMember[]>> {
  const started = new Set<ReadyMember>();
  return runStepForMajority<ReadyMember, ReadyMember>(run, members, {
    outcome: 'joined the swarm',
    hint: connectionHint(members, members[0]?.request.meshPort),
    limitMs: JOIN_MS_MAX,
    async attempt(member, signal) {
      const { identity, host } = member;
      if (hasJoined(identity.nodeId)) return { value: member };
      if (!started.has(member)) {
        const machines = instanceCountOf(load.filter((request) => nearestFirst(members, request)[0] === member));
        const start = { ticket, token, machines, nodeSeed: Buffer.from(identity.seed).toString('hex'), announce: addressOf(member) };
        const reason = await uploadStart(targetOf(member), start, signal);
        if (reason !== null) return { reason: `${host.urlHost}: ${reason}` };
        started.add(member);
      }
      const cloud = cloudOf(run.fleet, member.cloud);
      const termination = await terminationOf(cloud, await currentInstance(cloud, member.instance));
      return termination ?? { reason: `${host.urlHost} has the ticket, but its node could not be reached` };
    },
  });
}
