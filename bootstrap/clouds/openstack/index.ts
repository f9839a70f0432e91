// The OpenStack provider, with Rackspace's two clouds as a profile of it. It uses plain fetch, because no JavaScript
// client justifies its size.
//
// Nova only stops an instance that powers off, and keeps billing it. Where application credentials can be created, each
// instance gets one to delete itself (self-delete.ts); elsewhere the launcher or `reap` deletes it. Configuration: OS_*
// or RACKSPACE_* (profiles.ts), QUILT_OS_NETWORK, QUILT_OS_FLOATING_NETWORK and QUILT_OS_IMAGE.

import { fail, ok, type Result } from '../../../node/base/errors.ts';
import { type Cloud, type CloudComponents, type CloudError, type CloudType, failedFinding } from '../../cloud.ts';
import { createNotePrinter, type PrintNote } from '../../validation-notes.ts';
import { createOpenStackApi } from './api.ts';
import { fetchServerConsole } from './console-output.ts';
import { listServers, type OpenStackContext } from './context.ts';
import { checkOpenStackRegion } from './doctor.ts';
import { createKeystoneSessions, type KeystoneLogin, type KeystoneSessions } from './identity.ts';
import { launchOpenStackInstances } from './launch.ts';
import { listOpenStackNetworkResources } from './network-resources.ts';
import { renderAccessRules } from './permissions.ts';
import { openstackSettings, rackspaceSettings, type SettingsForRegion } from './profiles.ts';
import { NOVA_USER_DATA_BYTES_MAX } from './server.ts';
import { terminateOpenStackRun } from './terminate.ts';
import { validateOpenStackRequest, validateOpenStackRequestOffline } from './validate.ts';
import { validateOpenStackNetwork } from './validate-network.ts';

type OpenRegion = (
  region: string,
) => { readonly ok: true; readonly value: OpenStackContext } | { readonly ok: false; readonly errors: readonly CloudError[] };

function createCloud(provider: string, openRegion: OpenRegion, printNote: PrintNote): Cloud {
  return {
    async validate(request, earlier = []) {
      const context = openRegion(request.region);
      if (!context.ok) return context.errors;
      const offlineErrors = validateOpenStackRequestOffline(provider, context.value.settings.isClassic, request);
      const errors = offlineErrors.length > 0 ? offlineErrors : await validateOpenStackRequest(context.value, request, earlier, printNote);
      return errors.length > 0 ? errors : validateOpenStackNetwork(context.value, request, printNote);
    },
    async launch(request, signal) {
      const context = openRegion(request.region);
      if (!context.ok) return { instances: [], errors: context.errors };
      const offlineErrors = validateOpenStackRequestOffline(provider, context.value.settings.isClassic, request);
      if (offlineErrors.length > 0 || signal.aborted) return { instances: [], errors: offlineErrors };
      return launchOpenStackInstances(context.value, request, signal);
    },
    async list({ region, runId }) {
      const context = openRegion(region);
      if (!context.ok) return fail(...context.errors);
      const listed = await listServers(context.value, runId);
      return listed.ok ? ok(listed.value.map(({ instance }) => instance)) : fail(listed.error);
    },
    async bootLog({ id, region }) {
      const context = openRegion(region);
      return context.ok ? fetchServerConsole(context.value, id) : fail(...context.errors);
    },
    async listNetworkResources(region) {
      const context = openRegion(region);
      return context.ok ? listOpenStackNetworkResources(context.value) : fail(...context.errors);
    },
    async terminate({ region, runId }, ids, untilWallMs) {
      const context = openRegion(region);
      return context.ok ? terminateOpenStackRun(context.value, runId, ids, untilWallMs) : { terminated: [], errors: context.errors };
    },
    async account(region) {
      const context = openRegion(region);
      if (!context.ok) return fail(...context.errors);
      const session = await context.value.api.session();
      return session.ok ? ok(session.value.projectId) : fail(session.error);
    },
    async check(region) {
      const context = openRegion(region);
      if (context.ok) return checkOpenStackRegion(context.value);
      return context.errors.map((error) => failedFinding('settings', error));
    },
  };
}

function createRegionOpener(
  provider: string,
  settingsOf: SettingsForRegion,
  components: CloudComponents,
  readSettings: () => Result<SettingsForRegion>,
): OpenRegion {
  const contexts = new Map<string, OpenStackContext>();
  // Regions of one provider share a login.
  const sessions = new Map<string, KeystoneSessions>();
  const sessionsOf = (login: KeystoneLogin, region: string): KeystoneSessions => {
    const readLogin = (): KeystoneLogin | null => {
      const current = readSettings();
      const settings = current.ok ? current.value(region) : current;
      return settings.ok ? settings.value.login : null;
    };
    return sessions.getOrInsertComputed(login.url, () => createKeystoneSessions(login, components, readLogin));
  };
  return (region) => {
    const cached = contexts.get(region);
    if (cached !== undefined) return { ok: true, value: cached };
    const settings = settingsOf(region);
    if (!settings.ok) return { ok: false, errors: settings.problems.map((problem) => ({ ...problem, cause: 'credentials' })) };
    const api = createOpenStackApi({
      provider,
      region,
      sessions: sessionsOf(settings.value.login, region),
      interface: settings.value.interface,
      components,
    });
    const context: OpenStackContext = { api, provider, region, settings: settings.value, components };
    contexts.set(region, context);
    return { ok: true, value: context };
  };
}

function defineCloudType(
  name: string,
  summary: string,
  settingsFrom: (environment: CloudComponents['environment']) => Result<SettingsForRegion>,
): CloudType {
  return {
    name,
    summary,
    selfTermination: 'credential',
    userDataBytesMax: NOVA_USER_DATA_BYTES_MAX,
    markets: ['on-demand'],
    boot: 'cloud-init',
    // The node has the whole instance.
    joinFlags: () => [],
    ...(name === 'openstack' ? { minimumPermissions: renderAccessRules } : {}),
    accountVariables: name === 'openstack' ? ['OS_CLOUD', 'OS_AUTH_URL', 'OS_PROJECT_ID', 'OS_PROJECT_NAME'] : ['RACKSPACE_PROJECT_NAME'],
    async create(components) {
      const readSettings = () => settingsFrom(components.environment);
      const settingsOf = readSettings();
      if (!settingsOf.ok) return settingsOf;
      return ok(createCloud(name, createRegionOpener(name, settingsOf.value, components, readSettings), createNotePrinter(components)));
    },
  };
}

export const cloudTypes: readonly CloudType[] = [
  defineCloudType(
    'openstack',
    'OpenStack: with a password login, instances delete themselves; otherwise a powered-off one is billed until teardown or reap',
    openstackSettings,
  ),
  defineCloudType(
    'rackspace',
    'Rackspace: OpenStack Flex, and the classic cloud, where a powered-off instance is billed until teardown or reap',
    rackspaceSettings,
  ),
];
