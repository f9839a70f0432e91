// Measures the whole machine of a load node, as rows of its windows. It reads three files in /proc per second. An
// unreadable file yields no row, and neither does the first reading of a counter.

import { MACHINE_ROW } from '../../../stats/machine-rows.ts';
import type { Series } from '../../../stats/stats-types.ts';
import { localKernel } from './kernel.ts';
import { counterIncrease, type KernelReader, type MeterReadings } from './meter.ts';
import { numberAfter, parseCoreTicks, parseInterfaceStats } from './proc-text.ts';

const KIB_PER_MIB = 1024;

/** A rate with `pass` greater than `total` would cause the window to be rejected. */
const rateRow = (metric: string, pass: number, total: number): Series[] =>
  pass >= 0 && pass <= total && total > 0 ? [{ metric, tags: {}, data: { kind: 'rate', pass, total } }] : [];

function cpuRows(text: string, delta: MeterReadings['delta']): Series[] {
  const [ticks] = parseCoreTicks(text.slice(0, text.indexOf('\n')));
  if (ticks === undefined) return [];
  const busy = delta('busy', ticks.busy);
  const steal = delta('steal', ticks.steal);
  const totalTicks = busy + (steal || 0) + delta('idle', ticks.idle);
  return [...rateRow(MACHINE_ROW.busy, busy, totalTicks), ...rateRow(MACHINE_ROW.steal, steal, totalTicks)];
}

function memoryRows(text: string): Series[] {
  const mib = (name: string): number => Math.round(numberAfter(text, name) / KIB_PER_MIB);
  return rateRow(MACHINE_ROW.memory, mib('MemTotal:') - mib('MemAvailable:'), mib('MemTotal:'));
}

/** Each row uses the interface with the highest value, because a sum would count traffic through a bond, bridge or tunnel twice. */
function networkRows(text: string, delta: MeterReadings['delta']): Series[] {
  const interfaces = parseInterfaceStats(text).filter(({ name }) => name !== 'lo');
  const maxRow = (metric: string, field: 'inBytes' | 'outBytes' | 'drops'): Series[] => {
    const amounts = interfaces.map((counts) => delta(`${field} ${counts.name}`, counts[field])).filter(Number.isFinite);
    return amounts.length === 0 ? [] : [{ metric, tags: {}, data: { kind: 'counter', sum: Math.max(...amounts) } }];
  };
  return [...maxRow(MACHINE_ROW.in, 'inBytes'), ...maxRow(MACHINE_ROW.out, 'outBytes'), ...maxRow(MACHINE_ROW.drops, 'drops')];
}

/** Each call of the returned function covers the time since the previous call. */
export function createMachineMeter({ read }: Pick<KernelReader, 'read'> = localKernel): () => Series[] {
  let counters = new Map<string, number>();
  return () => {
    const previous = counters;
    counters = new Map();
    const delta = (key: string, value: number): number => {
      counters.set(key, value);
      return counterIncrease(previous.get(key) ?? Number.NaN, value);
    };
    return [...cpuRows(read('/proc/stat'), delta), ...memoryRows(read('/proc/meminfo')), ...networkRows(read('/proc/net/dev'), delta)];
  };
}
