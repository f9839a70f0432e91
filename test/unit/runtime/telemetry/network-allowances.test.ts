// Tests EC2's network allowance counters, read from a mock sysfs and ethtool, and the resulting taint.

import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { mostFrequentTaintCause } from '../../../../node/results/schemas/taint-causes.ts';
import { createHealthMonitor } from '../../../../node/runtime/telemetry/health.ts';
import { monitorAllowances } from '../../../../node/runtime/telemetry/network-allowances.ts';

const statistics = (bandwidthIn: number, conntrack: number): string => `NIC statistics:
     tx_timeout: 0
     bw_in_allowance_exceeded: ${bandwidthIn}
     bw_out_allowance_exceeded: 0
     pps_allowance_exceeded: 7
     conntrack_allowance_exceeded: ${conntrack}
     linklocal_allowance_exceeded: 0
     conntrack_allowance_available: ${136_812 + bandwidthIn}
     queue_0_tx_cnt: ${1000 + bandwidthIn}
`;

/** The mock ethtool prints one of `readings` per call, and fails for null and after the last one. */
function machineWith(driver: string, readings: readonly (string | null)[]) {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-ena-'));
  const interfacesFolder = join(folder, 'net');
  mkdirSync(join(interfacesFolder, 'lo'), { recursive: true });
  mkdirSync(join(interfacesFolder, 'ens5', 'device'), { recursive: true });
  symlinkSync(`../../../bus/pci/drivers/${driver}`, join(interfacesFolder, 'ens5', 'device', 'driver'));
  for (const [index, text] of readings.entries()) if (text !== null) writeFileSync(join(folder, `reading-${index + 1}`), text);
  const [ethtool, calls] = [join(folder, 'ethtool'), join(folder, 'calls')];
  writeFileSync(calls, '');
  writeFileSync(ethtool, `#!/bin/sh\necho "$*" >> '${calls}'\ncat '${folder}'/reading-$(grep -c '' '${calls}')\n`, { mode: 0o755 });
  const warnings: string[] = [];
  const allowances = monitorAllowances({ interfacesFolder, ethtool, warn: (text) => warnings.push(text) });
  onTestFinished(() => {
    allowances?.close();
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  });
  return { allowances, warnings, calls: () => readFileSync(calls, 'utf8').split('\n').slice(0, -1) };
}

it('taints one window for each reading in which a counter grew', async () => {
  // The counters start above zero, one reading fails, and a driver reset clears them.
  const readings = [statistics(90, 0), statistics(90, 0), statistics(95, 0), null, statistics(95, 3), statistics(0, 0)];
  const { allowances, calls } = machineWith('ena', readings);
  const health = createHealthMonitor(0, { watchesLoop: false, cores: 2, allowances });
  const tainted: (readonly string[])[] = [];
  await vi.waitUntil(
    () => {
      const isDone = calls().length > readings.length;
      tainted.push(health.take(1000 * tainted.length).tainted);
      return isDone;
    },
    { interval: 20, timeout: 20_000 },
  );
  const cause = "EC2 dropped or queued packets above the instance's network allowance";
  expect(tainted.filter((reasons) => reasons.length > 0)).toEqual([
    ['bw_in_allowance_exceeded', cause],
    ['conntrack_allowance_exceeded', cause],
  ]);
  expect(mostFrequentTaintCause({ [cause]: 2 })).toBe('network-allowance');
  expect(new Set(calls())).toEqual(new Set(['-S ens5']));
});

it('warns once when the counters cannot be read', () => {
  const { allowances, warnings } = machineWith('ena', []);
  for (let window = 0; window < 20; window++) expect(allowances?.take()).toEqual([]);
  expect(warnings).toEqual([expect.stringContaining('install ethtool')]);
});

it('starts nothing on a machine with another driver', () => {
  expect(machineWith('virtio_net', []).allowances).toBeNull();
});
