// Signaling `ortc`: the script or plug-in that starts the call exchanges the parameters with the server itself. The objects
// that it uses for that are in ../ortc.

import * as z from 'zod';
import { hostPortOf } from '../../../base/host-port.ts';
import { PUBLISHERS_MAX, TRACK_KINDS } from '../publish-subscribe.ts';
import type { SignalingProtocol } from '../types.ts';

const options = z
  .strictObject({
    server: z
      .string()
      .refine((text) => hostPortOf(text) !== null, 'expected a fixed URL or HOST:PORT')
      .describe('The server. Media may go to every port of its host. List other media hosts under `targets` as `HOST:*`.'),
    dataChannels: z.boolean().default(false).describe('Allows data channels. Each transport then needs about four times the CPU.'),
  })
  .describe('A script or plug-in does the signaling, without SDP, as mediasoup needs. Only its clients can have this key.');

export type OrtcOptions = z.output<typeof options>;

export const signalling: SignalingProtocol<OrtcOptions> = {
  name: 'ortc',
  options,
  urls: ({ server }) => [server],
  capabilities: ({ dataChannels }) => ({
    title: 'ortc',
    sends: TRACK_KINDS,
    publishersMax: PUBLISHERS_MAX,
    defaults: { profile: 'camera-360p', publishers: 1 },
    needsChannels: dataChannels,
    advertisesRelays: true,
  }),
  prepare: () => (host) => ({ join: async () => host.handOver(), leave: async () => {} }),
};
