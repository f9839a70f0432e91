// Fault `bandwidth`: limits the rate at which a host sends, separately on each interface. The rate counts whole
// Ethernet frames. As on a real link, excess packets are first queued and then dropped.

import * as z from 'zod';
import { bitrateSchema, durationSchema } from '../../plan/option-schemas.ts';
import type { HostFaultType } from '../fault.ts';
import { peersSchema, trafficFilterFields, trafficScopeOf, trafficText } from '../scout/network/options.ts';
import { bytesForDuration, type FaultQueue, FRAME_BYTES, missingQueuePrerequisite, queueChanges } from '../scout/network/queues.ts';
import { amountSchema, withShortForm } from '../short-form.ts';

/** TCP segmentation offload passes several segments as one packet, and a packet larger than the queue would never be sent. */
const QUEUE_BYTES_MIN = 10 * FRAME_BYTES;
/** Limits the use of kernel memory. */
const QUEUE_BYTES_MAX = 128 * 2 ** 20;

const options = withShortForm(
  'rate',
  amountSchema,
  z.strictObject({
    rate: bitrateSchema
      .refine((bps) => bps <= 100e9, 'at most 100Gbit')
      .describe('Maximum rate of the outgoing traffic on each interface.'),
    queue: durationSchema.prefault('100ms').meta({ description: 'Maximum queueing delay. Packets that would wait longer are dropped.' }),
    peers: peersSchema.optional(),
    ...trafficFilterFields,
  }),
);
type BandwidthOptions = z.output<typeof options>;

const queueOf = ({ rate, queue }: BandwidthOptions): FaultQueue => ({
  rateBps: rate,
  qdisc: `bfifo limit ${Math.min(QUEUE_BYTES_MAX, Math.max(QUEUE_BYTES_MIN, bytesForDuration(queue, rate)))}`,
});

export const faultType: HostFaultType<BandwidthOptions> = {
  type: 'bandwidth',
  actor: 'scout',
  summary: 'limits the rate at which a host sends',
  details:
    "It replaces the interface's default qdisc, so only one `delay` or `bandwidth` can be active on it. An interface with a " +
    'custom qdisc is refused, and tuning of the default one is lost. It needs the kernel module `sch_htb`.',
  options,
  example: '2Mbit',
  hitUnit: 'packets',
  describe: (limit) => `${Math.round(limit.rate) / 1e6} Mbit/s ${trafficText({ ...limit, direction: 'out' })}`,
  scope: trafficScopeOf,
  missingPrerequisite: (host) => missingQueuePrerequisite(host),
  changes: (limit, context) => queueChanges(limit, queueOf(limit), context),
};
