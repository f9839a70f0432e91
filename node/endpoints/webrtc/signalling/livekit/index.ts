// Signaling `livekit`: joins a LiveKit room with a given token, or with one generated from the API key and secret.

import * as z from 'zod';
import { compileTemplate } from '../../../../plan/template.ts';
import { urlEscape } from '../../../../plan/template-filters.ts';
import { PUBLISHERS_MAX, TRACK_KINDS } from '../../publish-subscribe.ts';
import { socketUrlSchema } from '../../schemas.ts';
import type { SignalingGroup, SignalingHost, SignalingProtocol, SignalingSessionFactory } from '../../types.ts';
import { LivekitSession, REFRESHED_TOKEN } from './session.ts';
import { createAccessToken } from './token.ts';

const text = z.string().min(1).optional();

const livekitSchema = z
  .strictObject({
    url: socketUrlSchema.describe('A `ws://` or `wss://` URL.'),
    token: text.describe(
      'Access token for each participant, from `before` or a data table. To have tokens ' +
        'generated instead, set `apiKey`, `apiSecret` and `room`.',
    ),
    apiKey: text.describe('API key for generating tokens.'),
    apiSecret: text.describe('API secret for generating tokens.'),
    room: text.describe('Room name for generated tokens, such as `load-${meeting.index}`.'),
    identity: text.describe(
      'Participant identity. The default is `${endpoint.id}`. Identities must be unique in a room, so a ' +
        'second run in the same room needs different ones, such as `b-${endpoint.id}`.',
    ),
    dynacast: z
      .boolean()
      .optional()
      .describe("Pauses the video layers that have no subscribers. It is off by default, as in LiveKit's browser client."),
  })
  .refine(
    ({ token, apiKey, apiSecret, room }) => [apiKey, apiSecret, room].every((value) => (value === undefined) !== (token === undefined)),
    {
      message: 'specify either token, or apiKey, apiSecret and room to generate one',
    },
  )
  .refine(({ token, identity }) => token === undefined || identity === undefined, {
    message: 'a token already contains an identity: remove token or identity',
  })
  .describe('Joins a LiveKit room. By default, a participant publishes `camera-720p-simulcast`.');

type LivekitOptions = z.output<typeof livekitSchema>;

function compileToken(options: LivekitOptions, { subscription, data, wallNowMs }: SignalingGroup): (host: SignalingHost) => string {
  const token = compileTemplate(options.token ?? '');
  if (options.token !== undefined) return ({ client, kept }) => kept.get(REFRESHED_TOKEN) ?? client.render(token);
  const key = compileTemplate(options.apiKey ?? '');
  const secret = compileTemplate(options.apiSecret ?? '');
  const room = compileTemplate(options.room ?? '');
  const identity = options.identity === undefined ? null : compileTemplate(options.identity);
  const canSubscribe = subscription.publishers > 0 || data !== 'none';
  return ({ client, name }) =>
    createAccessToken(
      {
        apiKey: client.render(key),
        apiSecret: client.render(secret),
        room: client.nameRoom(client.render(room)),
        identity: identity === null ? name : client.render(identity),
        canSubscribe,
      },
      wallNowMs(),
    );
}

async function prepare(options: LivekitOptions, group: SignalingGroup): Promise<SignalingSessionFactory> {
  const shared = {
    ...group,
    protocol: await import('./protocol.ts'),
    url: compileTemplate(options.url, urlEscape),
    tokenOf: compileToken(options, group),
    hasDynacast: options.dynacast === true,
  };
  return (host) => new LivekitSession(shared, host);
}

export const signalling: SignalingProtocol<LivekitOptions> = {
  name: 'livekit',
  options: livekitSchema,
  urls: ({ url }) => [url],
  capabilities: () => ({
    title: 'livekit',
    sends: TRACK_KINDS,
    publishersMax: PUBLISHERS_MAX,
    defaults: { profile: 'camera-720p-simulcast', publishers: 4 },
    hasData: true,
    dataRoute: 'room',
    needsChannels: true,
    hasLayers: true,
    hasTrickle: true,
    advertisesRelays: true,
  }),
  prepare,
};
