// Tests EC2's network allowance counters, read from a mock sysfs and ethtool, and the resulting taint.

import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { mostFrequentTaintCause } from '../../../../node/results/schemas/taint-causes.ts';
import { createHealthMonitor } from '../../../../node/runtime/telemetry/health.ts';
import { monitorAllowances } from '../../../../node/runtime/telemetry/network-allowances.ts';

const statistics = (bandwidthIn: number, conntrack: number, packets = 0): string => `NIC statistics:
     tx_timeout: 0
     bw_in_allowance_exceeded: ${bandwidthIn}
     bw_out_allowance_exceeded: 0
     pps_allowance_exceeded: 7
     conntrack_allowance_exceeded: ${conntrack}
     linklocal_allowance_exceeded: 0
     conntrack_allowance_available: ${136_812 + bandwidthIn}
     queue_0_tx_cnt: ${1000 + packets / 2}
     queue_0_tx_bytes: ${packets * 700}
     queue_1_rx_cnt: ${packets / 2}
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

const CAUSE = "EC2 dropped or queued packets above the instance's network allowance";

/** Returns the reasons of the tainted windows, and the packets counted for each allowance. */
async function monitor(readings: readonly (string | null)[]) {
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
  expect(new Set(calls())).toEqual(new Set(['-S ens5']));
  const counted = Object.fromEntries(allowances!.takeSeries().map(({ tags, data }) => [tags.allowance, 'sum' in data && data.sum]));
  return { tainted: tainted.filter((reasons) => reasons.length > 0), counted };
}

it('taints one window for each reading in which a counter grew by more than a few packets', async () => {
  // The counters start above zero, one reading fails, and a driver reset clears them.
  const readings = [statistics(90, 0), statistics(90, 0), statistics(140, 0, 1000), null, statistics(140, 30, 1000), statistics(0, 0)];
  expect(await monitor(readings)).toEqual({
    tainted: [
      ['bw_in_allowance_exceeded', CAUSE],
      ['conntrack_allowance_exceeded', CAUSE],
    ],
    counted: { bw_in: 50, conntrack: 30 },
  });
  expect(mostFrequentTaintCause({ [CAUSE]: 2 })).toBe('network-allowance');
});

it.each([
  ['one packet of 40', statistics(1, 0, 40), { bw_in: 1 }, false],
  ['a microburst under heavy load', statistics(900, 0, 100_000), { bw_in: 900 }, false],
  ['a steady excess under heavy load', statistics(1100, 0, 100_000), { bw_in: 1100 }, true],
  ['three dropped connection attempts', statistics(0, 3, 100_000), { conntrack: 3 }, false],
  ['a full connection table under heavy load', statistics(0, 200, 100_000), { conntrack: 200 }, true],
  ['many packets of an unknown total', statistics(50, 0), { bw_in: 50 }, true],
])('counts %s', async (_, reading, counted, isTainted) => {
  const result = await monitor([statistics(0, 0), reading]);
  expect([result.counted, result.tainted.length > 0]).toEqual([counted, isTainted]);
});

it('warns once when the counters cannot be read', () => {
  const { allowances, warnings } = machineWith('ena', []);
  for (let window = 0; window < 20; window++) expect(allowances?.take()).toEqual([]);
  expect(warnings).toEqual([expect.stringContaining('install ethtool')]);
});

it('starts nothing on a machine with another driver', () => {
  expect(machineWith('virtio_net', []).allowances).toBeNull();
});
