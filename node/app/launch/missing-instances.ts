// Diagnoses instances that were launched but have not joined. Whether any has requested the bundle distinguishes a
// blocked port from later failures. For the rest, it prints each provider's command to read an instance's console.

import type { BundleServer } from '../../../bootstrap/bundle/server.ts';
import type { Instance } from '../../../bootstrap/cloud.ts';
import type { FleetPart } from '../../../bootstrap/fleet-record.ts';
import { parsePodLocation } from '../../../bootstrap/pod-request.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import type { Phase } from '../../core/messages.ts';
import type { NodeProcess } from '../../runtime/node-contract.ts';
import { systemClock } from '../system-clock.ts';

/** Instances boot and download the program within two minutes. At this point the user can still inspect one. */
const DIAGNOSIS_DELAY_MS = 240_000;
const ADDRESS_POLL_MS = 5000;

const lostHostLine = (host: string): string =>
  `this machine no longer has the address ${host}, so instances that still need it cannot join: restore it, or stop this launch and start another`;

export interface JoinProgress {
  /** Number of instances that were launched. */
  readonly wanted: number;
  readonly joined: number;
  readonly bundle: ReturnType<BundleServer['counters']>;
  readonly host: string;
  readonly bundlePort: number;
  readonly meshPort: number;
  /** Whether instances may have the program from an earlier run. */
  readonly keepProgram?: boolean;
}

/** Returns a diagnosis, or null if all instances have joined. */
export function diagnoseMissingInstances({ wanted, joined, bundle, host, bundlePort, meshPort, keepProgram }: JoinProgress): string | null {
  if (joined >= wanted) return null;
  const instancesText = `${wanted} instance${wanted === 1 ? '' : 's'}`;
  const fetched = Math.min(wanted, bundle.fetched);
  if (joined > 0) return `${joined} of ${instancesText} joined, and ${fetched} downloaded the program: check the consoles of the others`;
  if (fetched > 0)
    return `${fetched} of ${instancesText} downloaded the program, but none joined: check that TCP port ${meshPort} is open at ${host}`;
  if (bundle.asked > 0)
    return `none of ${instancesText} has the whole program yet: this computer's uplink may be too slow; allow more time with --join-within`;
  if (keepProgram) return `none of ${instancesText} has joined: check that TCP ports ${meshPort} and ${bundlePort} are open at ${host}`;
  return `none of ${instancesText} has downloaded the program: check that TCP port ${bundlePort} is open at ${host}`;
}

type InstanceLocation = Pick<Instance, 'id' | 'region' | 'zone'>;

const openstack = ({ id }: InstanceLocation): string => `openstack console log show ${id}`;

/** The command that shows an instance's console, by provider name. */
const CONSOLE_COMMANDS: Readonly<Record<string, (instance: InstanceLocation) => string>> = {
  aws: ({ id, region }) => `aws ec2 get-console-output --latest --output text --region ${region} --instance-id ${id}`,
  gce: ({ id, zone }) => `gcloud compute instances get-serial-port-output ${id.split('/').at(-1)} --zone ${zone}`,
  openstack,
  rackspace: openstack,
  k8s: ({ id, region }) => {
    const { context, namespace } = parsePodLocation(region) ?? {};
    const flags = [...(context ? ['--context', context] : []), ...(namespace ? ['--namespace', namespace] : [])];
    return shellJoin('kubectl', 'logs', ...flags, '--prefix', '--selector', `job-name=${id.replace(/-\d+$/, '')}`);
  },
};

/** Returns one command per provider, because its instances usually fail for the same reason. */
export function consoleCommands(cloudInstances: readonly (InstanceLocation & { readonly cloud: string })[]): string[] {
  const firstPerCloud = cloudInstances.filter(({ cloud }, index) => cloudInstances.findIndex((each) => each.cloud === cloud) === index);
  return firstPerCloud.flatMap((instance) => CONSOLE_COMMANDS[instance.cloud]?.(instance) ?? []);
}

export interface JoinWatchOptions extends Pick<JoinProgress, 'keepProgram'> {
  readonly node: NodeProcess;
  /** Null if the instances get the program from a committee. */
  readonly server: BundleServer | null;
  readonly parts: readonly FleetPart[];
  readonly instances: readonly Instance[];
  readonly host: string;
  readonly meshPort: number;
  /** Whether `host` has ceased to be an address of this machine. */
  readonly hasLostHost?: () => boolean;
}

/** Prints the diagnosis once during the wait, and again if the wait fails. The loss of this machine's address is reported at once. */
export function watchInstanceJoins({ node, server, parts, instances, host, meshPort, keepProgram, hasLostHost }: JoinWatchOptions) {
  const clouds = new Map(parts.map(({ cloud, request }) => [request.orderId, cloud]));
  const cloudInstances = instances.map((instance) => ({ ...instance, cloud: clouds.get(instance.orderId) ?? '' }));
  let cancel: () => void = () => {};
  let cancelAddressPoll: () => void = () => {};
  let isLate = false;
  let finalDiagnosis: readonly string[] = [];
  const diagnose = (): readonly string[] => {
    const { nodes, node: self } = node.status();
    const joined = nodes.filter((each) => each.node !== self && each.state !== 'lost' && (server !== null || each.load)).length;
    const wanted = instances.length;
    const committeeDiagnosis =
      joined >= wanted ? null : `${joined} of ${wanted} load instances joined; their consoles show how far the others got`;
    const diagnosis =
      server === null
        ? committeeDiagnosis
        : diagnoseMissingInstances({ wanted, joined, bundle: server.counters(), host, bundlePort: server.port, meshPort, keepProgram });
    if (diagnosis === null) return [];
    return hasLostHost?.() ? [lostHostLine(host)] : [diagnosis, ...consoleCommands(cloudInstances).map((command) => `  ${command}`)];
  };
  const pollAddress = (print: (text: string) => void): void => {
    cancelAddressPoll = systemClock.after(ADDRESS_POLL_MS, () => {
      if (node.status().phase !== 'forming') return;
      const [line] = hasLostHost?.() ? diagnose() : [];
      if (line === undefined) pollAddress(print);
      else print(line);
    });
  };
  return {
    watch(print: (text: string) => void): void {
      pollAddress(print);
      cancel = systemClock.after(DIAGNOSIS_DELAY_MS, () => {
        isLate = true;
        if (node.status().phase === 'forming') for (const line of diagnose()) print(line);
      });
    },
    /** Call before the teardown. Gives no diagnosis if the user interrupted early. */
    end(phase: Phase, interrupts: number): void {
      cancel();
      cancelAddressPoll();
      if (phase === 'forming' && (isLate || interrupts === 0)) finalDiagnosis = diagnose();
    },
    /** The final diagnosis, to be printed last. */
    lines: () => finalDiagnosis,
  };
}
