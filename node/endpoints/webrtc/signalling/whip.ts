// Signaling `whip` (RFC 9725): publishes one stream, as an encoder does.

import { type HttpSessionOptions, httpSessionShape, prepareHttpSessions } from '../http-session.ts';
import { KINDS } from '../role.ts';
import type { Signalling } from '../types.ts';

export const signalling: Signalling<HttpSessionOptions> = {
  name: 'whip',
  options: httpSessionShape.describe('Publish with WHIP.'),
  urls: ({ url }) => [url],
  abilities: () => ({
    title: 'whip',
    sends: KINDS,
    publishersMax: 0,
    usual: { profile: 'camera-360p', publishers: 0 },
    needsSending: true,
    hasRestart: true,
    hasTrickle: true,
    namesRelays: true,
  }),
  prepare: prepareHttpSessions,
};
