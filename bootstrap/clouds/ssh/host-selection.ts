// Validates a launch request, and finds the hosts that can serve it: those that match its type and labels, can run the
// program, and are free.

import { suggestion } from '../../../node/base/suggest.ts';
import { plural } from '../../../node/stats/units.ts';
import { defaultArchitecture } from '../../bundle/platform.ts';
import type { CloudError, CloudLaunchRequest } from '../../cloud.ts';
import { regionText } from '../../host-list.ts';
import { errorsOfRules, type RequestRule } from '../../request-rules.ts';
import type { PrintNote } from '../../validation-notes.ts';
import { mapConcurrently } from './host-call.ts';
import type { HostConnection } from './host-connection.ts';
import { FORWARDING_REFUSED } from './host-errors.ts';
import { architectureOf, busyError, type InspectHost, invalid, mismatchOf } from './host-inspection.ts';
import { instanceFolderName } from './host-scripts.ts';
import type { Host, Inventory } from './inventory.ts';

export const USER_DATA_BYTES_MAX = 512 * 1024;
/** RFC 863. The forward that a check opens is never used. */
const DISCARD_PORT = 9;
export const CORES_TYPE = /^c([1-9]\d{0,2})$/;
export const RUN_ID = /^[A-Za-z0-9-]{1,40}$/;

export const needsForwards = ({ name }: Host, { forwarding }: CloudLaunchRequest): boolean =>
  forwarding?.directHosts.includes(name) === false;

interface CheckedRequest {
  readonly count: number;
  /** The matching hosts that can run the program and store its data, each with its instance type. */
  readonly usable: Map<Host, string>;
  /** If the usable hosts differ in architecture, the reachable and free ones of the default architecture. Otherwise all. */
  readonly preferred: Map<Host, string>;
  /** An error for each matching host that is not usable. */
  readonly mismatches: CloudError[];
  /** An error for each host of `usable` that did not respond, or that another run occupies. */
  readonly unavailable: CloudError[];
  /** The other hosts of `usable`. */
  readonly available: Map<Host, string>;
}

/** Resolves to an error if the host's sshd forbids forwarding. An unreachable host gives null, because other calls report that. */
async function checkForwarding(connection: HostConnection): Promise<CloudError | null> {
  const error = await connection.openForwards('check', [{ hostPort: 0, launcherPort: DISCARD_PORT }]);
  await connection.closeForwards((user) => user === 'check');
  return error?.code === FORWARDING_REFUSED ? error : null;
}

export function createHostCheck(
  inventory: Inventory,
  connect: ((host: Host) => HostConnection) | undefined,
  inspect: InspectHost,
  printNote: PrintNote,
) {
  const forwardingChecks = new Map<Host, Promise<CloudError | null>>();
  const forwardingErrorOf = async (host: Host, request: CloudLaunchRequest): Promise<CloudError | null> => {
    if (connect === undefined || !needsForwards(host, request)) return null;
    return forwardingChecks.getOrInsertComputed(host, () => checkForwarding(connect(host)));
  };
  return async (request: CloudLaunchRequest): Promise<CheckedRequest> => {
    const { count, region, arch, runId } = request;
    const checked = await mapConcurrently([...candidatesFor(request, inventory.get(region) ?? [])], async ([host, type]) => {
      const inspection = await inspect(host);
      const { error, occupant } = inspection;
      const mismatch = mismatchOf(inspection, request, printNote) ?? (error === null ? await forwardingErrorOf(host, request) : null);
      const isBusy = occupant !== undefined && !occupant.startsWith(`${runId}.`);
      return { host, type, architecture: architectureOf(inspection, arch), mismatch, error: isBusy ? busyError(host, occupant) : error };
    });
    const passed = checked.filter(({ mismatch }) => mismatch === null);
    const free = passed.filter(({ error }) => error === null);
    const isMixed = new Set(passed.map(({ architecture }) => architecture)).size > 1;
    const typesOf = (hosts: typeof checked): Map<Host, string> => new Map(hosts.map(({ host, type }) => [host, type]));
    return {
      count,
      usable: typesOf(passed),
      preferred: typesOf(isMixed ? free.filter(({ architecture }) => architecture === defaultArchitecture()) : passed),
      mismatches: checked.flatMap(({ mismatch }) => mismatch ?? []),
      unavailable: passed.flatMap(({ error }) => error ?? []),
      available: typesOf(free),
    };
  };
}

