// Network faults that queue outgoing packets. Each interface gets an htb qdisc with one class, and the task's nft table
// assigns the selected packets to that class through their priority; htb sends all others immediately. Queueing faults
// therefore share the peer selection, swarm exemptions and timeout of drop faults. Only the kernel's default qdisc is
// replaced, because the kernel restores it automatically and a custom one cannot be rebuilt from tc's output.

import * as z from 'zod';
import { ok, type Result } from '../../../base/errors.ts';
import type { HostChange, HostFaultContext, HostProbe } from '../../fault.ts';
import { pathMatches, tunneledAcceptRules } from './matches.ts';
import { handleOf, missingNftPrerequisite, tableChange } from './nft-table.ts';
import type { TrafficSelection } from './options.ts';
import { networkFaultError, queryRows, resolveTraffic } from './resolve-traffic.ts';
import { changesWithin } from './within.ts';

export interface FaultQueue {
  readonly rateBps: number;
  /** The leaf qdisc, in tc syntax. */
  readonly qdisc: string;
}

/** Burst with which a class can catch up after a late timer. With less, it stays below its rate. */
const BURST_MS = 10;
export const FRAME_BYTES = 1514;
/** Queue length for packets that are not selected. The default is the interface's txqueuelen, which can be 0. */
const DIRECT_PACKETS = 10_000;

export const bytesForDuration = (ms: number, rateBps: number): number => Math.round((rateBps / 8) * (ms / 1000));

const qdiscSchema = z.object({ kind: z.string(), handle: z.string(), dev: z.string() });
type Qdisc = z.output<typeof qdiscSchema>;

/** `defaultKind` is empty if it cannot be read, as in containers. */
function wouldBeLost({ kind, handle }: Qdisc, defaultKind: string): boolean {
  if (kind === 'ingress' || kind === 'clsact') return false;
  return handle !== '0:' || (defaultKind !== '' && !['noqueue', 'mq', defaultKind].includes(kind));
}

function queueChange(name: string, handle: string, { rateBps, qdisc }: FaultQueue): HostChange {
  const burst = Math.max(FRAME_BYTES, bytesForDuration(BURST_MS, rateBps));
  const rate = `rate ${Math.round(rateBps)}bit burst ${burst} cburst ${burst} quantum ${FRAME_BYTES}`;
  // If another qdisc was installed in the meantime, both `add` and `del` with a handle fail and leave it intact.
  const batch = [
    `qdisc add dev ${name} root handle ${handle}: htb direct_qlen ${DIRECT_PACKETS}`,
    `class add dev ${name} parent ${handle}: classid ${handle}:1 htb ${rate}`,
    `qdisc add dev ${name} parent ${handle}:1 ${qdisc}`,
  ];
  const isGone = { run: ['tc', 'qdisc', 'show'], lacks: `htb ${handle}: dev ${name} ` };
  return {
    what: `qdisc ${handle}: on ${name}`,
    holds: `the root qdisc of ${name}`,
    make: [{ run: ['tc', '-batch', '-'], input: `${batch.join('\n')}\n` }],
    undo: [{ run: ['tc', 'qdisc', 'del', 'dev', name, 'root', 'handle', `${handle}:`] }],
    isGone,
    isRemoved: isGone,
  };
}

export const queueChanges: typeof queueChangesHere = (traffic, queue, context) =>
  changesWithin(traffic.within, context, (inner) => queueChangesHere(traffic, queue, inner));

async function queueChangesHere(
  traffic: TrafficSelection,
  queue: FaultQueue,
  context: HostFaultContext,
): Promise<Result<readonly HostChange[]>> {
  const [resolved, qdiscs, defaultKind] = await Promise.all([
    resolveTraffic(traffic, context),
    queryRows(context.host, ['tc', '-j', 'qdisc', 'show'], qdiscSchema),
    context.host.query({ run: ['cat', '/proc/sys/net/core/default_qdisc'] }),
  ]);
  if (!resolved.ok) return resolved;
  if (!qdiscs.ok) return qdiscs;
  const outgoing = { ...traffic, direction: 'out' } as const;
  const matches = pathMatches(outgoing, resolved.value);
  if (!matches.ok) return matches;
  const interfaces = new Set(resolved.value.interfaces);
  for (const { name, peers } of resolved.value.tunneled) if (peers === 'all') interfaces.delete(name);
  const customQdisc = qdiscs.value.find((qdisc) => interfaces.has(qdisc.dev) && wouldBeLost(qdisc, defaultKind.out.trim()));
  if (customQdisc !== undefined) {
    return networkFaultError(
      `${customQdisc.dev} has a qdisc that would be lost (${customQdisc.kind} ${customQdisc.handle})`,
      'choose other `interfaces`, or apply the fault to the hosts at the other end; an interface supports one delay or bandwidth fault at a time',
    );
  }
  // A packet keeps its priority on the way down to the next interface, such as from a VLAN to its Ethernet port. With a
  // handle for each interface, only the first one queues it.
  const queues = [...interfaces].map((name, index) => ({ name, handle: handleOf(context.tag, index) }));
  const rules = queues.map(({ name, handle }) => `oifname "${name}" meta priority set ${handle}:1`);
  const sparing = tunneledAcceptRules(outgoing, resolved.value);
  return ok([
    ...queues.map(({ name, handle }) => queueChange(name, handle, queue)),
    tableChange({ traffic, resolved: resolved.value, matches: matches.value, sparing, rules, isEarly: true }, context),
  ]);
}

/**
 * The only way to test for a qdisc is to create one, so this uses a temporary network namespace. If that is not
 * possible, the fault itself reports the error.
 */
async function isQdiscUnsupported(host: HostProbe, kind: string): Promise<boolean> {
  const { err } = await host.query({ run: ['unshare', '--net', 'tc', 'qdisc', 'add', 'dev', 'lo', 'root', kind] });
  return /qdisc (kind is unknown|not found)|RTNETLINK answers: No such file/.test(err);
}

export async function missingQueuePrerequisite(host: HostProbe, ...kinds: string[]): Promise<string | null> {
  if ((await host.query({ run: ['tc', '-V'] })).code !== 0) return 'tc is missing: install iproute2 (iproute-tc on Red Hat)';
  for (const kind of [...kinds, 'htb']) {
    if (await isQdiscUnsupported(host, kind))
      return `this kernel has no ${kind}: install its module sch_${kind} (kernel-modules-extra on Red Hat)`;
  }
  return missingNftPrerequisite(host);
}
