// Signaling `livekit`: joins a LiveKit room with a given token, or with one generated from the API key and secret.

import { z } from 'zod';
import { urlEscape } from '../../../../plan/filters.ts';
import { compileTemplate } from '../../../../plan/template.ts';
import { KINDS, PUBLISHERS_MAX } from '../../role.ts';
import { socketUrlShape } from '../../shapes.ts';
import type { Begin, Signalling, SignallingGroup, Stage } from '../../types.ts';
import { LivekitSession } from './session.ts';
import { accessToken } from './token.ts';

const text = z.string().min(1).optional();

const livekitShape = z
  .strictObject({
    url: socketUrlShape,
    token: text.describe('Access token, one per participant, e.g. ${captured.token}.'),
    apiKey: text,
    apiSecret: text,
    room: text.describe('Room for generated tokens. May contain ${...}.'),
    identity: text.describe('Identity in generated tokens. Default: ${endpoint.id}.'),
  })
  .refine(
    ({ token, apiKey, apiSecret, room }) => [apiKey, apiSecret, room].every((each) => (each === undefined) !== (token === undefined)),
    {
      message: 'specify either token, or apiKey, apiSecret and room to generate one',
    },
  )
  .refine(({ token, identity }) => token === undefined || identity === undefined, {
    message: 'a token already contains an identity: remove token or identity',
  })
  .describe('A LiveKit room.');

type LivekitOptions = z.output<typeof livekitShape>;

function compileToken(options: LivekitOptions, { subscription, data, wallNowMs }: SignallingGroup): (stage: Stage) => string {
  const token = compileTemplate(options.token ?? '');
  if (options.token !== undefined) return ({ dialogue }) => dialogue.render(token);
  const key = compileTemplate(options.apiKey ?? '');
  const secret = compileTemplate(options.apiSecret ?? '');
  const room = compileTemplate(options.room ?? '');
  const identity = options.identity === undefined ? null : compileTemplate(options.identity);
  const canSubscribe = subscription.publishers > 0 || data !== 'none';
  return ({ dialogue, name }) =>
    accessToken(
      {
        apiKey: dialogue.render(key),
        apiSecret: dialogue.render(secret),
        room: dialogue.render(room),
        identity: identity === null ? name : dialogue.render(identity),
        canSubscribe,
      },
      wallNowMs(),
    );
}

async function prepare(options: LivekitOptions, group: SignallingGroup): Promise<Begin> {
  const shared = {
    ...group,
    protocol: await import('./protocol.ts'),
    url: compileTemplate(options.url, urlEscape),
    tokenOf: compileToken(options, group),
  };
  return (stage) => new LivekitSession(shared, stage);
}

export const signalling: Signalling<LivekitOptions> = {
  name: 'livekit',
  options: livekitShape,
  urls: ({ url }) => [url],
  abilities: () => ({
    title: 'livekit',
    sends: KINDS,
    publishersMax: PUBLISHERS_MAX,
    usual: { profile: 'camera-720p-simulcast', publishers: 4 },
    hasData: true,
    needsChannels: true,
    hasLayers: true,
    hasTrickle: true,
    namesRelays: true,
  }),
  prepare,
};
