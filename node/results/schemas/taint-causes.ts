// The causes of a tainted run or of missing load, with advice for each. A node adds the cause that it measured to the
// reasons of each tainted window (taint-cause.ts), and the verdict gives the advice for the most frequent one.

import { LOST_PART } from './lost-parts.ts';

/** A worker whose event loop stalled this long no longer generated its load as planned. */
export const WORKER_LOOP_DELAY_MS_MAX = 250;

/** A second is tainted if the packets above one network allowance of EC2 exceed both limits. */
export const ALLOWANCE_LIMITS = {
  /** Of all packets. More loss than this slows TCP and degrades media, so the target no longer gets its load. */
  packetFractionMax: 0.01,
  /** One initial congestion window (RFC 6928). Under a light load, a single burst would otherwise exceed the fraction. */
  packetsMax: 10,
} as const;

/** The reasons of a window in which the generator was late, but lost nothing. Stored runs hold these texts. */
export const LATENESS = {
  endpoints: 'endpoints started late',
  stall: 'worker stalled',
  cpuLimit: 'worker at its CPU limit',
  report: 'worker silent',
  media: 'media sent late',
} as const;

export const MORE_NODES_ADVICE = 'use more nodes on other machines (`quilt-swarm join` or `launch`), or run fewer users on each';

interface Explanation {
  /** How the cause is recorded among the reasons of a window. Stored runs hold this text, so it must not change. */
  readonly reason: string;
  /** How a node detects the cause, for the reference. */
  readonly detection: string;
  readonly advice: string;
}

export const TAINT_CAUSES = {
  'node-lost': {
    reason: 'a node was lost',
    detection: 'Load is missing after a node was lost.',
    advice: 'check its log or its machine; if the loss was intended, declare it as a `lose-node` fault in the scenario',
  },
  'worker-died': {
    reason: LOST_PART.worker,
    detection: 'Load is missing after a worker process exited.',
    advice: "the worker's output is in workers.log in the folder of its node",
  },
  handover: {
    reason: 'a node handed over its load',
    detection: 'Load is missing after a load node left gracefully.',
    advice: 'keep the nodes until the run ends, or shorten `gracefulStop`: a node hands over only once all its users have stopped',
  },
  throttled: {
    reason: "the container's CPU limit throttled the generator",
    detection: '`nr_throttled` in `cpu.stat` of an enclosing cgroup (v1 or v2) rose in more than 25% of the periods.',
    advice: 'raise the CPU limit (with launch, choose pods with more cores), or add nodes',
  },
  'other-programs': {
    reason: 'other programs used the CPU',
    detection: 'The worker waited for a core (Linux run-queue time) while the generator used less than 75% of its cores.',
    advice: 'stop the other programs, or run on an idle machine; if the target runs on the same machine, move it to another one',
  },
  saturated: {
    reason: 'the generator ran out of CPU',
    detection: 'The generator used 75% of its cores or more.',
    advice: MORE_NODES_ADVICE,
  },
  burst: {
    reason: 'many endpoints started or stopped at once',
    detection: '100 or more endpoints started or stopped in one second, four times as many as in the second before.',
    advice: 'ramp the load over a few seconds, or add nodes if the burst is what you test; `{ ramp: 100%, over: 5s }` is such a stage',
  },
  paused: {
    reason: 'the worker process was paused',
    detection: 'The worker neither ran nor waited for a core.',
    advice: 'check whether the machine was suspended, was swapping, or was throttled by a container CPU limit',
  },
  sockets: {
    reason: 'no socket or port left on this machine',
    detection: 'No port or file descriptor was available.',
    advice: 'raise `ulimit -n` and `net.ipv4.ip_local_port_range`, or add machines; `quilt-swarm doctor` shows the limits',
  },
  'socket-drops': {
    reason: 'packets dropped at a local socket',
    detection: 'The kernel dropped packets at a local socket.',
    advice: 'raise `net.core.rmem_max`, or add machines',
  },
  'network-allowance': {
    reason: "EC2 dropped or queued packets above the instance's network allowance",
    detection:
      `On EC2, an \`*_allowance_exceeded\` counter of the ENA driver rose by more than ${ALLOWANCE_LIMITS.packetsMax} in a second, and by ` +
      `more than ${ALLOWANCE_LIMITS.packetFractionMax * 100}% of all packets unless it is \`conntrack\` or \`linklocal\`. ` +
      'The following second is marked. Fewer packets give a note, unless they can explain a missed threshold.',
    advice: 'use more instances; a larger or network-optimized type such as c6in also raises every allowance but `linklocal`',
  },
  'cpu-steal': {
    reason: 'the hypervisor withheld CPU time',
    detection:
      "Steal time in `/proc/stat` was half of the machine's busy and stolen time, or " +
      '10% if it explains a pause or no other cause applies.',
    advice: 'use machines with dedicated cores instead of burstable or shared-core types, or replace this machine',
  },
} as const satisfies Record<string, Explanation>;

export type TaintCause = keyof typeof TAINT_CAUSES;

export const TAINT_CAUSE_NAMES = Object.keys(TAINT_CAUSES) as TaintCause[];

const CAUSES_OF_LATENESS = ['throttled', 'other-programs', 'saturated', 'burst', 'paused', 'cpu-steal'] as const;
const LATENESS_REASONS: ReadonlySet<string> = new Set([
  ...Object.values(LATENESS),
  ...CAUSES_OF_LATENESS.map((cause) => TAINT_CAUSES[cause].reason),
]);

/** Takes the reasons of a tainted window. Any other reason means that packets, checks or samples were lost. */
export const isOnlyLateness = (reasons: readonly string[]): boolean => reasons.every((reason) => LATENESS_REASONS.has(reason));

const CPU_SHORTAGES: readonly string[] = [LATENESS.cpuLimit, TAINT_CAUSES.throttled.reason];

/** Takes the reasons of a window. A worker without spare CPU time queues work and sends fewer requests, which no delay shows. */
export const isShortOfCpu = (reasons: readonly string[]): boolean => reasons.some((reason) => CPU_SHORTAGES.includes(reason));

/** `windowsByReason` counts tainted windows. Of causes with the same count, the first in the table wins. */
export function mostFrequentTaintCause(windowsByReason: Readonly<Record<string, number>>): TaintCause | undefined {
  const countOf = (cause: TaintCause): number => windowsByReason[TAINT_CAUSES[cause].reason] ?? 0;
  return TAINT_CAUSE_NAMES.filter((cause) => countOf(cause) > 0).sort((left, right) => countOf(right) - countOf(left))[0];
}
