// Schema of `behavior:` for groups with `type: webrtc`: exactly one signaling protocol, configured under its name, and
// the options common to all protocols. Values captured in `before` are available as ${captured.NAME}.

import * as z from 'zod';
import { scan } from '../../api/registry-scan.ts';
import { assert } from '../../base/assert.ts';
import { hookCallSchema, linkFields, REQUESTS_MAX, serverNameSchema } from '../../plan/http-call-schema.ts';
import { percentageSchema } from '../../plan/option-schemas.ts';
import { picturesSchema } from '../../protocols/media/pictures/options.ts';
import { expectReportsSchema } from '../../protocols/media/stream-options.ts';
import { parseIceServerUrl } from '../../protocols/webrtc/link/candidate.ts';
import { reconnectSchema } from '../../protocols/websocket/options.ts';
import { type PublishedClips, publishProfileOf, publishSchema, subscribeSchema, subscriptionOf } from './publish-subscribe.ts';
import { periodSchema } from './schemas.ts';
import { transportSchema } from './transports.ts';
import type { SignalingProtocol } from './types.ts';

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
      )
      .describe('A `stun:`, `turn:` or `turns:` URL, such as `turn:HOST:3478?transport=tcp`.'),
    username: z.string().optional().describe('User name for TURN.'),
    credential: z.string().optional().describe('Password for TURN.'),
    serverName: serverNameSchema
      .optional()
      .describe(
        'For `turns:`, the name to send in SNI and to verify, instead of the host in the URL. `tls.serverName` applies only to signaling.',
      ),
  })
  .refine(({ url, username, credential }) => !url.startsWith('turn') || (username !== undefined && credential !== undefined), {
    message: 'a TURN server needs username and credential',
  });

const commonSchema = z.strictObject({
  before: z
    .array(hookCallSchema)
    .max(REQUESTS_MAX)
    .default([])
    .describe('HTTP requests to send first, for example to obtain a token. A failure ends the session.'),
  publish: publishSchema
    .optional()
    .describe('The media to publish: a profile, or a map that overrides parts of one. The default depends on the signaling protocol.'),
  subscribe: subscribeSchema
    .optional()
    .describe(
      'Number of publishers to subscribe to, or a map that also selects their media. The default is ' +
        '4 in a Janus `videoroom` and with LiveKit, and 1 with custom signaling.',
    ),
  turns: z
    .strictObject({
      every: periodSchema.describe('Length of a turn.'),
      percentage: percentageSchema
        .default(0.25)
        .describe('Fraction of turns in which the endpoint talks, if the server does not list the other participants.'),
    })
    .optional()
    .describe('One participant per meeting speaks at a time, across all groups and nodes. Without it, all speak continuously.'),
  data: z
    .strictObject({
      rate: z.number().min(0).max(1_000).describe('Messages per second. Use 0 to only receive.'),
      size: z.int().min(1).max(15_000).default(100).describe('Message size in bytes.'),
      label: z.string().min(1).max(100).default('data').describe('Label of the data channel.'),
    })
    .optional()
    .describe(
      'Sends messages on a data channel, which costs additional CPU time. An echo is recorded in ' +
        '`webrtc_data_rtt`, and a message from another participant in `webrtc_data_delivery`.',
    ),
  ice: z
    .strictObject({
      servers: z
        .array(iceServerSchema)
        .max(4)
        .default([])
        .describe(
          'STUN and TURN servers. If the list is empty, the servers announced in ' +
            'signaling are used, provided that they are among the `targets`.',
        ),
      relayOnly: z.boolean().default(false).describe('Sends all media through TURN.'),
      transport: transportSchema
        .optional()
        .describe(
          'The only transport that participants may use, or percentages of the group that add up to 100%. ' +
            'A participant whose transport does not work fails. By default, a participant prefers UDP, then ' +
            'a TURN relay, then TCP if nothing else has worked for 2 s.',
        ),
      ports: z
        .enum(['shared', 'own'])
        .default('shared')
        .describe(
          'With `shared`, connections to different server ports share one local UDP ' +
            'port, which is cheaper. With `own`, each has its own port.',
        ),
      trickle: z
        .boolean()
        .default(false)
        .describe(
          'Sends local candidates after the session description (trickle ICE). Trickled candidates from the server are always accepted.',
        ),
      restartEvery: periodSchema.optional().describe('Interval between ICE restarts, which simulate a client that changes networks.'),
    })
    .prefault({})
    .describe('How the participant finds a network path to the server.'),
  expectReports: expectReportsSchema.describe(
    'Set it to `false` for a server that sends neither receiver reports nor congestion feedback. A published track is then ' +
      'expected only if the server reports on it. Otherwise, it is undelivered after 8 s without a first report.',
  ),
  pictures: picturesSchema,
  timeout: periodSchema.default(10_000).describe('Time limit for each signaling request, for ICE, for DTLS, and for a track to start.'),
  joinTimeout: periodSchema.default(30_000).describe('Time limit for the whole join.'),
  reconnect: reconnectSchema
    .optional()
    .describe('Joins again after a failure or a disconnection, with exponential backoff. Without it, the session ends.'),
  after: z.array(hookCallSchema).max(REQUESTS_MAX).default([]).describe('HTTP requests to send after leaving.'),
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
export function webrtcBehaviorOf(options: WebrtcOptions) {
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
