// Signaling `whep` (draft-ietf-wish-whep): a viewer of one stream.

import { type HttpSessionOptions, httpSessionSchema, prepareHttpSessions } from '../http-session.ts';
import { PUBLISHERS_MAX } from '../publish-subscribe.ts';
import type { SignalingProtocol } from '../types.ts';

export const signalling: SignalingProtocol<HttpSessionOptions> = {
  name: 'whep',
  options: httpSessionSchema.describe('Receives one stream with WHEP. A counteroffer with status 406 is supported.'),
  urls: ({ url }) => [url],
  capabilities: () => ({
    title: 'whep',
    sends: [],
    publishersMax: PUBLISHERS_MAX,
    defaults: { profile: 'viewer', publishers: 1 },
    hasRestart: true,
    hasTrickle: true,
    advertisesRelays: true,
  }),
  prepare: prepareHttpSessions,
};
