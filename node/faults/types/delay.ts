// Fault `delay`: delays the packets that a host sends, using netem (tc-netem(8)). Jitter adds a uniformly distributed
// offset to each packet, so packets can be reordered.

import * as z from 'zod';
import { formatDuration } from '../../base/duration.ts';
import { durationSchema } from '../../plan/option-schemas.ts';
import type { HostFaultType } from '../fault.ts';
import { peersSchema, trafficFilterFields, trafficScopeOf, trafficText } from '../scout/network/options.ts';
import { type FaultQueue, missingQueuePrerequisite, queueChanges } from '../scout/network/queues.ts';
import { amountSchema, withShortForm } from '../short-form.ts';

const DELAY_MS_MAX = 60_000;
/** netem stores jitter as nanoseconds in 31 bits. */
const JITTER_MS_MAX = 2000;
/** Maximum packets queued in kernel memory; more are dropped. netem's default of 1,000 holds only 100 ms of 200 calls. */
const PACKETS_MAX = 100_000;
/** The traffic class requires a rate. This one is high enough to have no effect. */
const RATE_BPS = 100e9;

const options = withShortForm(
  'by',
  amountSchema,
  z
    .strictObject({
      by: durationSchema
        .refine((ms) => ms > 0 && ms <= DELAY_MS_MAX, `must be more than 0 and at most ${formatDuration(DELAY_MS_MAX)}`)
        .describe('Delay of each outgoing packet.'),
      jitter: durationSchema
        .refine((ms) => ms <= JITTER_MS_MAX, `at most ${formatDuration(JITTER_MS_MAX)}`)
        .prefault('0s')
        .describe('Varies the delay uniformly by up to this amount in either direction, which can reorder packets.'),
      peers: peersSchema.optional(),
      ...trafficFilterFields,
    })
    .refine(({ by, jitter }) => !(jitter > by), {
      path: ['jitter'],
      message: 'must not exceed `by`, because a delay cannot be negative',
    }),
);
type Delay = z.output<typeof options>;

const queueOf = ({ by, jitter }: Delay): FaultQueue => ({
  rateBps: RATE_BPS,
  qdisc: `netem limit ${PACKETS_MAX} delay ${Math.round(by * 1000)}us ${Math.round(jitter * 1000)}us`,
});

export const faultType: HostFaultType<Delay> = {
  type: 'delay',
  actor: 'scout',
  summary: 'delays the packets that a host sends, with optional jitter',
  details:
    "It replaces the interface's default qdisc, so only one `delay` or `bandwidth` can be active " +
    'on it. An interface with a custom qdisc is refused, and tuning of the default one is lost. ' +
    'It needs the kernel modules `sch_htb` and `sch_netem`.',
  options,
  example: { by: '100ms', jitter: '20ms' },
  hitUnit: 'packets',
  describe(delay) {
    const jitter = delay.jitter > 0 ? ` with ${formatDuration(delay.jitter)} jitter` : '';
    return `${formatDuration(delay.by)} delay${jitter} ${trafficText({ ...delay, direction: 'out' })}`;
  },
  scope: trafficScopeOf,
  missingPrerequisite: (host) => missingQueuePrerequisite(host, 'netem'),
  changes: (delay, context) => queueChanges(delay, queueOf(delay), context),
};
