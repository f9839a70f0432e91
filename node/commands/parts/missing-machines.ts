// Machines that were rented and do not come: which question leads on. Whether any has asked for the program tells a
// closed port from everything that comes after it; the rest is on the machine's own console, and each vendor's tool has
// another command for that.

import type { BundleServer } from '../../../bootstrap/bundle-server.ts';
import type { Instance } from '../../../bootstrap/cloud.ts';
import type { FleetPart } from '../../../bootstrap/fleet-record.ts';
import { monotonicNowMs, wallNowMs } from '../../adapters/clock.ts';
import type { Phase } from '../../core/messages.ts';
import type { NodeProcess } from '../../runtime/node-contract.ts';
import { createRuntimeClock } from '../../runtime/runtime-clock.ts';

/** Machines boot and fetch the program within two minutes. Whoever asks now can still look at one. */
const LATE_MS = 240_000;

export interface Arrivals {
  /** Machines that were rented. */
  readonly wanted: number;
  readonly joined: number;
  readonly bundle: ReturnType<BundleServer['counters']>;
  readonly host: string;
  readonly bundlePort: number;
  readonly meshPort: number;
}

/** Null when all are there. */
export function questionOf({ wanted, joined, bundle, host, bundlePort, meshPort }: Arrivals): string | null {
  if (joined >= wanted) return null;
  const all = `${wanted} machine${wanted === 1 ? '' : 's'}`;
  const fetched = Math.min(wanted, bundle.fetched);
  if (joined > 0) return `${joined} of ${all} joined, and ${fetched} fetched the program: what do the others say?`;
  if (fetched > 0) return `${fetched} of ${all} fetched the program, and none joined: is TCP port ${meshPort} open at ${host}?`;
  if (bundle.asked > 0) return `none of ${all} has the whole program yet: is this computer's line too slow? More time: --join-within`;
  return `none of ${all} has fetched the program: is TCP port ${bundlePort} open at ${host}?`;
}

type Place = Pick<Instance, 'id' | 'region' | 'zone'>;

const openstack = ({ id }: Place): string => `openstack console log show ${id}`;

/** What shows the console of a machine, by the name of its cloud. */
const CONSOLE: Readonly<Record<string, (machine: Place) => string>> = {
  aws: ({ id, region }) => `aws ec2 get-console-output --latest --output text --region ${region} --instance-id ${id}`,
  gce: ({ id, zone }) => `gcloud compute instances get-serial-port-output ${id.split('/').at(-1)} --zone ${zone}`,
  openstack,
  rackspace: openstack,
};

/** One machine of each cloud: what keeps one away keeps the others. */
export function consoleCommands(machines: readonly (Place & { readonly cloud: string })[]): string[] {
  const first = machines.filter(({ cloud }, index) => machines.findIndex((each) => each.cloud === cloud) === index);
  return first.flatMap((machine) => CONSOLE[machine.cloud]?.(machine) ?? []);
}

export interface ArrivalInit {
  readonly node: NodeProcess;
  /** Null if the instances get the program from a committee. */
  readonly server: BundleServer | null;
  readonly parts: readonly FleetPart[];
  readonly instances: readonly Instance[];
  readonly host: string;
  readonly meshPort: number;
}

/** Asks once while the machines are waited for, and again when they were waited for in vain. */
export function watchArrivals({ node, server, parts, instances, host, meshPort }: ArrivalInit) {
  const clouds = new Map(parts.map(({ cloud, order }) => [order.orderId, cloud]));
  const machines = instances.map((instance) => ({ ...instance, cloud: clouds.get(instance.orderId) ?? '' }));
  let cancel: () => void = () => {};
  let isLate = false;
  let last: readonly string[] = [];
  const ask = (): readonly string[] => {
    const { nodes, node: self } = node.status();
    const joined = nodes.filter((each) => each.node !== self && each.state !== 'lost' && (server !== null || each.load)).length;
    const wanted = instances.length;
    const withCommittee =
      joined >= wanted ? null : `${joined} of ${wanted} load instances joined; their consoles show how far the others got`;
    const question =
      server === null ? withCommittee : questionOf({ wanted, joined, bundle: server.counters(), host, bundlePort: server.port, meshPort });
    return question === null ? [] : [question, ...consoleCommands(machines).map((command) => `  ${command}`)];
  };
  return {
    watch(say: (text: string) => void): void {
      cancel = createRuntimeClock(monotonicNowMs, wallNowMs).after(LATE_MS, () => {
        isLate = true;
        if (node.status().phase === 'forming') for (const line of ask()) say(line);
      });
    },
    /** Before the machines are ended. Who gave up at once has seen nothing yet. */
    end(phase: Phase, interrupts: number): void {
      cancel();
      if (phase === 'forming' && (isLate || interrupts === 0)) last = ask();
    },
    /** For after everything else. */
    lines: () => last,
  };
}
