// boot: measures the time from launching an instance until its node has joined. It uses the user data that `launch`
// sends to AWS, in a container that boots Debian's systemd and cloud-init. The time includes booting, downloading the
// program over a local link, unpacking and joining, but not the provider's own delay before the boot. The baseline is
// the same boot with user data that only signals that it ran, and the result is the median of several sequential boots.

import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { out } from '../../../node/adapters/terminal.ts';
import { type BenchOptions, type BenchResult, quantile } from '../../bench-helpers.ts';
import { baseDebian, missingForBoots } from '../../lab/boot/base.ts';
import { inIsolatedNetwork } from '../../lab/boot/isolated-network.ts';
import type { BootTimes } from './boot/boots.ts';

export const about = 'time from launch until the node has joined, for an instance booted in a container, compared with the boot alone';

const BOOTS = 5;
const GOAL_S = 15;
const script = fileURLToPath(new URL('boot/boots.ts', import.meta.url));

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const missing = missingForBoots();
  if (missing !== '') throw new Error(missing);
  const [program, ...args] = inIsolatedNetwork([process.execPath, script, baseDebian(), String(quick ? 1 : BOOTS)]);
  const times = JSON.parse(execFileSync(program, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] })) as BootTimes;
  const formatSeconds = (all: readonly number[]): string => all.map((each) => each.toFixed(1)).join(', ');
  out(`until the node has joined: ${formatSeconds(times.joinedS)} s; until user data is reached: ${formatSeconds(times.reachedS)} s`);
  return { figure: quantile(times.joinedS, 0.5), unit: 's', baseline: quantile(times.reachedS, 0.5), reach: GOAL_S, better: 'lower' };
}
