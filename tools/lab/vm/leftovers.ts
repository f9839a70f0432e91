// Finds what a fault or a launch could leave in the guest, with the system's own tools.

import type { Lab } from './lab.ts';
import { expectSoon } from './probes.ts';

/** A process or a cgroup can end during the search, so errors are ignored. The last line proves that the script ran. */
const SEARCH_SCRIPT = String.raw`set +e # search for leftovers
for pid in $(lsns --noheadings --type net --output PID); do
  nsenter --target "$pid" --net sh -c 'nft list tables; tc qdisc show'
done | grep -E 'quilt|htb|netem'
grep -rE '=|^1' /sys/fs/cgroup --include io.max --include cgroup.freeze
ps -eo stat,user,unit:40,args | grep -E '^T|[w]atchdog\.mjs|[f]ault-keeper|^\S+ +load .*[q]uilt' | cut -c 1-200
# A scout keeps a record of its run, with its PID in the name, for as long as it lives.
find /var/lib/quilt-swarm/faults -type f ! -name "run_*.$(pgrep --oldest --full '[s]cout.mjs').*" 2>/dev/null
# The launches on a host share one empty lock file, which stays.
find ~load/.quilt -mindepth 2 ! -name lock 2>/dev/null
find /srv/data /tmp /run/containerd/*/*/*/rootfs/tmp -maxdepth 1 -name '*.fill' 2>/dev/null
systemctl --failed --no-legend
echo end of list`;

export const listLeftovers = (lab: Lab): Promise<string> => lab.guest(SEARCH_SCRIPT);

export async function expectNoLeftovers(lab: Lab): Promise<void> {
  await expectSoon('the list of leftovers', () => listLeftovers(lab), 'end of list');
}
