// Fault `cut`: a fraction of the endpoints lose their connections at the same moment, without a graceful close, as when
// their router restarts. Each one reconnects according to its behavior, so the service sees a reconnection storm. The
// endpoint type defines what a cut does (`Endpoint.cut`).

import { z } from 'zod';
import { affectedCallersText, type ClientFault, groupsSchema } from '../../plan/client-fault.ts';
import { percentageSchema } from '../../plan/option-schemas.ts';
import type { ClientFaultType } from '../fault.ts';

const options = z
  .union([percentageSchema, z.strictObject({ share: percentageSchema.optional(), groups: groupsSchema.optional() })])
  .transform((input): ClientFault => {
    const { share = 1, groups = [] } = typeof input === 'number' ? { share: input } : input;
    return { groups, share, what: 'cut' };
  });

export const faultType: ClientFaultType<ClientFault> = {
  type: 'cut',
  actor: 'callers',
  summary: 'drops the connections of a fraction of the endpoints, which then reconnect as configured',
  options,
  example: '30%',
  hitUnit: 'endpoints',
  describe: (fault) => `${affectedCallersText(fault)} lose their connections`,
  isInstantaneous: () => true,
  toClientFault: (fault) => fault,
};
