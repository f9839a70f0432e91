// The ssh provider, for existing hosts such as those in a data center. An instance is a process group on a host,
// started over ssh (host-scripts.ts). A region is an inventory group, zones are label values, and a host runs one
// instance at a time across all runs.
//
// Hosts are tried in file order, skipping those that are busy or unreachable. Every call continues with the hosts that
// respond, and names the others. Teardown leaves nothing on a host, except for the bundles of --keep-program, a report
// that has not been fetched, and an unreachable instance, which its kill timer terminates.

import { fail, ok, type Result } from '../../../node/base/errors.ts';
import { createRuntimeClock } from '../../../node/runtime/runtime-clock.ts';
import { plural } from '../../../node/stats/units.ts';
import type {
  Cloud,
  CloudError,
  CloudFinding,
  CloudLaunchRequest,
  CloudResult,
  CloudType,
  Instance,
  InstanceFilter,
  InstanceReference,
  LaunchOutcome,
} from '../../cloud.ts';
import { failedFinding, newInstance } from '../../cloud.ts';
import { regionText } from '../../host-list.ts';
import { createNotePrinter, type PrintNote } from '../../validation-notes.ts';
import { skippingDeadHosts } from './dead-hosts.ts';
import { callHost, type HostCall, mapConcurrently } from './host-call.ts';
import { connectionTo, type HostConnection } from './host-connection.ts';
import { downloadFiles } from './host-download.ts';
import {
  architectureOf,
  busyError,
  createHostInspector,
  currentOperator,
  findCommands,
  type InspectHost,
  invalid,
  missingProgramsText,
  platformError,
} from './host-inspection.ts';
import {
  bootLogScript,
  instanceFolderName,
  listInstancesScript,
  probeScript,
  removeInstanceScript,
  reportScript,
  startInstanceScript,
  terminateInstancesScript,
} from './host-scripts.ts';
import {
  CORES_TYPE,
  checkCombinedCapacity,
  createHostCheck,
  isFolderName,
  needsForwards,
  RUN_ID,
  USER_DATA_BYTES_MAX,
  unknownGroupError,
  validateRequest,
} from './host-selection.ts';
import { type Host, type Inventory, inventoryFor } from './inventory.ts';

interface HostAccess {
  readonly call: HostCall;
  /** For the uses of ssh that are not a script with a short output. */
  readonly connect: ((host: Host) => HostConnection) | undefined;
}

