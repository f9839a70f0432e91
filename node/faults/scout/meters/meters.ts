// Runs all meters of a host and returns the series of one window. Nothing is measured before the first window is
// requested, so the time that a scout waits for its run is not included. The first window has levels but no rates.

import type { Labels } from '../../../plan/fault-types.ts';
import { createHistogram, encodeHistogram, exactStatsOf, recordHighPrecision } from '../../../stats/histogram.ts';
import type { Series, SeriesData } from '../../../stats/stats-types.ts';
import type { ContainerAccess } from '../containers/kubernetes-api.ts';
import { findWorkloads, selectsWorkloads } from '../containers/workloads.ts';
import { findProcesses } from '../processes.ts';
import type { ScoutFile } from '../scout-file.ts';
import { invocationIdOf } from '../systemd-units.ts';
import { cgroupMeters } from './cgroup.ts';
import { diskMeter, diskUsageMeter } from './disks.ts';
import { exporterMeter } from './exporter.ts';
import { localKernel } from './kernel.ts';
import { openLogMeter } from './log-lines.ts';
import { cpuMeter, memoryMeter, pressureMeter } from './machine.ts';
import { counterIncrease, type KernelReader, type Meter, type MeterReadings, type ReportMeterError } from './meter.ts';
import { processMeter } from './named-process.ts';
import { interfaceMeter, protocolMeter } from './network.ts';
import { workloadMeter } from './workloads.ts';

export interface HostMetersInit {
  readonly file: Pick<ScoutFile, 'processes' | 'watch' | 'containerSocket' | 'kubernetes'>;
  readonly containers?: ContainerAccess;
  readonly labels: Labels;
  readonly reportError: ReportMeterError;
  readonly kernel?: KernelReader;
  readonly extraMeters?: readonly Meter[];
}

const ERRORS_MAX = 200;
const HOST_METERS = [cpuMeter, memoryMeter, pressureMeter, diskMeter, diskUsageMeter, interfaceMeter, protocolMeter];

/** Rounded to three decimals: the kernel counts in hundredths of a second, and more precision would only add rows to the window. */
const roundLevel = (value: number): number => Math.round(value * 1000) / 1000;

function singleSampleTrend(value: number): SeriesData {
  const histogram = createHistogram();
  recordHighPrecision(histogram, value);
  return { kind: 'trend', histogram: encodeHistogram(histogram), ...exactStatsOf(histogram) };
}

function deduplicate(reportError: ReportMeterError): ReportMeterError {
  const reported = new Set<string>();
  return (message) => {
    if (reported.has(message) || reported.size >= ERRORS_MAX) return;
    reported.add(message);
    reportError(message);
  };
}

export function openHostMeters(init: HostMetersInit) {
  const { file, labels, kernel = localKernel } = init;
  const reportError = deduplicate(init.reportError);
  if (kernel.read('/proc/stat') === '') reportError('this host has no Linux /proc: only exporters and logs are measured');
  const logs = Object.entries(file.watch.logs).flatMap(([name, { file: path, match }]) =>
    match === undefined ? [] : openLogMeter(name, { file: path, match }, reportError),
  );
  const meters: Meter[] = [
    ...HOST_METERS.map((open) => open(kernel, reportError)),
    ...cgroupMeters(kernel),
    ...Object.entries(file.processes).map(([name, finder]) =>
      selectsWorkloads(finder)
        ? workloadMeter({ name, resolve: () => findWorkloads(finder, file, init.containers), kernel, reportError })
        : processMeter({ name, find: () => findProcesses(finder), invocationId: () => invocationIdOf(finder.unit), kernel, reportError }),
    ),
    ...Object.entries(file.watch.exporters).map(([name, exporter]) => exporterMeter(name, exporter, reportError)),
    ...logs.map(({ meter }) => meter),
    ...(init.extraMeters ?? []),
  ];
  const pending = new Set<Promise<void>>();
  /** Rebuilt for each sample, so that counters that have disappeared are dropped. */
  let counters = new Map<string, number>();
  /** Cached by value, because most levels do not change and building a histogram costs more than reading them. */
  let samples = new Map<number, SeriesData>();

  return {
    /** `elapsedMs` is the time since the previous call. */
    take(elapsedMs: number): Series[] {
      const series: Series[] = [];
      const previous = { counters, samples };
      counters = new Map();
      samples = new Map();
      const readings: MeterReadings = {
        elapsedMs,
        level(metric, value, tags) {
          if (!Number.isFinite(value)) return;
          const sample = metric === 'host_exporter_value' ? value : roundLevel(value);
          const data = previous.samples.get(sample) ?? singleSampleTrend(sample);
          samples.set(sample, data);
          series.push({ metric, tags: { ...labels, ...tags }, data });
        },
        count(metric, sum, tags) {
          if (Number.isFinite(sum)) series.push({ metric, tags: { ...labels, ...tags }, data: { kind: 'counter', sum } });
        },
        delta(key, value) {
          counters.set(key, value);
          return counterIncrease(previous.counters.get(key) ?? Number.NaN, value);
        },
        runInBackground(work) {
          pending.add(work);
          void work.then(() => pending.delete(work));
        },
      };
      for (const meter of meters) meter(readings);
      return series;
    },
    /** Resolves when the exporter scrapes and log reads started by the last `take` have finished or failed. */
    async settled(): Promise<void> {
      await Promise.all(pending);
    },
    async close(): Promise<void> {
      await Promise.all(logs.map((log) => log.close()));
    },
  };
}
