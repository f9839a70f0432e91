// Measures the containers or pods that one name in `scout.yaml` selects: their processes, restarts and traffic. The
// selector is resolved in the background, every few seconds and whenever a container is missing, so that a replacement
// is followed.

import { messageOf } from '../../../base/errors.ts';
import { sum } from '../../../stats/numbers.ts';
import { parseCgroup } from '../cgroups.ts';
import type { Workloads } from '../containers/workloads.ts';
import { networkOf } from '../network-namespaces.ts';
import { type FoundProcess, findProcesses, isProcessRunning, isSameProcess } from '../processes.ts';
import { busyMsOf, type Cgroup, workingSetBytes } from './cgroup.ts';
import type { KernelReader, Meter, MeterReadings, ReportMeterError } from './meter.ts';
import { processMeter } from './named-process.ts';
import { parseInterfaceStats } from './proc-text.ts';

export interface WorkloadMeterInit {
  readonly name: string;
  readonly resolve: () => Promise<Workloads>;
  readonly kernel: KernelReader;
  readonly reportError: ReportMeterError;
}

const RESOLVE_EVERY_SAMPLES = 5;

/** The oldest process of a container. */
interface Leader extends FoundProcess {
  readonly processCount: number;
  readonly cgroups: Readonly<Record<'cpuacct' | 'memory' | 'freezer', Cgroup>>;
}

/** The process may be in a descendant of the container's cgroup. The files of a cgroup that the scout cannot see are empty. */
export function containerCgroups(kernel: KernelReader, pid: number, id: string): Leader['cgroups'] {
  const [memberships, mountinfo] = [kernel.read(`/proc/${pid}/cgroup`), kernel.read('/proc/self/mountinfo')];
  const open = (controller: string): Cgroup => {
    const cgroup = parseCgroup(memberships, mountinfo, controller);
    const folder = new RegExp(`^.*${id}[^/]*`).exec(cgroup?.folder ?? '')?.[0];
    return { isVersion2: cgroup?.version === 2, read: (file) => (folder === undefined ? '' : kernel.read(`${folder}/${file}`)) };
  };
  return { cpuacct: open('cpuacct'), memory: open('memory'), freezer: open('freezer') };
}

/**
 * A sum over processes misses the CPU time of short-lived ones, and counts shared memory once for each. It is therefore
 * used only if the cgroups cannot be read.
 */
function withCgroupLevels(leaders: readonly Leader[], { level, delta, elapsedMs }: MeterReadings): MeterReadings['level'] {
  const increases = leaders.map(({ pid, cgroups }) => delta(`container ${pid}`, busyMsOf(cgroups.cpuacct))).filter(Number.isFinite);
  const bytes = sum(leaders.map(({ cgroups }) => workingSetBytes(cgroups.memory)));
  const paused = leaders.filter(({ cgroups: { freezer } }) =>
    /^(FROZEN|frozen 1)$/m.test(freezer.read(freezer.isVersion2 ? 'cgroup.events' : 'freezer.state')),
  );
  return (metric, value, tags) => {
    if (metric === 'process_cpu' && increases.length > 0) level(metric, sum(increases) / elapsedMs, tags);
    else if (metric === 'process_memory' && bytes > 0) level(metric, bytes, tags);
    else level(metric, value + (metric === 'process_stopped' ? sum(paused.map(({ processCount }) => processCount)) : 0), tags);
  };
}

/** The traffic of a container in the host's network cannot be told from the host's. */
function measureTraffic(
  name: string,
  leaders: readonly FoundProcess[],
  kernel: KernelReader,
  { level, delta, elapsedMs }: MeterReadings,
): void {
  const networks = new Map(leaders.map(({ pid }) => [networkOf(pid), pid]));
  for (const shared of ['', networkOf('self'), networkOf(1)]) networks.delete(shared);
  const interfaces = [...networks.values()].flatMap((pid) =>
    parseInterfaceStats(kernel.read(`/proc/${pid}/net/dev`)).flatMap((each) => (each.name === 'lo' ? [] : { ...each, pid })),
  );
  for (const [metric, field] of [
    ['process_net_in', 'inBytes'],
    ['process_net_out', 'outBytes'],
  ] as const) {
    const known = interfaces.map((each) => delta(`${metric} ${each.pid} ${each.name}`, each[field])).filter(Number.isFinite);
    if (known.length > 0) level(metric, Math.round((sum(known) * 8 * 1000) / elapsedMs), { process: name });
  }
}

export function workloadMeter({ name, resolve, kernel, reportError }: WorkloadMeterInit): Meter {
  /** Null until the runtime has answered, and for pods until one has been on this host. */
  let processes: FoundProcess[] | null = null;
  let leaders: Leader[] = [];
  let containerIds: readonly string[] = [];
  /** Containers that have exited and have no successor yet. */
  let vacancies = 0;
  let restarts = 0;
  let sampleCount = 0;
  let isResolving = false;
  const measureProcesses = processMeter({ name, find: () => processes ?? [], kernel, reportError, searchEverySamples: 1 });

  const search = async (): Promise<void> => {
    const workloads = await resolve().catch((error) => void reportError(`process ${name}: ${messageOf(error)}`));
    // While the API is down, the known containers are still measured.
    containerIds = workloads?.all.flatMap((each) => each.containerIds) ?? containerIds;
    const found = findProcesses({ containerIds });
    if (processes === null && found.length === 0 && !workloads?.socket) {
      if (workloads?.all.length === 0) reportError(`process ${name}: no pod matches`);
      return;
    }
    const byContainer = Map.groupBy(found, ({ pid }) => {
      const cgroups = kernel.read(`/proc/${pid}/cgroup`);
      return containerIds.find((id) => cgroups.includes(id));
    });
    const current = [...byContainer].flatMap(([id, [oldest, ...others]]) =>
      id === undefined || oldest === undefined
        ? []
        : { ...oldest, processCount: 1 + others.length, cgroups: containerCgroups(kernel, oldest.pid, id) },
    );
    const keptCount = current.filter((each) => leaders.some((other) => isSameProcess(each, other))).length;
    vacancies += leaders.length - keptCount;
    const replacedCount = Math.min(vacancies, current.length - keptCount);
    vacancies -= replacedCount;
    restarts += replacedCount;
    leaders = current;
    processes = found;
  };

  return (readings) => {
    const isDue = sampleCount++ % RESOLVE_EVERY_SAMPLES === 0 || vacancies > 0 || processes?.some((each) => !isProcessRunning(each));
    if (isDue && !isResolving) {
      isResolving = true;
      readings.runInBackground(
        search()
          .catch((error) => reportError(`process ${name}: ${messageOf(error)}`))
          .then(() => {
            isResolving = false;
          }),
      );
    }
    if (processes === null) return;
    const level = withCgroupLevels(leaders.filter(isProcessRunning), readings);
    // Restarts are counted for each container, not only for the oldest process of all.
    measureProcesses({ ...readings, level, count: (metric, _, tags) => readings.count(metric, restarts, tags) });
    restarts = 0;
    measureTraffic(name, leaders, kernel, readings);
  };
}
