// Meters the cost of this node's instance for its windows: its price times its running time, plus egress as counted by
// the kernel. Traffic counting starts with the node, so the few megabytes sent during boot are excluded. The
// calculation is in results/measure/spending.ts.

import { type MachinePrice, spendingSeries } from '../../results/measure/spending.ts';
import type { Series } from '../../stats/stats-types.ts';

export interface SpendMeterInit {
  readonly price: MachinePrice;
  readonly wallNowMs: () => number;
  /** Returns the machine's count of sent bytes, which resets on reboot. */
  readonly sentBytes: () => number;
}

export function createSpendMeter({ price, wallNowMs, sentBytes }: SpendMeterInit): (durationMs: number) => readonly Series[] {
  let lastReadingBytes = sentBytes();
  let bytes = 0;
  return (spanMs) => {
    const readingBytes = sentBytes();
    const recentBytes = Math.max(0, readingBytes - lastReadingBytes);
    lastReadingBytes = readingBytes;
    bytes += recentBytes;
    return spendingSeries(price, wallNowMs(), { bytes, recentBytes, spanMs });
  };
}
