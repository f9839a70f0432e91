// Signalling `livekit`: a participant of a LiveKit room, with a token that is given or made from the API's key and secret.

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
    token: text.describe('One for each participant: ${captured.token}.'),
    apiKey: text,
    apiSecret: text,
    room: text.describe('For tokens that are made here; may hold ${...}.'),
    identity: text.describe('In tokens that are made here; default: ${endpoint.id}.'),
  })
  .refine(
    ({ token, apiKey, apiSecret, room }) => [apiKey, apiSecret, room].every((each) => (each === undefined) !== (token === undefined)),
    {
      message: 'give a token, or apiKey, apiSecret and room to make one',
    },
  )
  .refine(({ token, identity }) => token === undefined || identity === undefined, { message: 'a token has its identity: leave one out' })
  .describe('A room of LiveKit.');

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
