// Signaling `whip` (RFC 9725): publishes one stream, as an encoder does.

import { type HttpSessionOptions, httpSessionSchema, prepareHttpSessions } from '../http-session.ts';
import { TRACK_KINDS } from '../publish-subscribe.ts';
import type { SignalingProtocol } from '../types.ts';

export const signalling: SignalingProtocol<HttpSessionOptions> = {
  name: 'whip',
  options: httpSessionSchema.describe('Publishes with WHIP (RFC 9725), by default `camera-360p`.'),
  urls: ({ url }) => [url],
  capabilities: () => ({
    title: 'whip',
    sends: TRACK_KINDS,
    publishersMax: 0,
    defaults: { profile: 'camera-360p', publishers: 0 },
    needsSending: true,
    hasRestart: true,
    hasTrickle: true,
    advertisesRelays: true,
  }),
  prepare: prepareHttpSessions,
};
