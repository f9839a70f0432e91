// Brings the enrolled hosts into a run of `run`, `seed` or `launch`. They are contacted before anything starts, so that
// a missing host costs nothing, and invited once the seed has a ticket. The invitation is repeated throughout the run,
// which reconnects a host that has rebooted or lost its network.

import { err } from '../../adapters/terminal.ts';
import { type ExitName, fail, ok, type Problem, type Result } from '../../base/errors.ts';
import type { ListenAddress } from '../../base/host-port.ts';
import { isLoopbackAddress } from '../../base/multiaddr.ts';
import { problemsIn } from '../../base/results.ts';
import type { EnrolledHosts } from '../../core/messages.ts';
import type { ValidScenario } from '../../plan/scenario-types.ts';
import type { RuntimeClock } from '../../runtime/dependencies.ts';
import { wait } from '../../runtime/runtime-clock.ts';
import { isHostMetric } from '../../stats/metrics/host-metrics.ts';
import { missingHostProblems } from '../faults/local-scouts.ts';
import type { HostLabels } from '../faults/scout-host.ts';
import type { Seed } from '../run/compose-seed.ts';
import { systemClock } from '../system-clock.ts';
import type { HostClient, HostClients } from './host-client.ts';
import { type EnrolledHost, enrollmentFolder, type HostsFlag, selectHosts } from './host-list.ts';

export interface RemoteScoutsInit extends HostsFlag {
  /** Returns what the scenario would lack with only these hosts. */
  readonly lacking: (hosts: readonly HostLabels[]) => Problem[];
  /** Other scouts can join with the ticket, so a lack is a problem only if an enrolled host is absent. */
  readonly isOpen?: boolean;
  /** The scenario's `setupTimeout`, which can extend the time for a scout to join. */
  readonly setupMsMax?: number | undefined;
  readonly clock?: RuntimeClock;
  readonly folder?: string;
  readonly log?: (line: string) => void;
}

export interface RemoteScouts {
  /** For the manifest, so that any coordinator waits for the scouts and reports the absent hosts. */
  readonly enrolledHosts?: EnrolledHosts;
  /** The longest time that `invite` takes. */
  readonly joinMsMax: number;
  /**
   * Resolves when the scouts have joined. With a committee, they dial it themselves, and this only
   * waits until they are started.
   */
  invite(seed: Seed): Promise<Result<null>>;
  /** Frees the hosts for the next run, unless this one continues without this process. */
  close(): Promise<void>;
}

/** Time for the agent of a needed host to come up, and the least time for its scout to join. */
const WAIT_MS_MAX = 30_000;
const REPEAT_MS = 1_000;
const POLL_MS = 50;

const NO_REMOTE_SCOUTS: RemoteScouts = { joinMsMax: 0, invite: async () => ok(null), close: async () => {} };

export function needsScouts({ faultSchedule, thresholds }: Pick<ValidScenario, 'faultSchedule' | 'thresholds'>): boolean {
  const { scoutsExpected = 0, faults = [], steady = [], stop } = faultSchedule ?? {};
  const conditions = [...thresholds, ...steady, ...(stop?.thresholds ?? [])];
  return scoutsExpected > 0 || faults.some(({ actor }) => actor === 'scout') || conditions.some(({ metric }) => isHostMetric(metric));
}

const isUnreachable = ({ code }: Problem): boolean => code === 'QUILT_HOST_UNREACHABLE';

/** Returns the enrolled hosts that a run uses. */
export function hostsFor({ hosts }: HostsFlag, scenario: ValidScenario | undefined): Result<EnrolledHost[]> {
  const isWanted = hosts === undefined ? scenario !== undefined && needsScouts(scenario) : hosts.length > 0;
  return isWanted ? selectHosts(enrollmentFolder(), hosts) : ok([]);
}

/** For `seed` and `launch`, whose load nodes are counted elsewhere. */
export async function openRemoteScoutsBesideTicket(
  flags: HostsFlag,
  scenario: ValidScenario | undefined,
  file: string,
): Promise<Result<RemoteScouts>> {
  const hosts = hostsFor(flags, scenario);
  const lacking = (labels: readonly HostLabels[]): Problem[] =>
    missingHostProblems(scenario?.faultSchedule, labels, Number.POSITIVE_INFINITY, file);
  return hosts.ok ? openRemoteScouts(hosts.value, { hosts: flags.hosts, lacking, isOpen: true, setupMsMax: scenario?.setupMsMax }) : hosts;
}