/** A host runs one instance, so the requests of a launch need distinct hosts. This is a bipartite matching by augmenting paths. */
export function checkCombinedCapacity(
  region: string,
  requests: readonly CheckedRequest[],
  pool: 'usable' | 'preferred' | 'available',
): CloudError[] {
  const owners = new Map<Host, CheckedRequest>();
  const assignHost = (request: CheckedRequest, tried: Set<CheckedRequest>): boolean => {
    if (tried.has(request)) return false;
    tried.add(request);
    const hosts = [...request[pool].keys()];
    const host = hosts.find((each) => !owners.has(each)) ?? hosts.find((each) => assignHost(owners.get(each) as CheckedRequest, tried));
    if (host !== undefined) owners.set(host, request);
    return host !== undefined;
  };
  const slots = requests.flatMap((request) => Array<CheckedRequest>(request.count).fill(request));
  const placed = slots.filter((request) => assignHost(request, new Set())).length;
  if (placed === slots.length) return [];
  return [
    invalid(
      `this launch needs ${slots.length} hosts of ${regionText(region)} in total, but only ${placed} match`,
      'launch fewer instances, or add hosts',
    ),
  ];
}

export const isFolderName = (folderName: string): boolean => /^[A-Za-z0-9-]+\.[a-z0-9-]+$/.test(folderName);

/** Returns each matching host with its instance type, ordered by type and then by position in the file. */
function candidatesFor({ machineTypes, zones }: CloudLaunchRequest, hosts: readonly Host[]): Map<Host, string> {
  const found = new Map<Host, string>();
  for (const type of machineTypes) {
    for (const host of hosts) {
      const isInZone = zones.length === 0 || Object.values(host.labels).some((value) => zones.includes(value));
      if (isInZone && fits(host, type) && !found.has(host)) found.set(host, type);
    }
  }
  return found;
}

function fits({ cores }: Host, type: string): boolean {
  const wanted = CORES_TYPE.exec(type)?.[1];
  return wanted === undefined ? type === 'host' : cores !== null && cores >= Number(wanted);
}

export const unknownGroupError = (region: string, inventory: Inventory): CloudError =>
  invalid(`the inventory has no group '${region}'`, suggestion(region, [...inventory.keys()]));

export function validateRequest(request: CloudLaunchRequest, inventory: Inventory): CloudError[] {
  const { region, machineTypes, zones, count, markets, userData, runId, orderId, wallMsMax, image } = request;
  const hosts = inventory.get(region);
  if (hosts === undefined) return [unknownGroupError(region, inventory)];
  const invalidType = machineTypes.find((type) => type !== 'host' && !CORES_TYPE.test(type));
  const found = candidatesFor(request, hosts).size;
  const labels = new Set(hosts.flatMap((host) => Object.values(host.labels)));
  const unknownLabel = zones.find((zone) => !labels.has(zone));
  const areTagsValid = RUN_ID.test(runId) && isFolderName(instanceFolderName(request));
  const place = regionText(region);
  const rules: RequestRule[] = [
    [invalidType !== undefined, `ssh has no instance type '${invalidType}'`, 'use host for a whole host, or c8 for eight of its cores'],
    [unknownLabel !== undefined, `no host of ${place} has the label '${unknownLabel}'`, suggestion(unknownLabel ?? '', [...labels])],
    [count < 1, `cannot launch ${count} instances`, 'launch at least one'],
    [
      invalidType === undefined && count > found,
      `${plural(count, 'instance')} ${count === 1 ? 'was' : 'were'} requested, but only ${found} hosts of ${place} match`,
      'launch fewer instances, or add hosts (type cN requires `cores` in the inventory)',
    ],
    [!markets.includes('on-demand'), 'ssh has no spot market', 'omit @spot, or use @spot+'],
    [image !== null, 'ssh hosts cannot boot an image', 'omit --image'],
    [Buffer.byteLength(userData) > USER_DATA_BYTES_MAX, 'the boot script is too long', `at most ${USER_DATA_BYTES_MAX} bytes`],
    [userData !== '' && !userData.startsWith('#!'), 'the boot script is not a script', 'it must start with #!'],
    [userData.includes('\0'), 'the boot script contains a zero byte', 'a shell script must be text'],
    [!areTagsValid, `'${runId}' and '${orderId}' are not valid tag values`, 'use only letters, digits and -'],
    [!(wallMsMax > 0), `invalid kill timer: ${wallMsMax} ms`, 'use a duration above 0'],
  ];
  return errorsOfRules(rules, invalid);
}
