// Fault `flap`: an intermittent partition that starts in the down state. The interface itself stays up, because taking
// it down would remove its routes and break the scout's connection to the swarm.

import { z } from 'zod';
import { formatDuration } from '../base/duration.ts';
import { durationShape } from '../plan/option-shapes.ts';
import { dropOnPath, lacksForDrops } from '../scout/network/drops.ts';
import { directionShape, narrowingKeys, peersShape, reachOf, trafficText } from '../scout/network/options.ts';
import type { HostFault } from './fault.ts';

/** Each phase writes to disk and starts programs, so shorter phases could not be timed accurately. */
const TURN_MS_MIN = 500;
const turnShape = durationShape.refine((ms) => ms >= TURN_MS_MIN, `at least ${TURN_MS_MIN}ms; use loss for shorter gaps`);

const options = z
  .strictObject({ down: turnShape, up: turnShape, from: peersShape.optional(), direction: directionShape, ...narrowingKeys })
  .transform(({ from, ...rest }) => ({ peers: from, ...rest }));

export const faultType: HostFault<z.output<typeof options>> = {
  type: 'flap',
  actor: 'scout',
  summary: 'an intermittent network partition',
  options,
  example: { down: '2s', up: '3s' },
  describe: (flap) => `alternately ${formatDuration(flap.down)} down and ${formatDuration(flap.up)} up, ${trafficText(flap)}`,
  reach: reachOf,
  lacks: (host) => lacksForDrops(host),
  rhythm: ({ down, up }) => ({ onMs: down, offMs: up }),
  changes: dropOnPath,
};
