// flap: a partition that comes and goes, beginning with down. The interface itself stays up: taking it down would lose
// its routes, and the scout's connection to the swarm.

import { z } from 'zod';
import { formatDuration } from '../base/duration.ts';
import { durationShape } from '../plan/option-shapes.ts';
import { dropOnPath, lacksForDrops } from '../scout/network/drops.ts';
import { directionShape, narrowingKeys, peersShape, reachOf, trafficText } from '../scout/network/options.ts';
import type { HostFault } from './fault.ts';

/** Each turn is written to disk and starts programs; shorter ones would not keep their length. */
const TURN_MS_MIN = 500;
const turnShape = durationShape.refine((ms) => ms >= TURN_MS_MIN, `at least ${TURN_MS_MIN}ms; for shorter gaps there is loss`);

const options = z
  .strictObject({ down: turnShape, up: turnShape, from: peersShape.optional(), direction: directionShape, ...narrowingKeys })
  .transform(({ from, ...rest }) => ({ peers: from, ...rest }));

export const faultType: HostFault<z.output<typeof options>> = {
  type: 'flap',
  actor: 'scout',
  summary: 'a partition that comes and goes',
  options,
  example: { down: '2s', up: '3s' },
  describe: (flap) => `${formatDuration(flap.down)} down and ${formatDuration(flap.up)} up in turns, ${trafficText(flap)}`,
  reach: reachOf,
  lacks: (host) => lacksForDrops(host),
  rhythm: ({ down, up }) => ({ onMs: down, offMs: up }),
  changes: dropOnPath,
};
