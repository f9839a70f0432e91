// Signaling `custom`: any protocol, described in the scenario as HTTP calls and WebSocket messages.

import { PUBLISHERS_MAX, TRACK_KINDS } from '../../publish-subscribe.ts';
import type { SignalingProtocol } from '../../types.ts';
import { compileCustomSignaling } from './compile.ts';
import { allSteps, type CustomSignalingOptions, checkCustomSignaling, customSignalingSchema } from './options.ts';
import { CustomSession } from './session.ts';

export const signalling: SignalingProtocol<CustomSignalingOptions> = {
  name: 'custom',
  options: customSignalingSchema,
  urls: (options) => [options.socket?.url, ...allSteps(options).map(([, { url }]) => url)].filter((url) => url !== undefined),
  capabilities: ({ restart, trickle }) => ({
    title: 'custom signaling without the required steps',
    sends: TRACK_KINDS,
    publishersMax: PUBLISHERS_MAX,
    defaults: { profile: 'camera-360p', publishers: 1 },
    hasData: true,
    hasRestart: restart.length > 0,
    hasTrickle: trickle.length > 0,
  }),
  check: checkCustomSignaling,
  prepare(options, group) {
    const script = compileCustomSignaling(options, group);
    return (host) => new CustomSession(script, host);
  },
};
