// delay: what a host sends leaves later, by netem (tc-netem(8)). With jitter each packet draws its own delay, evenly
// within so much either way, and so packets may overtake each other.

import { z } from 'zod';
import { formatDuration } from '../base/duration.ts';
import { durationShape } from '../plan/option-shapes.ts';
import { amountShape, narrowingKeys, peersShape, reachOf, trafficText, withShortForm } from '../scout/network/options.ts';
import { holdBack, lacksForQueues, type Queue } from '../scout/network/queues.ts';
import type { HostFault } from './fault.ts';

const DELAY_MS_MAX = 60_000;
/** netem keeps jitter as nanoseconds in 31 bits. */
const JITTER_MS_MAX = 2000;
/** Waiting at one time, in the kernel's memory; more are lost. netem's own 1,000 are 100 ms of only 200 calls. */
const PACKETS_MAX = 100_000;
/** The class must have a rate, and is not to be felt. */
const RATE_BPS = 100e9;

const options = withShortForm(
  'by',
  amountShape,
  z
    .strictObject({
      by: durationShape.refine((ms) => ms > 0 && ms <= DELAY_MS_MAX, `more than 0, and at most ${formatDuration(DELAY_MS_MAX)}`),
      jitter: durationShape.refine((ms) => ms <= JITTER_MS_MAX, `at most ${formatDuration(JITTER_MS_MAX)}`).prefault('0s'),
      peers: peersShape.optional(),
      ...narrowingKeys,
    })
    .refine(({ by, jitter }) => !(jitter > by), {
      path: ['jitter'],
      message: 'at most as much as `by`: no packet leaves before it is sent',
    }),
);
type Delay = z.output<typeof options>;

const queueOf = ({ by, jitter }: Delay): Queue => ({
  rateBps: RATE_BPS,
  qdisc: `netem limit ${PACKETS_MAX} delay ${Math.round(by * 1000)}us ${Math.round(jitter * 1000)}us`,
});

export const faultType: HostFault<Delay> = {
  type: 'delay',
  actor: 'scout',
  summary: 'delays what a host sends, also with jitter',
  options,
  example: { by: '100ms', jitter: '20ms' },
  describe(delay) {
    const jitter = delay.jitter > 0 ? ` with ${formatDuration(delay.jitter)} jitter` : '';
    return `${formatDuration(delay.by)} delay${jitter} ${trafficText({ ...delay, direction: 'out' })}`;
  },
  reach: reachOf,
  lacks: (host) => lacksForQueues(host, 'netem'),
  changes: (delay, context) => holdBack(delay, queueOf(delay), context),
};