export async function openRemoteScouts(hosts: readonly EnrolledHost[], init: RemoteScoutsInit): Promise<Result<RemoteScouts>> {
  const { lacking, clock = systemClock, folder = enrollmentFolder(), log = err } = init;
  if (hosts.length === 0) return ok(NO_REMOTE_SCOUTS);
  const opened = await (await import('./host-client.ts')).openHostClients(folder, hosts);
  if (!opened.ok) return opened;
  const { clients, close } = opened.value;
  const untilMs = clock.nowMs() + WAIT_MS_MAX;
  const joinMsMax = Math.max(WAIT_MS_MAX, init.setupMsMax ?? 0);
  for (let round = 0; ; round++) {
    const statuses = await Promise.all(clients.map((client) => client.status()));
    const absences = problemsIn(statuses);
    const labels = statuses.flatMap((status) => (status.ok ? [status.value] : []));
    const lacks = [...duplicateNames(labels), ...(init.isOpen === true && absences.length === 0 ? [] : lacking(labels))];
    if (lacks.length === 0 && (init.hosts === undefined || absences.length === 0)) {
      for (const { message, hint } of absences) log(`continuing without ${message}${hint === undefined ? '' : ` (${hint})`}`);
      const ready = clients.filter((_, index) => statuses[index]?.ok);
      for (const [index, { address }] of ready.entries()) log(`host ${address} takes part as the scout ${labels[index]?.labels.host}`);
      const enrolledHosts = {
        invited: labels.flatMap((each) => each.labels.host ?? []),
        absent: clients.filter((_, index) => !statuses[index]?.ok).map(({ address }) => address),
        areRequired: init.hosts !== undefined,
      };
      if (ready.length === 0) return ok({ ...NO_REMOTE_SCOUTS, close, enrolledHosts });
      return ok({ ...remoteScoutsOf({ ...opened.value, clients: ready }, joinMsMax, clock, log), enrolledHosts });
    }
    if (!absences.some(isUnreachable) || clock.nowMs() >= untilMs) {
      await close();
      return fail(...absences, ...lacks);
    }
    if (round === 0) for (const { message } of absences.filter(isUnreachable)) log(`waiting up to ${WAIT_MS_MAX / 1000} s for ${message}`);
    await wait(clock, REPEAT_MS);
  }
}

const duplicateNames = (hosts: readonly HostLabels[]): Problem[] =>
  [...Map.groupBy(hosts, ({ labels }) => labels.host)]
    .filter(([, same]) => same.length > 1)
    .map(([name]) => ({
      code: 'QUILT_SCOUT_LABEL',
      message: `several enrolled hosts are named ${name}`,
      hint: 'start each agent with a unique --label host=NAME, and list each host only once',
    }));

/** Returns the address at which this machine reaches its own seed. */
function localAddressOf({ localAddresses }: Seed): ListenAddress | undefined {
  const [, host, port] = localAddresses.flatMap((address) => /^\/ip[46]\/([^/]+)\/tcp\/(\d+)/.exec(address) ?? []);
  return host === undefined ? undefined : { host, port: Number(port) };
}

function remoteScoutsOf(
  { clients, close }: HostClients,
  joinMsMax: number,
  clock: RuntimeClock,
  log: (line: string) => void,
): RemoteScouts {
  let invited: Seed | null = null;
  let isClosed = false;
  const responses = new Map<HostClient, Result<{ node?: string | undefined }>>();

  const keepInviting = async (client: HostClient, seed: Seed, tunnel: ListenAddress | undefined): Promise<void> => {
    const isOver = (): boolean => isClosed || seed.node.status().phase === 'sealed';
    while (!isOver()) {
      const response = await client.request({ type: 'invite', ticket: seed.ticket, seed: tunnel && seed.node.self }, { tunnel });
      const previous = responses.get(client);
      responses.set(client, response);
      if (previous !== undefined && previous.ok !== response.ok && !isOver() && seed.node.status().phase !== 'forming')
        log(response.ok ? `host ${client.address} is back` : (response.problems[0]?.message ?? ''));
      await wait(clock, REPEAT_MS);
    }
  };

  return {
    joinMsMax,
    async invite(seed) {
      invited = seed;
      const tunnel = localAddressOf(seed);
      for (const client of clients) void keepInviting(client, seed, tunnel);
      const untilMs = clock.nowMs() + joinMsMax;
      for (; ; await wait(clock, POLL_MS)) {
        const problems = problemsIn([...responses.values()]);
        if (problems.length > 0) return fail(...problems);
        const joined = new Set(seed.node.status().nodes.map(({ node }) => node));
        const missing = clients.filter((client) => {
          const response = responses.get(client);
          return !response?.ok || (tunnel !== undefined && !joined.has(response.value.node ?? ''));
        });
        if (missing.length === 0) return ok(null);
        if (clock.nowMs() < untilMs) continue;
        const hint = "see the output of that host's agent, or raise setupTimeout in the scenario";
        return fail(
          ...missing.map(
            ({ address }): Problem => ({
              code: 'QUILT_HOST_SCOUT',
              message: `host ${address}: its scout did not join within ${joinMsMax / 1000} s`,
              hint,
            }),
          ),
        );
      }
    },
    async close() {
      if (isClosed) return;
      isClosed = true;
      const seed = invited;
      // A swarm on loopback ends with this process.
      if (seed !== null && (isLoopbackOnly(seed) || ['forming', 'sealed'].includes(seed.node.status().phase))) {
        const reachable = clients.filter((client) => responses.get(client)?.ok !== false);
        await Promise.all(reachable.map((client) => client.request({ type: 'release', swarmId: seed.swarm.swarmId })));
      }
      await close();
    },
  };
}

const isLoopbackOnly = ({ localAddresses }: Seed): boolean => localAddresses.length > 0 && localAddresses.every(isLoopbackAddress);

export const exitOfAbsence = (problems: readonly Problem[]): ExitName =>
  problems.some(({ code }) => code === 'QUILT_HOST_UNHEALED') ? 'faultNotReverted' : 'badConfiguration';
