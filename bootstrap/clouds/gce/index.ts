// The Google Compute Engine provider. It calls the REST API with plain fetch, because the npm clients take 90 MB or more.
//
// GCE deletes each instance after maxRunDuration, independently of the node and the launcher. Powering off would only
// stop an instance and clear that timer ("Limit the run time of a VM", cloud.google.com), so instances stay on; any
// that are stopped are deleted at teardown or by `reap`. Configuration: credentials (token.ts), QUILT_GCE_PROJECT,
// QUILT_GCE_NETWORK, QUILT_GCE_SUBNETWORK, QUILT_GCE_SERVICE_ACCOUNT and QUILT_GCE_ENDPOINT.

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
      // A partial list still lets the caller terminate the visible instances of a run. `terminate` reports that more
      // may exist.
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
    `${count} instances in project ${project}, ${network === null ? `subnetwork ${subnetwork}` : `network ${network}`}, one call each; Google deletes each after ${Math.ceil(wallMsMax / 60_000)} minutes`,
    `labels quilt-run, quilt-order and quilt-expires on each instance, ${serviceAccount === null ? 'no service account' : `service account ${serviceAccount}`}`,
  ];
  if (meshPort > 0) notes.push(`firewall rule ${rule}: TCP port ${openPortsOf(order).join(' and ')} of these instances, open to anywhere`);
  else notes.push('no firewall rule: without a mesh port, nodes only make outbound connections');
  if (address === 'reserved') notes.push(`${count} static IP addresses, released at teardown`);
  if (markets.includes('spot')) notes.push('spot instances may be preempted with 30 seconds of notice');
  return { batches: Array.from({ length: count }, () => 1), notes };
}

/** Also deletes stopped instances, because their disks are billed and their names stay in use. */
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
        doing: `delete ${name} in ${zone}`,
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
  // Addresses can be released only after the instance is deleted, so the caller must retry.
  const isLeaving = refusals.length === 0 && left.every(({ instance }) => instance.state === 'stopping');
  return { ended, refusals: isLeaving ? left.map(leaving) : refusals };
}

const leaving = ({ zone, name }: ListedMachine): Refusal => ({
  code: 'QUILT_GCE_LEAVING',
  message: `gce: ${name} in ${zone} is still being deleted`,
  cause: 'vendor',
  hint: 'wait a minute, then run quilt-swarm reap to release its address and firewall rule',
});

export const cloudType: CloudType = {
  name: 'gce',
  summary: 'Google Compute Engine: spot or on-demand instances, which Google deletes when their time limit expires',
  selfEnd: 'max-run-duration',
  userDataBytesMax: USER_DATA_BYTES_MAX,
  markets: ['on-demand', 'spot'],
  boot: 'cloud-init',
  hasNotice: true,
  bootsWithReservedAddress: true,
  architectureOf,
  // The node has the whole instance.
  joinFlags: () => [],
  leastRights: renderRole,
  accountVariables: ['QUILT_GCE_PROJECT', 'GOOGLE_CLOUD_PROJECT'],
  async create(components) {
    const place = await openPlace(components);
    return place.ok ? ok(createGceCloud(place.value)) : place;
  },
};
