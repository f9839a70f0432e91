// Schema of `behavior:` for groups with `type: webrtc`: exactly one signaling protocol, configured under its name, and
// the options common to all protocols. Values captured in `before` are available as ${captured.NAME}.

import { z } from 'zod';
import { assert } from '../../base/assert.ts';
import { aroundShape, linkFields } from '../../plan/call-shape.ts';
import { shareShape } from '../../plan/option-shapes.ts';
import { scan } from '../../runtime/registry-scan.ts';
import { parseServerUrl } from '../../webrtc/link/candidate.ts';
import type { Profile } from '../../webrtc/types.ts';
import { reconnectShape } from '../../websocket/options.ts';
import { profileOf, publishShape, type Subscription, subscribeShape, subscriptionOf } from './role.ts';
import { periodShape } from './shapes.ts';
import type { Abilities, Signalling } from './types.ts';

const signallings = (await scan('signalling')).map(({ file, module }) => {
  const { signalling } = module as { signalling?: Signalling };
  assert(
    signalling?.name === file.replace(/(\/index)?\.ts$/, ''),
    `signalling/${file} must export a \`signalling\` whose name matches the file`,
  );
  return signalling;
});

const iceServerShape = z
  .strictObject({
    url: z
      .string()
      .refine(
        (url) => url.includes('${') || parseServerUrl(url) !== null,
        'expected stun:HOST:PORT, turn:HOST:PORT?transport=tcp or turns:HOST:PORT',
      ),
    username: z.string().optional(),
    credential: z.string().optional(),
  })
  .refine(({ url, username, credential }) => !url.startsWith('turn') || (username !== undefined && credential !== undefined), {
    message: 'a TURN server needs username and credential',
  });

const commonShape = z.strictObject({
  before: z
    .array(aroundShape)
    .max(10)
    .default([])
    .describe('HTTP calls before joining, e.g. to get a token. A failed call ends the session.'),
  publish: publishShape.optional().describe('Media to publish: a profile, or a profile with overrides.'),
  subscribe: subscribeShape.optional().describe('Number of publishers to receive media from.'),
  turns: z
    .strictObject({
      every: periodShape,
      share: shareShape
        .default(0.25)
        .describe('Fraction of turns in which the endpoint talks, if the server does not list the other participants.'),
    })
    .optional()
    .describe('Participants of a meeting take turns talking. By default all talk at the same time.'),
  data: z
    .strictObject({
      rate: z.number().min(0).max(1_000).describe('Messages per second. Use 0 to only receive.'),
      size: z.int().min(1).max(15_000).default(100).describe('Message size in bytes.'),
      label: z.string().min(1).max(100).default('data'),
    })
    .optional()
    .describe('Messages on a data channel.'),
  ice: z
    .strictObject({
      servers: z.array(iceServerShape).max(4).default([]).describe('STUN and TURN servers. Values may contain ${...}.'),
      relayOnly: z.boolean().default(false),
      ports: z.enum(['shared', 'own']).default('shared').describe('own: use a separate UDP port for each connection.'),
      trickle: z.boolean().default(false).describe('Send local candidates after the description (trickle ICE).'),
      restartEvery: periodShape.optional(),
    })
    .prefault({}),
  timeout: periodShape.default(10_000).describe('Timeout for each signaling request, for ICE, and for DTLS.'),
  joinTimeout: periodShape.default(30_000).describe('Give up if the endpoint has not joined within this time.'),
  reconnect: reconnectShape.optional().describe('Reconnect after a failed join or a disconnect. By default the session ends.'),
  after: z.array(aroundShape).max(10).default([]).describe('HTTP calls after leaving.'),
  ...linkFields,
});

export type WebrtcOptions = z.output<typeof commonShape> & Readonly<Record<string, unknown>>;

const named = (options: Readonly<Record<string, unknown>>): Signalling[] => signallings.filter(({ name }) => options[name] !== undefined);

export const optionsShape: z.ZodType<WebrtcOptions> = z
  .strictObject({ ...Object.fromEntries(signallings.map(({ name, options }) => [name, options.optional()])), ...commonShape.shape })
  .refine((options) => named(options).length === 1, {
    message: `specify exactly one signaling protocol: ${signallings.map(({ name }) => name).join(', ')}`,
  });

/** The options, completed with the defaults and capabilities of the chosen signaling. */
export interface Behavior {
  readonly signalling: Signalling;
  /** The signaling protocol's options. */
  readonly own: unknown;
  readonly abilities: Abilities;
  readonly sends: Profile;
  readonly subscription: Subscription;
}

export function behaviorOf(options: WebrtcOptions): Behavior {
  const signalling = named(options)[0] as Signalling;
  const own = options[signalling.name];
  const abilities = signalling.abilities(own);
  const { profile, publishers } = abilities.usual;
  return {
    signalling,
    own,
    abilities,
    sends: profileOf(options.publish, profile),
    subscription: subscriptionOf(options.subscribe, publishers),
  };
}
