// Confines a network fault to containers or pods. Its changes are computed and made inside each one's network
// namespace, so the host's own rules and queues are never touched.

import { assert } from '../../../base/assert.ts';
import { ok, type Result } from '../../../base/errors.ts';
import type { HostAction, HostChange, HostCheck, HostFaultContext, HostProbe } from '../../fault.ts';
import type { Workload, Workloads } from '../containers/workloads.ts';
import { invisibleRejection, missingUtility } from '../fault-targets.ts';
import { networkOf } from '../network-namespaces.ts';
import { faultRejection } from '../process-selection.ts';
import { allPids, findProcesses, nameOf, processOf, readTextOrEmpty } from '../processes.ts';

type Changes = Promise<Result<readonly HostChange[]>>;

/** The processes that only keep the namespaces of a pod alive. */
const INFRA_PROCESS = /^(pause|catatonit)$/;

function changeIn(network: string, { name }: Workload, change: HostChange): HostChange {
  const inside = <Step extends HostAction | HostCheck | NonNullable<HostChange['hits']>>(step: Step): Step => ({ ...step, network });
  const { what, holds, make, undo, isGone, isRemoved, hits } = change;
  return {
    what: `${what} in ${name}`,
    make: make.map(inside),
    undo: undo.map(inside),
    isGone: isGone && inside(isGone),
    ...(isRemoved && { isRemoved: inside(isRemoved) }),
    ...(hits && { hits: inside(hits) }),
    ...(holds && { holds: `${holds} in ${name}` }),
  };
}

/** Returns a process of a container that is in the namespace but was not selected. The containers of a pod belong together. */
function bystanderIn(network: string, { socket, all }: Workloads): number | undefined {
  return (socket === null ? [] : allPids()).find((pid) => {
    if (networkOf(pid) !== network || INFRA_PROCESS.test(nameOf(pid))) return false;
    const cgroups = readTextOrEmpty(`/proc/${pid}/cgroup`);
    return /[\da-f]{64}/.test(cgroups) && !all.some(({ id }) => cgroups.includes(id));
  });
}

/** Without `within`, the changes are those of the host. */
export async function changesWithin(
  within: string | undefined,
  context: HostFaultContext,
  changesOf: (context: HostFaultContext) => Changes,
): Changes {
  if (within === undefined) return changesOf(context);
  const workloads = context.workloads?.get(within);
  assert(workloads !== undefined, 'the entry was checked against scout.yaml');
  const missing = await missingUtility(context.host, 'nsenter');
  if (missing !== null) return faultRejection(`the scout cannot enter ${within}`, missing);
  const changes = new Map<string, HostChange[]>();
  for (const workload of workloads.all) {
    const [oldest] = findProcesses({ containerIds: workload.containerIds });
    if (oldest === undefined) return invisibleRejection(workload.name);
    const network = networkOf(oldest.pid);
    if (network === '') return faultRejection(`the scout may not enter the network of ${workload.name}`, 'start it as root');
    if ([networkOf('self'), networkOf(1)].includes(network))
      return faultRejection(
        `${workload.name} shares the network of the host or the scout`,
        'remove within, and select its traffic by ports',
      );
    const bystander = bystanderIn(network, workloads);
    if (bystander !== undefined)
      return faultRejection(
        `${workload.name} shares its network with another container (${nameOf(bystander)}, process ${bystander})`,
        `select both with labels in processes.${within}`,
      );
    if (changes.has(network)) continue;
    // Names are resolved on the host, because its name servers may be out of the container's reach.
    const host: HostProbe = { query: (command) => context.host.query(command.run[0] === 'getent' ? command : { ...command, network }) };
    const result = await changesOf({ ...context, host, swarmListeners: [] });
    if (!result.ok)
      return { ...result, problems: result.problems.map((each) => ({ ...each, message: `in ${workload.name}: ${each.message}` })) };
    // The network of a pod outlives its containers.
    const infraPid = allPids().find((pid) => networkOf(pid) === network && INFRA_PROCESS.test(nameOf(pid)));
    const on = infraPid === undefined ? oldest : processOf(infraPid);
    changes.set(
      network,
      result.value.map((change) => ({ ...changeIn(network, workload, change), on })),
    );
  }
  return ok([...changes.values()].flat());
}
