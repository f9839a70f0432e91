// A share of the endpoints lose their connections at one moment, without a goodbye, as when a router of theirs starts anew.
// Each comes back as its behaviour says: the service sees the storm of those who return. What a cut is to an endpoint
// its type decides (`Endpoint.cut`).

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
  summary: 'a share of the endpoints lose their connections, and come back as they would',
  options,
  example: '30%',
  describe: (trouble) => `${whoText(trouble)} lose their connections`,
  isMoment: () => true,
  trouble: (trouble) => trouble,
};
