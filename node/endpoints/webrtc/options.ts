// What a person writes under `behavior:` of a group with `type: webrtc`: one signalling, under its name and in its own
// words, and what is the same with all of them. From `before`: ${captured.NAME}.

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
  assert(signalling?.name === file.replace(/(\/index)?\.ts$/, ''), `signalling/${file} must export a \`signalling\` of its own name`);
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
  before: z.array(aroundShape).max(10).default([]).describe('HTTP calls first: get a token. A failed one ends the life.'),
  publish: publishShape.optional().describe('What is sent: a profile, or one with changes.'),
  subscribe: subscribeShape.optional().describe('Of how many publishers media is taken.'),
  turns: z
    .strictObject({
      every: periodShape,
      share: shareShape.default(0.25).describe('Of the turns are its own, where the server does not say who else is there.'),
    })
    .optional()
    .describe('One of a meeting talks at a time. Default: all do.'),
  data: z
    .strictObject({
      rate: z.number().min(0).max(1_000).describe('Messages a second; 0: only listens.'),
      size: z.int().min(1).max(15_000).default(100).describe('Bytes of each.'),
      label: z.string().min(1).max(100).default('data'),
    })
    .optional()
    .describe('Messages on a data channel.'),
  ice: z
    .strictObject({
      servers: z.array(iceServerShape).max(4).default([]).describe('STUN and TURN; texts may hold ${...}.'),
      relayOnly: z.boolean().default(false),
      ports: z.enum(['shared', 'own']).default('shared').describe('own: a UDP port for each connection.'),
      trickle: z.boolean().default(false).describe('Our candidates follow the description.'),
      restartEvery: periodShape.optional(),
    })
    .prefault({}),
  timeout: periodShape.default(10_000).describe('Of each request of the signalling, of ICE, and of DTLS.'),
  joinTimeout: periodShape.default(30_000).describe('Who is not in by then gives up.'),
  reconnect: reconnectShape.optional().describe('After a join that failed, or a drop; default: the life ends.'),
  after: z.array(aroundShape).max(10).default([]).describe('HTTP calls after leaving.'),
  ...linkFields,
});

export type WebrtcOptions = z.output<typeof commonShape> & Readonly<Record<string, unknown>>;

const named = (options: Readonly<Record<string, unknown>>): Signalling[] => signallings.filter(({ name }) => options[name] !== undefined);

export const optionsShape: z.ZodType<WebrtcOptions> = z
  .strictObject({ ...Object.fromEntries(signallings.map(({ name, options }) => [name, options.optional()])), ...commonShape.shape })
  .refine((options) => named(options).length === 1, {
    message: `say how to reach the server, with one of: ${signallings.map(({ name }) => name).join(', ')}`,
  });

/** The options, with what their signalling adds to them. */
export interface Behavior {
  readonly signalling: Signalling;
  /** Its options. */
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