/** Without `connect`, nothing is forwarded and no report is fetched. */
export function createSshCloud(
  inventory: Inventory,
  call: HostCall,
  connect?: HostAccess['connect'],
  printNote: PrintNote = () => {},
): Cloud {
  const hostsOf = (region: string): readonly Host[] => inventory.get(region) ?? [];
  const inspect = createHostInspector(call);
  const access = { call, connect };
  const checkHosts = createHostCheck(inventory, connect, inspect, printNote);
  /** The regions whose free hosts of the default architecture do not suffice for all requests together. */
  const mixedRegions = new Set<string>();
  // A second architecture costs a download, and programs in --with folders may not run on it.
  const findUsableHosts = async (request: CloudLaunchRequest): Promise<Map<Host, string>> => {
    const { usable, preferred } = await checkHosts(request);
    return preferred.size >= request.count && !mixedRegions.has(request.region) ? preferred : usable;
  };
  const onHostOf = async <T>({ id, region }: InstanceReference, work: (host: Host, folderName: string) => Promise<Result<T>>) => {
    const host = hostsOf(region).find(({ name }) => id.startsWith(`${name}/`));
    return host === undefined ? fail(unknownGroupError(region, inventory)) : work(host, id.slice(host.name.length + 1));
  };
  return {
    hasConsistentList: true,
    async validate(request, earlier = []) {
      const errors = validateRequest(request, inventory);
      if (errors.length > 0) return errors;
      const own = await checkHosts(request);
      if (own.usable.size < request.count) return own.mismatches;
      const needsAll = request.mayBePartial !== true;
      if (needsAll && own.available.size < request.count) return [...own.unavailable, ...own.mismatches];
      const earlierInRegion = earlier.filter((other) => other.region === request.region && validateRequest(other, inventory).length === 0);
      const checked = [...(await Promise.all(earlierInRegion.map(checkHosts))), own];
      if (checkCombinedCapacity(request.region, checked, 'preferred').length > 0) mixedRegions.add(request.region);
      const tooFew = checkCombinedCapacity(request.region, checked, 'usable');
      if (tooFew.length > 0 || !needsAll || checkCombinedCapacity(request.region, checked, 'available').length === 0) return tooFew;
      return checked.flatMap(({ unavailable }) => unavailable);
    },
    launch: async (request, signal) => launch(request, await findUsableHosts(request), access, signal),
    list: (filter) => list(hostsOf(filter.region), call, filter),
    async terminate({ region, runId }, ids) {
      if (!RUN_ID.test(runId))
        return { terminated: [], errors: [invalid(`'${runId}' is not a valid run ID`, 'use only letters, digits and -')] };
      const runInstanceIds = ids.filter((id) => id.slice(id.indexOf('/') + 1).startsWith(`${runId}.`));
      const outcomes = await mapConcurrently(hostsOf(region), async (host) => {
        const folderNames = runInstanceIds.filter((id) => id.startsWith(`${host.name}/`)).map((id) => id.slice(host.name.length + 1));
        const { lines, error } = await call(host, terminateInstancesScript(host, runId, folderNames.filter(isFolderName)));
        void connect?.(host).closeForwards((user) => user.startsWith(`${runId}.`));
        const ended = folderNames.filter((name) => error === null && !lines.includes(`left ${name}`));
        const errors = [...(error === null ? [] : [error]), ...lines.map((line) => notTerminatedError(host, line))];
        return { terminated: ended.map((name) => `${host.name}/${name}`), errors };
      });
      return { terminated: outcomes.flatMap(({ terminated }) => terminated), errors: outcomes.flatMap(({ errors }) => errors) };
    },
    findCommands: async (request, commands) => findCommands([...(await findUsableHosts(request)).keys()], call, commands),
    async abortTransfers(region) {
      await Promise.all(hostsOf(region).map((host) => connect?.(host).abortTransfers()));
    },
    async hostArchitectures(request) {
      const candidates = await findUsableHosts(request);
      return Promise.all([...candidates.keys()].map(async (host) => architectureOf(await inspect(host), request.arch)));
    },
    bootLog: (instance) =>
      onHostOf(instance, async (host, folderName) => {
        const { lines, error } = await call(host, bootLogScript(host, folderName));
        return error === null ? ok(lines.join('\n')) : fail(error);
      }),
    reports: connect && {
      fetch: (instance, to, file) => onHostOf(instance, (host, name) => downloadFiles(connect(host), reportScript(host, name, file), to)),
      remove: (instance) =>
        onHostOf(instance, async (host, folderName) => {
          const { error } = await call(host, removeInstanceScript(host, folderName));
          return error === null ? ok(null) : fail(error);
        }),
    },
    async probeLauncher(region, probe) {
      const results = await mapConcurrently(hostsOf(region), async (host) => ({ host, ...(await call(host, probeScript(probe))) }));
      const responses = results.filter(({ error }) => error === null);
      return new Map(responses.map(({ host, lines }) => [host.name, lines.length === probe.urls.length]));
    },
    async launcherAddresses(region) {
      if (!inventory.has(region)) return fail(unknownGroupError(region, inventory));
      const inspections = await mapConcurrently(hostsOf(region), inspect);
      const addresses = inspections.flatMap(({ clientAddress }) => clientAddress ?? []);
      const errors = inspections.flatMap(({ error }) => error ?? []);
      return addresses.length === 0 && errors.length > 0 ? fail(...errors) : ok(addresses);
    },
    check: (region) => check(hostsOf(region), region, createHostInspector(call)),
  };
}

async function launch(
  request: CloudLaunchRequest,
  candidates: Map<Host, string>,
  { call, connect }: HostAccess,
  signal: AbortSignal,
): Promise<LaunchOutcome> {
  if (signal.aborted) return { instances: [], errors: [] };
  const listed = await mapConcurrently([...candidates.keys()], async (host) => ({ host, found: await list([host], call, request) }));
  const instances = listed.flatMap(({ found }) =>
    found.ok ? found.value.filter(({ orderId, state }) => orderId === request.orderId && state === 'running') : [],
  );
  const errors: CloudError[] = listed.flatMap(({ found }) => (found.ok ? [] : found.problems));
  const folderName = instanceFolderName(request);
  const taken = new Set(instances.map(({ id }) => id));
  const free = listed.filter(({ host, found }) => found.ok && !taken.has(`${host.name}/${folderName}`)).map(({ host }) => host);
  const slots = Array.from({ length: Math.max(0, request.count - instances.length) });
  let isAmbiguous = false;
  await mapConcurrently(slots, async () => {
    for (let host = free.shift(); host !== undefined && !signal.aborted; host = free.shift()) {
      const ports = needsForwards(host, request) ? request.forwarding?.ports : undefined;
      const forwardError = ports && (await connect?.(host).openForwards(folderName, ports));
      if (forwardError) {
        errors.push(forwardError);
        continue;
      }
      const started = await start(host, candidates.get(host) as string, request, call);
      if (started.ok) return instances.push(started.value);
      void connect?.(host).closeForwards((user) => user === folderName);
      isAmbiguous ||= started.error.cause === 'unreachable';
      errors.push(started.error);
    }
    return 0;
  });
  // Hosts respond in any order, but the same request must yield the same list.
  const positions = new Map([...candidates.keys()].map((host, position) => [`${host.name}/${folderName}`, position]));
  instances.sort((first, second) => (positions.get(first.id) ?? 0) - (positions.get(second.id) ?? 0));
  if (instances.length >= request.count) return { instances, errors: [], isAmbiguous };
  const shortfall = signal.aborted ? [] : [tooFewHostsError(request, instances.length, candidates.size)];
  return { instances, errors: [...errors, ...shortfall], isAmbiguous };
}

