// The effects that faults have on a service, whether it is a unit, a container or a pod. A `cgroup` argument is a
// shell expression for the folder of the service's cgroup in the guest.

import { GUEST } from './addresses.ts';
import type { Lab } from './lab.ts';
import { type Expectation, expectSoon, roundTripMs, serviceState } from './probes.ts';
import type { Effect } from './swarm.ts';

type FindHost = (lab: Lab) => Promise<string>;

const guestAddress: FindHost = async () => GUEST;

export const service = (port: number, broken: Expectation, findHost = guestAddress): Effect => ({
  observe: async (lab) => serviceState(await findHost(lab), port),
  healthy: 'responding',
  broken,
});

/** For a delay of 200 ms. The upper limit detects one that is applied twice. */
export const delayed = (port: number, findHost = guestAddress): Effect => ({
  observe: async (lab) => roundTripMs(await findHost(lab), port),
  healthy: { max: 50 },
  broken: { min: 195, max: 300 },
});

export const unaffected = (effect: Effect): Effect => ({ ...effect, broken: effect.healthy });

export const scriptOutput = (script: string, healthy: Expectation, broken: Expectation): Effect => ({
  observe: (lab) => lab.guest(script),
  healthy,
  broken,
});

export const unitState = (unit: string): Effect => scriptOutput(`systemctl show --value -p ActiveState ${unit}`, 'active', 'inactive');

/** For a leak of 50 MB. */
export const memoryUsed = (cgroup: string): Effect =>
  scriptOutput(`sed -n 's/^anon //p' ${cgroup}/memory.stat`, { max: 20e6 }, { min: 50e6 });

/** Counts the periods of 100 ms in which the cgroup reached its CPU limit. */
export const cpuThrottled = (cgroup: string): Effect =>
  scriptOutput(
    `count() { sed -n 's/^nr_throttled //p' ${cgroup}/cpu.stat; }; before=$(count); sleep 2; echo $(($(count) - before))`,
    { max: 1 },
    { min: 10 },
  );

/** For a limit of 500 kB/s. It observes the seconds that the cgroup needs to write 2 MB. */
export const slowWrites = (cgroup: string): Effect =>
  scriptOutput(
    `echo $$ >${cgroup}/cgroup.procs
    dd if=/dev/zero of=/srv/data/probe bs=64k count=32 oflag=direct 2>&1 | grep -oP '[\\d.]+(?= s,)'
    rm /srv/data/probe`,
    { max: 1 },
    { min: 3.5, max: 6 },
  );

export const diskFilled = (path: string): Effect => scriptOutput(`df -B1 --output=avail ${path} | tail -n 1`, { min: 500e6 }, { max: 1e6 });

export async function expectEffect(lab: Lab, effect: Effect, state: 'healthy' | 'broken'): Promise<void> {
  await expectSoon('the observation', () => effect.observe(lab), effect[state]);
}
