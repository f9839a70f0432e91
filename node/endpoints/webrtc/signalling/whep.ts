// Signaling `whep` (draft-ietf-wish-whep): a viewer of one stream.

import { type HttpSessionOptions, httpSessionShape, prepareHttpSessions } from '../http-session.ts';
import { PUBLISHERS_MAX } from '../role.ts';
import type { Signalling } from '../types.ts';

export const signalling: Signalling<HttpSessionOptions> = {
  name: 'whep',
  options: httpSessionShape.describe('Subscribe with WHEP.'),
  urls: ({ url }) => [url],
  abilities: () => ({
    title: 'whep',
    sends: [],
    publishersMax: PUBLISHERS_MAX,
    usual: { profile: 'viewer', publishers: 1 },
    hasRestart: true,
    hasTrickle: true,
    namesRelays: true,
  }),
  prepare: prepareHttpSessions,
};