async function start(host: Host, machineType: string, request: CloudLaunchRequest, call: HostCall): Promise<CloudResult<Instance>> {
  const tags = { ...request, machineType, operator: currentOperator() };
  const { lines, error } = await call(host, startInstanceScript(host, tags, request.userData, Math.ceil(request.wallMsMax / 1000)));
  if (error !== null) return { ok: false, error };
  const [status = 'nothing', ...rest] = (lines.at(-1) ?? '').split(' ');
  if (status === 'started' || status === 'running')
    return { ok: true, value: instanceOf(host, request.region, { ...tags, state: 'running' }) };
  if (status === 'busy') return { ok: false, error: busyError(host, rest.join(' ')) };
  const message = `${host.name}: the instance did not start (${status}): ${rest.join(' ')}`;
  return { ok: false, error: { code: 'QUILT_SSH_START', message, hint: 'use another run ID, or check the host', cause: 'vendor' } };
}

type ListResult =
  | { readonly ok: true; readonly value: readonly Instance[]; readonly unreachable: readonly CloudError[] }
  | { readonly ok: false; readonly problems: readonly CloudError[] };

/** Fails if no host responds. */
async function list(hosts: readonly Host[], call: HostCall, { region, runId }: InstanceFilter): Promise<ListResult> {
  const results = await mapConcurrently(hosts, async (host) => ({ host, ...(await call(host, listInstancesScript(host))) }));
  const errors = results.flatMap(({ error }) => (error === null ? [] : [error]));
  if (errors.length > 0 && errors.length === hosts.length) return { ok: false, problems: errors };
  const instances = results.flatMap(({ host, lines }) =>
    lines.map((line) => {
      const [run = '', orderId = '', expires = '', machineType = '', state] = line.split(' ');
      const tags = { runId: run, orderId, expiresWallMs: Number(expires), machineType };
      return instanceOf(host, region, { ...tags, state: state === 'running' ? 'running' : 'gone' });
    }),
  );
  return { ok: true, value: instances.filter((instance) => runId === null || instance.runId === runId), unreachable: errors };
}

type InstanceFields = Pick<Instance, 'runId' | 'orderId' | 'expiresWallMs' | 'machineType' | 'state'>;

function instanceOf(host: Host, region: string, { machineType, state, ...tags }: InstanceFields): Instance {
  const id = `${host.name}/${instanceFolderName(tags)}`;
  return newInstance({ ...tags, region }, { id, machineType, state, publicAddress: host.host });
}

const tooFewHostsError = ({ region, count }: CloudLaunchRequest, startedCount: number, matchingCount: number): CloudError => ({
  code: 'QUILT_SSH_SHORT',
  message: `started ${startedCount} of ${plural(count, 'instance')}: none of the ${matchingCount} matching hosts of ${regionText(region)} is still free`,
  hint: 'wait for the other runs, launch fewer instances, or add hosts',
  cause: 'capacity',
});

const notTerminatedError = (host: Host, line: string): CloudError => ({
  code: 'QUILT_SSH_END',
  message: `${host.name}: still running: ${line.replace(/^left /, '')}`,
  hint: `check ${host.folder} on the host; at the latest, the kill timer terminates the instance`,
  cause: 'vendor',
});

async function check(hosts: readonly Host[], region: string, inspect: InspectHost): Promise<readonly CloudFinding[]> {
  if (hosts.length === 0)
    return [{ name: region, isOk: false, detail: 'the inventory has no such group', remedy: 'add it to the file in QUILT_SSH_HOSTS' }];
  return mapConcurrently(hosts, async (host) => {
    const inspection = await inspect(host);
    const { error, missingPrograms } = inspection;
    const mismatch = platformError(inspection);
    const { name } = host;
    if (mismatch !== null) return failedFinding(name, mismatch);
    if (missingPrograms.length > 0) return { name, isOk: false, detail: missingProgramsText(inspection), remedy: 'install it on the host' };
    if (error !== null) return failedFinding(name, error);
    return { name, isOk: true, detail: 'reachable, and has all prerequisites' };
  });
}

export const cloudType: CloudType = {
  name: 'ssh',
  summary: 'existing hosts, reached with the local ssh client; QUILT_SSH_HOSTS names the inventory file',
  selfTermination: 'process',
  userDataBytesMax: USER_DATA_BYTES_MAX,
  markets: ['on-demand'],
  boot: 'script',
  keepsDisks: true,
  joinFlags: (machineType) => {
    const cores = CORES_TYPE.exec(machineType)?.[1];
    return cores === undefined ? [] : ['--cores', cores, '--workers', cores];
  },
  async create({ environment, regions = [], wallNowMs, onProgress }) {
    const inventory = inventoryFor(regions, environment('QUILT_SSH_HOSTS'));
    if (!inventory.ok) return inventory;
    const init = { configPath: environment('QUILT_SSH_CONFIG'), clock: createRuntimeClock(wallNowMs, wallNowMs) };
    const connect = (host: Host): HostConnection => connectionTo(host, init);
    const call = skippingDeadHosts((host, script) => callHost(connect(host), script), wallNowMs);
    return ok(createSshCloud(inventory.value, call, connect, createNotePrinter({ onProgress })));
  },
};
