// Runs all meters of a host and returns the series of one window. Nothing is measured before the first window is
// requested, so the time that a scout waits for its run is not included. The first window has levels but no rates.

import type { Labels } from '../../plan/fault-types.ts';
import { createHistogram, encode, extremesOf, recordFinely } from '../../report/histogram.ts';
import type { Series, SeriesData } from '../../report/stats-types.ts';
import type { ScoutFile } from '../allow-file.ts';
import { findProcesses } from '../processes.ts';
import { cgroupMeters } from './cgroup.ts';
import { diskMeter, fullnessMeter } from './disks.ts';
import { exporterMeter } from './exporter.ts';
import { ownKernel } from './kernel.ts';
import { openLogMeter } from './log-lines.ts';
import { memoryMeter, pressureMeter, processorMeter } from './machine.ts';
import { type Complain, growthOf, type Kernel, type Meter, type Readings } from './meter.ts';
import { processMeter } from './named-process.ts';
import { interfaceMeter, protocolMeter } from './network.ts';

export interface MetersInit {
  readonly file: Pick<ScoutFile, 'processes' | 'watch'>;
  readonly labels: Labels;
  readonly complain: Complain;
  readonly kernel?: Kernel;
}

export interface Meters {
  /** `elapsedMs` is the time since the previous call. */
  take(elapsedMs: number): Series[];
  /** Resolves when the exporter scrapes and log reads started by the last `take` have finished or failed. */
  settled(): Promise<void>;
  close(): Promise<void>;
}

const COMPLAINTS_MAX = 200;
const OF_THE_HOST = [processorMeter, memoryMeter, pressureMeter, diskMeter, fullnessMeter, interfaceMeter, protocolMeter];

/** Rounded to three decimals: the kernel counts in hundredths of a second, and more precision would only add rows to the window. */
const rounded = (value: number): number => Math.round(value * 1000) / 1000;

function oneSample(value: number): SeriesData {
  const histogram = createHistogram();
  recordFinely(histogram, value);
  return { kind: 'trend', histogram: encode(histogram), ...extremesOf(histogram) };
}

function eachOnce(complain: Complain): Complain {
  const said = new Set<string>();
  return (sentence) => {
    if (said.has(sentence) || said.size >= COMPLAINTS_MAX) return;
    said.add(sentence);
    complain(sentence);
  };
}

export function openMeters(init: MetersInit): Meters {
  const { file, labels, kernel = ownKernel } = init;
  const complain = eachOnce(init.complain);
  if (kernel.read('/proc/stat') === '') complain('this host has no Linux /proc: only exporters and logs are measured');
  const logs = Object.entries(file.watch.logs).map(([name, log]) => openLogMeter(name, log, complain));
  const meters: Meter[] = [
    ...OF_THE_HOST.map((open) => open(kernel, complain)),
    ...cgroupMeters(kernel),
    ...Object.entries(file.processes).map(([name, finder]) => processMeter({ name, find: () => findProcesses(finder), kernel, complain })),
    ...Object.entries(file.watch.exporters).map(([name, exporter]) => exporterMeter(name, exporter, complain)),
    ...logs.map(({ meter }) => meter),
  ];
  const underWay = new Set<Promise<void>>();
  /** Rebuilt for each sample, so that counters that have disappeared are dropped. */
  let counters = new Map<string, number>();
  /** Cached by value, because most levels do not change and building a histogram costs more than reading them. */
  let samples = new Map<number, SeriesData>();

  return {
    take(elapsedMs) {
      const series: Series[] = [];
      const before = { counters, samples };
      counters = new Map();
      samples = new Map();
      const readings: Readings = {
        elapsedMs,
        level(metric, value, tags) {
          if (!Number.isFinite(value)) return;
          const told = metric === 'host_exporter_value' ? value : rounded(value);
          const data = before.samples.get(told) ?? oneSample(told);
          samples.set(told, data);
          series.push({ metric, tags: { ...labels, ...tags }, data });
        },
        count(metric, sum, tags) {
          if (Number.isFinite(sum)) series.push({ metric, tags: { ...labels, ...tags }, data: { kind: 'counter', sum } });
        },
        grown(key, value) {
          counters.set(key, value);
          return growthOf(before.counters.get(key) ?? Number.NaN, value);
        },
        meanwhile(work) {
          underWay.add(work);
          void work.then(() => underWay.delete(work));
        },
      };
      for (const meter of meters) meter(readings);
      return series;
    },
    async settled() {
      await Promise.all(underWay);
    },
    async close() {
      await Promise.all(logs.map((log) => log.close()));
    },
  };
}
