// The Google Compute Engine provider. It calls the REST API with plain fetch, because the npm clients take 90 MB or more.
//
// GCE deletes each instance after maxRunDuration, independently of the node and the launcher. Powering off would only
// stop an instance and clear that timer ("Limit the run time of a VM", cloud.google.com), so instances stay on; any
// that are stopped are deleted at teardown or by `reap`. Configuration: credentials (token.ts), QUILT_GCE_PROJECT,
// QUILT_GCE_NETWORK, QUILT_GCE_SUBNETWORK, QUILT_GCE_SERVICE_ACCOUNT and QUILT_GCE_ENDPOINT.

import { fail, ok } from '../../../node/base/errors.ts';
import { type Cloud, type CloudError, type CloudType, type InstanceFilter, isAlive, type TerminateOutcome } from '../../cloud.ts';
import { createNotePrinter, type PrintNote } from '../../validation-notes.ts';
import { type GceContext, type ListedGceInstance, listGceInstances, openGceContext } from './context.ts';
import { gceArchitectureOf } from './instance.ts';
import { watchInstances } from './instance-watch.ts';
import { launchGceInstances } from './launch.ts';
import { deleteGceResource, listGceNetworkResources, releaseGceNetworkResources } from './network-resources.ts';
import { renderRole } from './permissions.ts';
import { createGcePolicyCheck } from './policies.ts';
import {
  checkGceRegion,
  GCE_USER_DATA_BYTES_MAX,
  getGceRegion,
  validateGceRequest,
  validateGceRequestOffline,
  zonesOf,
} from './validate.ts';
import { validateGceNetwork } from './validate-network.ts';

function createGceCloud(context: GceContext, printNote: PrintNote): Cloud {
  const checkPolicies = createGcePolicyCheck(context, printNote);
  return {
    async validate(request, earlier = []) {
      const offlineErrors = validateGceRequestOffline(request);
      const errors = offlineErrors.length > 0 ? offlineErrors : await validateGceRequest(context, request, earlier, printNote);
      if (errors.length > 0) return errors;
      return (await Promise.all([checkPolicies(request), validateGceNetwork(context, request, printNote)])).flat();
    },
    async launch(request, signal) {
      const offlineErrors = validateGceRequestOffline(request);
      if (offlineErrors.length > 0 || signal.aborted) return { instances: [], errors: offlineErrors };
      const regionInfo = await getGceRegion(context, request.region);
      if (!regionInfo.ok) return { instances: [], errors: [regionInfo.error] };
      return launchGceInstances(context, request, zonesOf(request, regionInfo.value), signal);
    },
    async list({ region, runId }) {
      const listed = await listGceInstances(context, region, runId);
      if (!listed.ok) return fail(listed.error);
      const { listedInstances, incompleteError } = listed.value;
      // A partial list still lets the caller terminate the visible instances of a run. `terminate` reports that more
      // may exist.
      const isPartialListUsable = runId !== null && listedInstances.some(({ instance }) => isAlive(instance));
      return incompleteError === null || isPartialListUsable ? ok(listedInstances.map(({ instance }) => instance)) : fail(incompleteError);
    },
    async bootLog({ id }) {
      const [zone, name] = id.split('/');
      const path = `${context.projectPath}/zones/${zone}/instances/${name}/serialPort`;
      const output = await context.api.call<{ readonly contents?: string }>({ path, action: 'read the serial port' });
      return output.ok ? ok(output.value.contents ?? '') : fail(output.error);
    },
    listNetworkResources: (region) => listGceNetworkResources(context, region),
    terminate: (filter, ids, untilWallMs) => terminate(context, filter, ids, untilWallMs),
    account: async () => ok(context.project),
    check: (region) => checkGceRegion(context, region),
  };
}

/** Also deletes stopped instances, because their disks are billed and their names stay in use. */
async function terminate(
  context: GceContext,
  filter: InstanceFilter & { readonly runId: string },
  ids: readonly string[],
  untilWallMs?: number,
): Promise<TerminateOutcome> {
  const { region, runId } = filter;
  const listed = await listGceInstances(context, region, runId, { untilWallMs });
  if (!listed.ok) return { terminated: [], errors: [listed.error] };
  const { listedInstances, incompleteError } = listed.value;
  const toDelete = listedInstances.filter(({ instance, isStopped }) => isStopped || ids.includes(instance.id));
  const watch = watchInstances(context, { region, runId, untilWallMs });
  const results = await Promise.all(
    toDelete.map(({ instance, zone, name }) =>
      deleteGceResource(context.api, `instances/${name}`, {
        scopePath: `${context.projectPath}/zones/${zone}`,
        action: `delete ${name} in ${zone}`,
        untilWallMs,
        watch: () => watch.deleted(instance.id),
      }),
    ),
  );
  const terminated = toDelete.filter((_listed, index) => results[index] === null).map(({ instance }) => instance.id);
  const errors = results.filter((error) => error !== null);
  const remaining = listedInstances.filter(({ instance }) => !terminated.includes(instance.id));
  if (incompleteError !== null) return { terminated, errors: [...errors, incompleteError] };
  if (remaining.length === 0) return { terminated, errors: [...errors, ...(await releaseGceNetworkResources(context, region, runId))] };
  // Addresses can be released only after the instance is deleted, so the caller must retry.
  const isStillDeleting = errors.length === 0 && remaining.every(({ instance }) => instance.state === 'stopping');
  return { terminated, errors: isStillDeleting ? remaining.map(stillDeletingError) : errors };
}

const stillDeletingError = ({ zone, name }: ListedGceInstance): CloudError => ({
  code: 'QUILT_GCE_LEAVING',
  message: `gce: ${name} in ${zone} is still being deleted`,
  cause: 'vendor',
  hint: 'wait a minute, then run quilt-swarm reap to release its address and firewall rule',
});

export const cloudType: CloudType = {
  name: 'gce',
  summary: 'Google Compute Engine: spot or on-demand instances, which Google deletes when their time limit expires',
  selfTermination: 'max-run-duration',
  userDataBytesMax: GCE_USER_DATA_BYTES_MAX,
  markets: ['on-demand', 'spot'],
  boot: 'cloud-init',
  hasInterruptionNotice: true,
  bootsWithReservedAddress: true,
  architectureOf: gceArchitectureOf,
  // The node has the whole instance.
  joinFlags: () => [],
  minimumPermissions: renderRole,
  accountVariables: ['QUILT_GCE_PROJECT', 'GOOGLE_CLOUD_PROJECT'],
  async create(components) {
    const context = await openGceContext(components);
    return context.ok ? ok(createGceCloud(context.value, createNotePrinter(components))) : context;
  },
};
