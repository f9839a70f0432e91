// Fault `bandwidth`: limits the rate at which a host sends, separately on each interface. The rate counts whole
// Ethernet frames. As on a real link, excess packets are first queued and then dropped.

import { z } from 'zod';
import { bitrateShape, durationShape } from '../plan/option-shapes.ts';
import { amountShape, narrowingKeys, peersShape, reachOf, trafficText, withShortForm } from '../scout/network/options.ts';
import { bytesIn, FRAME_BYTES, holdBack, lacksForQueues, type Queue } from '../scout/network/queues.ts';
import type { HostFault } from './fault.ts';

/** TCP segmentation offload passes several segments as one packet, and a packet larger than the queue would never be sent. */
const QUEUE_BYTES_MIN = 10 * FRAME_BYTES;
/** Limits the use of kernel memory. */
const QUEUE_BYTES_MAX = 128 * 2 ** 20;

const options = withShortForm(
  'rate',
  amountShape,
  z.strictObject({
    rate: bitrateShape.refine((bps) => bps <= 100e9, 'at most 100Gbit'),
    queue: durationShape.prefault('100ms').meta({ description: 'Maximum queueing delay. Packets that would wait longer are dropped.' }),
    peers: peersShape.optional(),
    ...narrowingKeys,
  }),
);
type Line = z.output<typeof options>;

const queueOf = ({ rate, queue }: Line): Queue => ({
  rateBps: rate,
  qdisc: `bfifo limit ${Math.min(QUEUE_BYTES_MAX, Math.max(QUEUE_BYTES_MIN, bytesIn(queue, rate)))}`,
});

export const faultType: HostFault<Line> = {
  type: 'bandwidth',
  actor: 'scout',
  summary: 'limits the rate at which a host sends',
  options,
  example: '2Mbit',
  describe: (line) => `${Math.round(line.rate) / 1e6} Mbit/s ${trafficText({ ...line, direction: 'out' })}`,
  reach: reachOf,
  lacks: (host) => lacksForQueues(host),
  changes: (line, context) => holdBack(line, queueOf(line), context),
};
