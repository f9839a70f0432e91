// Fault `cut`: a fraction of the endpoints lose their connections at the same moment, without a graceful close, as when
// their router restarts. Each one reconnects according to its behavior, so the service sees a reconnection storm. The
// endpoint type defines what a cut does (`Endpoint.cut`).

import { z } from 'zod';
import { shareShape } from '../plan/option-shapes.ts';
import { groupsShape, type Trouble, whoText } from '../plan/trouble.ts';
import type { CallerFault } from './fault.ts';

const options = z
  .union([shareShape, z.strictObject({ share: shareShape.optional(), groups: groupsShape.optional() })])
  .transform((written): Trouble => {
    const { share = 1, groups = [] } = typeof written === 'number' ? { share: written } : written;
    return { groups, share, what: 'cut' };
  });

export const faultType: CallerFault<Trouble> = {
  type: 'cut',
  actor: 'callers',
  summary: 'drops the connections of a fraction of the endpoints, which then reconnect as configured',
  options,
  example: '30%',
  describe: (trouble) => `${whoText(trouble)} lose their connections`,
  isMoment: () => true,
  trouble: (trouble) => trouble,
};
