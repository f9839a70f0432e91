// Schema of `behavior:` for groups with `type: webrtc`: exactly one signaling protocol, configured under its name, and
// the options common to all protocols. Values captured in `before` are available as ${captured.NAME}.

import { z } from 'zod';
import { scan } from '../../api/registry-scan.ts';
import { assert } from '../../base/assert.ts';
import { hookCallSchema, linkFields } from '../../plan/http-call-schema.ts';
import { percentageSchema } from '../../plan/option-schemas.ts';
import { expectReportsSchema } from '../../protocols/media/stream-options.ts';
import { parseIceServerUrl } from '../../protocols/webrtc/link/candidate.ts';
import type { PublishProfile } from '../../protocols/webrtc/types.ts';
import { reconnectSchema } from '../../protocols/websocket/options.ts';
import {
  type PublishedClips,
  publishProfileOf,
  publishSchema,
  type Subscription,
  subscribeSchema,
  subscriptionOf,
} from './publish-subscribe.ts';
import { periodSchema } from './schemas.ts';
import { transportSchema } from './transports.ts';
import type { SignalingCapabilities, SignalingProtocol } from './types.ts';

const signalingProtocols = (await scan('signalling')).map(({ file, module }) => {
  const { signalling } = module as { signalling?: SignalingProtocol };
  assert(
    signalling?.name === file.replace(/(\/index)?\.ts$/, ''),
    `signalling/${file} must export a \`signalling\` whose name matches the file`,
  );
  return signalling;
});

const iceServerSchema = z
  .strictObject({
    url: z
      .string()
      .refine(
        (url) => url.includes('${') || parseIceServerUrl(url) !== null,
        'expected stun:HOST:PORT, turn:HOST:PORT?transport=tcp or turns:HOST:PORT',
      ),
    username: z.string().optional(),
    credential: z.string().optional(),
    serverName: z.string().min(1).optional().describe('For turns: the name to send (SNI) and verify, instead of the host in the URL.'),
  })
  .refine(({ url, username, credential }) => !url.startsWith('turn') || (username !== undefined && credential !== undefined), {
    message: 'a TURN server needs username and credential',
  });

const commonSchema = z.strictObject({
  before: z
    .array(hookCallSchema)
    .max(10)
    .default([])
    .describe('HTTP calls before joining, e.g. to get a token. A failed call ends the session.'),
  publish: publishSchema.optional().describe('Media to publish: a profile, or a profile with overrides.'),
  subscribe: subscribeSchema.optional().describe('Number of publishers to receive media from.'),
  turns: z
    .strictObject({
      every: periodSchema,
      share: percentageSchema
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
      servers: z.array(iceServerSchema).max(4).default([]).describe('STUN and TURN servers. Values may contain ${...}.'),
      relayOnly: z.boolean().default(false),
      transport: transportSchema.optional(),
      ports: z.enum(['shared', 'own']).default('shared').describe('own: use a separate UDP port for each connection.'),
      trickle: z.boolean().default(false).describe('Send local candidates after the description (trickle ICE).'),
      restartEvery: periodSchema.optional(),
    })
    .prefault({}),
  expectReports: expectReportsSchema,
  timeout: periodSchema.default(10_000).describe('Timeout for each signaling request, for ICE, and for DTLS.'),
  joinTimeout: periodSchema.default(30_000).describe('Give up if the endpoint has not joined within this time.'),
  reconnect: reconnectSchema.optional().describe('Reconnect after a failed join or a disconnect. By default the session ends.'),
  after: z.array(hookCallSchema).max(10).default([]).describe('HTTP calls after leaving.'),
  ...linkFields,
});

export type WebrtcOptions = z.output<typeof commonSchema> & { readonly clips?: PublishedClips } & Readonly<Record<string, unknown>>;

const configuredProtocols = (options: Readonly<Record<string, unknown>>): SignalingProtocol[] =>
  signalingProtocols.filter(({ name }) => options[name] !== undefined);

export const optionsSchema: z.ZodType<WebrtcOptions> = z
  .strictObject({ ...Object.fromEntries(signalingProtocols.map(({ name, options }) => [name, options.optional()])), ...commonSchema.shape })
  .refine((options) => configuredProtocols(options).length === 1, {
    message: `specify exactly one signaling protocol: ${signalingProtocols.map(({ name }) => name).join(', ')}`,
  });

/** The options, completed with the defaults and capabilities of the chosen signaling. */
export interface WebrtcBehavior {
  readonly signaling: SignalingProtocol;
  /** The signaling protocol's options. */
  readonly signalingOptions: unknown;
  readonly capabilities: SignalingCapabilities;
  readonly sends: PublishProfile;
  readonly subscription: Subscription;
}

export function webrtcBehaviorOf(options: WebrtcOptions): WebrtcBehavior {
  const signaling = configuredProtocols(options)[0] as SignalingProtocol;
  const signalingOptions = options[signaling.name];
  const capabilities = signaling.capabilities(signalingOptions);
  const { profile, publishers } = capabilities.defaults;
  return {
    signaling,
    signalingOptions,
    capabilities,
    sends: publishProfileOf(options.publish, profile, options.clips),
    subscription: subscriptionOf(options.subscribe, publishers),
  };
}
