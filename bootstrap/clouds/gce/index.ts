// Google Compute Engine over its REST API with plain fetch: the clients on npm weigh 90 MB and more. Each machine ends
// by Google's own hand after maxRunDuration, whatever becomes of the node or the launcher. A machine that powered itself
// off would only be stopped, and Google would forget that time (cloud.google.com, "Limit the run time of a VM"), so ours
// stay on until then; what was stopped all the same is deleted by the launch's end or by `reap`. Environment: a login
// (token.ts), QUILT_GCE_PROJECT, QUILT_GCE_NETWORK, QUILT_GCE_SUBNETWORK, QUILT_GCE_SERVICE_ACCOUNT, QUILT_GCE_ENDPOINT.

import { fail, ok } from '../../../node/base/errors.ts';
import {
  type Cloud,
  type CloudType,
  firewallSuffixOf,
  type InstanceFilter,
  type LaunchOrder,
  type LaunchPlan,
  openPortsOf,
  type Refusal,
  type TerminateOutcome,
} from '../../cloud.ts';
import { isAlive, launchOrder } from './launch.ts';
import { architectureOf, ruleName } from './machine.ts';
import { watchMachines } from './machine-watch.ts';
import { renderRole } from './permissions.ts';
import { type ListedMachine, listMachines, openPlace, type Place } from './place.ts';
import { deleted, giveBack, listSurroundings } from './surroundings.ts';
import { checkRegion, regionFacts, USER_DATA_BYTES_MAX, wrongForm, wrongForVendor, zonesOf } from './validate.ts';

function createGceCloud(place: Place): Cloud {
  return {
    async validate(order, earlier = []) {
      const wrong = wrongForm(order);
      return wrong.length > 0 ? wrong : wrongForVendor(place, order, earlier);
    },
    plan: (order) => planOf(place, order),
    async launch(order, signal) {
      const wrong = wrongForm(order);
      if (wrong.length > 0 || signal.aborted) return { instances: [], refusals: wrong };
      const facts = await regionFacts(place, order.region);
      if (!facts.ok) return { instances: [], refusals: [facts.refusal] };
      return launchOrder(place, order, zonesOf(order, facts.value), signal);
    },
    async list({ region, runId }) {
      const listed = await listMachines(place, region, runId);
      if (!listed.ok) return fail(listed.refusal);
      const { machines, unseen } = listed.value;
      // Machines of a run that are seen can be ended, whatever else there is; `terminate` says that there may be more.
      const isOfUse = runId !== null && machines.some(({ instance }) => isAlive(instance));
      return unseen === null || isOfUse ? ok(machines.map(({ instance }) => instance)) : fail(unseen);
    },
    surroundings: (region) => listSurroundings(place, region),
    terminate: (filter, ids, untilWallMs) => terminate(place, filter, ids, untilWallMs),
    account: async () => ok(place.project),
    check: (region) => checkRegion(place, region),
  };
}

function planOf({ project, network, subnetwork, serviceAccount }: Place, order: LaunchOrder): LaunchPlan {
  const { count, runId, region, meshPort, address, wallMsMax, markets } = order;
  const rule = ruleName(runId, region, firewallSuffixOf(order));
  const notes = [
    `${count} machines in project ${project}, ${network === null ? `subnetwork ${subnetwork}` : `network ${network}`}, one call each; Google deletes each after ${Math.ceil(wallMsMax / 60_000)} minutes`,
    `labels quilt-run, quilt-order and quilt-expires on each machine, ${serviceAccount === null ? 'no service account' : `service account ${serviceAccount}`}`,
  ];
  if (meshPort > 0) notes.push(`firewall rule ${rule}: TCP port ${openPortsOf(order).join(' and ')} of these machines from everywhere`);
  else notes.push('no firewall rule: without a mesh port nodes only dial out');
  if (address === 'reserved') notes.push(`${count} static addresses, given back at the end`);
  if (markets.includes('spot')) notes.push('spot machines may be reclaimed with 30 seconds of notice');
  return { batches: Array.from({ length: count }, () => 1), notes };
}

/** Machines that powered themselves off are deleted too: their disks cost, and their names are taken. */
async function terminate(
  place: Place,
  filter: InstanceFilter & { readonly runId: string },
  ids: readonly string[],
  untilWallMs?: number,
): Promise<TerminateOutcome> {
  const { region, runId } = filter;
  const listed = await listMachines(place, region, runId, { untilWallMs });
  if (!listed.ok) return { ended: [], refusals: [listed.refusal] };
  const { machines, unseen } = listed.value;
  const chosen = machines.filter(({ instance, isStopped }) => isStopped || ids.includes(instance.id));
  const watch = watchMachines(place, { region, runId, untilWallMs });
  const answers = await Promise.all(
    chosen.map(({ instance, zone, name }) =>
      deleted(place.api, `instances/${name}`, {
        scopePath: `${place.projectPath}/zones/${zone}`,
        doing: `end ${name} in ${zone}`,
        untilWallMs,
        watch: () => watch.deleted(instance.id),
      }),
    ),
  );
  const ended = chosen.filter((_machine, index) => answers[index] === null).map(({ instance }) => instance.id);
  const refusals = answers.filter((refusal) => refusal !== null);
  const left = machines.filter(({ instance }) => !ended.includes(instance.id));
  if (unseen !== null) return { ended, refusals: [...refusals, unseen] };
  if (left.length === 0) return { ended, refusals: [...refusals, ...(await giveBack(place, region, runId))] };
  // Its addresses can be given back only when it is gone, so the caller has to come again.
  const isLeaving = refusals.length === 0 && left.every(({ instance }) => instance.state === 'stopping');
  return { ended, refusals: isLeaving ? left.map(leaving) : refusals };
}

const leaving = ({ zone, name }: ListedMachine): Refusal => ({
  code: 'QUILT_GCE_LEAVING',
  message: `gce: ${name} in ${zone} is still on its way out`,
  cause: 'vendor',
  hint: 'wait a minute, then quilt-swarm reap gives back what was made around it',
});

export const cloudType: CloudType = {
  name: 'gce',
  summary: 'Google Compute Engine: spot or on demand, deleted by Google itself when their time is over',
  selfEnd: 'max-run-duration',
  userDataBytesMax: USER_DATA_BYTES_MAX,
  markets: ['on-demand', 'spot'],
  boot: 'cloud-init',
  hasNotice: true,
  bootsWithReservedAddress: true,
  architectureOf,
  // The whole machine is the node's.
  joinFlags: () => [],
  leastRights: renderRole,
  accountVariables: ['QUILT_GCE_PROJECT', 'GOOGLE_CLOUD_PROJECT'],
  async create(components) {
    const place = await openPlace(components);
    return place.ok ? ok(createGceCloud(place.value)) : place;
  },
};
