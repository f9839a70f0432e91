// The OpenStack provider, with Rackspace's two clouds as a profile of it. It uses plain fetch, because no JavaScript
// client justifies its size.
//
// Nova only stops an instance that powers off, and keeps billing it. Where application credentials can be created, each
// instance gets one to delete itself (self-delete.ts); elsewhere the launcher or `reap` deletes it. Configuration: OS_*
// or RACKSPACE_* (profiles.ts), QUILT_OS_NETWORK, QUILT_OS_FLOATING_NETWORK and QUILT_OS_IMAGE.

import { fail, ok, type Result } from '../../../node/base/errors.ts';
import {
  type Cloud,
  type CloudComponents,
  type CloudType,
  type LaunchOrder,
  type LaunchPlan,
  openPortsOf,
  type Refusal,
} from '../../cloud.ts';
import { createApi } from './api.ts';
import { checkPlace } from './doctor.ts';
import { endRun } from './ending.ts';
import { createSessions, type Login, type Sessions } from './identity.ts';
import { launchOrder } from './launching.ts';
import { wrongForm, wrongForVendor } from './order-checks.ts';
import { renderAccessRules } from './permissions.ts';
import { listServers, type Place } from './place.ts';
import { openstackSettings, rackspaceSettings, type SettingsOf } from './profiles.ts';
import { USER_DATA_BYTES_MAX } from './server.ts';
import { groupName, listSurroundings } from './surroundings.ts';

type OpenPlace = (
  region: string,
) => { readonly ok: true; readonly value: Place } | { readonly ok: false; readonly refusals: readonly Refusal[] };

function createCloud(vendor: string, openPlace: OpenPlace): Cloud {
  return {
    async validate(order, earlier = []) {
      const place = openPlace(order.region);
      if (!place.ok) return place.refusals;
      const wrong = wrongForm(vendor, place.value.settings.isClassic, order);
      return wrong.length > 0 ? wrong : wrongForVendor(place.value, order, earlier);
    },
    plan(order) {
      const place = openPlace(order.region);
      const { isClassic = false, login } = place.ok ? place.value.settings : {};
      return planOf(order, isClassic, login?.canDelegate === true);
    },
    async launch(order, signal) {
      const place = openPlace(order.region);
      if (!place.ok) return { instances: [], refusals: place.refusals };
      const wrong = wrongForm(vendor, place.value.settings.isClassic, order);
      if (wrong.length > 0 || signal.aborted) return { instances: [], refusals: wrong };
      return launchOrder(place.value, order, signal);
    },
    async list({ region, runId }) {
      const place = openPlace(region);
      if (!place.ok) return fail(...place.refusals);
      const listed = await listServers(place.value, runId);
      return listed.ok ? ok(listed.value.map(({ instance }) => instance)) : fail(listed.refusal);
    },
    async surroundings(region) {
      const place = openPlace(region);
      return place.ok ? listSurroundings(place.value) : fail(...place.refusals);
    },
    async terminate({ region, runId }, ids, untilWallMs) {
      const place = openPlace(region);
      return place.ok ? endRun(place.value, runId, ids, untilWallMs) : { ended: [], refusals: place.refusals };
    },
    async account(region) {
      const place = openPlace(region);
      if (!place.ok) return fail(...place.refusals);
      const session = await place.value.api.session();
      return session.ok ? ok(session.value.projectId) : fail(session.refusal);
    },
    async check(region) {
      const place = openPlace(region);
      if (place.ok) return checkPlace(place.value);
      return place.refusals.map(({ message, hint = '' }) => ({ name: 'settings', isOk: false, detail: message, remedy: hint }));
    },
  };
}

function planOf(order: LaunchOrder, isClassic: boolean, canDelegate: boolean): LaunchPlan {
  const { count, meshPort, address } = order;
  const notes = [`${count} instances, one call each; metadata quilt-run, quilt-order and quilt-expires on each`];
  if (canDelegate)
    notes.push(
      'each instance gets an application credential that can only delete that instance, and expires an hour after the instance does',
    );
  else notes.push('a powered-off instance is still billed until it is deleted, at the end of the launch or by quilt-swarm reap');
  if (isClassic)
    notes.push("no firewall: Rackspace's classic cloud has none for public addresses, so the image must keep its ports closed");
  else if (meshPort > 0) notes.push(`security group ${groupName(order)}: TCP port ${openPortsOf(order).join(' and ')}, open to anywhere`);
  else notes.push(`security group ${groupName(order)}: no inbound traffic; without a mesh port, nodes only make outbound connections`);
  if (address === 'reserved' && isClassic) notes.push('each instance has a dedicated public address for its lifetime');
  else if (address === 'reserved') notes.push(`${count} floating IP addresses, released at teardown`);
  else if (!isClassic)
    notes.push(
      'addresses come from the network; if it is private, peers are reached through relays, unless --reserve-addresses adds floating IPs',
    );
  return { batches: Array.from({ length: count }, () => 1), notes };
}

function opener(vendor: string, settingsOf: SettingsOf, components: CloudComponents): OpenPlace {
  const places = new Map<string, Place>();
  // Regions of one provider share a login.
  const sessions = new Map<string, Sessions>();
  const sessionsOf = (login: Login): Sessions => {
    const known = sessions.get(login.url) ?? createSessions(login, components);
    sessions.set(login.url, known);
    return known;
  };
  return (region) => {
    const known = places.get(region);
    if (known !== undefined) return { ok: true, value: known };
    const settings = settingsOf(region);
    if (!settings.ok) return { ok: false, refusals: settings.problems.map((problem) => ({ ...problem, cause: 'credentials' })) };
    const api = createApi({ vendor, region, sessions: sessionsOf(settings.value.login), interface: settings.value.interface, components });
    const place: Place = { api, vendor, region, settings: settings.value, components };
    places.set(region, place);
    return { ok: true, value: place };
  };
}

function typeOf(
  name: string,
  summary: string,
  settingsFrom: (environment: CloudComponents['environment']) => Result<SettingsOf>,
): CloudType {
  return {
    name,
    summary,
    selfEnd: 'credential',
    userDataBytesMax: USER_DATA_BYTES_MAX,
    markets: ['on-demand'],
    boot: 'cloud-init',
    // The node has the whole instance.
    joinFlags: () => [],
    ...(name === 'openstack' ? { leastRights: renderAccessRules } : {}),
    accountVariables: name === 'openstack' ? ['OS_CLOUD', 'OS_AUTH_URL', 'OS_PROJECT_ID', 'OS_PROJECT_NAME'] : ['RACKSPACE_PROJECT_NAME'],
    async create(components) {
      const settingsOf = settingsFrom(components.environment);
      return settingsOf.ok ? ok(createCloud(name, opener(name, settingsOf.value, components))) : settingsOf;
    },
  };
}

export const cloudTypes: readonly CloudType[] = [
  typeOf(
    'openstack',
    'OpenStack: with a password login, instances delete themselves; otherwise a powered-off one is billed until teardown or reap',
    openstackSettings,
  ),
  typeOf(
    'rackspace',
    'Rackspace: OpenStack Flex, and the classic cloud, where a powered-off instance is billed until teardown or reap',
    rackspaceSettings,
  ),
];
