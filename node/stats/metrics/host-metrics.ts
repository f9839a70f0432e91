// The metrics that scouts measure on the hosts of the system under test. A level is a trend with one sample per second,
// so that it has percentiles and is never summed over hosts. Events are counters. Every series has its scout's labels,
// including `host`, and no `group`. A total and its parts have different names, so that no selector counts anything
// twice.

import type { MetricDeclaration, MetricUnit } from '../stats-types.ts';

const level = <Name extends string>(name: Name, unit: MetricUnit, help: string, ...tags: string[]) =>
  ({ name, kind: 'trend', unit, help, tags }) as const;

const counter = <Name extends string>(name: Name, unit: MetricUnit, help: string, ...tags: string[]) =>
  ({ name, kind: 'counter', unit, help, tags }) as const;

const DECLARED = [
  level('host_cpu', 'percent', 'CPU utilization over all cores'),
  level('host_cpu_core', 'percent', 'CPU utilization of one core', 'core'),
  level('host_cpu_busiest', 'percent', 'CPU utilization of the busiest core'),
  level('host_cpu_steal', 'percent', 'fraction of CPU time that the hypervisor gave to other guests'),
  level('host_cpu_iowait', 'percent', 'fraction of CPU time spent idle while waiting for I/O'),
  level('host_load', 'count', 'one-minute load average'),
  level('host_memory', 'percent', 'fraction of memory that is not available'),
  level('host_memory_available', 'bytes', 'memory available without swapping'),
  level('host_swap', 'bytes', 'swap in use'),
  counter('host_swapped_pages', 'count', 'pages swapped in or out'),
  counter('host_oom_kills', 'count', 'processes that the kernel killed because it was out of memory'),
  level('host_pressure', 'percent', 'fraction of time in which some task waited for cpu, memory or io (PSI)', 'resource'),
  level('host_disk_busy', 'percent', 'fraction of time in which a disk was busy', 'disk'),
  level('host_disk_wait', 'ms', 'mean duration of the reads and writes in one second', 'disk'),
  counter('host_disk_read', 'bytes', 'bytes read from a disk', 'disk'),
  counter('host_disk_written', 'bytes', 'bytes written to a disk', 'disk'),
  level('host_disk_used', 'percent', 'fraction of a file system that is used, as df reports it', 'mount'),
  level('host_net_in', 'bps', 'bit rate received on an interface', 'interface'),
  level('host_net_out', 'bps', 'bit rate sent on an interface', 'interface'),
  counter('host_net_drops', 'count', 'packets that an interface dropped or received with errors', 'interface'),
  counter('host_tcp_retransmits', 'count', 'TCP segments retransmitted'),
  counter('host_tcp_listen_drops', 'count', 'connections dropped because a listen queue was full'),
  counter('host_udp_drops', 'count', 'datagrams dropped at a socket because of full buffers or bad checksums'),
  level('host_sockets', 'count', 'number of sockets: tcp, udp or time-wait', 'socket'),
  level('host_cgroup_cpu', 'percent', "fraction of the container's CPU limit that is used"),
  level('host_cgroup_throttled', 'percent', "fraction of periods in which the container's CPU was throttled"),
  level('host_cgroup_memory', 'percent', "fraction of the container's memory limit that is used, excluding inactive file cache"),
  level('host_cgroup_tasks', 'percent', "fraction of the container's process and thread limit that is used"),
  level('host_exporter_up', 'count', '1 if an exporter responded, otherwise 0', 'exporter'),
  level('host_exporter_value', 'count', "value of an exporter's gauge", 'exporter', 'metric'),
  counter('host_exporter_count', 'count', "increase of an exporter's counter", 'exporter', 'metric'),
  counter('host_log_lines', 'count', 'new log lines that match the pattern', 'log'),
  counter('host_log_skipped', 'bytes', 'bytes skipped because a log grew faster than it was read', 'log'),
  level('host_proxy_connections', 'count', 'open connections through a fault proxy', 'proxy'),
  counter('host_proxy_accepted', 'count', 'connections that clients opened to a fault proxy', 'proxy'),
  counter('host_proxy_unreachable', 'count', 'connections for which a fault proxy could not reach its upstream', 'proxy'),
  counter('host_proxy_dropped', 'count', 'connections that a fault proxy dropped because of its own limits', 'proxy'),
  counter('host_proxy_upstream', 'bytes', 'bytes that a fault proxy received from clients', 'proxy'),
  counter('host_proxy_downstream', 'bytes', 'bytes that a fault proxy received from its upstream', 'proxy'),
  level('process_count', 'count', 'number of running processes with this name', 'process'),
  level('process_stopped', 'count', 'processes that a signal has suspended', 'process'),
  level('process_cpu', 'count', 'CPU cores that the processes use', 'process'),
  level('process_memory', 'bytes', 'resident memory of the processes, with their shared memory counted once', 'process'),
  level('process_threads', 'count', 'threads of the processes', 'process'),
  level('process_descriptors', 'count', 'open files and sockets of the processes', 'process'),
  level('process_descriptors_used', 'percent', 'highest fraction of its limit on open files that one of the processes uses', 'process'),
  level('process_net_in', 'bps', 'bit rate that the containers or pods receive', 'process'),
  level('process_net_out', 'bps', 'bit rate that the containers or pods send', 'process'),
  counter('process_restarts', 'count', 'number of times that the oldest process was replaced by a new one', 'process'),
];

export type HostLevel = Extract<(typeof DECLARED)[number], { kind: 'trend' }>['name'];
export type HostCounter = Extract<(typeof DECLARED)[number], { kind: 'counter' }>['name'];

/** `tags` lists the tags in addition to the scout's labels. */
export const HOST_METRICS: readonly MetricDeclaration[] = DECLARED;

const NAMES: ReadonlySet<string> = new Set(HOST_METRICS.map(({ name }) => name));

export const isHostMetric = (metric: string): boolean => NAMES.has(metric);

/** The track that counts a host's windows. */
export const SCOUT_WINDOWS_TRACK = 'scout_heard';
