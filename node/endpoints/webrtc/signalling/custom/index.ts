// Signaling `custom`: any protocol, described in the scenario as HTTP calls and WebSocket messages.

import { KINDS, PUBLISHERS_MAX } from '../../role.ts';
import type { Signalling } from '../../types.ts';
import { compileCustom } from './compile.ts';
import { allSteps, type CustomOptions, checkCustom, customShape } from './options.ts';
import { CustomSession } from './session.ts';

export const signalling: Signalling<CustomOptions> = {
  name: 'custom',
  options: customShape,
  urls: (options) => [options.socket?.url, ...allSteps(options).map(([, { url }]) => url)].filter((url) => url !== undefined),
  abilities: ({ restart, trickle }) => ({
    title: 'custom signaling without the required steps',
    sends: KINDS,
    publishersMax: PUBLISHERS_MAX,
    usual: { profile: 'camera-360p', publishers: 1 },
    hasData: true,
    hasRestart: restart.length > 0,
    hasTrickle: trickle.length > 0,
  }),
  check: checkCustom,
  prepare(options, group) {
    const script = compileCustom(options, group);
    return (stage) => new CustomSession(script, stage);
  },
};
