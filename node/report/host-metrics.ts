// What scouts measure on the hosts of the system under test. A level is a trend with one sample a second, so that it has
// percentiles and hosts are never added up; what happens is a counter. Every series carries its scout's labels, `host`
// among them, and no `group`. A whole and its parts have different names, so that no selection counts anything twice.

import type { MetricDeclaration, MetricUnit } from './stats-types.ts';

const level = <Name extends string>(name: Name, unit: MetricUnit, help: string, ...tags: string[]) =>
  ({ name, kind: 'trend', unit, help, tags }) as const;

const counter = <Name extends string>(name: Name, unit: MetricUnit, help: string, ...tags: string[]) =>
  ({ name, kind: 'counter', unit, help, tags }) as const;

const DECLARED = [
  level('host_cpu', 'percent', 'share of all cores that was busy'),
  level('host_cpu_core', 'percent', 'share of one core that was busy', 'core'),
  level('host_cpu_busiest', 'percent', 'that share of the busiest core'),
  level('host_cpu_steal', 'percent', 'share of all cores that the hypervisor gave to others'),
  level('host_cpu_iowait', 'percent', 'share of all cores that was idle with a disk to wait for'),
  level('host_load', 'count', 'load average of one minute'),
  level('host_memory', 'percent', 'share of the memory that is not available'),
  level('host_memory_available', 'bytes', 'memory that can be had without swapping'),
  level('host_swap', 'bytes', 'swap in use'),
  counter('host_swapped_pages', 'count', 'pages swapped in or out'),
  counter('host_oom_kills', 'count', 'processes that the kernel killed for lack of memory'),
  level('host_pressure', 'percent', 'share of the time in which some task waited for cpu, memory or io (PSI)', 'resource'),
  level('host_disk_busy', 'percent', 'share of the time in which a disk had work', 'disk'),
  level('host_disk_wait', 'ms', 'mean time of the reads and writes of a second', 'disk'),
  counter('host_disk_read', 'bytes', 'read from a disk', 'disk'),
  counter('host_disk_written', 'bytes', 'written to a disk', 'disk'),
  level('host_disk_used', 'percent', 'share of a file system that is full, as df says it', 'mount'),
  level('host_net_in', 'bps', 'received at an interface', 'interface'),
  level('host_net_out', 'bps', 'sent at an interface', 'interface'),
  counter('host_net_drops', 'count', 'packets that an interface dropped or found faulty', 'interface'),
  counter('host_tcp_retransmits', 'count', 'TCP segments sent again'),
  counter('host_tcp_listen_drops', 'count', 'connections that a listening socket had no room for'),
  counter('host_udp_drops', 'count', 'datagrams lost at a socket: full buffers, bad checksums'),
  level('host_sockets', 'count', 'sockets: tcp, udp or time-wait', 'socket'),
  level('host_cgroup_cpu', 'percent', "share of its container's processor limit that is used"),
  level('host_cgroup_throttled', 'percent', 'share of the periods in which that limit held the container back'),
  level('host_cgroup_memory', 'percent', "share of its container's memory limit that is used, without idle file cache"),
  level('host_cgroup_tasks', 'percent', "share of its container's limit of processes and threads that is used"),
  level('host_exporter_up', 'count', '1 when an exporter answered, else 0', 'exporter'),
  level('host_exporter_value', 'count', 'a gauge of an exporter', 'exporter', 'metric'),
  counter('host_exporter_count', 'count', 'what a counter of an exporter grew by', 'exporter', 'metric'),
  counter('host_log_lines', 'count', 'new lines of a log that match', 'log'),
  counter('host_log_skipped', 'bytes', 'of a log that grew faster than it is read', 'log'),
  level('process_count', 'count', 'processes that run under a name', 'process'),
  level('process_cpu', 'count', 'cores that they use', 'process'),
  level('process_memory', 'bytes', 'their resident memory', 'process'),
  level('process_threads', 'count', 'their threads', 'process'),
  level('process_descriptors', 'count', 'their open files and sockets', 'process'),
  counter('process_restarts', 'count', 'times that a new process took the place of the oldest', 'process'),
];

export type HostLevel = Extract<(typeof DECLARED)[number], { kind: 'trend' }>['name'];
export type HostCounter = Extract<(typeof DECLARED)[number], { kind: 'counter' }>['name'];

/** `tags` are those beside the scout's labels. */
export const HOST_METRICS: readonly MetricDeclaration[] = DECLARED;

const NAMES: ReadonlySet<string> = new Set(HOST_METRICS.map(({ name }) => name));

export const isHostMetric = (metric: string): boolean => NAMES.has(metric);
