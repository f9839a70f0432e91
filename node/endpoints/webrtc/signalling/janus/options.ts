// Schema of `janus:`, and the capabilities of each plugin.

import { z } from 'zod';
import { KINDS, PUBLISHERS_MAX } from '../../role.ts';
import { socketUrlShape } from '../../shapes.ts';
import type { Abilities } from '../../types.ts';

export const janusShape = z
  .strictObject({
    url: socketUrlShape,
    plugin: z.enum(['echotest', 'videoroom', 'audiobridge', 'streaming']),
    room: z
      .union([z.int().min(1), z.string().min(1)])
      .optional()
      .describe('The room, or the mountpoint for streaming. May contain ${...}.'),
    stringIds: z.boolean().default(false).describe('Set if the plugin uses string_ids, so that a numeric room is sent as a string.'),
    pin: z.string().optional().describe('PIN of the room.'),
    token: z.string().optional().describe('Token, if Janus uses token_auth.'),
    apiSecret: z.string().optional(),
  })
  .refine(({ plugin, room }) => (plugin === 'echotest') === (room === undefined), {
    message: 'echotest has no room, and the other plugins need one',
  })
  .describe('Janus, over its WebSocket API.');

export type JanusOptions = z.output<typeof janusShape>;

export const PLUGIN_ABILITIES: Readonly<Record<JanusOptions['plugin'], Omit<Abilities, 'title'>>> = {
  echotest: {
    sends: KINDS,
    publishersMax: 1,
    usual: { profile: 'camera-360p', publishers: 1 },
    needsSending: true,
    hasData: true,
    hasLayers: true,
  },
  videoroom: {
    sends: KINDS,
    publishersMax: PUBLISHERS_MAX,
    usual: { profile: 'camera-360p', publishers: 4 },
    hasData: true,
    hasLayers: true,
  },
  audiobridge: { sends: ['audio'], publishersMax: 1, usual: { profile: 'audio', publishers: 1 }, needsSending: true },
  streaming: { sends: [], publishersMax: 1, usual: { profile: 'viewer', publishers: 1 }, hasLayers: true },
};
